# Sourced by ../observe: judges the files that observe-long.sh has recorded. Each check adds its figures to `said`, and reports with `fault`.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

# No warning may be false, and each change must be printed once. Memory, file handles, threads, and disk space must not grow after the
# first sixth of the run.
judge_long_run() {
    said="$((SECONDS - start)) s, $(wc -l <"$cluster/leader-changes") leader changes, $(wc -l <"$cluster/stalls") stalls, $compared equal bytes"
    check_warnings
    check_renewal
    check_reauthentications
    check_printed_changes
    said+="; maxima in the first sixth and after it"
    # A sample may or may not see a snapshot that is being written, a client of the status listener, or a name lookup.
    check_growth 2 "RSS in KiB" 2048
    check_growth 3 "file handles" 3
    check_growth 4 threads 2
    if [ "$observe_seconds" -ge 1800 ]; then check_growth 5 "disk space in KiB" 600; else check_disk_limit; fi
    [ -s "$cluster/faults" ] || return 0
    where=$cluster/faults why="$(wc -l <"$where") faults: $(head -5 "$where" | cut -c1-300 | tr '\n' '|') $said"
    return 1
}

controller_logs() {
    cat "$cluster"/c[123].{earlier,log}
}

leader_change_times() { # prints START END; an election that the test did not cause follows up to one fetch timeout without a leader
    controller_logs | sed -nE 's/^\[([0-9]+)\].*Completed transition to Leader\(.*/\1/p' | awk -v since=$((EPOCHSECONDS - SECONDS + start)) '
        NR == FNR { from[NR] = $1; to[NR] = $2; print $1, $2 + 2; next }
        { for (i in from) if ($1 >= from[i] && $1 <= to[i]) next }
        $1 > since { print $1 - 40, $1 + 20 }' "$cluster/leader-changes" -
}

check_warnings() {
    local time text count=0 times
    local kinds='connection has ended|[Cc]onnection (was )?(refused|reset)|refuse[sd] the connection|does not lead|no answer'
    times=$(leader_change_times)
    while read -r time text; do
        if ! [[ $time =~ ^[0-9]{4}(-[0-9]{2}){2}T([0-9]{2}:){2}[0-9]{2}\.[0-9]{3}Z$ ]]; then
            fault "a message has no time: $time $text"
        elif [[ $text == warning:* ]]; then
            count=$((count + 1))
            if ! [[ $text =~ $kinds ]] || [[ $text =~ security\.protocol|ssl\.|sasl\.|certificate|password ]]; then
                fault "a false warning: $time $text"
            elif ! awk -v at="$(date -d "$time" +%s)" '$1 <= at && at <= $2 { found = 1 } END { exit !found }' <<<"$times"; then
                fault "a warning without a leader change: $time $text"
            fi
        elif [[ $text == error:* ]]; then
            fault "an error: $time $text"
        fi
    done <"$cluster/long.log"
    said+=", $count warnings"
}

check_renewal() {
    local time
    time=$(awk '$2 == "following" { time = $1 } END { print time }' "$cluster/long.log")
    [ "$(date -d "$time" +%s)" -gt "$expiry" ] || fault "the observer did not connect after its first certificate had expired"
}

check_reauthentications() { # only the observer uses SASL
    local count expired expected
    count=$(controller_logs | grep -c 'Successfully re-authenticated')
    expired=$(controller_logs | grep -c 'Disconnecting expired channel')
    # Each leader change starts a new session, so only half of the periods must show.
    expected=$(clamp $((observe_seconds / reauthentication_seconds / 2 - 6)) 1 "$observe_seconds")
    [ "$count" -ge "$expected" ] || fault "Kafka saw $count re-authentications, expected at least $expected"
    [ "$expired" -eq 0 ] || fault "Kafka closed $expired connections whose session had expired"
    said+=", $count re-authentications"
}

check_printed_changes() {
    local lacking twice
    grep '^[+-] ' "$cluster/changes.log" | sort >"$cluster/acknowledged"
    sed -nE 's|^([+-]) /image/acls/.*(change-[0-9]+)-x.*|\1 \2|p' "$cluster/long.out" | sort >"$cluster/printed"
    comm -23 "$cluster/acknowledged" "$cluster/printed" >"$cluster/not-printed"
    lacking=$(wc -l <"$cluster/not-printed") twice=$(uniq -d "$cluster/printed" | wc -l)
    [ "$lacking" -eq 0 ] || fault "$lacking acknowledged changes were not printed, such as $(head -1 "$cluster/not-printed")"
    [ "$twice" -eq 0 ] || fault "$twice changes were printed twice, such as $(uniq -d "$cluster/printed" | head -1)"
    said+=", $(wc -l <"$cluster/acknowledged") changes"
}

check_growth() { # COLUMN NAME TOLERANCE
    local first later
    read -r first later < <(awk -v column="$1" -v end="$first_end" '
        { part = $1 > end; if ($column > max[part]) max[part] = $column }
        END { print max[0] + 0, max[1] + 0 }' "$cluster/samples.log")
    if [ "$first" -eq 0 ] || [ "$later" -eq 0 ]; then fault "$2: no samples"; fi
    [ "$later" -le $((first + $3)) ] || fault "$2: grew from $first to $later"
    said+=", $2 $first and $later (tolerance $3)"
}

check_disk_limit() { # the first sixth of a short run ends before the copy has reached its retention
    local most limit=2600 # The retention, and the records and the snapshot of one more minute.
    most=$(awk '$5 > most { most = $5 } END { print most + 0 }' "$cluster/samples.log")
    [ "$most" -le "$limit" ] || fault "disk space in KiB: $most, and the limit is $limit"
    said+="; at most $most KiB of disk space (limit $limit)"
}
