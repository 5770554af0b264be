//! A loader under load.

mod images;
mod room;
mod snapshots;

use super::records::{config, decode};
use crate::member::nodes::*;
use crate::support::Place;
use crate::support::wrapped::{Layer, with_layer, wrap_lanes};
use futures_util::FutureExt;
use futures_util::future::{Either, join, select};
use kraftlog::LogConfig;
use kraftlog::codecs::metadata::NoOpRecord;
use kraftlog::image::Image;
use kraftlog::image::internal::is_shared;
use kraftlog::loader::Loader;
use kraftlog::prelude::*;
use kraftlog_io::sim::Latency;
use kraftlog_io::{IoError, Op};
use std::collections::BTreeSet;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering};
use std::time::Duration;

/// These records are a transaction of 2 MB, for which the loader needs a few milliseconds.
const MANY: usize = 100;
const SLOW_READS: Latency = Latency::Of(Op::Read, 500, 500);

const NO_MEMORY: i32 = 12;
const DISK_ERROR: i32 = 5;

/// Counts the reads of the loader, and can let them fail.
#[derive(Default)]
struct Reads {
    count: AtomicUsize,
    /// 0 for no error.
    errno: AtomicI32,
}

impl Reads {
    fn fail_with(&self, errno: i32) {
        self.errno.store(errno, Ordering::SeqCst);
    }
}

impl Layer for Reads {
    async fn before(&self, op: Op, path: &Path) -> Result<(), IoError> {
        if op != Op::Read {
            return Ok(());
        }
        self.count.fetch_add(1, Ordering::SeqCst);
        match self.errno.load(Ordering::SeqCst) {
            0 => Ok(()),
            errno => Err(IoError::new(op, path, std::io::Error::from_raw_os_error(errno))),
        }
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

    fn commit_during_rest(&self) -> Offset {
        self.begin_rest(|| self.commit_and_pause(1, 1));
        self.commit_and_pause(1, 1)
    }

    /// The first rests use up earlier requests. After the wait, a whole one begins.
    fn begin_rest(&self, commit: impl Fn() -> Offset) {
        self.pause(200);
        let [.., end] = [(); 100].map(|()| commit());
        self.place.run(self.node.loader().wait_for(end)).unwrap();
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
        self.place.run(select(pin!(write), pin!(read)));
        [commits, images]
    }

    fn newest_snapshot(&self) -> Option<Offset> {
        self.node.unchecked_log().latest_snapshot().map(|id| id.end_offset)
    }

    fn loaded_end(&self) -> Offset {
        Offset(self.node.loader().image().provenance().end_offset)
    }
}

fn with_reads() -> (Busy, Arc<Reads>) {
    let (mut place, reads) = (Place::simulated(1, SLOW_READS), Arc::new(Reads::default()));
    let layer = Arc::clone(&reads);
    place.rt = wrap_lanes(Arc::clone(&place.rt), move |name, lane| {
        Ok(if name == "kraftlog-read" { with_layer(lane, Arc::clone(&layer)) } else { lane })
    });
    (Busy::on(place), reads)
}
