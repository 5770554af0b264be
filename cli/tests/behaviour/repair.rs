//! What `repair` keeps, when it refuses an undo, and what it tells an operator who must replace a node.

use super::check_start_table::prepared;
use super::support::Place;
use super::verify::{names, node_tree, unchanged_json};
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{BackendChoice, rt};
use kraftlog_core::{LogConfig, MetadataLog};
use std::os::unix::fs::MetadataExt;

const KEPT: &str = "d/__cluster_metadata-0/kraftlog.repair-1";
const UNDO: [&str; 4] = ["repair", "d", "--undo", "--yes"];

pub(crate) fn printed_command(text: &str, with: &str) -> String {
    let line = text.lines().find(|line| line.contains(with)).unwrap_or_else(|| panic!("no {with} in {text}"));
    line.rsplit("  ").next().unwrap().to_owned()
}

/// Runs a command that was printed after a repair, and then the command of its plan.
pub(crate) fn follow_printed(place: &Place, text: &str, with: &str) -> i32 {
    let plan = place.shell(&printed_command(text, with)).expect(0, "Nothing was changed");
    place.shell(&printed_command(&plan.out, "--yes")).code
}

#[test]
fn the_printed_commands_repair_undo_and_discard() {
    let place = prepared("three_runs; damage $MIDDLE 600; mv copy \"it's a copy\"");
    let damaged = place.tree();
    let repair = printed_command(&place.run(&["repair", "d", "--from", "it's a copy"]).out, "--yes");
    let done = place.shell(&repair).out;
    assert!(done.contains("Repaired. The directory is sound.") && done.contains(KEPT), "{done}");
    assert_eq!(follow_printed(&place, &done, "--undo"), 0);
    assert!(place.tree() == damaged);
    assert_eq!(place.shell(&repair).code, 0);
    assert_eq!(follow_printed(&place, &done, "--discard"), 0);
    assert!(!place.path(KEPT).exists() && node_tree(&place, "d") == node_tree(&place, "it's a copy"));
    assert_eq!(unchanged_json(&place, &UNDO).0, 5);
}

#[test]
fn an_undo_is_refused_after_a_node_has_run() {
    let repaired = "three_runs; damage $MIDDLE 600; repair --from copy";
    let place = prepared(repaired);
    let dir = block_on(MetadataDir::open(&place.path("d"), BackendChoice::Portable)).unwrap();
    rt::block_on(async {
        MetadataLog::open(dir, LogConfig::default()).await.unwrap().0.close().await.unwrap()
    });
    // The others are the least that a Kafka changes.
    let others = ["append $NOOP", "edit $M/quorum-state s/:3,/:4,/"]
        .map(|run| prepared(&format!("{repaired}; {run}")));
    for place in others.iter().chain([&place]) {
        let (code, error) = unchanged_json(place, &UNDO);
        assert!(code == 5 && error.to_string().contains("a node has probably run"), "{error}");
    }
}

#[test]
fn damaged_old_bytes_are_not_put_back() {
    for file in ["journal", "0-00000000000000000070.log.bytes"] {
        let place =
            prepared(&format!("three_runs; damage $MIDDLE 600; repair --from copy; damage {KEPT}/{file} 40"));
        let (code, error) = unchanged_json(&place, &UNDO);
        assert!(code == 5 && error.to_string().contains(&format!("{file} is damaged")), "{error}");
    }
}

#[test]
fn a_copy_that_lacks_the_offsets_repairs_nothing() {
    let place = prepared("three_runs; damage $FIRST 600; damage $LOG 3400");
    let (code, plan) = unchanged_json(&place, &["repair", "d", "--from", "old", "--yes"]);
    assert_eq!((code, &plan["after"]["findings"][0]["offset"]), (5, &181.into()), "{plan:#}");
}

