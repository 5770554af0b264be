# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: Kafka starts on a directory of which every byte was written through io_uring.

boot_after_ring() {
    local -x KRAFTLOG_IO=uring
    local base=$work/ring long controller_port broker_port bytes
    mkdir -p "$base/probe"
    "$interop_node" open "$base/probe" >"$base/probe.out" 2>&1
    missing=$(grep -m1 'io_uring is not available' "$base/probe.out") && return 1
    long=$(printf '%0640d' 0)
    users "$long" 12000 >"$base/users"
    free_port && controller_port=$port && free_port && broker_port=$port || return 1
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$broker_port,CONTROLLER://127.0.0.1:$controller_port" \
        "bootstrap:127.0.0.1:$controller_port" "$base/data" >"$base/server.properties"
    our_format "$base/server.properties" --standalone "@$base/users" && begin_log "$base" server || return 1
    bytes=$(wc -c <"$base/data/__cluster_metadata-0/00000000000000000000.log")
    [ "$bytes" -gt $((8 << 20)) ] || { why="the bootstrap records have only $bytes bytes"; return 1; }
    our_write ring && boot ring && kafka_loaded ring || return 1
    ask ring scram "user-00001-$long" SCRAM-SHA-256 4096 scram "user-12000-$long" SCRAM-SHA-256 4096 \
        topic ring 2 topic ring-after 2 create after-us 1 || return 1
    no_faults ring || return 1
    kill_node ring
    said="Kafka loaded our snapshot $snapshot after $bytes bytes of bootstrap records, and has our users and topics"
}
