# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: nodes that were never formatted start with kraftlog, learn their cluster id, and continue as real Kafkas.

# Both nodes ask a live controller for the cluster id, with DescribeCluster. The broker must then register and take records.
join_cluster() { # a broker with two log directories, and a controller that is no voter
    local dir=$work/join c b o id
    mkdir -p "$dir"
    free_port && c=$port && free_port && b=$port && free_port && o=$port || return 1
    properties 1 controller "CONTROLLER://127.0.0.1:$c" "bootstrap:127.0.0.1:$c" "$dir/1" >"$dir/1.properties"
    properties 2 controller "CONTROLLER://127.0.0.1:$o" "bootstrap:127.0.0.1:$c" "$dir/2" >"$dir/2.properties"
    properties 5 broker "PLAINTEXT://127.0.0.1:$b" "bootstrap:127.0.0.1:$c" "$dir/5-a,$dir/5-b" >"$dir/5.properties"
    our_format "$dir/1.properties" --standalone || return 1
    start_node join-1 "$dir/1.properties"
    wait_active join-1 || return 1

    for id in 2 5; do
        "$kraftlog" check-start -c "$dir/$id.properties" >"$dir/$id.check" 2>&1 ||
            { where=$dir/$id.check why="check-start of node $id failed: $(head -1 "$where")"; return 1; }
        "$interop_node" join "$dir/$id.properties" "127.0.0.1:$c" >"$dir/$id.join" 2>&1 ||
            { where=$dir/$id.join why="node $id did not join: $(tail -1 "$where")"; return 1; }
        grep -q "\"clusterId\":\"$cluster_id\".*\"knownBefore\":null" "$dir/$id.join" ||
            { where=$dir/$id.join why="node $id learned another cluster id: $(tail -1 "$where")"; return 1; }
    done

    start_node join-2 "$dir/2.properties"
    start_node join-5 "$dir/5.properties"
    wait_started join-2 && wait_started join-5 || return 1
    client "$dir/client.out" "127.0.0.1:$b" voters 1 create joined 2 produce joined joined 5 records joined joined 5 || return 1
    for id in 1 2 5; do no_faults join-$id || return 1; done
    stop_node join-5 && stop_node join-2 && stop_node join-1 || return 1
    said="a broker and an observer controller learned the cluster id from a live controller; Kafka started on their directories, and the broker registered and took records"
}
