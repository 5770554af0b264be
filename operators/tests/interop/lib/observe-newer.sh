# Sourced by ../observe: an observer backs up a quorum that looks like a newer Kafka through the proxy of tests/interop/driver/Proxy.java.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder
#
# In the folder of the case:
#   observer, store   the copy, and its backups
#   sent              each batch and snapshot that the proxy has sent
#   archives          each backup that was ever in the store

cleanings=3

# After the first backups, the proxy begins to change the records that the leader sends:
#
#   tags    each PartitionRecord and every third other record gets an unknown tagged field
#   types   also, two of three NoOpRecords get an unknown type or version, and snapshots get an unknown record after each TopicRecord
#
# Retention must still work, and no backup may fail or leave a gap. Each backup must have exactly the batches that the proxy sent, and so
# must the restored directory. Once the proxy changes records, each backup must begin with a snapshot that Kafka wrote.
follow_newer_kafka() { # types|tags
    local proxies=() upgrade_offset backup_end round copy_kib=() store_kib=() backups restored_bytes commands=0 start=$SECONDS
    start_cleaning_quorum "newer-$1" && start_proxy "$1" && start_changes && start_backed_up_observer && upgrade_quorum || return 1
    for ((round = 0; round < cleanings; round++)); do
        outlive_all_files || return 1
    done

    end_quorum && check_series && check_archives && check_commands || return 1
    restore_log 1 --from "$cluster/store" && check_restored_bytes "$1" || return 1
    said="$backups; $cleanings cleanings of quorum, copy (${copy_kib[*]} KiB), and store (${store_kib[*]} KiB); $commands commands name no damage"
    said+="; restored as sent: $restored_bytes"
    [ "$1" = types ] || start_on_tags || return 1
    stop_all
    said+="; $((SECONDS - start)) s"
}

start_cleaning_quorum() { # NAME: Kafka removes old segments once a minute, so each round of the case takes that long
    local id configs=()
    format_cluster "$1" 3 dynamic || return 1
    for id in 1 2 3; do
        { cat "$cluster/$id.properties"; grep segment "$cluster/$broker.properties"; echo metadata.max.retention.ms=20000; } >"$cluster/c$id.properties"
        configs+=("$cluster/c$id.properties")
    done
    start_node old "${configs[@]}"
    wait_log old 'Kafka Server started' 3 && start_broker && change_cluster first
}

start_proxy() { # types|tags: sets proxies
    local endpoint ports=()
    for endpoint in "${endpoints[@]}"; do
        free_port || return 1
        proxies+=("127.0.0.1:$port") ports+=("$port:${endpoint#*:}")
    done
    mkdir "$cluster/sent" "$cluster/archives"
    start_program proxy become_driver proxy "$1" "$cluster/sent" "$cluster/upgrade" "${ports[@]}"
    wait_log proxy '^listening'
}

start_backed_up_observer() {
    printf '%s\n' metadata.log.max.record.bytes.between.snapshots=3000 internal.metadata.log.segment.bytes=10000 metadata.max.retention.bytes=20000 \
        >"$cluster/observer.properties"
    start_observer observer --bootstrap-controller "$(IFS=,; echo "${proxies[*]}")" --command-config "$cluster/observer.properties" \
        --backup-to "$cluster/store" --backup-every 4s --keep 20s
    wait_log observer '^backed up ' 2
}

upgrade_quorum() { # sets upgrade_offset
    touch "$cluster/upgrade"
    wait_log proxy '^upgraded at offset ' || return 1
    upgrade_offset=$(sed -n 's/^upgraded at offset //p' "${node_log[proxy]}")
}

backed_up_ranges() { # prints FIRST_OFFSET END_OFFSET for each backup that the observer has reported
    sed -nE 's/^backed up offsets ([0-9]+) to ([0-9]+),.*/\1 \2/p' "${node_log[observer]}"
}

while_backups_continue() { # COMMAND...: like `until_true`, but it saves each new archive, and fails as soon as a backup has failed
    local end=$((SECONDS + step_seconds_max))
    while true; do
        save_archives
        still_runs observer && still_runs proxy && has_no_failed_backup || return 1
        ! "$@" || break
        [ "$SECONDS" -lt "$end" ] || { why="$* was not true in $step_seconds_max s: $why"; return 1; }
        sleep 1
    done
    why=unknown
}

save_archives() { # the retention may remove one meanwhile, which is then saved already
    cp -n "$cluster"/store/line-*/*.tar.gz "$cluster/archives/" 2>/dev/null
}

has_no_failed_backup() {
    local warning
    warning=$(grep -m1 -E 'no backup was stored|no backup has|new line' "${node_log[observer]}") || return 0
    where=${node_log[observer]} why="after $(backed_up_ranges | wc -l) backups: $warning"
    return 1
}

outlive_all_files() { # waits until the quorum, the copy, and the store have none of the segments, snapshots, and backups that they have now
    local files=("$cluster"/{1,2,3,observer}/__cluster_metadata-0/[0-9]*.{log,checkpoint} "$cluster"/store/line-*/*.tar.gz{,.json})
    while_backups_continue are_removed || return 1
    copy_kib+=("$(size_kib "$cluster/observer")") store_kib+=("$(size_kib "$cluster/store")")
}

are_removed() { # those in `files`
    local file
    for file in "${files[@]}"; do
        [ ! -e "$file" ] || { why="$file is still there" where=${node_log[observer]}; return 1; }
    done
}

size_kib() { # FOLDER
    du -sk --apparent-size "$1" 2>/dev/null | cut -f1
}

