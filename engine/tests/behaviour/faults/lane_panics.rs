//! A panic in any lane fences the log, and callers get an error that names the panic.

use crate::loader::images::{WITH_ID, commit, start_node, topic};
use crate::support::records::{cluster_id, value, version};
use crate::support::snapshots::commit_and_snapshot;
use crate::support::wrapped::{INJECTED_PANIC, Layer, inject_panic, with_layer, wrap_lanes};
use crate::support::{NO_OP, Place, lead, wait};
use futures_util::future::join;
use kraftlog::bare_log::Isolation;
use kraftlog::loader::Loader;
use kraftlog::{EngineError, Epoch, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, SnapshotId};
use kraftlog_codecs::metadata::RemoveTopicRecord;
use kraftlog_io::sim::Latency;
use kraftlog_io::{IoError, Op};
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tracing::{Dispatch, Event, Metadata, span};

const SNAPSHOT: SnapshotId = SnapshotId { end_offset: Offset(2), epoch: Epoch(1) };

/// Calls this function before each operation, as soon as it is set.
#[derive(Default)]
struct Bug(OnceLock<fn()>);

impl Layer for Bug {
    async fn before(&self, _: Op, _: &Path) -> Result<(), IoError> {
        self.0.get().inspect(|panic| panic());
        Ok(())
    }
}

fn with_bug(place: &Place, lane: &'static str) -> (Place, Arc<Bug>) {
    let (mut wrapped, bug) = (place.at(place.path().into()), Arc::new(Bug::default()));
    let layer = Arc::clone(&bug);
    wrapped.rt = wrap_lanes(Arc::clone(&place.rt), move |name, work| {
        Ok(if name == lane { with_layer(work, Arc::clone(&layer)) } else { work })
    });
    (wrapped, bug)
}

/// A leader with two snapshots and three committed records. From now on, the disk of `lane` calls `panic`.
fn leader(place: &Place, lane: &'static str, panic: fn()) -> MetadataLog {
    let (place, bug) = with_bug(place, lane);
    let mut config = LogConfig::default();
    config.tail_cache_bytes_max = 0;
    let log = place.open_with(config).0;
    lead(&log, 1, 0);

    for _ in 0..3 {
        commit(&log, &[NO_OP.to_vec()]);
    }
    place.run(commit_and_snapshot(&log, SnapshotId::new(1, 1)));
    place.run(commit_and_snapshot(&log, SNAPSHOT));

    // The log lane becomes idle, so that a client can write its append itself.
    place.run(place.rt.sleep(Duration::from_millis(20)));
    bug.0.set(panic).unwrap();
    log
}

#[track_caller]
fn names_panic<T>(lane: &str, result: Result<T, impl Into<EngineError>>) {
    let error: EngineError = result.err().expect("the call fails").into();
    assert_eq!(error.kind(), ErrorKind::Fenced, "{error:#}");
    assert!(format!("{error:#}").ends_with(&format!("{lane} panicked: {INJECTED_PANIC}")), "{error:#}");
}

fn check_later_calls(place: &Place, lane: &str, log: MetadataLog) {
    let ends = log.ends();
    assert!(ends.is_fenced);

    names_panic(lane, log.append_records(Epoch(1), [NO_OP]));
    names_panic(lane, wait(log.follow(Epoch(2), NodeId(2))));
    names_panic(lane, wait(log.flush()));
    names_panic(lane, wait(log.clean()));
    names_panic(lane, place.run(log.committed(Offset(100))));
    names_panic(lane, place.run(Loader::start_without_node(&log).unwrap().wait_for(Offset(100))));

    let closed = log.clone().close_blocking();
    assert!(
        matches!(&closed, Err(kraftlog::bare_log::LogError::Fenced(fenced)) if fenced.cause.op == Op::RunLane)
    );
    names_panic(lane, closed);
    assert!(place.open().0.durable_end() >= ends.durable_end);
}

/// `call` makes the lane panic, while another task waits for a commit.
fn check<T, E: Into<EngineError>>(
    place: &Place,
    lane: &'static str,
    call: impl AsyncFnOnce(&MetadataLog) -> Result<T, E>,
) {
    let place = place.another();
    let log = leader(&place, lane, || inject_panic());

    let (waited, called) = place.run(join(log.committed(Offset(100)), async { call(&log).await.map(drop) }));
    names_panic(lane, called);
    names_panic(lane, waited);
    check_later_calls(&place, lane, log);
}

