# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: the disk of our voter hangs while it leads. Kafka must take over in time. When the disk works again, our voter
# must follow and catch up without a restart. The disk is that of tests/slow-disk, which needs FUSE.

takeover_seconds_max=15

# Only our voter uses the mount. The checks read the files behind it, so they never hang.
voter_leads_on_hung_disk() {
    local cluster=$work/$case_name disk status=0
    mkdir -p "$cluster/$ours" "$cluster/disk"
    "$root/tests/slow-disk" mount "$cluster/$ours" "$cluster/disk" >"$cluster/disk.log" 2>&1 &
    disk=$!

    wait_for_disk && lead_on_disk && hang_and_recover || status=1

    # After a failure, our voter still runs. It cannot end while its disk hangs.
    ! running "$disk" || kill -USR2 "$disk"
    stop_all
    ! running "$disk" || kill "$disk"
    wait "$disk"
    return "$status"
}

wait_for_disk() {
    where=$cluster/disk.log why="the disk was not mounted"
    until mountpoint -q "$cluster/disk"; do
        running "$disk" || { missing=$(sed -n 's/^not run: //p' "$where"); return 1; }
        sleep 0.1
    done
}

# The followers can still commit the one batch whose sync hangs. So our voter appends without an end.
lead_on_disk() {
    start_without_voter || return 1
    # With Kafka's default for this timeout, a leader checks its quorum every 3 s.
    printf '%s\n' "log.dirs=$cluster/disk" controller.quorum.fetch.timeout.ms=2000 >>"$cluster/$ours.properties"
    wait_for_topics 2 || return 1
    start_voter --clients 1 --lead-seconds "$step_seconds_max"
    wait_until_followed && leave_follower_behind || return 1

    local suspended=$leader
    signal_node "$suspended" STOP
    signal_node "$follower" CONT
    wait_log "$ours" '^is active' || return 1
    signal_node "$suspended" CONT

    wait_for "both JVMs as our followers" both_follow_ours || return 1
    wait_log "$ours" 'commits a second' $(($(grep -c 'commits a second' "$cluster/$ours.log") + 2)) || return 1

    where=$cluster/$ours.log why="our voter has lost its leadership on a sound disk"
    both_follow_ours
}

both_follow_ours() {
    [ "$(grep -l "\"leaderId\":$ours," "$cluster"/[12]/__cluster_metadata-0/quorum-state | wc -l)" -eq 2 ]
}

hang_and_recover() {
    local begun=$SECONDS seconds
    kill -USR1 "$disk"

    # The first of the two topics may have been committed before our voter was elected.
    step_seconds_max=$takeover_seconds_max wait_for "a new topic while the disk of our leader hangs" \
        has_created $(($(created | wc -l) + 2)) || return 1
    seconds=$((SECONDS - begun))

    wait_for_topics 5 || return 1
    kill -USR2 "$disk"
    stop_and_compare || return 1
    said="Kafka created a topic $seconds s after the disk of our leader began to hang; "
    said+="then our voter followed, and got all $(topic_count) topics"
}
