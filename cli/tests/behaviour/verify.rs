//! `verify` on sound directories, on several nodes, and beside a node that runs.

use super::check_start_table::prepared;
use super::support::Place;
use kraftlog_io::DirLock;
use kraftlog_tests::fixtures::{PART_DIR, captures};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Runs a command that must change nothing. Returns its exit code and its JSON output.
pub(crate) fn unchanged_json(place: &Place, args: &[&str]) -> (i32, Value) {
    let before = place.tree();
    let ran = place.run(&[args, &["--output", "json"]].concat());

    let after = place.tree();
    let paths = before.keys().chain(after.keys());
    let changed = BTreeSet::from_iter(paths.filter(|&path| before.get(path) != after.get(path)));
    assert!(changed.is_empty(), "{args:?} has changed {changed:?}");

    (ran.code, serde_json::from_str(&ran.out).unwrap_or_else(|_| ran.err.into()))
}

/// The files directly in the partition directory of `dir`.
pub(crate) fn node_tree(place: &Place, dir: &str) -> BTreeMap<String, Vec<u8>> {
    let prefix = format!("{dir}/{PART_DIR}/");
    let files = place
        .tree()
        .into_iter()
        .filter_map(|(path, (_, bytes))| Some((path.strip_prefix(&prefix)?.to_owned(), bytes?)));
    files.filter(|(name, _)| !name.contains('/')).collect()
}

/// The names of the `findings` or `notes` of all directories.
pub(crate) fn names<'a>(report: &'a Value, list: &str) -> Vec<&'a str> {
    let dirs = report["directories"].as_array().unwrap_or_else(|| panic!("{report}"));
    dirs.iter()
        .flat_map(|dir| dir[list].as_array().unwrap())
        .map(|one| one["name"].as_str().unwrap())
        .collect()
}

/// The names of the findings of `verify` with these arguments.
#[track_caller]
pub(crate) fn findings(place: &Place, args: &[&str]) -> Vec<String> {
    let (code, report) = unchanged_json(place, &[&["verify"], args].concat());
    let findings = Vec::from_iter(names(&report, "findings").into_iter().map(str::to_owned));
    assert_eq!(code, i32::from(!findings.is_empty()), "{report:#}");
    findings
}

fn quorum(nodes: &[&str]) -> Place {
    let place = Place::empty();
    nodes.iter().for_each(|node| place.unpack(&format!("quorum-4.4.0/{node}"), node));
    place
}

#[test]
fn no_directory_of_a_real_kafka_has_a_finding() {
    let more = [
        "lived-3.7.2/n1-stopped",
        "lived-3.9.1/n1-stopped",
        "single-node-4.4.0/stopped",
        "single-node-4.4.0/three-runs",
    ];
    let (mut verified, all) = (0, captures());
    for name in all.iter().map(|capture| capture.name.as_str()).chain(more) {
        let place = Place::empty();
        place.unpack(name, "d");
        if place.path("d/meta.properties").exists() {
            let ran = place.run(&["verify", "d", "--deep"]);
            assert!(ran.code == 0 && ran.out.ends_with("Verdict: sound\n"), "{name}: {}{}", ran.out, ran.err);
            verified += 1;
        }
    }
    assert!(verified >= 60, "{verified}");
}

#[test]
fn the_logs_of_one_quorum_agree() {
    let nodes = ["c1-stopped", "c2-stopped", "c3-stopped", "c4-stopped", "b9-broker-stopped"];
    let (code, report) = unchanged_json(&quorum(&nodes), &[&["verify"], &nodes[..]].concat());
    let results =
        Vec::from_iter(report["comparisons"].as_array().unwrap().iter().map(|pair| &pair["result"]));
    assert_eq!((code, results), (0, vec![&Value::from("equal"); 10]), "{report:#}");
}

