# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: Kafka's log class as the judge of random operations.

# Random scripts run through Kafka's class KafkaRaftLog and through kraftlog: appends of leaders and followers, truncations, own and received
# snapshots, removal of old records, reads, and restarts. tests/src/bin/interop-node/judge/mod.rs says what must be equal.
# A script ends early if Kafka has replaced an empty log.
judge_log() {
    local dir=$work/judge code failed_seed
    mkdir -p "$dir"
    where=$dir.err
    # In the background, so that an interrupted run ends it at once. Kafka's process ends with it.
    "$interop_node" judge "$dir" --differences "$root/docs/differences.md" --seeds "$first_seed..$end_seed" \
        --operations "${JUDGE_OPERATIONS:-200}" -- "${driver_command[@]}" log >"$dir.out" 2>"$where" &
    node_pid[judge]=$!
    wait "${node_pid[judge]}"
    code=$?
    unset 'node_pid[judge]'
    if [ $code -ne 0 ]; then
        why=$(grep -m1 -E '^(seed|docs/)' "$where" | cut -c1-300)
        why=${why:-$(tail -1 "$where")}
        failed_seed=$(sed -nE 's/^seed ([0-9]+),.*/\1/p' <<<"$why")
        to_repeat="SEEDS=${failed_seed:-$first_seed..$end_seed}${JUDGE_OPERATIONS:+ JUDGE_OPERATIONS=$JUDGE_OPERATIONS}"
        return 1
    fi
    said="every answer and file as Kafka's log class: $(cat "$dir.out")"
}
