//! The only replica of `orders-0` moves between two brokers. The partitions of node 1, its log, and a copy are each from one step of that history.

use super::run;
use crate::check_start_table::prepared;
use crate::repair::printed_command;
use crate::support::Place;

/// Each step, and whether node 1 has the partition after it.
const HISTORY: [(&str, bool); 5] = [
    (":", true),
    ("append $REGISTER_BROKER", true),
    ("move_orders_to 2", false),
    ("move_orders_to 1", true),
    ("move_orders_to 2", false),
];
const LAST: usize = HISTORY.len() - 1;

const LATER_EPOCH: &str = r"printf '0\n2\n0 0\n9 3\n' >d/orders-0/leader-epoch-checkpoint";
/// A checkpoint shows that `t-0` had records.
const LISTED: &str = r"printf '0\n2\norders 0 3\nt 0 5\n' >d/replication-offset-checkpoint";
const TWO_VOTERS: &str = "with controller.quorum.voters=1@$C,2@$X; rm $M/quorum-state";

/// `backupN` is the directory of node 1 after step N, and `brokerN` has the same log for node 2.
fn cluster(commands: &str) -> Place {
    let steps = HISTORY.iter().enumerate().map(|(step, (change, _))| {
        format!(
            "{change}; cp -r d backup{step}; rm -r backup{step}/orders-0; cp -r backup{step} broker{step}
            edit broker{step}/meta.properties 's/node.id=1/node.id=2/; /directory.id/d'\n"
        )
    });
    prepared(&format!("{commands}; cp -r d/orders-0 .; {}", String::from_iter(steps)))
}

/// Node 2 is a voter, too. `restoredN` is its directory after a restore from `brokerN`.
fn static_cluster() -> Place {
    let place = cluster(TWO_VOTERS);

    for step in 0..=LAST {
        let config = format!("sed 's/node.id=1/node.id=2/; s/dirs=d/dirs=restored{step}/' c >c2");
        place.shell(&config).expect(0, "");
        let from = format!("broker{step}");
        place.run(&["restore", "-c", "c2", "--from", &from, "--quorum", "static", "--yes"]).expect(0, "");
    }
    place
}

/// The record of `t-0`, with replicas on nodes 1 and 2. Only `leader` is in sync. It names no disks.
fn replicated(leader: i32) -> String {
    format!("01030000000000${{id}}03000000010000000202{leader:08}0101{leader:08}{:016}00", 0)
}

/// Gives node 1 the partitions and the log of these steps.
fn set_node(place: &Place, partitions: usize, log: Option<usize>) {
    place.shell(&format!("rm -r d && cp -r backup{} d", log.unwrap_or(0))).expect(0, "");

    if log.is_none() {
        place.shell("rm -r d/__cluster_metadata-0").expect(0, "");
    }
    if HISTORY[partitions].1 {
        place.shell("cp -r orders-0 d").expect(0, "");
    } else {
        // Kafka removes the offsets of a partition that has moved away.
        place.shell(r"for file in d/*-offset-checkpoint; do printf '0\n0\n' >$file; done").expect(0, "");
    }
}

fn matches(log: usize, partitions: usize) -> bool {
    HISTORY[log].1 == HISTORY[partitions].1
}

/// The steps of the partitions, of the log of the node, and of a copy that is no older than this log.
fn combinations() -> impl Iterator<Item = (usize, Option<usize>, usize)> {
    let logs = |copy| (0..=copy).map(Some).chain([None]);
    (LAST - 1..=LAST).flat_map(move |partitions| {
        (0..=LAST).flat_map(move |copy| logs(copy).map(move |log| (partitions, log, copy)))
    })
}

/// No file proves a lost move. But without its own log, a node asks before it takes a copy that knows another broker.
fn asks(partitions: usize, log: Option<usize>, copy: usize) -> bool {
    !matches(copy, partitions) && log.is_none() && copy > 0
}

fn is_refused(place: &Place, command: &str) -> bool {
    let ran = run(place, command);
    assert!(ran.code == 0 || (ran.code == 5 && ran.err.contains("orders-0")), "{command}: {}", ran.err);
    ran.code == 5
}

