# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: Kafka and kraftlog use one directory alternately. Each case continues with the directory that the case before it left.

base=
failed_step=

step() { # FUNCTION: runs one case, unless an earlier one failed
    if [ -n "$failed_step" ]; then
        why="not reached, $failed_step failed"
        return 1
    fi
    base=$work/alternate where=$work/alternate
    "$1" && return 0
    failed_step=$case_name
    return 1
}

boot() { # NAME: starts Kafka on the directory
    start_node "$1" "$base/server.properties"
    wait_active "$1"
}

ask() { # NAME OPERATION...: sends a client's operations to the running node
    client "$base/$1.client" "127.0.0.1:$broker_port" "${@:2}"
}

kafka_holds() { # Kafka formats the directory and runs; then our programs must refuse it
    mkdir -p "$base"
    local controller_port
    free_port && controller_port=$port && free_port && broker_port=$port || return 1
    # Small segments and frequent snapshots, so that a node that runs for seconds writes several of both.
    local small=(internal.metadata.log.segment.bytes=10000)
    [ "$line" != 4.0 ] || small=(metadata.log.segment.min.bytes=10000 metadata.log.segment.bytes=10000)
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$broker_port,CONTROLLER://127.0.0.1:$controller_port" \
        "bootstrap:127.0.0.1:$controller_port" "$base/data" \
        metadata.log.max.record.bytes.between.snapshots=6000 "${small[@]}" >"$base/server.properties"
    printf '%s\t' "$base/format.out" format -c "$base/server.properties" -t "$cluster_id" >"$base/format"
    echo --standalone >>"$base/format"
    driver storage "$base/format" 2>"$base/format.err"
    grep -q '^exit 0$' "$base/format.out" || { why="kafka-storage failed: $(tail -2 "$base/format.out")"; return 1; }
    boot first || return 1
    ask first busy first 12 || return 1

    local code before
    before=$(cksum <"$base/data/meta.properties")
    "$interop_node" open "$base/data" >"$base/locked.out" 2>"$base/locked.err"
    code=$?
    [ $code -eq 4 ] || { why="our open of a running node's directory ended with status $code: $(tail -1 "$base/locked.err")"; return 1; }
    grep -q "$base/data" "$base/locked.err" || { why="the error does not name the directory: $(tail -1 "$base/locked.err")"; return 1; }
    # With the same arguments, and again without the meta.properties of the running node.
    "$kraftlog" format -c "$base/server.properties" -t "$cluster_id" --standalone >"$base/format-again.out" 2>"$base/format-again.err" &&
        { why="kraftlog format accepted a running node's directory"; return 1; }
    mv "$base/data/meta.properties" "$base/meta.properties"
    "$kraftlog" format -c "$base/server.properties" -t "$cluster_id" --standalone >"$base/format-anew.out" 2>"$base/format-anew.err"
    code=$?
    [ ! -e "$base/data/meta.properties" ] || code=0
    mv "$base/meta.properties" "$base/data/meta.properties"
    [ $code -ne 0 ] || { why="kraftlog format gave a running node's directory a new identity"; return 1; }
    [ "$before" = "$(cksum <"$base/data/meta.properties")" ] || { why="a refused command changed meta.properties"; return 1; }
    running "${node_pid[first]}" || { why="the node ended during the test" where=${node_log[first]}; return 1; }
    said="open and format refused while Kafka runs ($(tail -1 "$base/locked.err" | sed "s#$base/##" | cut -c1-160))"
}

# `kraftlog dump` must print the same lines as Kafka's classes for each segment and snapshot. An open must find the same start, end, epochs,
# snapshots, and records as Kafka's log class. `read_killed` and `read_again` repeat this comparison.
read_stopped() {
    ask first-2 topic first-0 5 create second 3 || return 1
    no_faults first && stop_node first || return 1
    copy_metadata "$base/data" "$base/stopped"
    same_dump "$base/stopped" && same_log "$base/stopped" || return 1
    said="$lines of dump equal; open agrees: $found"
}

