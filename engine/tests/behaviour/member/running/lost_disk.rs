//! A formatted voter lets the messages from before the loss of its disk pass.

use super::Running;
use crate::member::nodes::*;
use crate::support::each_seed;
use futures_util::future::{Either, select};
use kraftlog::prelude::*;
use kraftlog::quorum::Request;
use std::cell::RefCell;
use std::future::pending;
use std::pin::pin;
use std::rc::Rc;

// "I formatted a voter right after its disk was lost. It then committed records for a leader that its own
// earlier vote had deposed."
#[test]
fn a_late_fetch_of_the_next_leader_does_not_let_a_formatted_voter_commit_for_the_old_one() {
    assert!(!deposed_leader_commits(9000));
    // So the wait is what prevents it.
    assert!(deposed_leader_commits(15_000));
}

fn deposed_leader_commits(late_ms: u64) -> bool {
    let mut quorum = Running::new(1, 3);
    let [one, two, three] = [0, 1, 2].map(|at| quorum.nodes[at].clone());
    drop(quorum.place.run(lead(&three, &[&one, &two])));

    // A leader that had seen the old disk would notice the new one by its directory id.
    let deposed = quorum.place.run(lead(&one, &[&three]));
    let late = three.follower().request().unwrap();
    let _successor = quorum.place.run(lead(&three, &[&two]));

    quorum.nodes[1] = voter(&quorum.place.another(), 2, 3);
    quorum.cut_off.set(Some(2));
    let test = async {
        let commit = deposed.append([topic("lost")]).unwrap();
        quorum.sleep(late_ms).await;
        let _ = one.answer_fetch(late, async {}).await.unwrap();
        quorum.timeout(30_000, commit.committed()).await.is_some_and(|committed| committed.is_ok())
    };

    // Only the formatted voter runs its loop. The old leader is paused, so it does not step down.
    let (test, run) = (pin!(test), quorum.run_node(1, pending()));
    matches!(quorum.place.run(select(test, Box::pin(run))), Either::Left((true, _)))
}

#[test]
fn a_formatted_voter_is_silent_for_ten_seconds_and_then_catches_up() {
    for is_dynamic in [false, true] {
        let mut quorum = Running::new(1, 0);
        quorum.nodes = Vec::from_iter((1..=3).map(|id| format_voter(&quorum.place, id, 3, is_dynamic)));
        let nodes = &quorum.nodes;
        let _leadership = quorum.place.run(lead(&nodes[0], &[&nodes[1], &nodes[2]]));
        quorum.nodes[2] = format_voter(&quorum.place, 3, 3, is_dynamic);

        // A probe has the epoch 0.
        let sent = Rc::new(RefCell::new(Vec::new()));
        let noted = Rc::clone(&sent);
        quorum.reset_if(move |from, _, request| {
            if from == 2 && !matches!(request, Request::Fetch(probe) if probe.epoch == Epoch::ZERO) {
                noted.borrow_mut().push(request.clone());
            }
            false
        });

        quorum.run(async {
            quorum.sleep(9900).await;
            assert_eq!(*sent.borrow(), []);

            quorum.sleep(2000).await;
            assert!(!quorum.nodes[2].is_new_voter());
        });
    }
}

#[test]
fn a_dynamic_voter_without_its_log_waits_when_the_leader_has_told_it_that_it_is_a_voter() {
    let mut quorum = Running::new(1, 0);
    quorum.nodes = Vec::from_iter((1..=3).map(|id| dynamic(&quorum.place, id, 3)));
    let (place, nodes) = (&quorum.place, &quorum.nodes);
    let _leadership = place.run(lead(&nodes[0], &[&nodes[1], &nodes[2]]));

    place.run(nodes[2].close()).unwrap();
    let part = part_of(place, &nodes[2]);
    place.names(&part).iter().for_each(|name| place.remove(&part.join(name)));
    quorum.nodes[2] = start(place, nodes[2].config().clone());

    quorum.run(async {
        quorum.sleep(9900).await;
        assert_eq!(quorum.nodes[2].ends().end, Offset::ZERO);

        quorum.sleep(2000).await;
        assert!(!quorum.nodes[2].is_new_voter());
    });
}

#[test]
fn no_voter_of_a_new_cluster_waits_and_neither_does_a_controller_that_is_no_voter_yet() {
    for seed in each_seed(0..8) {
        let mut quorum = Running::new(seed, 3);
        quorum.nodes.push(dynamic(&quorum.place, 4, 0));

        quorum.run(async {
            let leader = quorum.commit_within(5).await;
            quorum.sleep(1500).await;
            for node in &quorum.nodes {
                assert_eq!(node.ends().end, quorum.nodes[leader].ends().end, "seed {seed}: {node:?}");
            }
        });
    }
}
