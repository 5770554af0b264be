//! Each row in the tables of `docs/repair.md` is carried out by a test, or says that it was not tried.

use super::check_start_table::prepared;
use super::verify::{names, node_tree, unchanged_json};

/// The beginning of a row, and what carries it out: a row of `tests/start/damage`, a case of `tests/interop/repair`, or a test.
const SHOWN_BY: &[(&str, &[&str])] = &[
    ("`Record is corrupt", &["snapshot/record", "snapshot/empty", "snapshot/needed"]),
    ("`Found record size 0", &["torn/lost-base-offset"]),
    ("`Invalid magic", &["batch/magic", "batch/base-offset", "torn/failed-roll"]),
    ("`Unable to replay`", &["snapshot/cut", "record/conflict"]),
    ("`Inconsistent snapshot state", &["snapshot/needed-lost"]),
    ("`entries in checkpoint file", &["derived/epochs-cut", "derived/epochs-zeros", "kafka-files"]),
    ("`NumberFormatException", &["identity/misleading-name", "kafka-files"]),
    ("`Cannot invoke", &["derived/topic-id-empty"]),
    ("`No FeatureLevelRecord", &["derived/legacy-bootstrap"]),
    ("`No readable meta.properties", &["identity/lost", "identity/empty", "kafka-files"]),
    ("`File ended prematurely`", &["vote/empty", "vote/cut", "forget-vote"]),
    ("`Unknown metadata id`", &["newer/record-type", "newer/feature"]),
    ("either `No space left", &["on_a_full_disk_the_printed_command_moves_old_files_away_and_can_be_undone"]),
    ("no error, but topics", &["a_log_that_kafka_has_cut_comes_back_from_the_newest_copy"]),
    ("anything else", &["the_verdict_is_that_of_a_real_kafka"]),
    ("`sound`", &["no_directory_of_a_real_kafka_has_a_finding"]),
    ("`torn`", &["torn/header"]),
    ("`inconsistent`", &["derived/index-entry"]),
    ("`newer`", &["newer/record-type"]),
    ("`corrupt`", &["batch/record"]),
    ("`foreign`", &["identity/other-node"]),
    ("a record type, record version", NOT_UNDERSTOOD),
    ("a tagged field", NOT_UNDERSTOOD),
    ("a `metadata.version`", NOT_UNDERSTOOD),
    ("another feature", NOT_UNDERSTOOD),
    ("the type or a tagged field", NOT_UNDERSTOOD),
    ("a feature such as", &["another_distribution_is_named"]),
    ("no `metadata.version`", &["a_cluster_from_before_kafka_3_3_is_sound_and_gets_its_next_step"]),
    ("a `kraft.version`", &["a_log_that_this_build_cannot_continue_is_backed_up_and_no_restore_is_offered"]),
    ("several directories", &["the_logs_of_one_quorum_agree"]),
    ("`--deep`", &["snapshot/other-state"]),
    ("`--threads COUNT`", &["the_number_of_threads_changes_no_output"]),
    ("`--live`", &["a_locked_directory_is_refused_under_each_name_unless_it_is_read_live"]),
    ("none", &["derived/index-entry", "derived/state", "torn/header", "snapshot/record", "kafka-files"]),
    (
        "`--from COPY`",
        &["batch/record", "a_damaged_zero_checkpoint_comes_from_a_backup_of_the_same_directory"],
    ),
    ("`--start-at-snapshot`", &["batch/before-snapshot"]),
    (
        "`--rebuild-identity`",
        &["identity/lost", "one_damaged_line_is_damage_and_the_node_gets_all_its_ids_back"],
    ),
    ("`--cluster-id ID`", &["a_single_node_without_a_copy_takes_its_cluster_id_from_the_option"]),
    ("`--accept-loss`", SIGN),
    ("`accept-loss`", SIGN),
    (
        "a producer snapshot",
        &[
            "segment/last-batches-lost",
            "an_only_voter_that_has_lost_its_end_goes_back_to_its_newest_snapshot_on_request",
        ],
    ),
    ("`leader-epoch-checkpoint` with", &["small_files_prove_a_log_of_which_nothing_is_left"]),
    ("a snapshot beyond", &["a_copy_fills_the_end_of_a_log_that_is_before_its_snapshot"]),
    ("a partition beside", &["partitions_show_that_the_log_beside_them_began_again"]),
    ("the last index", SIGN),
    ("the index that a killed", &["an_index_entry_that_a_truncation_leaves_is_a_note"]),
    (
        "`LostRecords`",
        &["a_voter_refuses_each_log_whose_loss_is_proved", "an_observer_continues_and_reports_the_loss"],
    ),
    ("`LogMayBeShort`", &["kafka_is_killed_in_a_truncation"]),
    ("is not a voter", &["a_broker_of_kafka_loses_power_and_is_opened_as_a_voter"]),
    ("last ran on kraftlog, and", &["the_power_fails_while_a_truncation_leaves_an_only_voter"]),
    ("last ran on kraftlog |", &["the_power_fails_while_an_only_voter_creates_segments"]),
    ("is a Kafka follower", &["kafka_is_killed_between_the_epochs_of_an_answer_and_its_batches"]),
    ("follows a leader", &["kafka_is_killed_in_a_truncation"]),
    ("is a Kafka leader", &["a_power_cut_in_a_roll_of_kafka_is_a_loss_that_the_operator_can_accept"]),
    ("`--keep-in DIR`", &["nodes_with_one_path_undo_and_discard_only_their_own_bytes"]),
    ("`recovery-point-", OFFSET_FILES),
    ("`replication-offset-", OFFSET_FILES),
    ("`log-start-offset-", OFFSET_FILES),
    ("`cleaner-offset-", OFFSET_FILES),
    ("`copy`", &["the_ways_copy_and_snapshot_lead_to_the_same_state_as_before"]),
    ("`snapshot`", &["the_ways_copy_and_snapshot_lead_to_the_same_state_as_before"]),
    ("`replace`", &["replace-voter", "replace-static-voter", "replace-broker"]),
    ("`forget-vote`", &["the_way_forget_vote_moves_only_the_vote_and_overwrites_nothing", "forget-vote"]),
    ("`observe`", &["the_way_observe_leaves_a_free_path_for_the_new_copy", "observe"]),
    (
        "`restore`",
        &[
            "the_way_restore_takes_a_lost_end_from_a_copy",
            "the_way_restore_of_an_only_voter_works_without_a_copy",
        ],
    ),
    ("the leader epoch of a batch", &["another_copy_shows_a_changed_epoch_that_no_other_file_has"]),
    ("a log whose end was cut", &["another_copy_shows_a_cut_end_and_has_what_an_index_names"]),
    ("several changed bits", &["a_last_batch_with_a_sector_of_zeros_comes_from_a_copy"]),
    ("another valid id", &["identity/other-node", "another_node_shows_a_changed_cluster_id"]),
];
const NOT_UNDERSTOOD: &[&str] = &[
    "a_record_in_the_log_is_named_backed_up_and_restored",
    "a_fit_names_the_record_and_each_way_that_it_offers_works",
];
const SIGN: &[&str] = &["a_repair_erases_the_only_sign_of_missing_records_only_on_request"];
const OFFSET_FILES: &[&str] =
    &["a_damaged_file_of_offsets_is_found_in_each_log_directory_and_set_aside_with_its_cost", "kafka-files"];

