//! What a leader writes for a typed record.

use super::records::{decode, partition, record, topic};
use crate::member::nodes::*;
use crate::support::Place;
use kraftlog::bare_log::Isolation;
use kraftlog::codecs::features::MetadataVersion;
use kraftlog::codecs::metadata::*;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use kraftlog_io::sim::Latency;

// Another thread can do the same, because records are encoded outside of the lock.
#[test]
fn a_record_gets_the_version_of_an_upgrade_that_overtakes_its_append() {
    let place = Place::simulated(1, Latency::None);
    let mut request = FormatRequest::new(static_config(&place, 1, 1), CLUSTER);
    request.release_version = Some("3.7".into());
    let node = formatted(&place, request);
    let leadership = place.run(lead(&node, &[]));

    let latest = MetadataVersion::LATEST_PRODUCTION;
    let upgrade = record!(FeatureLevelRecord { name: "metadata.version", feature_level: latest.0 });
    let records = [topic(0), partition(0, 0, 1)];
    let overtaken =
        records.iter().map(decode).inspect(|_| drop(leadership.append([decode(&upgrade)]).unwrap()));
    let end = place.run(leadership.append(overtaken).unwrap().committed()).unwrap();

    let read = place.run(node.unchecked_log().read(end - 1, Isolation::Committed, 1)).unwrap();
    let written = read.records().last().unwrap().unwrap();
    assert_eq!(MetadataRecord::decode(written.payload()).unwrap().version, latest.partition_version());
}

#[test]
fn a_record_with_an_unknown_field_is_refused() {
    let place = Place::simulated(1, Latency::None);
    let (_node, leadership) = only_leader(&place, |_| {});

    // The last byte is the number of tagged fields. The new one has the tag 100, and one byte.
    let mut record = topic(0);
    record.splice(record.len() - 1.., [1, 100, 1, 7]);

    let error = leadership.append([decode(&record)]).unwrap_err();
    assert!(
        error
            .to_string()
            .contains("tagged field 100 of record type 2, so nothing was appended; leave that out"),
        "{error}"
    );
    assert!(matches!(refusal(Err::<(), _>(error)), QuorumError::NotUnderstood { index: Some(0), .. }));
    assert!(leadership.image().unwrap().topics().is_empty());

    let _ = leadership.append([decode(&topic(0))]).unwrap();
}
