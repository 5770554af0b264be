# Sourced by ../frozen: runs our commands on each state, and compares their answers with what Kafka does.
#
# An exit status other than 0 is a refusal. A state is harmful if Kafka logs a fault when it starts there, or if a consumer then misses an
# acknowledged record.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

refused_max=${FROZEN_REFUSED:-10}
accepted_max=${FROZEN_ACCEPTED:-6}
# The last one changes the log.
calls=({check-start,verify,info}-{11,12} verify-both backup restore repair lead-alone)
declare -A refusals=()        # by state, the calls whose exit status was not 0
refused=() warned=() quiet=() # each moment is in one of them

run_call() { # CALL: in a copy of a state
    case $1 in
    check-start-*) "$kraftlog" check-start --for kafka -c "${1##*-}.properties" ;;
    verify-both) "$kraftlog" verify -c 11.properties 12/a 12/b ;;
    verify-* | info-*) "$kraftlog" "${1%-*}" -c "${1#*-}.properties" ;;
    backup) "$kraftlog" backup -c 11.properties --to backup.tar.gz ;;
    restore) copy_metadata 11/a copy && "$kraftlog" restore -c 11.properties --from copy ;;
    repair) "$kraftlog" repair -c 11.properties ;;
    lead-alone) "$interop_node" lead-alone 11.properties ;;
    esac
}

run_calls() { # STATE: writes STATE/out/CALL
    local call code
    rm -rf "$work/copy"
    mkdir -p "$work/copy" "$1/out" && cp -a "$1"/{11,12}{,.properties} "$work/copy" || return 1

    refusals[$1]=''
    for call in "${calls[@]}"; do
        (cd "$work/copy" && run_call "$call") >"$1/out/$call" 2>&1 </dev/null
        code=$?
        # A usage error or a panic is no answer.
        ((code != 2 && code < 100)) || { why="$call exits with $code" where=$1/out/$call; return 1; }
        ((code == 0)) || refusals[$1]+=" $call"
    done
    echo "${1##*/}:${refusals[$1]}" >>"$states/refusals"
}

run_all_calls() {
    local state call
    kraftlog=$(realpath "$(command -v "$kraftlog")") interop_node=$(realpath "$(command -v "$interop_node")")
    : >"$states/refusals"
    for state in "$states"/{moment,older}-*; do run_calls "$state" || return 1; done

    for state in "$states"/moment-*; do
        if [ -n "${refusals[$state]}" ]; then
            refused+=("$state")
        elif has_warning "$state"; then
            warned+=("$state")
        else
            quiet+=("$state")
        fi
    done
    echo "moments: ${#refused[@]} refused, ${#warned[@]} accepted with a warning, ${#quiet[@]} without one"
    for call in "${calls[@]}"; do echo "  $call refuses $(grep -c "^moment.* $call" "$states/refusals")"; done
}

has_warning() { grep -q '^Warning' "$1"/out/check-start-*; } # STATE

# Each refused moment must be harmful. The case also fails if there are more of them than Kafka may judge.
refusals_are_right() {
    local state sample false_alarms=0
    # Each combination of refusing calls gets its turn before any gets a second one.
    mapfile -t sample < <(grep '^moment.* ' "$states/refusals" | awk -F: '{ print seen[$2]++, $1 }' | sort -n | cut -d' ' -f2)
    sample=("${sample[@]:0:refused_max}")
    for state in "${sample[@]}"; do
        ask_kafka "$states/$state" || return 1
        echo "  $state: refused by${refusals[$states/$state]}; Kafka $outcome"
        [[ $outcome != keeps* ]] || false_alarms=$((false_alarms + 1))
    done

    said="$false_alarms false alarms; Kafka has judged ${#sample[@]} of ${#refused[@]} refused moments"
    why=$said where=$states/refusals
    ((false_alarms == 0 && ${#sample[@]} == ${#refused[@]}))
}

accepted_states_are_safe() { # two thirds of the sample have a warning, if that many exist
    local sample
    seed_random "$seed"
    shuffle "${warned[@]}"
    sample=("${shuffled[@]:0:accepted_max * 2 / 3}")
    shuffle "${quiet[@]}"
    sample+=("${shuffled[@]:0:accepted_max - ${#sample[@]}}")

    # A warning for every state would announce any loss.
    [ ${#quiet[@]} -gt 0 ] || { why='no moment passes without a warning' where=$states; return 1; }
    harm_is_announced "${sample[@]}"
}

older_logs_are_noticed() {
    harm_is_announced "$states"/older-* || return 1
    ((harmful > 0)) || { why='no older log did harm, so the case shows nothing'; return 1; }
}

# For each harmful state, `check-start` must refuse or warn for one of the two nodes.
harm_is_announced() { # STATE...: sets harmful
    local state ours missed=0
    harmful=0
    for state in "$@"; do
        ask_kafka "$state" || return 1
        ours='is silent'
        ! has_warning "$state" || ours=warns
        [[ ${refusals[$state]} != *check-start* ]] || ours=refuses
        echo "  ${state##*/}: check-start $ours; Kafka $outcome"

        [[ $outcome != keeps* ]] || continue
        harmful=$((harmful + 1))
        [ "$ours" != 'is silent' ] || missed=$((missed + 1))
    done

    said="Kafka fails or loses records in $harmful of $# states; $missed of these had no refusal and no warning"
    why=$said where=$states
    ((missed == 0))
}