#[test]
fn a_tail_that_the_quorum_has_truncated_is_a_divergence_and_no_finding() {
    let nodes = ["c1-killed-with-uncommitted-tail", "c1-running-after-truncation"];
    let place = quorum(&nodes);
    // Kafka's second directory has a new epoch from there on.
    let epochs =
        String::from_utf8(place.read(&format!("{}/{PART_DIR}/leader-epoch-checkpoint", nodes[1]))).unwrap();
    let first_new = epochs.lines().find_map(|line| line.strip_prefix("10 ")).unwrap().parse::<i64>().unwrap();
    let (code, report) = unchanged_json(&place, &["verify", nodes[0], nodes[1]]);
    let pair = &report["comparisons"][0];
    assert_eq!((code, &pair["result"], &pair["fromOffset"]), (0, &"diverged".into(), &first_new.into()));
    assert_eq!(report["newest"], nodes[1]);
}

#[test]
fn two_histories_with_one_cluster_id_conflict_and_neither_repairs_the_other() {
    let place = prepared("mv d other; mkdir d; three_runs; damage $MIDDLE 600");
    let (code, report) = unchanged_json(&place, &["verify", "copy", "other"]);
    let pair = &report["comparisons"][0];
    assert_eq!((code, &report["verdict"], &pair["result"]), (1, &"inconsistent".into(), &"conflict".into()));
    let (code, error) = unchanged_json(&place, &["repair", "d", "--from", "other", "--yes"]);
    assert!(code == 5 && error.to_string().contains("another history"), "{error}");
}

#[test]
fn a_locked_directory_is_refused_under_each_name_unless_it_is_read_live() {
    let place = prepared("three_runs; ln -s d link; append $NOOP; shorten $LOG 9");
    let _lock = DirLock::acquire(&place.path("d")).unwrap();
    let absolute = place.path("d/__cluster_metadata-0");
    for name in ["d", "link", absolute.to_str().unwrap()] {
        for command in ["verify", "repair"] {
            let ran = place.run(&[command, name]);
            assert!(ran.code == 4 && ran.err.contains("/.lock"), "{command} {name}: {}", ran.err);
        }
    }
    let ran = place.run(&["verify", "-c", "c", "--live"]);
    assert!(ran.code == 0 && ran.err.contains("may look torn"), "{}{}", ran.out, ran.err);
    assert_eq!(
        place
            .shell(
                "printf x | dd of=d/__cluster_metadata-0/00000000000000000070.log seek=600 bs=1 conv=notrunc"
            )
            .code,
        0
    );
    assert_eq!(names(&unchanged_json(&place, &["verify", "d", "--live"]).1, "findings"), ["CorruptBatch"]);
}

#[test]
fn a_log_that_is_missing_or_has_no_bootstrap_records_is_not_sound() {
    for (commands, finding) in [
        ("rm -r $M", "LostRecords"),
        ("new; next=0; append $TOPIC", "ReplayConflict"),
        ("new; next=0; append $BEGIN $(feature metadata.version 33)", "ReplayConflict"),
    ] {
        let (code, report) = unchanged_json(&prepared(commands), &["verify", "-c", "c", "--deep"]);
        assert_eq!((code, names(&report, "findings")), (1, vec![finding]), "{commands}");
    }
}

#[test]
fn the_directories_of_this_engine_are_sound() {
    assert_eq!(prepared("new --experimental-cluster-id-record").run(&["verify", "d", "--deep"]).code, 0);
    let place = Place::empty();
    assert_eq!(place.run(&["demo", "--dir", "d"]).code, 0);
    let ran = place.run(&["verify", "d"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
}

/// The manual leads from these lines to a command.
#[test]
fn a_real_kafka_has_printed_the_errors_in_the_manual() {
    let read =
        |path: &str| std::fs::read_to_string(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let (manual, printed) = (
        read("docs/repair.md"),
        read("operators/tests/start/verdicts") + &read("operators/tests/start/damage-verdicts"),
    );
    let rows = manual
        .lines()
        .skip_while(|line| !line.starts_with("| Kafka prints"))
        .take_while(|line| !line.is_empty());
    let quotes = Vec::from_iter(rows.flat_map(|row| row.strip_prefix("| `")?.split("` |").next()));
    assert!(!quotes.is_empty());
    for part in quotes.iter().flat_map(|quote| quote.split("`, `")).flat_map(|line| line.split("...")) {
        assert!(printed.contains(part), "{part}");
    }
}
