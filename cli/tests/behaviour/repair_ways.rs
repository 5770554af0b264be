//! Follows each way that a refused `repair` prints. `operators/tests/interop/repair` does that with a real Kafka for the ways that need one.

use super::check_start_table::prepared;
use super::members::{self, Quorum};
use super::repair::printed_command;
use super::support::{DYNAMIC, Place};
use super::verify::{node_tree, unchanged_json};
use kraftlog_io::rt::block_on;
use std::collections::BTreeSet;

/// The commands of one way. `COPY` is the directory `copy`.
fn way(place: &Place, target: &[&str], name: &str) -> Vec<String> {
    let (code, plan) = unchanged_json(place, &[&["repair"], target].concat());
    let way = plan["ways"].as_array().unwrap().iter().find(|way| way["name"] == name);
    let commands =
        way.unwrap_or_else(|| panic!("{code}: no {name} in {plan:#}"))["commands"].as_array().unwrap();
    assert!(place.run(&["repair", "--help"]).out.contains(&format!("\n  {name} ")), "--help lacks {name}");

    let text = place.run(&[&["repair"], target].concat()).out;
    let commands = commands.iter().map(|command| command.as_str().unwrap());
    commands
        .inspect(|command| assert!(text.contains(command)))
        .map(|command| command.replace("/PATH/OF/COPY", "copy"))
        .collect()
}

/// Runs a command, which must leave the content of each file somewhere. Returns its output.
fn follow(place: &Place, command: &str) -> String {
    let contents = || BTreeSet::from_iter(place.tree().into_values().filter_map(|(_, bytes)| bytes));
    let before = contents();
    let ran = place.shell(&format!("OLD=moved OTHER=other:9093 PATH=$PWD/bin:$PATH; {command}"));
    assert_eq!(ran.code, 0, "{command}: {}{}", ran.out, ran.err);
    assert!(before.is_subset(&contents()), "{command} has kept no copy of a file");
    ran.out
}

/// Runs a command that prints a plan, and then the one that carries it out.
fn follow_plan(place: &Place, command: &str) -> String {
    let plan = follow(place, command);
    follow(place, &printed_command(&plan, "--yes"));
    plan
}

/// `kafka-storage.sh` is kraftlog, and the other scripts do nothing.
fn imitate_kafkas_scripts(place: &Place) {
    let binary = env!("CARGO_BIN_EXE_kraftlog");
    for (tool, line) in
        [("storage", &*format!("exec {binary} \"$@\"")), ("metadata-quorum", ":"), ("server-start", ":")]
    {
        place.write(&format!("bin/kafka-{tool}.sh"), format!("#!/bin/sh\n{line}\n"));
    }
    assert_eq!(place.shell("chmod +x bin/*").code, 0);
}

fn assert_sound(place: &Place) {
    for command in ["verify", "check-start"] {
        let ran = place.run(&[command, "-c", "c"]);
        assert_eq!(ran.code, 0, "{}", ran.out);
    }
}

#[test]
fn the_ways_copy_and_snapshot_lead_to_the_same_state_as_before() {
    for name in ["copy", "snapshot"] {
        let place = prepared("three_runs; damage $MIDDLE 1300");
        follow_plan(&place, &way(&place, &["-c", "c"], name)[0]);
        assert_sound(&place);
        assert_eq!(place.run(&["diff", "d", "copy"]).code, 0, "{name}");
    }
}

#[test]
fn the_repair_that_a_start_advises_for_a_damaged_snapshot_brings_the_topic_back() {
    let quorum = Quorum::with_a_topic(1);

    // While the first segment exists, a start needs no snapshot.
    quorum.place.shell("echo internal.metadata.log.segment.bytes=300 >>c1").expect(0, "");
    let (place, node) = (&quorum.place, quorum.start(1));
    drop(members::lead(&node, &[]));
    let id = block_on(node.loader().write_snapshot()).unwrap().id;
    block_on(node.unchecked_log().delete_before(id)).unwrap();
    members::stop(node);

    let snapshot = format!("d1/__cluster_metadata-0/{id}.checkpoint");
    let damage = format!("cp -r d1 whole && chmod u+w {snapshot} && truncate -s 50 {snapshot}");
    place.shell(&damage).expect(0, "");
    let refusal = format!("{:#}", quorum.try_start(1).unwrap_err());
    assert!(refusal.contains("`kraftlog repair --from COPY`"), "{refusal}");

    let plan = place.run(&["repair", "-c", "c1", "--from", "whole"]).out;
    follow(place, &printed_command(&plan, "--yes"));
    members::assert_has_the_topic(&members::lead(&quorum.start(1), &[]));
}

#[test]
fn the_way_forget_vote_moves_only_the_vote_and_overwrites_nothing() {
    let place = prepared("three_runs; shorten $M/quorum-state 60");
    let command = &way(&place, &["-c", "c"], "forget-vote")[0];
    let before = place.tree();
    for wrong in ["unset OLD", "OLD=copy/__cluster_metadata-0"] {
        assert!(place.shell(&format!("{wrong}; {command}")).code != 0 && place.tree() == before, "{wrong}");
    }
    follow(&place, command);
    assert_sound(&place);
    assert_eq!(node_tree(&place, "d").len() + 1, node_tree(&place, "copy").len());
}

