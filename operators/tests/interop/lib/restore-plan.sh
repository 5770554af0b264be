# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../restore.
# Sourced by ../restore: does what the plan of `kraftlog restore` tells the operator. Kafka's scripts are functions here.

plan=      # the file with the printed plan
followed=  # the file with the output of its commands

plan_commands() { # TITLE: prints the commands of the steps whose titles match
    # shellcheck disable=SC2016 # an awk program
    awk -v title="$1" '/^[0-9]+\. / { found = $0 ~ title } /^$/ { found = 0 } found && /^       / { print substr($0, 8) }' "$plan"
}

follow() { # TITLE [ID]...: runs the commands of one step, each of them for all these nodes; `optional` before TITLE: the step may be missing
    local optional='' commands command command_of id
    [ "$1" != optional ] || { optional=1; shift; }
    commands=$(plan_commands "$1")
    [ -n "$commands$optional" ] || { why="the plan has no step '$1'" where=$plan; return 1; }
    [ -n "$commands" ] || return 0
    while IFS= read -r command; do
        for id in "${@:2}"; do
            # The plan has the paths of the restored node.
            command_of=${command//"$cluster/$restored_id"/"$cluster/$id"}
            # The operator sets these variables for each node.
            [[ $command_of != *=/PATH/* ]] || continue
            # shellcheck disable=SC2034 # used by the commands
            local ID=$id CONFIG=$cluster/$id.properties LOG_DIR=$cluster/$id SAVE_IN=$cluster
            echo "$ $command_of" >>"$followed"
            eval "$command_of" >>"$followed" 2>&1 </dev/null && continue
            # A node without a directory has no log that could be moved away.
            [[ $command_of != *LOG_DIR*"was not moved"* || -e $LOG_DIR ]] || continue
            [ "$why" != unknown ] || why="step '$1' of the plan failed: $command_of: $(tail -1 "$followed")" where=$followed
            return 1
        done
    done <<<"$commands"
}

shows_leader() { # follows the first step of the plan; true if it prints a leader
    local asks_once=1 followed=$followed.leader why=unknown where
    : >"$followed"
    follow '. Make sure that no controller leads' "$restored_id" && grep -q '^LeaderId' "$followed"
}

is_log_kept() { # ID LISTING: the plan has moved the metadata log of this node, with this `listing`, into a folder of its own
    local kept=("$cluster/$1"/__cluster_metadata-0/kraftlog.before-restore-*)
    [ "$(listing "${kept[0]}" | grep -v meta.properties)" = "$2" ] || { why="the old log of node $1 was not kept" where=$followed; return 1; }
}

kafka-server-stop.sh() { # --node-id=ID
    [ "$1" = "--node-id=$broker" ] && [ -n "${node_pid[broker]:-}" ] || return 0
    # Without a controller, an orderly stop takes five minutes.
    [ "${SIGNAL:-TERM}" = KILL ] || { why="the plan stops the broker with ${SIGNAL:-TERM}" where=$plan; return 1; }
    no_faults broker && kill_node broker
}

kafka-server-start.sh() { # -daemon PROPERTIES
    local id
    id=$(basename "$2" .properties)
    if grep -q '^Quorum: static' "$plan"; then
        start_node "voter-$id" "$2"
        return
    fi
    if [ "$id" = "$restored_id" ]; then
        start_node restored "$2"
        wait_active restored
        return
    fi
    # The new controllers share one process.
    joining+=("$2")
    [ ${#joining[@]} -eq 2 ] || return 0
    start_node joined "${joining[@]}"
    wait_log joined 'Kafka Server started' 2
}

kafka-storage.sh() { # ARGUMENT...
    local out=$cluster/joining.format
    (IFS=$'\t'; echo "$out"$'\t'"$*") >"$out.script"
    storage_tool "$out.script"
    cat "$out"
    grep -q '^exit 0$' "$out"
}

kafka-metadata-quorum.sh() { # ARGUMENT...
    [ -z "${asks_once:-}" ] || { kafka_tool org.apache.kafka.tools.MetadataQuorumCommand "$@"; return; }
    # One case for each kind of plan is enough for the commands that change nothing.
    [[ $case_name =~ all-lost|stays-static|empty-voter || $* != *describe* ]] || return 0
    local end=$((SECONDS + step_seconds_max))
    until kafka_tool org.apache.kafka.tools.MetadataQuorumCommand "$@"; do
        # Static voters may still start, or elect their leader.
        [[ $* == *--status && $SECONDS -lt $end ]] || return 1
    done
}

kafka-get-offsets.sh() { # ARGUMENT...
    kafka_tool org.apache.kafka.tools.GetOffsetShell "$@"
}

kafka-topics.sh() { # ARGUMENT...
    kafka_tool org.apache.kafka.tools.TopicCommand "$@"
}

kafka-console-producer.sh() { # ARGUMENT...
    local class=org.apache.kafka.tools.ConsoleProducer
    [ "$line" != 3 ] || class=kafka.tools.ConsoleProducer
    kafka_tool "$class" "$@"
}

kafka-console-consumer.sh() { # ARGUMENT...
    kafka_tool org.apache.kafka.tools.consumer.ConsoleConsumer "$@" --timeout-ms $((step_seconds_max * 1000))
}
