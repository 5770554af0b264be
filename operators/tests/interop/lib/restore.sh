# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../restore.
# Sourced by ../restore: the cases in which the restored quorum is dynamic. The comment of a case begins with what is lost.

# The broker gives its log for the restore, and follows the new controller without a restart. The quorum must then survive that controller.
all_lost() { # three of three controllers; the disk of the third is found again after the restore
    start_cluster all-lost 3 dynamic || return 1
    no_faults old || return 1
    kill_node old
    lose 1 2
    local old_log
    old_log=$(listing "$cluster/3/__cluster_metadata-0")
    # The broker runs on: its log does not change without a leader.
    restore_node 1 --from "$cluster/$broker" || return 1
    change_cluster restored || return 1
    shows_leader || { why="the first step of the plan does not show the leader" where=$followed.leader; return 1; }

    joining=()
    follow '. Add controllers' 2 3 && is_log_kept 3 "$old_log" || return 1
    change_cluster joined voters 1,2,3 || return 1
    kill_node restored
    change_cluster one-killed || return 1
    no_faults_in broker restored joined || return 1
    stop_all
    said="the broker followed without a restart, epoch $epoch; two controllers joined, one beside its old log; the quorum continued after the restored node was killed"
}

survivor_in_place() { # two of three controllers; the third voted in an epoch that the broker does not know
    start_cluster survivor 3 dynamic || return 1
    kill_node old
    local state=$cluster/1/__cluster_metadata-0/quorum-state voted known
    voted=$(sed -n 's/^directory\.id=//p' "$cluster/2/meta.properties")
    known=$(($(sed -E 's/.*"leaderEpoch":([0-9]+).*/\1/' "$state") + 7))
    sed -i -E "s/\"leaderId\":[0-9-]+/\"leaderId\":-1/; s/\"leaderEpoch\":[0-9]+/\"leaderEpoch\":$known/; s/\"votedId\":[0-9-]+/\"votedId\":2/; s/\"votedDirectoryId\":\"[^\"]*\"/\"votedDirectoryId\":\"$voted\"/" "$state"
    lose 2 3
    restore_node 1 --from "$cluster/$broker" || return 1
    [ "$epoch" -gt $((known + 1000000 - 1)) ] || { why="the restored node leads epoch $epoch, but had voted in epoch $known"; return 1; }
    change_cluster restored voters 1 || return 1
    no_faults_in broker restored || return 1
    stop_all
    discard_old || return 1
    said="restored in its own directory; it had voted in epoch $known and leads epoch $epoch; --discard-old deleted the old files"
}

combined_survivor() { # two of three controllers; the third is also the broker
    start_cluster combined 3 combined || return 1
    kill_node old
    lose 2 3
    restore_node 1 || return 1
    change_cluster restored voters 1 && no_faults restored || return 1
    stop_all
    said="the node kept its topics and records, epoch $epoch"
}

discard_old() {
    local old
    old=("$cluster"/1/__cluster_metadata-0/kraftlog.old-*)
    where=$cluster/1
    [ -d "${old[0]}" ] || { why="the old files of the survivor were not kept"; return 1; }
    "$kraftlog" restore -c "$cluster/1.properties" --discard-old >"$cluster/discard.out" 2>&1 ||
        { where=$cluster/discard.out why="--discard-old failed: $(tail -1 "$cluster/discard.out")"; return 1; }
    [ ! -e "${old[0]}" ] || { why="--discard-old left ${old[0]}"; return 1; }
}

static_voters() { # a static quorum becomes dynamic
    start_cluster static 3 static || return 1
    kill_node old
    lose 1 2 3
    restore_node 1 --from "$cluster/$broker" || return 1
    no_faults broker && stop_node broker && start_broker || return 1
    change_cluster restored feature kraft.version 1 voters 1 || return 1
    no_faults_in broker restored || return 1
    stop_all
    said="three static voters became one dynamic voter, kraft.version 1, epoch $epoch"
}

need_cluster() { # continues with the cluster of the case before, if its nodes run
    if [ -z "${node_pid[restored]:-}${node_pid[old]:-}" ] || [ -z "${node_pid[broker]:-}" ]; then
        start_cluster "$case_name" 1 dynamic
    fi
}

lose_controller() { # kills the only controller
    local name
    for name in old restored; do
        [ -z "${node_pid[$name]:-}" ] || { no_faults $name && kill_node $name; } || return 1
    done
    lose 1
}

stop_orphan() { # kills the broker: without a controller, an orderly stop takes five minutes
    no_faults broker && kill_node broker
}

