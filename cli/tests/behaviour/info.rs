//! `kraftlog info`: it prints Kafka's texts, and reports problems that operators had.

use super::support::{DIR_A, ID, Place, Ran, STATIC, TWO_DIRS};

fn info(place: &Place) -> Ran {
    let before = place.tree();
    let ran = place.run(&["info", "-c", "F"]);
    assert_eq!(place.tree(), before, "info changed a file");
    ran
}

#[test]
fn a_formatted_directory_is_shown_as_kafka_shows_it() {
    let place = Place::new(STATIC);
    place.write(
        "d1/meta.properties",
        format!("version=1\ncluster.id={ID}\nnode.id=1\ndirectory.id={DIR_A}\n"),
    );
    let ran = info(&place);
    assert_eq!(
        (ran.code, ran.out.as_str()),
        (
            0,
            format!(
                "Found log directory:\n  d1\n\nFound metadata: {{cluster.id={ID}, directory.id={DIR_A}, \
                 node.id=1, version=1}}\n\n"
            )
            .as_str()
        )
    );
}

#[test]
fn missing_and_blank_directories_are_problems() {
    let place = Place::new(TWO_DIRS);
    std::fs::create_dir(place.path("d2")).unwrap();
    let ran = info(&place);
    assert_eq!(ran.code, 1);
    assert_eq!(
        ran.out,
        "Found log directory:\n  d2\n\nFound problems:\n  d1 does not exist\n  d2 is not formatted.\n\n"
    );
    place.write("d1", "a file");
    assert!(info(&place).out.contains("  d1 is not a directory\n"));
}

#[test]
fn files_with_the_same_lines_in_another_order_are_not_a_conflict() {
    let place = Place::new(TWO_DIRS);
    assert_eq!(place.format(&[]).code, 0);
    let text = String::from_utf8(place.read("d2/meta.properties")).unwrap();
    let mut lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
    lines.sort_unstable();
    place.write("d2/meta.properties", lines.join("\n"));
    let ran = info(&place);
    assert_eq!(ran.code, 0, "{}", ran.out);
    assert!(ran.out.starts_with("Found log directories:\n  d1\n  d2\n"), "{}", ran.out);
}

#[test]
fn a_changed_node_id_is_a_problem_with_both_ids() {
    let place = Place::new(STATIC);
    place.write(
        "d1/meta.properties",
        format!("version=1\ncluster.id={ID}\nnode.id=1389\ndirectory.id={DIR_A}\n"),
    );
    let ran = info(&place);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains("Stored node id 1389 doesn't match previous node id 1 in d1/meta.properties"));
}

#[test]
fn a_cloned_disk_is_a_problem_with_both_paths() {
    let place = Place::new(TWO_DIRS);
    for dir in ["d1", "d2"] {
        place.write(
            &format!("{dir}/meta.properties"),
            format!("version=1\ncluster.id={ID}\nnode.id=1\ndirectory.id={DIR_A}\n"),
        );
    }
    let ran = info(&place);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains(DIR_A) && ran.out.contains("of d1, but also of d2"), "{}", ran.out);
}

#[test]
fn every_version_of_meta_properties_is_recognized() {
    for (text, code, shown) in [
        ("version=1\nnode.id=1\n", 1, "cluster.id is missing, but version 1 requires it"),
        ("version=2\nnode.id=1\n", 0, "cluster id not yet known"),
        ("version=3\nnode.id=1\ncluster.id=x\n", 1, "version 3 is not known, known are 0 to 2"),
        ("version=2\ncluster.id=x\n", 1, "node.id is missing"),
        ("version=one\nnode.id=1\ncluster.id=x\n", 1, "version is \"one\", expected a number"),
        ("version=1\nnode.id=1 \ncluster.id=x\n", 1, "node.id is \"1 \", expected a number"),
        ("", 1, "no entry in the file"),
        ("broker.id=1\ncluster.id=x\n", 0, "It stays after the migration"),
        ("broker.id=1\n", 1, "the directories are formatted for legacy mode."),
        ("version=0\ncluster.id=x\n", 1, "the directories are formatted for legacy mode."),
    ] {
        let place = Place::new(STATIC);
        place.write("d1/meta.properties", text);
        let ran = info(&place);
        assert_eq!(ran.code, code, "{text:?} {}", ran.out);
        assert!(ran.out.contains(shown) || ran.err.contains(shown), "{text:?} {} {}", ran.out, ran.err);
    }
}