end_quorum() { # the broker ends first, so that its log is not longer than the last backup; sets backup_end
    while_backups_continue stop_changes && no_faults_in old broker || return 1
    kill_node broker
    while_backups_continue has_all_of_broker || return 1

    kill_node old
    stop_node observer && has_no_failed_backup || return 1
    kill_node proxy
    save_archives
    lose 1 2 3
    backup_end=$(backed_up_ranges | sed -n '$s/.* //p')
}

has_all_of_broker() {
    local end
    end=$(log_end_of "$cluster/$broker")
    [ "$(backed_up_ranges | sed -n '$s/.* //p')" -gt "${end:?}" ]
}

check_series() { # each backup begins where the one before ends, or earlier
    local first end previous_end=
    where=${node_log[observer]}
    while read -r first end; do
        [ "$first" -le "${previous_end:-$first}" ] || { why="no backup has the offsets from $previous_end to $first"; return 1; }
        previous_end=$end
    done < <(backed_up_ranges)
}

check_archives() { # each backup has the bytes that the proxy sent; sets backups
    local archive dirs=() starts snapshots=("$cluster"/sent/*.checkpoint)
    for archive in "$cluster"/archives/*.tar.gz; do
        dirs+=("${archive%.tar.gz}")
        mkdir "${dirs[-1]}"
        tar xzf "$archive" -C "${dirs[-1]}" || { why="tar cannot unpack $archive"; return 1; }
    done
    same_as_sent archives "${dirs[@]}" || return 1

    # The name of an archive and the message of the observer are not enough: the records must be in it.
    why=$(comm -23 <(backed_up_ranges | sort -u) <(cut -d' ' -f2,4 "$where" | tr -d ';' | sort -u) | head -1)
    [ -z "$why" ] || { why="no archive has exactly the reported offsets $why"; return 1; }

    starts=$(grep -v 'snapshot: 0 bytes' "$where" | cut -d' ' -f2 | sort -u | wc -l)
    [ "$starts" -ge "$cleanings" ] || { why="the backups begin at only $starts snapshots of Kafka"; return 1; }
    backups="${#dirs[@]} backups up to offset $backup_end without a gap, from $starts of the ${#snapshots[@]} snapshots that the proxy sent"
}

same_as_sent() { # NAME DIR...: the result is in NAME.compared, which `where` names
    where=$cluster/$1.compared
    driver same-as-sent "$cluster/sent" "$upgrade_offset" "$backup_end" "${@:2}" >"$where" 2>&1 || { why=$(tail -1 "$where"); return 1; }
}

check_commands() {
    local source
    for source in "$cluster/observer" "$cluster/store"; do
        names_no_damage verify "$source" && names_no_damage verify "$source" --deep && names_no_damage info "$source" &&
            names_no_damage history "$source" && names_no_damage diff "$source" "$cluster/$broker" &&
            names_no_damage backup "$source" --to "$source.tar.gz" && names_no_damage shell "$source" ls /image/topics/byName || return 1
        grep -qx first "$where" || { why="shell does not show the topics of $source"; return 1; }
    done
    names_no_damage dump "$cluster"/observer/__cluster_metadata-0/[0-9]*.{log,checkpoint} || return 1
    # It may refuse, because there is nothing to repair.
    status_max=5 names_no_damage repair "$cluster/observer" || return 1

    where=${node_log[observer]}
    has_no_word_of_damage observe
}

names_no_damage() { # ARGUMENT...: runs kraftlog, which may end with 1, or up to status_max; `where` names its output
    local status
    commands=$((commands + 1))
    where=$cluster/command-$commands-$1.out
    "$kraftlog" "$@" >"$where" 2>&1
    status=$?
    [ "$status" -le "${status_max:-1}" ] || { why="kraftlog $* ended with status $status: $(tail -1 "$where")"; return 1; }
    has_no_word_of_damage "$1"
}

has_no_word_of_damage() { # COMMAND: in the file `where`; a plan also says what a step "would damage"
    local found
    found=$(sed -E 's/(not|no|would) damaged?//g' "$where" | grep -m1 -iE 'corrupt|damage') || return 0
    why="$1 says: $found"
    return 1
}

check_restored_bytes() { # types|tags: sets restored_bytes
    local unknown='[1-9][0-9]* types, [1-9][0-9]* versions'
    [ "$1" = types ] || unknown='0 types, 0 versions'
    where=$plan
    has_no_word_of_damage restore && same_as_sent restored "$cluster/1" || return 1

    restored_bytes=$(<"$where")
    [[ $restored_bytes =~ \ to\ $backup_end\;\ snapshot:\ [0-9]+\ bytes,\ $unknown,\ [1-9][0-9]*\ tags ]] ||
        { why="expected a snapshot with unknown records, and a log up to $backup_end: $restored_bytes"; return 1; }
    names_no_damage verify "$cluster/1" --deep && names_no_damage check-start -c "$cluster/1.properties"
}

start_on_tags() { # Kafka ignores unknown tags
    local topic checks=()
    follow '. (Check|Change) the configuration' 1 "$broker" && follow '. Start node' 1 && start_broker && follow '. Start the brokers' 1 || return 1

    while read -r _ topic; do checks+=(topic "$topic" 2); done < <(grep '^kept ' "${node_log[changes]}")
    change_cluster restored "${checks[@]}" && no_faults_in restored broker || return 1
    said+="; Kafka started on it with all $((${#checks[@]} / 3 + 1)) topics"
}
