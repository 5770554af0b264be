//! The rest of a loader between two images. It reads from a slow disk here, because only work that takes
//! simulated time earns a rest.

use super::records::{config, decode};
use crate::member::nodes::*;
use crate::support::Place;
use crate::support::wrapped::{Layer, with_layer, wrap_lanes};
use futures_util::FutureExt;
use kraftlog::image::Image;
use kraftlog::loader::Loader;
use kraftlog::prelude::*;
use kraftlog_io::sim::Latency;
use kraftlog_io::{IoError, Op};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// These records are a transaction of 2 MB, for which the loader needs a few milliseconds.
const MANY: usize = 100;
const SLOW_READS: Latency = Latency::Of(Op::Read, 500, 500);

/// While it is set, each read fails for lack of memory.
#[derive(Default)]
struct Shortage(AtomicBool);

impl Layer for Shortage {
    async fn before(&self, op: Op, path: &Path) -> Result<(), IoError> {
        if op == Op::Read && self.0.load(Ordering::SeqCst) {
            return Err(IoError::new(op, path, std::io::Error::from_raw_os_error(12)));
        }
        Ok(())
    }
}

struct Busy {
    place: Place,
    node: Member,
    leadership: Leadership,
}

impl Busy {
    fn new() -> Busy {
        Busy::on(Place::simulated(1, SLOW_READS))
    }

    fn on(place: Place) -> Busy {
        let (node, leadership) = only_leader(&place, |options| {
            options.tail_cache_bytes_max = 0;
            options.snapshot_every_bytes = 10 << 20;
        });
        Busy { place, node, leadership }
    }

    fn pause(&self, ms: u64) {
        self.place.run(self.place.rt.sleep(Duration::from_millis(ms)));
    }

    fn commit_and_pause(&self, records: usize, ms: u64) -> Offset {
        let record = config(0, "a", Some(&"x".repeat(20_000)));
        let commit = self.leadership.append(vec![decode(&record); records]).unwrap();

        let end = self.place.run(commit.committed()).unwrap();
        self.pause(ms);
        end
    }

    /// The first image uses up an earlier question, and the second one begins the rest.
    fn commit_during_rest(&self) -> Offset {
        self.pause(200);
        let [.., end] = [MANY, MANY, 1].map(|records| self.commit_and_pause(records, 30));
        end
    }

    fn loaded_end(&self) -> Offset {
        Offset(self.node.loader().image().provenance().end_offset)
    }
}

#[test]
fn a_question_for_the_image_ends_the_rest() {
    let questions: [fn(&Loader, Offset) -> Option<Image>; 3] = [
        |loader, _| Some(loader.image()),
        |loader, _| Some(loader.status().image),
        |loader, end| loader.wait_for(end).now_or_never().map(Result::unwrap),
    ];

    for ask in questions {
        let busy = Busy::new();
        let end = busy.commit_during_rest();
        assert!(ask(busy.node.loader(), end).is_none_or(|image| image.provenance().end_offset < end.0));

        busy.pause(5);
        assert_eq!(busy.loaded_end(), end);
    }
}

#[test]
fn a_rest_takes_at_most_100_ms() {
    let busy = Busy::new();
    let end = busy.commit_during_rest();

    busy.pause(100);
    assert_eq!(busy.loaded_end(), end);
}

#[test]
fn a_snapshot_on_request_has_what_was_committed_during_the_rest() {
    let busy = Busy::new();
    let end = busy.commit_during_rest();

    assert_eq!(busy.place.run(busy.node.loader().write_snapshot()).unwrap().id.end_offset, end);
}

#[test]
fn the_last_snapshots_wait_for_what_was_committed_during_the_rest() {
    let busy = Busy::new();
    let end = busy.commit_during_rest();

    busy.place.run(busy.node.loader().finish_snapshots());
    assert_eq!(busy.loaded_end(), end);
}

