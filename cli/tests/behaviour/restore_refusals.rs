//! `kraftlog restore` refuses what could lose or mix data, and changes nothing.

use super::restore::{BROKER, OLD_CONTROLLER, lost_controller, survivor};
use super::support::{DYNAMIC, Place};

/// Runs `restore` with `--yes`, which must end with this status and change nothing. Returns the messages.
fn refused(place: &Place, more: &[&str], code: i32) -> String {
    let before = place.tree();
    let ran = place.run(&[&["restore", "-c", "F", "--yes"], more].concat());
    assert_eq!(ran.code, code, "{more:?}: {}{}", ran.out, ran.err);
    assert!(place.tree() == before, "{more:?} changed something");
    ran.err
}

#[test]
fn a_corrupt_copy_is_refused_and_the_next_best_one_is_named() {
    let place = survivor();
    let log = "broker/__cluster_metadata-0/00000000000000001037.log";
    let mut bytes = place.read(log);
    bytes[200] ^= 1;
    place.write(log, bytes);
    let err = refused(&place, &["--from", "broker"], 5);
    assert!(err.contains("00000000000000001037.log"), "{err}");
    let advice = err.lines().last().unwrap();
    assert!(advice.ends_with("/d1"), "{err}");
    // It shows what is missing, and writes nothing yet.
    let before = place.tree();
    let ran = place.shell(advice);
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.out.lines().last().unwrap().contains("/d1 --plan ") && place.tree() == before, "{}", ran.out);
}

