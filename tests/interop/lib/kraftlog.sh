# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: our own two programs, and the comparison of what they and Kafka's classes read from one directory.

hold_pid='' hold_in=''

build_kraftlog() { # sets kraftlog and interop_node; KRAFTLOG_BIN and INTEROP_NODE_BIN name existing programs
    kraftlog=${KRAFTLOG_BIN:-} interop_node=${INTEROP_NODE_BIN:-}
    [ -n "$kraftlog" ] && [ -n "$interop_node" ] && return 0
    (cd "$root" && cargo build --release -p kraftlog-cli -p kraftlog-tests >&2) || return 1
    local target=${CARGO_TARGET_DIR:-target}
    case $target in /*) ;; *) target=$root/$target ;; esac
    kraftlog=${kraftlog:-$target/release/kraftlog}
    interop_node=${interop_node:-$target/release/interop-node}
}

hold_directory() { # OUT ARGUMENT...: runs interop-node until it says that it holds its directory; release_directory lets it continue
    # interop-node waits for the end of its standard input, so it cannot outlive this run.
    mkfifo "$1.in"
    # The loop below may read the output before the background process has created it.
    : >"$1"
    "$interop_node" "${@:2}" <"$1.in" >"$1" 2>&1 &
    hold_pid=$!
    exec {hold_in}>"$1.in"
    local end=$((SECONDS + step_seconds_max))
    until grep -q '"held"' "$1"; do
        if [ "$SECONDS" -ge "$end" ] || ! running "$hold_pid"; then
            why="interop-node does not hold the directory: $(tail -1 "$1")" where=$1
            return 1
        fi
        sleep 0.1
    done
}

release_directory() { # returns the exit status of interop-node
    [ -n "$hold_pid" ] || return 0
    exec {hold_in}>&-
    local end=$((SECONDS + step_seconds_max)) code
    while running "$hold_pid"; do
        [ "$SECONDS" -lt "$end" ] || kill -9 "$hold_pid"
        sleep 0.1
    done
    wait "$hold_pid" 2>/dev/null
    code=$?
    hold_pid='' hold_in=''
    return "$code"
}

log_end_of() { # DIR: prints the end of its metadata log, or nothing if `info` does not show it
    "$kraftlog" info "$1" --output json 2>/dev/null | grep -oE '"endOffset":[0-9]+' | cut -d: -f2 | sort -n | tail -1
}

same_dump() { # DIR: compares our dump of every log and checkpoint in DIR/__cluster_metadata-0 with Kafka's, line by line; sets lines
    local part=$1/__cluster_metadata-0 files
    files=("$part"/*.log "$part"/*.checkpoint)
    [ -e "${files[-1]}" ] || unset 'files[-1]'
    # The log of a killed node may end in a torn write. Then both programs must report damage.
    local kafka_code our_code
    driver dump "${files[@]}" >"$1.kafka.jsonl" 2>"$1.kafka.err"
    kafka_code=$?
    "$kraftlog" dump --show-secrets --output json "${files[@]}" >"$1.ours.jsonl" 2>"$1.ours.err"
    our_code=$?
    where=$1.ours.jsonl
    lines=$(driver same-lines "$1.kafka.jsonl" "$1.ours.jsonl") || { why="dump: $lines $(tail -1 "$1.ours.err")"; return 1; }
    [ "$kafka_code" -eq "$our_code" ] || { why="dump: exit status $kafka_code of Kafka's classes, $our_code of kraftlog"; return 1; }
}

same_log() { # DIR: opens one copy of DIR with kraftlog and one with Kafka's log class, and compares what they find; sets found
    rm -rf "$1.copy"
    copy_metadata "$1" "$1.copy"
    driver load "$1" >"$1.load.json" 2>"$1.load.err" || { why="Kafka's log class refuses the directory: $(cat "$1.load.json")"; where=$1.load.json; return 1; }
    "$interop_node" open "$1.copy" >"$1.open.json" 2>"$1.open.err" || { why="kraftlog cannot open the directory: $(tail -1 "$1.open.err")"; where=$1.open.err; return 1; }
    found=$(driver same-log "$1.load.json" "$1.open.json") || { why="open: $found"; where=$1.open.json; return 1; }
    local epochs
    epochs=$(tail -n +3 "$1.copy/__cluster_metadata-0/leader-epoch-checkpoint" | tr '\n' ',')
    [ "$epochs" = "$(epochs_of "$1.load.json")" ] ||
        { why="epochs: Kafka $(epochs_of "$1.load.json"), our file $epochs"; where=$1.copy; return 1; }
}

epochs_of() { # LOAD: the list "epochs" in the output of `driver load` as EPOCH OFFSET,EPOCH OFFSET,
    sed -n 's/.*"epochs":\[\([^]]*\)\].*/\1,/p' "$1" | tr -d '"'
}

copy_metadata() { # FROM TO: copies meta.properties and the metadata partition
    mkdir -p "$2"
    cp -p "$1/meta.properties" "$2/"
    cp -rp "$1/__cluster_metadata-0" "$2/"
}
