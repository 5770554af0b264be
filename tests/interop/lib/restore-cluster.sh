# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the scripts that source this file.
# Sourced by ../restore and ../run: a cluster whose controllers get lost, and what it must still have after their restore.

cluster=         # its folder; node N uses N.properties and the log directory N
broker=          # the node id of its broker
broker_port=
endpoints=()     # the address of each controller, by node id
states=()        # names of the topics and users that it has, see `change_cluster`
restores=0       # how many restores it had
restored_id=     # the node of the last one

start_cluster() { # NAME CONTROLLERS dynamic|static|combined [--FORMAT-OPTION...]: controllers 1 to CONTROLLERS share the process `old`; node 9 is the broker, with
    # the process `broker`. In a combined cluster, node 1 is the broker, too.
    local id configs=()
    format_cluster "$@" || return 1
    for id in "${!endpoints[@]}"; do configs+=("$cluster/$id.properties"); done
    start_node old "${configs[@]}"
    # A broker that starts during the first election can send its registration to the old leader forever.
    wait_log old 'Kafka Server started' "$2" || return 1
    start_broker && change_cluster first
}

format_cluster() { # ARGUMENT...: the first half of `start_cluster`
    local id initial='' static='' arguments=("${@:4}")
    cluster=$work/$1 endpoints=() states=() restores=0 broker=9
    [ "$3" != combined ] || broker=1
    mkdir -p "$cluster"
    for ((id = 1; id <= $2; id++)); do
        free_port || return 1
        endpoints[id]=127.0.0.1:$port
        initial=$initial${initial:+,}$id@${endpoints[id]}:$("$kraftlog" random-uuid)
        static=$static${static:+,}$id@${endpoints[id]}
    done
    free_port || return 1
    broker_port=$port
    if [ "$3" = static ]; then
        configure "$static"
    else
        configure "$(bootstrap_servers)"
        arguments+=(--initial-controllers "$initial")
    fi
    format_nodes "${!endpoints[@]}" ${arguments[@]+"${arguments[@]}"} || return 1
    is_combined || format_nodes "$broker"
}

is_combined() { # true if the broker is also a controller
    [ -n "${endpoints[broker]:-}" ]
}

bootstrap_servers() { # prints VOTERS for `properties`
    (IFS=,; echo "bootstrap:${endpoints[*]}")
}

configure() { # VOTERS: writes the configuration of every node
    local id roles listeners
    local more=(transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 transaction.state.log.num.partitions=2)
    # Frequent snapshots, and for the broker small segments, so that a cluster that runs for seconds has several of both.
    more+=(metadata.log.max.record.bytes.between.snapshots=6000)
    local small=(internal.metadata.log.segment.bytes=10000)
    # kraftlog refuses these values, which are below Kafka's documented minimum. It does not read the configuration of the broker.
    [[ $line != 4.0 && $line != 3 ]] || small=(metadata.log.segment.min.bytes=10000 metadata.log.segment.bytes=10000)
    for id in "${!endpoints[@]}" "$broker"; do
        roles='' listeners=''
        [ "$id" != "$broker" ] || roles=broker listeners=PLAINTEXT://127.0.0.1:$broker_port
        [ -z "${endpoints[id]:-}" ] || roles=${roles:+$roles,}controller listeners=${listeners:+$listeners,}CONTROLLER://${endpoints[id]}
        properties "$id" "$roles" "$listeners" "$1" "$cluster/$id" "${more[@]}" >"$cluster/$id.properties"
    done
    is_combined || printf '%s\n' "${small[@]}" >>"$cluster/$broker.properties"
}

