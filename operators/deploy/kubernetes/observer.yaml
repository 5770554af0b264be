# An observer with its copy on a volume of its own. This example was only written, and not run in a cluster.
# Push the image of the release to your registry, and change `image` and the addresses of the controllers.
# Their network policy must admit this pod. For TLS or SASL, mount a Secret and add --command-config; see docs/observe.md.
#
# A StatefulSet does not replace a pod that is not ready, as with a wrong address. After you have applied the correction, run
# `kubectl delete pod kraftlog-0`. The copy stays on its claim.
#
# If the observer ends with exit status 5, `kubectl logs kraftlog-0` says why. The image has no shell to move the copy away.
# To begin a new copy, change --dir, for example to /data/copy-2, and delete the pod. The old copy stays beside it.
apiVersion: v1
kind: Service
metadata:
  name: kraftlog
  labels: { app.kubernetes.io/name: kraftlog }
spec:
  clusterIP: None
  # The metrics matter most while the observer is not ready.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: kraftlog }
  ports:
    - { name: status, port: 9404 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kraftlog
spec:
  serviceName: kraftlog
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: kraftlog }
  template:
    metadata:
      labels: { app.kubernetes.io/name: kraftlog }
    spec:
      automountServiceAccountToken: false
      # With --backup-to, the last backup at a stop takes up to 20 seconds.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: observer
          image: registry.example/kraftlog:0.2.0
          args:
            - observe
            - --dir=/data/copy
            - --bootstrap-controller=controller-0.kafka:9093,controller-1.kafka:9093,controller-2.kafka:9093
            - --status-listener=0.0.0.0:9404
            - --timestamps
            # For backups, add --backup-to and --recipient, and for the role of EKS Pod Identity --aws-metadata-service; see docs/s3.md.
          # The AWS_ variables, if there is such a Secret.
          envFrom:
            - secretRef: { name: kraftlog-s3, optional: true }
          ports:
            - { name: status, containerPort: 9404 }
          # The start checks every byte of the copy.
          startupProbe:
            httpGet: { path: /metrics, port: status }
            periodSeconds: 5
            failureThreshold: 120
          # Not /ready: a restart does not help while the controllers are down.
          livenessProbe:
            httpGet: { path: /metrics, port: status }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: status }
            timeoutSeconds: 5
          # The memory grows with the number of partitions; see docs/performance.md.
          resources:
            requests: { cpu: 100m, memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
  # The claim remains if the StatefulSet is deleted.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 5Gi }
