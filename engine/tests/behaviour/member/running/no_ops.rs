//! The records of an idle leader.

use super::Running;
use crate::member::nodes::*;
use kraftlog::bare_log::Isolation;
use kraftlog::codecs::metadata::NoOpRecord;
use kraftlog::codecs::properties::Properties;
use kraftlog::prelude::*;

/// A quorum whose nodes ask for NoOpRecords, with this `metadata.max.idle.interval.ms`.
fn with_no_ops(interval_ms: Option<&str>) -> Running {
    Running::new(1, 3).restarted(|place, config| {
        let dir = config.metadata_dir().to_str().unwrap();
        let given = config.settings().written().iter().chain([("log.dirs", dir)]);
        let interval = interval_ms.map(|ms| ("metadata.max.idle.interval.ms", ms));

        let properties = Properties::from_iter(given.chain(interval));
        builder(place, NodeConfig::from_properties(&properties).unwrap()).no_op_records()
    })
}

#[test]
fn an_idle_leader_appends_a_no_op_record_in_each_interval_if_it_was_asked_to() {
    let cases = [
        (Running::new(1, 3), 0),
        (with_no_ops(None), 20),
        (with_no_ops(Some("2000")), 5),
        (with_no_ops(Some("0")), 0),
    ];
    for (quorum, expected) in cases {
        quorum.run(async {
            let (leader, leadership) = quorum.settled().await;
            quorum.sleep(2000).await;
            let before = queued_end(&leadership);
            quorum.sleep(10_000).await;
            assert_eq!(queued_end(&leadership), before + expected);

            let log = quorum.nodes[leader].unchecked_log();
            for record in log.read(before, Isolation::Committed, 1 << 20).await.unwrap().records() {
                let record = MetadataRecord::decode(record.unwrap().payload()).unwrap().record;
                assert_eq!(record, NoOpRecord::default().into());
            }
        });
    }
}

#[test]
fn a_busy_leader_appends_no_no_op_record() {
    let quorum = with_no_ops(None);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        let before = queued_end(&leadership);

        for number in 0..20 {
            leadership.append([topic(&number.to_string())]).unwrap().committed().await.unwrap();
            quorum.sleep(300).await;
        }
        assert_eq!(queued_end(&leadership), before + 20);
    });
}
