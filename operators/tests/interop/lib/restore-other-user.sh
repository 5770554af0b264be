# Sourced by ../restore: kraftlog and Kafka run as two ordinary users of one group, with the umask 002.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

as_operator() { # ARGUMENT...: runs kraftlog as a user who cannot give files to the user of Kafka
    where=$dir/kraftlog.out
    (umask 002 && exec setpriv --reuid 65533 --regid 65534 --clear-groups "$kraftlog" "$@") >"$where" 2>&1 && return 0
    why="kraftlog $1 failed: $(tail -1 "$where")"
    return 1
}

runs_as_other_user() { # NAME: Kafka starts on the directory, and has the user from the format
    local open
    open=$(find "$dir/data" -type f -perm -o=r -exec grep -la alice {} +)
    [ -z "$open" ] || { why="each user can read the credentials in $open"; return 1; }

    start_node "$1" "$dir/server.properties"
    wait_active "$1" && client "$dir/client.out" "127.0.0.1:$b" create "$1" 1 scram alice SCRAM-SHA-256 4096 && no_faults "$1" && stop_node "$1"
}

other_user() { # Kafka starts on what `format` wrote, in both layouts, and then on what `restore` wrote
    local node_prefix=(setpriv --reuid 65534 --regid 65534 --clear-groups) dir=$work/other-user c b layout
    chmod 755 "$work"
    if [ "$UID" -ne 0 ] || ! "${node_prefix[@]}" test -r "$work/server.log4j.properties" -a -x "$kraftlog" 2>/dev/null; then
        missing="it needs root, setpriv, and a checkout that other users can read"
        return 1
    fi

    install -d -m 775 -g 65534 "$dir" && free_port && c=$port && free_port && b=$port || return 1
    properties 1 broker,controller "PLAINTEXT://127.0.0.1:$b,CONTROLLER://127.0.0.1:$c" "bootstrap:127.0.0.1:$c" "$dir/data" >"$dir/server.properties"

    for layout in 4.3 4.4; do
        rm -rf "$dir/data"
        as_operator format -c "$dir/server.properties" -t "$cluster_id" --standalone --layout $layout \
            --add-scram 'SCRAM-SHA-256=[name=alice,password=secret]' && runs_as_other_user "formatted-$layout" || return 1
    done

    # Only Kafka's user can read the snapshots that Kafka writes.
    cp -a "$dir/data" "$dir/copy" && chown -R 65533 "$dir/copy" && rm -r "$dir/data" || return 1
    as_operator restore -c "$dir/server.properties" --from "$dir/copy" --yes && runs_as_other_user restored || return 1
    said="Kafka started on the files of another user of its group, after a format and after a restore"
}
