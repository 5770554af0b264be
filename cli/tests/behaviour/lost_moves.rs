//! The only replica of `orders-0` moves between two brokers. The partitions of node 1, its log, and a copy are each from one step of that history.

use super::check_start_table::prepared;
use super::partitions_of_kafka::run;
use super::support::Place;

/// Each step, and whether node 1 has the partition after it.
const HISTORY: [(&str, bool); 5] = [
    (":", true),
    ("append $REGISTER_BROKER", true),
    ("move_orders_to 2", false),
    ("move_orders_to 1", true),
    ("move_orders_to 2", false),
];
const LAST: usize = HISTORY.len() - 1;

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

/// Gives node 1 the partitions and the log of these steps.
fn set_node(place: &Place, partitions: usize, log: Option<usize>) {
    place.shell(&format!("rm -r d && cp -r backup{} d", log.unwrap_or(0))).expect(0, "");

    if log.is_none() {
        place.shell("rm -r d/__cluster_metadata-0").expect(0, "");
    }
    if HISTORY[partitions].1 {
        place.shell("cp -r orders-0 d").expect(0, "");
    }
}

fn fits(log: usize, partitions: usize) -> bool {
    HISTORY[log].1 == HISTORY[partitions].1
}

/// The steps of the partitions, of the log of the node, and of a copy that is no older than this log.
fn combinations() -> impl Iterator<Item = (usize, Option<usize>, usize)> {
    let logs = |copy| (0..=copy).map(Some).chain([None]);
    (LAST - 1..=LAST).flat_map(move |partitions| {
        (0..=LAST).flat_map(move |copy| logs(copy).map(move |log| (partitions, log, copy)))
    })
}

fn is_refused(place: &Place, command: &str) -> bool {
    let ran = run(place, command);
    assert!(ran.code == 0 || (ran.code == 5 && ran.err.contains("orders-0")), "{command}: {}", ran.err);
    ran.code == 5
}

#[test]
fn an_only_voter_is_restored_exactly_from_the_copies_that_fit_its_partitions() {
    for (disks, source) in [(":", "backup"), ("second_dir", "broker")] {
        let place = cluster(disks);

        for (partitions, log, copy) in combinations() {
            set_node(&place, partitions, log);
            let is_refused = is_refused(&place, &format!("restore --from {source}{copy}"));
            assert_eq!(is_refused, !fits(copy, partitions), "{source}{copy}, {partitions}, {log:?}");
        }
    }
}

/// Such a node can be down while its partitions change. Its own log then fits them.
#[test]
fn one_of_two_voters_is_restored_or_joins_only_if_the_copy_or_its_own_log_fits() {
    let place = cluster(TWO_VOTERS);
    for copy in 0..=LAST {
        let config = format!("sed 's/node.id=1/node.id=2/; s/dirs=d/dirs=restored{copy}/' c >c2");
        place.shell(&config).expect(0, "");
        let from = format!("broker{copy}");
        place.run(&["restore", "-c", "c2", "--from", &from, "--quorum", "static", "--yes"]).expect(0, "");
    }

    for (partitions, log, copy) in combinations() {
        set_node(&place, partitions, log);
        let may_lose = !fits(copy, partitions) && !log.is_some_and(|log| fits(log, partitions));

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
        let advice = run(&place, &refused).expect(5, "add its metadata directory with --from").err;
        place.shell(advice.lines().last().unwrap()).expect(0, "orders-0").expect(0, "0. Survey");

        let restore = format!("{refused} --from broker{partitions} --yes");
        run(&place, &restore).expect(0, "");
        run(&place, &restore).expect(0, "Nothing to restore");
        run(&place, "check-start").expect(0, "would start");
    }
}

#[test]
fn an_only_voter_starts_exactly_on_the_logs_that_fit_whatever_its_other_disk_does() {
    for other_disk in [":", "second_dir", "second_dir; echo version=x >e/meta.properties"] {
        let place = cluster(other_disk);

        for (partitions, log, copy) in combinations().filter(|(_, log, copy)| *log == Some(*copy)) {
            set_node(&place, partitions, log);
            let (code, text) = if fits(copy, partitions) { (0, "would start") } else { (1, "orders-0") };
            run(&place, "check-start").expect(code, text);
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
    assert!(is_refused(&prepared(&format!("{TWO_VOTERS}; {new_disk}")), "restore --from backup"));
}

#[test]
fn a_backup_that_was_copied_to_a_new_machine_neither_starts_nor_is_restored() {
    let place = prepared("second_dir; with log.dirs=e metadata.log.dir=d; rm -r d/orders-0");

    run(&place, "check-start").expect(1, "orders-0");
    assert!(is_refused(&place, "restore"));
}

/// The second replica keeps the rule for an only replica out of this test.
#[test]
fn if_no_record_names_the_disk_a_missing_replica_counts_unless_a_disk_is_new() {
    let replicas = "030000000100000002";
    let partition = format!("01030000000000${{id}}{replicas}0200000001010100000001{:016}00", 0);

    for (disks, code) in [(":", 1), ("second_dir", 0), ("second_dir; cp d/recovery-point* e", 1)] {
        let place = prepared(&format!("append $TOPIC {partition}; {disks}"));
        run(&place, "check-start").expect(code, if code == 1 { "such as t-0" } else { "would start" });
    }
}

#[test]
fn only_another_node_with_the_same_end_confirms_the_log() {
    let place = cluster(":");
    set_node(&place, LAST, Some(1));
    let others = "for dir in empty foreign; do cp -r broker1 $dir; done; rm -r empty/__cluster_metadata-0
        sed -i s/=Q3/=Q4/ foreign/meta.properties; cp -r d/__cluster_metadata-0 nameless";
    place.shell(others).expect(0, "");

    for dirs in ["d", "backup1", "empty", "foreign", "nameless", "broker0", "broker2", "broker1 backup2"] {
        let ran = run(&place, &format!("verify {dirs}"));
        assert!(ran.code <= 1 && !ran.out.contains("confirms"), "{dirs}: {}{}", ran.out, ran.err);
    }
    run(&place, "verify broker1").expect(0, "Node 2 confirms the end of the log");

    let json = run(&place, "verify broker1 --output json").out;
    let report: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(report["directories"][0]["confirmedBy"], 2, "{json}");
}