running_kafka_refused() { # nothing changes in the directory of a controller that runs
    need_cluster || return 1
    local before code refusal=0 arguments
    # A stopped process keeps its locks, but does not write.
    signal_node old STOP
    before=$(listing "$cluster/1")
    sed "s/^node.id=.*/node.id=2/; s#^log.dirs=.*#log.dirs=$cluster/2#" "$cluster/1.properties" >"$cluster/2.properties"
    for arguments in "1 --from $cluster/$broker" "2 --from $cluster/1" "2 --from $cluster/1 --from $cluster/$broker"; do
        refusal=$((refusal + 1)) where=$cluster/refusal-$refusal.out
        # shellcheck disable=SC2086 # one word for each argument
        "$kraftlog" restore -c "$cluster/"${arguments/ /.properties } --yes >"$where" 2>&1
        code=$?
        [ $code -eq 4 ] || { why="restore of node $arguments ended with status $code instead of 4: $(tail -1 "$where")"; return 1; }
        [ "$before" = "$(listing "$cluster/1")" ] || { why="a refused restore of node $arguments changed the directory of the running controller"; return 1; }
        [ ! -e "$cluster/2" ] || { why="a refused restore of node $arguments created a directory"; return 1; }
    done
    signal_node old CONT
    change_cluster refused && no_faults_in old broker || return 1
    said="a running controller as the target and as a source: $(tail -1 "$cluster/refusal-1.out" | sed "s#$cluster/##g" | cut -c1-160)"
}

one_of_one() {
    need_cluster && lose_controller || return 1
    restore_node 1 --from "$cluster/$broker" || return 1
    change_cluster one-of-one && no_faults_in broker restored || return 1
    said="the only controller is back, epoch $epoch"
}

killed_broker() { # the broker is killed while it writes metadata, and its last write is torn
    need_cluster || return 1
    local i operations=() last
    for ((i = 0; i < 500; i++)); do operations+=(create "many-$i" 1); done
    node_log[writer]=$cluster/many.client
    : >"${node_log[writer]}"
    become_driver client "127.0.0.1:$broker_port" "${operations[@]}" >"${node_log[writer]}" 2>&1 &
    node_pid[writer]=$!
    wait_log writer '"topic":"many-' 20 || return 1
    no_faults broker || return 1
    kill_node broker
    kill_node writer
    lose_controller || return 1
    tear_last_write "$cluster/$broker" || return 1
    restore_node 1 --from "$cluster/$broker" || return 1

    # The torn write may be the last topic that the client saw.
    operations=()
    last=$(($(grep -c '"topic":"many-' "${node_log[writer]}") - 1))
    for ((i = 0; i < last; i++)); do operations+=(topic "many-$i" 1); done
    change_cluster killed-broker "${operations[@]}" && no_faults_in broker restored || return 1
    said="the $last topics that the broker knew before kill -9 are there, epoch $epoch"
}

