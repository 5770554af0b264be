# shellcheck shell=bash
# Runs the parts of `.ci/long`, up to `jobs_max` at a time. Each part has its own log, and its own process group, so that a signal can
# end all that it has started.
#
# Bash ignores `set -e` in all that a condition calls. So no function that starts a part may be called in a condition.

# More than the seeds of any part. It is a prime, because some tests choose their case by a remainder of the seed.
SEEDS_PER_ROUND=100003
CLEANUP_SECONDS_MAX=20

jobs_max=1 deadline='' started_count=0 results=() failures=()
# By the name of a part.
declare -A minutes_of=() is_dropped=()
# By the process id of a running part.
declare -A name_of=() seed_of=() start_of=() held_by=()

run_once() { # NAME...
    begin_run
    start_all "$@"
    end_run
}

run_for() { # SECONDS NAME...
    local order count_before=-1
    begin_run
    deadline=$((SECONDS + $1))

    while [ "$started_count" -gt "$count_before" ]; do
        count_before=$started_count
        mapfile -t order < <(shuf -e "${@:2}")
        start_all "${order[@]}"
        first_seed=$(((first_seed + SEEDS_PER_ROUND) % 1000000000))
    done

    [ "$started_count" -gt 0 ] || failed "no part fits into $1 seconds; .ci/long --list has their minutes"
    end_run
}

begin_run() {
    title="$(git describe --always --dirty) with SEEDS=$first_seed.."
    mkdir -p "$TARGET_DIR/long" || exit
    logs=$(mktemp -d "$TARGET_DIR/long/$(date +%Y%m%d-%H%M)-XXX") || exit
    echo "the logs are in $logs"

    trap 'interrupt 129' HUP
    trap 'interrupt 130' INT
    trap 'interrupt 131' QUIT
    trap 'interrupt 141' PIPE
    trap 'interrupt 143' TERM
    install_basics 2>&1 | tee "$logs/tools.log"
}

end_run() {
    while [ ${#name_of[@]} -gt 0 ]; do wait_for_a_part; done
    print_results
    [ ${#failures[@]} -eq 0 ]
}

start_all() { # NAME...: in this order, but a part can pass one that waits for a resource
    local name waiting
    while [ $# -gt 0 ]; do
        waiting=()
        for name in "$@"; do
            is_wanted "$name" || continue
            if can_start "$name"; then start_part "$name"; else waiting+=("$name"); fi
        done

        set -- "${waiting[@]}"
        [ $# -eq 0 ] || wait_for_a_part
    done
}

is_wanted() { # NAME
    [ -z "${is_dropped[$1]:-}" ] || return 1
    [ -z "$deadline" ] || [ $((SECONDS + ${minutes_of[$1]} * 60)) -le "$deadline" ]
}

can_start() { # NAME
    local needed held
    [ ${#name_of[@]} -lt "$jobs_max" ] || return 1

    needed=$(resource_of "$1")
    for held in "${held_by[@]}"; do
        [[ $held != "$needed" && $held != machine && $needed != machine ]] || return 1
    done
}

log_of() { echo "$logs/$1-seed-$2.log"; } # NAME SEED

start_part() { # NAME
    local wanted=$1 part_command description
    parts take_if_wanted
    step "$1 with SEEDS=$first_seed..: $description"

    set -m
    (run_logged "$(log_of "$1" "$first_seed")" "${part_command[@]}") </dev/null &
    name_of[$!]=$1 seed_of[$!]=$first_seed start_of[$!]=$SECONDS
    set +m

    held_by[$!]=$(resource_of "$1")
    started_count=$((started_count + 1))
}

take_if_wanted() { # AREA NAME SETS MINUTES DESCRIPTION COMMAND...
    [ "$2" != "$wanted" ] || description=$5 part_command=("${@:6}")
}

run_logged() { # LOG COMMAND...
    set +m
    [ "$jobs_max" -eq 1 ] || exec >/dev/null

    (
        set -e
        "${@:2}"
    ) 2>&1 | (
        # An interrupted part still prints while it cleans up.
        trap '' TERM
        exec tee "$1"
    )
}

wait_for_a_part() {
    local pid
    # `wait -n` can miss a process that has ended before the call.
    while true; do
        for pid in "${!name_of[@]}"; do
            if ! kill -0 "$pid" 2>/dev/null; then
                wait "$pid"
                finish_part "$pid" $?
                return
            fi
        done
        sleep 0.3
    done
}

finish_part() { # PID STATUS
    local name=${name_of[$1]} seed=${seed_of[$1]} log result=passed
    log=$(log_of "$name" "$seed")

    if [ "$2" -eq "$NOT_RUN" ]; then
        result="not run" is_dropped[$name]=1
    elif [ "$2" -ne 0 ]; then
        result=FAILED is_dropped[$name]=1
        failures+=("SEEDS=$seed.. .ci/long $name    # $log")
        [ "$jobs_max" -eq 1 ] || tail -n 40 "$log" | sed "s/^/[$name] /"
    elif grep -aqE "$NOT_RUN_LINE" "$log"; then
        result="passed, but not all has run"
        # Without Java, a script with Kafka skips all of its cases.
        ! grep -aq '^0 passed, ' "$log" || is_dropped[$name]=1
    fi

    record "$1" "$result"
    echo "${results[-1]}"
}

record() { # PID RESULT
    results+=("$(printf '%-22s %6s s  %s' "${name_of[$1]}" $((SECONDS - ${start_of[$1]})) "$2${deadline:+ (SEEDS=${seed_of[$1]}..)}")")
    unset "name_of[$1]" "held_by[$1]"
}

interrupt() { # STATUS
    local pid end=$((SECONDS + CLEANUP_SECONDS_MAX))
    trap '' HUP INT QUIT PIPE TERM
    for pid in "${!name_of[@]}"; do kill -TERM -- "-$pid" 2>/dev/null; done

    for pid in "${!name_of[@]}"; do
        while kill -0 -- "-$pid" && [ "$SECONDS" -lt "$end" ]; do sleep 0.1; done
        kill -KILL -- "-$pid"
        record "$pid" interrupted
    done 2>/dev/null

    print_results
    exit "$1"
}

print_results() {
    step "results of $title"
    printf '%s\n' "${results[@]}"

    if [ ${#failures[@]} -gt 0 ]; then
        printf '\n=== to repeat the failures\n'
        printf '%s\n' "${failures[@]}"
    fi
    print_not_run "$logs"/*.log
}
