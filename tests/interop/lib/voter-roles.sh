# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: our voter as a follower, as a leader, and as the first leader of a cluster.

elections_min=10
bootstrap_users=12000
# One more than a batch can have.
transaction_records=10001

# While one of the two JVMs is stopped, only the fetches of our voter can commit a new topic.
voter_follows() {
    local before count
    start_without_voter || return 1

    # A leader that has a snapshot sends it to an empty log.
    wait_log 1 'Successfully wrote snapshot' && wait_log 2 'Successfully wrote snapshot' || return 1
    start_voter
    wait_until_followed && wait_for_topics 1 || return 1
    where=$cluster/$ours why="our voter has not begun with a snapshot"
    starts_after "$ours" 0 || return 1

    local away=$follower
    stop_node "$away" && wait_for_topics 1 || return 1
    before=$(created | wc -l)
    wait_for_topics 20 || return 1
    count=$(($(created | wc -l) - before))

    start_jvm "$away"
    stop_and_compare || return 1
    said="our voter began with a snapshot of Kafka; $count topics were created while one of the two JVMs was stopped"
}

starts_after() { # ID OFFSET
    local segments=("$cluster/$1"/__cluster_metadata-0/*.log)
    ((10#$(basename "${segments[0]}" .log) > $2))
}

# The evidence is in Kafka's own log lines: it follows our voter, truncates a diverged log for it, and receives a snapshot from it.
voter_leads() {
    start_without_voter || return 1
    start_voter
    wait_until_followed && send_snapshot && truncate_jvm || return 1

    local attempt
    for ((attempt = 0; $(followed_epochs) < elections_min; attempt++)); do
        where=$cluster why="Kafka has followed our voter in only $(followed_epochs) epochs"
        ((attempt < 3 * elections_min)) && elect_ours || return 1
    done

    wait_for_topics 2 && use_appended_topics && stop_and_compare || return 1
    where=$cluster why="our voter has completed no read"
    (($(our_reads) > 0)) || return 1

    said="our voter was elected $(our_epochs | wc -l) times, and Kafka's controllers followed it in $(followed_epochs) epochs; "
    said+="diverged logs that they truncated for it: $(count_in_controllers "$(truncated_for_ours)"); "
    said+="snapshots that they received from it: $(count_in_controllers "$(received_from_ours)"); "
    said+="linearizable reads among them: $(our_reads); "
    said+="the broker wrote and read records in all $(appended | wc -l) topics that it appended"
}

our_reads() { cat "$cluster"/start-*-voter.log | grep -cE '^read [0-9]+ topics'; }

truncated_for_ours() { echo "Truncated to offset [0-9]+ from Fetch response from leader $ours"; }

received_from_ours() { echo "$snapshot_received .* from leader $ours"; }

count_in_controllers() { cat "$cluster"/start-*-[12]-kafka.log | grep -cE "$1"; } # PATTERN

followed_epochs() { # counts the epochs of our voter in which a controller has become its follower
    sed -nE "s/.*Completed transition to FollowerState\([^(]*epoch=([0-9]+), leader(Id)?=$ours,.*/\1/p" "$cluster"/start-*-[12]-kafka.log |
        sort -u | comm -12 - <(our_epochs) | wc -l
}

# One JVM is away until our voter has removed the records that it lacks. When it is back, only our voter can lead.
send_snapshot() {
    wait_for_topics 2 || return 1
    local away=$follower other=$leader
    kill_node "$away"
    wait_for "the cleaning of our log" starts_after "$ours" "$(log_end_of "$cluster/$away")" || return 1

    kill_node "$other"
    start_jvm "$away"
    wait_log "$away" "$(received_from_ours)" || return 1

    start_jvm "$other"
    wait_started "$other"
}

# The leader appends alone, and is killed. Our voter then leads until that JVM is back.
truncate_jvm() {
    leave_follower_behind || return 1
    local diverged=$leader
    kill_node "$ours"
    wait_for "a record that only the leader has" ends_after "$diverged" "$(log_end_of "$cluster/$ours")" || return 1
    kill_node "$diverged"

    start_voter --lead-seconds "$step_seconds_max"
    signal_node "$follower" CONT
    wait_log "$ours" '^is active' || return 1
    start_jvm "$diverged"
    wait_log "$diverged" "$(truncated_for_ours)" && wait_started "$diverged" || return 1

    stop_node "$ours" && wait_log "$ours" '^resigned' && start_voter
}

ends_after() { [[ $(log_end_of "$cluster/$1") -gt $2 ]]; } # ID OFFSET

# Suspends the JVM that follows. It has one open fetch, so it gets one more answer. After that, its log is too old to win an election.
leave_follower_behind() {
    wait_for_topics 2 || return 1
    signal_node "$follower" STOP
    wait_for_topics 4
}

elect_ours() {
    leave_follower_behind || return 1
    local suspended=$leader
    signal_node "$suspended" STOP
    signal_node "$follower" CONT

    wait_for "the hand-over" is_leader "$follower" || return 1
    signal_node "$suspended" CONT
}

is_leader() { find_leader && [ "$leader" = "$1" ]; } # ID

use_appended_topics() {
    local topic operations=()
    for topic in $(appended); do operations+=(topic "$topic" 1 produce "$topic" value 3 records "$topic" value 3); done

    where=$cluster/$ours.log why="our voter has appended no topic"
    [ ${#operations[@]} -gt 0 ] && client "$cluster/served.log" "${address[$broker]}" "${operations[@]}"
}

# Our voter leads a new cluster first, and writes more than 8 MiB of users, and then a large transaction. Kafka takes over with all of it.
# Only the directory of our voter has the users, so Kafka can have them only from its log.
voter_bootstraps() {
    local id suffix bytes
    configure_cluster metadata.max.retention.bytes=-1 && format_nodes 1 2 "$broker" || return 1
    suffix=$(printf '%0640d' 0)
    users "$suffix" $bootstrap_users >"$cluster/users"
    our_format "$cluster/$ours.properties" "@$cluster/users" || return 1

    # With this timeout, a JVM begins no election before it has had a leader.
    start_voter --records $transaction_records
    for id in 1 2; do
        echo controller.quorum.election.timeout.ms=60000 >>"$cluster/$id.properties"
        start_jvm "$id"
    done
    wait_log "$ours" "^committed $transaction_records records" && wait_started 1 && wait_started 2 || return 1
    wait_for "a JVM as the leader" jvm_leads && wait_active "$leader" || return 1

    # A JVM must also start on what our voter has written.
    stop_node "$follower" && start_jvm "$follower" && wait_started "$follower" || return 1

    start_jvm "$broker"
    wait_started "$broker" || return 1
    client "$cluster/client.log" "${address[$broker]}" create after-bootstrap 1 scram-users $bootstrap_users || return 1
    wait_until_followed && stop_and_verify || return 1

    for id in 1 2; do has_all_users "$id" || return 1; done
    # The JVM that has started later may have got them in a snapshot.
    where=$cluster why="the logs of Kafka lack the records of the transaction"
    has_transaction 1 || has_transaction 2 || return 1

    bytes=$(bootstrap_bytes)
    said="our voter led first, and wrote a bootstrap of $bytes bytes and a transaction of $transaction_records records; "
    said+="Kafka took over, and both controllers and the broker have all $bootstrap_users users"

    where=$cluster why="the bootstrap is too small: $said"
    ((bytes > 8 * 1024 * 1024))
}

has_transaction() { # ID
    (($("$kraftlog" dump --output json "$cluster/$1"/__cluster_metadata-0/*.log | grep -c voter.load) >= transaction_records))
}

has_all_users() { # ID: in the image that Kafka's classes load from the directory
    where=$cluster/image-of-$1 why="node $1 lacks users"
    driver image "$cluster/$1" >"$where" && [ "$(grep -oE 'user-[0-9]{5}-' "$where" | sort -u | wc -l)" -eq $bootstrap_users ]
}

bootstrap_bytes() { # the batches in the log of our voter, up to the end of the first transaction
    "$kraftlog" dump --output json "$cluster/$ours"/__cluster_metadata-0/*.log |
        sed -nE '1,/END_TRANSACTION_RECORD/s/.*"kind":"batch".*"size":([0-9]+).*/\1/p' | awk '{ sum += $1 } END { print sum + 0 }'
}
