# Sourced by ../drill: the story that all slips share. In a cluster with an authorizer, the topic `payments` is deleted, and comes back alone.
#
# Four ordinary users log in with SASL. After the deletion, a user loses its ACLs, another topic gets its first ACL, and a retention is
# raised. Then `restore --undelete` brings the topic back. At the end of each slip:
#
# - A consumer with read_committed gets each committed record once, and no aborted one, also after the same transactional ids have ended
#   more transactions.
# - No user may do anything on a topic that it could not do before the restore, by the authorized operations that a broker reports.
#   Without --rebuild, no user has lost an operation either.
# - The consumer group of the deleted topic begins at its first records.
# - The deleted topic, and the one whose retention was raised, have their last retention. After --rebuild, it is unlimited.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

is_open=false # allow.everyone.if.no.acl.found
is_rebuilt='' # not empty if all metadata logs get lost
days_30=2592000000

format_with_authorizer() {
    format_cluster "$random" separate log.segment.delete.delay.ms=600000 \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS "allow.everyone.if.no.acl.found=$is_open" \
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT sasl.enabled.mechanisms=PLAIN \
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required$(printf ' user_%s=secret' "${users[@]}");"
}

ordinary_day() { # [REPLICAS]: of the two partitions of `payments`
    first_topics && use_coordinators || return 1
    add_topic payments "${1:-13:11:12,11:12:13}" "retention.ms=$days_30" && ask age payments 20 || return 1
    add_topic audit 12:11 retention.ms=86400000 && produce || return 1
    ask begin first payments orders && ask commit && ask begin second payments orders && ask abort || return 1
    ask produce payments && ask commit-offsets billing payments || return 1

    # `audit` has no ACL yet.
    ask allow owner ALL orders compacted payments && ask allow reader READ payments && ask allow culprit ALL orders payments && remember_access
}

remember_access() { ask remember-access "${user_addresses[11]}" "${users[@]}"; }

delete_payments() {
    story+=' delete(payments)'
    rm -rf "$cluster/saved"
    drop_topic payments && save_deleted_payments
}

respond() { # the changes after the deletion, which must stay
    ask revoke culprit && ask allow owner ALL audit && remember_access || return 1
    # The earlier retention would remove these records.
    ask configure TOPIC audit "retention.ms=$days_30" && ask await-setting audit "retention.ms=$days_30" && ask age audit 3 && produce
}

stop_for_restore() { # and puts the saved directories back, as docs/undo.md says
    pick killed stopped
    story+=" $picked"
    [ "$picked" = killed ] || stop_brokers || return 1
    if [ -n "$is_rebuilt" ]; then lose_metadata all; else kill_cluster; fi

    copy_saved_back "${brokers[@]}" && ask expect-undeleted payments && topics+=(payments)
}

copy_saved_back() { # ID...
    local id dir
    for id in "$@"; do
        for dir in "$cluster/saved/$id"/?/*-delete; do
            [ ! -d "$dir" ] || cp -a --remove-destination "$dir" "$(dirname "$cluster/${dir#"$cluster"/saved/}")/" || return 1
        done
    done
}

incident() { # [REPLICAS]
    ordinary_day "$@" && delete_payments && respond && stop_for_restore
}

survey_all() { # into the folder `surveys` of a new desk
    local id
    new_desk
    mkdir "$desk/surveys"
    for id in "${brokers[@]}"; do survey "$id" "$desk/surveys" || return 1; done
}

restore_payments() { # up to the folder for the brokers
    local options=(--undelete payments --from "$desk/surveys")
    # After a first restore, the controller has a log again.
    [[ -z $is_rebuilt || -d $cluster/1/a/__cluster_metadata-0 ]] || options+=(--rebuild --release-version "${version%.*}")
    restore_log "${options[@]}" || return 1
    [ "$quorum" = static ] || follow '. (Check|Change) the configuration' 1 || return 1
    follow '. Save the restored log'
}

join_broker() { # ID [DESK]: its machine gets only its own file, from the folder of this restore or of another one
    local machine
    machine=$(mktemp -d "$desk/machine-$1-XXX")
    mkdir "$machine/restored-log"
    cp "${2:-$desk}/restored-log/kraftlog.fit-$1" "$machine/restored-log/" || { why="the folder has no file for broker $1" where=$desk; return 1; }
    follow '. Join broker' "$1"
}

join_brokers() { # ID...
    local id
    for id in "$@"; do join_broker "$id" || return 1; done
}

start_controller() {
    stray_dirs >"$desk/strays"
    follow '. Start (node|controller)' 1 || return 1
    has_step '. Create the ACLs' || return 0

    local topic
    story+=' ACLS-CREATED'
    for topic in "${topics[@]}"; do PRINCIPAL=User:owner TOPIC=$topic follow '. Create the ACLs' || return 1; done
}

start_joined() { # ID...: all at once, which saves time
    local id starts_together=1
    follow '. Start broker' "$@" || return 1
    for id in "$@"; do wait_started "$id" || return 1; done
}

join_and_start() {
    join_brokers "${brokers[@]}" && start_controller && start_joined "${brokers[@]}" && finish_plan
}

finish_plan() { # the steps before clients start
    confirm_start && check_access && rewind_group billing && ask check-groups && ask check-topics
}

check_access() {
    ask check-access "${user_addresses[11]}" "${users[@]}" || return 1
    # Only a rebuild loses ACLs.
    [[ $answer == 0 || -n $is_rebuilt ]] || { why="the users have lost $answer rights" where=$plan; return 1; }
}

check_payments() { # the end of each slip
    # A transaction without its marker would stop this read. Later, the next marker of its producer would decide it.
    check_records && ask begin first payments orders && ask abort && ask begin second payments orders && ask commit && produce || return 1

    end_suspension || return 1
    local retention=$days_30
    [ -z "$is_rebuilt" ] || retention=-1
    ask await-setting payments "retention.ms=$retention" && ask await-setting audit "retention.ms=$retention" || return 1
    check_records && check_access && no_faults_ever
}
