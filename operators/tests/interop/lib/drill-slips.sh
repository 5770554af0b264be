# Sourced by ../drill: the operator makes one mistake while a deleted topic comes back. A command must refuse, or its advice must lead back.
#
# Such a mistake is a slip. The seed modulo 6 chooses it, so SEEDS=1..13 has both variants of each slip. In every fourth seed, all
# metadata logs are lost, and the restore has --rebuild. `as_root` (seeds 4 and 10) needs root.
#
# The controller does not register a broker that starts before its broker join. But that broker still removes its *-delete directories,
# so its join refuses. The remedy is a second restore, with the saved directories.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

slip() { # SEED
    local slips=(forgotten_broker early_broker steps_twice old_file as_root deletion_in_transactions)
    local users=(owner reader culprit stranger) features=() node_prefix=() is_repeated='' is_rebuilt='' is_open=false slipped=''
    local -A outcome=()
    (($1 % 4)) || is_rebuilt=1
    (($1 % 5 < 3)) || is_open=true
    to_repeat="SEEDS=$1"
    seed_random "$1"

    # Each slip has two variants, 0 and 1.
    "${slips[$1 % 6]}" $(($1 / 6 % 2)) && check_payments &&
        conclude "nobody gained access; $slipped; allow.everyone.if.no.acl.found=$is_open${is_rebuilt:+; rebuilt}; history:$story"
}

start_with_authorizer() { format_with_authorizer && start_formatted; }

forgotten_broker() { # VARIANT: broker 13 starts without its join. It leads payments-0, and in variant 1 it has the only replica.
    local replicas=13:11:12,11:12:13
    [ "$1" = 0 ] || replicas=13,11
    slipped="broker 13 started without its join (replicas $replicas), and ended"
    start_with_authorizer && incident "$replicas" && survey_all && restore_payments || return 1
    join_brokers 11 12 && start_controller && start_joined 11 12 || return 1

    set_property 13 initial.broker.registration.timeout.ms=15000
    launch 13
    await_refusal 13 && wait_end 13 || return 1
    set_property 13 "initial.broker.registration.timeout.ms=$((step_seconds_max * 1000))"
    join_late 13
}

early_broker() { # VARIANT: broker 13 restarts by itself: before the restore, or in variant 1 before its join and until the others run
    start_with_authorizer && incident && survey_all || return 1
    if [ "$1" = 0 ]; then
        slipped='broker 13 started before the restore'
        start_without_controller 13 && restore_payments && join_brokers 11 12 && is_locked_for_join 13 && kill_node 13 || return 1
        start_controller && start_joined 11 12 || return 1
    else
        slipped='broker 13 started before its join, and met the controller'
        restore_payments && start_without_controller 13 && join_brokers 11 12 && start_controller && start_joined 11 12 || return 1
        await_refusal 13 && is_locked_for_join 13 && kill_node 13 || return 1
    fi
    join_late 13
}

start_without_controller() { launch "$1" && wait_log "$1" 'Waiting for controller quorum voters future'; } # ID

await_refusal() { # ID: the controller does not register this broker
    wait_log "$1" 'INVALID_REGISTRATION|Successfully registered broker' || return 1
    where=$cluster/$1.log
    ! grep -q 'Successfully registered broker' "$where" || { why="broker $1 has registered without its join"; return 1; }
    # Kafka loads the partitions all the same, and removes the directories of the deleted topic.
    await_disk has_no_path "$cluster/$1/?/payments-*-delete"
}

is_locked_for_join() { is_refused 4 join_broker "$1"; } # ID

is_refused() { # STATUS COMMAND...: it follows a step
    step_status=0
    ! "${@:2}" || { why="not refused: ${*:2}" where=$desk/followed; return 1; }
    [ "$step_status" -eq "$1" ]
}

join_late() { # ID: the other nodes run
    if join_broker "$1"; then
        slipped+='; it joined late'
        start_joined "$1" && finish_plan
    else
        restore_again "$1"
    fi
}

restore_again() { # ID: follows the advice of its join, which has refused
    [ "$step_status" -eq 5 ] && tr -s ' \n' ' ' <"$desk/step.out" | grep -qi 'stop all nodes, survey .*restore again' || return 1
    slipped+='; its join refused, and a second restore led back'
    kill_cluster && copy_saved_back "$1" && survey_all && restore_payments && join_and_start
}

steps_twice() { # VARIANT: in variant 0, a join is also repeated after its broker has run
    slipped='each step ran twice' is_repeated=1
    start_with_authorizer && incident && survey_all && restore_payments && join_and_start || return 1
    [ "$1" = 0 ] || return 0

    slipped+=', and a join after the start was refused'
    ask produce payments && stop_broker 13 TERM && is_refused 5 join_broker 13 && start_brokers 13
}

