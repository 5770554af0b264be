//! Logs with different numbers of segments, each of which needs a repair: the repair, and its undo.
//!
//! Both sync each file that they change. The segments are tiny, so the time depends only on their number.

use crate::BACKEND;
use crate::grid::Grid;
use kraftlog::repair::{Kept, RepairOptions, RepairPlan};
use kraftlog::verify::Target;
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::guard::Guard;
use kraftlog_benches::input::TIMESTAMP;
use kraftlog_benches::place::must;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::names;
use kraftlog_io::rt::block_on;
use kraftlog_io::{Disk, PortableDisk, ThreadRt};
use std::path::{Path, PathBuf};

/// The record that sets metadata.version 20.
const METADATA_VERSION: &[u8] = b"\x01\x0c\x00\x11metadata.version\x00\x14\x00";
const NO_OP: &[u8] = b"\x01\x14\x00\x00";

/// What is wrong with each segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    NoIndexes,
    OneBit,
}

/// Each damage, with the rows of its repair and its undo.
const DAMAGES: [(Damage, [&str; 2]); 2] = [
    (Damage::NoIndexes, ["`repair` of lost indexes", "its undo"]),
    (Damage::OneBit, ["`repair --from`, one bit in each segment", "its undo"]),
];

pub(crate) fn measure(guard: &mut Guard, base: &Path, is_quick: bool) -> Grid {
    let mut grid = Grid::new("segments");
    println!("  goal: a factor of at most 13 for ten times the segments");
    let sizes =
        if is_quick { [("100", 100), ("1,000", 1000)] } else { [("1,000", 1000), ("10,000", 10_000)] };
    for (damage, rows) in DAMAGES {
        let [small, large] = sizes.map(|(name, segments)| {
            let (spent, moved) = guard.watch_until_valid(|| repair_and_undo(base, damage, segments));
            let texts = spent
                .map(|one| format!("{:.2} s (CPU {:.2} s)", one.wall.as_secs_f64(), one.cpu.as_secs_f64()));
            grid.add(name, (rows.into_iter().zip(texts).collect(), moved));
            spent
        });
        let factors = small.iter().zip(large).map(|(small, large)| {
            format!(
                "{:.1} (CPU {:.1})",
                large.wall.div_duration_f64(small.wall),
                large.cpu.div_duration_f64(small.cpu)
            )
        });
        grid.add("factor", (rows.into_iter().zip(factors).collect(), 1.0));
    }
    grid
}

fn repair_and_undo(base: &Path, damage: Damage, segments: i64) -> [Spent; 2] {
    let (dir, disk) = (must(tempfile::tempdir_in(base), base), PortableDisk::new());
    let node = Node::write(dir.path(), damage, segments);
    // Otherwise the syncs of the repair would also write the input.
    rustix::fs::sync();
    [Node::repair, Node::undo].map(|work| {
        clock::each(|| {
            work(&node, &*disk);
            1
        })
    })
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

#[cfg(test)]
#[path = "repairs_tests.rs"]
mod tests;
