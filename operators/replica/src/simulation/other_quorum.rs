//! Whom the observer refuses to follow. A refusal changes no file.

use super::quorum::{Model, NOW_MS, address};
use super::world::{MINUTE, World, honest};
use crate::wire::{Member, Replica, Request, Response};
use crate::{ControllerFault, Evidence, ObserveError};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::{Epoch, NodeId, Offset};
use std::path::Path;
use std::time::Duration;

const RESTORE: i32 = 1_000_001;

fn refusal(world: &mut World) -> ObserveError {
    // Open rebuilds these after a power cut.
    let files = |world: &World| {
        let is_derived = |name: &str| {
            ["index", "kraftlog.state", "-checkpoint", ".lock", ".tmp"].iter().any(|end| name.ends_with(end))
        };
        Vec::from_iter(
            world.disk.files().into_iter().filter(|(path, _)| !is_derived(&path.to_string_lossy())),
        )
    };
    let before = files(world);
    let ended = world.run(MINUTE, |asked| {
        asked.quorum.grow(usize::from(matches!(asked.request, Request::DescribeQuorum)));
        honest(asked)
    });
    let error = ended.expect("the observer stops").unwrap_err();
    assert!(before == files(world), "the copy has changed: {error}");
    error
}

fn evidence(world: &mut World) -> Evidence {
    match refusal(world) {
        ObserveError::OtherHistory { evidence, .. } => evidence,
        other => panic!("{other:?}"),
    }
}

#[test]
fn another_cluster_is_refused() {
    let mut world = World::with_copy();
    world.quorum.cluster_id = "other".to_owned();
    assert!(matches!(refusal(&mut world), ObserveError::OtherCluster { .. }));
}

#[test]
fn a_quorum_that_was_formatted_again_is_refused_whatever_its_length_and_epoch() {
    for (batches, elections, is_cleaned, expected) in [
        (1, 0, false, Evidence::Lacks(Offset(42))),
        (50, 0, false, Evidence::Lacks(Offset(42))),
        (50, 2, false, Evidence::Lacks(Offset(42))),
        (1, 2, true, Evidence::Lacks(Offset(42))),
        (50, 0, true, Evidence::NothingInCommon),
    ] {
        let mut world = World::with_copy();
        world.quorum = Model::new(2);
        (0..elections).for_each(|_| world.quorum.elect(1, 2));
        world.quorum.grow(batches);
        if is_cleaned {
            world.quorum.clean();
        }
        assert_eq!(evidence(&mut world), expected);
    }
}

#[test]
fn a_snapshot_without_a_topic_of_the_copy_is_refused_also_from_the_same_voters() {
    let mut world = World::with_copy();
    world.quorum = Model::with_same_voters(2);
    world.quorum.elect(1, 2);
    world.quorum.grow(50);
    world.quorum.clean();
    assert_eq!(evidence(&mut world), Evidence::OtherTopics);
}

#[test]
fn a_topic_of_the_copy_is_found_across_the_parts_of_a_snapshot() {
    let mut world = World::with_copy();
    world.quorum.grow(1);
    world.quorum.clean();
    world.catch_up_with(|asked| {
        let mut response = honest(asked)?;
        if let Response::SnapshotPart(part) = &mut response {
            part.bytes.truncate(10);
        }
        Ok(response)
    });
}

#[test]
fn a_later_snapshot_of_an_older_epoch_is_refused() {
    for has_only_a_snapshot in [false, true] {
        let mut world = World::new(1);
        world.quorum.grow(5);
        let mut other = world.quorum.clone();
        world.quorum.elect(2, 7);
        world.quorum.grow(1);
        if has_only_a_snapshot {
            world.quorum.clean();
        }
        world.catch_up();
        other.grow(30);
        other.clean();
        other.elect(5, other.committed);
        world.quorum = other;
        assert_eq!(evidence(&mut world), Evidence::Lacks(Offset(15)));
    }
}

#[test]
fn a_restore_from_a_copy_of_an_older_epoch_is_recognized() {
    let mut world = World::with_copy();
    let older = world.quorum.clone();
    // So many elections are no restore.
    world.quorum.elect(50_000, 22);
    world.quorum.grow(1);
    world.quorum.clean();
    world.catch_up();
    world.quorum = older;
    world.quorum.elect(RESTORE, 22);
    world.quorum.grow(30);
    world.quorum.clean();
    assert_eq!(evidence(&mut world), Evidence::NothingInCommon);
}

#[test]
fn a_new_copy_recognizes_its_quorum_after_a_power_cut() {
    let mut world = World::new(1);
    world.config.once = false;
    world.quorum.grow(20);
    assert!(world.run(Duration::from_secs(3), honest).is_none());
    world.quorum = Model::new(2);
    assert!(matches!(evidence(&mut world), Evidence::Lacks(_)));
}

