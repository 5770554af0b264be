# Sourced by ../observe: an observer finds a controller by its host name, and checks that name in the certificate.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

# To test the static program, name it in KRAFTLOG_BIN.
follow_by_name() {
    local tls_port keys=$work/name-keys secret=secret-of-a-test
    command -v openssl >/dev/null || { missing="no openssl"; return 1; }
    with_keys_log make_authority DNS:localhost,DNS:several.test && free_port && tls_port=$port || return 1
    configure_standalone by-name controller ",TLS://127.0.0.1:$tls_port" controller.listener.names=CONTROLLER,TLS \
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,TLS:SSL "ssl.keystore.location=$keys/server.p12" "ssl.keystore.password=$secret" || return 1
    echo "advertised.listeners=CONTROLLER://${endpoints[1]},TLS://localhost:$tls_port" >>"$cluster/1.properties"
    format_node 1 --standalone || return 1
    start_node named "$cluster/1.properties"
    wait_active named || return 1

    printf '%s\n' security.protocol=SSL "ssl.truststore.location=$keys/ca.pem" ssl.truststore.type=PEM >"$cluster/client.properties"
    local tls=(--command-config "$cluster/client.properties" --bootstrap-controller)
    start_observer localhost "${tls[@]}" "localhost:$tls_port"
    wait_log localhost "^following .* at localhost:$tls_port" && check_copy localhost 1 "${tls[@]}" "localhost:$tls_port" &&
        observe_once 2 'not for this host name' address "${tls[@]}" "127.0.0.1:$tls_port" || return 1
    said="follows localhost over TLS, and refuses the same certificate for 127.0.0.1"
    follow_with_private_names || return 1
    stop_all
}

# With a private /etc, which needs `unshare -rm`: myhostname in nsswitch.conf, and a name with two addresses. The first address refuses
# connections, so the observer must use the second.
follow_with_private_names() {
    local name first
    mkdir "$cluster/etc"
    # A static program with glibc can crash when it loads a module such as myhostname. No lookup goes to DNS.
    echo 'hosts: myhostname files' >"$cluster/etc/nsswitch.conf"
    printf '%s\n' '127.0.0.1 localhost' '127.0.0.2 several.test' '127.0.0.1 several.test' >"$cluster/etc/hosts"
    # Without these two files, glibc returns only one of the addresses, or sorts 127.0.0.1 to the front.
    echo 'multi on' >"$cluster/etc/host.conf"
    echo 'precedence ::ffff:127.0.0.2/128 100' >"$cluster/etc/gai.conf"
    if ! (become_with_private_etc true) 2>"$cluster/unshare.log"; then
        skip by-name/private-hosts "unshare -rm cannot replace /etc: $(tail -1 "$cluster/unshare.log")"
        return 0
    fi
    first=$(become_with_private_etc getent ahosts several.test | sed -n '1s/ .*//p')
    [ "$first" = 127.0.0.2 ] || { why="the first address of several.test is '$first'" where=$cluster/etc; return 1; }
    for name in localhost several.test; do
        start_program "private-$name" become_with_private_etc "$kraftlog" observe --dir "$cluster/private-$name" --once --timeout 60 "${tls[@]}" "$name:$tls_port"
        where=${node_log[private-$name]}
        wait_end "private-$name" || return 1
        [ "$node_status" -eq 0 ] || { why="$name with a private /etc: status $node_status: $(tail -1 "$where")"; return 1; }
    done
    said+="; follows a name whose first address refuses, with myhostname in nsswitch.conf"
    # Only this module knows the names below localhost.
    (become_with_private_etc getent hosts module.localhost) >/dev/null || said+=" (that module is not installed)"
    wait_for_dead_address
}

wait_for_dead_address() { # the only controller that answers was formatted again; the other address of its name may be of the right quorum
    kill_node named
    lose 1
    format_node 1 --standalone || return 1
    start_node named "$cluster/1.properties"
    wait_active named || return 1
    start_program waiting become_with_private_etc "$kraftlog" observe --dir "$cluster/private-several.test" "${tls[@]}" "several.test:$tls_port"
    start_program refusing become_with_private_etc "$kraftlog" observe --dir "$cluster/private-localhost" "${tls[@]}" "localhost:$tls_port"
    wait_end refusing || return 1
    [ "$node_status" -eq 5 ] || { why="a name with one address: status $node_status" where=${node_log[refusing]}; return 1; }
    # No event shows that the observer will not give up. This is the time of many attempts.
    wait_log waiting 'does not continue this copy' && sleep 5 && still_runs waiting && stop_node waiting || return 1
    said+="; a stray controller does not stop it while another address of the name is down"
}

become_with_private_etc() { # COMMAND...: replaces the shell
    # shellcheck disable=SC2016 # the inner shell expands them
    exec unshare -rm sh -c 'mount --bind "$0" /etc && exec "$@"' "$cluster/etc" "$@"
}
