# Sourced by ../twin: the pairs of one seed. A pair is a topic and its twin, with these traits:
#
#   quiet, busy     a quiet pair has few records, and gets none after the rescue. A busy one has many index entries
#   old             it begins with records that are older than its retention. They stay if newer ones are in their segment
#   expired         before these, it has a whole segment that the retention removes
#   event-time      the other records before the deletion are three hours old, which is within the retention
#   compacted, preallocated, short-segments
#   experienced     its writers have committed and aborted a transaction in it before
#   late            it gets records while one broker is down
#   retried         its first writer has a transaction across the outage, and begins the next one at once
#   stale           the same, but only the replica of the broker that is down is left. It ends in the first transaction
#   torn, all-torn  one replica, or each one, ends with a part of a batch
#   namesake        a client creates the topic again, and writes to it
#
# Each writer of a pair has a transaction open at the deletion. Its ending is one of these:
#
#   commit, abort, restart                  after the deletion, so that only the twin gets the marker
#   open-commit, open-abort, open-restart   after the rescue
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

pairs=()
writers=()                 # their transactional.ids, which are PAIR.1 and PAIR.2
declare -A traits=()       # by pair
declare -A replicas_of=()  # by pair
declare -A ending=()       # by writer
# The broker without torn or preallocated segments. After a clean stop, Kafka trusts its files. It checks those of the others.
sound=''
retention_ms=86400000
random_pairs=8

choose_pairs() { # also sets sound, and down, the broker of the outage
    local number
    pairs=() writers=() traits=() replicas_of=() ending=()
    shuffle "${brokers[@]}"
    down=${shuffled[0]} sound=${shuffled[1]}
    local other=${shuffled[2]}

    # Each seed has the shapes that a rescue has once got wrong.
    add_pair quiet "$sound" 'quiet old'
    add_pair preallocated "$other" preallocated abort
    add_pair torn "$down:$other" torn abort
    add_pair short-segments "$sound" short-segments commit
    add_pair replicated "$other:$down:$sound" late
    add_pair stale "$other:$down" 'stale experienced'
    add_pair namesake "$sound:$other" 'namesake experienced' commit abort
    shuffle abort open-abort
    add_pair two-writers "$sound" experienced "${shuffled[@]}"

    for ((number = 1; number <= random_pairs; number++)); do add_random_pair "random-$number" "$other"; done
}

add_random_pair() { # NAME OTHER_BROKER
    local all=() endings=()
    pick_trait quiet busy ''
    pick_trait old 'old expired' ''
    pick_trait event-time 'late event-time' retried 'retried experienced' 'late experienced' experienced ''
    pick_trait preallocated preallocated torn all-torn '' '' ''
    pick_trait namesake '' ''
    # The cleaner leaves the last segment alone, so it needs later records in a new one.
    if [ "${all[0]}" = quiet ]; then pick_trait short-segments ''; else pick_trait 'compacted short-segments' short-segments ''; fi

    pick 0 1 1 1 2
    local count=$picked
    [[ ${all[*]} != *retried* ]] || count=1
    while [ ${#endings[@]} -lt "$count" ]; do
        pick commit commit abort abort restart open-commit open-abort open-restart
        endings+=("$picked")
    done

    local places=("$2" "$down:$2" "$2:$down")
    [[ ${all[*]} =~ preallocated|torn ]] || places+=("$sound" "$sound:$2" "$down:$sound" "$down:$2:$sound" "$sound:$2:$down")
    pick "${places[@]}"
    add_pair "$1" "$picked" "${all[*]}" "${endings[@]}"
}

pick_trait() { # TRAITS...: adds one of them to `all`
    pick "$@"
    all+=("$picked")
}

add_pair() { # NAME REPLICAS TRAITS [ENDING]...
    local one number=0
    pairs+=("$1")
    replicas_of[$1]=$2 traits[$1]=$3
    for one in "${@:4}"; do
        number=$((number + 1))
        writers+=("$1.$number")
        ending[$1.$number]=$one
    done
    echo "$1: replicas $2; traits: $(xargs <<<"$3"); endings: ${*:4}" >>"$cluster/pairs"
}

has() { [[ " ${traits[$1]} " == *" $2 "* ]]; } # PAIR TRAIT

create_pair() { # PAIR
    local settings=("retention.ms=$retention_ms")
    ! has "$1" compacted || settings+=(cleanup.policy=compact)
    ! has "$1" preallocated || settings+=(preallocate=true segment.bytes=1048576)
    ! has "$1" short-segments || settings+=(segment.ms=500)
    ask twin-create "$1" "${replicas_of[$1]}" "${settings[@]}"
}
