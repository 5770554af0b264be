//! What must not stop an observer, let its copy grow, or keep changes from its program.

use super::quorum::{Model, NOW_MS, address, encoded};
use super::world::{MINUTE, World, check, honest};
use crate::wire::{Api, Member, Replica, Request, Response, code};
use crate::{ControllerFault, Ended, Evidence, ObserveError};
use kraftlog_core::codecs::metadata::{BeginTransactionRecord, EndTransactionRecord, RemoveTopicRecord};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::{NodeId, Offset};
use std::time::Duration;

fn conflict() -> Vec<u8> {
    encoded(RemoveTopicRecord::default())
}

/// One listed controller was formatted as standalone by mistake, and the quorum was silent for three seconds.
#[test]
fn another_history_stops_a_service_only_if_it_has_all_addresses() {
    for (strays, stops, good_answers) in [(1, false, 20), (3, true, 20), (1, false, 0), (3, true, 0)] {
        let (mut world, stray, mut answers) = (World::with_copy(), Model::new(2), 0..);
        world.config.connection.controllers = [1, 2, 3].map(address).to_vec();
        world.config.once = false;
        let ended = world.run(MINUTE, |asked| match answers.next() {
            Some(number) if number < good_answers => honest(asked),
            _ if asked.to.port <= strays => Ok(stray.answer(&address(2), asked.request)),
            _ => Err(ControllerFault::Closed),
        });
        assert_eq!(matches!(ended, Some(Err(ObserveError::OtherHistory { .. }))), stops, "{ended:?}");
        assert!(world.count("other quorum") >= 3);
    }
}

#[test]
fn a_stray_controller_is_not_the_reason_to_stop_while_another_one_refuses_the_settings() {
    // The stray controller accepts the connection, so a wrong host name is never that of all addresses.
    for (fault, stops) in [(ControllerFault::HostName, false), (ControllerFault::NoClusterId, true)] {
        let (mut world, stray) = (World::with_copy(), Model::new(2));
        world.config.connection.controllers = [1, 2].map(address).to_vec();
        world.config.once = false;

        let ended = world.run(MINUTE, |asked| match asked.to.port {
            1 => Ok(stray.answer(&address(2), asked.request)),
            _ => Err(fault.clone()),
        });
        assert!(world.count("other quorum") > 0);
        match ended {
            None if !stops => {}
            Some(Err(ObserveError::Controller { fault: ControllerFault::NoClusterId, .. })) if stops => {}
            other => panic!("{fault:?}: {other:?}"),
        }
    }
}

#[test]
fn a_stray_controller_does_not_stop_a_service_while_other_addresses_of_its_name_are_down() {
    for (has_dead_addresses, once, stops) in [(true, false, false), (false, false, true), (true, true, true)]
    {
        let (mut world, stray) = (World::with_copy(), Model::new(2));
        (world.has_dead_addresses, world.config.once) = (has_dead_addresses, once);
        let ended = world.run(MINUTE, |asked| Ok(stray.answer(&address(2), asked.request)));
        assert_eq!(matches!(ended, Some(Err(ObserveError::OtherHistory { .. }))), stops, "{ended:?}");
    }
}

#[test]
fn a_transfer_for_the_retention_continues_after_a_broken_connection_and_new_records() {
    let (mut world, mut positions) = (World::new(1), Vec::new());
    world.config.log.retention_bytes = Some(1000);
    world.quorum.log.pop();
    world.quorum.grow(50);
    world.catch_up();
    world.quorum.clean();
    world.config.once = false;
    world.run(MINUTE, |asked| {
        let Request::FetchSnapshot { position, .. } = asked.request else { return honest(asked) };
        positions.push(*position);
        if positions.len() % 3 != 0 {
            return honest(asked);
        }
        asked.quorum.grow(1);
        Err(ControllerFault::Disconnected)
    });
    assert_eq!(positions[..4], [0, 600, 1200, 1200]);
    assert_eq!(check(&world.disk, &world.quorum).snapshot_end, world.quorum.snapshot.unwrap().0.end_offset.0);
}

