//! The work of a repair and of its undo grows in proportion to the number of segments.

use kraftlog::repair::{Kept, RepairOptions, RepairPlan};
use kraftlog::verify::Target;
use kraftlog_benches::input::TIMESTAMP;
use kraftlog_benches::place::must;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::names;
use kraftlog_io::error::Result;
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, BoxFuture, Disk, Entry, File, OpenHow, PortableDisk, ThreadRt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

const BACKEND: BackendChoice = BackendChoice::Portable;
/// The record that sets metadata.version 20.
const METADATA_VERSION: &[u8] = b"\x01\x0c\x00\x11metadata.version\x00\x14\x00";
const NO_OP: &[u8] = b"\x01\x14\x00\x00";

/// What is wrong with each segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    NoIndexes,
    OneBit,
}

struct CountingDisk {
    inner: Arc<dyn Disk>,
    calls: AtomicU64,
    listed: AtomicU64,
}

macro_rules! counted {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $name<'a>(&'a self, $($argument: $kind),*) -> BoxFuture<'a, Result<$result>> {
            self.calls.fetch_add(1, Relaxed);
            self.inner.$name($($argument),*)
        })*
    };
}

impl Disk for CountingDisk {
    fn backend(&self) -> &'static str {
        self.inner.backend()
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        Box::pin(async move {
            let entries = self.inner.list(dir).await?;
            self.listed.fetch_add(entries.len() as u64, Relaxed);
            Ok(entries)
        })
    }

    counted! {
        open(path: &'a Path, how: OpenHow) -> Arc<dyn File>;
        stat(path: &'a Path) -> Option<Entry>;
        free_bytes(path: &'a Path) -> u64;
        create_dir(path: &'a Path) -> ();
        rename(from: &'a Path, to: &'a Path) -> ();
        remove(path: &'a Path) -> ();
        remove_dir(path: &'a Path) -> ();
        keep_dir(path: &'a Path) -> ();
        sync_dir(path: &'a Path) -> ();
    }
}

#[test]
fn ten_times_the_segments_need_at_most_eleven_times_the_disk_calls_listed_entries_and_allocations() {
    for damage in [Damage::NoIndexes, Damage::OneBit] {
        let [small, large] = [30, 300].map(|segments| {
            let dir = tempfile::tempdir().expect("there is a temporary directory");
            let node = Node::write(dir.path(), damage, segments);
            [Node::repair, Node::undo].map(|work| {
                let disk = CountingDisk { inner: PortableDisk::new(), calls: 0.into(), listed: 0.into() };
                let allocations = allocation_counter::measure(|| work(&node, &disk)).count_total;
                [disk.calls.into_inner(), disk.listed.into_inner(), allocations]
            })
        });
        for (row, (small, large)) in ["repair", "undo"].into_iter().zip(small.into_iter().zip(large)) {
            let is_linear = small.iter().zip(large).all(|(small, large)| (1..=11 * small).contains(&large));
            assert!(is_linear, "{damage:?}, {row}: from {small:?} to {large:?}");
        }
    }
}

/// A damaged log directory.
struct Node {
    dir: PathBuf,
    options: RepairOptions,
    segments: i64,
}

impl Node {
    fn write(base: &Path, damage: Damage, segments: i64) -> Node {
        let mut node = Node { dir: base.join("node"), options: RepairOptions::default(), segments };
        write_log(&node.dir, segments, Some(damage));
        if damage == Damage::OneBit {
            write_log(&base.join("copy"), segments, None);
            node.options.from.push(base.join("copy"));
        }
        node
    }

    fn repair(&self, disk: &dyn Disk) {
        let (target, (rt, _)) = (Target::dir(&self.dir), must(ThreadRt::open(&self.dir, BACKEND), &self.dir));
        let plan = must(block_on(RepairPlan::new(disk, &*rt, &target, &self.options, &|_| {})), &self.dir);
        assert!(plan.after.findings.is_empty(), "{:?}", plan.after.findings.first());
        assert!(plan.changes().len() as i64 >= self.segments, "{plan:?}");
        must(block_on(plan.apply(disk, &*rt, &|_| {})), &self.dir);
    }

    fn undo(&self, disk: &dyn Disk) {
        let (target, (rt, _)) = (Target::dir(&self.dir), must(ThreadRt::open(&self.dir, BACKEND), &self.dir));
        let undone = block_on(async {
            Kept::find(disk, &target, None)
                .await?
                .plan_undo(disk, &|_| {})
                .await?
                .apply(disk, &*rt, &|_| {})
                .await
        });
        must(undone, &self.dir);
    }
}

/// Each segment has two batches.
#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
fn write_log(dir: &Path, segments: i64, damage: Option<Damage>) {
    let part_dir = dir.join(names::METADATA_PARTITION_DIR);
    let write = |path: PathBuf, bytes: &[u8]| must(std::fs::write(&path, bytes), &path);
    must(std::fs::create_dir_all(&part_dir), dir);
    write(dir.join(names::META_PROPERTIES), b"version=1\nnode.id=1\ncluster.id=Q3Bu0TqZTxKyZfXkL9b2Hg\n");
    for base in (0..segments).map(|number| 2 * number) {
        let mut bytes = batch(base, if base == 0 { METADATA_VERSION } else { NO_OP });
        if let (Some(last), Some(Damage::OneBit)) = (bytes.last_mut(), damage) {
            *last ^= 1;
        }
        bytes.extend(batch(base + 1, NO_OP));
        write(part_dir.join(names::segment_name(base)), &bytes);
        if damage != Some(Damage::NoIndexes) {
            write(part_dir.join(names::offset_index_name(base)), &[]);
            write(part_dir.join(names::time_index_name(base)), &[]);
        }
    }
}

fn batch(offset: i64, record: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(offset, 1, TIMESTAMP));
    builder.append(None, record).expect("the batch is small");
    builder.finish();
    bytes
}
