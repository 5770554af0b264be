# Sourced by ../observe: TLS, SASL, and ACLs on the controller listeners of one node, and the message for each mistake.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

follow_securely() {
    local sasl_port tls_port name keys=$work/keys secret=secret-of-a-test
    command -v openssl >/dev/null || { missing="no openssl"; return 1; }
    (make_keys) >"$work/keys.log" 2>&1 || { why="cannot make certificates" where=$work/keys.log; return 1; }
    free_port && sasl_port=$port && free_port && tls_port=$port && free_port && broker_port=$port && start_secure_node || return 1

    local trust=("ssl.truststore.location=$keys/trust.p12" "ssl.truststore.password=$secret")
    local sasl=("bootstrap.controllers=127.0.0.1:$sasl_port" security.protocol=SASL_SSL "${trust[@]}" sasl.mechanism=PLAIN "$(login admin "$secret")")
    local tls=("bootstrap.controllers=127.0.0.1:$tls_port" security.protocol=SSL "${trust[@]}")
    local own=("ssl.keystore.location=$keys/client.p12" "ssl.keystore.password=$secret")
    local jks=("ssl.keystore.location=$keys/client.jks" "ssl.keystore.password=$secret")
    printf '%s\n' "${sasl[@]}" sasl.mechanism=SCRAM-SHA-512 >"$cluster/portable.properties"
    printf '%s\n' "${tls[@]}" "${own[@]}" >"$cluster/certified.properties"
    start_changes || return 1
    for name in portable certified; do start_observer "$name" --command-config "$cluster/$name.properties"; done
    local end=$((SECONDS + observe_seconds))
    good_settings && bad_settings && missing_acls || return 1
    until_true has_passed "$end" && stop_changes || return 1
    for name in portable certified; do check_copy "$name" 1 --command-config "$cluster/$name.properties" || return 1; done
    ! grep -l "$secret" "$cluster"/{tried,portable,certified}.{log,earlier} || { why="an observer has printed a password"; return 1; }
    no_faults secure && formatted_again || return 1
    stop_all
    said="SASL_SSL and client certificates, $compared equal bytes; each mistake has its message; a quorum that was formatted again is refused"
}

has_passed() { # TIME
    [ "$SECONDS" -ge "$1" ]
}

make_keys() {
    local name
    mkdir "$keys" && cd "$keys" || return 1
    for name in ca stranger; do openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -out $name.pem -subj /CN=$name || return 1; done
    for name in server client; do
        openssl req -new -newkey rsa:2048 -nodes -keyout $name.key -subj /CN=$name |
            openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial -extfile <(echo subjectAltName=IP:127.0.0.1) -out $name.pem &&
            openssl pkcs12 -export -in $name.pem -inkey $name.key -certfile ca.pem -passout "pass:$secret" -out $name.p12 || return 1
    done
    openssl pkcs8 -topk8 -v2 aes256 -in client.key -passout "pass:$secret" | cat - client.pem >encrypted.pem &&
        keytool -importcert -noprompt -file ca.pem -keystore trust.p12 -storepass "$secret" &&
        keytool -importkeystore -srckeystore client.p12 -srcstorepass "$secret" -destkeystore client.jks -deststoretype JKS -deststorepass "$secret"
}

start_secure_node() {
    local module=org.apache.kafka.common.security
    configure_standalone security broker,controller ",SASL://127.0.0.1:$sasl_port,TLS://127.0.0.1:$tls_port,PLAINTEXT://127.0.0.1:$broker_port" \
        controller.listener.names=CONTROLLER,SASL,TLS listener.security.protocol.map=CONTROLLER:PLAINTEXT,SASL:SASL_SSL,TLS:SSL,PLAINTEXT:PLAINTEXT \
        "ssl.keystore.location=$keys/server.p12" "ssl.keystore.password=$secret" "ssl.truststore.location=$keys/trust.p12" "ssl.truststore.password=$secret" \
        listener.name.tls.ssl.client.auth=required sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512 \
        "listener.name.sasl.plain.sasl.jaas.config=$module.plain.PlainLoginModule required username=admin password=$secret user_admin=$secret user_backup=$secret;" \
        listener.name.sasl.scram-sha-{256,512}".sasl.jaas.config=$module.scram.ScramLoginModule required;" \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer 'super.users=User:ANONYMOUS;User:admin;User:CN=client' &&
        format_node 1 --standalone --add-scram=SCRAM-SHA-{256,512}"=[name=admin,password=$secret]" || return 1
    start_node secure "$cluster/1.properties"
    wait_active secure
}

login() { # USER PASSWORD
    echo "sasl.jaas.config=LoginModule required username=\"$1\" password=\"$2\";"
}

try_settings() { # STATUS PATTERN LINE...: `observe_once` in a new directory; of two lines with one key, the last one counts
    rm -rf "$cluster/tried"
    printf '%s\n' "${@:3}" >"$cluster/tried.properties"
    observe_once "$1" "$2" tried --command-config "$cluster/tried.properties"
}

