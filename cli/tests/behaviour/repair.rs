//! What `repair` keeps, when it refuses an undo, and what it tells an operator who must replace a node.

use super::check_start_table::prepared;
use super::support::Place;
use super::verify::{node_tree, unchanged_json};
use kraftlog::io::{BackendChoice, rt};
use kraftlog::{LogConfig, MetadataDir, MetadataLog};
use std::os::unix::fs::MetadataExt;

const KEPT: &str = "d/__cluster_metadata-0/kraftlog.repair-1";
const UNDO: [&str; 4] = ["repair", "d", "--undo", "--yes"];

fn printed_command(text: &str, with: &str) -> String {
    let line = text.lines().find(|line| line.contains(with)).unwrap_or_else(|| panic!("no {with} in {text}"));
    line.rsplit("  ").next().unwrap().to_owned()
}

#[test]
fn the_printed_commands_repair_undo_and_discard() {
    let place = prepared("three_runs; damage $MIDDLE 600; mv copy \"it's a copy\"");
    let damaged = place.tree();
    let repair = printed_command(&place.run(&["repair", "d", "--from", "it's a copy"]).out, "--yes");
    let done = place.shell(&repair).out;
    assert!(done.contains("Repaired. The directory is sound.") && done.contains(KEPT), "{done}");
    assert_eq!(place.shell(&printed_command(&done, "--undo")).code, 0);
    assert!(place.tree() == damaged);
    assert_eq!(place.shell(&repair).code, 0);
    assert_eq!(place.shell(&printed_command(&done, "--discard")).code, 0);
    assert!(!place.path(KEPT).exists() && node_tree(&place, "d") == node_tree(&place, "it's a copy"));
    assert_eq!(unchanged_json(&place, &UNDO).0, 5);
}

#[test]
fn an_undo_is_refused_after_a_node_has_run() {
    let repaired = "three_runs; damage $MIDDLE 600; repair --from copy";
    let place = prepared(repaired);
    let dir = MetadataDir::open_blocking(&place.path("d"), BackendChoice::Portable).unwrap();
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
        return println!("not run: only root can give files to another user");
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
fn a_full_disk_can_be_verified_and_gets_space_by_moving_old_files() {
    let place = prepared("three_runs; mkdir full elsewhere; damage $M/leader-epoch-checkpoint 5");
    // The mount ends with its namespace.
    let script = r#"mount -t tmpfs -o size=1m tmpfs full || exit 125
        cp -r d full; head -c 2000000 /dev/zero >full/filler 2>/dev/null
        for command in verify "repair --yes" "repair --keep-in elsewhere --yes" "verify --deep"; do "$0" $command full/d >&2; echo $?; done
        (cd full/d/__cluster_metadata-0 && echo *.log *.checkpoint)
        "$0" diff full/d copy && rm full/filler && "$0" repair full/d --keep-in elsewhere --undo --yes >&2 && diff -r d full/d"#;
    place.write("script", script);
    let ran = place.shell(&format!("unshare -rm sh -c \"$(cat script)\" {}", env!("CARGO_BIN_EXE_kraftlog")));
    if ran.code != 0 && ran.out.is_empty() {
        return println!("not run: no tmpfs can be mounted here");
    }
    let left = "00000000000000000142.log 00000000000000000000-0000000000.checkpoint 00000000000000000174-0000000003.checkpoint";
    assert_eq!((ran.code, ran.out), (0, format!("1\n5\n0\n0\n{left}\n")), "{}", ran.err);
}
