# Sourced by ../observe: one observer runs for a long time beside a busy quorum. observe-long-checks.sh judges what this file records.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder
#
# Files in the folder of the case, with times in seconds since 1970:
#   long.log, long.out   the messages of the observer, and its changes
#   changes.log          what Kafka has acknowledged to the client
#   samples.log          TIME RSS_KIB HANDLES THREADS DISK_KIB
#   stalls               START END, while nobody read the changes
#   leader-changes       START END, from the stop of a leader until the observer follows the next one
#   faults               all that went wrong; the run continues after a fault if it can
#   cN.log, cN.earlier   the logs of the controllers

# Each change prints more than 2,000 bytes, so this many fill a pipe of 64 KiB.
changes_for_full_pipe=40

# The observer follows over SASL_SSL, through six leader changes, re-authentications, a client certificate that is renewed and expires,
# and a reader of its output that stalls.
run_long() {
    local program sixth start first_end expiry status_address secure=() keys=$work/long-keys secret=secret-of-a-test
    for program in openssl curl; do command -v "$program" >/dev/null || { missing="no $program"; return 1; }; done
    [ -e /proc/self/status ] || { missing="no /proc"; return 1; }
    local reauthentication_seconds stall_seconds
    reauthentication_seconds=$(clamp $((observe_seconds / 20)) 6 60) stall_seconds=$(clamp $((observe_seconds / 12)) 10 40)
    start_secure_quorum || return 1
    start_program changes become_driver client "controller:$(IFS=,; echo "${endpoints[*]}")" replace-acls "$cluster/go" "$cluster/enough"
    wait_log changes '^ready$' && start_long_observer || return 1

    start=$SECONDS
    touch "$cluster/go"
    for sixth in 1 2 3 4 5 6; do
        stall_reader && replace_leader $((sixth % 2 == 0)) && stall_until $((start + observe_seconds * sixth / 6)) || return 1
        [ "$sixth" -ne 1 ] || first_end=$EPOCHSECONDS
    done
    end_long_run && judge_long_run
}

clamp() { # VALUE MIN MAX
    echo $(($1 < $2 ? $2 : $1 > $3 ? $3 : $1))
}

fault() { # TEXT
    echo "$1" >>"$cluster/faults"
}

make_authority() { # in $keys: a CA, and server.p12 for the subject alternative names in the argument
    mkdir "$keys" && cd "$keys" && touch index || return 1
    printf '%s\n' '[ca]' default_ca=own '[own]' database=index serial=serial new_certs_dir=. certificate=ca.pem private_key=ca.key \
        default_md=sha256 unique_subject=no policy=policy x509_extensions=leaf '[policy]' commonName=supplied '[leaf]' basicConstraints=CA:false >ca.cnf
    openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.pem -subj /CN=ca &&
        openssl req -new -newkey rsa:2048 -nodes -keyout server.key -subj /CN=server |
        openssl x509 -req -CA ca.pem -CAkey ca.key -CAcreateserial -extfile <(echo "subjectAltName=$1") -out server.pem &&
        openssl pkcs12 -export -in server.pem -inkey server.key -certfile ca.pem -passout "pass:$secret" -out server.p12
}

make_client_key() { # NAME END: NAME.pem has a new key, and a certificate that is valid until the time END
    cd "$keys" && openssl req -new -newkey rsa:2048 -nodes -keyout "$1.key" -subj /CN=client -out "$1.csr" &&
        openssl ca -batch -notext -config ca.cnf -create_serial -enddate "$(date -u -d "@$2" +%y%m%d%H%M%SZ)" -in "$1.csr" -out "$1.crt" &&
        cat "$1.key" "$1.crt" >"$1.pem"
}

with_keys_log() { # COMMAND...: runs it in a subshell
    ("$@") >>"$keys.log" 2>&1 || { why="cannot make certificates" where=$keys.log; return 1; }
}