on_every_backend! {
    fn a_panic_in_the_log_lane_fences_the_log(place: &Place) {
        check(place, "kraftlog-log", async |log| log.append_records(Epoch(1), [NO_OP])?.durable().await);
        check(place, "kraftlog-log", async |log| log.follow(Epoch(2), NodeId(2)).await);
    }

    fn a_panic_in_a_borrowed_lane_is_an_error_of_the_client(place: &Place) {
        let log = leader(place, "kraftlog-log", || inject_panic());
        names_panic("kraftlog-log", log.append_records_and_wait(Epoch(1), [NO_OP]));
        check_later_calls(place, "kraftlog-log", log);
    }

    fn a_panic_during_the_close_is_its_error(place: &Place) {
        names_panic("kraftlog-log", leader(place, "kraftlog-log", || inject_panic()).close_blocking());
        place.open();
    }

    fn a_panic_in_another_lane_that_writes_fences_the_log(place: &Place) {
        check(place, "kraftlog-clean", async |log| log.delete_before(SNAPSHOT).await);
        check(place, "kraftlog-bulk", async |log| {
            log.create_snapshot(SnapshotId::new(3, 1)).await?.freeze().await
        });
    }

    fn a_panic_in_a_lane_that_reads_fences_the_log(place: &Place) {
        check(place, "kraftlog-read", async |log| log.read(Offset(0), Isolation::Committed, 1).await);
        check(place, "kraftlog-serve", async |log| log.snapshot_bytes(SNAPSHOT, 0, 10).await);
        check(place, "kraftlog-snapshot-read", async |log| log.open_snapshot(SNAPSHOT).await);
        check(place, "kraftlog-snapshot-read", async |log| Loader::start_without_node(log)?.next().await);
    }
}

/// Otherwise, a simulated test would take a failed assertion for one of the fences that it allows.
#[test]
#[should_panic(expected = "a failed assertion")]
fn a_panic_that_no_test_has_injected_still_ends_a_simulation() {
    let place = Place::simulated(1, Latency::None);
    let log = leader(&place, "kraftlog-log", || panic!("a failed assertion"));
    let _ = log.append_records_and_wait(Epoch(1), [NO_OP]);
}

#[test]
fn a_panic_while_the_loader_stores_the_cluster_id_fences_the_log() {
    let (place, bug) = with_bug(&Place::simulated(1, Latency::None), "kraftlog-files");
    let (node, log) = start_node(&place, None);
    lead(&log, 1, 0);
    let loader = Loader::start(&node, &log).unwrap();

    bug.0.set(|| inject_panic()).unwrap();
    let end = commit(&log, &[version(WITH_ID), cluster_id("Jk01gj4RQRegVl2GLqYuTg")]);
    names_panic("kraftlog-files", place.run(loader.wait_for(end)));
    names_panic("kraftlog-files", log.append_records(Epoch(1), [NO_OP]));
}

/// Panics in each event and each new span, as `eprintln!` does if nobody reads standard error.
struct BrokenLogger;

impl tracing::Subscriber for BrokenLogger {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn event(&self, _: &Event<'_>) {
        inject_panic()
    }
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        inject_panic()
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

#[test]
fn a_subscriber_that_always_panics_in_a_lane_of_the_loader_fences_the_log() {
    // With only one subscriber in the process, the thread of another test could disable an event for all.
    let _second = Dispatch::new(BrokenLogger);

    for lane in ["kraftlog-loader", "kraftlog-image"] {
        let (place, _) = with_bug(&Place::simulated(1, Latency::None), lane);
        let log = place.open().0;
        let loader = Loader::start_without_node(&log).unwrap();
        lead(&log, 1, 0);
        place.run(loader.wait_for(commit(&log, &[version(33), topic(1)]))).unwrap();
        let conflict = log.append_records_and_wait(Epoch(1), [value(RemoveTopicRecord::default())]).unwrap();

        tracing::subscriber::with_default(BrokenLogger, || {
            if lane == "kraftlog-loader" {
                names_panic(lane, place.run(loader.wait_for(log.update_high_watermark(conflict.end()))));
            } else {
                names_panic(lane, place.run(loader.write_snapshot()));
            }
            names_panic(lane, log.clone().close_blocking());
        });
        names_panic(lane, loader.status().stopped.map_or(Ok(()), Err));
        check_later_calls(&place, lane, log);
    }
}

/// The event of the new role panicked in a drop. During another panic, that aborted the process.
#[test]
fn a_subscriber_that_always_panics_does_not_break_the_drop_of_a_leadership() {
    let _second = Dispatch::new(BrokenLogger);
    let place = Place::simulated(1, Latency::None);
    let (node, leadership) = crate::member::nodes::only_leader(&place, |_| {});

    tracing::subscriber::with_default(BrokenLogger, || drop(leadership));
    assert!(node.leadership().is_none());
    place.run(node.close()).unwrap();
}
