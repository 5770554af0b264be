# Sourced by ../drill: the seeded drill, and other ways to lose and restore a cluster.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

# The events are those of drill-history.sh: outages of brokers, moves of partitions, changes of topics, transactions, and commits of groups.
# The backup is a saved log directory, or comes from `observe --once`. In some seeds, the brokers keep their metadata logs.
seeded() { # SEED
    to_repeat="SEEDS=$1"
    seed_random "$1"
    # With the long delay, the disks still have *-delete directories at the loss.
    pick 100 600000
    start_cluster "$random" separate "log.segment.delete.delay.ms=$picked" || return 1
    pick 1 1 2 3
    play_history "$picked" || return 1
    pick killed killed killed stopped
    [ "$picked" = killed ] || stop_brokers || return 1
    pick all all controller
    story+=" LOSS($picked)"
    lose_metadata "$picked"
    local brokers_first=''
    (($1 % 3)) || brokers_first=1 story+=' BROKERS-FIRST'
    restore_with_surveys --from "$cluster/backup" && start_restored && check_restored && conclude "history:$story"
}

stop_brokers() { # one after the other, so that the ISRs shrink
    local id
    shuffle "${up[@]}"
    for id in "${shuffled[@]}"; do
        story+=" TERM($id)"
        stop_node "$id" || return 1
    done
}

# The restore has no copy of the metadata, only the surveys. The brokers start before the controller.
rebuild() {
    local brokers_first=1
    start_cluster rebuild separate && play_history 1 && lose_metadata all || return 1
    restore_with_surveys --rebuild --release-version "${version%.*}" --add-scram "$SCRAM_1" || return 1
    ! grep -q secret-of-a-test "$desk/plan" "$plan" || { why="the plan shows the password" where=$plan; return 1; }
    start_restored && ask await-user operator && check_restored && conclude "no copy was used, and the new user exists"
}

second_loss() { # the producers between the two losses have ids and epochs that the backup does not know
    start_cluster second-loss separate && play_history 1 && lose_metadata all || return 1
    restore_with_surveys --from "$cluster/backup" && start_restored && check_restored || return 1
    add_topic between 13:11 && produce && stop_broker 12 TERM && produce && lose_metadata all || return 1
    restore_with_surveys --from "$cluster/backup" && start_restored 12 11 13 && check_restored && conclude "one backup was restored twice"
}

# Three nodes are both broker and controller. After the restore, all three must be voters again.
combined() { # combined|combined-static
    start_cluster "$1" "$1" && play_history 1 && lose_metadata all || return 1
    restore_with_surveys --from "$cluster/backup" && start_restored && check_restored || return 1
    [ "$quorum" = static ] || follow '. Make node.* voters? again' 12 13 || return 1
    ask await-voters 11:12:13 && stop_broker 11 KILL && produce && check_records && no_faults_ever &&
        conclude "the $quorum quorum has three voters, and continued after the restored node was killed"
}

strays() { # a restore without surveys comes first. No broker is behind and no move keeps a replica, so Kafka cuts nothing.
    local id missing_records
    start_cluster strays separate && first_topics && use_coordinators || return 1
    add_topic grown 12:13 && add_topic moved 12 && add_topic again 12:13 && produce && take_backup observe || return 1
    ask grow grown 13:11 && ask move moved 13 && drop_topic again && add_topic again 13:12 || return 1
    add_topic aged 11:12 retention.ms=-1 && ask age aged 30 && produce && ask commit-offsets readers orders && lose_metadata all || return 1

    new_desk
    restore_log --from "$cluster/backup" && launch 1 && wait_active 1 && start_brokers "${brokers[@]}" || return 1
    ask check-records orders compacted || return 1
    # This also shows that the checks can fail.
    ! ask check-topics || { why="the check of the topics passed after a restore without surveys"; return 1; }
    ask check-records moved again
    missing_records=$answer
    [[ $missing_records == 'moved lacks 10 '*'again lacks 5 '* ]] || { why="after a restore without surveys, the ledger says: $answer"; return 1; }
    for id in 11/?/aged-0 11/?/grown-1 13/?/moved-0 12/?/again-0; do
        compgen -G "$cluster/$id.*-stray" >/dev/null || { why="Kafka made no stray directory of $id" where=$cluster; return 1; }
    done

    # After a clean stop, Kafka trusts the files of the stray directories, which it has never closed.
    stop_brokers && kill_cluster || return 1
    doubts=newer-log
    restore_with_surveys --from "$cluster/backup" && start_restored && check_restored &&
        conclude "a restore without surveys had failed the checks, and left *-stray directories"
}