#[test]
fn the_last_snapshots_do_not_wait_for_a_loader_that_repeats_a_read() {
    let (mut place, shortage) = (Place::simulated(1, SLOW_READS), Arc::new(Shortage::default()));
    let layer = Arc::clone(&shortage);
    place.rt = wrap_lanes(Arc::clone(&place.rt), move |_, lane| Ok(with_layer(lane, Arc::clone(&layer))));

    let busy = Busy::on(place);
    let end = busy.commit_during_rest();
    shortage.0.store(true, Ordering::SeqCst);
    busy.pause(500);

    assert!(busy.node.loader().finish_snapshots().now_or_never().is_some());
    assert!(busy.loaded_end() < end);
}

// The loader woke with a goal that the fence had hidden, and published nothing before it.
#[test]
fn after_a_fence_the_last_image_has_the_durable_commits_of_the_rest() {
    let place = Place::simulated(1, SLOW_READS);
    let (faulty, faults) = place.faulty();
    let node = restart_with(&faulty, voter(&faulty, 1, 3), |log| log.tail_cache_bytes_max = 1000);
    let [two, three] = &[2, 3].map(|id| voter(&place.another(), id, 3));
    let leadership = place.run(lead(&node, &[two, three]));
    let busy = Busy { place, node, leadership };
    busy.pause(200);

    let record = config(0, "a", Some(&"x".repeat(20_000)));
    for (records, ms) in [(MANY, 20), (MANY, 20), (1, 5)] {
        let _ = busy.leadership.append(vec![decode(&record); records]).unwrap();
        [two, three].into_iter().for_each(|other| busy.place.run(catch_up(&busy.node, other)));
        busy.pause(ms);
    }
    let durable_end = queued_end(&busy.leadership);

    // The followers commit one more record while the leader writes it. Then that write fails.
    let release = delay_next_append(&faults);
    let last = busy.leadership.append([topic("last")]).unwrap();
    busy.place.run(while_fetching(&busy.node, &[two, three], last.committed())).unwrap();
    faults.sync_fails.store(true, Ordering::SeqCst);
    release();

    busy.pause(500);
    assert!(busy.node.ends().is_fenced);
    assert_eq!(busy.loaded_end(), durable_end);
}

// During an import, the log only grew: each image came too late for the gap between two transactions.
#[test]
fn snapshots_are_written_between_transactions_although_nobody_asks_for_an_image() {
    for (latency, gap_ms) in [(SLOW_READS, 15), (Latency::Between(100, 200), 2)] {
        let (busy, mut snapshots) = (Busy::on(Place::simulated(1, latency)), BTreeSet::new());
        for _ in 0..200 {
            busy.commit_and_pause(60, gap_ms);
            snapshots.extend(busy.node.unchecked_log().latest_snapshot().map(|id| id.end_offset));
        }
        assert!(snapshots.len() > 3, "{gap_ms} ms: {snapshots:?}");
    }
}

// It counted as a failed write, after which no snapshot began for a minute.
#[test]
fn a_snapshot_on_request_during_a_transaction_does_not_delay_the_next_one() {
    let busy = Busy::on(Place::simulated(1, Latency::Of(Op::Sync, 5_000, 5_000)));
    let (loader, begin) = (busy.node.loader(), queued_end(&busy.leadership));

    // These records need two syncs, and make a snapshot due.
    let record = config(0, "a", Some(&"x".repeat(20_000)));
    let commit = busy.leadership.append(vec![decode(&record); 6 * MANY]).unwrap();
    busy.place.run(loader.replayed(begin + 2)).unwrap();
    let refusal = busy.place.run(loader.write_snapshot()).unwrap_err();

    let end = busy.place.run(commit.committed()).unwrap();
    busy.pause(1_000);
    assert_eq!(busy.node.unchecked_log().latest_snapshot().unwrap().end_offset, end);
    assert_eq!(refusal.kind(), ErrorKind::Refused);
}

#[test]
fn a_transaction_directly_after_a_snapshot_needs_no_other_one() {
    let busy = Busy::new();
    busy.commit_and_pause(1, 200);
    let first = busy.place.run(busy.node.loader().write_snapshot()).unwrap().id;

    busy.commit_and_pause(MANY, 200);
    busy.place.run(busy.node.loader().finish_snapshots());
    assert_eq!(busy.node.unchecked_log().latest_snapshot(), Some(first));
}
