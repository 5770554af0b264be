# shellcheck shell=bash source-path=SCRIPTDIR/.. disable=SC2034 # The scripts that source this file read its variables.
# Sourced by each script that defines `cases`: the release, one line of output for each case, and the end of a run.
# For an unknown release, it prints the comment at the top of that script as its usage.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
root=$(cd "$here/../.." && pwd)
version=${1:-4.4.0}
case $version in
    4.4.0) line=4.4 ;;
    4.3.2 | 4.3.1) line=4.3 ;;
    4.2.2 | 4.2.1) line=4.2 ;;
    4.1.2) line=4.1 ;;
    4.0.2) line=4.0 ;;
    3.9.1 | 3.7.2) line=${has_cases_for_3:+3} ;;
    *) line= ;;
esac
[ -n "$line" ] || { sed -nE '2,/^[^#]/{/^# shellcheck /d;s/^# ?//p;}' "$0" >&2; exit 2; }
passed=0 failed=0 skipped=0 work=
to_repeat= # A random case sets it to the variables that repeat a failure, such as SEEDS=7.
. "$here/lib/kafka.sh"
. "$here/lib/kraftlog.sh"
. "$here/lib/seeds.sh"

ok() { echo "ok $1: $2"; passed=$((passed + 1)); }
fail() { echo "FAIL $1: $2${to_repeat:+; repeat with $to_repeat} (log: $3)"; failed=$((failed + 1)); }
skip() { echo "skip $1: not run: $2"; skipped=$((skipped + 1)); }

is_selected() { matches "$1" "${INTEROP_ONLY:-*}"; } # CASE

is_left_out() { matches "$1" "${INTEROP_SKIP:-}"; } # CASE

matches() { # CASE PATTERNS
    local - pattern
    set -f # The patterns are not for file names.
    for pattern in $2; do
        # shellcheck disable=SC2254 # It is a pattern.
        case $1 in $pattern) return 0 ;; esac
    done
    return 1
}

try() { # CASE FUNCTION [ARGUMENT]...: FUNCTION sets `said`; if it fails, it sets `why`, and `where` to the most useful file, or `missing` if it cannot run here
    is_selected "$1" || return 0
    if is_left_out "$1"; then skip "$1" "left out by INTEROP_SKIP"; return; fi
    why=unknown where=$work said='' missing='' to_repeat='' case_name=$1
    if "${@:2}"; then ok "$1" "$said"; elif [ -n "$missing" ]; then skip "$1" "$missing"; else fail "$1" "$why" "$where"; stop_all; fi
}

finish() {
    echo "$passed passed, $failed failed, $skipped skipped"
    [ "$failed" -eq 0 ]
}

leave() {
    local code=$?
    stop_all
    if [ -n "$work" ] && [ "$failed" -eq 0 ] && [ "$code" -eq 0 ]; then
        rm -rf "$work"
    elif [ -n "$work" ]; then
        echo "logs are kept in $work" >&2
    fi
}

check_selection() { # a pattern without a case would pass without a check, as after the renaming of that case
    local - only
    set -f
    # shellcheck disable=SC2317 # `cases` calls it.
    name_if_matching() { ! matches "$1" "$only" || echo "$1"; }
    for only in ${INTEROP_ONLY:-}; do
        [ -n "$(cases name_if_matching)" ] || { echo "INTEROP_ONLY: no case of Kafka $version matches '$only'" >&2; exit 2; }
    done
}

run_cases() { # [PREPARE]: runs `cases try`, after the function PREPARE; without Java or Maven, every case is reported as not run
    check_selection
    [ -z "${JAVA_HOME:-}" ] || PATH=$JAVA_HOME/bin:$PATH
    local missing='' program
    for program in java javac mvn; do
        command -v "$program" >/dev/null 2>&1 || missing=${missing:-$program}
    done
    if [ -n "$missing" ]; then
        case $missing in mvn) reason="no Maven" ;; *) reason="no Java" ;; esac
        # shellcheck disable=SC2317 # `cases` calls it.
        skip_one() { ! is_selected "$1" || skip "$1" "$reason"; }
        cases skip_one
        finish
        exit 0
    fi

    trap leave EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM HUP
    fetch_kafka || exit 1
    build_kraftlog || exit 1
    mkdir -p "$here/target"
    work=$(mktemp -d "$here/target/run-$version-XXXXXX")
    write_log_config
    "${1:-true}"
    cases try
    finish
}