written_again() { # producers write after a restore without surveys, so all batches must be compared
    local side=11 dir
    start_cluster written separate && first_topics && use_coordinators && add_topic hidden 13:11:12 segment.ms=86400000 || return 1
    produce && take_backup observe && add_topic newer 12:11 && produce && lose_metadata all || return 1
    new_desk
    restore_log --from "$cluster/backup" && launch 1 && wait_active 1 && start_brokers "${brokers[@]}" || return 1
    # An id that Kafka gives out for the first time.
    ask begin after-restore orders && ask commit && ask produce orders hidden && stop_brokers && kill_cluster || return 1

    # The headers stay as they are, so the ends of the replicas show nothing.
    dir=$(compgen -G "$cluster/13/?/hidden-0") && damage_first_batch "$dir/00000000000000000000.log"
    doubts='newer-log compare replica'
    restore_with_surveys --from "$cluster/backup" || return 1
    where=$desk
    [[ $chosen == *compared* ]] || { why="restore did not ask for a comparison"; return 1; }
    grep -q '13:hidden-0 .*DAMAGED' "$desk"/refusal-* || { why="the comparison did not find the other batch"; return 1; }
    ! grep -qE 'replicas of (orders|newer)-. differ' "$desk"/refusal-* || { why="replicas that Kafka has copied count as different"; return 1; }
    start_restored 13 12 11 && check_restored && conclude "the comparison found a batch that the ends do not show"
}

# One broker has also lost its disks, and the others take its replicas. A partition that only this broker had comes back empty.
lost_broker() {
    local lost name
    start_cluster lost-broker separate && add_topic pairs 11:12,12:13,13:11 && play_history 2 || return 1
    pick "${brokers[@]}"
    lost=$picked
    pick_pair "$lost"
    # No copy and no disk knows the partition in the middle.
    add_topic gap "${picked%:*},$lost,${picked#*:}" && produce && ask expect-lost gap 1 && lose_metadata all || return 1
    rm -rf "${cluster:?}/$lost"
    brokers=("${picked%:*}" "${picked#*:}") doubts=lost-broker
    restore_with_surveys --from "$cluster/backup" || return 1
    [[ $chosen == *--lost-broker* ]] || { why="restore did not ask for broker $lost" where=$desk/plan; return 1; }
    start_restored || return 1
    # Only a copy can tell how many replicas a partition had.
    for name in orders compacted pairs; do ask await-isr-size "$name" 2 || return 1; done
    check_restored && conclude "broker $lost stayed lost, its replicas were replaced, and a gap became an empty partition"
}

replaced_broker() { # too few brokers are left for min.insync.replicas, and the drill follows the advice for that
    local lost=13
    start_cluster replaced-broker separate && first_topics && use_coordinators || return 1
    add_topic strict 13:11:12 min.insync.replicas=3 && produce && take_backup copy && produce && lose_metadata all || return 1
    rm -rf "${cluster:?}/$lost"
    brokers=(11 12) doubts=lost-broker
    restore_with_surveys --from "$cluster/backup" || return 1
    tr -s ' \n' ' ' <"$desk/plan" | grep -q 'format an empty broker with the id of a lost one' ||
        { why="the plan does not warn about min.insync.replicas" where=$desk/plan; return 1; }
    kafka-storage.sh format -c "$cluster/$lost.properties" -t "$cluster_id" >>"$cluster/format.out" && launch "$lost" || return 1
    brokers+=("$lost")
    start_restored 11 12 || return 1
    ask await-isr-size strict 3 && check_restored && conclude "an empty broker took the id of the lost one, and has copied its replicas"
}

offline_replica() { # back to the time before a deletion; only a broker that was offline still has the topic
    start_cluster offline-replica separate log.segment.delete.delay.ms=100 && first_topics && use_coordinators || return 1
    add_topic payments 11:13,13:12 && produce && take_backup observe && produce && stop_broker 13 KILL && drop_topic payments && produce || return 1
    await_disk has_no_path "$cluster/1[12]/?/payments-*" && lose_metadata controller && ask expect-undeleted payments || return 1
    topics+=(payments)
    restore_with_surveys --from "$cluster/backup" && start_restored 11 12 13 && check_restored &&
        conclude "the deleted topic is back from its last replica, whose broker started last"
}

