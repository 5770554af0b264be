# Sourced by the scripts that have one case for each seed.
# shellcheck shell=bash

read_seeds() { # VARIABLE: it has numbers and ranges, as in '3 7 10..20', or is empty for seed 1; sets seeds
    local range
    seeds=()
    for range in ${!1:-1}; do
        [[ $range =~ ^[0-9]+(\.\.[0-9]+)?$ ]] || { echo "$1: '$range' is not a number or a range such as 1..20" >&2; exit 2; }
        mapfile -t -O ${#seeds[@]} seeds < <(seq "${range%..*}" "${range#*..}")
    done
}
