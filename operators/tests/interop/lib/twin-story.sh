# Sourced by ../twin: what happens to the pairs, from their first records to the comparison.
#
# Retention removes whole segments, and a rescue may begin a new one. So each record is either far within the retention, or is followed
# by such a record before the first transaction. No record that follows a marker has an earlier time, or searches would depend on markers.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

differences='' # the file with a line `KIND [PAIR]: DETAILS` for each
outage=''      # how one broker ends before the deletion: TERM or KILL
stop_ms=0      # when the cluster was stopped for the rescue

rescue_beside_twins() { # SEED: twelve seeds in a row have each combination of the first three choices
    local transaction_version=$(($1 % 2 ? 0 : 2)) returns=$(($1 % 3 == 0)) stop=TERM features=()
    to_repeat="SEEDS=$1"
    if (($1 / 2 % 2)); then outage=TERM; else outage=KILL; fi
    # After a kill, Kafka makes the indexes again.
    (($1 % 5)) || stop=KILL
    if [ "$line" = 3 ]; then transaction_version=0; else features=(--feature "transaction.version=$transaction_version"); fi

    # The first run of the retention comes after the rescue.
    start_cluster "$1" separate log.roll.ms=604800000 log.segment.delete.delay.ms=3600000 log.initial.task.delay.ms=3600000 || return 1
    differences=$cluster/differences story="transaction.version $transaction_version, outage by $outage"
    : >"$differences"
    choose_pairs

    before_outage $((!returns)) && stop_broker "$down" "$outage" && during_outage && delete_topics && after_deletion || return 1
    if ((returns)); then
        story+=' and return'
        start_brokers "$down" || return 1
    fi
    story+=", stop by $stop"
    stop_for_rescue "$stop" && rescue && after_rescue || return 1

    stop_running_brokers && start_brokers "${brokers[@]}" && end_suspension || return 1
    # The second run of the retention shows that the first one has reached all topics.
    await_cleaning && await_cleaning && ask twin-await-compaction && give_verdict
}

each() { # FUNCTION WORD...: calls it for each word
    local word
    for word in "${@:2}"; do "$1" "$word" || return 1; done
}

write() { # PAIR WRITER [COUNT [PADDING]]: before the deletion
    local hours=0
    ! has "$1" event-time || hours=3
    ask twin-write "$1" "$2" "${3:-5}" "$hours" "${4:-0}"
}

write_now() { ask twin-write "$1" "$2" 3 0 0; } # PAIR WRITER

before_outage() { # RESTARTS: 1 if a broker has a clean restart between the first and the second transaction of each pair
    local writer pair all=("${writers[@]}" stale.1)
    # Nobody deletes this pair.
    ask twin-create bystander 11:12:13 && write_now bystander plain || return 1
    each create_pair "${pairs[@]}" || return 1
    for pair in "${pairs[@]}"; do [ "$pair" = quiet ] || write_past "$pair" || return 1; done
    gain_experience commit "${all[@]}" && gain_experience abort "${all[@]}" || return 1

    for writer in "${all[@]}"; do [[ $writer != *.1 ]] || write_in_transaction "$writer" || return 1; done
    if (($1)); then
        story+=' after a restart'
        stop_node "$sound" && start_brokers "$sound" || return 1
    fi
    for writer in "${all[@]}"; do [[ $writer != *.2 ]] || write_in_transaction "$writer" || return 1; done

    # A restart would complete its time index.
    write_past quiet
}

gain_experience() { # commit|abort WRITER...
    local writer experienced=()
    for writer in "${@:2}"; do ! has "${writer%.*}" experienced || experienced+=("$writer"); done
    each write_in_transaction "${experienced[@]}" || return 1
    for writer in "${experienced[@]}"; do ask "twin-$1" "$writer" || return 1; done
}

write_past() { # PAIR
    local count
    ! has "$1" expired || ask twin-write "$1" plain 5 240 0 || return 1
    # The second write gets an entry in the time index. In a quiet topic, it is the last entry.
    ! has "$1" old || { ask twin-write "$1" plain 20 30 500 && ask twin-write "$1" plain 1 30 0; } || return 1
    write "$1" plain && write "$1" plain || return 1

    has "$1" busy || return 0
    for count in 10 20 30 40; do write "$1" plain "$count" 300 || return 1; done
}

write_in_transaction() { write "${1%.*}" "$1"; } # WRITER

during_outage() {
    local pair
    ask twin-abort stale.1 && ask twin-write-lost stale stale.1 5 && ask twin-commit stale.1 || return 1

    for pair in "${pairs[@]}"; do
        ! has "$pair" late || write "$pair" plain || return 1
        has "$pair" retried || continue
        pick commit abort
        ask "twin-$picked" "$pair.1" && write "$pair" "$pair.1" || return 1
    done
    ask twin-await-markers
}

