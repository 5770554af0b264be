# Sourced by ../run: Kafka's log class on what simulated power cuts leave.
# shellcheck shell=bash disable=SC2034,SC2154 # cases.sh sets and reads these variables.

# Each seed gives four directories of an only voter. In up to two of them, the cut has hit a batch that begins in the last bytes of a sector.
# Kafka opens each one without a repair. tests/src/bin/interop-node/judge/power_cuts.rs says what it must then have.
power_cuts() {
    local dir=$work/power-cuts code failed_seed
    mkdir -p "$dir"
    where=$dir.err
    # In the background, so that an interrupted run ends it at once. Kafka's process ends with it.
    "$interop_node" power-cuts "$dir" "$first_seed..$end_seed" "${driver_command[@]}" log >"$dir.out" 2>"$where" &
    node_pid[power_cuts]=$!
    wait "${node_pid[power_cuts]}"
    code=$?
    unset 'node_pid[power_cuts]'

    if [ $code -ne 0 ]; then
        why="$(tail -1 "$where"); $(grep -m1 '^seed' "$where" | cut -c1-400)"
        failed_seed=$(sed -nE '/^seed/{s/^seed ([0-9]+),.*/\1/p;q;}' "$where")
        to_repeat="SEEDS=${failed_seed:-$first_seed..$end_seed}"
        return 1
    fi

    why="no cut has hit a batch at the end of a sector"
    [ $((end_seed - first_seed)) -lt 20 ] || ! grep -q '"atEndOfSector":0' "$dir.out" || return 1
    said="Kafka has each acknowledged batch, and appends after it: $(cat "$dir.out")"
}
