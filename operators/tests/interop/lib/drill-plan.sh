# Sourced by ../drill: surveys the brokers, answers the refusals of `kraftlog restore`, and runs the commands of its plan.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

restores=0  # how many this cluster had
desk=''     # the current directory of the operator, one for each restore
plan=''     # the file with the steps
doubts=''   # the refusals that the history justifies, besides those for topic ids: newer-log, lost-broker, replica, compare, set-aside
chosen=''   # the options that answered refusals
machine=''  # the current directory of the printed commands, if it is not the desk
is_repeated=''  # not empty if the operator runs each step twice
step_status=0   # of the last printed command
declare -A outcome=() # commit or abort, by producer id: what the operator knows about the transactions of a deleted topic
SCRAM_1='SCRAM-SHA-256=[name=operator,password=secret-of-a-test]'

new_desk() {
    restores=$((restores + 1))
    desk=$cluster/restore-$restores chosen=''
    mkdir "$desk"
}

restore_with_surveys() { # OPTION...: up to the restored log; `plan` then has the steps that are left
    local id surveys=()
    new_desk
    for id in "${brokers[@]}"; do
        survey "$id" "$desk" || return 1
        surveys+=(--from "$desk/broker-$id.json")
    done
    restore_log "$@" "${surveys[@]}"
}

survey() { # ID FOLDER
    where=$desk/broker-$1.err
    # A combined node without its metadata log is reported with status 1.
    "$kraftlog" info -c "$cluster/$1.properties" --partitions --output json >"$2/broker-$1.json" 2>"$where" ||
        [[ $? == 1 && ${controllers[0]} != 1 ]] || { why="the survey of broker $1 failed: $(tail -1 "$where")"; return 1; }
}

restore_log() { # OPTION...
    local options=("$@") code more
    [ "$quorum" = dynamic ] || [ "$version" = 3.7.2 ] || options+=(--quorum static)
    plan=$desk/plan
    while true; do
        where=$desk/refusal-$(wc -w <<<"$chosen")
        (cd "$desk" && "$kraftlog" restore -c "$cluster/${controllers[0]}.properties" "${options[@]}") >"$plan" 2>"$where"
        code=$?
        [ $code -ne 0 ] || break
        if [[ $code == 5 && $doubts == *compare* && $chosen != *compared* ]] && grep -q 'must be compared' "$where"; then
            compare_replicas "$where" || return 1
            continue
        elif [ $code -ne 5 ] || ! answer_refusal "$where"; then
            why="restore ended with status $code, which the history does not justify: $(head -c 600 "$where" | tr '\n' ' ')"
            return 1
        fi
        options+=("${more[@]}") chosen+=" ${more[*]}"
    done
    follow '. Restore node ' || return 1
    cp "$desk/step.out" "$desk/plan-after"
    plan=$desk/plan-after
}

compare_replicas() { # FILE: follows the refusal in it, and replaces the surveys
    local command id
    command=$(grep -o 'kraftlog info .*' "$1")
    mkdir "$desk/surveys" && cp "$desk"/broker-*.json "$desk/surveys/"
    for id in "${brokers[@]}"; do
        where=$desk/compared-$id.err
        cp "$cluster/$id.properties" "$desk/server.properties"
        (cd "$desk" && eval "${command/-ID/-$id}") 2>"$where" || { why="the comparison on broker $id failed: $(tail -1 "$where")"; return 1; }
        mv "$desk/compared-$id.json" "$desk/broker-$id.json"
    done
    chosen+=' (compared)'
}

# Any other refusal fails the case. A history justifies a doubt if, for example, a broker has records under an old topic id, its metadata
# log is newer than the backup, it is lost, or no high watermark decides between two replicas.
answer_refusal() { # FILE: sets more to an option that it offers, if the history justifies the doubt
    local name producer
    more=(--choose-topic set-aside)
    ! { [[ $doubts == *set-aside* ]] && is_offered "$1" --choose-topic; } || return 0
    for producer in "${!outcome[@]}"; do
        read -ra more < <(grep -oE -e "--${outcome[$producer]}-transaction $producer:[^ ]+" "$1") || continue
        ! is_offered "$1" "${more[@]}" || return 0
    done
    for name in "${topics[@]}"; do
        ask topic-id "$name" || return 1
        more=(--choose-topic "$answer")
        ! { is_offered "$1" "${more[@]}" && has_other_id "$name" "$answer"; } || return 0
    done
    more=(--older-copy "$cluster/backup")
    ! { [[ $doubts == *newer-log* ]] && is_offered "$1" --older-copy; } || return 0
    more=(--choose-replica "${side:-}")
    ! { [[ $doubts == *replica* ]] && is_offered "$1" "${more[@]}"; } || return 0
    more=(--lost-broker "${lost:-}")
    [[ $doubts == *lost-broker* ]] && is_offered "$1" "${more[@]}"
}