#[test]
fn json_output_is_one_object() {
    let place = Place::new(TWO_DIRS);
    place.write("d1/meta.properties", format!("version=1\ncluster.id={ID}\nnode.id=1\n"));
    let ran = place.run(&["info", "-c", "F", "--output", "json"]);
    assert_eq!(ran.code, 1);
    let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(report["metadata"]["cluster.id"], ID);
    assert_eq!(report["directories"][1]["state"], "missing");
    assert_eq!(report["problems"][0], "d2 does not exist");
}

/// Operators saw: `info` did not end, or used all memory of the machine. `meta.properties` was a pipe, or
/// the configuration was a device.
#[test]
fn info_does_not_wait_for_a_pipe_and_does_not_read_a_device_without_limit() {
    let place = Place::new(STATIC);
    std::fs::create_dir(place.path("d1")).unwrap();
    let made = std::process::Command::new("mkfifo").arg(place.path("d1/meta.properties")).status();
    assert!(made.unwrap().success());
    let ran = place.run(&["info", "-c", "F"]);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains("regular file"), "{}{}", ran.out, ran.err);
    std::fs::remove_file(place.path("d1/meta.properties")).unwrap();
    for args in [vec!["info", "-c", "/dev/zero"], vec!["info", "@/dev/zero"]] {
        let ran = place.run(&args);
        assert_eq!(ran.code, 1, "{args:?}");
        assert!(ran.err.contains("larger than 16 MiB"), "{args:?}: {}", ran.err);
    }
}

/// What Kafka's own classes read from the same directory is in `*.load.json`.
#[test]
fn the_metadata_log_of_a_real_kafka_is_described_as_kafka_reads_it() {
    for name in [
        "quorum-4.4.0/b9-broker-stopped",
        "quorum-4.4.0/c3-stopped",
        "lived-4.4.0/n1-stopped",
        "lived-4.0.2/n1-killed",
    ] {
        let place = Place::empty();
        place.unpack(name, "d1");
        let before = place.tree();
        let kafka = kraftlog_tests::fixtures::capture(name).load().unwrap();
        let ran = place.run(&["info", "d1", "--output", "json"]);
        assert_eq!(ran.code, 0, "{name}: {}{}", ran.out, ran.err);
        let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
        let log = &report["metadataLog"];
        assert_eq!(log["endOffset"], kafka["endOffset"], "{name}");
        assert_eq!(log["lastEpoch"], kafka["lastFetchedEpoch"], "{name}");
        assert_eq!(log["clusterId"], kafka["metaProperties"]["clusterId"], "{name}");
        assert_eq!(log["nodeId"], kafka["metaProperties"]["nodeId"], "{name}");
        let snapshot = format!("{}-{}", log["snapshot"]["endOffset"], log["snapshot"]["epoch"]);
        assert_eq!(snapshot, kafka["latestSnapshot"].as_str().unwrap(), "{name}");
        let text = place.run(&["info", "d1"]).out;
        assert!(text.starts_with("Found log directory:\n  d1\n\nFound metadata: {cluster.id="), "{text}");
        assert!(
            text.contains(&format!("end offset: {}, epoch {}", log["endOffset"], log["lastEpoch"])),
            "{text}"
        );
        assert_eq!(place.tree(), before, "info changed a file");
    }
}

#[test]
fn a_corrupt_metadata_log_is_a_problem_with_its_place() {
    let place = Place::empty();
    place.unpack("quorum-4.4.0/b9-broker-stopped", "d1");
    let log = "d1/__cluster_metadata-0/00000000000000001037.log";
    let mut bytes = place.read(log);
    bytes[200] ^= 1;
    place.write(log, bytes);
    let ran = place.run(&["info", "d1"]);
    assert_eq!(ran.code, 1);
    assert!(ran.out.contains("Found problem:\n  The metadata log cannot be read: "), "{}", ran.out);
    assert!(ran.out.contains("00000000000000001037.log"), "{}", ran.out);
}

#[test]
fn a_saved_metadata_log_needs_no_identity() {
    let place = Place::empty();
    place.unpack("quorum-4.4.0/b9-broker-stopped", "d1");
    std::fs::rename(place.path("d1/__cluster_metadata-0"), place.path("saved")).unwrap();
    let ran = place.run(&["info", "saved"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("end offset: 1134, epoch 11"), "{}", ran.out);
}