/// After a kill, the observer gave up the records of its last 30 seconds for controllers that were set back to old disk images.
#[test]
fn a_power_cut_does_not_make_the_copy_forget_what_is_committed() {
    for (epochs, batches) in [(1, 1), (0, 30)] {
        let mut world = World::with_copy();
        let old_image = world.quorum.clone();
        world.config.once = false;
        world.quorum.grow(10);
        assert!(world.run(Duration::from_secs(3), honest).is_none());
        let last = Offset(world.quorum.end() - 1);
        world.quorum = old_image;
        if epochs > 0 {
            world.quorum.elect(epochs, 22);
        }
        (0..batches).for_each(|_| world.quorum.append_topics(1));
        assert_eq!(evidence(&mut world), Evidence::Lacks(last));
    }
}

#[test]
fn the_leader_of_an_older_epoch_is_refused_only_if_it_commits() {
    let mut world = World::with_copy();
    let old = world.quorum.clone();
    world.quorum.elect(4, 22);
    world.quorum.grow(1);
    world.catch_up();
    world.quorum = old;
    assert!(world.run(MINUTE, honest).is_none());
    assert_eq!(evidence(&mut world), Evidence::Epoch(Epoch(5)));
    world.quorum.leader.epoch = Epoch(5);
    assert_eq!(evidence(&mut world), Evidence::Epoch(Epoch(5)));
}

#[test]
fn a_restored_quorum_is_followed_only_if_it_has_the_complete_copy() {
    let mut world = World::with_copy();
    world.quorum.append_topics(1);
    world.catch_up();
    let lost = world.quorum.clone();
    // The copy has not heard whether batch 23 is committed.
    for batches in [10, 22] {
        world.quorum.elect(RESTORE, batches);
        world.quorum.grow(30);
        assert_eq!(evidence(&mut world), Evidence::Lacks(Offset(43)));
        world.quorum.clean();
        assert_eq!(evidence(&mut world), Evidence::NothingInCommon);
        world.quorum = lost.clone();
    }
    world.quorum.elect(RESTORE, 23);
    world.quorum.grow(1);
    world.catch_up();
}

#[test]
fn the_id_of_another_member_is_refused() {
    for id in [1, 2, 9] {
        let mut world = World::new(1);
        world.quorum.observers.push(Member {
            replica: Replica { node: NodeId(9), directory: Uuid([9; 16]) },
            end: Offset(0),
            last_fetch_ms: NOW_MS,
        });
        world.config.node_id = Some(NodeId(id));
        assert!(matches!(refusal(&mut world), ObserveError::NodeIdInUse(node) if node.0 == id));
    }
}

#[test]
fn a_free_id_is_chosen_and_kept() {
    let fetches_as = |world: &mut World| {
        let mut replica = None;
        world.catch_up_with(|asked| {
            if let Request::Fetch { sender, .. } = asked.request {
                replica = sender.replica;
            }
            honest(asked)
        });
        replica.unwrap()
    };
    let (mut first, mut same_seed) = (World::new(1), World::new(1));
    let replica = fetches_as(&mut first);
    first.quorum.observers.push(Member { replica, end: Offset(0), last_fetch_ms: NOW_MS });
    assert_eq!(fetches_as(&mut first), replica);
    same_seed.quorum = first.quorum;
    assert_eq!(fetches_as(&mut same_seed).node.0, replica.node.0 + 1);
}

#[test]
fn the_directory_of_another_node_is_refused() {
    let mut world = World::with_copy();
    world.disk.remove_file(Path::new("/copy/kraftlog.observer")).unwrap();
    assert!(matches!(refusal(&mut world), ObserveError::NotACopy(_)));
}

#[test]
fn wrong_credentials_stop_only_an_observer_that_has_not_followed() {
    for (good_answers, stops) in [(0, true), (20, false)] {
        let mut world = World::new(1);
        world.config.once = false;
        let mut answers = 0..;
        let ended = world.run(MINUTE, |asked| {
            if answers.next() < Some(good_answers) { honest(asked) } else { Err(ControllerFault::Password) }
        });
        assert_eq!(ended.is_some(), stops, "{ended:?}");
    }
}

#[test]
fn one_good_address_is_enough() {
    let mut world = World::with_copy();
    world.config.connection.controllers = [7, 8, 9, 10, 3].map(address).to_vec();
    world.catch_up_with(|asked| match asked.to.port {
        7 => Ok(Response::Error(asked.request.api(), 104)),
        8.. => Err(ControllerFault::Broker),
        _ => honest(asked),
    });
}

#[test]
fn another_cluster_stops_a_running_observer_only_if_it_has_all_addresses() {
    for (taken_ports, stops) in [(1, false), (3, true)] {
        let (mut world, mut answers) = (World::new(1), 0..);
        world.config.once = false;
        let ended = world.run(MINUTE, |asked| match answers.next() {
            Some(..20) => honest(asked),
            _ if asked.to.port <= taken_ports => Ok(Response::Error(asked.request.api(), 104)),
            _ => Err(ControllerFault::Closed),
        });
        assert_eq!(ended.is_some(), stops, "{ended:?}");
    }
}
