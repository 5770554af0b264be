//! `kraftlog check-start`: what a start would find and do. It never changes anything.

use super::support::{DIR_A, DIR_B, DYNAMIC, ID, OTHER_ID, Place, Ran, STATIC, TWO_DIRS};
use kraftlog_io::DirLock;
use serde_json::{Value, json};

/// A broker with the log dirs `d1` and `d2`.
const BROKER: &str = "process.roles=broker\nnode.id=5\nlisteners=PLAINTEXT://broker-5.example:9092\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=ctrl-1.example:9093\nlog.dirs=d1,d2\n";

fn check_start(place: &Place, more: &[&str]) -> Ran {
    let before = place.tree();
    let ran = place.run(&[&["check-start", "-c", "F"], more].concat());
    assert_eq!(place.tree(), before, "check-start changed something");
    ran
}

/// The output without its last paragraph.
fn findings(ran: &Ran) -> &str {
    ran.out.split_once("\nNot checked: ").expect("it says what it has not checked").0
}

#[test]
fn a_new_broker_would_start_with_a_warning() {
    let place = Place::new(BROKER);
    std::fs::create_dir(place.path("d1")).unwrap();
    let ran = check_start(&place, &[]);
    let root = place.root.path().canonicalize().unwrap();
    let root = root.display();
    assert_eq!(
        (ran.code, findings(&ran).to_owned(), ran.err.as_str()),
        (
            0,
            format!(
                "Node 5 (broker) would start if it uses kraftlog, and learn its cluster id from its controllers. Apache Kafka \
                 must be formatted first.\n\n\
                 Log directories:\n  \
                 d1: has no meta.properties; the start would write a meta.properties, with a new directory.id\n  \
                 d2: does not exist; the start would write a meta.properties, with a new directory.id\n\n\
                 Warning: no log directory of node 5 has a meta.properties ({root}/d1, {root}/d2): this is its first start, or a \
                 disk is lost or not mounted\n"
            ),
            ""
        )
    );
    let ran = check_start(&place, &["--for", "kraftlog"]);
    let (_, not_checked) = ran.out.split_once("\nNot checked: ").unwrap();
    assert!(not_checked.starts_with("ports") && !not_checked.contains("records"), "{not_checked}");
    let ran = check_start(&place, &["--cluster-id", ID]);
    assert!(ran.out.starts_with(&format!("Node 5 (broker) would start in cluster {ID}.\n")), "{}", ran.out);
    assert!(ran.out.contains(&format!("with a new directory.id and cluster.id {ID}\n")), "{}", ran.out);
}

#[test]
fn a_first_controller_that_is_not_formatted_would_not_start() {
    let place = Place::new(STATIC);
    let ran = check_start(&place, &[]);
    assert_eq!(ran.code, 1);
    assert!(ran.out.starts_with("Node 1 (bootstrap controller) would not start.\n"), "{}", ran.out);
    assert!(ran.out.contains("\nProblem: no meta.properties found in "), "{}", ran.out);
    assert!(ran.out.contains("d1: format the node first (`kraftlog format`"), "{}", ran.out);
    assert_eq!(place.format(&[]).code, 0);
    let ran = check_start(&place, &[]);
    let complete = "Log directories:\n  d1: has a meta.properties, which is complete\n";
    assert_eq!((ran.code, findings(&ran).ends_with(complete)), (0, true), "{}", ran.out);
    let ran = check_start(&place, &["-t", OTHER_ID]);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains("Problem: Invalid cluster.id in: d1/meta.properties."), "{}", ran.out);
}

#[test]
fn json_output_says_what_is_done_in_each_directory() {
    let place = Place::new(BROKER);
    place.write("d1/meta.properties", format!("version=2\nnode.id=5\ndirectory.id={DIR_A}\n"));
    place.write(
        "d2/meta.properties",
        format!("version=1\ncluster.id={ID}\nnode.id=5\ndirectory.id={DIR_B}\n"),
    );
    let ran = check_start(&place, &["--output", "json"]);
    let mut report: Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(report["notChecked"].take()[0], "ports, host names, and other nodes");
    assert_eq!(report["warnings"].take()[0]["name"], "NotFormattedForKafka");
    assert_eq!(
        report,
        json!({
            "wouldStart": true,
            "nodeId": 5,
            "role": "broker",
            "clusterId": ID,
            "directories": [
                {
                    "path": "d1",
                    "state": "formatted",
                    "properties": { "directory.id": DIR_A, "node.id": "5", "version": "2" },
                    "error": null,
                    "action": "write",
                },
                {
                    "path": "d2",
                    "state": "formatted",
                    "properties": { "cluster.id": ID, "directory.id": DIR_B, "node.id": "5", "version": "1" },
                    "error": null,
                    "action": "keep",
                },
            ],
            "warnings": null,
            "notChecked": null,
            "isVoter": false,
            "kafka": "stops",
            "kraftlog": "starts",
            "problems": [],
        })
    );
    place.write("d1/meta.properties", format!("version=1\ncluster.id={OTHER_ID}\nnode.id=5\n"));
    let ran = check_start(&place, &["--output", "json"]);
    let report: Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!((ran.code, &report["wouldStart"]), (1, &json!(false)));
    assert_eq!(report["problems"][0]["name"], "ClusterIdMismatch");
    assert_eq!(report["directories"][0]["action"], Value::Null);
}

#[test]
fn a_node_that_runs_or_has_a_corrupt_log_would_not_start() {
    let place = Place::new(TWO_DIRS);
    assert_eq!(place.format(&[]).code, 0);
    assert_eq!(check_start(&place, &[]).code, 0);
    {
        let _lock = DirLock::acquire(&place.path("d2")).unwrap();
        let ran = check_start(&place, &[]);
        assert_eq!(ran.code, 1);
        let text = format!("Problem: d2 is in use by process {}; stop that node first\n", std::process::id());
        assert!(findings(&ran).ends_with(&text), "{}", ran.out);
    }
    place.write("d1/__cluster_metadata-0/quorum-state", "");
    let ran = check_start(&place, &[]);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains("Problem: d1/__cluster_metadata-0/quorum-state cannot be read"), "{}", ran.out);
}

#[test]
fn a_missing_configuration_is_a_usage_error() {
    let place = Place::new(DYNAMIC);
    assert_eq!(place.run(&["check-start"]).code, 2);
    assert_eq!(place.run(&["check-start", "-c", "missing"]).code, 3);
}

#[test]
fn a_misspelled_back_end_gets_a_warning() {
    let place = Place::new(BROKER);
    for args in [&["check-start", "-c", "F"][..], &["format", "-c", "F", "-t", ID]] {
        let ran: Ran = place.command(args).env("KRAFTLOG_IO", "io_uring").output().unwrap().into();
        assert_eq!(ran.code, 0, "{}", ran.err);
        assert!(ran.err.contains("warning: KRAFTLOG_IO is `io_uring`"), "{}", ran.err);
    }
}
