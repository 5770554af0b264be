//! `kraftlog check-start` and a real Kafka get the same directories and configurations: those of `operators/tests/start/table`.

use super::support::{Place, Ran, as_user};
use serde_json::Value;
use std::process::Command;

pub(crate) const TABLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../operators/tests/start");
const BINARY: &str = env!("CARGO_BIN_EXE_kraftlog");

/// The configuration `c` and the directory `d` of a real Kafka, after these commands of `operators/tests/start/prepare`.
pub(crate) fn prepared(commands: &str) -> Place {
    let place = Place::empty();
    let mut prepare = Command::new(format!("{TABLE}/prepare"));
    prepare.arg(commands).env("KRAFTLOG_BIN", BINARY).current_dir(place.root.path());
    let ran: Ran = prepare.output().unwrap().into();
    assert_eq!(ran.code, 0, "{commands}: {}", ran.err);
    place
}

fn check(place: &Place, more: &[&str]) -> Ran {
    let before = place.tree();
    let ran = place.run(&[&["check-start", "-c", "c"], more].concat());
    assert!(place.tree() == before, "check-start changed something");
    ran
}

fn report(place: &Place) -> Value {
    serde_json::from_str(&check(place, &["--output", "json"]).out).unwrap()
}

/// Like `check`, but permissions apply to root, too. `None` if that is not possible here.
fn check_as_user(place: &Place, more: &[&str]) -> Option<Ran> {
    let prefix = as_user();
    let applies =
        place.shell(&format!("touch probe && chmod 0 probe && {prefix} sh -c '! cat probe'")).code == 0;
    let mut command = Command::new("env");
    command.args(prefix.split(' ')).args([BINARY, "check-start", "-c", "c"]).args(more);
    let ran = applies.then(|| command.current_dir(place.root.path()).output().unwrap().into());
    place.shell("chmod -R u+rwX .");
    ran
}

