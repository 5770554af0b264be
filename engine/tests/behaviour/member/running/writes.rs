//! The call that decides and writes.

use super::room::{LIMITS, limited};
use super::{Delay, Running};
use crate::member::nodes::*;
use futures_util::future::{join, join_all};
use kraftlog::codecs::metadata::ClusterIdRecord;
use kraftlog::image::Image;
use kraftlog::prelude::*;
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
        assert_eq!(queued_end(&leadership), end_before + 100, "the refusals need no record");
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
    for limit in LIMITS {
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