delete_topics() { # and saves their directories
    local pair
    for pair in "${pairs[@]}"; do ask delete "$pair" || return 1; done
    await_disk are_set_aside || return 1

    mkdir "$cluster/saved"
    (cd "$cluster" && cp -al --parents 1?/?/*-delete saved/ && rm -r saved/1?/?/stale-0.*) || { why="cannot save the directories" where=$cluster; return 1; }
}

are_set_aside() { # on the brokers that run
    local id pair
    for id in "${up[@]}"; do
        for pair in "${pairs[@]}"; do [[ ! -e $cluster/$id/a/$pair-0 && ! -e $cluster/$id/b/$pair-0 ]] || return 1; done
    done
}

after_deletion() {
    local pair writer
    for pair in "${pairs[@]}"; do
        has "$pair" namesake || continue
        ask create "$pair" "${up[0]}:${up[1]}" && ask produce "$pair" || return 1
    done

    for writer in "${writers[@]}"; do
        [[ ${ending[$writer]} == open-* ]] || ask "twin-${ending[$writer]}" "$writer" || return 1
    done

    # Some writers go on elsewhere. The last state of their coordinator is then the opposite of what the deleted topic needs.
    for writer in "${writers[@]}"; do
        pick stays stays goes-on
        [[ $picked == goes-on && ${ending[$writer]} != open-* ]] || continue
        echo "$writer goes on after the deletion" >>"$cluster/pairs"
        write_now bystander "$writer" || return 1
        if [ "${ending[$writer]}" = commit ]; then ask twin-abort "$writer"; else ask twin-commit "$writer"; fi || return 1
    done
    ask twin-await-markers
}

stop_running_brokers() { # in order, and all at once
    local id
    for id in "${up[@]}"; do signal_node "$id" TERM; done
    for id in "${up[@]}"; do wait_end "$id" || return 1; done
}

stop_for_rescue() { # TERM|KILL: and puts the saved directories back, as docs/undo.md says
    local id
    stop_ms=$(date +%s%3N)
    [ "$1" = KILL ] || { stop_running_brokers && stop_node 1; } || return 1
    kill_cluster
    for id in "${brokers[@]}"; do set_property "$id" log.initial.task.delay.ms=500; done

    # By now, a broker with the default delay would have removed its own.
    rm -rf "$cluster"/1?/?/*-delete
    cp -a --remove-destination "$cluster"/saved/* "$cluster/" && each tear "${pairs[@]}"
}

tear() { # PAIR
    local id dir segments
    has "$1" torn || has "$1" all-torn || return 0
    for id in ${replicas_of[$1]//:/ }; do
        for dir in "$cluster/$id"/?/"$1"-0{.*-delete,.*-stray,}; do
            # A directory with the plain name may be that of a namesake, or one that its broker has closed.
            [[ -d $dir && ($dir != *-0 || $id$outage == "${down}KILL") ]] || continue
            segments=("$dir"/*.log)
            head -c 40 "${segments[0]}" >"$cluster/part-of-a-batch"
            cat "$cluster/part-of-a-batch" >>"${segments[-1]}"
            has "$1" all-torn || return 0
        done
    done
}

rescue() {
    local id options=("${pairs[@]/#/--undelete=}") starts_together=1
    new_desk
    for id in "${brokers[@]}"; do
        survey "$id" "$desk" || { rename_clean_stops "$id" && survey "$id" "$desk"; } || return 1
        options+=(--from "$desk/broker-$id.json")
    done
    # The next steps change the directories. With this copy, one can repeat a restore that went wrong.
    mkdir "$cluster/stopped" && cp -a "$cluster"/{1,1?} "$cluster/stopped/" || return 1

    answer_questions && restore_log "${options[@]}" && start_restored
}

rename_clean_stops() { # ID: follows the advice of a survey that has found a torn or preallocated segment after a clean stop
    local dir
    for dir in "$cluster/$1"/?; do
        ! grep -qE "\"$dir/[^\"]*; rename \.kafka_cleanshutdown" "$desk/broker-$1.json" || mv "$dir"/.kafka_cleanshutdown{,.renamed} || return 1
    done
}

after_rescue() {
    local writer pair
    for writer in "${writers[@]}"; do
        [[ ${ending[$writer]} != open-* ]] || ask "twin-${ending[$writer]#open-}" "$writer" || return 1
    done
    # Its sequence numbers have gone on in the records that are lost.
    ask twin-restart stale.1 || return 1

    for pair in "${pairs[@]}"; do has "$pair" quiet || write_now "$pair" plain || return 1; done

    # The marker of the next transaction would also end one that the rescue has left open.
    local active=()
    for writer in stale.1 "${writers[@]}"; do
        pair=${writer%.*}
        ! has "$pair" quiet || continue
        if write_now "$pair" "$writer"; then
            active+=("$writer")
        else
            echo "refused write [$pair]: $why" >>"$differences"
            ask twin-restart "$writer" || return 1
        fi
    done
    for writer in "${active[@]}"; do
        if [ "${ending[$writer]:-}" = commit ]; then ask twin-abort "$writer"; else ask twin-commit "$writer"; fi || return 1
    done

    for pair in "${pairs[@]}"; do has "$pair" quiet || write_now "$pair" plain || return 1; done
    ask twin-await-markers
}

# A failure names the kinds of its differences, and the pairs that have them:
#
#   aborted records    a consumer with read_committed gets records of an aborted transaction
#   missing records    it gets fewer records than from the twin
#   extra records      it gets other records than from the twin
#   search by time     a consumer that begins at a time gets another first record than from the twin
#   replicas           the topic has another number of replicas
#   open transaction   consumers stop at a transaction that the application has ended
#   refused write      a producer that has lived through the rescue cannot write its next transaction
#   question           twin-questions.sh cannot answer a refusal of `restore`
#   wrong twin         the twin itself lacks a committed record, or shows an aborted one
give_verdict() {
    local agreement
    settle && ask twin-compare "$differences" "$stop_ms" "$retention_ms" && agreement=$answer && no_faults_ever || return 1
    stop_all

    if [ -s "$differences" ]; then
        why="$(kinds_of_differences); $story" where=$differences
        return 1
    fi
    said="$agreement; $questions questions were answered; $story"
}

kinds_of_differences() { # prints `KIND [PAIR PAIR], KIND [PAIR]`
    cut -d']' -f1 "$differences" | sort -u |
        awk -F' \\[' '{ printf "%s", ($1 == kind ? " " : (NR > 1 ? "], " : "") $1 " [") $2; kind = $1 } END { print "]" }'
}