# Kafka writes an index entry or a snapshot only after the whole batch. With either, the cut would be a loss, which `restore` refuses.
tear_last_write() { # LOG_DIRECTORY
    local log=$1/__cluster_metadata-0 segments end index bytes
    segments=("$log"/*.log)
    end=$(log_end_of "$1")
    [ -n "$end" ] || { why="info does not show the end of the log" where=$1; return 1; }
    rm -f "$log/$(printf %020d "$end")"-*.checkpoint

    # The indexes keep their preallocated length, and lose their entries.
    for index in "${segments[-1]%.log}".{index,timeindex}; do
        bytes=$(stat -c %s "$index")
        truncate -s 0 "$index" && truncate -s "$bytes" "$index"
    done
    truncate -s -5 "${segments[-1]}"
}

start_above_zero() { # the copy has no segment below its newest snapshot, as after Kafka's own cleaning
    need_cluster || return 1
    local log=$cluster/$broker/__cluster_metadata-0 round=0
    until delete_old_segments dry-run; do
        round=$((round + 1))
        [ $round -le 5 ] || { why="the broker has no snapshot above its first segment" where=$log; return 1; }
        client "$cluster/busy-$round.client" "127.0.0.1:$broker_port" busy "busy-$round" 12 || return 1
    done
    lose_controller && stop_orphan || return 1
    delete_old_segments || return 1
    restore_node 1 --from "$cluster/$broker" || return 1
    change_cluster start-above-zero && no_faults_in broker restored || return 1
    said="the copy started at offset $log_start and needed its snapshot $snapshot, epoch $epoch"
}

delete_old_segments() { # [dry-run]: Kafka does this once in a minute; sets log_start and snapshot; fails if the first segment must stay
    local log=$cluster/$broker/__cluster_metadata-0 file names base first=
    names=("$log"/*.checkpoint)
    snapshot=$(basename "${names[-1]}" .checkpoint)
    [ "$snapshot" != '*' ] || return 1
    names=("$log"/*.log)
    for file in "${names[@]}"; do
        base=$(basename "$file" .log)
        [[ $base > ${snapshot%-*} ]] || first=$base
    done
    log_start=$((10#$first))
    [ "$log_start" -gt 0 ] || return 1
    [ $# -eq 0 ] || return 0
    for file in "$log"/*; do
        base=$(basename "$file")
        case $base in
            "$snapshot".checkpoint) ;;
            [0-9]*.checkpoint) rm "$file" ;;
            [0-9]*.*) [[ ${base%%.*} < $first ]] && rm "$file" ;;
        esac
    done
    return 0
}

# That broker must stop with the error that the manual names. A second restore, from its log, brings back everything.
longer_broker() { # a backup is restored, and the running broker, whose log is longer, is not named
    need_cluster || return 1
    local backup=$cluster/backup error='requested truncation to offset .* below the current high watermark'
    no_faults broker && stop_node broker || return 1
    copy_metadata "$cluster/$broker" "$backup"
    start_broker && change_cluster after-backup && lose_controller || return 1
    restore_log 1 --from "$backup" || return 1
    ! shows_leader || { why="the first step of the plan shows a leader of a lost quorum" where=$followed.leader; return 1; }
    follow '. Start node' 1 && wait_log broker "$error" && wait_end broker || return 1

    stop_node restored || return 1
    restore_node 1 --from "$cluster/$broker" --older-copy "$cluster/$broker" || return 1
    change_cluster longer-broker && follow '. Check that the cluster works' 1 || return 1
    grep -qx 'it works' "$followed" || { why="the record of the check did not arrive" where=$followed; return 1; }
    no_faults_in broker restored || return 1
    said="the broker stopped with the error of the manual; a restore from its log brought back every topic and record, epoch $epoch"
}

# No later record of an idempotent or transactional producer may be lost because Kafka gives out one of these ids again.
older_copy() { # the newest copy is not used; the broker still has the records of producers whose ids the older copy does not know
    need_cluster || return 1
    local saved=$cluster/saved records=() writer
    no_faults broker && stop_node broker || return 1
    copy_metadata "$cluster/$broker" "$saved"
    # After its start, the broker asks for new producer ids.
    start_broker || return 1
    change_cluster late produce first idempotent 5 transact first transaction 5 late || return 1
    lose_controller || return 1
    # The plan stops the broker, whose log is longer, and empties that log.
    unset 'states[-1]'
    restore_node 1 --from "$cluster/$broker" --older-copy "$saved" || return 1
    grep -q 'New topics: .*late' "$plan" || { why="the plan does not say that the topic 'late' is missing in the older copy" where=$plan; return 1; }
    for writer in idempotent transaction; do records+=(records first "$writer" 5); done
    change_cluster older-copy "${records[@]}" \
        produce first idempotent-after 5 transact first transaction-after 5 late transact first new-transaction-after 5 new \
        records first idempotent-after 5 records first transaction-after 5 records first new-transaction-after 5 || return 1
    no_faults_in broker restored || return 1
    where=$cluster/$broker
    grep -qa late "$where"/__cluster_metadata-0/kraftlog.before-restore-*/*.{log,checkpoint} || { why="the old log of the broker was not kept"; return 1; }
    copy_stray late-0 || return 1
    said="15 records of an idempotent and two transactional producers are there, and 10 from before; the broker's log and its stray partitions are kept, epoch $epoch"
}

copy_stray() { # PARTITION: the plan finds and copies it, with its records
    local copy
    follow '. Look for lost topics' "$restored_id" || return 1
    grep -q "/$1\..*-stray$" "$followed" || { why="the plan does not find $1" where=$followed; return 1; }
    stop_node broker && follow '. If there was output' "$broker" || return 1
    copy=("$cluster"/stray-*/"$1".*-stray)
    where=${copy[0]}
    [ -s "$where/00000000000000000000.log" ] || { why="the copy of $1 has no records"; return 1; }
    diff -r "$where" "$cluster/$broker/${where##*/}" >>"$followed" || { why="the copy of $1 differs from the stray partition"; return 1; }
    start_broker
}
