# Sourced by ../restore: Kafka 3.9 migrates a cluster from ZooKeeper. Then its controllers are lost, and come back from backups.
#
# The broker keeps version=0 in its meta.properties. After the migration, each directory and each backup must be sound, also after an
# upgrade to Kafka 4.4.0. A client reads all records after each restore, and after the upgrade.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

migrated_cluster() {
    local cluster_id=$cluster_id zookeeper voters phases='' records_read=0 start=$SECONDS
    start_with_zookeeper && migrate && are_sound 1 2 3 "$broker" || return 1
    back_up 1 && use_cluster after-backup && no_faults_in old broker || return 1
    kill_node old
    lose 1 2 3
    back_up "$broker" || return 1

    # Both restores begin with the same disk of the broker.
    kill_node broker
    cp -a "$cluster/$broker" "$cluster/lost-broker"
    restore_from_broker_backup && lose_again && restore_from_controller_backup || return 1
    are_sound 1 "$broker" && upgrade_kafka || return 1
    stop_all
    said="${phases}after it, all directories are sound; restored from a backup of the broker, and from one of a controller with a survey"
    said+="; continued with Kafka 4.4.0; $records_read records read; $((SECONDS - start)) s"
}

start_with_zookeeper() { # sets cluster_id, which the first broker chooses
    local id
    cluster=$work/migrated endpoints=() states=() restores=0 broker=9 voters=
    mkdir "$cluster"
    for id in 1 2 3; do
        free_port || return 1
        endpoints[id]=127.0.0.1:$port voters+=${voters:+,}$id@127.0.0.1:$port
    done
    free_port && broker_port=$port && start_zookeeper || return 1

    configure_static_quorum
    configure_zookeeper_broker
    start_zookeeper_broker && use_cluster in-zookeeper broker-config log.retention.ms 172800000 || return 1
    cluster_id=$(sed -n 's/^cluster\.id=//p' "$cluster/$broker/meta.properties")
}

configure_static_quorum() {
    configure "$voters"
    # A survey reads the configuration of the broker, and refuses its small segments.
    sed -i '/^metadata\.log\.segment\./d' "$cluster/$broker.properties"
}

start_zookeeper() { # sets zookeeper; its jar is among those of Kafka 3.9
    free_port || return 1
    zookeeper=127.0.0.1:$port
    printf '%s\n' "dataDir=$cluster/zookeeper" clientPortAddress=127.0.0.1 "clientPort=$port" admin.enableServer=false maxSessionTimeout=120000 \
        >"$cluster/zookeeper.properties"

    node_log[zookeeper]=$cluster/zookeeper.log
    : >"${node_log[zookeeper]}"
    java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/server.log4j.properties" -Dzookeeper.jmx.log4j.disable=true -Dzookeeper.preAllocSize=1024 \
        -cp "$classpath" org.apache.zookeeper.server.ZooKeeperServerMain "$cluster/zookeeper.properties" >"${node_log[zookeeper]}" 2>&1 </dev/null &
    node_pid[zookeeper]=$!
    wait_log zookeeper 'binding to port /127\.0\.0\.1:'
}

zookeeper_settings() { # the defaults of 18 s are too short for a busy machine
    printf '%s\n' "zookeeper.connect=$zookeeper" zookeeper.session.timeout.ms=120000 inter.broker.listener.name=PLAINTEXT \
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
}

configure_zookeeper_broker() { # [LINE]...
    {
        grep -vE '^(process\.roles|node\.id|controller\.listener\.names|controller\.quorum\.voters)=' "$cluster/$broker.properties"
        zookeeper_settings
        printf '%s\n' "broker.id=$broker" inter.broker.protocol.version=3.9 "$@"
    } >"$cluster/zookeeper-broker.properties"
}

start_zookeeper_broker() {
    start_node broker "$cluster/zookeeper-broker.properties"
    wait_log broker 'KafkaServer id=[0-9]+\] started'
}

migrate() { # the steps of Kafka's manual, with new topics and records in each phase
    local id
    format_nodes 1 2 3 || return 1
    for id in 1 2 3; do
        { cat "$cluster/$id.properties"; zookeeper_settings; echo zookeeper.metadata.migration.enable=true; } >"$cluster/migrating-$id.properties"
    done
    start_node old "$cluster"/migrating-{1,2,3}.properties
    wait_log old 'Kafka Server started' 3 && wait_log old 'to WAIT_FOR_BROKERS state' && try_in_phase waiting 1 || return 1

    configure_zookeeper_broker zookeeper.metadata.migration.enable=true controller.listener.names=CONTROLLER "controller.quorum.voters=$voters"
    stop_node broker && start_zookeeper_broker && wait_log old 'Completed migration of metadata from ZooKeeper to KRaft' || return 1
    wait_log old 'to DUAL_WRITE state' && use_cluster hybrid && try_in_phase hybrid 1 "$broker" || return 1

    stop_node broker && start_broker && use_cluster dual-write && try_in_phase dual-write 1 "$broker" || return 1

    no_faults old && stop_node old || return 1
    mv "${node_log[old]}" "$cluster/migrating.log"
    start_node old "$cluster"/{1,2,3}.properties
    wait_log old 'Kafka Server started' 3 && wait_log old 'Completing the ZK migration' || return 1
    kill_node zookeeper
    use_cluster migrated && has_old_identity
}

