# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: nodes are killed again and again, while a client creates topics. Then Kafka replaces our voter.

voter_survives_kills() {
    local kills=${KILLS:-50} seed=$first_seed killed=()
    to_repeat="SEEDS=$seed"
    RANDOM=$seed
    start_without_voter || return 1
    start_voter --lead-seconds 1

    while ((${#killed[@]} < kills)); do
        wait_for_topics 2 && kill_any || return 1
    done
    wait_for_topics 2 && stop_and_compare && replace_voter_by_kafka || return 1

    said="${#killed[@]} kills with seed $seed ($(printf '%s\n' "${killed[@]}" | sort | uniq -c | sed 's/^ *//' | paste -sd, | sed 's/,/, /g')); "
    said+="each node has all $(topic_count) acknowledged topics, $(appended | wc -l) of them from our voter; "
    said+="no JVM logged a fault; verify says sound; Kafka became the active controller on the directory of our voter"

    where=$cluster why="our voter was never killed as the leader, or has appended no topic: $said"
    ((kills < 50)) || [[ ${killed[*]} == *"leading voter"* && -n $(appended) ]]
}

kill_any() {
    case $((RANDOM % 8)) in
        0) kill_jvm "$broker" broker ;;
        1) kill_jvm "$follower" "following JVM" ;;
        2 | 3) kill_jvm "$leader" "leading JVM" ;;
        4 | 5) kill_ours "following voter" ;;
        *) kill_ours_as_leader ;;
    esac
}

kill_jvm() { # ID ROLE
    killed+=("$2")
    kill_node "$1"
    start_jvm "$1"
    wait_started "$1"
}

kill_ours() { # ROLE
    killed+=("$1")
    kill_node "$ours"
    start_voter --lead-seconds 1
    wait_log "$ours" '^(follows|leads)'
}

kill_ours_as_leader() { # two kills: the leading JVM, and then our voter, which succeeds it
    leave_follower_behind || return 1
    local first=$leader
    killed+=("leading JVM")
    kill_node "$first"
    signal_node "$follower" CONT

    wait_for "a new leader" find_leader || return 1
    start_jvm "$first"
    [ "$leader" != "$ours" ] || kill_ours "leading voter" || return 1
    wait_started "$first"
}

# Node 1 and the broker begin with empty logs, so all that the broker shows comes from the directory of our voter.
replace_voter_by_kafka() {
    local topic operations=()
    # A JVM ends if it hears that it leads an epoch which it has forgotten.
    find "$cluster"/{1,"$broker"}/__cluster_metadata-0 -type f ! -name quorum-state -delete
    start_jvm 1
    start_jvm "$ours"
    wait_active "$ours" && wait_started 1 || return 1

    start_jvm "$broker"
    while read -r topic; do operations+=(topic "$topic" 1); done <"$cluster/acknowledged"
    wait_started "$broker" && client "$cluster/replaced.log" "${address[$broker]}" create after-voter 1 "${operations[@]}" || return 1

    no_faults 1 && no_faults "$ours" && no_faults "$broker" && stop_all
}
