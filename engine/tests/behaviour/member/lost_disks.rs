//! Random histories in which voters lose their disks. No message is late.

use super::nodes::*;
use crate::support::{Place, each_seed, seeds};
use futures_util::FutureExt;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;

#[test]
fn no_leader_lacks_a_committed_record_while_voters_lose_their_disks() {
    let elections: usize = each_seed(0..12).map(lose_disks).sum();
    assert!(elections >= seeds(0..12).count() / 2, "only {elections} elections");
}

/// Random commits, fetches, restarts, and elections. Any follower can lose its disk at any time. Returns the number of elections.
fn lose_disks(seed: u64) -> usize {
    let (place, mut rng) = (Place::simulated(seed, Latency::Between(1, 20)), fastrand::Rng::with_seed(seed));
    let format = |at: usize| format_voter(&place, at as i32 + 1, 3, seed % 2 == 1);
    let mut nodes = [0, 1, 2].map(format);

    let (mut leader, mut leadership) = (0, place.run(lead(&nodes[0], &[&nodes[1], &nodes[2]])));
    let (mut committed, mut elections) = (0, 0);
    for _ in 0..80 {
        let follower = (leader + rng.usize(1..3)) % 3;
        let third = 3 - leader - follower;

        match rng.u8(..7) {
            0 => {
                place.run(introduce(&nodes[follower], &nodes[leader], &nodes[third]));
                let commit = leadership.append([topic(&committed.to_string())]).unwrap();
                place.run(catch_up(&nodes[leader], &nodes[follower]));
                commit.committed().now_or_never().unwrap().unwrap();
                committed += 1;
            }
            1 => {
                place.run(introduce(&nodes[third], &nodes[leader], &nodes[follower]));
                nodes[follower] = format(follower);
                place.run(check_twice(&leadership, &nodes[leader], &nodes[third]));
            }
            2 => nodes[follower] = restart(&place, nodes[follower].clone()),
            3 | 4 => {
                let Ok(Some(next)) = place.run(try_campaign(&nodes[follower], &[&nodes[third]])) else {
                    continue;
                };
                (leader, leadership, elections) = (follower, next, elections + 1);

                place.run(while_fetching(&nodes[leader], &[&nodes[third]], leadership.activate())).unwrap();
                assert_eq!(leadership.image().unwrap().topics().len(), committed, "seed {seed}");
            }
            _ => (0..rng.u8(1..4))
                .for_each(|_| _ = place.run(fetch_once(&nodes[leader], &nodes[follower])).unwrap()),
        }
    }
    elections
}

#[test]
fn no_deposed_leader_commits_while_voters_lose_their_disks() {
    let meetings: usize = each_seed(0..12).map(pause_leaders).sum();
    assert!(meetings >= seeds(0..12).count() / 2, "only {meetings} new voters have met a deposed leader");
}

/// Nobody tells a leader of its successor. Returns how often a new voter has fetched from a deposed leader.
fn pause_leaders(seed: u64) -> usize {
    let (place, mut rng) = (Place::simulated(seed, Latency::Between(1, 20)), fastrand::Rng::with_seed(seed));
    let format = |at: usize| format_voter(&place, at as i32 + 1, 3, seed % 2 == 1);
    let mut nodes = [0, 1, 2].map(format);

    let mut leaderships = [Some(place.run(lead(&nodes[0], &[&nodes[1], &nodes[2]]))), None, None];
    let (mut newest, mut meetings) = (Epoch(1), 0);
    for step in 0..120 {
        let at = rng.usize(..3);
        let other = (at + rng.usize(1..3)) % 3;

        match (rng.u8(..8), &leaderships[at]) {
            (0, None) if !nodes.iter().any(Member::is_new_voter) => nodes[at] = format(at),
            (0, Some(leadership)) => _ = leadership.check_quorum(),
            (1, Some(_)) => leaderships[at] = None,
            (_, None) if leaderships[other].is_none() => {
                let Ok(Some(next)) = place.run(try_campaign(&nodes[at], &[&nodes[other]])) else { continue };
                place.run(while_fetching(&nodes[at], &[&nodes[other]], next.activate())).unwrap();
                (newest, leaderships[at]) = (next.epoch(), Some(next));
            }
            (_, Some(leadership)) if nodes[other].follower().request().is_ok() => {
                let Ok(commit) = leadership.append([topic(&step.to_string())]) else { continue };
                let is_deposed = leadership.epoch() < newest;
                meetings += usize::from(is_deposed && nodes[other].is_new_voter());

                place.run(async {
                    nodes[at].unchecked_log().flush().await.unwrap();
                    let mut follower = nodes[other].follower();
                    for _ in 0..5 {
                        let _ = follower.apply(ask(&nodes[at], &follower, 1 << 20).await).await;
                    }
                });
                let is_committed = matches!(commit.committed().now_or_never(), Some(Ok(_)));
                assert!(!(is_deposed && is_committed), "seed {seed}, step {step}");
            }
            _ => {}
        }
    }
    meetings
}

