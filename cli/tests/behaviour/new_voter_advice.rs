//! Follows what `verify`, `check-start`, and a refused campaign advise for a voter that may have forgotten votes or records.
//!
//! The nodes are those of kraftlog. No test here starts Kafka on a directory with the mark.

use super::earlier_versions::unpacked;
use super::members::{Quorum, assert_has_the_topic, campaign, fetch_until, lead, stop, while_fetching};
use super::repair::printed_command;
use super::support::ID;
use kraftlog_core::quorum::QuorumError;

const WITH_LEADER: &str = "only while the other voters have a leader";

/// The voter loses its vote, and its next start leaves the mark.
fn mark(quorum: &Quorum, id: i32) {
    std::fs::remove_file(quorum.place.path(&format!("d{id}/__cluster_metadata-0/quorum-state"))).unwrap();
    stop(quorum.start(id));

    assert!(is_marked(quorum, id));
}

fn is_marked(quorum: &Quorum, id: i32) -> bool {
    quorum.place.path(&format!("d{id}/__cluster_metadata-0/kraftlog.new-voter")).exists()
}

/// Of three voters, node 1 is lost for good, and node 2 has the mark. The campaign of node 2 advises a restore.
fn quorum_without_a_majority() -> Quorum {
    let quorum = Quorum::with_a_topic(3);
    mark(&quorum, 2);
    std::fs::remove_dir_all(quorum.place.path("d1")).unwrap();

    let [two, three] = [2, 3].map(|id| quorum.start(id));
    let refusal = campaign(&two, &[&three]).unwrap_err();
    assert!(matches!(refusal.downcast_ref(), Some(QuorumError::NewVoter { .. })), "{refusal:#}");
    assert!(refusal.to_string().contains("`kraftlog restore`"), "{refusal}");

    stop(two);
    stop(three);
    quorum
}

#[test]
fn a_marked_voter_that_starts_beside_a_leader_catches_up_and_gets_no_more_warnings() {
    let quorum = Quorum::with_a_topic(3);
    mark(&quorum, 2);
    let warns = |command| {
        let out = quorum.place.run(&[command, "-c", "c2"]).out;
        out.lines().any(|line| line.contains("kraftlog.new-voter") && line.contains(WITH_LEADER))
    };
    assert!(warns("verify") && warns("check-start"));

    // The advice says not to delete the file, so a repair of other damage must not.
    quorum.place.write("d2/__cluster_metadata-0/partition.metadata", "");
    let repair = quorum.place.run(&["repair", "-c", "c2", "--yes"]);
    assert!(repair.out.contains("Repaired.") && is_marked(&quorum, 2), "{}{}", repair.out, repair.err);

    let [one, three] = [1, 3].map(|id| quorum.start(id));
    let leadership = lead(&one, &[&three]);
    let two = quorum.start(2);
    fetch_until(&one, &[&two, &three], || !two.is_new_voter());
    stop(two);

    assert!(!warns("verify") && !warns("check-start"));
    quorum.place.run(&["verify", "-c", "c2"]).expect(0, "Verdict: sound");

    // Now another voter may stop.
    drop(leadership);
    stop(one);
    assert_has_the_topic(&lead(&quorum.start(2), &[&three]));
}

#[test]
fn the_advised_restore_removes_the_mark_and_the_voter_leads_alone() {
    let quorum = quorum_without_a_majority();

    let plan = quorum.place.run(&["restore", "-c", "c2", "--from", "d3"]).expect(0, "--yes");
    quorum.follow_restore(&plan.out);

    assert!(!is_marked(&quorum, 2));
    assert_has_the_topic(&lead(&quorum.start(2), &[]));
}

#[test]
fn the_restore_that_a_campaign_advises_after_two_lost_disks_gives_a_leader() {
    let quorum = Quorum::with_a_topic(3);
    for id in [1, 3] {
        std::fs::remove_dir_all(quorum.place.path(&format!("d{id}"))).unwrap();
        quorum.place.run(&["format", "-c", &format!("c{id}"), "-t", ID]).expect(0, "");
    }

    let [one, two, three] = [1, 2, 3].map(|id| quorum.start(id));
    let refusal = campaign(&two, &[&one, &three]).unwrap_err().to_string();
    assert!(refusal.contains("[1, 3]") && refusal.contains("`kraftlog restore`"), "{refusal}");
    [one, two, three].into_iter().for_each(stop);

    quorum.follow_restore(&quorum.place.run(&["restore", "-c", "c2"]).expect(0, "--yes").out);
    assert_has_the_topic(&lead(&quorum.start(2), &[]));
}

#[test]
fn an_upgraded_quorum_is_sound_and_the_restore_after_two_replaced_directories_gives_a_leader() {
    let quorum = Quorum::with_a_topic(3);
    let [one, two, three] = [1, 2, 3].map(|id| quorum.start(id));
    let leadership = lead(&two, &[&one, &three]);
    let upgrade = async { leadership.upgrade_kraft_version().await?.committed().await };
    while_fetching(&two, &[&one, &three], upgrade).unwrap();
    [one, two, three].into_iter().for_each(stop);

    quorum.place.run(&["verify", "--deep", "d1", "d2", "d3"]).expect(0, "Verdict: sound");
    for id in [1, 3] {
        std::fs::remove_dir_all(quorum.place.path(&format!("d{id}"))).unwrap();
        quorum.place.run(&["format", "-c", &format!("c{id}"), "-t", ID]).expect(0, "");
    }

    let [one, two, three] = [1, 2, 3].map(|id| quorum.start(id));
    let refusal = campaign(&two, &[&one, &three]).unwrap_err();
    assert!(matches!(refusal.downcast_ref(), Some(QuorumError::VotersReplaced { .. })), "{refusal}");
    [one, two, three].into_iter().for_each(stop);

    quorum.follow_restore(&quorum.place.run(&["restore", "-c", "c2"]).expect(0, "--yes").out);
    assert_has_the_topic(&lead(&quorum.start(2), &[]));
}

#[test]
fn the_restore_that_the_start_advises_for_a_mark_of_0_1_3_gives_a_leader() {
    let quorum = Quorum::configure(unpacked("3c8d9fc-new-voter-lost-vote"), 3);
    std::fs::remove_dir_all(quorum.place.path("d3")).unwrap();
    stop(quorum.start(2));

    quorum.follow_restore(&quorum.place.run(&["restore", "-c", "c2", "--from", "d1"]).expect(0, "--yes").out);
    assert_has_the_topic(&lead(&quorum.start(2), &[]));
}

#[test]
fn a_static_restore_and_its_join_remove_the_marks_and_the_voters_elect_a_leader() {
    let quorum = quorum_without_a_majority();
    mark(&quorum, 3);
    let place = &quorum.place;

    let plan = place.run(&["restore", "-c", "c2", "--quorum", "static"]).expect(0, "--yes").out;
    for step in [" --plan ", "mkdir -m 700 restored-log", " --join --yes"] {
        place.shell(&format!("CONFIG=c3; {}", printed_command(&plan, step))).expect(0, "");
    }

    assert!(!is_marked(&quorum, 2) && !is_marked(&quorum, 3));
    let [two, three] = [2, 3].map(|id| quorum.start(id));
    assert_has_the_topic(&lead(&two, &[&three]));
}