#[test]
fn the_verdict_is_that_of_a_real_kafka() {
    let [table, verdicts] =
        ["table", "verdicts"].map(|name| std::fs::read_to_string(format!("{TABLE}/{name}")).unwrap());
    let rows: Vec<&str> = table.lines().filter(|line| line.starts_with(char::is_alphabetic)).collect();
    assert_eq!(rows.len() + 1, verdicts.lines().count(), "run operators/tests/start/renew");
    let mut wrong = Vec::new();
    for row in rows {
        let [name, expected, commands] = row.splitn(3, " | ").collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let stored = verdicts.lines().find_map(|line| line.strip_prefix(&format!("{name} | {commands} | ")));
        let real = stored.unwrap_or_else(|| panic!("{name} has changed: run operators/tests/start/renew"));
        let (place, args) = (prepared(commands), ["--for", "kafka", "--output", "json"]);
        let ran = if name.starts_with("access/") {
            check_as_user(&place, &args)
        } else {
            Some(check(&place, &args))
        };
        let Some(ran) = ran else {
            kraftlog_not_run::not_run!("{name} (permissions do not apply to this process)");
            continue;
        };
        let report: Value = serde_json::from_str(&ran.out).unwrap_or_default();
        let effect = report["kafka"].as_str().unwrap_or_default();
        let agrees = match real.split(' ').next().unwrap() {
            "starts" if name.starts_with("unnoticed/") => effect == "unsafe",
            "starts" => ran.code == 0,
            "loses" => ["warning", "unsafe"].contains(&effect),
            _ => effect != "starts",
        };
        let list = &report[if ran.code == 0 { "warnings" } else { "problems" }];
        let found = format!("{effect} {}", list[0]["name"].as_str().unwrap_or_default());
        if !agrees || found.trim() != expected || ran.code != i32::from(["unsafe", "stops"].contains(&effect))
        {
            wrong
                .push(format!("{name}: expected {expected}, found {found} {list} {}; Kafka {real}", ran.err));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_problem_of_kafka_alone_does_not_count_for_a_kraftlog_node() {
    let place = prepared("mkdir d/lost+found; with num.io.threads=2");
    let ran = check(&place, &[]);
    assert_eq!(ran.code, 1);
    assert!(
        ran.out.contains(") would not start with Apache Kafka. A node that uses kraftlog can start.\n"),
        "{}",
        ran.out
    );
    assert!(ran.out.contains("\nProblem: d/lost+found is not a topic partition"), "{}", ran.out);
    let ran = check(&place, &["--for", "kafka"]);
    assert!(ran.out.contains("the other settings of the server (1)"), "{}", ran.out);
    assert_eq!(check(&place, &["--for", "kraftlog"]).code, 0);
}

/// Operators saw: `info` called the older snapshot the newest, and Kafka did not start.
#[test]
fn a_damaged_snapshot_is_named_with_the_way_out() {
    let place = prepared("shorten $NEWEST 100; printf %s $NEWEST >name");
    let name = String::from_utf8(place.read("name")).unwrap();
    for ran in [check(&place, &[]), place.run(&["info", "-c", "c"]), place.run(&["info", "d"])] {
        assert_eq!(ran.code, 1);
        assert!(ran.out.contains(&format!("the snapshot {name} is damaged")), "{}", ran.out);
        assert!(ran.out.contains("move it out of the directory"), "{}", ran.out);
    }
    let ran = check(&prepared("clean; append $NOOP; damage $NEWEST 300"), &[]);
    assert!(ran.out.contains("from another node or a backup"), "{}", ran.out);
}

#[test]
fn an_empty_cluster_id_gets_a_warning() {
    let place = prepared("edit d/meta.properties 's/cluster.id=.*/cluster.id=/'");
    let text = "cluster.id in d/meta.properties is probably wrong: it is empty";
    let ran = check(&place, &[]);
    assert!(ran.out.contains(text) && !ran.out.contains("is complete"), "{}", ran.out);
    assert!(place.run(&["info", "-c", "c"]).err.contains(text));
}

#[test]
fn a_restored_controller_is_a_voter_and_all_of_its_closed_log_is_read() {
    let place = prepared("\"$KRAFTLOG_BIN\" restore -c c --yes; dynamic");
    let ran = check(&place, &[]);
    assert!(ran.out.starts_with("Node 1 (voting controller) would start"), "{}", ran.out);
    let report = report(&place);
    assert_eq!((&report["role"], &report["isVoter"]), (&"observer controller".into(), &true.into()));
    let segment = "d/__cluster_metadata-0/00000000000000000000.log";
    let mut bytes = place.read(segment);
    bytes[200] ^= 1;
    place.write(segment, bytes);
    let ran = check(&place, &[]);
    assert!(ran.out.contains(&format!("Problem: {segment} is corrupt")), "{}", ran.out);
}

#[test]
fn listeners_on_all_addresses_must_be_advertised() {
    let bound = "with listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093";
    let ran = check(&prepared(bound), &[]);
    assert!(ran.out.contains("advertised.listeners must give"), "{}", ran.out);
    assert_eq!(check(&prepared(&format!("{bound} advertised.listeners=PLAINTEXT://$B")), &[]).code, 0);
}

#[test]
fn a_node_with_other_voters_can_fetch_its_lost_log() {
    let ran = check(&prepared("rm -r $M; broker"), &[]);
    assert_eq!((ran.code, ran.out.contains("Warning")), (0, false), "{}", ran.out);
    for (lost, text) in [("$M", "*-stray"), ("$M/quorum-state", "could vote twice")] {
        let ran = check(&prepared(&format!("rm -r {lost}; with controller.quorum.voters=1@$C,2@$X")), &[]);
        assert_eq!((ran.code, ran.out.contains(text)), (0, true), "{}", ran.out);
    }
}

#[test]
fn the_mark_of_a_new_voter_is_a_warning_for_kafka() {
    let place = prepared("mv $M/quorum-state $M/kraftlog.new-voter; with controller.quorum.voters=1@$C,2@$X");
    let ran = check(&place, &[]);
    assert_eq!((ran.code, ran.out.contains("Kafka ignores that file")), (0, true), "{}", ran.out);
}

#[test]
fn root_is_told_about_files_that_the_owner_of_the_directory_cannot_use() {
    let place = prepared(":");
    if !rustix::process::getuid().is_root() || place.shell("chown -R 1234:1234 d").code != 0 {
        return kraftlog_not_run::not_run!("needs root");
    }
    assert!(!check(&place, &[]).out.contains("Warning"));
    place.shell("chown 0:0 d/orders-0/*.log");
    let ran = check(&place, &[]);
    assert!(ran.out.contains("Warning: user 1234 owns d, but may not use d/orders-0/0"), "{}", ran.out);
}

#[test]
fn a_kraftlog_node_is_judged_by_what_its_loader_does() {
    for (commands, kafka, kraftlog) in [
        ("add_to_snapshot $BEGIN $END", "stops", "unsafe"),
        ("append $BEGIN $TOPIC $END", "stops", "starts"),
        ("broker; append $TOPIC $TOPIC", "unsafe", "unsafe"),
        // A PartitionRecord with the partition id -1.
        ("append $TOPIC 010300ffffffff${id}01010101ffffffff000000000000000000", "warning", "unsafe"),
    ] {
        let report = report(&prepared(commands));
        assert!(report["kafka"] == kafka && report["kraftlog"] == kraftlog, "{commands}: {report}");
    }
}

#[test]
fn a_snapshot_before_a_transaction_hides_no_other_finding() {
    let report = report(&prepared("append $BEGIN $TOPIC $END; dynamic"));
    assert_eq!(report["problems"][1]["name"], "NoVoters", "{report}");
}

#[test]
fn a_snapshot_may_be_moved_away_only_if_recovery_can_do_without_it() {
    for (commands, is_redundant) in [
        ("damage $NEWEST 300", true),
        ("new; damage $ZERO 200", false),
        (
            "clean; append $NOOP; cp $NEWEST kept; old=$NEWEST; snapshot_at_end; mv kept $old; damage $NEWEST 300",
            true,
        ),
    ] {
        let out = check(&prepared(commands), &[]).out;
        assert!(
            out.contains("is damaged") && out.contains("move it out") == is_redundant,
            "{commands}: {out}"
        );
    }
}
