//! The copy does not grow without end, also if this build cannot read its records.

use super::quorum::{encoded, metadata_version};
use super::world::{MINUTE, World, check, honest};
use crate::ObserveError;
use kraftlog::NodeId;
use kraftlog::codecs::metadata::{RegisterBrokerRecord, RemoveTopicRecord};

fn small_retention() -> World {
    let mut world = World::new(1);
    world.config.log.snapshot_every_bytes = 500;
    world.config.log.retention_bytes = Some(5000);
    world
}

#[test]
fn single_runs_write_snapshots_and_remove_the_log_before_them() {
    let mut world = small_retention();
    for _ in 0..4 {
        world.quorum.grow(20);
        world.catch_up();
    }
    assert!(check(&world.disk, &world.quorum).start.0 > 80);
    assert_eq!(world.notices, ["metadata.version"; 4]);
}

#[test]
fn after_a_record_that_it_cannot_apply_the_copy_takes_the_snapshots_of_the_leader() {
    let (unknown_type, unknown_topic) = (vec![1, 99, 0, 0], encoded(RemoveTopicRecord::default()));
    // After a conflict, the log keeps its records.
    for (record, start) in [(unknown_type, 104), (metadata_version(999), 104), (unknown_topic, 0)] {
        let mut world = small_retention();
        world.quorum.append(vec![record.clone()]);
        for (batches, is_too_large) in [(20, false), (30, true)] {
            world.quorum.grow(batches);
            world.catch_up();
            let written = check(&world.disk, &world.quorum).snapshot_end;
            assert!(written <= 3, "a snapshot up to {written} contains {record:?}");
            let mut cleaned = world.quorum.clone();
            cleaned.clean();
            world.catch_up_with(|asked| Ok(cleaned.answer(asked.to, asked.request)));
            assert_eq!(check(&world.disk, &world.quorum).snapshot_end == cleaned.end(), is_too_large);
        }
        assert_eq!(check(&world.disk, &world.quorum).start.0, start);
        assert_eq!(world.count("no snapshots"), 4, "once in each run");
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
