# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: the commits a second of three of our voters, and of three of Kafka's Raft clients, in turns.
#
# In the leader, each client appends one record of 256 bytes, and waits for its commit. Kafka's side is its TestRaftServer with
# ../raft-load/RaftLoad.java, after a warm-up. It replicates plain bytes, while our nodes also apply each record to their images.
# With our voter, the cores are often idle, because all clients wait for the same sync and round trip.

speed_clients=${SPEED_CLIENTS:-64}
measured_seconds=10

compare_speed() {
    local round rate of_kafka=() of_ours=()
    why="cannot compile RaftLoad.java"
    javac -proc:none -cp "$classpath" -d "$work/raft-load" "$here/raft-load/RaftLoad.java" || return 1

    for ((round = 1; round <= ${SPEED_ROUNDS:-3}; round++)); do
        measure_quorum start_loaded_jvm "${SPEED_WARM_SECONDS:-120}" && of_kafka+=("$rate") || return 1
        measure_quorum start_loaded_voter 2 && of_ours+=("$rate") || return 1
    done

    said="commits a second with $speed_clients clients: Kafka ${of_kafka[*]}; our voter ${of_ours[*]}"
}

measure_quorum() { # START WARM_SECONDS: sets rate
    local id
    cluster=$work/speed
    rm -rf "$cluster" && mkdir "$cluster" && choose_addresses || return 1

    for id in 1 2 3; do
        properties $id controller "CONTROLLER://${address[$id]}" "$static_voters" "$cluster/$id" \
            controller.quorum.append.linger.ms=0 >"$cluster/$id.properties"
        format_nodes $id && "$1" $id || return 1
    done

    # Each look takes time from the nodes.
    sleep $(($2 + measured_seconds))
    wait_for "the measurement" has_rates $(($2 + measured_seconds)) || return 1
    stop_all

    rate=$(rates | tail -$measured_seconds | awk '{ sum += $1 } END { printf "%d", sum / NR }')
    echo "$1, each second: $(rates | xargs)" >&2
}

rates() { sed -n 's/ commits a second$//p' "$cluster"/[1-3].log; }

has_rates() { [ "$(rates | wc -l)" -ge "$1" ] || ! sleep 1; } # COUNT

start_loaded_voter() { # ID
    start_program "$1" "$voter" "$cluster/$1.properties" --clients "$speed_clients" --lead-seconds 3600
}

start_loaded_jvm() { # ID: with the optimizing compiler, which the other cases turn off
    start_program "$1" java -Xms1g -Xmx1g -XX:+UseSerialGC "-Dlog4j2.configurationFile=$work/tool.log4j.properties" \
        -cp "$work/raft-load:$classpath" RaftLoad "$cluster/$1.properties" "$speed_clients"
}