configure_two_listeners() { # NAME dynamic|static PROTOCOL [LINE]...: formats three controllers with the second listener SECURE; sets secure
    local id voters='' initial='' arguments=()
    cluster=$work/$1 endpoints=() secure=() compared=0
    mkdir -p "$cluster"
    for id in 1 2 3; do
        free_port && endpoints[id]=127.0.0.1:$port && free_port && secure[id]=127.0.0.1:$port || return 1
        voters+=${voters:+,}$id@${endpoints[id]} initial+=${initial:+,}$id@${endpoints[id]}:$("$kraftlog" random-uuid)
    done
    [ "$2" = static ] || voters=$(bootstrap_servers) arguments=(--initial-controllers "$initial")
    for id in 1 2 3; do
        properties "$id" controller "CONTROLLER://${endpoints[id]},SECURE://${secure[id]}" "$voters" "$cluster/$id" \
            controller.listener.names=CONTROLLER,SECURE "listener.security.protocol.map=CONTROLLER:PLAINTEXT,SECURE:$3" sasl.enabled.mechanisms=PLAIN \
            "listener.name.secure.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=$secret;" \
            "${@:4}" | tee "$cluster/c$id.properties" >"$cluster/$id.properties"
        format_node "$id" "${arguments[@]}" "--add-scram=SCRAM-SHA-256=[name=admin,password=$secret]" || return 1
    done
    printf '%s\n' "bootstrap.controllers=$(IFS=,; echo "${secure[*]}")" "security.protocol=$3" sasl.mechanism=PLAIN \
        "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"admin\" password=\"$secret\";" \
        >"$cluster/client.properties"
}

start_secure_quorum() {
    local id
    with_keys_log make_authority IP:127.0.0.1 || return 1
    configure_two_listeners long-run dynamic SASL_SSL "ssl.keystore.location=$keys/server.p12" "ssl.keystore.password=$secret" \
        "ssl.truststore.location=$keys/ca.pem" ssl.truststore.type=PEM listener.name.secure.ssl.client.auth=required \
        "listener.name.secure.plain.connections.max.reauth.ms=$((reauthentication_seconds * 1000))" \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer 'super.users=User:ANONYMOUS;User:admin' \
        controller.quorum.fetch.timeout.ms=30000 controller.quorum.request.timeout.ms=20000 controller.quorum.election.timeout.ms=5000 || return 1
    # These two classes log each re-authentication, and each connection that Kafka closes because its session has expired.
    { sed 's/%d/%d{UNIX}/' "$work/server.log4j.properties"; printf '%s\n' logger.selector.{name=org.apache.kafka.common.network.Selector,level=DEBUG} \
        logger.processor.{name=kafka.network.Processor,level=DEBUG}; } >"$cluster/log4j.properties"
    for id in 1 2 3; do start_logging_controller "c$id"; done
    wait_started c1 && wait_started c2 && wait_started c3 && until_true agree_on_leader
}

start_logging_controller() { # NAME: unlike `start_node`, it keeps the logs of earlier starts
    start_program "$1" java "${jvm[@]}" "-Dlog4j2.configurationFile=$cluster/log4j.properties" -cp "$classpath" kafka.Kafka "$cluster/$1.properties"
}

start_long_observer() { # also the reader of its output, and the sampler; sets expiry and status_address
    # The log grows by about 5,000 bytes each second, and a snapshot has 340,000 bytes. The observer removes old files once a minute.
    # With at most one snapshot in that time, all peaks of the disk space are alike.
    local bytes=360000
    printf '%s\n' "ssl.truststore.location=$keys/ca.pem" "ssl.keystore.location=$keys/client.pem" ssl.{trust,key}store.type=PEM \
        request.timeout.ms=30000 socket.connection.setup.timeout.ms=30000 "internal.metadata.log.segment.bytes=$bytes" \
        "metadata.log.max.record.bytes.between.snapshots=$bytes" metadata.max.retention.bytes=1500000 >>"$cluster/client.properties"
    free_port && status_address=127.0.0.1:$port && mkfifo "$cluster/long.pipe" || return 1
    with_keys_log make_client_key renewed $((EPOCHSECONDS + observe_seconds + 86400)) || return 1
    expiry=$((EPOCHSECONDS + observe_seconds / 2))
    with_keys_log make_client_key client "$expiry" || return 1
    start_program reader become_writer "$cluster/long.out" cat "$cluster/long.pipe"
    start_program long become_writer "$cluster/long.pipe" "$kraftlog" observe --dir "$cluster/long" --command-config "$cluster/client.properties" \
        --print-changes --timestamps --status-listener "$status_address"
    start_program samples sample_and_renew "${node_pid[long]}" $((expiry - observe_seconds / 6))
    touch "$cluster"/{faults,stalls,leader-changes}
    wait_log long '^[^ ]+ caught up'
}

become_writer() { # FILE COMMAND...: replaces the shell
    exec "${@:2}" >"$1"
}

