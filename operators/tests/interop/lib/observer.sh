# Sourced by ../observe: runs observers and a busy client. The observer NAME has its copy in $cluster/NAME, and its output in $cluster/NAME.log.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

observe_seconds=${OBSERVE_SECONDS:-60}
compared=0  # bytes that `same_bytes` has found equal

start_program() { # NAME COMMAND...: like `start_node`; the output of earlier runs goes to NAME.earlier
    node_log[$1]=$cluster/$1.log
    touch "${node_log[$1]}"
    cat "${node_log[$1]}" >>"$cluster/$1.earlier"
    : >"${node_log[$1]}"
    "${@:2}" >"${node_log[$1]}" 2>&1 </dev/null &
    node_pid[$1]=$!
}

start_observer() { # NAME ARGUMENT...: the observers `portable` and `uring` use these back ends
    local backend=${KRAFTLOG_IO:-auto}
    case $1 in portable | uring) backend=$1 ;; esac
    start_program "$1" env "KRAFTLOG_IO=$backend" "$kraftlog" observe --dir "$cluster/$1" "${@:2}"
}

observe_once() { # STATUS PATTERN NAME ARGUMENT...: a run with --once must end with this status and a last line with PATTERN
    start_observer "$3" --once --timeout "$step_seconds_max" "${@:4}"
    wait_end "$3" || return 1
    [ "$node_status" -eq "$1" ] && tail -1 "${node_log[$3]}" | grep -qE -- "$2" && return 0
    where=${node_log[$3]} why="observer $3: expected status $1 and '$2', got $node_status: $(tail -1 "${node_log[$3]}")"
    return 1
}

still_runs() { # NAME
    running "${node_pid[$1]}" && return 0
    where=${node_log[$1]} why="$1 has ended: $(tail -1 "${node_log[$1]}")"
    return 1
}

until_true() { # COMMAND...: repeats it until it succeeds
    local end=$((SECONDS + step_seconds_max))
    until "$@"; do
        [ "$SECONDS" -lt "$end" ] || { why="$* was not true in $step_seconds_max s: $why"; return 1; }
        sleep 0.5
    done
    why=unknown
}

same_bytes() { # NAME LEADER END: the logs in these two directories are equal up to END
    local bytes
    bytes=$("$interop_node" same-bytes "$cluster/$1" "$cluster/$2" "$3" 2>&1) || { where=$cluster/$1 why="$1 and $2: $bytes"; return 1; }
    compared=$((compared + bytes))
}

check_copy() { # NAME LEADER ARGUMENT...: stops a running observer, lets it catch up once, and compares its bytes
    still_runs "$1" && wait_log "$1" '^caught up' && stop_node "$1" && observe_once 0 '^caught up' "$1" "${@:3}" || return 1
    same_bytes "$1" "$2" "$(sed -n '$s/^caught up at offset //p' "${node_log[$1]}")"
}

start_changes() {
    start_program changes become_driver client "127.0.0.1:$broker_port" change-until "$cluster/enough"
    wait_log changes '^kept '
}

stop_changes() {
    still_runs changes && touch "$cluster/enough" && wait_end changes
}

configure_standalone() { # NAME ROLES LISTENERS [LINE]...: configures node 1 of a new cluster; its first listener is CONTROLLER on `endpoints[1]`
    cluster=$work/$1 compared=0
    mkdir -p "$cluster"
    free_port || return 1
    endpoints=([1]="127.0.0.1:$port")
    properties 1 "$2" "CONTROLLER://${endpoints[1]}$3" "$(bootstrap_servers)" "$cluster/1" "${@:4}" >"$cluster/1.properties"
}

format_node() { # ID ARGUMENT...
    where=$cluster/$1.format
    "$kraftlog" format -c "$cluster/$1.properties" -t "$cluster_id" "${@:2}" >"$where" 2>&1 || { why="format: $(tail -1 "$where")"; return 1; }
}
