//! A loader under load: its rests between two images, the pauses between its snapshots, and the leader that waits for it.

use super::records::{config, decode};
use crate::member::nodes::*;
use crate::support::Place;
use crate::support::wrapped::{Layer, with_layer, wrap_lanes};
use futures_util::FutureExt;
use futures_util::future::{Either, join, select};
use kraftlog::codecs::metadata::NoOpRecord;
use kraftlog::image::Image;
use kraftlog::loader::Loader;
use kraftlog::prelude::*;
use kraftlog_io::sim::Latency;
use kraftlog_io::{IoError, Op};
use std::collections::BTreeSet;
use std::path::Path;
use std::pin::pin;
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

    /// Commits until the loader rests and lacks the last commit. The first rests use up earlier questions.
    fn commit_during_rest(&self) -> Offset {
        self.pause(200);
        (0..150).map(|_| self.commit_and_pause(1, 1)).last().unwrap()
    }

    /// Commits a record after each of these pauses. Returns the times of the commits, and those at which a reader of `next` has
    /// got its images.
    fn read_beside(&self, pauses_ms: impl Iterator<Item = u64>) -> [Vec<Duration>; 2] {
        let (rt, mut loader) = (&self.place.rt, self.node.loader().clone());
        let (mut commits, mut images) = (Vec::new(), Vec::new());
        self.place.run(loader.next()).unwrap();

        let write = async {
            for ms in pauses_ms {
                rt.sleep(Duration::from_millis(ms)).await;
                self.leadership.append([NoOpRecord::default()]).unwrap().committed().await.unwrap();
                commits.push(rt.monotonic());
            }
            rt.sleep(Duration::from_millis(5)).await;
        };
        let read = async {
            while loader.next().await.unwrap().is_some() {
                images.push(rt.monotonic());
            }
        };
        self.place.run(async { drop(select(pin!(write), pin!(read)).await) });
        [commits, images]
    }

    fn newest_snapshot(&self) -> Option<Offset> {
        self.node.unchecked_log().latest_snapshot().map(|id| id.end_offset)
    }

    fn loaded_end(&self) -> Offset {
        Offset(self.node.loader().image().provenance().end_offset)
    }
}

fn with_shortage() -> (Busy, Arc<Shortage>) {
    let (mut place, shortage) = (Place::simulated(1, SLOW_READS), Arc::new(Shortage::default()));
    let layer = Arc::clone(&shortage);
    place.rt = wrap_lanes(Arc::clone(&place.rt), move |_, lane| Ok(with_layer(lane, Arc::clone(&layer))));
    (Busy::on(place), shortage)
}

/// A snapshot is due after each commit. It takes as long as its rename.
fn with_slow_snapshots(rename_ms: u64) -> Busy {
    let place = Place::simulated(1, Latency::Of(Op::Rename, rename_ms * 1000, rename_ms * 1000));
    let (node, leadership) = only_leader(&place, |options| options.snapshot_every_bytes = 1000);
    Busy { place, node, leadership }
}

/// Each look at the simulated clock moves it by a microsecond.
fn assert_at_once(earlier: &[Duration], later: &[Duration]) {
    assert_eq!(earlier.len(), later.len());
    for (earlier, later) in earlier.iter().zip(later) {
        assert!(earlier.abs_diff(*later) < Duration::from_micros(50), "{earlier:?}, and then {later:?}");
    }
}

fn without_latency() -> Busy {
    Busy::on(Place::simulated(1, Latency::None))
}

#[test]
fn at_100_commits_a_second_a_reader_sees_each_one_at_once_also_if_some_meet() {
    let regular = std::iter::repeat_n(10, 100);
    let uneven = [40, 1, 1, 1, 1, 26, 2, 8].into_iter().cycle().take(100);

    let [commits, images] = without_latency().read_beside(regular.chain(uneven));
    assert_at_once(&commits, &images);
}

#[test]
fn under_load_a_reader_gets_an_image_every_4_ms_and_afterwards_each_one_again() {
    let pauses = std::iter::repeat_n(1, 1000).chain(std::iter::repeat_n(10, 10));
    let [commits, images] = without_latency().read_beside(pauses);

    let (busy, idle) = images.split_at(images.len() - 10);
    assert!((240..280).contains(&busy.len()), "{}", busy.len());
    assert!(busy.windows(2).all(|pair| pair[1] - pair[0] <= Duration::from_millis(5)), "{busy:?}");
    assert_at_once(&commits[1000..], idle);
}

