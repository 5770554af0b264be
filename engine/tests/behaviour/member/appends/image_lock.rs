//! What other calls do while an append or the closure of a write has the leader's image.

use super::records::{config, decode};
use crate::member::nodes::*;
use crate::support::{Place, Way};
use futures_util::FutureExt;
use futures_util::future::{join, join_all};
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{QuorumError, Response};
use std::future::{pending, ready};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::mpsc::channel;
use std::time::Duration;

/// It only keeps a test that fails from hanging.
const PATIENCE: Duration = Duration::from_secs(60);

/// Runs `meanwhile` while another thread is inside the closure of a write, which then adds the topic `held`.
/// `meanwhile` gets the function that lets the closure return.
fn during_write(leadership: &Leadership, meanwhile: impl FnOnce(&dyn Fn())) -> Result<(), EngineError> {
    let ((enter, entered), (release, released)) = (channel(), channel());
    let write = leadership.write(move |_, records| {
        enter.send(()).unwrap();
        released.recv_timeout(PATIENCE).expect("no call blocks its thread behind this closure");
        records.push(topic("held"));
        Ok(())
    });

    std::thread::scope(|threads| {
        let writer = threads.spawn(|| kraftlog_io::rt::block_on(write));
        entered.recv().unwrap();
        meanwhile(&|| release.send(()).unwrap());
        writer.join().unwrap()
    })
}

#[test]
fn async_calls_wait_as_tasks_and_are_woken_afterwards() {
    let place = Place::new(Way::Portable);
    let (node, leadership) = only_leader(&place, |_| {});

    let written = during_write(&leadership, |release| {
        assert!(node.leadership().is_some());
        place.run(node.wait_for_leadership()).unwrap().activate().now_or_never().unwrap().unwrap();

        let sees_topic = leadership.write(|image, _| Ok(image.topics().by_name("held").is_some()));
        let mut calls = pin!(join_all([
            leadership.room().map(|room| room.is_ok()).boxed(),
            leadership.read().map(|image| image.unwrap().topics().len() == 1).boxed(),
            sees_topic.map(Result::unwrap).boxed(),
            leadership.remove_voter(NodeId(2)).map(|removed| removed.is_err()).boxed(),
            leadership.add_voter(node.key(), Vec::new()).map(|added| added.is_err()).boxed(),
            leadership.upgrade_kraft_version().map(|upgraded| upgraded.is_ok()).boxed(),
        ]));

        let release_later = async {
            place.rt.sleep(Duration::from_millis(20)).await;
            release();
        };
        assert_eq!(place.run(join(calls.as_mut(), release_later)).0, [true; 6]);
    });
    written.unwrap();
}

#[test]
fn the_loop_checks_appends_no_op_records_and_stops_without_blocking() {
    let place = Place::new(Way::Portable);
    let node = voter(&place, 1, 1);
    place.run(node.close()).unwrap();
    let node = place.run(builder(&place, node.config().clone()).no_op_records().start()).unwrap();
    let leadership = place.run(lead(&node, &[]));

    let written = during_write(&leadership, |release| {
        let send = |_, _| ready(Err::<Response, _>("an only voter sends nothing"));
        let sleep = |time| place.rt.sleep(time / 100);
        place.run(node.run(send, sleep, sleep(Duration::from_secs(10)))).unwrap();
        release();
    });
    assert_eq!(written.unwrap_err().kind(), ErrorKind::LeadershipEnded);
}

#[test]
fn a_hand_over_waits_for_the_commit_of_a_write_that_has_begun() {
    let place = Place::new(Way::Portable);
    let (node, leadership) = only_leader(&place, |_| {});

    let written = during_write(&leadership, |release| {
        let mut hand_over = pin!(leadership.hand_over(pending()));
        assert!(hand_over.as_mut().now_or_never().is_none());
        assert!(node.leadership().is_none());

        release();
        let _ = place.run(hand_over);
    });
    written.unwrap();
}

#[test]
fn a_closure_that_calls_its_leadership_or_panics_changes_nothing() {
    let place = Place::simulated(1, Latency::None);
    let (node, leadership) = only_leader(&place, |_| {});

    let calls_back = leadership.write(|_, _| {
        assert!(matches!(refusal(leadership.image()), QuorumError::InsideWrite));
        node.leadership().unwrap().append([topic("a")])
    });
    assert!(matches!(refusal(place.run(calls_back)), QuorumError::InsideWrite));

    let panics = leadership.write::<()>(|_, records| {
        records.push(topic("a"));
        panic!("a mistake of the program");
    });
    assert!(catch_unwind(AssertUnwindSafe(|| panics.now_or_never())).is_err());

    assert!(place.run(leadership.read()).unwrap().topics().is_empty());
}

#[test]
fn a_write_allocates_no_more_than_an_append_of_the_same_record() {
    let place = Place::simulated(1, Latency::None);
    let (node, leadership) = only_leader(&place, |_| {});
    let record = config(0, "a", Some("b"));

    let allocations = |queue: &dyn Fn()| {
        let counts = (0..10).map(|_| {
            let count = allocation_counter::measure(queue).count_total;
            place.run(node.unchecked_log().flush()).unwrap();
            count
        });
        counts.min().unwrap()
    };
    let append =
        || assert!(leadership.append([decode(&record)]).unwrap().committed().now_or_never().is_none());
    let write = || {
        let write = leadership.write(|image, records| {
            records.push(decode(&record));
            Ok(image.configs().len())
        });
        assert!(write.now_or_never().is_none());
    };
    let append_with_image = || {
        let _image = leadership.image().unwrap();
        append();
    };

    assert_eq!(allocations(&write), allocations(&append));
    assert!(allocations(&append_with_image) > allocations(&append));
}

// The lane frees the queue a moment after the commit, and a write in between got `Retry`.
#[test]
fn a_write_directly_after_one_that_has_filled_the_queue_is_not_refused() {
    for way in [Way::Portable, Way::TaskHelper] {
        let place = Place::new(way);
        let (_node, leadership) = only_leader(&place, |options| options.queue_bytes_max = 1000);
        let record = config(0, "a", Some(&"b".repeat(2000)));

        for _ in 0..200 {
            let write = leadership.write(|_, records| {
                records.push(decode(&record));
                Ok(())
            });
            place.run(write).unwrap();
        }
    }
}
