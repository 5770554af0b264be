//! Logs that have records, but no metadata.version.

use super::nodes::*;
use crate::support::records::{abort, begin, value};
use crate::support::{NO_OP, Place, run_on_sim};
use kraftlog::bootstrap::BootstrapError;
use kraftlog::codecs::metadata::RegisterBrokerRecord;
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::prelude::*;

/// In version 0, as Kafka 3.2 writes it.
fn registration() -> Vec<u8> {
    value(RegisterBrokerRecord { broker_id: 7, ..Default::default() })
}

/// An only voter whose earlier leader has written these records.
fn voter_with(place: &Place, records: &[Vec<u8>]) -> Member {
    let node = voter(&place.another(), 1, 1);
    place.run(async {
        let earlier = elect(&node, &[]).await;
        node.unchecked_log().append_records(earlier.epoch(), records).unwrap().durable().await.unwrap();
    });
    restart(place, node)
}

fn assert_is_refused(place: &Place, node: &Member) {
    let leadership = place.run(elect(node, &[]));
    let error = place.run(leadership.activate()).unwrap_err();

    let refusal = error.downcast_ref::<BootstrapError>();
    assert!(matches!(refusal, Some(BootstrapError::NoMetadataVersion)), "{error:?}");
    assert_eq!(node.loader().image().metadata_version(), None);
}

/// The leader said that the log "appears to be empty", and committed the newest metadata.version.
#[test]
fn a_cluster_from_before_kafka_3_3_is_not_bootstrapped() {
    run_on_sim(|place| assert_is_refused(place, &voter_with(place, &[registration(), value(topic("old"))])));
}

#[test]
fn the_refusal_is_the_same_if_only_a_snapshot_has_that_cluster() {
    run_on_sim(|place| {
        let node = voter_with(place, &[registration()]);
        let id = kraftlog::SnapshotId { end_offset: node.ends().end, epoch: node.election().epoch };
        place.run(node.close()).unwrap();

        let head = Head { last_contained_log_timestamp: 0, kraft_version: 0, voters: None };
        let mut file = Vec::new();
        let mut encoder = SnapshotEncoder::new(id.epoch, &head, 0, &mut file);
        file.extend(encoder.append(&[registration()], || 0).unwrap().unwrap_or_default());
        file.extend(encoder.finish(0));
        place.write(&node.unchecked_log().snapshot_path(id), &file);

        let node = start(place, node.config().clone());
        assert_eq!(place.run(node.unchecked_log().delete_before(id)).unwrap(), id.end_offset);
        assert_is_refused(place, &node);
    });
}

#[test]
fn the_records_of_an_unfinished_bootstrap_are_no_cluster() {
    run_on_sim(|place| {
        let open = vec![begin(), registration(), value(topic("lost"))];
        for records in [vec![NO_OP.to_vec()], [&open[..], &[abort()]].concat(), open] {
            let node = voter_with(place, &records);
            assert!(place.run(lead(&node, &[])).image().unwrap().metadata_version().is_some());
        }
    });
}