sample_and_renew() { # PID TIME: renews the certificate at this time, which a slow leader change must not delay
    local handles usage period disk
    period=$(clamp $((observe_seconds / 120)) 1 3)
    while usage=$(awk '/^VmRSS/ { rss = $2 } /^Threads/ { threads = $2 } END { if (!rss) exit 1; print rss, threads }' "/proc/$1/status" 2>/dev/null); do
        handles=("/proc/$1/fd"/*)
        # The large first answer reserves 4 MiB until the first segment is complete. That peak would hide a later growth.
        disk=0
        if compgen -G "$cluster/long/__cluster_metadata-0/*[1-9]*.log" >/dev/null; then disk=$(du -sk "$cluster/long" 2>/dev/null | cut -f1); fi
        echo "$EPOCHSECONDS ${usage% *} ${#handles[@]} ${usage#* } $disk"
        if [ "$EPOCHSECONDS" -ge "$2" ] && [ -e "$keys/renewed.pem" ]; then mv "$keys/renewed.pem" "$keys/client.pem"; fi
        sleep "$period"
    done
}

ask_observer() { # PATH: fails unless the answer has status 200
    curl --silent --fail --noproxy '*' --max-time 15 "http://$status_address/$1"
}

committed_offset() {
    ask_observer metrics | sed -n 's/^kraftlog_observer_committed_offset //p'
}

acknowledged() {
    grep -c '^[+-] ' "${node_log[changes]}"
}

stall_reader() { # for stall_seconds, and on a slow machine until the client has made more changes after the pipe was full
    local start=$EPOCHSECONDS epoch full now offset='' was_ready=1 last
    until_true agree_on_leader || return 1
    epoch=$leader_epoch
    signal_node reader STOP
    full=$(($(acknowledged) + changes_for_full_pipe))
    while now=$(acknowledged); [ -z "$offset" ] || [ "$now" -lt $((full + 10)) ] || [ "$EPOCHSECONDS" -lt $((start + stall_seconds)) ]; do
        still_runs long && still_runs changes || return 1
        [ "$EPOCHSECONDS" -lt $((start + step_seconds_max)) ] || { why="the client has not filled the pipe" where=${node_log[changes]}; return 1; }
        ask_observer ready >/dev/null || was_ready=
        if [ -z "$offset" ] && [ "$now" -ge "$full" ]; then offset=$(committed_offset) offset=${offset:-0} full=$now; fi
        sleep 1
    done
    last=$(committed_offset)
    signal_node reader CONT
    echo "$start $EPOCHSECONDS" >>"$cluster/stalls"
    [ "${last:-0}" -gt "$offset" ] || fault "with a full pipe, the committed offset stayed at $offset (stall at $start)"
    # A slow machine can cause an election.
    [ -n "$was_ready" ] || ! agree_on_leader || [ "$leader_epoch" -ne "$epoch" ] || fault "/ready was not 200 in the stall at $start"
}

stall_until() { # END: the reader works for four fifths of the time
    while [ $((SECONDS + 6 * stall_seconds)) -lt "$1" ]; do
        sleep_until $((SECONDS + 4 * stall_seconds)) && stall_reader || return 1
    done
    sleep_until "$1"
}

sleep_until() { # END
    while [ "$SECONDS" -lt "$1" ]; do
        still_runs long || return 1
        sleep 2
    done
}

replace_leader() { # KILL: as `change_leader`, and waits for the observer
    local old start=$EPOCHSECONDS
    until_true agree_on_leader || return 1
    old=c$leader
    no_faults "$old" || return 1
    if [ "$1" -eq 1 ]; then kill_node "$old"; else stop_node "$old" || return 1; fi
    start_logging_controller "$old"
    wait_started "$old" && until_true agree_on_leader "$leader_epoch" || return 1
    where=${node_log[long]}
    until_true is_ready_or_ended || { why="the observer does not follow the leader of epoch $leader_epoch: $(tail -1 "$where")"; return 1; }
    echo "$start $EPOCHSECONDS" >>"$cluster/leader-changes"
    still_runs long
}

is_ready_or_ended() {
    running "${node_pid[long]}" || return 0
    agree_on_leader 0 && grep -q " following node $leader, the leader of epoch $leader_epoch," "${node_log[long]}" && ask_observer ready >/dev/null
}

end_long_run() {
    local end
    stop_changes && until_true has_last_change long && still_runs long || return 1
    end=$(committed_offset)
    kill_node samples
    signal_node long TERM
    wait_end long || return 1
    [ "$node_status" -eq 0 ] || fault "SIGTERM gave status $node_status"
    wait_end reader || return 1
    same_bytes long "$leader" "$end" || fault "$why"
    no_faults_in c1 c2 c3 || fault "$why"
    stop_all
}
