//! The high watermark in the answer to a fetch.

use crate::support::append;
use crate::support::follower::follow;
use crate::support::sim_node::{machine, open};
use kraftlog::{Epoch, FetchAnswer, MetadataLog, Offset};
use kraftlog_io::sim::Latency;

/// What a follower is told that has all records.
async fn told(log: &MetadataLog) -> Offset {
    match log.answer_fetch(log.position(), 1 << 20).await.unwrap() {
        FetchAnswer::Records { high_watermark, .. } => high_watermark,
        other => panic!("{other:?}"),
    }
}

/// A new leader sent a lower high watermark than the old one. This ends a Kafka follower.
#[test]
fn only_a_leader_that_has_committed_in_its_epoch_tells_a_high_watermark() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..10).await;
        log.update_high_watermark(Offset(9));
        let mut answers = vec![told(&log).await];
        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
        append(&log, 2, 1).durable().await.unwrap();
        for committed in 9..=11 {
            log.update_high_watermark(Offset(committed));
            answers.push(told(&log).await);
        }
        log.resign();
        answers.push(told(&log).await);
        assert_eq!(answers, [-1, -1, -1, 11, -1].map(Offset));
    });
}
