# Sourced by ../observe: observers follow three controllers, and one of the copies brings the quorum back.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

observers=() observe_with=() leader='' leader_epoch='' kills=0

# One observer for each back end follows through a snapshot transfer, leader changes, and its own kills, and must cause no election.
# Its bytes and images must equal the leader's. Then all controllers are deleted, and a restore must bring back every acknowledged topic.
follow_quorum() {
    local name changes=0 end
    start_separate_controllers && start_changes && until_true has_snapshots || return 1
    printf '%s\n' "bootstrap.controllers=$(IFS=,; echo "${endpoints[*]}")" metadata.log.max.record.bytes.between.snapshots=2000 >"$cluster/client.properties"
    observe_with=(--command-config "$cluster/client.properties") observers=(portable uring) kills=0
    observe_once 0 '^caught up' late --bootstrap-controller "${endpoints[1]}" || return 1
    if ! observe_once 0 '^caught up' uring "${observe_with[@]}"; then
        grep -q io_uring "${node_log[uring]}" || return 1
        skip quorum/uring "$(tail -1 "${node_log[uring]}")"
        observers=(portable)
    fi
    for name in "${observers[@]}"; do start_observer "$name" "${observe_with[@]}"; done
    wait_log portable '^received the snapshot' || return 1

    end=$((SECONDS + observe_seconds))
    while [ "$changes" -eq 0 ] || [ "$SECONDS" -lt "$end" ]; do
        kill_observers $((observe_seconds < 90 ? observe_seconds / 3 : 30)) && change_leader $((changes++ % 2)) || return 1
        verify_live || return 1
        for name in "${observers[@]}"; do
            until_true follows_or_ended "$name" && check_copy "$name" "$leader" "${observe_with[@]}" || return 1
            start_observer "$name" "${observe_with[@]}"
        done
    done
    # Kafka removes old segments once a minute. In a long run, a snapshot must replace the log of this copy.
    observe_once 0 '^caught up' late "${observe_with[@]}" || return 1
    [ "$observe_seconds" -lt 300 ] || grep -q '^received the snapshot' "${node_log[late]}" || { why="the late copy needed no snapshot"; return 1; }

    stop_changes && no_faults_in c1 c2 c3 broker && lose_quorum && restore_from_copy || return 1
    stop_all
    said="${observers[*]}: $changes leader changes, $kills kills without an election, $compared equal bytes, equal images; $said"
}

start_separate_controllers() { # as `start_cluster`, but controller N has the process cN and a short retention
    local id
    format_cluster quorum 3 dynamic || return 1
    for id in 1 2 3; do
        { cat "$cluster/$id.properties"; grep segment "$cluster/$broker.properties"; echo metadata.max.retention.ms=90000; } >"$cluster/c$id.properties"
        start_node "c$id" "$cluster/c$id.properties"
    done
    wait_started c1 && wait_started c2 && wait_started c3 && until_true agree_on_leader && start_broker
}

has_snapshots() {
    local id
    for id in 1 2 3; do compgen -G "$cluster/$id/__cluster_metadata-0/*[1-9]*.checkpoint" >/dev/null || return 1; done
}

agree_on_leader() { # [EPOCH]: all controllers know one leader after this epoch; sets leader and leader_epoch
    local known
    known=$(grep -ohE '"leaderId":-?[0-9]+,"leaderEpoch":[0-9]+' "$cluster"/[123]/__cluster_metadata-0/quorum-state | sort -u)
    [[ $known =~ ^[^:]*:([0-9]+),[^:]*:([0-9]+)$ ]] && leader=${BASH_REMATCH[1]} leader_epoch=${BASH_REMATCH[2]} && [ "$leader_epoch" -gt "${1:-0}" ]
}

follows_or_ended() { # NAME: on a busy machine, one change of the leader may take several elections
    running "${node_pid[$1]}" || return 0
    agree_on_leader 0 && grep -q "^following node $leader, the leader of epoch $leader_epoch," "${node_log[$1]}"
}

