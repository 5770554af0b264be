# Sourced by ../observe: a static quorum from its first start on, with a second listener, and observers that want the same node id.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

follow_young_quorum() {
    local secure=() secret=secret-of-a-test plain
    configure_two_listeners young-quorum static SASL_PLAINTEXT sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256 \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS allow.everyone.if.no.acl.found=true \
        "listener.name.secure.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;" || return 1
    plain=(--bootstrap-controller "$(IFS=,; echo "${endpoints[*]}")")
    wait_for_first_leader && follow_second_listener && reuse_node_id && no_faults_in c1 c2 c3 || return 1
    stop_all
    said="waits for the first leader, also with SCRAM and ACLs; no advice on security.protocol on a second listener; takes the id of a stopped observer, not of a running one"
}

# While only one of three controllers runs, an observer must wait, and must not report a wrong password or a missing ACL.
wait_for_first_leader() { # until then, a controller knows neither the users of SCRAM nor the ACLs
    local id name
    { cat "$cluster/client.properties"; echo sasl.mechanism=SCRAM-SHA-256; } >"$cluster/scram.properties"
    start_node c1 "$cluster/c1.properties"
    wait_log c1 'Awaiting socket connections' 2 || return 1
    start_observer early "${plain[@]}"
    start_observer scram --command-config "$cluster/scram.properties"
    start_observer unknown --command-config "$cluster/client.properties"
    # No event shows that the observer will not give up. This is the time of many attempts.
    wait_log early '^warning: ' && sleep 10 && still_runs early && still_runs scram && still_runs unknown || return 1
    for id in 2 3; do start_node "c$id" "$cluster/c$id.properties"; done
    wait_started c1 && wait_started c2 && wait_started c3 && until_true agree_on_leader && check_copy early "$leader" "${plain[@]}" || return 1
    for name in scram unknown; do
        wait_log "$name" '^caught up' && stop_node "$name" || return 1
        where=${node_log[$name]}
        ! why=$(grep -Em1 'password|ACL|error code' "$where") || { why="a false warning: $why"; return 1; }
    done
}

# A leader change must not cause the advice to change security.protocol.
follow_second_listener() { # a static quorum announces only the addresses of its first listener
    local kill
    start_observer second --command-config "$cluster/client.properties"
    wait_log second '^caught up' || return 1
    for kill in 0 1; do
        until_true agree_on_leader && change_leader "$kill" && until_true follows_or_ended second && still_runs second || return 1
    done
    where=${node_log[second]}
    why=$(grep -m1 'security\.protocol' "$where") && { why="false advice: $why"; return 1; }
    check_copy second "$leader" --command-config "$cluster/client.properties"
}

# The node id of a stopped observer is free at once, and that of a running one is refused.
reuse_node_id() {
    local start
    start_observer owner "${plain[@]}" --node-id 77
    wait_log owner '^caught up' && observe_once 5 'uses node id 77' rival "${plain[@]}" --node-id 77 && still_runs owner && stop_node owner || return 1
    start=$SECONDS
    observe_once 0 '^caught up' successor "${plain[@]}" --node-id 77 || return 1
    # Kafka itself forgets an observer after five minutes.
    [ $((SECONDS - start)) -lt 120 ] || { why="the id of a stopped observer was free only after $((SECONDS - start)) s"; return 1; }
}
