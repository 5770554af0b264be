//! Records that contradict the state.

use crate::support::*;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::ArrayBuf;
use kraftlog_image::{Conflict, SnapshotLoader};

#[test]
fn a_conflict_has_a_type_and_an_offset_and_nothing_of_its_batch_is_applied() {
    let (one, many) = (ArrayBuf::of([1]).unwrap(), ArrayBuf::of(0..4097).unwrap());
    let (topic_id, exists) = (id(1), Conflict::TopicExists { name: "t1".into(), id: id(1) });
    let cases = [
        (partition(9, 0), Conflict::UnknownTopic(id(9))),
        (record!(RemoveTopicRecord, topic_id: id(9)), Conflict::UnknownTopic(id(9))),
        (record!(ClearElrRecord, topic_name: "t9"), Conflict::UnknownTopicName("t9".into())),
        (record!(TopicRecord, name: "t1", topic_id: id(9)), exists.clone()),
        (record!(TopicRecord, name: "t9", topic_id), exists),
        (new_leader(1, 1, 2), Conflict::UnknownPartition { topic_id, partition_id: 1 }),
        (partition(1, i32::MIN), Conflict::BadField { field: "partitionId", value: i32::MIN }),
        (
            record!(PartitionChangeRecord, topic_id, partition_id: 0, replicas: Some(one.array())),
            Conflict::DirectoryCount { replicas: 1, directories: 3 },
        ),
        (
            record!(PartitionRecord, topic_id, partition_id: 0, isr: many.array()),
            Conflict::TooManyReplicas { count: 4097, limit: 4096 },
        ),
        (record!(FenceBrokerRecord, id: 9), Conflict::UnknownBroker(9)),
        (record!(UnfenceBrokerRecord, epoch: 9), Conflict::BrokerEpoch { id: 0, expected: 0, found: 9 }),
        (record!(RemoveAccessControlEntryRecord, id: id(9)), Conflict::UnknownAcl(id(9))),
        (
            record!(ClusterIdRecord, cluster_id: "b"),
            Conflict::ClusterIdChanged { expected: "a".into(), found: "b".into() },
        ),
        (record!(EndTransactionRecord), Conflict::NoTransaction),
        (record!(AbortTransactionRecord), Conflict::NoTransaction),
        (vec![2, 0, 0], Conflict::BadRecord(DecodeError::BadFrameVersion)),
    ];
    let start =
        [topic(1), partition(1, 0), record!(RegisterBrokerRecord), record!(ClusterIdRecord, cluster_id: "a")];
    for (record, conflict) in cases {
        let mut replayer = replayed(&start);
        let error = apply(&mut replayer, &[topic(2), new_leader(1, 0, 3), record]).unwrap_err();
        assert_eq!((error.offset, error.conflict), (6, conflict));
        for _ in 0..4 {
            apply(&mut replayer, &[record!(NoOpRecord)]).unwrap();
        }
        assert_eq!(replayer.image(), replayed(&start).image());
        assert_eq!((replayer.next_offset(), replayer.image().incomplete()), (8, None));
    }
}

#[test]
fn a_snapshot_with_a_conflict_has_no_image() {
    let exists = Conflict::TopicExists { name: "t1".into(), id: id(1) };
    let cases = [
        (partition(9, 0), Conflict::UnknownTopic(id(9))),
        (record!(TopicRecord, name: "t1", topic_id: id(9)), exists.clone()),
        (record!(TopicRecord, name: "t9", topic_id: id(1)), exists),
        (record!(BeginTransactionRecord), Conflict::TransactionInSnapshot),
    ];
    for (record, conflict) in cases {
        let mut loader = SnapshotLoader::new(100, EPOCH);
        let applied = loader.apply_batch(&Batch::check(&batch(3, &[topic(1), record])).unwrap());
        let error = loader.finish().unwrap_err();
        assert_eq!((error.offset, &error.conflict), (4, &conflict));

        let is_late = matches!(conflict, Conflict::TopicExists { .. });
        assert_eq!(applied.err(), Some(error).filter(|_| !is_late));
    }
}