/// A voter went back from epoch 10 to the records of epoch 9 that it had truncated.
#[test]
fn a_copy_from_before_the_last_epoch_does_not_replace_a_lost_end() {
    let place = Place::empty();
    place.unpack("quorum-4.4.0/c1-running-after-truncation", "d");
    place.unpack("quorum-4.4.0/c1-killed-with-uncommitted-tail", "old");
    let lose = "cd d/__* && rm *450.* && head -c 9459 *308.log >cut && cat cut >00000000000000000308.log && cp ../../old/__*/*308.*index .";
    assert_eq!(place.shell(lose).code, 0);
    let (code, plan) = unchanged_json(&place, &["repair", "d", "--from", "old", "--yes"]);
    assert_eq!((code, &plan["after"]["findings"][0]["name"]), (5, &"LostRecords".into()), "{plan:#}");
}

#[test]
fn the_copy_of_an_observer_is_fetched_again() {
    let place = prepared("three_runs; damage $LOG 3400; touch d/kraftlog.observer");
    let (_, plan) = unchanged_json(&place, &["repair", "d"]);
    assert_eq!(
        Vec::from_iter(plan["ways"].as_array().unwrap().iter().map(|way| &way["name"])),
        ["copy", "observe"]
    );
}

#[test]
fn root_keeps_the_owner_of_changed_and_new_files() {
    if !rustix::process::geteuid().is_root() {
        return kraftlog_not_run::not_run!("only root can give files to another user");
    }
    let place = prepared(
        "three_runs; damage $FIRST 600; rm $MIDDLE $M/*070.index; chmod 640 $FIRST; chown -R 1234:4321 d",
    );
    for args in [["repair", "d", "--from=copy", "--yes"], UNDO] {
        assert_eq!(place.run(&args).code, 0);
        for name in place.tree().keys().filter(|name| name.starts_with("d/")) {
            let file = std::fs::metadata(place.path(name)).unwrap();
            assert_eq!((file.uid(), file.gid()), (1234, 4321), "{name}");
        }
        assert_eq!(place.tree()["d/__cluster_metadata-0/00000000000000000000.log"].0, 0o640);
    }
}

#[test]
fn a_voter_without_its_vote_is_removed_before_it_is_formatted_again() {
    let place = Place::empty();
    place.unpack("quorum-4.4.0/c3-stopped", "d");
    place.write("d/__cluster_metadata-0/quorum-state", "");
    let (code, plan) = unchanged_json(&place, &["repair", "d", "--yes"]);
    assert_eq!(
        (code, &plan["ways"][0]["name"], &plan["ways"][1]["name"]),
        (5, &"replace".into(), &"restore".into())
    );
    let steps = plan["ways"][0]["commands"].to_string();
    let remove =
        format!("--controller-id 3 --controller-directory-id={}", place.meta("d", "directory.id").unwrap());
    let places =
        [&remove, "mv ", "--no-initial-controllers", " add-controller"].map(|step| steps.find(step).unwrap());
    assert!(places.is_sorted(), "{steps}");
}

#[test]
fn a_damaged_file_of_offsets_is_found_in_each_log_directory_and_set_aside_with_its_cost() {
    let files = [
        ("d/recovery-point-offset-checkpoint", "takes longer"),
        ("e/log-start-offset-checkpoint", "can be read again"),
        ("d/replication-offset-checkpoint", "consumers"),
        ("e/cleaner-offset-checkpoint", "compaction"),
    ];
    let place = prepared("three_runs; second_dir");
    for (file, _) in files {
        place.write(file, [0; 40]);
    }
    let (code, report) = unchanged_json(&place, &["verify", "-c", "c"]);
    assert_eq!((code, names(&report, "findings")), (1, vec!["OffsetCheckpointInvalid"; 4]));
    assert_eq!(place.run(&["check-start", "-c", "c"]).code, 1);
    let damaged = place.tree();
    let done = place.run(&["repair", "-c", "c", "--yes"]);
    for (file, cost) in files {
        assert!(done.out.contains(cost) && !place.path(file).exists(), "{file}: {}", done.out);
    }
    assert_eq!([place.run(&["verify", "-c", "c"]).code, place.run(&["check-start", "-c", "c"]).code], [0, 0]);
    assert_eq!(follow_printed(&place, &done.out, "--undo"), 0);
    assert!(place.tree() == damaged);
}

