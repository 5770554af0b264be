# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: Kafka's controllers follow our voter while its clients append without a pause.

load_clients=64
load_seconds=10

# The controllers must follow without an election, store the batches that several clients share unchanged, and then take over.
voter_leads_under_load() {
    local id batches records rate
    # Each node keeps all records. With this timeout, a JVM begins no election before it has had a leader.
    configure_cluster metadata.max.retention.bytes=-1 metadata.log.max.record.bytes.between.snapshots=20971520 || return 1
    format_nodes 1 2 "$ours" "$broker" || return 1

    start_voter --clients $load_clients --lead-seconds "$step_seconds_max"
    for id in 1 2; do
        echo controller.quorum.election.timeout.ms=60000 >>"$cluster/$id.properties"
        start_jvm "$id"
    done
    wait_started 1 && wait_started 2 || return 1
    wait_log "$ours" 'commits a second' $(($(rates | wc -l) + load_seconds)) || return 1
    rate=$(rates | tail -1)

    where=$cluster/$ours.log why="our voter has lost its leadership under load"
    both_follow_ours && [ "$(our_epochs | wc -l)" -eq 1 ] || return 1

    stop_node "$ours" && start_voter || return 1
    wait_for "a JVM as the leader" jvm_leads && wait_active "$leader" || return 1
    start_jvm "$broker"
    wait_started "$broker" && client "$cluster/client.log" "${address[$broker]}" create after-load 1 || return 1
    wait_until_followed && stop_and_verify || return 1

    for id in 1 2 "$ours"; do batches_of_load "$id" >"$cluster/batches-of-$id"; done
    where=$cluster why="Kafka's controllers have other batches than our voter"
    cmp -s "$cluster"/batches-of-{1,"$ours"} && cmp -s "$cluster"/batches-of-{2,"$ours"} || return 1

    read -r batches records < <(awk '{ sum += $2 } END { print NR, sum + 0 }' "$cluster/batches-of-1")
    said="Kafka's controllers followed our voter in one epoch, at $rate commits a second of $load_clients clients; "
    said+="both have its $records records in the same $batches batches, and one took over"

    why="the appends have not shared batches: $said"
    ((batches > 0 && records > 4 * batches))
}

batches_of_load() { # ID: the offset, the count of records, and the CRC of each batch in the first epoch of our voter
    local epoch
    epoch=$(our_epochs | sort -n | head -1)
    "$kraftlog" dump --output json "$cluster/$1"/__cluster_metadata-0/*.log | grep -F '"kind":"batch"' |
        sed -nE "s/.*\"baseOffset\":([0-9]+),.*\"count\":([0-9]+),\"epoch\":$epoch,.*\"crc\":([0-9]+),.*/\1 \2 \3/p"
}
