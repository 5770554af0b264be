# Sourced by ../frozen: makes the states, and starts Kafka on them. Node 11 is a broker and the only voter, and node 12 is a broker.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

seed=$first_seed
moments=${FROZEN_MOMENTS:-200}
states='' # has the folders moment-N and older-N; each has 11.properties and 12.properties with relative paths, 11, 12, and records

frozen_settings=(
    # A run of two minutes has many snapshots, and removes folders and metadata segments.
    log.segment.delete.delay.ms=2000
    metadata.log.max.record.bytes.between.snapshots=8000 metadata.log.segment.ms=10000 metadata.max.retention.ms=1000
    # A follower adds a new partition only to its next fetch.
    replica.fetch.wait.max.ms=50
    # The records of a kept state must not expire.
    log.retention.ms=-1 log.roll.ms=15000
)
if ((seed % 2)); then
    frozen_settings+=(replica.high.watermark.checkpoint.interval.ms=300 log.flush.{,start.}offset.checkpoint.interval.ms=700)
else
    # With Kafka's defaults, a checkpoint can still list a replica that was removed and is now created again.
    frozen_settings+=(replica.high.watermark.checkpoint.interval.ms=5000)
fi

need_states() {
    states=$(realpath -m "${FROZEN_STATES:-$work/states}") brokers=(11 12)
    why='cannot make the states' where=$work
    [ ! -f "$states/origin" ] || { echo "kept states: $(cat "$states/origin")"; return 0; }
    ((moments >= 8)) || { why='FROZEN_MOMENTS must be at least 8'; return 1; }
    mkdir -p "$states"
    [ -z "$(ls -A "$states")" ] || { why="$states is not empty, and has no complete set of states"; return 1; }

    seed_random "$seed"
    start_pair && freeze_moments && ask stop-churn || return 1
    stop_all
    make_older_logs || return 1
    echo "seed $seed, $quorum quorum, $moments moments, changes: $answer" | tee "$states/origin"
}

start_pair() {
    local id endpoint voters options=()
    cluster=$work/live
    mkdir "$cluster"

    # A kept state needs its ports again, and other runs take the low ones first.
    port_next=23900
    free_port && addresses[11]=127.0.0.1:$port && free_port && addresses[12]=127.0.0.1:$port && free_port || return 1
    endpoint=127.0.0.1:$port
    quorum=static voters=11@$endpoint
    ((seed % 2 == 0)) || quorum=dynamic voters=bootstrap:$endpoint options=(--standalone)

    start_clients
    for id in 11 12; do
        configure_node "$id" "$endpoint" "$voters" "${frozen_settings[@]}" >"$cluster/$id.properties"
        kafka-storage.sh format -c "$cluster/$id.properties" -t "$cluster_id" "${options[@]}" >>"$cluster/format.out" || return 1
        endpoint='' options=()
    done
    start_brokers 11 12
}

freeze_moments() {
    local moment
    ask start-churn "$seed" "$cluster/records" || return 1
    for ((moment = 1; moment <= moments; moment++)); do
        # On a slow machine, the moments must not all fall into a few changes.
        ask await-churn "$moment" || return 1
        pick {000..800}
        sleep "0.$picked"
        freeze "$(state_path moment "$moment")" || return 1
    done
}

state_path() { printf '%s/%s-%04d' "$states" "$1" "$2"; } # KIND NUMBER

freeze() { # STATE: the files of suspended nodes are those that kill -9 would leave
    local id
    for id in 11 12; do signal_node "$id" STOP; done
    await_disk is_suspended 11 && await_disk is_suspended 12 || return 1
    # The clients still run, and `cp` refuses a file that is replaced while it begins.
    mkdir "$1" && cat "$cluster/records" >"$1/records" && cp -a "$cluster"/{11,12} "$1" || return 1
    for id in 11 12; do signal_node "$id" CONT; done

    for id in 11 12; do sed "s|^log.dirs=.*|log.dirs=$id/a,$id/b|" "$cluster/$id.properties" >"$1/$id.properties"; done
}

is_suspended() { # ID: a thread first completes its system call
    ! grep -qsE '^State:\s+[RSD]' "/proc/${node_pid[$1]}"/task/*/status
}

make_older_logs() { # in older-N, both nodes have the metadata logs of an earlier moment, and all other files of moment N
    local distance state log
    mapfile -t shuffled < <(seq $((moments / 2 + 1)) "$moments")
    shuffle "${shuffled[@]}"
    for distance in 1 2 4 $((moments / 2)); do
        state=$(state_path older "${shuffled[0]}")
        cp -a "$(state_path moment "${shuffled[0]}")" "$state" || return 1
        for log in {11,12}/a/__cluster_metadata-0; do
            rm -r "${state:?}/$log" && cp -a "$(state_path moment $((shuffled[0] - distance)))/$log" "$state/$log" || return 1
        done
        shuffled=("${shuffled[@]:1}")
    done
}

ask_kafka() { # STATE: sets outcome to `keeps ...`, `loses ...`, or `fails: ...`; the state remembers it
    [ -f "$1/kafka" ] || start_on_copy "$1" || return 1
    outcome=$(cat "$1/kafka")
}

start_on_copy() { # STATE
    local id
    reserve_ports_of "$1" || return 1
    is_running clients || { cluster=$(mktemp -d "$work/starts-XXX") && start_clients; }
    rm -rf "${cluster:?}"/{11,12}
    cp -a "$1"/{11,12} "$cluster" || return 1
    for id in 11 12; do
        sed "s|^log.dirs=.*|log.dirs=$cluster/$id/a,$cluster/$id/b|" "$1/$id.properties" >"$cluster/$id.properties"
    done

    start_node both "$cluster"/{11,12}.properties
    if wait_log both 'Kafka Server started' 2 && no_faults both &&
        ask connect "${addresses[11]},${addresses[12]}" 11:12 && ask await-full-isrs && ask count-kept "$1/records"; then
        echo "$answer" >"$1/kafka"
    elif ! grep -qE 'BindException|OutOfMemoryError' "$cluster/both.log" && ! no_faults both; then
        # Only a fault that Kafka logs is an outcome. A busy machine must not excuse a refusal.
        echo "fails: $why" >"$1/kafka"
    fi
    kill_node both
    mv "$cluster/both.log" "$1/kafka.log"
    [ -f "$1/kafka" ] || { why="no outcome for ${1##*/}: $why" where=$1/kafka.log; return 1; }
}

reserve_ports_of() { # STATE: its metadata log has the addresses of both nodes
    local id first
    for id in 11 12; do addresses[id]=$(sed -nE 's|^listeners=PLAINTEXT://([^,]*).*|\1|p' "$1/$id.properties"); done
    first=${addresses[11]#*:}
    ((port_last / 20 != first / 20)) || return 0

    port_next=$first
    reserve_ports && ((port_last / 20 == first / 20)) && return 0
    why="the kept states need port $first, which another run has"
    return 1
}