#[test]
fn a_transfer_continues_after_a_broken_connection_but_not_with_another_leader() {
    for has_election in [false, true] {
        let (mut world, mut positions) = (World::new(1), Vec::new());
        world.quorum.grow(50);
        world.quorum.clean();
        world.catch_up_with(|asked| {
            let Request::FetchSnapshot { position, .. } = asked.request else { return honest(asked) };
            positions.push(*position);
            if has_election && positions.len() == 3 {
                asked.quorum.elect(1, asked.quorum.committed);
                asked.quorum.grow(1);
            }
            if positions.len() % 3 == 0 { Err(ControllerFault::Disconnected) } else { honest(asked) }
        });
        assert_eq!(positions[..4], [0, 600, 1200, if has_election { 0 } else { 1200 }]);
    }
}

/// A signal between an answer and its report lost these changes: the close recorded the offset, and the next run began there.
#[test]
fn a_stop_at_any_time_reports_all_that_the_copy_takes_as_committed() {
    let mut stopped_with_news = 0;
    for ms in (0..600).step_by(2) {
        let mut world = World::with_copy();
        let before = world.quorum.end();
        (world.config.once, world.stop_after) = (false, Some(Duration::from_millis(ms)));
        world.quorum.grow(10);
        assert_eq!(world.run(MINUTE, honest).unwrap().unwrap(), Ended::Stopped);
        let committed = check(&world.disk, &world.quorum).committed.0;
        assert_eq!(world.reported_end, committed, "stopped after {ms} ms");
        stopped_with_news += usize::from((before + 1..world.quorum.end()).contains(&committed));
    }
    assert!(stopped_with_news > 0);
}

#[test]
fn a_copy_with_a_conflict_still_refuses_a_quorum_without_its_topics() {
    let mut world = World::with_copy();
    world.quorum.append(vec![conflict()]);
    world.quorum.grow(0);
    world.catch_up();
    world.quorum = Model::with_same_voters(2);
    world.quorum.elect(1, 2);
    world.quorum.grow(50);
    world.quorum.clean();
    let ended = world.run(MINUTE, honest);
    assert!(
        matches!(ended, Some(Err(ObserveError::OtherHistory { evidence: Evidence::OtherTopics, .. }))),
        "{ended:?}"
    );
}

/// The copy kept each snapshot that it fetched, and reported no change until its next start.
#[test]
fn after_a_conflict_the_observer_continues_from_a_snapshot_of_the_leader_and_keeps_only_the_newest() {
    for is_in_snapshot in [false, true] {
        let (mut world, mut answers) = (World::with_copy(), 1..);
        (world.config.once, world.config.log.retention_bytes) = (false, Some(1000));
        world.quorum.append(vec![conflict()]);
        if !is_in_snapshot {
            world.quorum.log.last_mut().unwrap().records.clear();
        }
        world.quorum.grow(1);
        let ended = world.run(10 * MINUTE, |asked| {
            match answers.next().unwrap() {
                2000.. => {}
                number if number % 200 == 0 => asked.quorum.grow(3),
                number if number % 200 == 100 => asked.quorum.clean(),
                _ => {}
            }
            honest(asked)
        });
        assert!(ended.is_none(), "{ended:?}");
        let snapshots =
            world.disk.files().into_keys().filter(|path| path.to_string_lossy().ends_with(".checkpoint"));
        assert_eq!(snapshots.count(), 1);
        assert_eq!(world.count("snapshot") > 3, is_in_snapshot);
        assert_eq!(world.count("resumed"), usize::from(!is_in_snapshot));
        assert_eq!(world.reported_end, if is_in_snapshot { 43 } else { world.quorum.end() });
    }
}

#[test]
fn a_newer_kraft_version_is_named_and_the_batches_before_it_are_stored() {
    let mut world = World::with_copy();
    world.quorum.grow(1);
    let before = world.quorum.end();
    world.quorum.append_kraft_version(2);
    world.quorum.grow(1);
    assert!(world.run(MINUTE, honest).is_none());
    assert_eq!(check(&world.disk, &world.quorum).committed, Offset(before));
    assert!((1..=12).contains(&world.count("newer")), "{:?}", world.notices);
}

