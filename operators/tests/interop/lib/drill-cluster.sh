# Sourced by ../drill: a cluster of three brokers with two log directories each, its outages, and the loss of its metadata.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

cluster=''      # its folder; node N has N.properties, N.log, and the log directories N/a and N/b
controllers=()  # the first one is restored
brokers=()      # those that have their disks
addresses=()    # of each broker, by node id
quorum=''       # static or dynamic
features=()     # options for the format of each node
users=()        # those who can log in at a second listener of each broker
user_addresses=() # of these listeners, by node id

start_cluster() { # SEED separate|combined|combined-static [SETTING]...: controller 1 and brokers 11, 12, 13, or these three in both roles
    format_cluster "$@" && start_formatted
}

start_formatted() {
    [ "${controllers[0]}" != 1 ] || { launch 1 && wait_active 1; } || return 1
    start_brokers "${brokers[@]}"
}

format_cluster() { # ARGUMENT...: the first half of `start_cluster`
    local id endpoints=() voters='' initial='' options
    seed_random "$1"
    cluster=$work/${case_name//\//-} controllers=(1) brokers=(11 12 13) quorum=dynamic
    topics=() restores=0 doubts=''
    [ "$2" = separate ] || controllers=(11 12 13)
    [[ $2 != *static && $version != 3.7.2 ]] || quorum=static
    mkdir -p "$cluster"
    for id in "${brokers[@]}"; do
        free_port || return 1
        addresses[id]=127.0.0.1:$port
        [ ${#users[@]} -eq 0 ] || { free_port && user_addresses[id]=127.0.0.1:$port; } || return 1
    done
    for id in "${controllers[@]}"; do
        free_port || return 1
        endpoints[id]=127.0.0.1:$port
        voters=$voters${voters:+,}$id@${endpoints[id]}
        initial=$initial${initial:+,}$id@${endpoints[id]}:$("$kraftlog" random-uuid)
    done
    [ "$quorum" = static ] || voters=$(IFS=,; echo "bootstrap:${endpoints[*]}")
    controller_addresses=$(IFS=,; echo "${endpoints[*]}")

    start_clients
    for id in $(nodes); do
        configure_node "$id" "${endpoints[id]:-}" "$voters" "${@:3}" >"$cluster/$id.properties"
        options=("${features[@]}")
        [[ "$quorum" == static || -z ${endpoints[id]:-} ]] || options+=(--initial-controllers "$initial")
        kafka-storage.sh format -c "$cluster/$id.properties" -t "$cluster_id" "${options[@]}" >>"$cluster/format.out" || return 1
    done
}

nodes() { printf '%s\n' "${controllers[@]}" "${brokers[@]}" | sort -nu; }

is_running() { [ -n "${node_pid[$1]:-}" ]; } # ID

configure_node() { # ID CONTROLLER_ADDRESS VOTERS [SETTING]...: prints its server.properties
    local roles='' listeners='' dirs=$cluster/$1/a
    [ "$1" = 1 ] || roles=broker listeners=PLAINTEXT://${addresses[$1]} dirs=$dirs,$cluster/$1/b
    [[ $1 == 1 || ${#users[@]} == 0 ]] || listeners+=,SASL_PLAINTEXT://${user_addresses[$1]}
    [ -z "$2" ] || roles=${roles:+$roles,}controller listeners=${listeners:+$listeners,}CONTROLLER://$2
    local settings=(
        auto.create.topics.enable=false auto.leader.rebalance.enable=false
        offsets.topic.replication.factor=3 offsets.topic.num.partitions=3 transaction.state.log.num.partitions=2
        group.initial.rebalance.delay.ms=0 broker.heartbeat.interval.ms=1000
        controller.quorum.fetch.timeout.ms=5000 controller.quorum.append.linger.ms=1 replica.fetch.backoff.ms=100
        metadata.max.idle.interval.ms=5000
        num.network.threads=1 num.io.threads=2 background.threads=2 replica.high.watermark.checkpoint.interval.ms=1000
        # Retention and compaction run all the time, so that a wrong setting does its harm during the drill.
        log.roll.ms=3000 log.initial.task.delay.ms=500 log.retention.check.interval.ms=500 log.cleaner.backoff.ms=500
        log.cleaner.min.cleanable.ratio=0.01
    )
    # Of two lines with one key, only the last one stays.
    properties "$1" "$roles" "$listeners" "$3" "$dirs" "${settings[@]}" "${@:4}" | tac | awk -F= '!seen[$1]++' | tac
}

launch() { # ID: does not wait
    # The output of earlier starts stays for `no_faults_ever`.
    [ ! -f "$cluster/$1.log" ] || cat "$cluster/$1.log" >>"$cluster/$1.earlier.log"
    start_node "$1" "$cluster/$1.properties"
}

start_brokers() { # ID...: all at once
    local id
    for id in "$@"; do launch "$id"; done
    for id in "$@"; do wait_started "$id" || return 1; done
    settle
}

stop_broker() { # ID TERM|KILL
    if [ "$2" = TERM ]; then stop_node "$1" || return 1; else kill_node "$1"; fi
    settle
}

settle() { # connects the clients to the brokers that run, and waits until these are in every ISR; sets up and servers
    local id
    up=() servers=''
    for id in "${brokers[@]}"; do
        ! is_running "$id" || up+=("$id") servers=$servers${servers:+,}${addresses[id]}
    done
    ask connect "$servers" "$(IFS=:; echo "${up[*]}")" && ask await-full-isrs
}

await_disk() { # COMMAND...: waits until it succeeds
    local end=$((SECONDS + step_seconds_max))
    until "$@"; do
        [ "$SECONDS" -lt "$end" ] || { why="not true after $step_seconds_max s: $*" where=$cluster; return 1; }
        sleep 0.2
    done
}

take_backup() { # copy|observe: into the folder `backup`
    local id=${controllers[0]}
    where=$cluster/backup.out
    # An observer needs Kafka 3.9.
    if [[ $1 == observe && $version != 3.7.2 ]]; then
        "$kraftlog" observe --bootstrap-controller "$controller_addresses" --dir "$cluster/backup" --once >"$where" 2>&1 && return 0
        why="observe failed: $(tail -1 "$where")"
        return 1
    fi
    is_running "$id" || id=${up[0]}
    signal_node "$id" STOP
    copy_metadata "$cluster/$id/a" "$cluster/backup"
    signal_node "$id" CONT
}

kill_cluster() {
    local id
    # No node may see the end of another one.
    for id in $(nodes); do ! is_running "$id" || signal_node "$id" STOP; done
    for id in $(nodes); do ! is_running "$id" || kill_node "$id"; done
    # From now on, a broker removes at once what it has set aside for deletion.
    for id in "${brokers[@]}"; do set_property "$id" log.segment.delete.delay.ms=100; done
}

set_property() { # ID KEY=VALUE: for the next start of the node
    sed -i "/^${2%%=*}=/d" "$cluster/$1.properties"
    echo "$2" >>"$cluster/$1.properties"
}

lose_metadata() { # all|controller: kills every node; with `controller`, the brokers keep their metadata logs
    local id
    kill_cluster
    rm -rf "${cluster:?}/1"
    [ "$1" = all ] || { doubts+=' newer-log'; return 0; }
    for id in "${brokers[@]}"; do rm -rf "$cluster/$id/a/__cluster_metadata-0"; done
}

no_faults_ever() {
    local log
    for log in "$cluster"/[0-9]*.log; do
        node_log[any]=$log
        no_faults any || return 1
        ! grep -qE 'Stopping serving (logs|replicas) in dir' "$log" || { why="a log directory failed: $(last_error "$log")" where=$log; return 1; }
    done
}
