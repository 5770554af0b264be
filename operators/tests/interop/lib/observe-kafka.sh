# Sourced by ../observe: the cases with a Kafka controller that is an observer, node 2.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

prepare_both() { # NAME: formats the only voter and the observer
    configure_standalone "$1" controller "" && free_port || return 1
    properties 2 controller "CONTROLLER://127.0.0.1:$port" "$(bootstrap_servers)" "$cluster/2" >"$cluster/2.properties"
    format_node 1 --standalone && format_node 2 --no-initial-controllers
}

# The only voter is the test leader of tests/src/leader. Kafka follows it through restarts and a snapshot transfer, and both logs must
# have equal bytes.
kafka_follows() { # a leader on the engine
    local epoch steps end snapshot
    prepare_both kafka-follows || return 1
    start_node kafka "$cluster/2.properties"
    for ((epoch = 1; epoch <= 21; epoch++)); do
        steps=(1 serve 2)
        # The records of the observer end before the new log start.
        [ "$epoch" -ne 11 ] || steps=(1 clean serve 2)
        hold_directory "$cluster/epoch-$epoch.out" lead "$cluster/1.properties" "${steps[@]}" || return 1
        end=$(head -1 "$cluster/epoch-$epoch.out") compared=0
        until_true has_or_ended "$end" && still_runs kafka && wait_started kafka || return 1
        [ $((epoch % 2)) -eq 1 ] || kill -9 "$hold_pid"
        release_directory 2>/dev/null
    done
    no_faults kafka && still_runs kafka || return 1
    kill_node kafka
    snapshot=$(cd "$cluster/1" && echo __cluster_metadata-0/*-0000000011.checkpoint)
    cmp -s "$cluster/1/$snapshot" "$cluster/2/$snapshot" || { why="Kafka does not have the bytes of $snapshot"; return 1; }
    said="Kafka followed 20 restarts in new epochs with equal bytes after each, and received a snapshot"
}

has_or_ended() { # END
    same_bytes 2 1 "$1" || ! running "${node_pid[kafka]}"
}

# `kraftlog observe` and Kafka's observer both catch up with 100,000 partitions. The case prints the time and the peak memory of both, and
# what kraftlog needs while it is idle. It sets no limit for these figures.
measure_beside_kafka() { # both fetch from a Kafka leader
    local ms kib ticks ours
    [ -e /proc/self/status ] || { missing="no /proc"; return 1; }
    prepare_both beside-kafka || return 1
    start_node leader "$cluster/1.properties"
    wait_active leader || return 1
    start_observer idle --bootstrap-controller "${endpoints[1]}"
    time_until idle '^caught up' || return 1
    ticks=$(cpu_ticks idle)
    sleep "$observe_seconds"
    still_runs idle || return 1
    said="idle: $(peak_kib idle) KiB, $((($(cpu_ticks idle) - ticks) * 1000 / $(getconf CLK_TCK))) ms of CPU in $observe_seconds s"
    stop_node idle && stop_node leader || return 1

    where=$cluster/topics.out
    "$interop_node" lead "$cluster/1.properties" 1000 </dev/null >"$where" 2>&1 || { why="cannot add the topics"; return 1; }
    start_node leader "$cluster/1.properties"
    # Neither of the two pays for the first Fetch of a new JVM.
    wait_active leader && observe_once 0 '^caught up' warm-up --bootstrap-controller "${endpoints[1]}" || return 1
    start_observer ours --bootstrap-controller "${endpoints[1]}"
    time_until ours '^caught up' && stop_node ours || return 1
    ours="$ms ms, $kib KiB"
    start_node kafka "$cluster/2.properties"
    time_until kafka 'finished catching up to the current high water mark' || return 1
    # The high watermark of a follower is at most the end of its own log, so Kafka can say that before it has all records.
    until_true same_bytes ours 2 "$(head -1 "$cluster/topics.out")" || return 1
    stop_all
    said="100,000 partitions: kraftlog $ours; Kafka $ms ms, $kib KiB; $said"
}

time_until() { # NAME PATTERN: sets ms and kib for a process that has just started
    local start=${EPOCHREALTIME/[.,]/} end=$((SECONDS + step_seconds_max))
    until grep -q "$2" "${node_log[$1]}" || [ "$SECONDS" -ge "$end" ] || [ ! -e "/proc/${node_pid[$1]}" ]; do sleep 0.02; done
    ms=$(((${EPOCHREALTIME/[.,]/} - start) / 1000))
    wait_log "$1" "$2" && kib=$(peak_kib "$1")
}

peak_kib() { # NAME
    awk '/^VmHWM/ { print $2 }' "/proc/${node_pid[$1]}/status"
}

cpu_ticks() { # NAME
    awk '{ print $14 + $15 }' "/proc/${node_pid[$1]}/stat"
}
