//! Records of a newer Kafka.

use crate::support::*;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{ArrayBuf, BrokerFeature};
use kraftlog_codecs::tagged::UnknownTags;
use kraftlog_image::{Missing, Replayer, WriteError};

const UNKNOWN_TYPE: [u8; 4] = [1, 99, 0, 0];

#[test]
fn after_anything_unknown_the_image_can_be_read_but_not_written() {
    let unknown_tags = UnknownTags::from_raw(&[9, 0]).unwrap();
    let nested = ArrayBuf::of([BrokerFeature { unknown_tags, ..Default::default() }]).unwrap();
    let cases = [
        (UNKNOWN_TYPE.to_vec(), Missing::Record { api_key: 99, version: 0 }),
        (vec![1, 2, 7, 0], Missing::Record { api_key: 2, version: 7 }),
        (
            record!(PartitionRecord, topic_id: id(1), partition_id: 0, unknown_tags),
            Missing::Tag { api_key: 3, tag: 9 },
        ),
        (record!(RegisterBrokerRecord, features: nested.array()), Missing::Tag { api_key: 0, tag: 9 }),
        (version(99), Missing::MetadataVersion(MetadataVersion(99))),
    ];
    for (record, missing) in cases {
        // Two of the records after it conflict.
        let same_name = record!(TopicRecord, name: "t1", topic_id: id(9));
        let records = [version(33), topic(1), record, same_name, partition(9, 0), vec![1, 98, 0]];
        for mut replayer in [replayed(&records), Replayer::new(loaded(records))] {
            apply(&mut replayer, &[topic(2)]).unwrap();
            assert_eq!(names(&replayer), ["t1", "t2"]);
            let image = replayer.image();
            let incomplete = image.incomplete().unwrap();
            assert_eq!((incomplete.offset, incomplete.missing), (2, missing));
            for records in [image.snapshot_records(), image.snapshot_records_for(MetadataVersion(33))] {
                assert_eq!(records.unwrap_err(), WriteError::Incomplete(incomplete));
            }
        }
    }
}

#[test]
fn an_unknown_record_counts_also_in_an_open_or_aborted_transaction() {
    let mut replayer = replayed(&[record!(BeginTransactionRecord), UNKNOWN_TYPE.to_vec()]);
    assert!(replayer.image().incomplete().is_some());
    apply(&mut replayer, &[record!(AbortTransactionRecord)]).unwrap();
    assert!(replayer.image().incomplete().is_some());
}

#[test]
fn a_caller_that_continues_after_a_refused_record_gets_incomplete_images() {
    let mut applies = replayed(&[version(33)]);
    apply(&mut applies, &[partition(9, 0)]).unwrap_err();
    let mut advances = applies.clone();
    applies.apply_record(2, &topic(1)).unwrap();
    advances.advance(2, EPOCH);
    for replayer in [applies, advances] {
        let incomplete = replayer.image().incomplete().unwrap();
        assert_eq!((incomplete.offset, incomplete.missing), (1, Missing::Refused));
    }
}