has_last_change() { # NAME
    agree_on_leader 0 && "$kraftlog" diff "$cluster/$1" "$cluster/$leader" >"$cluster/$1.difference" 2>&1
}

kill_observers() { # SECONDS: at random moments, also during their start; the quorum must keep its epoch
    local name before end=$((SECONDS + $1))
    until_true agree_on_leader || return 1
    before=$leader_epoch
    while [ "$SECONDS" -le "$end" ]; do
        for name in "${observers[@]}"; do
            sleep "$((RANDOM % 3 / 2 * 2)).$((RANDOM % 3))$((RANDOM % 10))"
            still_runs "$name" || return 1
            kill_node "$name"
            start_observer "$name" "${observe_with[@]}"
            kills=$((kills + 1))
        done
    done
    agree_on_leader 0 && [ "$leader_epoch" -eq "$before" ] && return 0
    why="the quorum left epoch $before, although no controller was stopped"
    return 1
}

verify_live() { # beside the busy nodes and the observers, `verify` has no finding, and all logs agree
    local dirs=(1 2 3 "$broker" "${observers[@]}") round
    where=$cluster/verify.out
    for round in 1 2 3 4 5; do
        "$kraftlog" verify --live --deep "${dirs[@]/#/$cluster/}" >"$where" 2>&1 || { why="verify --live, round $round: $(tail -1 "$where")"; return 1; }
    done
}

change_leader() { # KILL: 1 kills the leader, 0 stops it in order; then it starts again
    local old=c$leader
    no_faults "$old" || return 1
    if [ "$1" -eq 1 ]; then kill_node "$old"; else stop_node "$old" || return 1; fi
    start_node "$old" "$cluster/$old.properties"
    wait_started "$old" && until_true agree_on_leader "$leader_epoch"
}

lose_quorum() { # the image of each copy, from a snapshot of its own, must be that of the last leader
    local name newest
    for name in "${observers[@]}"; do wait_log "$name" '^caught up' && until_true has_last_change "$name" || return 1; done
    for name in c1 c2 c3; do kill_node "$name"; done
    for name in "${observers[@]}"; do
        wait_log "$name" '^warning: cannot fetch' && still_runs "$name" && stop_node "$name" || return 1
        newest=$(printf '%s\n' "$cluster/$name"/__cluster_metadata-0/*.checkpoint | sed -nE '$s|.*/0*([0-9]+)-.*|\1|p')
        ! grep -q "^received the snapshot that ends at offset $newest$" "$cluster/$name".{log,earlier} || { why="$name wrote no snapshot"; return 1; }
        where=$cluster/$name.difference
        same_image "$cluster/$name" "$cluster/$leader" >"$where" 2>&1 || { why="the image of $name is not that of the leader"; return 1; }
    done
    lose 1 2 3
}

same_image() { # DIR DIR: by Kafka's own classes, where the driver compiles with them
    [ "$line" != 3 ] || { "$kraftlog" diff "$1" "$2"; return; }
    [ -s "$2.image" ] || driver image "$2" >"$2.image" || return 1
    driver image "$1" >"$1.image" && grep -q TOPIC_RECORD "$1.image" && diff "$1.image" "$2.image"
}

restore_from_copy() {
    local topic checks=()
    restore_node 1 --from "$cluster/portable" || return 1
    while read -r _ topic; do checks+=(topic "$topic" 2); done < <(grep '^kept ' "${node_log[changes]}")
    client "$cluster/restored.client" "127.0.0.1:$broker_port" "${checks[@]}" create restored 1 && no_faults_in restored broker || return 1
    observe_once 0 '^caught up' portable "${observe_with[@]}" || return 1
    said="restored from the copy with all $((${#checks[@]} / 3)) topics, and followed in epoch $epoch"
}
