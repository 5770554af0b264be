# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: real controllers, each on the engine or on Kafka's own log, and one broker.

# Nodes 1 to 3 are the first voters, and node 4 joins later.
broker=9
declare -A address=() log_kind=()

format_quorum() { # sets cluster to its folder
    local id initial=()
    cluster=$work/live starts=0 changes_of_log=0
    mkdir -p "$cluster"

    for id in 1 2 3 4 $broker; do
        free_port || return 1
        address[$id]=127.0.0.1:$port
    done
    controllers=${address[1]},${address[2]},${address[3]},${address[4]}

    for id in 1 2 3 4; do node_properties "$id" controller CONTROLLER; done
    node_properties $broker broker PLAINTEXT

    for id in 1 2 3; do initial+=("$id@${address[$id]}:$(directory_id "$id")"); done
    for id in 1 2 3; do
        our_format "$cluster/$id.properties" --initial-controllers "$(IFS=, && echo "${initial[*]}")" || return 1
    done
    our_format "$cluster/4.properties" --no-initial-controllers && our_format "$cluster/$broker.properties"
}

directory_id() { echo "$1GlyZWN0b3J5LW9mLW5vZA"; } # ID

node_properties() { # ID ROLE LISTENER: many snapshots and segments, of which each cleaning keeps only the newest
    properties "$1" "$2" "$3://${address[$1]}" "bootstrap:$controllers" "$cluster/$1" \
        metadata.log.max.record.bytes.between.snapshots=4000 metadata.log.segment.ms=5000 metadata.max.retention.bytes=1 \
        controller.quorum.election.timeout.ms=1500 controller.quorum.fetch.timeout.ms=4000 controller.quorum.request.timeout.ms=3000 \
        broker.session.timeout.ms=60000 auto.create.topics.enable=false >"$cluster/$1.properties"
}

start_controller() { # ID engine|kafka: the output of each start stays in a file start-NUMBER-ID-KIND.log
    local classpath=$classpath jvm=("${jvm[@]}" "-Djava.library.path=$bridge")
    [ "$2" = kafka ] || classpath=$classes/controller:$classes/adapter:$classpath

    [ "${log_kind[$1]:-$2}" = "$2" ] || changes_of_log=$((changes_of_log + 1))
    log_kind[$1]=$2
    starts=$((starts + 1))

    ln -sf "start-$starts-$1-$2.log" "$cluster/$1.log"
    start_node "$1" "$cluster/$1.properties"
}

wait_controller() { # ID: until it has loaded all that is committed
    wait_for "the start of node $1" grep -q 'Kafka Server started' "${node_log[$1]}" || return 1
    [ "${log_kind[$1]}" = kafka ] || wait_log "$1" "^kraftlog opens on $KRAFTLOG_IO"
}

all_are_running() {
    local name
    for name in "${!node_pid[@]}"; do
        running "${node_pid[$name]}" && continue
        where=${node_log[$name]}
        why="$name has ended by itself: $(last_error "$where")"
        return 1
    done
}

wait_for() { # WHAT COMMAND...: fails at once if a node ends
    local end=$((SECONDS + step_seconds_max))
    while all_are_running; do
        "${@:2}" && return 0
        [ "$SECONDS" -lt "$end" ] || { why="waited $step_seconds_max s for $1"; return 1; }
        sleep 0.3
    done
    return 1
}

find_leader() { # sets leader to that of the newest epoch; fails if there is none, or if it does not run
    leader=$(sed -sE 's/.*"leaderId":(-?[0-9]+),"leaderEpoch":([0-9]+).*/\2 \1\n/' "$cluster"/[1-4]/__cluster_metadata-0/quorum-state |
        sort -k1,1n -k2,2n | tail -1 | cut -d' ' -f2)
    [ -n "${node_pid[$leader]:-}" ]
}

quorum_tool() { # ARGUMENT...: Kafka's kafka-metadata-quorum.sh
    where=$cluster/quorum-tool.log
    java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classpath" \
        org.apache.kafka.tools.MetadataQuorumCommand --bootstrap-server "${address[$broker]}" "$@" >"$where" 2>&1
}
