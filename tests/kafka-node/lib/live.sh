# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: controllers are killed again and again, while a client creates topics and writes records.

snapshot_received='Fully truncated the log .* after downloading snapshot'
truncations_min=5
# More than a segment gets in its five seconds.
segment_records_max=200

# The controllers are also killed while their logs have diverged. At each fifth restart, a controller runs on Kafka's own log class.
# One voter is replaced, and one falls behind the log start. No call of the engine may fail. At the end, each node must have each
# acknowledged topic, and `verify --deep` must call the directories sound.
live_quorum() {
    local bridge id round kills=${KILLS:-50} voters=(1 2 3)
    build_bridge_with_profile crash && format_quorum || return 1

    for id in "${voters[@]}"; do start_controller "$id" engine; done
    start_node "$broker" "$cluster/$broker.properties"
    wait_started "$broker" || return 1
    start_workload

    for ((round = 1; round <= kills; round++)); do
        wait_for_progress || return 1
        kill_and_restart "$round" || return 1
        ((round != kills / 2)) || replace_voter || return 1
    done

    fall_behind && stop_workload && stop_cluster && judge_cluster
}

start_workload() {
    node_log["workload"]=$cluster/workload.log
    : >"$cluster/acknowledged"

    java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classes/tools:$classpath" \
        kraftlog.Workload "${address[$broker]}" "$cluster/stop" >"$cluster/acknowledged" 2>"$cluster/workload.log" </dev/null &
    node_pid["workload"]=$!
}

stop_workload() {
    touch "$cluster/stop"
    wait_end workload || return 1

    where=$cluster/workload.log why="the client has failed: $(last_error "$cluster/workload.log")"
    [ "$node_status" -eq 0 ]
}

topic_count() { wc -l <"$cluster/acknowledged"; }

has_more_topics() { [ "$(topic_count)" -gt "$1" ]; } # COUNT

wait_for_progress() { # sets leader
    wait_for "two more topics" has_more_topics $(($(topic_count) + 1)) && wait_for "a leader" find_leader
}

followers() { printf '%s\n' "${voters[@]}" | grep -vx "$leader"; }

kill_and_restart() { # ROUND
    local victim=$leader kind=engine
    (($1 % 5)) || kind=kafka

    case $(($1 % 3)) in
        0) victim=$(followers | sed -n "$(($1 % 2 + 1))p") && kill_node "$victim" ;;
        1) kill_diverged_leader || return 1 ;;
        2) kill_node "$victim" ;;
    esac

    start_controller "$victim" "$kind"
    wait_controller "$victim"
}

# A stopped follower has one open fetch, so it gets one more batch. Later batches stay only on the leader.
kill_diverged_leader() {
    local id
    for id in $(followers); do signal_node "$id" STOP; done
    sleep 2
    all_are_running || return 1

    kill_node "$leader"
    for id in $(followers); do signal_node "$id" CONT; done
    wait_for "a new leader" find_leader
}

# Node 4 begins with a snapshot of the leader. Node 1 stays as an observer, and so must also get all topics.
replace_voter() {
    start_controller 4 engine
    wait_controller 4 && wait_log 4 "$snapshot_received" || return 1

    wait_for "the new voter" change_voters 'already part of' --command-config "$cluster/4.properties" add-controller || return 1
    wait_for "the removal of a voter" change_voters 'VoterNotFound' remove-controller -i 1 -d "$(directory_id 1)" || return 1

    voters=(2 3 4)
    client "$cluster/voters.log" "${address[$broker]}" voters 2,3,4
}

change_voters() { # TEXT ARGUMENT...: the tool prints TEXT if an earlier attempt has succeeded after its timeout
    quorum_tool "${@:2}" || grep -q "$1" "$where"
}

# A follower is away until the others have removed the records that it lacks. Then a snapshot replaces its log.
fall_behind() {
    local away last id
    wait_for_progress || return 1
    away=$(followers | head -1)
    kill_node "$away"

    last=$(basename -a "$cluster/$away"/__cluster_metadata-0/*.log | tail -1)
    for id in "${voters[@]}"; do
        [ "$id" = "$away" ] || wait_for "the cleaning of node $id" starts_far_after "$id" "${last%.log}" || return 1
    done

    start_controller "$away" engine
    wait_controller "$away" && wait_log "$away" "$snapshot_received"
}

starts_far_after() { # ID OFFSET: by more than the records of one segment
    local segments=("$cluster/$1"/__cluster_metadata-0/*.log) first
    first=$(basename "${segments[0]}" .log)
    ((10#$first > 10#$2 + segment_records_max))
}

stop_cluster() {
    local id
    client "$cluster/stable.log" "${address[$broker]}" stable-leader 5 && all_are_running || return 1
    engine_was_quiet "$cluster"/start-*.log || return 1
    has_no 'Encountered .* fault' "$cluster"/start-*.log "$cluster/$broker.log" || return 1

    for id in "$broker" 1 2 3 4; do stop_node "$id" || return 1; done
    # Kafka closes the log before it ends the thread that writes snapshots.
    engine_was_quiet <(grep -v "$thrown Closed" "$cluster"/start-*.log)
}

judge_cluster() {
    local id truncations received leaderships written
    for id in 1 2 3 4 "$broker"; do has_all_topics "$id" || return 1; done

    where=$cluster/verify.log why="verify does not call the directories sound"
    "$kraftlog" verify --deep "$cluster"/[1-4] >"$where" 2>&1 && grep -qx 'Verdict: sound' "$where" || return 1

    truncations=$(count_on_engine 'kraftlog removed diverged records')
    received=$(count_on_engine "$snapshot_received")
    leaderships=$(count_on_engine 'Becoming the active controller')
    written=$(count_on_engine 'Successfully wrote snapshot')

    said="$kills kills, $changes_of_log changes between the two logs, one voter added and one removed; on the engine: "
    said+="$leaderships leaderships, $truncations diverged logs truncated, "
    said+="$written snapshots written, $received received; "
    said+="each node has all $(topic_count) topics, the broker has all records, and verify says sound"

    where=$cluster why="too little has happened: $said"
    ((truncations >= truncations_min && leaderships > 0 && written > 0 && changes_of_log > 0))
}

has_all_topics() { # ID
    local lost
    where=$cluster/topics-of-$1 why="cannot list the topics of node $1"
    "$kraftlog" shell "$cluster/$1" ls /image/topics/byName >"$where" || return 1

    lost=$(comm -23 <(sort "$cluster/acknowledged") <(sort "$where") | head -5 | xargs)
    why="node $1 lacks acknowledged topics, such as $lost"
    [ -z "$lost" ]
}

count_on_engine() { cat "$cluster"/start-*-engine.log | grep -c "$1"; } # PATTERN
