# Sourced by ../restore: the cases in which the restored quorum is static.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

restore_static() { # [OPTION...]: restores controller 1 from the broker, and saves its log for the others
    local option=(--quorum static)
    # Here kraftlog must find that out.
    [ "$version" != 3.7.2 ] || option=()
    restore_log 1 --from "$cluster/$broker" "$@" ${option[@]+"${option[@]}"} && follow_in_cluster '. Save the restored log' 1
}

follow_in_cluster() { # TITLE ID...: for the steps that use a folder in the current directory
    local before=$PWD code=0
    cd "$cluster" || return 1
    follow "$@" || code=1
    cd "$before" && return $code
}

# One controller is restored, and the other two get its log by a controller join. Then the restored one is killed.
stays_static() { # three of three controllers
    start_cluster stays-static 3 static && no_faults old || return 1
    kill_node old
    lose 1 2 3
    restore_static && follow_in_cluster '. Give the restored log' 2 3 || return 1
    # The order in which two empty controllers would elect each other.
    follow '. Start controllers' 3 2 1 && follow '. Start the brokers' 1 || return 1
    change_cluster restored voters 1,2,3 stable-leader 4 || return 1
    kill_node voter-1
    change_cluster one-killed && no_faults broker || return 1
    stop_node broker && start_broker && change_cluster restarted || return 1
    no_faults_in broker voter-1 voter-2 voter-3 || return 1
    stop_all
    said="three static voters are back; the broker followed without a restart; the quorum continued after the restored node was killed"
}

# The empty controller starts first, and must not win an election. The survivor does its controller join in its own directory.
empty_voter() { # controller 2 survives; 3 is formatted against the plan; controllers do not register at this metadata.version
    start_cluster empty-voter 3 static --release-version 3.6 || return 1
    kill_node old
    lose 1 3
    # Controller 2 may have a record more than the broker.
    restore_static --older-copy "$cluster/$broker" && follow_in_cluster '. Give the restored log' 2 && format_nodes 3 || return 1
    start_node voter-3 "$cluster/3.properties"
    wait_log voter-3 'transition to (Candidate|Prospective)' || return 1
    follow '. Start controllers' 2 && wait_active voter-2 && change_cluster restored || return 1
    # The saved log is behind by now.
    follow '. Start controllers' 1 && change_cluster late stable-leader 4 || return 1
    no_faults_in broker voter-1 voter-2 voter-3 || return 1
    stop_all
    said="an empty controller asked for votes first, but the one that had joined in place leads; a late one followed"
}