#[test]
fn the_cache_of_tiered_storage_is_no_unknown_directory() {
    let place = prepared("three_runs; mkdir d/remote-log-index-cache");
    let (code, report) = unchanged_json(&place, &["verify", "-c", "c"]);
    assert!(code == 0 && !names(&report, "notes").contains(&"UnknownDirectory"), "{report:#}");
}

#[test]
fn the_files_that_an_archive_from_macos_leaves_are_set_aside() {
    let place = prepared("three_runs; for file in $M/*; do echo x >$M/._${file##*/}; done");
    let damaged = place.tree();
    assert_eq!(place.run(&["check-start", "-c", "c"]).code, 1);
    assert_eq!(place.run(&["repair", "-c", "c", "--yes"]).code, 0);
    assert_eq!(place.run(&["check-start", "-c", "c"]).code, 0);
    let mut left = node_tree(&place, "d");
    left.retain(|name, _| !name.starts_with("._"));
    assert!(left == node_tree(&place, "copy"));
    assert_eq!(place.run(&UNDO).code, 0);
    assert!(place.tree() == damaged);
}

#[test]
fn a_refusal_gives_its_own_reason_and_no_other() {
    for (damage, reason) in [
        ("cp $FIRST $M/._00000000000000000000.log", "misleading name"),
        ("cp $FIRST $M/saved.log", "misleading name"),
        ("damage $LOG 3400", "cannot be used"),
        ("rm $MIDDLE", "are missing"),
        ("rm $M/*0[07]0.* $M/*[12].checkpoint; damage $NEWEST 300", "a snapshot is unusable"),
        (": >$M/quorum-state", "the vote"),
        (": >d/meta.properties", "--rebuild-identity"),
        ("edit d/meta.properties s/node.id=1/node.id=2/", "another node"),
        ("append 01630000", "newer"),
        ("mkdir e; cp d/meta.properties e; with log.dirs=d,e", "contradict"),
    ] {
        let place = prepared(&format!("three_runs; {damage}"));
        let (code, plan) = unchanged_json(&place, &["repair", "-c", "c", "--yes"]);
        let reasons = plan["refusedBecause"].as_array().unwrap();
        assert_eq!((code, reasons.len()), (5, 1), "{damage}: {reasons:?}");
        let sentence = format!("Refused: {}. ", reasons[0].as_str().unwrap());
        assert!(sentence.contains(reason), "{damage}: {sentence}");
        assert!(place.run(&["repair", "-c", "c"]).out.contains(&sentence));
    }
}

#[test]
fn a_copy_is_not_blamed_for_a_vote_that_no_copy_has() {
    let text = prepared("three_runs; : >$M/quorum-state").run(&["repair", "d", "--from", "copy"]).out;
    assert!(text.contains("Refused") && !text.contains("This copy lacks"), "{text}");
}

/// A node before its first snapshot, whose zero checkpoint is cut.
const ZERO_IS_CUT: &str = "three_runs; rm {d,copy}/__*/*[123].checkpoint; shorten $ZERO 30";

#[test]
fn a_damaged_zero_checkpoint_comes_from_a_backup_of_the_same_directory() {
    let place = prepared(ZERO_IS_CUT);
    assert_eq!(place.run(&["repair", "d", "--from", "copy", "--yes"]).code, 0);
    assert!(node_tree(&place, "d") == node_tree(&place, "copy"));
}

#[test]
fn the_zero_checkpoint_of_another_directory_is_refused_with_the_reason() {
    let other = "edit copy/meta.properties s/^directory.id=.*/directory.id=Y0_TxaqAQb2tTuW2MXphaA/";
    for (change, reason) in [
        (other, "does not have the directory.id of the node"),
        ("rm copy/__*/*.checkpoint", "has no sound zero checkpoint"),
    ] {
        let ran =
            prepared(&format!("{ZERO_IS_CUT}; {change}")).run(&["repair", "d", "--from", "copy", "--yes"]);
        assert!(ran.code == 5 && ran.out.contains(reason) && !ran.out.contains("copy lacks"), "{}", ran.out);
    }
}
