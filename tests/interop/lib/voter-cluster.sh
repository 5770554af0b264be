# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: a static quorum of the JVMs 1 and 2 and of our voter, a broker, and a client that creates topics.

ours=3

build_voter() { # sets voter
    voter=${VOTER_BIN:-}
    [ -z "$voter" ] || return 0

    (cd "$root" && cargo build --locked --release -p kraftlog-voter >&2) || exit 1
    voter=$(cd "$root" && realpath "${CARGO_TARGET_DIR:-target}/release/kraftlog-voter")
}

with_ring() { # FUNCTION: the voter starts its runtime before it reads its file
    missing=$("$voter" "$work/no-file" 2>&1 | grep 'io_uring is not available')
    [ -z "$missing" ] && "$1"
}

configure_cluster() { # [LINE]...: sets cluster to its folder
    local id role listener
    cluster=$work/$case_name starts=0
    mkdir -p "$cluster"
    choose_addresses || return 1

    for id in 1 2 "$ours" "$broker"; do
        role=controller listener=CONTROLLER
        [ "$id" != "$broker" ] || role=broker listener=PLAINTEXT

        properties "$id" $role "$listener://${address[$id]}" "$static_voters" "$cluster/$id" \
            metadata.log.max.record.bytes.between.snapshots=4000 \
            controller.quorum.election.timeout.ms=1500 controller.quorum.fetch.timeout.ms=4000 controller.quorum.request.timeout.ms=3000 \
            auto.create.topics.enable=false "$@" >"$cluster/$id.properties"
    done
}

choose_addresses() { # sets address and static_voters
    local id
    for id in 1 2 3 "$broker"; do
        free_port || return 1
        address["$id"]=127.0.0.1:$port
    done
    static_voters=1@${address[1]},2@${address[2]},3@${address[3]}
}

format_nodes() { # ID...
    local id
    for id in "$@"; do our_format "$cluster/$id.properties" || return 1; done
}

new_output() { # ID kafka|voter: the output of each start stays in a file start-NUMBER-ID-KIND.log
    starts=$((starts + 1))
    ln -sf "start-$starts-$1-$2.log" "$cluster/$1.log"
}

start_jvm() { # ID
    new_output "$1" kafka
    start_node "$1" "$cluster/$1.properties"
}

start_program() { # ID COMMAND...
    node_log["$1"]=$cluster/$1.log
    : >"$cluster/$1.log"

    "${@:2}" >"$cluster/$1.log" 2>&1 </dev/null &
    node_pid["$1"]=$!
}

start_voter() { # [OPTION]...
    new_output "$ours" voter
    start_program "$ours" "$voter" "$cluster/$ours.properties" --topics 2 "$@"
}

start_without_voter() { # the JVMs and the client; each cleaning keeps only the newest of many segments
    configure_cluster metadata.log.segment.ms=5000 metadata.max.retention.bytes=1 || return 1
    format_nodes 1 2 "$ours" "$broker" || return 1
    start_jvm 1
    start_jvm 2
    wait_started 1 && wait_started 2 || return 1

    start_jvm "$broker"
    wait_started "$broker" || return 1
    start_program workload become_driver client "${address[$broker]}" create-until "$cluster/stop"
}

created() { sed -n 's/^created //p' "$cluster/workload.log"; } # by the client

appended() { sed -n 's/^committed topic //p' "$cluster"/start-*-voter.log; } # by our voter

has_created() { [ "$(created | wc -l)" -ge "$1" ]; } # COUNT

wait_for_topics() { # COUNT: sets leader and follower to the two JVMs
    wait_for "$1 more topics" has_created $(($(created | wc -l) + $1)) && wait_for "a JVM as the leader" jvm_leads
}

jvm_leads() { find_leader && [ "$leader" != "$ours" ] && follower=$((3 - leader)); }

our_epochs() { sed -n 's/^leads epoch //p' "$cluster"/start-*-voter.log | sort -u; }

wait_until_followed() { # until a JVM leads, and the three other nodes have its records
    client "$cluster/stable.log" "${address[$broker]}" stable-leader 4 && all_are_running
}

stop_and_verify() { # stops all nodes in order
    local id
    all_are_running && has_no 'Encountered .* fault|panicked' "$cluster"/start-*.log || return 1
    # A leader that stops waits for its successor, so the JVMs stop together.
    stop_node "$broker" && stop_node "$ours" || return 1
    signal_node 2 TERM
    stop_node 1 && stop_node 2 || return 1

    where=$cluster/verify.log why="verify does not call the directories sound"
    "$kraftlog" verify --deep "$cluster"/[1-3] "$cluster/$broker" >"$where" 2>&1 && grep -qx 'Verdict: sound' "$where"
}

stop_and_compare() { # each node must have each acknowledged topic
    local id
    stop_workload && wait_until_followed && stop_and_verify || return 1

    { created && appended; } >"$cluster/acknowledged"
    for id in 1 2 "$ours" "$broker"; do has_all_topics "$id" || return 1; done
}
