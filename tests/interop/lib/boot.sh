# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: starts real nodes on directories that kraftlog formatted. Each must become active, and accept writes of a client.

# What a client must see after a format with `with_users`.
has_users=(feature transaction.version 1 scram alice SCRAM-SHA-256 4096 scram bob SCRAM-SHA-512 8192)

our_format() { # PROPERTIES ARGUMENT...
    "$kraftlog" format -c "$1" -t "$cluster_id" "${@:2}" >"$1.format.out" 2>"$1.format.err" && return 0
    why="kraftlog format failed: $(head -3 "$1.format.err" | tr '\n' ' ')"
    where=$1.format.err
    return 1
}

activation() { # NAME: what the node logged when its controller became active
    grep -oE 'Performing controller activation\..*' "${node_log[$1]}" | tail -1 | sed 's/ from bootstrap source.*//; s/ from the .*//; s/ (org.apache.*//; s/Performing controller activation. //'
}

boot_standalone() { # one controller, dynamic quorum
    local dir=$work/boot-standalone p
    mkdir -p "$dir"
    free_port && p=$port || return 1
    properties 1 controller "CONTROLLER://127.0.0.1:$p" "bootstrap:127.0.0.1:$p" "$dir/data" >"$dir/server.properties"
    our_format "$dir/server.properties" --standalone || return 1
    start_node standalone "$dir/server.properties"
    wait_active standalone || return 1
    client "$dir/client.out" "controller:127.0.0.1:$p" voters 1 broker-config log.cleaner.threads 3 feature metadata.version 33 || return 1
    no_faults standalone && stop_node standalone || return 1
    said="controller active, config written and read; $(activation standalone)"
}

boot_front_page() { # the directory that the leader example of the crate leaves
    local dir=$work/boot-front-page c b
    mkdir -p "$dir"
    free_port && c=$port && free_port && b=$port || return 1
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$b,CONTROLLER://127.0.0.1:$c" "bootstrap:127.0.0.1:$c" "$dir/data" >"$dir/server.properties"
    where=$dir/example.out
    (cd "$root" && cargo run --locked --quiet --example leader -- "$dir/server.properties") >"$where" 2>&1 ||
        { why="the example failed: $(tail -1 "$where")"; return 1; }
    start_node front-page "$dir/server.properties"
    wait_active front-page && wait_log front-page 'handleLoadSnapshot\(0*[1-9][0-9]*-0*1\)' || return 1
    client "$dir/client.out" "127.0.0.1:$b" topic orders 0 topic payments 0 create interop 1 || return 1
    no_faults front-page || return 1
    kill_node front-page
    said="Kafka loaded the snapshot of the example and has its topics; topic created by a client"
}

boot_static() { # kraft.version 0 and the oldest metadata.version on which 4.x starts; below 3.7 only brokers answer clients
    local dir=$work/boot-static c b
    mkdir -p "$dir"
    free_port && c=$port && free_port && b=$port || return 1
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$b,CONTROLLER://127.0.0.1:$c" "1@127.0.0.1:$c" "$dir/data" >"$dir/server.properties"
    our_format "$dir/server.properties" --release-version 3.3 || return 1
    start_node static "$dir/server.properties"
    wait_active static || return 1
    client "$dir/client.out" "127.0.0.1:$b" voters 1 create interop 2 feature metadata.version 7 || return 1
    no_faults static && stop_node static || return 1
    said="active at metadata.version 7, topic created by a client; $(activation static)"
}

boot_combined() { # two log directories, features, SCRAM, and a first format that was killed after it completed one directory
    local dir=$work/boot-combined c b
    mkdir -p "$dir"
    free_port && c=$port && free_port && b=$port || return 1
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$b,CONTROLLER://127.0.0.1:$c" "bootstrap:127.0.0.1:$c" "$dir/data-a,$dir/data-b" >"$dir/server.properties"
    local arguments=(--standalone --feature group.version=1 "${with_users[@]}")
    ! command -v strace >/dev/null || killed_format rename 2 "$dir/server.properties" "${arguments[@]}" || { why="the first format was not killed"; return 1; }
    our_format "$dir/server.properties" "${arguments[@]}" || return 1
    start_node combined "$dir/server.properties"
    wait_active combined || return 1
    client "$dir/client.out" "127.0.0.1:$b" create interop 4 feature metadata.version 33 "${has_users[@]}" broker-config log.cleaner.threads 2 || return 1
    no_faults combined && stop_node combined || return 1
    said="topic created by a client, features and SCRAM credentials as formatted; $(activation combined)"
}