fn read(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

#[test]
fn each_row_of_the_manual_has_a_test_or_says_that_it_was_not_tried() {
    let manual = read("docs/repair.md");
    let lines = Vec::from_iter(manual.lines().chain([""]));
    // The head of a table is before its line of dashes.
    let is_row = |pair: &&[&str]| pair.iter().all(|line| !line.starts_with("| ---"));
    let rows = Vec::from_iter(lines.windows(2).filter(is_row).filter_map(|pair| pair[0].strip_prefix("| ")));
    for row in &rows {
        let has_test = SHOWN_BY.iter().any(|(start, _)| row.starts_with(start));
        assert!(
            has_test || row.to_lowercase().contains("not tried"),
            "add a test to SHOWN_BY, or write \"not tried\": {row}"
        );
    }

    let (damage, interop) = (read("tests/start/damage"), read("tests/interop/repair"));
    let files = ["cli", "engine"].into_iter().flat_map(|folder| {
        std::fs::read_dir(format!("{}/../{folder}/tests/behaviour", env!("CARGO_MANIFEST_DIR"))).unwrap()
    });
    let tests =
        String::from_iter(files.filter_map(|file| std::fs::read_to_string(file.unwrap().path()).ok()));
    for (start, names) in SHOWN_BY {
        assert_eq!(
            rows.iter().filter(|row| row.starts_with(start)).count(),
            1,
            "rows that begin with {start}"
        );
        for name in *names {
            let exists = damage.contains(&format!("\n{name} | "))
                || interop.contains(&format!("\"$call\" {name} "))
                || tests.contains(&format!("#[test]\nfn {name}()"));
            assert!(exists, "{start}: there is no {name}");
        }
    }
}

#[test]
fn each_way_has_a_row_in_the_manual() {
    let (manual, source) = (read("docs/repair.md"), read("cli/src/commands/repair/replace.rs"));
    let ways = Vec::from_iter(source.split(" name: \"").skip(1).filter_map(|rest| rest.split('"').next()));
    assert!(ways.len() >= 6);
    for way in ways {
        assert!(manual.contains(&format!("\n| `{way}` | ")), "{way}");
    }
}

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
