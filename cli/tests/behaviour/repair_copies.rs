//! Damage that only another copy of the log can show or repair.

use super::check_start_table::prepared;
use super::verify::{names, node_tree, unchanged_json};

/// Kafka has cut the log at a damaged batch, and removed the files after it.
#[test]
fn a_log_that_kafka_has_cut_comes_back_from_the_newest_copy() {
    let place = prepared("three_runs; rm -r $M; cp -r old/__cluster_metadata-0 d");
    let (_, report) = unchanged_json(&place, &["verify", "d", "copy"]);
    assert_eq!(report["newest"], "copy", "{report:#}");
    let ran = place.run(&["restore", "-c", "c", "--from", "copy", "--yes"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    assert_eq!(place.run(&["diff", "d", "copy", "--from", "194", "--to", "194"]).code, 0);
}

#[test]
fn another_copy_shows_a_changed_epoch_that_no_other_file_has() {
    let place = prepared(
        "three_runs; rm $M/leader-epoch-checkpoint; edit $M/quorum-state s/:3,/:9,/; epoch=4; append $NOOP; rm -r copy; cp -r d copy; put $LOG 4105 05",
    );
    let (code, report) = unchanged_json(&place, &["verify", "d", "copy"]);
    assert!(code == 1 && !names(&report, "findings").is_empty(), "{report:#}");
}

#[test]
fn another_copy_shows_a_cut_end_and_has_what_an_index_names() {
    let place = prepared("three_runs; killed; shorten $LOG 98; put ${LOG%log}index 0 0000003400000f98");
    let (_, report) = unchanged_json(&place, &["verify", "d", "copy"]);
    assert_eq!(report["newest"], "copy", "{report:#}");
    assert_eq!(place.run(&["repair", "d", "--from", "copy", "--yes"]).code, 0);
    let log = "00000000000000000142.log";
    assert!(node_tree(&place, "d")[log] == node_tree(&place, "copy")[log]);
}

#[test]
fn a_last_batch_with_a_sector_of_zeros_comes_from_a_copy() {
    let place =
        prepared("three_runs; killed; append $NOOP; cp $LOG copy/__cluster_metadata-0; zeros $LOG 4098 4094");
    assert_eq!(place.run(&["repair", "d", "--from", "copy", "--yes"]).code, 0);
    let log = "00000000000000000142.log";
    assert!(node_tree(&place, "d")[log] == node_tree(&place, "copy")[log]);
}

#[test]
fn another_node_shows_a_changed_cluster_id() {
    let place = prepared("three_runs; edit d/meta.properties s/Q3Bu/R4Cv/");
    let (code, report) = unchanged_json(&place, &["verify", "copy", "d"]);
    assert!(code == 1 && names(&report, "findings").contains(&"ClusterIdMismatch"), "{report:#}");
}
