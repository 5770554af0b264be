# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: Kafka starts on a snapshot of the loader, which is all that is left of its metadata.

# The retention of the loader removes all segments and snapshots that Kafka wrote. A client must still see the same cluster as before.
loader_snapshot_only() {
    local base=$work/loader controller_port broker_port sasl_port snapshot kind count counts=''
    mkdir -p "$base"
    free_port && controller_port=$port && free_port && broker_port=$port && free_port && sasl_port=$port || return 1
    properties 1 broker,controller \
        "PLAINTEXT://127.0.0.1:$broker_port,SASL_PLAINTEXT://127.0.0.1:$sasl_port,CONTROLLER://127.0.0.1:$controller_port" \
        "bootstrap:127.0.0.1:$controller_port" "$base/data" metadata.log.max.record.bytes.between.snapshots=2000 \
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS \
        sasl.enabled.mechanisms=SCRAM-SHA-256 \
        'listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;' \
        >"$base/server.properties"
    our_format "$base/server.properties" "${of_release[@]}" --standalone "${with_users[@]}" && boot before || return 1
    ask before create other 1 busy old 4 broker-config log.cleaner.threads 2 allow old-user old- old-2 view "$base/before.view" || return 1
    wait_log before 'Successfully wrote' && no_faults before && stop_node before || return 1

    leave_only_our_snapshot && boot after || return 1
    wait_log after "handleLoadSnapshot\\($snapshot\\)" || return 1
    ask after view "$base/after.view" || return 1
    where=$base/view.diff
    diff "$base/before.view" "$base/after.view" >"$where" || { why="a client sees another cluster: $(sed -n 2p "$where")"; return 1; }
    for kind in topic replica config ACL user quota feature; do
        count=$(grep -c "^$kind " "$base/after.view") || { why="a client sees no $kind" where=$base/after.view; return 1; }
        counts+="${counts:+, }$count ${kind}s"
    done
    ask continued create new 1 topic old-0 5 user-sees "127.0.0.1:$sasl_port" old-user old-0,old-3 && no_faults after || return 1
    kill_node after
    said="Kafka started on $snapshot alone, with the same $counts; a user logged in and saw what the ACLs allow"
}

leave_only_our_snapshot() { # sets snapshot
    local left
    { cat "$base/server.properties"; printf '%s\n' metadata.log.segment.ms=1 metadata.max.retention.bytes=1; } >"$base/compact.properties"
    where=$base/compact.out
    "$interop_node" compact "$base/compact.properties" >"$where" 2>&1 || { why="the loader failed: $(tail -1 "$where")"; return 1; }
    snapshot=$(sed -n 's/.*"snapshot":"\([^"]*\)".*/\1/p' "$where")
    left=$(cd "$base/data/__cluster_metadata-0" && echo [0-9]*.checkpoint* [0-9]*.log*)
    [ "$left" = "$snapshot.checkpoint ${snapshot%-*}.log" ] || { why="the cleaning up to $snapshot left $left"; return 1; }
}