has_old_identity() {
    where=$cluster/$broker/meta.properties
    grep -qx version=0 "$where" && grep -qx "broker.id=$broker" "$where" && return 0
    why="the broker has not kept version=0 and broker.id"
    return 1
}

use_cluster() { # NAME OPERATION...: as `change_cluster`, but it also expects the config of the brokers; adds to records_read
    change_cluster "$@" has-broker-config log.retention.ms 172800000 || return 1
    records_read=$((records_read + 5 * ${#states[@]}))
}

try_in_phase() { # PHASE ID...: `backup` and `restore` of these running nodes must work, or name the migration as their reason; adds to phases
    local id statuses=
    sed "s#^log.dirs=.*#log.dirs=$cluster/unused#" "$cluster/1.properties" >"$cluster/unused.properties"
    for id in "${@:2}"; do
        statuses+="${statuses:+,} node $id:"
        works_or_names_migration "$1-$id.backup" backup "$cluster/$id" --to "$cluster/$1-$id.store" || return 1

        # `restore` refuses the directory of a running controller.
        until copy_metadata "$cluster/$id" "$cluster/$1-$id.copy" 2>/dev/null; do rm -rf "$cluster/$1-$id.copy"; done
        works_or_names_migration "$1-$id.restore" restore -c "$cluster/unused.properties" --from "$cluster/$1-$id.copy" || return 1
    done
    phases+="$1:$statuses; "
}

works_or_names_migration() { # OUT ARGUMENT...: adds to statuses
    local status
    where=$cluster/$1
    "$kraftlog" "${@:2}" >"$where" 2>&1
    status=$?
    statuses+=" $2 $status"
    [ "$status" -eq 0 ] || grep -q ZooKeeper "$where" || { why="$2 ended with status $status, and does not name the migration: $(tail -1 "$where")"; return 1; }
}

succeeds() { # OUT ARGUMENT...: runs kraftlog
    where=$cluster/$1
    "$kraftlog" "${@:2}" >"$where" 2>&1 || { why="kraftlog ${*:2} ended with status $?: $(tail -3 "$where" | tr '\n' ' ')"; return 1; }
}

is_sound() { # NAME OPTION...: of a directory or a store in the folder of the cluster
    succeeds "$1.verify" verify "$cluster/$1" --deep "${@:2}" || return 1
    grep -q '^Verdict: sound' "$where" || { why="verify does not call $1 sound: $(tail -1 "$where")"; return 1; }
}

are_sound() { # ID...: of running nodes
    local id
    for id in "$@"; do is_sound "$id" --live || return 1; done
}

back_up() { # ID: to the store ID.store
    succeeds "$1.backup" backup "$cluster/$1" --to "$cluster/$1.store" && is_sound "$1.store"
}

restore_from_broker_backup() {
    restore_node 1 --from "$cluster/$broker.store" && use_cluster from-broker && no_faults_in restored broker
}

lose_again() {
    kill_node restored
    kill_node broker
    lose 1 "$broker"
    mv "$cluster/lost-broker" "$cluster/$broker"
    unset 'states[-1]'
    configure_static_quorum
}

restore_from_controller_backup() { # it lacks the last topic, which only the survey has
    local survey=$cluster/survey.json
    where=$survey.err
    "$kraftlog" info -c "$cluster/$broker.properties" --partitions --output json >"$survey" 2>"$where" ||
        { why="the survey ended with status $?: $(tail -1 "$where")"; return 1; }

    restore_log 1 --from "$cluster/1.store" --older-copy "$cluster/1.store" --from "$survey" && follow '. Change the configuration' 1 "$broker" &&
        follow_in_cluster '. Save the restored log' 1 && follow_in_cluster '. Join broker' "$broker" && follow '. Start node' 1 || return 1
    start_broker && follow '. Compare the ends' 1 && end_suspension || return 1

    # The backup has neither the config nor the user of that topic.
    unset 'states[-1]'
    use_cluster from-controller topic after-backup 3 records after-backup after-backup 5 || return 1
    records_read=$((records_read + 5))
    no_faults_in restored broker
}

end_suspension() { # only the restore itself has printed this step
    local plan=$followed.steps command
    cp "$followed" "$plan"
    # The backup lacks the settings of this topic, so the operator completes its line.
    sed -i '/^--topic after-backup /s/$/ --add-config cleanup.policy=delete,retention.ms=86400000,retention.bytes=-1/' \
        "$cluster/1/__cluster_metadata-0/kraftlog.settings.sh" || return 1
    follow_in_cluster '. End the suspension' 1 || return 1

    where=$followed
    command=$(sed -n '/^To apply the plan:/{n;p;}' "$followed")
    # It saves the earlier state in the current directory.
    (cd "$cluster" && eval "${command:-false}") >>"$followed" 2>&1 || { why="the suspension did not end: $(tail -1 "$followed")"; return 1; }
}

upgrade_kafka() { # that release knows no ZooKeeper, and the broker still keeps its old identity
    local version=4.4.0 line=4.4 classpath driver_command
    stop_node broker && stop_node restored || return 1
    fetch_kafka || { why="cannot fetch Kafka $version"; return 1; }
    write_log_config

    start_node restored "$cluster/1.properties"
    wait_active restored && start_broker && use_cluster upgraded && has_old_identity && no_faults_in restored broker || return 1
    are_sound 1 "$broker" && rm -r "$cluster/$broker.store" && back_up "$broker"
}