earlier_state() { # --at before a deletion, and before a record on which the controller dies
    local at segments
    start_cluster earlier-state separate log.segment.delete.delay.ms=600000 && first_topics && use_coordinators || return 1
    add_topic payments 11:13,13:12 retention.ms=-1 && ask age payments 30 && produce && ask metadata-offset || return 1
    at=$answer
    drop_topic payments && add_topic aged 12:11 retention.ms=-1 && ask age aged 30 && produce || return 1
    save_deleted_payments || return 1
    kill_cluster
    rm -rf "$cluster"/1?/?/payments-*-delete

    segments=("$cluster"/1/a/__cluster_metadata-0/*.log)
    ask append-bad-record "${segments[-1]}" && launch 1 && wait_log 1 'Encountered fatal fault' && wait_end 1 || return 1
    mv "$cluster/1.log" "$cluster/died.log"

    cp -a "$cluster"/saved/* "$cluster/"
    ask expect-undeleted payments && topics+=(payments)
    restore_with_surveys --at "$at" && start_restored && check_restored && ask await-setting payments retention.ms=-1 &&
        conclude "the controller that died runs again, the deleted topic is back from saved directories, and a newer topic was adopted"
}

save_deleted_payments() {
    mkdir "$cluster/saved"
    (cd "$cluster" && cp -a --parents 1?/?/payments-*-delete saved/) || { why="the brokers have no *-delete directories" where=$cluster; return 1; }
}

undelete() { # "Bring the records back" of docs/undo.md, after a retention was raised
    start_cluster undelete separate log.segment.delete.delay.ms=600000 && first_topics && use_coordinators || return 1
    add_topic payments 11:13,13:12 retention.ms=2592000000 && ask age payments 20 && produce || return 1
    add_topic audit 12:11 retention.ms=86400000 && ask commit-offsets billing payments || return 1

    # The retention from before the deletion would remove these records.
    drop_topic payments && ask configure TOPIC audit retention.ms=2592000000 && ask await-setting audit retention.ms=2592000000 || return 1
    ask age audit 3 && produce && save_deleted_payments || return 1

    stop_brokers && kill_cluster || return 1
    rm -rf "$cluster"/1?/?/payments-*-delete
    cp -a "$cluster"/saved/* "$cluster/"
    ask expect-undeleted payments && topics+=(payments)
    restore_with_surveys --undelete payments && start_restored && rewind_group billing || return 1
    has_step '. Remove the guard' || { why="the plan has no guard against a broker that has not joined" where=$plan; return 1; }
    check_restored && ask await-setting payments retention.ms=2592000000 && ask await-setting audit retention.ms=2592000000 &&
        conclude "the deleted topic is back with its retention, a later retention has stayed, and a group begins at the first records"
}

# For each topic, a broker must report the retention of the suspension, and after its end the topic's own retention.
# The case sets no limit for the time.
many_topics() { # prints the time that the end of the suspension takes
    local count=5000 jvm=("${jvm[@]}" -Xmx1g "-Dcall.seconds.max=$step_seconds_max") began seconds
    start_cluster many-topics separate broker.session.timeout.ms=60000 log.retention.check.interval.ms=300000 log.cleaner.backoff.ms=15000 &&
        first_topics && ask create-many "$count" 86400000 && settle || return 1
    # A broker can report a partition before it has made its directory.
    await_disk has_paths "$count" "$cluster/1?/?/many-*/partition.metadata" && kill_cluster || return 1
    restore_with_surveys && start_restored && ask await-setting-of-all many- retention.ms=-1 || return 1

    began=$SECONDS
    end_suspension || return 1
    seconds=$((SECONDS - began))

    ask await-setting-of-all many- retention.ms=86400000 || return 1
    [ "$answer" -eq "$count" ] || { why="the cluster has $answer of $count topics" where=$plan; return 1; }
    check_records && no_faults_ever && conclude "the suspension of $count topics ended in $seconds s, and a broker reports their settings"
}

has_paths() { [ "$(compgen -G "$2" | wc -l)" -eq "$1" ]; } # COUNT PATTERN

has_no_path() { ! compgen -G "$1" >/dev/null; } # PATTERN
