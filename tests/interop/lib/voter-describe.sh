# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: kafka-metadata-quorum.sh describes a quorum that our voter leads. Then Kafka leads, and
# must pass the same checks.

no_directory=AAAAAAAAAAAAAAAAAAAAAA
silence_ms_min=5000

voter_describes() {
    local id
    configure_cluster controller.quorum.fetch.timeout.ms=15000 \
        metadata.log.max.record.bytes.between.snapshots=20000000 || return 1
    format_nodes 1 2 "$ours" "$broker" || return 1

    # With this timeout, a JVM begins no election before it has had a leader.
    start_voter --clients 1 --lead-seconds $((10 * step_seconds_max))
    for id in 1 2; do
        echo controller.quorum.election.timeout.ms=60000 >>"$cluster/$id.properties"
        start_jvm "$id"
    done
    wait_log "$ours" '^is active' || return 1

    leader=$ours
    start_jvm "$broker"
    describe_and_kill 2 || return 1
    said="while our voter led, Kafka's tool showed all nodes, and then a killed voter $stopped; "

    start_jvm 2
    wait_started 2 && stop_node "$ours" && wait_for "a JVM as the leader" jvm_leads || return 1
    # Kafka names only a registered leader, and the tool would wait a minute for one.
    wait_log "$leader" 'Our registration has been persisted' || return 1
    wait_for "a voter without a fetch" shows_no_fetch "$ours" || return 1

    start_voter
    describe_and_kill "$ours" || return 1
    said+="while Kafka led, $stopped"

    start_voter
    wait_started "$broker" && wait_until_followed && stop_and_verify
}

describe_and_kill() { # ID: sets stopped
    wait_for "all nodes in the description" shows_all_nodes || return 1
    kill_node "$1"
    wait_for "the lag of node $1" shows_stopped "$1"
}

controller_tool() { # CLASS ID ARGUMENT...: sets where to its output; tools.log keeps all of them
    where=$cluster/tool.log
    java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classpath" \
        "org.apache.kafka.tools.$1" --bootstrap-controller "${address[$2]}" "${@:3}" 2>&1 |
        tee -a "$cluster/tools.log" >"$where"
}

# The columns: NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status
describe_replication() { controller_tool MetadataQuorumCommand "$1" describe --replication; } # ID

stored_directory_id() { sed -n 's/^directory\.id=//p' "$cluster/$1/meta.properties"; } # ID

shows_all_nodes() { # our voter names the leader, and each node has caught up at some time
    local id shown expected=
    for id in 1 2 "$ours"; do expected+="$id $no_directory Follower,"; done
    expected=${expected/$leader $no_directory Follower/$leader $no_directory Leader}
    expected+="$broker $(stored_directory_id "$broker") Observer"

    describe_replication "$ours" || return 1
    shown=$(awk '/^[0-9]/ && $3 > 0 && $6 > 0 { print $1, $2, $7 }' "$where" | sort | paste -sd,)
    [ "$shown" = "$expected" ]
}

shows_stopped() { # ID: only this node is silent, and it lags
    describe_replication "$leader" || return 1

    stopped=$(awk -v id="$1" -v limit=$silence_ms_min '
        $7 == "Leader" { now = $5 }
        $7 == "Follower" && now - $5 > limit { silent++; node = $1; lag = $4; fetched = $5 }
        END {
            if (silent != 1 || node != id || lag <= 0 || fetched <= 0) exit 1
            printf "with a lag of %d and a last fetch %d ms ago", lag, now - fetched
        }' "$where")
}

shows_no_fetch() { # ID
    describe_replication "$leader" || return 1
    [ "$(awk -v id="$1" '$1 == id { print $3, $5, $6 }' "$where")" = "-1 -1 -1" ]
}
