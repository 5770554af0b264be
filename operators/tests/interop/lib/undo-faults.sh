# Sourced by ../undo: a revert that is throttled, loses its leader, is killed, or has 10,000 topics.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

revert_with_faults() {
    local point leader left
    # With a window of one second, the quota of 20 partitions a second is soon used up.
    begin_case && start_quorum "$cluster_id" '1 2 3' 11 controller.quota.window.num=2 broker.session.timeout.ms=60000 || return 1
    ask create-many 600 && ask remember before && take_copy && ask delete-many 600 || return 1
    set_quota --add-config controller_mutation_rate=0.01 || return 1
    revert 1 'THROTTLING_QUOTA_EXCEEDED.*raise --timeout' copy --topic 'many-*' --timeout 5 --yes && says_what_is_left || return 1
    set_quota --add-config controller_mutation_rate=20 || return 1

    start_revert killed "$(printed_command 'To apply')" && kill_node killed || return 1
    start_revert elected "$(sed -n '/^If this command is interrupted/{n;p}' "$cluster/killed.log")" || return 1
    leader=$("$kraftlog" history "$cluster/11" --kind controller 2>/dev/null | sed -n 's/.*controller \([0-9]*\) leads.*/\1/p' | tail -1)
    still_runs elected && left=$((600 - $(topic_count))) && kill_node "$leader" && wait_end elected || return 1
    [ "$node_status" -eq 0 ] || { why="the revert did not finish: $(tail -5 "$cluster/elected.log" | tr '\n' '|')" where=$cluster/elected.log; return 1; }
    revert 0 'done.*controller_mutation_rate' copy --kind quota --remove-configs --yes && ask same-as before && no_faults 11 || return 1
    stop_all
    said="a throttled revert names what is left; after a kill of the revert, and of leader $leader with $left topics to go, all 600 are back"
}

set_quota() { # ARGUMENT...
    "$cluster/bin/kafka-configs.sh" --bootstrap-server "$servers" --alter --entity-type users --entity-default "$@" >/dev/null
}

says_what_is_left() { # the last run and the next plan name the same topics
    sed -n 's/^  \(failed\|left\) *create topic \(many-[0-9]*\).*/\2/p' "$cluster/said.out" | sort >"$cluster/left.txt"
    revert 0 planned copy --topic 'many-*' || return 1
    sed -n 's/^  planned  create topic \(many-[0-9]*\).*/\1/p' "$cluster/said.out" | sort | cmp -s - "$cluster/left.txt" && return 0
    why="the next plan has other topics than those that were left"
    return 1
}

start_revert() { # NAME COMMAND: waits until it has created a topic
    local had
    had=$(topic_count)
    start_program "$1" env -C "$cluster" sh -c "exec $2"
    await_disk has_more_topics_than "$had"
}

topic_count() { "$kraftlog" shell "$cluster/11" ls /image/topics/byName 2>/dev/null | wc -l; }

has_more_topics_than() { [ "$(topic_count)" -gt "$1" ]; } # COUNT

revert_many_topics() {
    local point began jvm=("${jvm[@]}" -Xmx2g "-Dcall.seconds.max=$step_seconds_max")
    ulimit -n "$(ulimit -Hn)"
    [ "$(ulimit -n)" -ge 15000 ] || { missing="a broker needs 15,000 file handles"; return 1; }
    begin_case && start_quorum "$cluster_id" 1 '11 12' broker.session.timeout.ms=60000 log.segment.delete.delay.ms=100 || return 1
    ask create-many 10000 && ask await-full-isrs && ask remember before && take_copy && ask delete-many 10000 || return 1
    began=$SECONDS
    revert 0 '^10000 changes done and read back, 0 not done' copy --all --yes || return 1
    began=$((SECONDS - began))
    ask same-as before && no_faults_ever || return 1
    stop_all
    said="10,000 topics are back after $began s"
}