is_offered() { # FILE OPTION [VALUE]: and not yet chosen
    [[ $chosen != *"${*:2}"* ]] && grep -qE -e "$2${3:+[ =]$3}" "$1"
}

has_other_id() { # TOPIC ID: a broker has records of this name with another id, which it has not marked as deleted
    local dir
    for dir in "$cluster"/1?/[ab]/"$1"-[0-9]*; do
        [[ $dir == *-delete || -z $(find "$dir" -name '*.log' -size +0) ]] || grep -qF -e "$2" "$dir/partition.metadata" || return 0
    done
    return 1
}

start_restored() { # [BROKER]...: joins the brokers and starts all nodes; the brokers in this order, or in that of the seed
    shuffle "${brokers[@]}"
    local order=("${shuffled[@]}") first=("${controllers[0]}") id
    [ $# -eq 0 ] || order=("$@")
    if [ "$quorum" = dynamic ]; then
        follow '. (Check|Change) the configuration' "${controllers[0]}" || return 1
    elif [ ${#controllers[@]} -gt 1 ]; then
        first=("${order[@]}")
    fi
    follow '. Save the restored log' || return 1
    [ ${#first[@]} -eq 1 ] || follow '. Give the restored log' "${controllers[@]:1}" || return 1
    # The restore itself joins a restored node that is also a broker.
    for id in "${order[@]}"; do
        ! grep -qE "^[0-9]+\. Join brokers? [^.]*\<$id\>" "$plan" || follow '. Join broker' "$id" || return 1
    done
    kept_files >"$desk/kept"
    stray_dirs >"$desk/strays"
    # Brokers that wait for the controller fetch its snapshot before anything else.
    for id in ${brokers_first:+"${order[@]}"}; do launch "$id"; done
    for id in ${brokers_first:+"${order[@]}"}; do wait_log "$id" 'Waiting for controller quorum voters future' || return 1; done
    follow '. Start (node|controller)' "${first[@]}" || return 1
    # Static voters that are also the brokers run already.
    [ ${#first[@]} -gt 1 ] || follow '. Start broker' "${order[@]}" || return 1
    for id in "${order[@]}"; do wait_started "$id" || return 1; done
    confirm_start
}

confirm_start() { # all brokers run
    where=$desk/strays
    stray_dirs | diff "$where" - >"$where.diff" || { why="a broker has set a replica aside: $(tail -1 "$where.diff")"; return 1; }
    settle && follow '. Compare the ends' || return 1
    ! has_step '. Remove the guard' || follow '. Remove the guard'
}

rewind_group() { # GROUP: it had offsets in a topic that was deleted
    GROUP=$1 follow '. Set the offsets of the groups' && ask expect-rewound "$1"
}

stray_dirs() { find "$cluster"/1?/ -mindepth 2 -maxdepth 2 -name '*-stray' ! -name 'kraftlog-kept-*' | sort; }

kept_files() { # prints the checksum and the name of each file that --join has kept
    find "$cluster"/1?/ -type f \( -path '*/kraftlog-kept-*' -o -path '*/kraftlog.before-restore-*' \) -exec cksum {} + | sort
}

end_suspension() { # the operator has looked at the script, and removed the lines that would bring back old settings
    local script=$cluster/${controllers[0]}/a/__cluster_metadata-0/kraftlog.settings.sh
    cp "$script" "$desk/settings.sh" || { why="the restore wrote no script with settings" where=$plan; return 1; }
    grep -vwE "$changed_topics" "$desk/settings.sh" >"$script"
    # The topics without a line stay suspended, which gives status 1.
    local allows_suspended_topics=1
    PATH=$cluster/bin:$PATH follow '. End the suspension' || return 1
    # Where kraftlog cannot connect, as before Kafka 3.9, the step runs the script itself.
    ! grep -qE '^ {7}.* revert .*--end-suspension' "$plan" || apply_revert
}

apply_revert() { # runs the command that the last step has printed below its plan
    local command
    command=$(sed -n '/^To apply the plan:/{n;p;}' "$desk/step.out")
    [ -n "$command" ] || { why="revert printed no command that applies its plan" where=$desk/followed; return 1; }
    run_printed "$command" && repeat run_printed "$command"
}

has_step() { grep -qE "^[0-9]+$1" "$plan"; } # TITLE

follow() { # TITLE [ID]...: runs the commands of the step whose title matches; those with the variables of a node run for each ID
    follow_once "$@" && repeat follow_once "$@"
}

repeat() { # COMMAND...: if the operator does everything twice. The second run may fail; the operator then has the output of the first.
    [ -n "$is_repeated" ] || return 0
    local why where
    cp "$desk/step.out" "$desk/first.out"
    "$@" || cp "$desk/first.out" "$desk/step.out"
}

follow_once() { # TITLE [ID]...
    local commands command ids ID CONFIG LOG_DIR
    # shellcheck disable=SC2016 # an awk program
    commands=$(awk -v title="$1" '/^[0-9]+\. / { found = $0 ~ title } /^$/ { found = 0 } found && /^       / { print substr($0, 8) }' "$plan")
    [ -n "$commands" ] || { why="the plan has no step '$1'" where=$plan; return 1; }
    while IFS= read -r command; do
        # The operator sets these variables: here for each node, or in the caller.
        [[ ! $command =~ ^[A-Z_]+=(/PATH/|(User:)?ITS_) ]] || continue
        ids=("${2:-${controllers[0]}}")
        [[ ! $command =~ \$\{?(ID|CONFIG|LOG_DIR) ]] || ids+=("${@:3}")
        for ID in "${ids[@]}"; do
            CONFIG=$cluster/$ID.properties LOG_DIR=$cluster/$ID/a
            run_printed "$command" || return 1
        done
    done <<<"$commands"
}

run_printed() { # COMMAND: sets step_status; the output is in step.out of the desk
    local before=$PWD
    why=''
    cd "${machine:-$desk}" || return 1
    eval "$1" >"$desk/step.out" 2>&1 </dev/null
    step_status=$?
    cd "$before" || return 1
    { echo "[$(date +%T)] ${ID:+node $ID, }status $step_status: $1"; cat "$desk/step.out"; } >>"$desk/followed"
    [ "$step_status" -ne 0 ] || return 0
    if [ "$step_status" -eq 1 ] && [ -n "${allows_suspended_topics:-}" ] && leaves_only_suspended_topics; then return 0; fi
    [ -n "$why" ] || why="a printed command ended with status $step_status: $1: $(tail -3 "$desk/step.out" | tr '\n' ' ')" where=$desk/followed
    return 1
}

leaves_only_suspended_topics() { # true if the last step has failed only because topics stay suspended
    grep -qE 'does not end the suspension of the topics|^these topics stay suspended:' "$desk/step.out"
}

kraftlog() { "$kraftlog" "$@"; }

kafka-server-start.sh() { # -daemon PROPERTIES
    local id
    id=$(basename "$2" .properties)
    ! is_running "$id" || return 0
    launch "$id"
    # A static voter is not ready before a second one runs. Any other node gets its chance to do harm before the next one starts.
    [[ -n ${starts_together:-} || ("$quorum" == static && ${#controllers[@]} -gt 1) ]] || wait_started "$id"
}

kafka-storage.sh() { run_tool kafka.tools.StorageTool "$@"; }

kafka-consumer-groups.sh() { # ARGUMENT...
    local class=org.apache.kafka.tools.consumer.group.ConsumerGroupCommand
    [ "$version" != 3.7.2 ] || class=kafka.admin.ConsumerGroupCommand
    run_tool "$class" "$@"
}

kafka-acls.sh() { # ARGUMENT...
    local class=org.apache.kafka.tools.AclCommand
    [ "$line" != 3 ] || class=kafka.admin.AclCommand
    run_tool "$class" "$@"
}

kafka-cluster.sh() { run_tool org.apache.kafka.tools.ClusterTool "$@"; }

kafka-get-offsets.sh() { run_tool org.apache.kafka.tools.GetOffsetShell "$@"; }

kafka-metadata-quorum.sh() { # ARGUMENT...
    local end=$((SECONDS + step_seconds_max))
    until run_tool org.apache.kafka.tools.MetadataQuorumCommand "$@"; do
        # The voters may still start, or elect their leader.
        [[ $* == *--status && $SECONDS -lt $end ]] || return 1
        sleep 0.5
    done
}
