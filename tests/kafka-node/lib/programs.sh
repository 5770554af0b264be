# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: the cases that are one Java program.

# What the bridge prints for an exception, and Rust for a panic.
thrown='kraftlog throws'
panicked='panicked at'

on_backend() { # BACKEND FUNCTION [ARGUMENT]...
    local -x KRAFTLOG_IO=$1
    if ! program tests PanicCheck; then
        missing=$(grep -om1 'io_uring is not available.*' "$where")
        return 1
    fi

    grep -qx "kraftlog opens on $1" "$where" || { why="the engine does not use the back end $1"; return 1; }
    "${@:2}"
}

program() { # tests|tools CLASS [ARGUMENT]...: sets output to the file of its output, said to its last line, and where to its errors
    local name=$work/${case_name//\//-} class=$2 logs code=0
    [[ $class == *.* ]] || class=kraftlog.$class
    output=$name.out where=$name.err
    logs=$(mktemp -d "${LOGS_IN:-$work}/kraftlog-XXXXXX") || { why="cannot make a folder for the logs"; return 1; }

    timeout --foreground 3600 java "${jvm[@]}" -Xms1g -Xmx1g "-Djava.library.path=$bridge" "-Djava.io.tmpdir=$logs" \
        "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classes/$1:$classes/adapter:$classpath:$test_jars/*" \
        "$class" "${@:3}" >"$output" 2>"$where" || code=$?
    rm -rf "$logs"

    said=$(tail -1 "$output")
    [ "$code" -eq 0 ] || why="exit status $code: $(tail -4 "$output" | cut -c1-300 | paste -sd'|')"
    return "$code"
}

has_no() { # PATTERN FILE...
    local found
    found=$(grep -EHm1 "$@" 2>&1)
    [ $? -ne 1 ] || return 0
    why=$(head -1 <<<"$found" | cut -c1-600)
    return 1
}

# Kafka catches some exceptions, and a panic on a thread of the engine reaches no caller.
engine_was_quiet() { has_no "$thrown|$panicked" "$@"; } # FILE...

panic_is_exception() {
    program tests PanicCheck || return 1

    why="the texts that the other cases search were not printed"
    grep -q "$thrown" "$where" && grep -q "$panicked" "$where"
}

unit_tests() {
    # Suite sets the random seed of each test.
    local jvm=("${jvm[@]}" --add-opens java.base/java.lang=ALL-UNNAMED)
    program tests Suite "$adapter/expected-failures.txt" && has_no "$panicked" "$where"
}

lost_election() { program tests Simulation lost-election && engine_was_quiet "$where"; }

late_commit() { program tests org.apache.kafka.raft.LateCommitCheck && engine_was_quiet "$where"; }

# Each scenario runs once for each seed. With `real`, a restart of a node closes its log cleanly. With `power-cuts`, the disks are
# simulated, and each restart is a power cut between two polls of Kafka's Raft client. Two of the scenarios restart nodes that have data.
simulation() { # real|power-cuts
    local bridge failed_seed jvm=("${jvm[@]}" -XX:TieredStopAtLevel=4)
    build_bridge_with_profile crash || return 1

    # The program takes the first and the last seed.
    program tests Simulation "$1" "$first_seed" $((end_seed - 1)) && engine_was_quiet "$where" && return 0

    failed_seed=$(sed -nE 's/^[A-Za-z]+ fails with seed ([0-9]+):.*/\1/p' "$output" | head -1)
    to_repeat="SEEDS=${failed_seed:-$first_seed..$end_seed}"
    return 1
}

# The simulation with power cuts must be able to find a missing sync. So it must fail on a disk that ignores some syncs.
mistake_is_found() { # ENDING PATTERN: of the files that are not synced, and of the failure
    local bridge loss
    build_bridge_with_profile crash || return 1

    if program tests Simulation power-cuts 1 3 "$1"; then
        why="the simulation passes without the syncs of *$1"
        return 1
    fi

    # The next open may notice the loss before the simulation does.
    loss=$(grep -Em1 " fails with seed .*($2)" "$output") && has_no "$panicked" "$where" || return 1
    said="only $said; $(cut -c1-200 <<<"$loss")"
}

latency() {
    local bridge jvm=("${jvm[@]}" -XX:TieredStopAtLevel=4)
    build_bridge_with_profile release || return 1

    program tools CommitLatency && engine_was_quiet "$where"
}
