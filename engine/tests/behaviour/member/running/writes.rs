//! The call that decides and writes, and the records of an idle leader.

use super::room::limited;
use super::{Delay, Running};
use crate::member::nodes::*;
use futures_util::future::{join, join_all};
use kraftlog::codecs::metadata::{ClusterIdRecord, NoOpRecord};
use kraftlog::codecs::properties::Properties;
use kraftlog::image::Image;
use kraftlog::prelude::*;
use kraftlog::{Isolation, LogConfig};
use std::pin::pin;

type Closure = fn(&Image, &mut NewRecords) -> Result<(), EngineError>;

/// Each way in which a write changes nothing, with the kind of its error. The topic `a` must exist.
const REFUSALS: [(Closure, Option<ErrorKind>); 4] = [
    (|_, _| Ok(()), None),
    (
        |_, records| {
            records.push(topic("b"));
            Err(EngineError::new(ErrorKind::Invalid, "the request is wrong"))
        },
        Some(ErrorKind::Invalid),
    ),
    (
        |_, records| {
            records.extend([topic("b"), topic("a")]);
            Ok(())
        },
        Some(ErrorKind::Refused),
    ),
    (
        // No released metadata.version has this record.
        |_, records| {
            records.push(ClusterIdRecord::default());
            records.push(topic("b"));
            Ok(())
        },
        Some(ErrorKind::Refused),
    ),
];

/// False if the topic exists.
async fn create(leadership: &Leadership, name: &str) -> Result<bool, EngineError> {
    let created = leadership.write(|image, records| {
        let is_new = image.topics().by_name(name).is_none();
        if is_new {
            records.push(topic(name));
        }
        Ok(is_new)
    });
    created.await
}

#[test]
fn of_concurrent_writes_each_sees_those_before_and_all_share_their_commits() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let groups = || quorum.nodes[leader].metrics().groups_committed();
        let (groups_before, end_before) = (groups(), queued_end(&leadership));

        let names = Vec::from_iter((0..1000).map(|number| (number / 10).to_string()));
        let created = join_all(names.iter().map(|name| create(&leadership, name))).await;

        assert_eq!(created.into_iter().map(Result::unwrap).filter(|is_new| *is_new).count(), 100);
        assert_eq!(queued_end(&leadership), end_before + 101, "the last refusals share one NoOpRecord");
        assert!(groups() - groups_before <= 10, "{} groups", groups() - groups_before);
    });
}

#[test]
fn a_write_that_changes_nothing_waits_for_the_commit_of_what_it_has_seen() {
    for (closure, kind) in REFUSALS {
        let quorum = Running::new(1, 1);
        quorum.run(async {
            let (_, leadership) = quorum.settled().await;
            quorum.delay(0, Delay { name: ".log", sync_ms: 400 });
            let _ = leadership.append([topic("a")]).unwrap();

            let mut write = pin!(leadership.write(closure));
            assert!(quorum.timeout(300, write.as_mut()).await.is_none());
            assert_eq!(write.await.err().map(|error| error.kind()), kind);

            assert_eq!(quorum.nodes[0].ends().high_watermark, queued_end(&leadership));
            assert!(leadership.image().unwrap().topics().by_name("b").is_none());
        });
    }
}

#[test]
fn a_leader_that_is_cut_off_refuses_nobody_and_tells_an_unknown_outcome_from_none() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        assert!(create(&leadership, "a").await.unwrap());
        quorum.cut_off.set(Some(leader));

        let refusals = join_all(REFUSALS.map(|(closure, _)| leadership.write(closure)));
        let (refused, appended) = join(refusals, create(&leadership, "c")).await;

        for result in refused {
            assert_eq!(result.unwrap_err().kind(), ErrorKind::LeadershipEnded);
        }
        assert_eq!(appended.unwrap_err().kind(), ErrorKind::OutcomeUnknown);
        assert_eq!(create(&leadership, "d").await.unwrap_err().kind(), ErrorKind::LeadershipEnded);
    });
}

#[test]
fn writes_wait_for_room_and_are_refused_by_neither_limit() {
    let limits: [fn(&mut LogConfig); 2] =
        [|options| options.uncommitted_records_max = 5, |options| options.queue_bytes_max = 1000];
    for limit in limits {
        let quorum = limited(2, limit);
        quorum.run(async {
            let (_, leadership) = quorum.settled().await;
            let names = Vec::from_iter((0..200).map(|number| number.to_string()));

            for created in join_all(names.iter().map(|name| create(&leadership, name))).await {
                assert!(created.unwrap());
            }
        });
    }
}

/// A quorum whose nodes ask for NoOpRecords, with this `metadata.max.idle.interval.ms`.
fn with_no_ops(interval_ms: Option<&str>) -> Running {
    let mut quorum = Running::new(1, 3);
    for (node, disk) in quorum.nodes.iter_mut().zip(&quorum.disks) {
        quorum.place.run(node.close()).unwrap();

        let dir = node.config().metadata_dir().to_str().unwrap();
        let given = node.config().settings().written().iter().chain([("log.dirs", dir)]);
        let interval = interval_ms.map(|ms| ("metadata.max.idle.interval.ms", ms));
        let config = NodeConfig::from_properties(&Properties::from_iter(given.chain(interval))).unwrap();

        *node =
            quorum.place.run(builder(&disk.under(&quorum.place), config).no_op_records().start()).unwrap();
    }
    quorum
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
            assert!(create(&leadership, &number.to_string()).await.unwrap());
            quorum.sleep(300).await;
        }
        assert_eq!(queued_end(&leadership), before + 20);
    });
}