old_file() { # VARIANT
    if [ "$1" = 0 ]; then old_survey; else files_of_earlier_restore; fi
}

old_survey() { # broker 13 has taken records since, and has set `payments` aside
    slipped='the survey of broker 13 was old'
    start_with_authorizer && ordinary_day && stop_broker 13 TERM || return 1
    new_desk
    survey 13 "$cluster" && start_brokers 13 && produce && delete_payments && respond && stop_for_restore && survey_all || return 1
    cp "$cluster/broker-13.json" "$desk/surveys/"

    if restore_payments; then
        join_brokers 11 12 && is_refused 5 join_broker 13 && restore_again 13
    else
        [[ $why == 'restore ended with status 5'* ]] && grep -q 'survey' "$where" || return 1
        slipped+='; the restore refused'
        survey_all && restore_payments && join_and_start
    fi
}

files_of_earlier_restore() { # the topic is deleted twice
    local earlier id
    slipped='the folder and the settings script of an earlier restore were refused'
    start_with_authorizer && ordinary_day && delete_payments && stop_for_restore && survey_all && restore_payments || return 1
    for id in "${brokers[@]}"; do set_property "$id" log.segment.delete.delay.ms=600000; done
    join_and_start && end_suspension || return 1
    earlier=$desk

    produce && ask commit-offsets billing payments && delete_payments && respond && stop_for_restore && survey_all && restore_payments || return 1
    # First the new command with the old file, then the old command, as from the history of a shell.
    is_refused 5 join_broker 13 "$earlier" && plan=$earlier/plan-after is_refused 5 join_broker 13 "$earlier" && join_and_start || return 1

    # That script has a retention of one day for `audit`.
    [ "$version" = 3.7.2 ] || is_refused 5 run_printed "kraftlog revert '$earlier/settings.sh' --end-suspension -c '$cluster/1.properties' --yes"
}

as_root() { # VARIANT: Kafka has an ordinary user, and its log directories belong to root and its group. In variant 1, root has the umask 077.
    local dir mask code=0
    node_prefix=(setpriv --reuid 65534 --regid 65534 --clear-groups)
    chmod 755 "$work"
    if [ "$UID" -ne 0 ] || ! "${node_prefix[@]}" test -r "$work/server.log4j.properties" 2>/dev/null; then
        missing="it needs root, setpriv, and a checkout that other users can read"
        return 1
    fi

    format_with_authorizer || return 1
    for dir in "$cluster"/1/a "$cluster"/1?/[ab]; do
        chown -R 65534:65534 "$dir" && chown 0 "$dir" && chmod 2775 "$dir" || return 1
    done
    start_formatted && incident || return 1
    # On a new disk, no file could show the user of Kafka.
    [ -z "$is_rebuilt" ] || install -d -o 65534 -g 65534 "$cluster/1/a" || return 1

    mask=$(umask)
    [ "$1" = 0 ] || umask 077
    slipped="root restored with the umask $(umask), and Kafka ran as an ordinary user"
    survey_all && restore_payments && join_and_start || code=1
    umask "$mask"
    return $code
}

deletion_in_transactions() { # VARIANT: in variant 0, markers do not raise the epoch of a producer. In variant 1, the topic is created again.
    local id
    slipped='four transactions were open at the deletion'
    pick 0 1
    [[ $1 == 1 || $line == 3 ]] || features=(--feature "transaction.version=$picked") slipped+=", with transaction.version $picked"
    start_with_authorizer && ordinary_day || return 1
    # With older timestamps, nothing shows that a batch belongs to the last transaction of its producer.
    ask age payments 0 || return 1
    for id in committed aborted reused open; do ask begin "$id" payments orders || return 1; done
    ask produce payments && delete_payments || return 1

    # The new topic then gets the markers.
    [ "$1" = 0 ] || { ask create payments 12:13,13:11 && ask produce payments; } || return 1
    end_known committed commit && end_known aborted abort && end_known reused abort || return 1
    # The last decision of the coordinator for this id is not the one for `payments`.
    ask begin reused orders && ask commit || return 1
    [ "$1" = 0 ] || doubts=set-aside slipped+=', and the topic was created again'
    respond && stop_for_restore && survey_all && restore_payments && join_and_start || return 1

    # Its producer has outlived the restore.
    if [ "$1" = 0 ]; then ask commit open; else ask abort open; fi || return 1
    check_records && ask begin committed payments && ask abort && ask begin aborted payments && ask commit
}

end_known() { # ID commit|abort: the operator can find the outcome in the log of the producer
    ask producer-id "$1" && outcome[$answer]=$2 && ask "$2" "$1"
}