#[test]
fn a_restore_names_the_partition_exactly_if_the_copy_does_not_match() {
    for (disks, source) in [(":", "backup"), ("second_dir", "broker")] {
        let place = cluster(disks);

        for (partitions, log, copy) in combinations() {
            set_node(&place, partitions, log);
            let code = if asks(partitions, log, copy) { 5 } else { 0 };
            let ran = run(&place, &format!("restore --from {source}{copy}")).expect(code, "");
            let is_named = (ran.out + &ran.err).contains("orders-0");
            assert_eq!(is_named, !matches(copy, partitions), "{source}{copy}, {partitions}, {log:?}");
        }
    }
}

#[test]
fn one_of_two_voters_has_the_same_rule_for_a_restore_and_a_join() {
    let place = static_cluster();

    for (partitions, log, copy) in combinations() {
        set_node(&place, partitions, log);
        let may_lose = asks(partitions, log, copy);

        let join = format!("restore --join --from restored{copy}");
        for command in [&format!("restore --from broker{copy}"), &join] {
            assert_eq!(is_refused(&place, command), may_lose, "{command}, {partitions}, {log:?}");
        }
        if may_lose {
            run(&place, &join).expect(5, "add --accept-loss");
            run(&place, &format!("{join} --accept-loss")).expect(0, "orders-0");
        }
    }
}

#[test]
fn the_advice_of_a_refused_restore_takes_a_newer_log_or_names_the_loss() {
    let place = cluster("dynamic");

    for partitions in [LAST - 1, LAST] {
        let refused = format!("restore --from backup{}", partitions - 1);
        set_node(&place, partitions, None);
        let advice = run(&place, &refused).expect(5, " --from").err;
        place.shell(advice.lines().last().unwrap()).expect(0, "orders-0").expect(0, "0. Survey");

        let restore = format!("{refused} --from broker{partitions} --yes");
        run(&place, &restore).expect(0, "");
        run(&place, &restore).expect(0, "Nothing to restore");
        run(&place, "check-start").expect(0, "would start");
    }
}

#[test]
fn an_only_voter_is_warned_of_each_log_that_does_not_match_whatever_its_other_disk_does() {
    for other_disk in [":", "second_dir", "second_dir; echo version=x >e/meta.properties"] {
        let place = cluster(other_disk);

        for (partitions, log, copy) in combinations().filter(|(_, log, copy)| *log == Some(*copy)) {
            set_node(&place, partitions, log);
            let text = run(&place, "check-start").expect(0, "would start").out;
            assert_eq!(text.contains("orders-0"), !matches(copy, partitions), "{text}");
        }
    }
}

#[test]
fn a_lost_disk_is_no_sign_of_a_move() {
    let offline = "second_dir; mv $M e; with metadata.log.dir=e; echo version=x >d/meta.properties";
    run(&prepared(offline), "check-start").expect(0, "would start");

    for disk in ["mkdir d", "format"] {
        let place = prepared(&format!("append $REGISTER_BROKER; mv d backup; {disk}"));
        run(&place, "restore --from backup --yes").expect(0, "");
    }
}

#[test]
fn a_formatted_metadata_disk_does_not_explain_a_missing_partition() {
    let new_disk = "cp -r d backup; rm -r $M d/orders-0; with metadata.log.dir=e; format --ignore-formatted";
    assert!(is_refused(
        &prepared(&format!("append $REGISTER_BROKER; {TWO_VOTERS}; {new_disk}")),
        "restore --from backup"
    ));
}

#[test]
fn a_backup_that_was_copied_to_a_new_machine_gets_warnings() {
    let place = prepared("second_dir; with log.dirs=e metadata.log.dir=d; rm -r d/orders-0");

    run(&place, "check-start").expect(0, "orders-0");
    run(&place, "restore").expect(0, "orders-0");
}

#[test]
fn a_checkpoint_proves_no_replica_if_its_entry_can_be_of_a_deleted_topic() {
    let earlier = "append ${TOPIC//1111/2222} ${REMOVE//1111/2222}";
    let renamed = "cp -r d/orders-0 d/t-0.$(printf %032d 1)-delete";
    let empty = "edit d/replication-offset-checkpoint 's/t 0 5/t 0 0/'";

    for (commands, code) in [(":", 1), (earlier, 0), (renamed, 0), (empty, 0)] {
        let place = prepared(&format!("{LISTED}; {commands}; append $TOPIC {}", replicated(1)));
        run(&place, "check-start").expect(code, "such as t-0");
    }
}

