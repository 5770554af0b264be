//! The command that a plan of `repair` prints does what that plan has shown, and nothing else.

use super::check_start_table::prepared;
use super::repair::printed_command;
use super::support::Place;
use super::verify::{node_tree, unchanged_json};
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{BackendChoice, PortableDisk, ThreadRt};
use kraftlog_tools::repair::{Kept, RepairError};
use kraftlog_tools::verify::Target;

const PART_DIR: &str = "d/__cluster_metadata-0";
const TWO_REPAIRS: &str =
    "three_runs; damage $M/leader-epoch-checkpoint 5; repair; damage $MIDDLE 600; repair --from copy";

/// The command below the plan of `repair` with these words.
fn planned(place: &Place, words: &str) -> String {
    let ran = place.run(&Vec::from_iter(format!("repair {words}").split_whitespace()));
    let command = printed_command(&ran.out, "--yes");
    assert!(command.ends_with(" --yes") && command.contains(" --plan "), "{command}");
    command
}

fn id(place: &Place, words: &str) -> String {
    let (_, plan) = unchanged_json(place, &Vec::from_iter(format!("repair {words}").split_whitespace()));
    plan["planId"].as_str().unwrap().to_owned()
}

/// Also follows the advice to read the new plan.
#[track_caller]
fn assert_refused(place: &Place, command: &str) {
    let before = place.tree();
    let ran = place.shell(command).expect(5, "would no longer do what the plan");
    let plan = place.shell(ran.err.lines().last().unwrap()).expect(0, "Nothing was changed");
    assert!(place.tree() == before, "{command} has changed something");

    place.shell(&printed_command(&plan.out, "--yes")).expect(0, "");
    assert!(place.tree() != before);
}

#[test]
fn other_damage_than_the_plan_has_shown_is_refused() {
    for (change, file) in [("another file", "partition.metadata"), ("other bytes", "leader-epoch-checkpoint")]
    {
        let place = prepared("three_runs; damage $M/leader-epoch-checkpoint 5");
        let command = planned(&place, "d");
        place.write(&format!("{PART_DIR}/{file}"), change);
        assert_refused(&place, &command);
    }
}

#[test]
fn the_command_can_be_repeated_but_not_for_later_damage() {
    let place = prepared("three_runs; damage $M/leader-epoch-checkpoint 5");
    let command = planned(&place, "d");
    place.shell(&command).expect(0, "Repaired");
    place.shell(&command).expect(0, "nothing to repair");

    place.write(&format!("{PART_DIR}/leader-epoch-checkpoint"), "later");
    assert_refused(&place, &command);
}

#[test]
fn the_id_does_not_depend_on_paths_or_on_a_random_directory_id() {
    let place = prepared("three_runs; damage $MIDDLE 600; cp -r copy other");
    let first = id(&place, "d --from copy");
    assert_eq!(id(&place, "-c c --from other --keep-in kept"), first);
    assert!(planned(&place, "d --from copy").contains(&first));

    let place = prepared("controller; new; : >d/meta.properties");
    let words = |cluster| format!("-c c --rebuild-identity --cluster-id {cluster}");
    let [own, other] = ["Q3Bu0TqZTxKyZfXkL9b2Hg", super::support::OTHER_ID].map(words);
    assert_ne!(id(&place, &own), id(&place, &other));
    place.shell(&planned(&place, &own)).expect(0, "a new directory.id");
}

#[test]
fn the_command_continues_after_an_interruption_at_each_file() {
    for (damage, words) in [
        ("damage $FIRST 600; rm $MIDDLE $M/*070.index; damage $M/leader-epoch-checkpoint 5", "--from copy"),
        ("damage $MIDDLE 600", "--start-at-snapshot"),
        ("killed; shorten $LOG 20; : >$M/partition.metadata", "--keep-in kept"),
    ] {
        let place = prepared(&format!("three_runs; {damage}"));
        let words = format!("d {words}");
        let (_, plan) = unchanged_json(&place, &Vec::from_iter(format!("repair {words}").split(' ')));
        let changes = plan["changes"].as_array().unwrap();
        let files = Vec::from_iter(changes.iter().map(|change| change["file"].as_str().unwrap()));
        assert!(files.len() > 1, "{damage}: {plan:#}");

        let command = planned(&place, &words);
        let damaged = place.tree();
        place.shell(&command).expect(0, "Repaired");
        let repaired = node_tree(&place, "d");

        for done in 0..files.len() {
            for file in &files[done..] {
                match damaged.get(*file) {
                    Some((_, bytes)) => drop(place.write(file, bytes.as_ref().unwrap())),
                    None => std::fs::remove_file(place.path(file)).unwrap(),
                }
            }
            let ran = place.shell(&command);
            assert_eq!(ran.code, 0, "{damage}, after {done} of {files:?}: {}{}", ran.out, ran.err);

            // A missing index and an old snapshot are no damage, so a continuation may leave them to the node.
            let now = node_tree(&place, "d");
            let mut needed = repaired.iter().filter(|(name, _)| !name.ends_with("index"));
            assert!(needed.all(|(name, bytes)| now.get(name) == Some(bytes)), "{damage}, after {done}");
            for name in now.keys().filter(|name| !repaired.contains_key(*name)) {
                std::fs::remove_file(place.path(PART_DIR).join(name)).unwrap();
            }
            for (name, bytes) in &repaired {
                place.write(&format!("{PART_DIR}/{name}"), bytes);
            }
        }
    }
}

#[test]
fn an_undo_and_a_discard_are_refused_after_another_repair() {
    for option in ["--undo", "--discard"] {
        let place = prepared("three_runs; damage $M/leader-epoch-checkpoint 5; repair");
        let command = planned(&place, &format!("d {option}"));

        place.write(&format!("{PART_DIR}/partition.metadata"), "");
        place.run(&["repair", "d", "--yes"]).expect(0, "Repaired");
        assert_refused(&place, &command);
    }
}

#[test]
fn a_discard_continues_without_the_folders_that_it_has_removed() {
    for gone in ["1", "1 kraftlog.repair-2/journal"] {
        let place = prepared(TWO_REPAIRS);
        let command = planned(&place, "d --discard");
        place.shell(&format!("cd {PART_DIR} && rm -r kraftlog.repair-{gone}")).expect(0, "");

        place.shell(&command).expect(0, "Discarded");
        place.shell(&command).expect(0, "No repair of this node has kept anything");
    }
}

#[test]
fn an_undo_of_two_repairs_continues_after_the_newer_one() {
    let place =
        prepared("three_runs; echo x >$M/partition.metadata; repair; echo x >$M/partition.metadata; repair");
    let command = planned(&place, "d --undo");

    // The kept bytes of the older repair are gone while the undo runs, so it stops there.
    let older = place.path(PART_DIR).join("kraftlog.repair-1");
    let kept = older.join("0-partition.metadata.bytes");
    let disk = PortableDisk::new();
    let (rt, _) = ThreadRt::open(&place.path("d"), BackendChoice::Portable).unwrap();
    let found = block_on(Kept::find(&*disk, &Target::dir(place.path("d")), None)).unwrap();
    let undo = block_on(found.plan_undo(&*disk, &|_| {})).unwrap();
    let bytes = std::fs::read(&kept).unwrap();
    std::fs::remove_file(&kept).unwrap();
    assert!(matches!(block_on(undo.apply(&*disk, &*rt, &|_| {})), Err(RepairError::Interrupted(_))));
    std::fs::write(&kept, bytes).unwrap();

    assert!(!command.contains(&id(&place, "d --undo")));
    place.shell(&command).expect(0, "Undone");
    assert!(!older.exists());
}
