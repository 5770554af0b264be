# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: Kafka's controllers with auto-join become voters of a dynamic quorum that our voter has begun alone.

# The first one is needed for the commit of its own addition. The second one also comes back with a new disk. The timers are Kafka's
# defaults: with those, a controller whose request is held never fetches again.
kafka_joins_voter() {
    local id
    cluster=$work/$case_name starts=0
    mkdir -p "$cluster"
    choose_addresses || return 1

    for id in 1 2 "$ours"; do configure_controller "$id" "bootstrap:${address[1]},${address[2]},${address[$ours]}"; done
    for id in 1 2; do echo controller.quorum.auto.join.enable=true >>"$cluster/$id.properties"; done
    our_format "$cluster/$ours.properties" --standalone || return 1
    new_output "$ours" voter
    start_program "$ours" "$voter" "$cluster/$ours.properties" --lead-seconds $((10 * step_seconds_max))

    join_with_new_disk 1 && join_with_new_disk 2 || return 1
    kill_node 2
    join_with_new_disk 2 || return 1

    where=$cluster/$ours.log why="our voter has not made exactly these changes in one epoch"
    [ "$(grep -E '^(leads|adds|removes)' "$where" | paste -sd,)" = "leads epoch 1,adds voter 1,adds voter 2,removes voter 2,adds voter 2" ] || return 1

    # Without our voter, an election needs both of them.
    stop_node "$ours" && wait_for "a JVM as the leader" jvm_leads && wait_active "$leader" || return 1
    start_voter
    wait_log "$ours" "^follows node $leader" && wait_for "three voters under Kafka" has_voters "$leader" 1 2 "$ours" || return 1

    all_are_running && has_no 'Encountered .* fault|panicked' "$cluster"/start-*.log && stop_node "$ours" || return 1
    signal_node 2 TERM
    stop_node 1 && stop_node 2 || return 1

    where=$cluster/verify.log why="verify does not call the directories sound"
    "$kraftlog" verify --deep "$cluster"/[1-3] >"$where" 2>&1 && grep -qx 'Verdict: sound' "$where" || return 1
    said="two controllers with auto-join became voters under our voter, and one again with a new disk; then they elected one of them, which our voter followed"
}

join_with_new_disk() { # ID
    rm -rf "${cluster:?}/$1"
    our_format "$cluster/$1.properties" --no-initial-controllers || return 1
    start_jvm "$1"
    wait_started "$1" && wait_for "node $1 as a voter" has_voters "$ours" "$1"
}

has_voters() { # ASKED ID...: Kafka's tool shows each as a voter, with its present directory and with records
    local id
    describe_replication "$1" || return 1
    for id in "${@:2}"; do
        grep -qE "^$id\s+$(stored_directory_id "$id")\s+[1-9].*(Leader|Follower)" "$where" || return 1
    done
}
