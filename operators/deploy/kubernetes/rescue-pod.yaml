# Runs one command on the volume of a stopped Kafka node. This example was only written, and not run in a cluster.
# "In Kubernetes" in docs/restore-reference.md has the steps. Change the lines with a comment, and for each command:
#
#   kubectl delete configmap kraftlog-rescue --ignore-not-found
#   kubectl create configmap kraftlog-rescue --from-file=server.properties      (of the node whose claim is named below)
#   kubectl apply -f rescue-pod.yaml
#   kubectl logs -f kraftlog-rescue                                             (repeat it until the container has started)
#   kubectl get pod kraftlog-rescue                                             ("Completed" means exit status 0)
#   kubectl delete pod kraftlog-rescue
#
# Do not use `kubectl delete -f`: it also removes the claim with your copies.
#
# For backups in S3, and for encrypted ones with --identity=/identity/key.txt:
#
#   kubectl create secret generic kraftlog-s3 --from-env-file=aws.env           (the AWS_ variables; see docs/s3.md)
#   kubectl create secret generic kraftlog-identity --from-file=key.txt         (delete it after the rescue)
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: kraftlog-rescue
spec:
  # This claim carries logs from pod to pod. A zonal or local volume cannot follow to a node elsewhere: that pod stays Pending, with
  # "volume node affinity conflict". Then use ReadWriteMany with a storageClassName that has it. Or make `work` below an emptyDir,
  # and carry the logs through S3 or with `kubectl cp`.
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 10Gi }
---
apiVersion: v1
kind: Pod
metadata:
  name: kraftlog-rescue
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    # The ids in the pod of Kafka, so that it can use the new files. With another fsGroup, Kubernetes changes the group of all its files.
    runAsUser: 1001
    fsGroup: 0
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: kraftlog
      # The image of the release, in your registry.
      image: registry.example/kraftlog:0.2.0
      # The command. This one writes nothing.
      args: [verify, --config=/config/server.properties]
      workingDir: /work
      envFrom:
        - secretRef: { name: kraftlog-s3, optional: true }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        # The path in the pod of Kafka, on which `log.dirs` depends. Strimzi uses /var/lib/kafka/data or /var/lib/kafka/data-0.
        - { name: kafka, mountPath: /var/lib/kafka }
        - { name: config, mountPath: /config }
        - { name: identity, mountPath: /identity, readOnly: true }
        - { name: work, mountPath: /work }
        - { name: tmp, mountPath: /tmp }
  volumes:
    # The claim of the stopped node.
    - { name: kafka, persistentVolumeClaim: { claimName: data-controller-0 } }
    - { name: config, configMap: { name: kraftlog-rescue } }
    - { name: identity, secret: { secretName: kraftlog-identity, optional: true } }
    - { name: work, persistentVolumeClaim: { claimName: kraftlog-rescue } }
    - { name: tmp, emptyDir: {} }