read_killed() {
    boot second || return 1
    ask second topic second 3 busy second 10 || return 1
    no_faults second || return 1
    kill_node second
    copy_metadata "$base/data" "$base/killed"
    same_dump "$base/killed" && same_log "$base/killed" || return 1
    said="$lines of dump equal; open agrees: $found"
}

we_hold() { # kraftlog has the directory open; then Kafka must refuse it
    # Only a controller takes the lock before it opens the log. For a combined node see `combined_node_comes_late`.
    sed 's/^process.roles=.*/process.roles=controller/; s#^listeners=.*,#listeners=#' "$base/server.properties" >"$base/controller.properties"
    hold_directory "$base/hold.out" hold "$base/data" || return 1
    local message before
    before=$(log_and_vote)
    start_node refused "$base/controller.properties"
    wait_log refused 'Failed to acquire lock on file .lock in|Kafka Server started' || return 1
    grep -q 'Kafka Server started' "${node_log[refused]}" && { why="Kafka started on a directory that kraftlog has open"; return 1; }
    wait_end refused || return 1
    [ "$before" = "$(log_and_vote)" ] || { why="Kafka wrote to a directory that kraftlog has open"; return 1; }
    release_directory || { why="our own close failed: $(tail -1 "$base/hold.out")"; where=$base/hold.out; return 1; }
    message=$(grep -m1 -oE 'Failed to acquire lock.*' "${node_log[refused]}" | sed "s#$base/##")
    said="Kafka refused to start: $message"
}

log_and_vote() { # prints a checksum of the files that must not change while kraftlog has them open
    cat "$base"/data/__cluster_metadata-0/*.log "$base"/data/__cluster_metadata-0/{quorum-state,leader-epoch-checkpoint} | cksum
}

directory_id() {
    sed -n 's/^directory\.id=//p' "$base/data/meta.properties"
}

our_write() { # TOPIC [--abort]: sets topic, snapshot, written_end, written_epoch
    local code out=$base/write-$1.json
    where=$base/write-$1.err
    # In a subshell, because a shell prints a message about an aborted program.
    (ulimit -c 0; "$interop_node" write "$base/data" --node 1 --directory "$(directory_id)" --topic "$@"; exit $?) >"$out" 2>"$where"
    code=$?
    local expected=0
    [ "${2:-}" != --abort ] || expected=134
    [ "$code" -eq "$expected" ] || { why="our write ended with status $code: $(tail -1 "$where")"; return 1; }
    topic=$(sed -n 's/.*"topicId":"\([^"]*\)".*/\1/p' "$out")
    written_end=$(sed -n 's/.*"endOffset":\([0-9]*\).*/\1/p' "$out")
    written_epoch=$(sed -n 's/.*"epochEntry":"\([^"]*\)".*/\1/p' "$out")
    snapshot=$(sed -n 's/.*"snapshot":"\([^"]*\)".*/\1/p' "$out")
    [ -n "$topic" ] && [ -n "$written_end" ] && [ -n "$written_epoch" ] && [ -n "$snapshot" ] && return 0
    why="unexpected output of our write: $(cat "$out")"
    return 1
}

# kraftlog leads an epoch, appends, writes a snapshot with the loader, and appends again. Kafka must start on that snapshot, and continue.
write_and_continue() {
    our_write ours || return 1

    # Kafka's classes must replay our snapshot and the log after it to the same image as the log alone.
    copy_metadata "$base/data" "$base/with"
    copy_metadata "$base/data" "$base/without"
    rm -f "$base/without/__cluster_metadata-0/$snapshot.checkpoint"
    [ -f "$base/with/__cluster_metadata-0/$snapshot.checkpoint" ] || { why="our snapshot $snapshot does not exist"; return 1; }
    driver image "$base/with" >"$base/with.image" 2>"$base/with.err" || { why="Kafka cannot replay our snapshot: $(tail -1 "$base/with.err")"; where=$base/with.err; return 1; }
    driver image "$base/without" >"$base/without.image" 2>"$base/without.err" || { why="Kafka cannot replay the log: $(tail -1 "$base/without.err")"; where=$base/without.err; return 1; }
    diff "$base/with.image" "$base/without.image" >"$base/image.diff" || { why="our snapshot differs from the state of the log: $(head -2 "$base/image.diff" | cut -c1-200 | tr '\n' ' ')"; where=$base/image.diff; return 1; }
    same_dump "$base/with" || return 1

    boot third || return 1
    kafka_loaded third || return 1
    ask third topic ours 2 topic ours-after 2 topic-config ours retention.ms 123456789 \
        topic first-0 5 topic second-0 5 create after-us 3 broker-config log.cleaner.threads 2 || return 1
    kafka_shows third ours || return 1
    no_faults third && stop_node third || return 1
    said="Kafka loaded our snapshot $snapshot, describes the topics that we wrote, and appended after our end offset $written_end"
}

