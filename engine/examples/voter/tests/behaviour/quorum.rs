//! Three voters without Kafka.

use crate::support::{NODES, Quorum, eventually};
use kraftlog::format::format_blocking;
use rustix::process::Signal;

const WITH_LOAD: &[&str] = &["--clients", "2", "--lead-seconds", "3600"];

#[test]
fn three_voters_commit_and_survive_the_kill_of_their_leader() {
    let Some(mut quorum) = Quorum::format() else { return };
    for node in NODES {
        quorum.start(node, WITH_LOAD);
    }

    let first = quorum.next_node_that_says("commits a second");
    quorum.end(first, Signal::KILL);
    let second = quorum.next_node_that_says("commits a second");

    // The next majority needs the node that was killed.
    quorum.start(first, WITH_LOAD);
    quorum.end(second, Signal::KILL);
    quorum.next_node_that_says("commits a second");
}

#[test]
fn a_voter_with_a_new_disk_says_when_it_is_up_to_date() {
    let Some(mut quorum) = Quorum::format() else { return };
    for node in NODES {
        quorum.start(node, &["--lead-seconds", "3600"]);
    }
    let (_, leader) = quorum.leader_after(0);
    let node = (leader + 1) % 3;

    quorum.end(node, Signal::KILL);
    std::fs::remove_dir_all(quorum.path(node, "data")).unwrap();
    format_blocking(&quorum.format_request(node)).unwrap();

    // The voter first waits for five of these.
    quorum.configure(node, "controller.quorum.request.timeout.ms=1000");
    quorum.start(node, &[]);
    eventually(|| quorum.output(node).contains("\nis up to date\n").then_some(()));
}

#[test]
fn a_leader_hands_over_when_a_signal_stops_it() {
    let Some(mut quorum) = Quorum::format() else { return };
    for node in NODES {
        // So only a resignation can cause a second election.
        quorum.configure(node, "controller.quorum.fetch.timeout.ms=3600000");
        quorum.start(node, &["--lead-seconds", "3600"]);
    }

    let (epoch, first) = quorum.leader_after(0);
    assert!(quorum.end(first, Signal::TERM).success());
    assert!(quorum.output(first).ends_with("closed the log\n"));

    let output = quorum.output(first);
    let lines = ["leads", "is active in", "resigned"].map(|role| format!("\n{role} epoch {epoch}\n"));
    assert!(lines.map(|line| output.find(&line).unwrap()).is_sorted());
    quorum.node_that_says(&format!("follows node {first} in epoch {epoch}\n"));

    quorum.leader_after(epoch);
}

#[test]
fn a_leader_without_followers_resigns() {
    let Some(mut quorum) = Quorum::format() else { return };
    for node in NODES {
        quorum.start(node, &["--lead-seconds", "3600"]);
    }

    let (epoch, leader) = quorum.leader_after(0);
    for follower in NODES.into_iter().filter(|node| *node != leader) {
        quorum.end(follower, Signal::KILL);
    }
    quorum.node_that_says(&format!("resigned epoch {epoch}\n"));
}

#[test]
fn a_cluster_begins_with_all_voters_and_each_leader_hands_over_by_default() {
    let Some(mut quorum) = Quorum::format() else { return };
    quorum.start(0, &[]);
    quorum.start(1, &[]);
    quorum.node_that_says("[2]; start all voters");
    quorum.start(2, &[]);

    let (epoch, first) = quorum.leader_after(0);
    eventually(|| (quorum.leader_after(epoch).1 != first).then_some(()));
}