boot_quorum() { # three initial controllers, a controller without initial controllers, a broker with two log directories
    local dir=$work/boot-quorum id ids=(0) servers initial='' b
    mkdir -p "$dir"
    for id in 1 2 3 4; do free_port && ids[id]=$port || return 1; done
    free_port && b=$port || return 1
    servers=127.0.0.1:${ids[1]},127.0.0.1:${ids[2]},127.0.0.1:${ids[3]}
    for id in 1 2 3; do initial=$initial${initial:+,}$id@127.0.0.1:${ids[id]}:$("$kraftlog" random-uuid); done
    for id in 1 2 3 4; do
        properties $id controller "CONTROLLER://127.0.0.1:${ids[id]}" "bootstrap:$servers" "$dir/$id" >"$dir/$id.properties"
    done
    properties 5 broker "PLAINTEXT://127.0.0.1:$b" "bootstrap:$servers" "$dir/5-a,$dir/5-b" >"$dir/5.properties"
    for id in 1 2 3; do our_format "$dir/$id.properties" --initial-controllers "$initial" "${with_users[@]}" || return 1; done
    our_format "$dir/4.properties" --no-initial-controllers "${with_users[@]}" || return 1
    our_format "$dir/5.properties" "${with_users[@]}" || return 1
    for id in 1 2 3 4; do start_node quorum-$id "$dir/$id.properties"; done
    for id in 1 2 3 4; do wait_started quorum-$id || return 1; done
    # A broker that starts during an election can send its registration to the old leader forever ("Unable to register the
    # broker because the RPC got timed out before it could be sent").
    client "$dir/leader.out" "controller:$servers" stable-leader 4 || return 1
    start_node quorum-5 "$dir/5.properties"
    wait_started quorum-5 || return 1
    client "$dir/client.out" "127.0.0.1:$b" voters 1,2,3 create interop 3 "${has_users[@]}" || return 1
    for id in 1 2 3 4 5; do no_faults quorum-$id || return 1; done
    stop_node quorum-5 || return 1
    for id in 1 2 3 4; do signal_node quorum-$id TERM; done
    for id in 1 2 3 4; do stop_node quorum-$id || return 1; done
    said="three voters elected a leader, an observer controller and a broker with two log directories joined, topic created by a client, features and SCRAM credentials as formatted"
}

boot_separate_broker() { # a controller and a separate broker of an older release, which know only their own layout
    local dir=$work/separate-broker c b
    mkdir -p "$dir"
    free_port && c=$port && free_port && b=$port || return 1
    properties 1 controller "CONTROLLER://127.0.0.1:$c" "bootstrap:127.0.0.1:$c" "$dir/1" >"$dir/1.properties"
    properties 2 broker "PLAINTEXT://127.0.0.1:$b" "bootstrap:127.0.0.1:$c" "$dir/2" >"$dir/2.properties"
    our_format "$dir/1.properties" --release-version "$line" --standalone "${with_users[@]}" || return 1
    our_format "$dir/2.properties" --release-version "$line" || return 1
    start_node separate-1 "$dir/1.properties"
    wait_active separate-1 || return 1
    start_node separate-2 "$dir/2.properties"
    wait_started separate-2 || return 1
    client "$dir/client.out" "127.0.0.1:$b" create interop 3 "${has_users[@]}" || return 1
    no_faults separate-1 && no_faults separate-2 && stop_node separate-2 && stop_node separate-1 || return 1
    said="the broker joined, topic created by a client, features and SCRAM credentials as formatted; $(activation separate-1)"
}
