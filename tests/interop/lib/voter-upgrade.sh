# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../voter.
# Sourced by ../voter: three members of the engine make their static quorum dynamic, and add a fourth voter.
# Then Kafka runs on the four directories.

# The members run in interop-node, without the example. Their batch of the upgrade must be like Kafka's. Kafka must then name
# kraft.version 1, and the same ids, directories, and endpoints.
members_upgrade() {
    local id expected
    cluster=$work/$case_name
    mkdir -p "$cluster"
    choose_addresses && free_port || return 1
    address[4]=127.0.0.1:$port
    local servers=bootstrap:${address[1]},${address[2]},${address[3]}

    for id in 1 2 3; do configure_controller "$id" "$static_voters"; done
    configure_controller 4 "$servers"
    format_nodes 1 2 3 && our_format "$cluster/4.properties" --no-initial-controllers || return 1
    expected=$(for id in 1 2 3 4; do voter_entry "$id"; done)

    where=$cluster/members.log why="the members have not added the voter"
    timeout "$step_seconds_max" "$interop_node" grow "$cluster"/[1-4].properties >"$where" 2>&1 || return 1
    [ "$(tail -1 "$where" | tr -d '[]"' | tr , '\n' | sort)" = "$expected" ] || return 1

    for id in 1 2 3; do configure_controller "$id" "$servers"; done
    kafka_names_voters "$expected" && has_upgrade_as_kafka || return 1

    where=$cluster/verify.log why="verify does not call the directories sound"
    "$kraftlog" verify --deep "$cluster"/[1-4] >"$where" 2>&1 || return 1
    grep -qx 'Verdict: sound' "$where" || return 1

    said="three members upgraded their quorum with a batch like Kafka's, and added a fourth; "
    said+="Kafka names kraft.version 1 and the same voters: $(paste -sd, <<<"$expected" | sed 's/,/, /g')"
}

voter_entry() { echo "$1 $(stored_directory_id "$1") CONTROLLER://${address[$1]}"; } # ID

configure_controller() { # ID VOTERS
    properties "$1" controller "CONTROLLER://${address[$1]}" "$2" "$cluster/$1" >"$cluster/$1.properties"
}

kafka_names_voters() { # EXPECTED
    local id named
    for id in 1 2 3 4; do start_node "$id" "$cluster/$id.properties"; done
    for id in 1 2 3 4; do wait_started "$id" || return 1; done

    wait_for "the status" controller_tool MetadataQuorumCommand 4 describe --status || return 1
    named=$(grep '^CurrentVoters:' "$where" | grep -oE '\{[^}]*\}' | sed -E 's/"\w+": //g' | tr -d '{}[]",')
    why="Kafka names other voters than: $1"
    [ "$(sort <<<"$named")" = "$1" ] || return 1

    wait_for "the features" controller_tool FeatureCommand 4 describe || return 1
    why="Kafka does not name kraft.version 1"
    grep -qE 'Feature: kraft\.version\s.*FinalizedVersionLevel: 1\s' "$where" || return 1

    # A leader that stops waits for its successor, so the JVMs stop together.
    for id in 1 2 3 4; do no_faults "$id" && signal_node "$id" TERM || return 1; done
    for id in 1 2 3 4; do stop_node "$id" || return 1; done
}

has_upgrade_as_kafka() {
    local fixture=$root/tests/fixtures/lived-4.4.0-upgraded/n1-stopped.expected.jsonl.gz
    where=$cluster/dump.jsonl why="Kafka's classes cannot read the log"
    driver dump "$cluster"/1/__cluster_metadata-0/*.log >"$where" || return 1

    # Kafka would correct wrong endpoints or versions of a voter with a third record.
    why="the log does not have exactly our two voter sets"
    [ "$(grep -c '"type":"KRAFT_VOTERS"' "$where")" -eq 2 ] || return 1

    why="the batch of the upgrade differs from that in $fixture"
    [ "$(upgrade_batch <"$where")" = "$(gzip -dc "$fixture" | upgrade_batch)" ]
}

upgrade_batch() { # of a dump, without what depends on the cluster; equal voters are printed once
    local varying='offset|(base|last)Offset|epoch|position|size|valueSize|crc|\w*[tT]imestamp|voter\w*Id|port'
    grep -m1 -B1 -A1 '"type":"KRAFT_VERSION"' |
        sed -E "s/\"($varying)\":[^,}]*/\\1/g" |
        sed -E 's/,?(\{voterId[^]]*\][^}]*\}\})/\n\1\n/g' | grep . | uniq
}
