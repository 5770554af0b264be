//! The copy does not grow without end, also if this build cannot read its records. Damage in its files, or in a snapshot of the leader, is noticed.

use super::quorum::{encoded, metadata_version};
use super::world::{MINUTE, World, check, honest};
use crate::error::ObserveError;
use crate::wire::{Request, Response};
use kraftlog_core::bare_log::RetentionHold;
use kraftlog_core::codecs::metadata::RegisterBrokerRecord;
use kraftlog_core::{ErrorKind, NodeId, Offset};

fn small_retention() -> World {
    with_small_retention(World::new(1))
}

fn with_small_retention(mut world: World) -> World {
    world.config.log.snapshot_every_bytes = 500;
    world.config.log.retention_bytes = Some(5000);
    world
}

#[test]
fn single_runs_write_snapshots_and_remove_the_log_before_them() {
    for seed in 1..=10 {
        let mut world = with_small_retention(World::new(seed));
        for _ in 0..4 {
            world.quorum.grow(20);
            world.catch_up();
        }
        assert!(check(&world.disk, &world.quorum).start.0 > 80, "seed {seed}");
        assert_eq!(world.notices, ["metadata.version"; 4], "seed {seed}");
    }
}

/// An unknown type, frame version, tagged field, and metadata.version.
fn unknown_records() -> [Vec<u8>; 4] {
    [vec![1, 99, 0, 0], vec![2, 20, 0, 0], vec![1, 20, 0, 1, 100, 1, 7], metadata_version(999)]
}

/// The leader writes a snapshot, and still has the records that the copy needs.
fn grow_with_snapshot(world: &mut World) -> i64 {
    world.quorum.grow(30);
    world.catch_up();

    let mut cleaned = world.quorum.clone();
    cleaned.clean();
    world.catch_up_with(|asked| Ok(cleaned.answer(asked.to, asked.request)));
    cleaned.end()
}

/// `check` also compares the records of each snapshot with those of the quorum.
#[test]
fn after_a_record_that_it_does_not_know_the_copy_takes_each_snapshot_of_the_leader() {
    for record in unknown_records() {
        let mut world = small_retention();
        world.quorum.append(vec![record.clone()]);

        let mut ends = Vec::new();
        for _ in 0..5 {
            ends.push(grow_with_snapshot(&mut world));
            assert_eq!(Some(&check(&world.disk, &world.quorum).snapshot_end), ends.last(), "{record:?}");
        }
        assert!(check(&world.disk, &world.quorum).start.0 >= ends[2], "{record:?}");
    }
}

/// A snapshot of the leader removed all records before it, also those that no backup had yet.
#[test]
fn a_snapshot_of_the_leader_removes_no_record_that_is_held() {
    for record in unknown_records() {
        let mut world = small_retention();
        let hold = world.config.log.retention_hold.insert(RetentionHold::new(1 << 20)).clone();
        world.quorum.append(vec![record.clone()]);

        let ends: Vec<i64> = (0..4).map(|_| grow_with_snapshot(&mut world)).collect();
        assert_eq!(check(&world.disk, &world.quorum).start.0, 0, "{record:?}");

        hold.keep_from(Offset(ends[1] + 1));
        grow_with_snapshot(&mut world);
        assert_eq!(check(&world.disk, &world.quorum).start.0, ends[1], "{record:?}");
    }
}

#[test]
fn the_id_of_a_stopped_broker_is_refused() {
    let mut world = World::new(1);
    world.config.node_id = Some(NodeId(9));
    world
        .quorum
        .append(vec![encoded(RegisterBrokerRecord { broker_id: 9, ..RegisterBrokerRecord::default() })]);
    world.quorum.grow(1);
    assert!(matches!(world.run(MINUTE, honest), Some(Err(ObserveError::NodeIdInUse(NodeId(9))))));
}

#[test]
fn once_fetches_what_was_committed_during_a_transfer_for_the_retention() {
    let mut world = small_retention();
    world.quorum.append(vec![metadata_version(999)]);
    world.quorum.grow(50);
    world.catch_up();
    world.quorum.clean();
    world.catch_up_with(|asked| {
        asked.quorum.grow(usize::from(matches!(asked.request, Request::FetchSnapshot { .. })));
        honest(asked)
    });
    assert_eq!(world.count("snapshot"), 1);
}

#[test]
fn a_damaged_snapshot_of_the_leader_is_fetched_again_only_after_a_pause() {
    let (mut world, mut transfers) = (World::new(1), 0);
    world.quorum.grow(20);
    world.quorum.clean();
    let ended = world.run(MINUTE, |asked| {
        let mut response = honest(asked)?;
        if let Response::SnapshotPart(part) = &mut response
            && part.position == 600
        {
            part.bytes = vec![7; part.bytes.len()].into();
            transfers += 1;
        }
        Ok(response)
    });
    assert!(ended.is_none() && (2..=12).contains(&transfers), "{transfers} transfers, {ended:?}");
    world.catch_up();
}

#[test]
fn once_does_not_succeed_with_a_damaged_file() {
    let mut world = small_retention();
    world.config.log.retention_bytes = Some(20_000);
    let first_base = |world: &World| -> i64 {
        let files = world.disk.files();
        files
            .keys()
            .find_map(|path| path.file_name()?.to_str()?.strip_suffix(".log"))
            .unwrap()
            .parse()
            .unwrap()
    };

    // The log must start inside its first segment. Where it starts depends on the moments of the snapshots.
    let starts_inside = |world: &World| first_base(world) < check(&world.disk.fork(0), &world.quorum).start.0;
    for round in 1..30 {
        world.quorum.grow(16);
        world.catch_up();
        if round >= 6 && starts_inside(&world) {
            break;
        }
    }
    world.config.log.retention_bytes = None;
    world.quorum.grow(17);
    world.catch_up();
    let (good, mut files) = (world.disk.fork(0), world.disk.files());
    files.retain(|path, _| path.extension().is_some_and(|end| end == "log" || end == "checkpoint"));
    assert!(files.len() > 4 && starts_inside(&world), "{:?}", files.keys());
    for (path, bytes) in files {
        for at in [70, bytes.len() - 1] {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            world.disk = good.fork(0);
            world.disk.write(&path, &damaged).unwrap();
            match world.run(MINUTE, honest).unwrap() {
                Err(error) => assert_eq!(error.kind(), ErrorKind::Corrupt, "{error:?}"),
                // Open sets a damaged snapshot aside if the log can do without it.
                Ok(_) => assert!(world.disk.read(&path) != Some(damaged), "byte {at} of {}", path.display()),
            }
        }
    }
}