#[test]
fn the_way_observe_leaves_a_free_path_for_the_new_copy() {
    let place = prepared("three_runs; damage $LOG 3400; touch d/kraftlog.observer");
    follow(&place, &way(&place, &["d"], "observe")[0]);
    assert!(!place.path("d").exists() && place.path("moved/d/kraftlog.observer").exists());
}

#[test]
fn the_way_replace_keeps_the_old_files_and_formats_a_new_directory() {
    let place = Place::new(&DYNAMIC.replace("node.id=1", "node.id=3"));
    place.unpack("quorum-4.4.0/c3-stopped", "d1");
    place.write("d1/__cluster_metadata-0/quorum-state", "");
    imitate_kafkas_scripts(&place);
    for command in way(&place, &["-c", "F"], "replace") {
        follow(&place, &command);
    }
    assert_eq!(place.meta("d1", "cluster.id"), place.meta("moved", "cluster.id"));
    assert_ne!(place.meta("d1", "directory.id"), place.meta("moved", "directory.id"));
    assert_eq!(place.run(&["verify", "-c", "F"]).code, 0);
}

#[test]
fn the_way_replace_moves_no_log_that_is_missing() {
    let place = Place::new(&DYNAMIC.replace("node.id=1", "node.id=3"));
    place.unpack("quorum-4.4.0/c3-stopped", "d1");
    assert_eq!(place.shell("rm -r d1/__cluster_metadata-0 && mkdir d1/orders-0").code, 0);
    imitate_kafkas_scripts(&place);

    for command in way(&place, &["-c", "F"], "replace") {
        follow(&place, &command);
    }
}

/// Node 2 has a damaged vote. Its start and `check-start` both advise `repair`.
fn quorum_with_a_damaged_vote(voters: i32) -> Quorum {
    const ADVICE: &str = "`kraftlog repair` prints the ways";
    let quorum = Quorum::with_a_topic(voters);
    quorum.place.write("d2/__cluster_metadata-0/quorum-state", r#"{"leaderId":1,"leaderEp"#);

    let refusal = quorum.try_start(2).unwrap_err();
    assert!(format!("{refusal:#}").contains(ADVICE), "{refusal:#}");
    quorum.place.run(&["check-start", "-c", "c2"]).expect(1, ADVICE);
    quorum
}

#[test]
fn the_advice_for_a_damaged_vote_brings_one_of_three_voters_back() {
    let quorum = quorum_with_a_damaged_vote(3);

    // These steps compare the files of all nodes, so none may run.
    imitate_kafkas_scripts(&quorum.place);
    for command in way(&quorum.place, &["-c", "c2"], "replace") {
        follow(&quorum.place, &command);
    }

    let [one, three] = [1, 3].map(|id| quorum.start(id));
    let leadership = members::lead(&one, &[&three]);
    let two = quorum.start(2);
    members::fetch_until(&one, &[&two, &three], || !two.is_new_voter());

    drop(leadership);
    members::assert_has_the_topic(&members::lead(&two, &[&three]));
}

/// An operator saw: "`repair` sent me to `restore`, which refused my intact log, and offered only an older copy."
#[test]
fn the_advice_for_a_damaged_vote_restores_the_newer_log_of_that_node() {
    let quorum = quorum_with_a_damaged_vote(2);

    let mut plan = String::new();
    for command in way(&quorum.place, &["-c", "c2"], "restore") {
        plan = follow(&quorum.place, &command);
    }

    quorum.follow_restore(&plan);
    members::assert_has_the_topic(&members::lead(&quorum.start(2), &[]));
}

/// Kafka's log ends at 195, and its newest snapshot at 174.
const END_IS_LOST: &str = "three_runs; shorten $LOG 617";

#[test]
fn the_way_restore_takes_a_lost_end_from_a_copy() {
    let place = prepared(END_IS_LOST);
    follow(&place, &format!("{} --yes", way(&place, &["-c", "c"], "restore")[0]));
    assert_eq!(place.run(&["diff", "d", "copy", "--from", "194", "--to", "194"]).code, 0);
    assert_eq!(place.run(&["verify", "d", "--deep"]).code, 0);
}

#[test]
fn the_way_restore_of_an_only_voter_works_without_a_copy() {
    let place = prepared(&format!("{END_IS_LOST}; rm -r copy old"));
    let command = &way(&place, &["-c", "c"], "restore")[1];
    assert!(!command.contains("--from"), "{command}");
    follow(&place, &format!("{command} --yes"));
    assert_eq!(place.run(&["verify", "d", "--deep"]).code, 0);
}

#[test]
fn one_of_several_voters_is_not_told_to_go_back_to_its_own_log() {
    let place = Place::empty();
    place.unpack("quorum-4.4.0/c3-stopped", "d");
    assert_eq!(place.shell("cd d/__* && set -- *.log && rm $2").code, 0);
    assert_eq!(way(&place, &["d"], "restore").len(), 1);
}
