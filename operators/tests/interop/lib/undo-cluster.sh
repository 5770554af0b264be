# Sourced by ../undo: clusters with an authorizer, and runs of `revert`.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

declare -A endpoint=() # of each controller
sasl_address=''        # a second listener of the first controller, for the user `operator`

begin_case() {
    cluster=$work/$case_name
    mkdir -p "$cluster" && start_clients
}

start_quorum() { # CLUSTER_ID 'CONTROLLER...' 'BROKER...' [SETTING]...: a node can be in both lists
    local id initial='' options
    read -ra controllers <<<"$2"
    read -ra brokers <<<"$3"
    endpoint=() addresses=()
    for id in "${brokers[@]}"; do free_port && addresses[id]=127.0.0.1:$port || return 1; done
    for id in "${controllers[@]}"; do
        free_port && endpoint[$id]=127.0.0.1:$port || return 1
        initial=$initial${initial:+,}$id@${endpoint[$id]}:$("$kraftlog" random-uuid)
    done
    free_port && sasl_address=127.0.0.1:$port || return 1
    controller_addresses=$(IFS=,; echo "${endpoint[*]}")
    for id in $(nodes); do
        node_with_acls "$id" "${@:4}" >"$cluster/$id.properties"
        options=()
        [ -z "${endpoint[$id]:-}" ] || options=(--initial-controllers "$initial")
        kafka-storage.sh format -c "$cluster/$id.properties" -t "$1" "${options[@]}" >>"$cluster/format.out" || return 1
    done
    for id in "${controllers[@]}"; do launch "$id"; done
    for id in "${controllers[@]}"; do wait_started "$id" || return 1; done
    for id in "${brokers[@]}"; do is_running "$id" || launch "$id"; done
    for id in "${brokers[@]}"; do wait_started "$id" || return 1; done
    settle
}

node_with_acls() { # ID [SETTING]...: prints its server.properties
    local roles='' listeners='' more=()
    [ -z "${addresses[$1]:-}" ] || roles=broker listeners=PLAINTEXT://${addresses[$1]}
    [ -z "${endpoint[$1]:-}" ] || roles=${roles:+$roles,}controller listeners=${listeners:+$listeners,}CONTROLLER://${endpoint[$1]}
    if [[ $roles == controller && ${#controllers[@]} == 1 ]]; then
        listeners+=,SASL://$sasl_address
        more=('controller.listener.names=CONTROLLER,SASL' 'listener.security.protocol.map=CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT' sasl.enabled.mechanisms=PLAIN
            'listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_operator=secret;')
    fi
    properties "$1" "$roles" "$listeners" "bootstrap:$controller_addresses" "$cluster/$1" auto.create.topics.enable=false \
        controller.quorum.append.linger.ms=1 controller.quorum.fetch.timeout.ms=5000 broker.heartbeat.interval.ms=1000 replica.fetch.backoff.ms=100 \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS "${more[@]}" "${@:2}" |
        tac | awk -F= '!seen[$1]++' | tac
}

expect_run() { # STATUS PATTERN COMMAND...: runs it in the folder of the cluster; its output is in the file `said.out` there
    local status=0
    where=$cluster/said.out
    (cd "$cluster" && "${@:3}") >"$where" 2>&1 </dev/null || status=$?
    cat "$where" >>"$cluster/all.out"
    [ "$status" -eq "$1" ] && grep -qE -- "$2" "$where" && return 0
    why="${*:3:4}: expected status $1 and '$2', got $status: $(grep -m2 -A1 -E '^  (failed|unknown|left)' "$where" | tr '\n' '|')$(tail -1 "$where")"
    return 1
}

revert() { # STATUS PATTERN ARGUMENT...
    expect_run "$1" "$2" "$kraftlog" revert "${@:3}" --bootstrap-controller "$controller_addresses"
}

printed_command() { # HEADING: prints the line after it in the last output
    grep -A1 "^$1" "$cluster/said.out" | tail -1
}

take_copy() { # sets `point`, the offset of its last record
    observe_once 0 '^caught up' copy --bootstrap-controller "$controller_addresses" || return 1
    point=$(($(sed -n '$s/^caught up at offset //p' "${node_log[copy]}") - 1))
}