kafka_loaded() { # NAME
    where=${node_log[$1]}
    grep -q "$snapshot" "$where" || { why="Kafka did not load our snapshot $snapshot"; return 1; }
}

kafka_shows() { # NAME TOPIC
    where=$base/$1.client
    grep -q "\"topic\":\"$2\",\"id\":\"$topic\"" "$where" || { why="Kafka does not show the id $topic that we gave to topic $2"; return 1; }
}

read_again() {
    copy_metadata "$base/data" "$base/again"
    same_dump "$base/again" && same_log "$base/again" || return 1
    local end
    end=$(sed -n 's/.*"endOffset":\([0-9]*\),.*/\1/p' "$base/again.load.json")
    [ "$end" -gt "$written_end" ] || { why="the log ends at offset $end, but we had written up to $written_end"; return 1; }
    case ",$(epochs_of "$base/again.load.json")" in
        *",$written_epoch,"*) ;;
        *) why="our epoch '$written_epoch' is missing in $(epochs_of "$base/again.load.json")"; return 1 ;;
    esac
    said="$lines of dump equal; open agrees: $found"
}

# Kafka must start with everything that kraftlog has acknowledged, although kraftlog did not close the log.
write_killed() { # Kafka has used the directory since our last open. Our program aborts, so preallocated space stays after the log.
    our_write killed --abort || return 1
    boot fourth || return 1
    kafka_loaded fourth || return 1
    ask fourth topic killed 2 topic killed-after 2 topic ours 2 topic after-us 3 create after-kill 1 || return 1
    kafka_shows fourth killed || return 1
    no_faults fourth && stop_node fourth || return 1
    copy_metadata "$base/data" "$base/last"
    same_dump "$base/last" && same_log "$base/last" || return 1
    said="Kafka has everything that we acknowledged before the kill, up to offset $written_end; $lines of dump equal; open agrees: $found"
}

combined_node_comes_late() { # kraftlog leads an epoch; Kafka appends to the same log; then kraftlog must not append again
    # A combined node of 4.4.0 opens the log, wins an election, and appends before its broker half asks for the lock.
    hold_directory "$base/late.out" write "$base/data" --node 1 --directory "$(directory_id)" --topic late --wait || return 1
    start_node late "$base/server.properties"
    wait_log late 'Failed to acquire lock on file .lock in|Kafka Server started' || return 1
    grep -q 'Kafka Server started' "${node_log[late]}" && { why="Kafka started on a directory that kraftlog has open"; return 1; }
    wait_end late || return 1
    # A leader appends a record when its epoch begins.
    grep -q 'Completed transition to Leader' "${node_log[late]}" || { why="Kafka was refused before it appended, so this case shows nothing"; return 1; }
    where=$base/late.out
    release_directory && { why="kraftlog appended to a log that another process had changed"; return 1; }
    grep -q 'another process has written to this file' "$where" || { why="our append failed for another reason: $(tail -1 "$where")"; return 1; }

    boot fifth || return 1
    ask fifth topic late 2 topic killed 2 create after-late 1 || return 1
    no_faults fifth && stop_node fifth || return 1
    copy_metadata "$base/data" "$base/late"
    same_dump "$base/late" && same_log "$base/late" || return 1
    said="kraftlog noticed the second writer and stopped; Kafka continued; open agrees: $found"
}