/// Kafka 4.4.0 lets the empty replica lead, and the other one then truncates its log to offset 0.
#[test]
fn no_advice_starts_a_node_whose_empty_replica_can_lead() {
    let missing = format!("{LISTED}; append $TOPIC {}", replicated(1));
    let restore = r#"dynamic; "$KRAFTLOG_BIN" restore -c c --older-copy d --yes"#;

    for commands in [":", restore] {
        run(&prepared(&format!("{missing}; {commands}")), "check-start").expect(1, "Do not start it");
    }

    let both_in_sync = "append 01050000000000${id}010009030000000100000002";
    for (change, code) in [(":", 1), (both_in_sync, 0)] {
        let place = prepared(&format!("{missing}; {change}; {TWO_VOTERS}"));
        run(&place, "check-start").expect(code, "only while other brokers lead");
    }
}

#[test]
fn a_new_disk_is_refused_if_no_other_replica_can_lead() {
    for (leader, is_unsafe) in [(1, true), (2, false)] {
        let place = prepared(&format!("append $TOPIC {}; second_dir", replicated(leader)));

        run(&place, "check-start").expect(i32::from(is_unsafe), "");
        run(&place, "restore").expect(if is_unsafe { 5 } else { 0 }, "");
    }
}

#[test]
fn a_plan_and_its_repetition_lead_to_the_check_that_forbids_the_start() {
    let place = prepared(&format!("dynamic; {LISTED}; append $TOPIC {}", replicated(1)));

    for command in ["restore --older-copy d", "restore --older-copy d --yes", "restore"] {
        let words = Vec::from_iter(run(&place, command).expect(0, "").out.split_whitespace()).join(" ");
        assert!(
            words.contains("check-start -c CONFIG --for kafka") && !words.contains("costs nothing"),
            "{words}"
        );
    }
    run(&place, "check-start --for kafka").expect(1, "Do not start it");
}

#[test]
fn the_advised_surveys_end_the_warning_after_a_restore_without_them() {
    let place = prepared("three_runs; dynamic; append $REGISTER_BROKER; rm -r d/last-0 d/*-checkpoint");
    run(&place, "restore --older-copy d --yes").expect(0, "");
    run(&place, "check-start").expect(0, "survey each");

    place.write("survey.json", run(&place, "info --partitions --output json").out);
    run(&place, "restore --from survey.json --lost-broker 2 --yes").expect(0, "");
    run(&place, "check-start --strict").expect(0, "would start");
    run(&place, "restore").expect(0, "Nothing to restore");

    place.shell("rm -r d/orders-0").expect(0, "");
    run(&place, "check-start").expect(0, "such as orders-0");
}

#[test]
fn a_replica_that_was_assigned_while_the_node_was_down_stops_nothing() {
    let assigned = format!("cp -r d older; append $TOPIC {}; mv d newer; mv older d", replicated(2));
    let place = prepared(&format!("{TWO_VOTERS}; {assigned}"));
    let plan = run(&place, "restore --from newer").expect(0, "a directory for t-0").out;
    for step in [" --plan ", "sed -i"] {
        place.shell(&printed_command(&plan, step)).expect(0, "");
    }
    run(&place, "restore --from newer").expect(0, "Nothing to restore");
    run(&place, "check-start").expect(0, "would start");
}

#[test]
fn a_later_leader_epoch_of_an_only_replica_is_a_warning() {
    let place = prepared(LATER_EPOCH);
    run(&place, "check-start").expect(0, "keep their records");
    assert!(!is_refused(&place, "restore"));
}

#[test]
fn a_log_that_has_lost_records_explains_no_partition() {
    let place = static_cluster();

    for loss in [LATER_EPOCH, "rm d/__cluster_metadata-0/*.log"] {
        set_node(&place, 3, Some(1));
        place.shell(loss).expect(0, "");
        assert!(is_refused(&place, "restore --from broker2"), "{loss}");
        assert!(is_refused(&place, "restore --join --from restored2"), "{loss}");
    }
}

#[test]
fn a_join_is_refused_if_a_file_proves_that_the_lost_log_was_longer() {
    let place = static_cluster();
    set_node(&place, 3, Some(3));
    let loss = "cd d/__cluster_metadata-0 && rm *.log && mv *47.snapshot 00000000000000000050.snapshot";
    place.shell(loss).expect(0, "");

    run(&place, "restore --join --from restored1").expect(5, "add --accept-loss");
    run(&place, "restore --join --from restored1 --accept-loss").expect(0, "");
    run(&place, "restore --join --from restored3").expect(0, "");

    // A log with a later epoch is newer, whatever its length.
    place.write("d/__cluster_metadata-0/leader-epoch-checkpoint", "0\n2\n1 0\n2 49\n");
    run(&place, "restore --join --from restored3").expect(5, "add --accept-loss");
}

