# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: the first records of a cluster. Kafka and kraftlog each lead a new cluster on directories that were formatted with the
# same arguments, and must write the same records. Then Kafka continues with the logs that kraftlog began.

bootstrap_places=( # by node id: which files have the bootstrap records (KIP-1170)
    [1]="only bootstrap.checkpoint"
    [2]="bootstrap.checkpoint, and a zero checkpoint with voters"
    [3]="only the zero checkpoint"
    [4]="the zero checkpoint, and other records in bootstrap.checkpoint"
    [5]="no file"
)

# The first leader finds its records in the zero checkpoint, in bootstrap.checkpoint, in both, or in neither (KIP-1170).
bootstrap_files() {
    local dir=$work/bootstrap id configs=()
    mkdir -p "$dir"
    # Kafka begins the logs of the nodes 1 to 5, kraftlog those of the nodes 11 to 15.
    for id in 1 2 3 4 5 11 12 13 14 15; do
        formatted_for_place "$dir" $id || return 1
        configs+=("$dir/$id.properties")
    done
    for id in 11 12 13 14 15; do begin_log "$dir" $id || return 1; done
    start_node bootstrap "${configs[@]}"
    wait_committed bootstrap 10 || return 1
    no_faults bootstrap || return 1
    kill_node bootstrap
    for id in 1 2 3 4 5; do same_begin "$dir" $id $((id + 10)) || { why="${bootstrap_places[id]}: $why"; return 1; }; done
    said="Kafka and kraftlog write the same records in each of ${#bootstrap_places[@]} cases, and Kafka continues with both logs"
}

formatted_for_place() { # DIR ID: the last digit of the id is the case
    local data=$1/$2 config=$1/$2.properties voters
    free_port || return 1
    case $2 in
        *[24]) voters=bootstrap:127.0.0.1:$port ;;
        *) voters=$2@127.0.0.1:$port ;;
    esac
    properties "$2" controller "CONTROLLER://127.0.0.1:$port" "$voters" "$data" >"$config"
    case $2 in
        *1) our_format "$config" --layout 4.3 "${with_users[@]}" ;;
        *2) our_format "$config" --release-version 4.2 --standalone "${with_users[@]}" ;;
        *3) our_format "$config" "${with_users[@]}" ;;
        *4) our_format "$config" --standalone --add-scram "$scram_bob" && cp "$1/${2%4}1/bootstrap.checkpoint" "$data/" ;;
        *5) our_format "$config" && rm -f "$data"/__cluster_metadata-0/*.checkpoint ;;
    esac
}

begin_log() { # DIR ID: kraftlog leads the first epoch of the cluster
    where=$1/$2.err
    "$interop_node" activate "$1/$2.properties" >"$1/$2.begin" 2>"$where" || { why="kraftlog did not begin the log of node $2: $(tail -1 "$where")"; return 1; }
}

wait_committed() { # NAME COUNT: waits until this many nodes have seen the features of their cluster, which are committed
    wait_log "$1" 'Loaded new metadata FinalizedFeatures' "$2"
}

same_begin() { # DIR KAFKA OURS [sort]: compares what the two first leaders logged and wrote; with `sort`, the records may have any order
    local kafka ours
    kafka=$(grep -oE "id=$2\] Performing controller activation\. .*" "$1/bootstrap.log" | sed -E "s/^[^ ]* //; s/ \(org\.apache.*//; s#$1/$2/#$1/#")
    ours=$(sed "s/.*\"message\":\"//; s/\"}$//; s#$1/$3/#$1/#" "$1/$3.begin")
    where=$1/$3.begin
    [ "$kafka" = "$ours" ] || { why="Kafka says '$kafka', kraftlog '$ours'"; return 1; }
    first_records "$1/$2" && first_records "$1/$3" || return 1
    diff <("${4:-cat}" "$1/$2.records") <("${4:-cat}" "$1/$3.records") >"$1/$3.diff" || { where=$1/$3.diff why="the records differ: $(sed -n 2p "$1/$3.diff" | cut -c1-200)"; return 1; }
}

first_records() { # DIR: writes the records of the first transaction to DIR.records
    where=$1.records
    "$kraftlog" dump --output json "$1"/__cluster_metadata-0/*.log 2>"$1.dump.err" |
        sed -nE '/BEGIN_TRANSACTION_RECORD/,/END_TRANSACTION_RECORD/{ /"kind":"record"/s/"offset":[0-9]+,"epoch":[0-9]+,"timestamp":[0-9]+,//p }' >"$where"
    [ -s "$where" ] || { why="no transaction in the log: $(tail -1 "$1.dump.err")"; return 1; }
}

bootstrap_many_users() { # more than one batch can have
    local dir=$work/many-users long c b id
    mkdir -p "$dir"
    long=$(printf '%0640d' 0)
    users "$long" 12000 >"$dir/long"
    # With Kafka's own records, the transaction has 10,001 records, one more than Kafka writes at once.
    users short 9992 >"$dir/short"
    free_port && c=$port && free_port && b=$port || return 1
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$b,CONTROLLER://127.0.0.1:$c" "bootstrap:127.0.0.1:$c" "$dir/1" >"$dir/1.properties"
    for id in 2 3; do
        free_port || return 1
        properties $id controller "CONTROLLER://127.0.0.1:$port" "bootstrap:127.0.0.1:$port" "$dir/$id" >"$dir/$id.properties"
    done
    for id in 1 2; do our_format "$dir/$id.properties" --standalone "@$dir/long" || return 1; done
    our_format "$dir/3.properties" --standalone "@$dir/short" || return 1
    begin_log "$dir" 2 || return 1
    start_node bootstrap "$dir/1.properties" "$dir/2.properties" "$dir/3.properties"
    wait_committed bootstrap 3 || return 1
    client "$dir/client.out" "127.0.0.1:$b" scram "user-00001-$long" SCRAM-SHA-256 4096 scram "user-12000-$long" SCRAM-SHA-256 4096 create interop 1 || return 1
    no_faults bootstrap || return 1
    kill_node bootstrap
    # If there are several batches, kraftlog writes the metadata.version after the config record that each controller adds.
    same_begin "$dir" 1 2 sort && first_records "$dir/3" || return 1
    said="Kafka committed 12,000 users in a log of $(wc -c <"$dir/1/__cluster_metadata-0/00000000000000000000.log") bytes, and kraftlog writes the same records; Kafka also committed a transaction of $(wc -l <"$dir/3.records") records"
}

users() { # SUFFIX COUNT: prints the options for SCRAM users, each with a password that is already salted
    seq -f "--add-scram=SCRAM-SHA-256=[name=user-%05.0f-$1,salt=MTIzNDU2Nzg5MDEyMzQ1Ng==,saltedpassword=mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=,iterations=4096]" "$2"
}
