//! The high watermark in the answer to a fetch.

use crate::support::follower::follow;
use crate::support::sim_node::{begin_and_drop, machine, open, try_open};
use crate::support::{append, batch};
use kraftlog::{Epoch, FetchAnswer, LogConfig, MetadataLog, Offset};
use kraftlog_io::sim::Latency;
use std::pin::pin;
use std::time::Duration;

/// The high watermark in the answer to a follower that has all records.
async fn told(log: &MetadataLog) -> Offset {
    match log.answer_fetch(log.position(), 1 << 20).await.unwrap() {
        FetchAnswer::Records { high_watermark, .. } => high_watermark,
        other => panic!("{other:?}"),
    }
}

/// A new leader sent a lower high watermark than the old one. This ends a Kafka follower.
#[test]
fn a_high_watermark_is_told_only_after_a_commit_in_the_newest_epoch() {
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
        assert_eq!(answers, [9, -1, -1, 11, 11].map(Offset));
        log.initialize_leader_epoch(Epoch(3)).await.unwrap();
        log.resign();
        assert_eq!(told(&log).await, Offset(-1));
    });
}

/// A follower committed records that the quorum had removed: they came with the high watermark of a later leadership.
#[test]
fn an_answer_that_waits_during_a_truncation_is_that_of_the_new_log() {
    // The follower's log ends at offset 5: it fits the new log, or it diverges.
    for kept in [5, 3] {
        let machine = machine(Latency::Between(10, 100));
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.tail_cache_bytes_max = 0;
            let (log, _) = try_open(&machine, config).await.unwrap();
            follow(&log, 1, 0..5).await;
            let asked = log.position();
            follow(&log, 1, 5..8).await;
            let mut answer = pin!(log.answer_fetch(asked, 1 << 20));
            begin_and_drop(answer.as_mut()).await;
            machine.rt().sleep(Duration::from_secs(1)).await;

            log.truncate_to(Offset(kept)).await.unwrap();
            log.initialize_leader_epoch(Epoch(3)).await.unwrap();
            append(&log, 3, 10).durable().await.unwrap();
            let high_watermark = log.update_high_watermark(log.end_offset());
            let expected = if kept == 5 {
                FetchAnswer::Records { bytes: batch(5, 3, 10).into(), high_watermark }
            } else {
                FetchAnswer::Diverging(log.end_offset_for_epoch(Epoch(1)))
            };
            assert_eq!(answer.await.unwrap(), expected);
        });
    }
}