#[test]
fn the_advice_of_a_refused_join_leads_to_a_restore_that_keeps_the_partition() {
    let place = static_cluster();
    set_node(&place, 3, None);
    let join = "restore --join --from restored2 --yes";
    run(&place, join).expect(5, "move __cluster_metadata-0 away on each controller");

    place.shell("mv restored2/__cluster_metadata-0 kept && sed -i s/restored4/restored2/ c2").expect(0, "");
    place.run(&["restore", "-c", "c2", "--from", "broker3", "--quorum", "static", "--yes"]).expect(0, "");
    run(&place, join).expect(0, "");
    run(&place, "check-start").expect(0, "would start");
    assert!(place.path("d/orders-0").exists());
}

/// The same happens if a disk was not mounted during the restore.
#[test]
fn a_restored_log_that_was_copied_by_hand_is_compared() {
    let place = static_cluster();

    for (partitions, copy) in [(3, 2), (4, 3)] {
        set_node(&place, partitions, None);
        place.shell(&format!("cp -r restored{copy}/__cluster_metadata-0 d")).expect(0, "");

        for command in
            ["check-start", &format!("restore --join --from restored{copy}"), "restore --quorum static"]
        {
            run(&place, command).expect(0, "orders-0");
        }
    }
}

#[test]
fn no_missing_id_and_no_unknown_record_hides_a_partition_from_a_restore() {
    for (before, after) in [
        ("append 017f0000", "rm -r d/orders-0"),
        ("second_dir", "rm -r d/orders-0; edit d/meta.properties /directory.id/d"),
        ("second_dir", "cp d/recovery-point* e; with log.dirs=e"),
    ] {
        let place = prepared(&format!(
            "append $REGISTER_BROKER; {before}; cp -r d backup; rm -r backup/orders-0 $M; {after}"
        ));
        assert!(is_refused(&place, "restore --from backup"), "{before}; {after}");
    }
}

#[test]
fn the_directory_of_a_deleted_topic_does_not_hide_a_missing_partition_with_its_name() {
    let deleted = "append $TOPIC $REMOVE";
    let its_id = "edit d/orders-0/partition.metadata 's/topic_id.*/topic_id: EREREREREREREREREREREQ/'";
    run(&prepared(&format!("{deleted}; {its_id}")), "check-start")
        .expect(0, "no log directory has 1 partition");
}

#[test]
fn only_another_node_with_the_same_end_confirms_the_log() {
    let place = cluster(":");
    set_node(&place, LAST, Some(1));
    let others = r#"set -e; M=__cluster_metadata-0
        for dir in empty foreign link later-vote has-partition; do cp -r broker1 $dir; done
        rm -r empty/$M link/$M; ln -s ../d/$M link; cp -r d/$M nameless; cp -r orders-0 has-partition
        sed -i s/=Q3/=Q4/ foreign/meta.properties; sed -i 's/Epoch":1/Epoch":5/' later-vote/$M/quorum-state"#;
    place.shell(others).expect(0, "");

    let no_other_log = ["d", "backup1", "empty", "foreign", "nameless", "link"];
    let other_end = ["broker0", "broker2", "broker1 backup2", "later-vote", "has-partition"];
    for dirs in no_other_log.into_iter().chain(other_end) {
        let ran = run(&place, &format!("verify {dirs}"));
        assert!(ran.code <= 1 && !ran.out.contains("confirms"), "{dirs}: {}{}", ran.out, ran.err);
    }
    run(&place, "verify broker1").expect(0, "Node 2 confirms the end of the log");

    let json = run(&place, "verify broker1 --output json").out;
    let report: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(report["directories"][0]["confirmedBy"], 2, "{json}");
}

#[cfg(feature = "observe")]
#[test]
fn the_backup_of_a_broker_confirms_nothing() {
    let place = cluster(":");
    set_node(&place, LAST, Some(1));
    place.run(&["backup", "broker1", "--to", "store"]).expect(0, "");

    let ran = run(&place, "verify store").expect(0, "agree");
    assert!(!ran.out.contains("confirms"), "{}", ran.out);
}
