# Sourced by ../drill: replicas that could mislead the choice of a leader, and clients that run through a restore.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

# Each topic makes it hard to choose the right leader:
#
#   unclean            it allows unclean elections
#   trimmed, expired   deleteRecords or the retention has emptied the current replica
#   tail, idle         the stale replica has a longer, uncommitted tail, with and without records of the new leader
#   damaged            the longest replica has a damaged batch
#   future             a throttled move has left a *-future replica
#   sparse             the last batch of a compacted replica is below its log end
#
# The test makes `damaged` and `sparse` by changing files.
misleading_replicas() { # broker 13 is stale in each topic, and starts first
    local kept
    # A paused broker must keep its session. A move between directories needs several fetches, so that a throttle can hold it.
    start_cluster misleading separate broker.session.timeout.ms=9000 replica.fetch.max.bytes=512 log.flush.start.offset.checkpoint.interval.ms=500 &&
        first_topics && use_coordinators || return 1
    add_topic unclean 13:11 unclean.leader.election.enable=true && add_topic trimmed 13:11 && add_topic expired 13:12 &&
        add_topic future 11:13 segment.ms=86400000 && add_topic sparse 13:11 cleanup.policy=compact segment.ms=1 &&
        ask create tail 13:11:12 && ask create idle 13:12:11 && ask create damaged 13:11:12 segment.ms=86400000 || return 1
    produce && ask produce tail idle damaged && take_backup observe && produce && ask produce tail idle damaged || return 1

    leave_uncommitted_tails tail idle damaged || return 1
    # Only `tail` gets records in the epoch of its new leader, and fewer than the old leader has.
    topics+=(tail)
    produce || return 1
    ask delete-records trimmed && ask configure TOPIC expired retention.ms=1 && ask await-empty trimmed && ask await-empty expired || return 1
    # Kafka leaves the deleted records in the last segment. After kill -9, only this file hides them.
    await_disk grep -q '^trimmed 0 15$' "$cluster"/11/{a,b}/log-start-offset-checkpoint || return 1
    ask configure BROKER 11 replica.alter.log.dirs.io.max.bytes.per.second=1 && ask begin-move-directory future 11 && ask produce future || return 1
    ask find-leaders sparse && ask produce-to-leader 1 sparse && ask await-compaction sparse && ask produce-to-leader 1 sparse || return 1
    lose_metadata all

    compgen -G "$cluster/11/?/future-0.*-future" >/dev/null || { why="the move between directories was not held" where=$cluster/11; return 1; }
    damage_first_batch "$cluster"/13/?/damaged-0/00000000000000000000.log
    drop_last_batch "$cluster"/11/?/sparse-0 || return 1
    topics+=(idle damaged)
    restore_with_surveys --from "$cluster/backup" && start_restored 13 12 11 || return 1
    for kept in tail damaged; do
        grep -rqa uncertain "$cluster"/13/?/kraftlog-kept-*/cut/"$kept-0" || { why="--join did not keep what Kafka cut from $kept-0" where=$desk/kept; return 1; }
    done
    check_restored && ask await-setting unclean unclean.leader.election.enable=true &&
        conclude "no stale, longer, damaged, or future replica was taken, and what Kafka cut is kept"
}

chosen_replica() { # no high watermark is on the disks. The operator chooses the wrong side first, and takes the joins back.
    local id side=13:tail-0
    start_cluster chosen separate broker.session.timeout.ms=9000 replica.high.watermark.checkpoint.interval.ms=3600000 &&
        first_topics && use_coordinators && ask create tail 13:11:12 && ask produce tail && take_backup observe || return 1
    leave_uncommitted_tails tail && topics+=(tail) && produce && lose_metadata all || return 1
    doubts=replica
    restore_with_surveys --from "$cluster/backup" && follow '. Save the restored log' && follow '. Join broker' "${brokers[@]}" || return 1
    has_no_path "$cluster/1[12]/?/tail-0" || { why="the replicas that were not chosen are still in use" where=$desk/followed; return 1; }
    for id in "${brokers[@]}"; do
        where=$desk/undo-$id
        "$kraftlog" restore -c "$cluster/$id.properties" --join --undo --yes >"$where" 2>&1 || { why="the undo of broker $id failed"; return 1; }
    done

    side=11:tail-0
    restore_with_surveys --from "$cluster/backup" && start_restored 13 12 11 || return 1
    grep -rqa uncertain "$cluster"/13/?/kraftlog-kept-*/moved/tail-0 || { why="--join did not keep the other side" where=$desk/kept; return 1; }
    check_restored && conclude "a wrong choice was taken back, and the other side is kept"
}

leave_uncommitted_tails() { # TOPIC...: their leader, broker 13, writes records that its followers do not fetch, and is killed
    ask find-leaders "$@" || return 1
    signal_node 11 STOP
    signal_node 12 STOP
    # The first batch may still reach the followers, as the answer to a fetch that waits.
    ask produce-to-leader 8 "$@" || return 1
    kill_node 13
    signal_node 11 CONT
    signal_node 12 CONT
    settle
}

damage_first_batch() { # SEGMENT: a byte of the first record. The segment was never rolled, so it is after the recovery point.
    printf '\377' | dd of="$1" bs=1 seek=70 conv=notrunc status=none
}

drop_last_batch() { # PARTITION: the log keeps its end, but loses its last segment, as if the cleaner had removed those records
    # Kafka leaves such a log only with rare timing. The segment has one batch of five records, which the ledger does not require.
    local segments=("$1"/*.log) base
    base=$(basename "${segments[-1]}" .log)
    [ "$(grep -oa 'uncertain-' "${segments[-1]}" | wc -l)" -eq 10 ] || { why="the last segment does not have one batch" where=$1; return 1; }
    rm "$1/$base".*
    : >"$1/$(printf %020d $((10#$base + 5))).log"
}

running_clients() { # a producer, a consumer, and an open transaction outlive the loss
    local streamed shared=''
    start_cluster clients separate share.coordinator.state.topic.num.partitions=2 && first_topics && use_coordinators || return 1
    ask create stream 11:12:13,12:13:11,13:11:12 min.insync.replicas=2 && ask create queue 12:11:13 && ask start-stream stream || return 1
    [ "$line" != 4.4 ] || ask configure GROUP workers share.auto.offset.reset=earliest || return 1
    ask await-stream 10 && take_backup observe && ask produce queue && share 0 5 && ask produce queue || return 1
    # The clients learn leader epochs that the backup does not have.
    stop_broker 12 TERM && ask await-stream 10 && start_brokers 12 && stop_broker 13 KILL && ask await-stream 10 || return 1
    ask begin second orders compacted && lose_metadata all || return 1

    restore_with_surveys --from "$cluster/backup" && start_restored 13 11 12 && ask commit && ask await-stream 30 && ask stop-stream || return 1
    streamed=$answer
    ask produce queue && share 5 15 && check_restored &&
        conclude "the running consumer read $streamed records once, and the open transaction committed$shared"
}

share() { # FROM TO: the share group gets exactly these offsets
    [ "$line" = 4.4 ] || return 0
    shared='; the share group continued where it was'
    ask tool "$cluster/tool.out" ShareGroup "$servers" workers queue "$1" "$2"
}
