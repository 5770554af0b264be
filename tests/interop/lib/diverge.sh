# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: a node of a quorum has records that the new leader does not have. In one case kraftlog truncates them, in the other
# one Kafka. Uses `format_nodes` and the variables of restore-cluster.sh.

third=   # the node that is off at the end of `we_truncate`

form_quorum() { # three controllers: node 1 has the process `first`, the others share `others`; node 1 leads
    local id initial='' election fetch
    cluster=$work/diverge endpoints=()
    mkdir -p "$cluster"
    for id in 1 2 3; do
        free_port || return 1
        endpoints[id]=127.0.0.1:$port
        initial=$initial${initial:+,}$id@127.0.0.1:$port:$("$kraftlog" random-uuid)
    done
    for id in 1 2 3; do
        # Node 1 asks for votes before the others do. After a restart, each node first waits for its old leader, and node 1 goes back to
        # that wait after each failed attempt. So the others must wait for longer than two such rounds.
        election=5000 fetch=15000
        [ $id != 1 ] || election=500 fetch=5000
        properties $id controller "CONTROLLER://${endpoints[id]}" "$(bootstrap_servers)" "$cluster/$id" \
            controller.quorum.election.timeout.ms=$election controller.quorum.fetch.timeout.ms=$fetch >"$cluster/$id.properties"
    done
    format_nodes 1 2 3 --initial-controllers "$initial" || return 1
    first_leads 2 3
}

first_leads() { # ID...: starts node 1, and these nodes as `others`, until node 1 leads
    local id configs=() attempt
    for id in "$@"; do configs+=("$cluster/$id.properties"); done
    start_node first "$cluster/1.properties"
    wait_log first 'Completed transition to (Prospective|Candidate)' || return 1
    for attempt in 1 2 3 4 5; do
        start_node others "${configs[@]}"
        wait_until first "a node becomes leader" has_leader || return 1
        ! grep -q 'Completed transition to Leader' "${node_log[first]}" || return 0
        # Without the records of this leader, node 1 could win no later election.
        wait_log others 'Activated periodic tasks' || return 1
        kill_node others
    done
    where=${node_log[first]} why="node 1 did not become leader in $attempt attempts"
    return 1
}

leader_of() { # ID: prints the leader that the stopped node followed, or was
    sed -n 's/.*"leaderId":\([0-9]*\).*/\1/p' "$cluster/$1/__cluster_metadata-0/quorum-state"
}

last_epoch() { # ID: prints the last epoch in the log of a node, which may run
    tail -1 "$cluster/$1/__cluster_metadata-0/leader-epoch-checkpoint" | cut -d' ' -f1
}

log_bytes() { # ID
    cat "$cluster/$1"/__cluster_metadata-0/*.log | wc -c
}

wait_until() { # NODE WHAT COMMAND...: waits for a condition while the node runs
    local end=$((SECONDS + step_seconds_max))
    until "${@:3}"; do
        where=${node_log[$1]}
        running "${node_pid[$1]}" || { why="node $1 ended before $2: $(last_error "$where")"; return 1; }
        [ "$SECONDS" -lt "$end" ] || { why="not in $step_seconds_max s: $2"; return 1; }
        sleep 0.2
    done
}

two_nodes() { # COMMAND ID OTHER: interop-node with the directories of two stopped nodes; sets result
    where=$cluster/$1-$2-$3.err
    result=$("$interop_node" "$1" "$cluster/$2" "$2" "$cluster/$3" "$3" 2>"$where") || { why="$1: $(tail -1 "$where")"; return 1; }
}

change_config() { # THREADS ID...: a client writes to these controllers, and reads it again
    local servers=
    for id in "${@:2}"; do servers=$servers${servers:+,}${endpoints[id]}; done
    client "$cluster/threads-$1.client" "controller:$servers" broker-config log.cleaner.threads "$1"
}

same_as_kafka() { # ID: dump and open agree with Kafka's classes
    copy_metadata "$cluster/$1" "$cluster/$1-copy" && same_dump "$cluster/$1-copy" && same_log "$cluster/$1-copy"
    local code=$?
    rm -rf "$cluster/$1-copy"
    return $code
}

has_leader() { grep -q 'Completed transition to Leader' "${node_log[first]}" "${node_log[others]}"; }
has_grown() { [ "$(log_bytes "$1")" -gt "$2" ]; } # ID BYTES
has_epoch() { [ "$(last_epoch "$1")" -ge "$2" ]; } # ID EPOCH

we_truncate() { # a Kafka leader has appended what nobody copied; kraftlog follows the new leader, then Kafka leads with this log
    form_quorum || return 1
    change_config 2 1 2 3 || return 1
    kill_node others
    # Without followers, the leader still appends its no-op records.
    wait_until first "the leader appends alone" has_grown 1 "$(log_bytes 1)" || return 1
    kill_node first

    start_node others "$cluster/2.properties" "$cluster/3.properties"
    wait_log others 'Activated periodic tasks' || return 1
    change_config 3 2 3 && no_faults others || return 1
    kill_node others
    local result leader partner
    leader=$(leader_of 2) partner=$((5 - leader))
    two_nodes follow 1 "$leader" || return 1
    case $result in *'"truncatedTo":null'*) why="the log of node 1 did not diverge: $result" where=$cluster/1; return 1 ;; esac
    same_as_kafka 1 || return 1

    # Node 1 leads again, now with the log that we truncated and continued.
    first_leads $partner || return 1
    wait_log first 'Activated periodic tasks' || return 1
    change_config 4 1 $partner && no_faults first && no_faults others || return 1
    kill_node first
    kill_node others
    third=$leader
    said="Kafka leads with the log that kraftlog truncated and continued: $result; open agrees: $found"
}

kafka_truncates() { # kraftlog has appended what nobody copied; the node joins a Kafka quorum, and kraftlog opens the result
    [ -n "$third" ] || we_truncate || return 1
    local result ours epoch
    two_nodes follow "$third" 1 && two_nodes diverge "$third" 1 || return 1
    ours=$result
    first_leads $((5 - third)) || return 1
    wait_log first 'Activated periodic tasks' || return 1
    change_config 5 1 $((5 - third)) || return 1
    epoch=$(last_epoch 1)
    start_node third "$cluster/$third.properties"
    wait_log third 'Truncated to offset' || return 1
    wait_until third "the node copies epoch $epoch" has_epoch "$third" "$epoch" || return 1
    no_faults third && no_faults first || return 1
    kill_node third
    kill_node first
    kill_node others

    same_as_kafka "$third" || return 1
    two_nodes follow "$third" 1 || return 1
    case $result in *'"truncatedTo":null'*) ;; *) why="after Kafka's truncation, the log still diverged: $result" where=$cluster/$third; return 1 ;; esac
    said="Kafka truncated what kraftlog had written alone ($ours); open agrees: $found"
}