#[test]
fn under_load_a_wait_for_an_offset_and_a_read_have_no_delay() {
    let busy = without_latency();
    let (rt, loader) = (&busy.place.rt, busy.node.loader());

    for round in 0..200 {
        let (end, from) = (busy.commit_and_pause(1, 1), rt.monotonic());
        if round % 2 == 0 {
            busy.place.run(loader.wait_for(end)).unwrap();
        } else {
            busy.place.run(busy.leadership.read()).unwrap();
        }
        assert_at_once(&[from], &[rt.monotonic()]);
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
    let (busy, shortage) = with_shortage();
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
    let commit = || {
        let commit = busy.leadership.append([decode(&record)]).unwrap();
        let end = busy.place.run(while_fetching(&busy.node, &[two, three], commit.committed())).unwrap();
        busy.pause(1);
        end
    };

    // After this wait, a whole rest begins.
    let end = (0..60).map(|_| commit()).last().unwrap();
    busy.place.run(busy.node.loader().wait_for(end)).unwrap();
    let durable_end = commit();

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
            snapshots.extend(busy.newest_snapshot());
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

#[test]
fn at_a_usual_rate_each_snapshot_is_written_when_it_is_due() {
    let busy = with_slow_snapshots(10);
    for _ in 0..20 {
        let end = busy.commit_and_pause(1, 11);
        assert_eq!(busy.newest_snapshot(), Some(end));
        busy.pause(100);
    }
}

#[test]
fn in_a_burst_snapshots_take_a_tenth_of_the_time_and_one_follows_its_end() {
    let (busy, mut snapshots) = (with_slow_snapshots(50), BTreeSet::new());
    for _ in 0..1000 {
        busy.commit_and_pause(1, 5);
        snapshots.extend(busy.newest_snapshot());
    }
    assert!((9..=11).contains(&snapshots.len()), "{snapshots:?}");

    busy.pause(600);
    assert_eq!(busy.newest_snapshot(), Some(queued_end(&busy.leadership)));
}

#[test]
fn the_last_snapshot_of_a_program_does_not_wait_for_the_pause() {
    let busy = with_slow_snapshots(50);
    let [first, last] = [(); 2].map(|()| busy.commit_and_pause(1, 100));
    assert_eq!(busy.newest_snapshot(), Some(first));

    busy.place.run(busy.node.loader().finish_snapshots());
    assert_eq!(busy.newest_snapshot(), Some(last));
}

#[test]
fn a_very_slow_snapshot_delays_the_next_one_by_at_most_a_minute() {
    let busy = with_slow_snapshots(20_000);
    busy.commit_and_pause(1, 21_000);

    let end = busy.commit_and_pause(1, 81_000);
    assert_eq!(busy.newest_snapshot(), Some(end));
}

/// Appends until there has been no room for 5 s. Returns for how long there was room.
fn fill_room(busy: &Busy) -> Duration {
    let (rt, from) = (&busy.place.rt, busy.place.rt.monotonic());
    for _ in 0..500 {
        let time = rt.monotonic() - from;
        let room = pin!(busy.leadership.room());
        if let Either::Right(_) = busy.place.run(select(room, rt.sleep(Duration::from_secs(5)))) {
            return time;
        }
        busy.commit_and_pause(1, 10);
    }
    panic!("there is always room");
}

#[test]
fn room_and_write_wait_for_a_loader_that_is_half_a_second_behind() {
    let (busy, shortage) = with_shortage();
    shortage.0.store(true, Ordering::SeqCst);
    let time = fill_room(&busy);
    assert!((200..=520).contains(&time.as_millis()), "{time:?}");

    let mut write = pin!(busy.leadership.write(|_, _| Ok(())));
    let waited = busy.place.run(select(write.as_mut(), busy.place.rt.sleep(Duration::from_secs(5))));
    assert!(matches!(waited, Either::Right(_)));

    shortage.0.store(false, Ordering::SeqCst);
    busy.place.run(write).unwrap();
    busy.place.run(busy.leadership.room()).unwrap();
}

#[test]
fn a_wait_for_the_loader_ends_with_the_leadership() {
    let (busy, shortage) = with_shortage();
    shortage.0.store(true, Ordering::SeqCst);
    fill_room(&busy);

    let resign = async {
        busy.place.rt.sleep(Duration::from_secs(1)).await;
        busy.leadership.resign()
    };
    let (room, _) = busy.place.run(join(busy.leadership.room(), resign));
    assert_eq!(room.unwrap_err().kind(), ErrorKind::LeadershipEnded);
}