/// One controller was left, and led. The restored one became a second leader.
#[test]
fn a_log_that_has_grown_since_the_report_of_its_machine_is_refused() {
    let place = lost_controller();
    let report = place.run(&["info", "broker", "--output", "json"]).out;
    place.write("broker.json", &report);
    let ran = place.run(&["restore", "-c", "F", "--from", "broker", "--from", "broker.json"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    for end in [1120, 1140] {
        place.write("broker.json", report.replace("\"endOffset\":1134", &format!("\"endOffset\":{end}")));
        let err = refused(&place, &["--from", "broker", "--from", "broker.json"], 5);
        assert!(
            err.contains("a controller still leads this cluster") && err.contains("describe --status"),
            "{err}"
        );
    }
}

#[test]
fn copies_of_two_clusters_are_refused() {
    let place = lost_controller();
    place.unpack("lived-4.4.0/n2-broker-stopped", "foreign");
    let err = refused(&place, &["--from", "broker", "--from", "foreign"], 5);
    assert!(err.contains("broker belongs to cluster") && err.contains("foreign to cluster"), "{err}");
}

#[test]
fn a_directory_that_is_not_empty_is_refused() {
    let place = lost_controller();
    place.write("d1/data", "x");
    let err = refused(&place, &["--from", "broker"], 5);
    assert!(err.contains("d1") && err.contains("data"), "{err}");
}

/// `metadata.log.dir` was changed once, and the old log stayed where it was. Kafka refused to start after the restore.
#[test]
fn an_old_log_in_another_log_directory_is_refused() {
    let place = survivor();
    place.write("F", DYNAMIC.replace("log.dirs=d1", "log.dirs=d0,d1"));
    let err = refused(&place, &["--from", "broker"], 5);
    assert!(err.contains("d1/__cluster_metadata-0 is a metadata log"), "{err}");
    assert!(err.contains("copy the meta.properties that was beside it"), "{err}");
    // The operator follows the advice. This log is the only copy.
    std::fs::create_dir(place.path("moved")).unwrap();
    std::fs::rename(place.path("d1/__cluster_metadata-0"), place.path("moved/__cluster_metadata-0")).unwrap();
    std::fs::copy(place.path("d1/meta.properties"), place.path("moved/meta.properties")).unwrap();
    let ran = place.run(&["restore", "-c", "F", "--from", "moved", "--yes"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
    // An earlier version restored beside the old log. The next run said that nothing had to be restored.
    std::fs::rename(place.path("moved/__cluster_metadata-0"), place.path("d1/__cluster_metadata-0")).unwrap();
    let err = refused(&place, &["--from", "broker"], 5);
    assert!(err.contains("d1/__cluster_metadata-0 is a metadata log"), "{err}");
}

/// The operator moved it away, and lost the newest log.
#[test]
fn a_log_without_an_identity_beside_it_is_named_as_a_copy() {
    let place = survivor();
    std::fs::remove_file(place.path("d1/meta.properties")).unwrap();
    let err = refused(&place, &["--from", "broker"], 5);
    assert!(err.contains("contains __cluster_metadata-0") && err.contains("with --from, too"), "{err}");
}

/// The restore removes it first. It did so with a copy that was named by another path.
#[test]
fn what_an_unfinished_restore_left_is_refused_by_any_path() {
    let place = survivor();
    place.unpack(BROKER, "d1/__cluster_metadata-0/kraftlog.new");
    let err = refused(&place, &["--from", "./broker/../d1/__cluster_metadata-0/kraftlog.new"], 5);
    assert!(err.contains("would be deleted"), "{err}");
}

#[test]
fn a_directory_of_another_node_is_refused() {
    let place = lost_controller();
    place.unpack(OLD_CONTROLLER, "d1");
    place.write("F", DYNAMIC.replace("node.id=1", "node.id=2"));
    assert!(refused(&place, &["--from", "broker"], 5).contains("node id"));
}

#[test]
fn a_running_controller_is_refused_and_a_running_broker_is_not() {
    let place = survivor();
    let lock = kraftlog_io::DirLock::acquire(&place.path("d1")).unwrap();
    assert!(refused(&place, &["--from", "broker"], 4).contains("a running node uses d1"));
    // Node 5 is restored from the log of controller 1, which still runs.
    place.write("F", DYNAMIC.replace("node.id=1", "node.id=5").replace("log.dirs=d1", "log.dirs=d5"));
    assert!(refused(&place, &["--from", "broker", "--from", "d1"], 4).contains("a running node uses d1"));
    drop(lock);
    let _broker = kraftlog_io::DirLock::acquire(&place.path("broker")).unwrap();
    let ran = place.run(&["restore", "-c", "F", "--from", "broker", "--yes"]);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn usage_errors_have_exit_status_2_and_missing_files_3() {
    let place = lost_controller();
    place.write(
        "broker.properties",
        "process.roles=broker\nnode.id=9\nlisteners=PLAINTEXT://h:9092\n\
        controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=h:9093\nlog.dirs=broker\n",
    );
    place.write("empty.properties", "");
    std::fs::create_dir(place.path("d1")).unwrap();
    for (args, code, text) in [
        (&["restore"][..], 2, "--config"),
        (&["restore", "-c", "F"], 2, "--from"),
        (&["restore", "-c", "F", "--discard-old", "--from", "copy"], 2, "--from"),
        (&["restore", "-c", "empty.properties", "--from", "broker"], 2, "process.roles"),
        (&["restore", "-c", "nowhere", "--from", "broker"], 3, "nowhere"),
        (&["restore", "-c", "F", "--from", "nowhere"], 3, "--from nowhere"),
        // The directory of the node itself, which is new.
        (&["restore", "-c", "F", "--from", "broker", "--older-copy", "d1"], 2, "d1 contains no metadata log"),
        (&["restore", "-c", "broker.properties", "--from", "broker"], 5, "process.roles"),
    ] {
        let before = place.tree();
        let ran = place.run(args);
        assert_eq!(ran.code, code, "{args:?}: {}{}", ran.out, ran.err);
        assert!(ran.err.contains(text), "{args:?}: {}", ran.err);
        assert!(place.tree() == before, "{args:?} changed something");
    }
}

/// The file may come from anywhere.
#[test]
fn a_file_that_is_not_a_report_is_refused_with_its_name() {
    let place = lost_controller();
    let report = place.run(&["info", "broker", "--output", "json"]).out;
    let deep = "[".repeat(1_000_000);
    for content in [
        "",
        "{}",
        "null",
        "[1]",
        "\u{0}\u{1}",
        &deep,
        &report[..report.len() / 2],
        &report.replace("\"endOffset\":1134", "\"endOffset\":-1"),
        &report.replace("\"endOffset\":1134", "\"endOffset\":99999999999999999999"),
        &report.replace("\"lastEpoch\":11", "\"lastEpoch\":-5"),
        &report.replace("\"knownEpoch\":11", "\"knownEpoch\":11.5"),
        &report.replace("\"host\":\"", "\"host\":\"x\\nreboot"),
    ] {
        place.write("report.json", content);
        let err = refused(&place, &["--from", "broker", "--from", "report.json"], 2);
        assert!(err.starts_with("--from report.json cannot be used: "), "{err}");
        assert!(err.len() < 2000, "{err}");
    }
    assert!(refused(&place, &["--from", "/dev/zero"], 2).contains("larger than 16 MiB"));
    let huge = report.replace("\"knownEpoch\":11", "\"knownEpoch\":2147483647");
    place.write("report.json", huge);
    assert!(refused(&place, &["--from", "broker", "--from", "report.json"], 5).contains("epoch"));
}

#[test]
fn a_refusal_in_json_has_the_copies_and_one_error() {
    let place = lost_controller();
    place.write("d1/data", "x");
    let ran = place.run(&["restore", "-c", "F", "--from", "broker", "--output", "json"]);
    assert_eq!(ran.code, 5);
    let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!((&report["restored"], &report["copies"][0]["nodeId"]), (&false.into(), &9.into()));
    let error: serde_json::Value = serde_json::from_str(&ran.err).unwrap();
    assert_eq!(error["error"]["name"], "Refused");
}