#[test]
fn a_log_without_a_metadata_version_warns_and_takes_the_snapshots_of_the_leader() {
    let mut world = World::new(1);
    world.config.log.retention_bytes = Some(1000);
    world.quorum.log.pop();
    world.quorum.grow(50);
    world.catch_up();
    assert_eq!(world.notices, ["no snapshots"]);
    world.quorum.clean();
    world.catch_up();
    assert_eq!(check(&world.disk, &world.quorum).snapshot_end, world.quorum.end());

    // As in Kafka, the retention removes records only together with an older snapshot.
    world.quorum.grow(50);
    world.catch_up();
    world.quorum.clean();
    world.catch_up();
    assert_eq!(check(&world.disk, &world.quorum).start.0, world.quorum.end());
}

#[test]
fn no_snapshot_stays_the_newest_that_ends_before_a_transaction() {
    let mut world = World::with_copy();
    (world.config.once, world.config.log.snapshot_every_bytes) = (false, 1);
    world.quorum.grow(1);
    let begin = world.quorum.end();
    world.quorum.append(vec![encoded(BeginTransactionRecord::default())]);
    assert!(world.run(MINUTE, honest).is_none());
    assert_ne!(check(&world.disk, &world.quorum).snapshot_end, begin);

    world.quorum.append(vec![encoded(EndTransactionRecord::default())]);
    world.quorum.grow(0);
    world.quorum.log.iter_mut().filter(|entry| entry.end > begin).for_each(|entry| entry.records.clear());
    assert!(world.run(MINUTE, honest).is_none());
    assert_eq!(check(&world.disk, &world.quorum).snapshot_end, world.quorum.end());
}

#[test]
fn only_a_controller_that_knows_a_leader_can_say_that_the_cluster_is_old() {
    for leader in [None, Some(address(2))] {
        let ended = World::new(1).run(MINUTE, |asked| match asked.request {
            Request::DescribeCluster => Ok(Response::Error(Api::DescribeCluster, code::UNSUPPORTED_VERSION)),
            _ => Ok(Response::NotLeader(leader.clone())),
        });
        assert_eq!(ended.is_some(), leader.is_some(), "{ended:?}");
    }
}

/// Runs a service on a second listener, which has the ports 11 to 13. The first `leaderless` answers name no leader, and each request after
/// the twentieth fails. Returns the port of each request.
fn ports_asked_on_second_listener(world: &mut World, bootstrap: i32, leaderless: usize) -> Vec<u16> {
    let mut ports = Vec::new();
    (world.config.once, world.config.connection.controllers) = (false, vec![address(bootstrap)]);

    world.run(MINUTE, |asked| {
        ports.push(asked.to.port);
        match asked.quorum.answer(&address(i32::from(asked.to.port) % 10), asked.request) {
            _ if ports.len() <= leaderless => Ok(Response::NotLeader(None)),
            _ if ports.len() > 20 => Err(ControllerFault::Closed),
            Response::NotLeader(Some(_)) => Ok(Response::NotLeader(Some(address(12)))),
            response => Ok(response),
        }
    });
    ports
}

#[test]
fn the_addresses_of_another_listener_are_not_learned() {
    let mut tried = ports_asked_on_second_listener(&mut World::new(1), 11, 0).split_off(21);
    tried.sort_unstable();
    tried.dedup();
    assert_eq!(tried, [11, 12]);
}

#[test]
fn a_controller_that_wins_between_two_requests_adds_no_address_of_another_listener() {
    let mut world = World::new(1);
    let mut ports = ports_asked_on_second_listener(&mut world, 12, 1);

    assert_eq!(check(&world.disk, &world.quorum).end.0, world.quorum.end());
    ports.dedup();
    assert_eq!(ports, [12]);
}

#[test]
fn a_leader_that_names_no_address_is_followed() {
    let mut world = World::new(1);
    world.config.connection.controllers = vec![address(2)];

    world.catch_up_with(|asked| match honest(asked)? {
        Response::NotLeader(_) => Ok(Response::NotLeader(None)),
        response => Ok(response),
    });
}

#[test]
fn the_id_of_an_observer_that_has_stopped_is_free() {
    let mut world = World::new(1);
    let replica = Replica { node: NodeId(9), directory: Uuid([9; 16]) };
    world.quorum.observers.push(Member { replica, end: Offset(0), last_fetch_ms: NOW_MS - 4000 });
    world.config.node_id = Some(replica.node);
    world.catch_up();
}
