//! Snapshots under a load of transactions.

use super::{Delay, Running};
use crate::member::nodes::{BATCH_RECORDS_MAX, broker, builder, restart_with};
use kraftlog::LogConfig;
use kraftlog::codecs::metadata::ConfigRecord;

/// A transaction has four batches, so most groups end inside one.
fn small_groups(options: &mut LogConfig) {
    (options.group_batches_max, options.uncommitted_records_max) = (3, 100);
    options.snapshot_every_bytes = 2_000_000;
}

/// The snapshots of each node, at the end of a load of 12 MB in appends of so many records.
fn snapshots_under_load(voters: usize, brokers: usize, records: usize) -> Vec<usize> {
    let mut quorum = Running::new(1, voters as i32)
        .restarted(|place, config| builder(place, config).log_options(small_groups));
    (0..voters).for_each(|at| quorum.delay(at, Delay { name: ".log", sync_ms: 20 }));
    for _ in 0..brokers {
        quorum.nodes.push(restart_with(&quorum.place, broker(&quorum.place), small_groups));
    }

    let value = "x".repeat(1000);
    let record = ConfigRecord {
        resource_type: ConfigRecord::BROKER,
        name: "a",
        value: Some(&value),
        ..ConfigRecord::default()
    };
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        for _ in 0..12_000 / records {
            leadership.room().await.unwrap();
            let _ = leadership.append(vec![record; records]).unwrap();
        }
    });
    quorum.nodes.iter().map(|node| node.unchecked_log().snapshots().len()).collect()
}

#[test]
fn transactions_without_a_gap_get_as_many_snapshots_as_batches_on_each_node() {
    for (voters, brokers) in [(1, 0), (3, 1)] {
        let [of_batches, of_transactions] = [BATCH_RECORDS_MAX, 2 * BATCH_RECORDS_MAX]
            .map(|records| snapshots_under_load(voters, brokers, records));

        let is_level =
            |(batches, transactions): (&usize, &usize)| *batches >= 4 && transactions + 1 >= *batches;
        assert!(of_batches.iter().zip(&of_transactions).all(is_level), "{of_batches:?} {of_transactions:?}");
    }
}
