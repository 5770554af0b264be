# Sourced by ../undo: 100 seeded changes, their history, and the way back, also into another cluster.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

everything=(--all --remove-configs --remove-acls --allow-record-loss)

# `history` and an observer must name each change with its offset. Kafka's admin client must describe the expected state after
# `revert --all`, after the undo of that revert, and after a revert into a new cluster with other broker ids.
# A user name with quotes, shell syntax, and control characters must stay plain text, also in a printed command.
revert_changes() {
    local seed=$first_seed point facts
    to_repeat="SEEDS=$seed"
    begin_case && start_quorum "$cluster_id" 1 '11 12 13' || return 1
    ask mistakes "$((seed + 1000))" 60 "$cluster/earlier.txt" && ask remember before && take_copy || return 1
    expect_run 0 . "$kraftlog" backup copy --to store || return 1
    start_observer copy --bootstrap-controller "$controller_addresses" --print-changes --sentences
    wait_log copy '^caught up' && ask mistakes "$seed" 100 "$cluster/expected.txt" && ask remember after || return 1
    names_each_change && goes_back && needs_its_acls && sums_up_leaders || return 1
    stop_node copy && no_faults_ever && fills_other_cluster || return 1
    [ ! -e "$cluster/hostile" ] || { why="a printed command has run a name"; return 1; }
    ! grep -q $'\033' "$cluster/all.out" || { why="a control character was printed" where=$cluster/all.out; return 1; }
    stop_all
    said="history and observe name 100 changes; $facts facts of the admin client return, and again after the undo; $answer in another cluster"
}

names_each_change() {
    local file
    await_disk has_printed_last_change || return 1
    expect_run 0 'does not record who' "$kraftlog" history 1 --since "$((point + 1))" || return 1
    for file in said.out copy.log; do
        # Each change must have exactly one line, in its offsets. A move has a second one for its beginning.
        where=$cluster/$file
        why=$(awk -F'\t' 'NR == FNR { first[NR] = $1; last[NR] = $2; text[NR] = $3; count = NR; next }
            match($0, /   offset [0-9]+   /) {
                offset = substr($0, RSTART + 10, RLENGTH - 13) + 0; said = substr($0, RSTART + RLENGTH)
                if (said ~ /begins to move|^[0-9]+ (leader|ISR)/) next
                n++
                if (said != text[n] || offset < first[n] || offset > last[n]) { print "change " n " is " text[n] " from offset " first[n] ", not " $0; bad = 1; exit }
            }
            END { if (!bad && n != count) print n " of " count " changes are named" }' "$cluster/expected.txt" "$where")
        [ -z "$why" ] || return 1
    done
}

has_printed_last_change() {
    [ "$(awk '$3 == "offset" { last = $4 } END { print last + 0 }' "$cluster/copy.log")" -ge "$(tail -1 "$cluster/expected.txt" | cut -f1)" ]
}

goes_back() {
    local undo
    revert 0 'MAY DELETE RECORDS: needs --allow-record-loss' copy --at "$point" --all && ask same-as after || return 1
    expect_run 1 'To include what is held, add: --remove-configs --remove-acls --allow-record-loss' sh -c "$(printed_command 'To apply')" || return 1
    ask remember halfway || return 1
    until_done "$kraftlog" revert copy --at "$point" "${everything[@]}" --broker-config log.retention.bytes --bootstrap-controller "$controller_addresses" --yes || return 1
    ask same-as before && facts=$answer && revert 0 '^Nothing to do' copy --at "$point" "${everything[@]}" --yes || return 1
    expect_run 0 '^To apply' sh -c "$undo --allow-record-loss" || return 1
    # The id of a plan does not cover what that plan has held, so a second run needs a new one.
    until_done sh -c "$undo --allow-record-loss | grep -A1 '^To apply' | tail -1 | sh" && ask same-as halfway || return 1
    # The printed command has a name with quotes, control characters, and a command in it.
    ask allow-hostile-user && revert 0 '^To apply' copy --at "$point" --principal $'it\'s "a b" $(touch hostile)\n\033[31m' --remove-acls --remove-configs &&
        expect_run 0 'done .*touch hostile' sh -c "$(printed_command 'To apply')"
}

until_done() { # COMMAND...: sets `undo` to that of its first run. A config that must wait for another one needs a second run
    local status=0
    expect_run 0 'done and read back, 0 not done' "$@" || status=$?
    undo=$(printed_command 'To undo')
    [ "$status" -eq 0 ] || { grep -q 'First revert' "$where" && why='' && expect_run 0 'done and read back, 0 not done' "$@"; }
}

needs_its_acls() { # each refusal names an ACL, and that one helps
    local arguments=(copy --at "$point" --topic 'topic-*' --kind config --remove-configs --allow-record-loss --yes --command-config operator.properties)
    printf '%s\n' "bootstrap.controllers=$sasl_address" security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
        'sasl.jaas.config=PlainLoginModule required username=operator password=secret;' >"$cluster/operator.properties"
    expect_run 2 'an ACL is missing.*--operation ClusterAction' "$kraftlog" revert "${arguments[@]}" && allow --cluster --operation ClusterAction --operation Describe &&
        expect_run 1 'TOPIC_AUTHORIZATION_FAILED.*needs the ACL AlterConfigs on this topic' "$kraftlog" revert "${arguments[@]}" &&
        allow --topic '*' --operation AlterConfigs && expect_run 0 '0 not done' "$kraftlog" revert "${arguments[@]}"
}

allow() { # ARGUMENT...
    local class=org.apache.kafka.tools.AclCommand
    [ "$line" != 3 ] || class=kafka.admin.AclCommand
    run_tool "$class" --bootstrap-server "$servers" --add --allow-principal User:operator "$@" >/dev/null
}

sums_up_leaders() {
    stop_broker 13 TERM && expect_run 0 '   broker 13 begins to shut down: [0-9]+ leaders? moved' "$kraftlog" history 1 --kind broker || return 1
    kill_node 12
    wait_log copy '   broker 12 fenced: [0-9]+ (leader|partition)'
}

fills_other_cluster() {
    local id
    for id in 1 11; do kill_node "$id"; done
    start_quorum "$("$kraftlog" random-uuid)" 21 '21 22' || return 1
    revert 5 'add --other-cluster' store --all --yes && revert 0 'placed anew' store --all --other-cluster --yes &&
        revert 0 '^Nothing to do' store --all --other-cluster --yes && no_faults 21 && ask same-as before other-cluster
}