format_nodes() { # ID... [--OPTION...]: formats the nodes with Kafka's own tool, in one JVM
    local id ids=() script=$cluster/format-$1
    while [[ ${1:-} == [0-9]* ]]; do ids+=("$1"); shift; done
    for id in "${ids[@]}"; do
        (IFS=$'\t'; set -- "$cluster/$id.format" format -c "$cluster/$id.properties" "--cluster-id=$cluster_id" "$@"; echo "$*")
    done >"$script"
    storage_tool "$script" 2>"$script.err"
    for id in "${ids[@]}"; do
        where=$cluster/$id.format
        grep -q '^exit 0$' "$where" || { why="kafka-storage failed: $(tail -2 "$where" | tr '\n' ' ')"; return 1; }
    done
}

storage_tool() { # SCRIPT: as `driver storage`, which does not compile with Kafka 3.x
    [ "$line" = 3 ] || { driver storage "$1"; return; }
    local words
    while IFS=$'\t' read -ra words; do
        { kafka_tool kafka.tools.StorageTool "${words[@]:1}"; echo "exit $?"; } >"${words[0]}" 2>&1 </dev/null
    done <"$1"
}

kafka_tool() { # CLASS ARGUMENT...
    java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classpath" "$@"
}

start_broker() {
    ! is_combined || return 0
    # Kafka stops if one fetch exceeds its segment size, and a broker that starts again can be far behind.
    [ ! -e "$cluster/broker.has-run" ] || sed -i '/metadata\.log\.segment.*bytes=/d' "$cluster/$broker.properties"
    touch "$cluster/broker.has-run"
    start_node broker "$cluster/$broker.properties"
    wait_started broker
}

lose() { # ID...: the directories of these controllers are gone
    local id
    for id in "$@"; do rm -rf "${cluster:?}/$id"; done
}

restore_log() { # ID ARGUMENT...: prints the plan, which must change nothing, and follows it until the node has its new log
    local code before
    restored_id=$1 restores=$((restores + 1))
    plan=$cluster/restore-$restores.plan followed=$cluster/restore-$restores.out where=$plan
    before=$(listing "$cluster/$1")
    "$kraftlog" restore -c "$cluster/$1.properties" "${@:2}" >"$plan" 2>&1
    code=$?
    [ $code -eq 0 ] || { why="restore without --yes ended with status $code: $(tail -3 "$plan" | tr '\n' ' ')"; return 1; }
    [ "$before" = "$(listing "$cluster/$1")" ] || { why="restore without --yes changed the directory"; return 1; }
    follow optional '. Stop ' "$1" && follow '. Restore node ' "$1"
}

restore_node() { # ID ARGUMENT...: follows the plan for a dynamic quorum until the brokers run; sets epoch
    restore_log "$@" && follow '. (Check|Change) the configuration' "${!endpoints[@]}" "$broker" &&
        follow '. Start node' "$1" && follow optional '. Empty ' "$1" || return 1
    [ -n "${node_pid[broker]:-}" ] || start_broker || return 1
    follow '. Start the brokers' "$1" || return 1
    epoch=$(grep -oE 'Becoming the active controller at epoch [0-9]+' "${node_log[restored]}" | tail -1 | grep -oE '[0-9]+$')
}

listing() { # DIR: prints the names, sizes, and checksums of all files, or nothing if DIR does not exist
    [ ! -e "$1" ] || (cd "$1" && find . -type d -print -o -type f -exec cksum {} + | sort)
}

change_cluster() { # NAME OPERATION...: all earlier states are there; after the operations, the cluster gets a topic, its config, records, and a SCRAM user
    local state operations=()
    for state in ${states[@]+"${states[@]}"}; do
        operations+=(topic "$state" 3 topic-config "$state" retention.ms 86400000 records "$state" "$state" 5 scram "$state" SCRAM-SHA-256 4096)
    done
    operations+=("${@:2}" create "$1" 3 produce "$1" "$1" 5 records "$1" "$1" 5 add-scram "$1")
    client "$cluster/$1.client" "127.0.0.1:$broker_port" "${operations[@]}" || return 1
    states+=("$1")
}

no_faults_in() { # NAME...
    local name
    for name in "$@"; do no_faults "$name" || return 1; done
}