good_settings() {
    try_settings 0 '^caught up' "${sasl[@]}" &&
        try_settings 0 '^caught up' "${sasl[@]}" sasl.mechanism=SCRAM-SHA-256 ssl.enabled.protocols=TLSv1.2 &&
        try_settings 0 '^caught up' "${sasl[@]}" "bootstrap.controllers=localhost:$sasl_port" ssl.endpoint.identification.algorithm= &&
        try_settings 0 '^caught up' "${tls[@]}" "ssl.truststore.location=$keys/ca.pem" "ssl.keystore.location=$keys/encrypted.pem" "ssl.key.password=$secret" &&
        try_settings 0 '^caught up' "${tls[@]}" "ssl.keystore.key=$(tr -d '\n' <"$keys/client.key")" "ssl.keystore.certificate.chain=$(tr '\n' ' ' <"$keys/client.pem")" || return 1
    { cat "$cluster/1.properties"; printf '%s\n' controller.listener.names=SASL sasl.mechanism.controller.protocol=PLAIN \
        "controller.quorum.bootstrap.servers=127.0.0.1:$sasl_port"; } >"$cluster/node.properties"
    observe_once 0 '^caught up' tried -c "$cluster/node.properties" || return 1
    try_settings 0 '^caught up' "${tls[@]}" "${jks[@]}"
}

bad_settings() {
    try_settings 2 'refused the user name or the password' "${sasl[@]}" "$(login admin "not-$secret")" &&
        try_settings 2 'refused the user name or the password' "${sasl[@]}" sasl.mechanism=SCRAM-SHA-256 "$(login admin "not-$secret")" &&
        try_settings 2 'certificate is not trusted' "${sasl[@]}" "ssl.truststore.location=$keys/stranger.pem" &&
        try_settings 2 'certificate is not trusted' "${sasl[@]}" "ssl.truststore.location=$keys/stranger.pem" \
            "bootstrap.controllers=localhost:$sasl_port" ssl.endpoint.identification.algorithm= &&
        try_settings 2 'not for this host name' "${sasl[@]}" "bootstrap.controllers=localhost:$sasl_port" &&
        try_settings 2 'client certificate' "${tls[@]}" &&
        try_settings 2 'needs a password; set ssl.keystore.password' "${tls[@]}" "${own[0]}" &&
        try_settings 2 'ssl.keystore.password is wrong' "${tls[@]}" "${own[0]}" "ssl.keystore.password=not-$secret" &&
        try_settings 2 'ssl.keystore.password is wrong' "${tls[@]}" "${jks[0]}" "ssl.keystore.password=not-$secret" &&
        try_settings 2 'listener uses TLS' "${tls[0]}" &&
        try_settings 2 'does not use SASL' "${sasl[@]}" "${tls[0]}" "${own[@]}" &&
        try_settings 2 'port of a broker' "bootstrap.controllers=127.0.0.1:$broker_port" &&
        observe_once 5 'uses node id 1' tried --bootstrap-controller "${endpoints[1]}" --node-id 1 &&
        observe_once 5 'does not belong to cluster' tried --bootstrap-controller "${endpoints[1]}" --cluster-id other
}

missing_acls() { # with the cluster id, two ACLs are enough
    local operation advice
    printf '%s\n' "${sasl[@]}" "$(login backup "$secret")" >"$cluster/backup.properties"
    for operation in ClusterAction Describe; do
        observe_once 2 "ACL is missing.*--operation $operation " backup --command-config "$cluster/backup.properties" -t "$cluster_id" || return 1
        read -ra advice < <(sed -n "\$s/.*kafka-acls.sh //; \$s/BROKER/127.0.0.1:$broker_port/; \$s/NAME/backup/p" "${node_log[backup]}")
        kafka_tool org.apache.kafka.tools.AclCommand "${advice[@]}" >"$cluster/acl.log" 2>&1 ||
            { why="the printed command does not add an ACL" where=$cluster/acl.log; return 1; }
    done
    observe_once 2 'ACL is missing.*--operation Alter ' backup --command-config "$cluster/backup.properties" &&
        observe_once 0 '^caught up' backup --command-config "$cluster/backup.properties" -t "$cluster_id"
}

formatted_again() { # with the same cluster id; open and close may write the state file and the indexes
    local before compared # the new cluster must not reset the count of the case
    kill_node secure
    lose 1
    start_secure_node || return 1
    before=$(listing "$cluster/certified" | grep -vE 'kraftlog.state|index$')
    observe_once 5 'does not continue this copy' certified --command-config "$cluster/certified.properties" || return 1
    [ "$before" = "$(listing "$cluster/certified" | grep -vE 'kraftlog.state|index$')" ] || { why="the refusal has changed the copy"; return 1; }
}
