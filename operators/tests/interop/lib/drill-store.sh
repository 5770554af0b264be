# Sourced by ../drill: an observer backs up to a real S3 server, and the cluster comes back from there.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

store=s3://bucket/prod
recipient=''

# The observer writes encrypted backups to SeaweedFS, and removes old records from its own log. At 50 random offsets, the store must have
# the same state as the controller's log. Then only the store is left. Needs WEED (see ../../s3-server), age-keygen, and curl.
from_store() { # SEED
    local program
    to_repeat="SEEDS=$1"
    for program in "${WEED:-weed}" age-keygen curl; do
        command -v "$program" >/dev/null || { missing="$program is missing"; return 1; }
    done
    start_cluster "$1" separate && start_store && await_disk create_bucket || return 1
    # The first upload waits for the start of the server, which can take longer than the history.
    start_backups && wait_log observer ' backed up ' && play_history 1 || return 1
    add_topic last 11:12 && await_disk has_topic last || return 1
    # These changes are only on the disks of the brokers.
    kill_node observer
    clean_copy && add_topic after-backup 12:13 && produce && kill_cluster && compare_offsets || return 1
    lose_metadata all
    rm -rf "$cluster/observer" "$cluster/backup"

    restore_with_surveys --from "$store" --identity "$cluster/key" && start_restored && start_backups || return 1
    check_restored && wait_log observer 'a new line begins' && add_topic after-restore 11:12 || return 1
    await_disk has_topic after-restore && stop_node observer || return 1
    in_store 0 'Verdict: sound' verify "$store" --deep --max-age 10m || return 1
    in_store 5 'has 2 lines' restore -c "$cluster/1.properties" --from "$store" &&
        conclude "50 offsets of the store equal the log; backups continue in a new line; history:$story"
}

start_store() {
    local ports=()
    while [ ${#ports[@]} -lt 8 ]; do
        free_port || return 1
        ports+=("$port")
    done
    unset "${!AWS_@}"
    export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test-secret AWS_ENDPOINT_URL=http://127.0.0.1:${ports[0]} NO_PROXY=127.0.0.1 no_proxy=127.0.0.1
    start_program s3 "$root/operators/tests/s3-server" "$cluster/s3" "${ports[@]}"
    age-keygen -o "$cluster/key" 2>/dev/null && recipient=$(age-keygen -y "$cluster/key") || return 1
    # The copy keeps only its newest snapshot.
    printf '%s\n' metadata.log.max.record.bytes.between.snapshots=3000 metadata.log.segment.ms=1000 metadata.max.retention.bytes=1 >"$cluster/observer.properties"
}

create_bucket() {
    curl -qsf -o /dev/null -XPUT --aws-sigv4 aws:amz:us-east-1:s3 -utest:test-secret -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$AWS_ENDPOINT_URL/bucket"
}

start_backups() { # [OPTION]...
    start_observer observer --bootstrap-controller "$controller_addresses" --command-config "$cluster/observer.properties" \
        --backup-to "$store" --recipient "$recipient" --backup-every 1s --timestamps "$@"
}

clean_copy() { # a run with --once ends with a cleaning
    start_backups --once && wait_end observer || return 1
    where=${node_log[observer]}
    [ "$node_status" -eq 0 ] || { why="observe --once failed: $(tail -1 "$where")"; return 1; }
    ! "$kraftlog" shell "$cluster/observer" --at 20 ls >/dev/null 2>&1 || { why="the observer has not cleaned its log"; return 1; }
}

compare_offsets() { # the controller has the complete log
    local end count
    end=$(<"$cluster/observer/.backup/end")
    for ((count = 0; count < 50; count++)); do
        pick $(seq 0 $((end - 1)))
        in_store 0 '' shell "$store" --at "$picked" tree /image 2>/dev/null || return 1
        "$kraftlog" shell "$cluster/1/a" --at "$picked" tree /image 2>/dev/null | cmp -s - "$cluster/store.out" ||
            { why="the store has another state at offset $picked"; return 1; }
    done
}

has_topic() { # NAME
    "$kraftlog" shell "$store" --identity "$cluster/key" ls /image/topics/byName 2>/dev/null | grep -x "$1" >/dev/null
}

in_store() { # STATUS TEXT COMMAND ARGUMENT...: its output is in store.out
    where=$cluster/store.err
    "$kraftlog" "$3" --identity "$cluster/key" "${@:4}" >"$cluster/store.out" 2>"$where"
    [ $? -eq "$1" ] && grep -qF -- "$2" "$cluster/store.out" "$where" && return 0
    why="kraftlog ${*:3} did not end with status $1 and '$2': $(cat "$cluster/store.out" "$where" | tail -5 | tr '\n' ' ')"
    return 1
}
