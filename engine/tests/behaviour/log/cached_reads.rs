//! Small reads from the page cache, on the thread of the caller.

use crate::support::wrapped::{Layer, with_layer, wrap_lanes};
use crate::support::{Place, Way, append_from_leader, big_batch, wait};
use bytes::BytesMut;
use futures_util::FutureExt;
use kraftlog::bare_log::Isolation;
use kraftlog::{LogConfig, MetadataLog, Offset};
use kraftlog_io::{File, IoError, Op, OpenHow, PortableDisk};
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex};

/// In 10 segments, which are more than a lane keeps open for itself.
const BATCHES: i64 = 100;

/// The files of the read lane.
#[derive(Default)]
struct Cache {
    lane_calls: AtomicUsize,
    largest_read: AtomicUsize,
    has_only_half: AtomicBool,
    after_next_read: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl Layer for Cache {
    async fn before(&self, _: Op, _: &Path) -> Result<(), IoError> {
        self.lane_calls.fetch_add(1, Relaxed);
        Ok(())
    }

    fn read_cached(&self, file: &dyn File, position: u64, len: usize, buf: &mut BytesMut) -> usize {
        self.largest_read.fetch_max(len, Relaxed);
        let count =
            file.read_cached(position, if self.has_only_half.load(Relaxed) { len / 2 } else { len }, buf);

        if let Some(work) = self.after_next_read.lock().unwrap().take() {
            work();
        }
        count
    }

    fn may_stay_open(&self, file: &dyn File) -> bool {
        file.may_stay_open()
    }
}

fn batch_at(offset: i64) -> Vec<u8> {
    big_batch(offset, 1, 900)
}

fn read(log: &MetadataLog, from: i64, bytes_max: usize) -> Vec<u8> {
    wait(log.read(Offset(from), Isolation::Uncommitted, bytes_max)).unwrap().bytes.to_vec()
}

/// Gives `test` a log of which each segment was read once.
fn with_log(test: impl FnOnce(&Place, &MetadataLog, &Cache)) {
    let (mut place, cache) = (Place::new(Way::Portable), Arc::new(Cache::default()));
    let layer = Arc::clone(&cache);
    place.rt = wrap_lanes(Arc::clone(&place.rt), move |name, work| {
        Ok(if name == "kraftlog-read" { with_layer(work, Arc::clone(&layer)) } else { work })
    });

    let mut config = LogConfig::default();
    (config.segment_bytes_max, config.tail_cache_bytes_max) = (10 * batch_at(0).len() as u64, 0);
    let (log, _) = place.open_with(config);
    for offset in 0..BATCHES {
        place.run(append_from_leader(&log, 1, batch_at(offset)));
    }

    let segment = place.run(PortableDisk::new().open(&place.segment(0), OpenHow::Read)).unwrap();
    if segment.read_cached(0, 1, &mut BytesMut::new()) == 0 {
        return kraftlog_not_run::not_run!("this file system has no RWF_NOWAIT");
    }
    drop(segment);

    (0..BATCHES).for_each(|offset| drop(read(&log, offset, 1)));
    cache.lane_calls.store(0, Relaxed);
    test(&place, &log, &cache);
}

#[test]
fn cached_batches_need_no_lane_and_few_bytes() {
    with_log(|_, log, cache| {
        for offset in 0..BATCHES {
            assert_eq!(read(log, offset, 1), batch_at(offset));
        }
        assert!(cache.largest_read.load(Relaxed) < 6000);

        assert_eq!(read(log, 18, 60_000), [batch_at(18), batch_at(19)].concat());
        assert_eq!(cache.lane_calls.load(Relaxed), 0);
    });
}

#[test]
fn the_lane_reads_what_the_page_cache_has_only_in_part() {
    with_log(|_, log, cache| {
        cache.has_only_half.store(true, Relaxed);

        assert_eq!(read(log, 10, 60_000), Vec::from_iter((10..20).flat_map(batch_at)));
        assert!(cache.lane_calls.load(Relaxed) > 0);
    });
}

#[test]
fn a_batch_that_is_removed_during_its_read_is_not_returned() {
    with_log(|_, log, cache| {
        // The truncation ends only after this read, because it closes the file.
        let (truncating, watching) = (log.clone(), log.clone());
        let truncate = move || {
            std::thread::spawn(move || wait(truncating.truncate_to(Offset(55))));
            while watching.end_offset() > Offset(55) {
                std::thread::yield_now();
            }
        };
        *cache.after_next_read.lock().unwrap() = Some(Box::new(truncate));

        assert!(read(log, 55, 1).is_empty());
    });
}

#[test]
fn a_loop_of_cached_reads_lets_other_tasks_run() {
    with_log(|_, log, cache| {
        let reads = async {
            for offset in 0..BATCHES {
                log.read(Offset(offset), Isolation::Uncommitted, 1).await.unwrap();
            }
        };

        assert!(reads.now_or_never().is_none());
        assert_eq!(cache.lane_calls.load(Relaxed), 0);
    });
}

/// Otherwise the drop of the last handle would close them, perhaps in a task.
#[test]
fn the_close_of_the_log_closes_the_segments() {
    with_log(|place, log, _| {
        let open_segments = || {
            let handles = std::fs::read_dir("/proc/self/fd").unwrap().flatten();
            let paths = handles.filter_map(|handle| std::fs::read_link(handle.path()).ok());
            paths.filter(|path| path.starts_with(place.part())).count()
        };
        assert!(open_segments() >= 10);

        log.clone().close_blocking().unwrap();
        place.wait_until(|| open_segments() == 0);
    });
}