#[test]
fn all_voters_elect_a_leader_with_each_commit_unless_a_majority_has_lost_its_records() {
    let elections: usize = each_seed(0..24).map(lose_several).sum();
    assert!(elections >= seeds(0..24).count() / 2, "only {elections} elections");
}

/// A bare majority commits. Then any voters lose their votes or disks, and each one campaigns. Returns the
/// number of elections until the quorum is lost.
fn lose_several(seed: u64) -> usize {
    let (place, mut rng) = (Place::simulated(seed, Latency::Between(1, 20)), fastrand::Rng::with_seed(seed));
    let (count, is_dynamic) = ([3, 5, 3, 2, 3, 4][rng.usize(..6)], rng.bool());
    let format = |id| format_voter(&place, id, count as i32, is_dynamic);
    let majority = count / 2 + 1;

    // The first one leads.
    let mut nodes = Vec::from_iter((1..=count as i32).map(format));
    let mut leadership = place.run(lead(&nodes[0], &Vec::from_iter(&nodes[1..])));
    for elections in 0..4 {
        let commit = leadership.append([topic(&elections.to_string())]).unwrap();
        place
            .run(while_fetching(&nodes[0], &Vec::from_iter(&nodes[1..majority]), commit.committed()))
            .unwrap();
        drop(leadership);

        let mut lost = 0;
        for node in &mut nodes {
            match rng.u8(..3) {
                0 => (*node, lost) = (format(node.id().0), lost + 1),
                1 => *node = restart_without_vote(&place, node.clone()),
                _ => {}
            }
        }
        // Nothing tells that from a new cluster.
        if lost == count {
            return elections;
        }

        let is_lost = if is_dynamic { count - lost < majority } else { lost >= majority };
        rng.shuffle(&mut nodes);
        let try_all =
            |at: usize| Some((at, place.run(try_campaign(&nodes[at], &Vec::from_iter(&nodes))).ok()??));
        // The first campaign of a node may only tell it the last epoch.
        let Some((at, next)) = (0..count).chain(0..count).find_map(try_all) else {
            let is_told =
                nodes.iter().any(|node| matches!(node.obstacle(), Some(QuorumError::RecordsLost { .. })));
            assert!(is_lost && is_told, "seed {seed}: nobody is elected after {lost} lost disks of {count}");
            return elections;
        };

        nodes.swap(0, at);
        leadership = next;
        assert!(!is_lost, "seed {seed}: a leader is elected after {lost} lost disks of {count}");

        place.run(fetch_in_turn(&nodes[0], &Vec::from_iter(&nodes[1..])));
        assert!(!nodes.iter().any(Member::is_new_voter), "seed {seed}");
        place.run(leadership.activate()).unwrap();
        assert_eq!(leadership.image().unwrap().topics().len(), elections + 1, "seed {seed}");
    }
    4
}
