//! Loads a checkpoint and writes its records with the API of the released commit. `released/build` builds this file with the
//! libraries of that commit. It prints the line that `image/run.rs` reads.
#![forbid(unsafe_code)]

use kraftlog::snapshot::SnapshotFile;
use kraftlog_benches::place::must;
use kraftlog_benches::{clock, process};
use kraftlog_image::{Image, SnapshotLoader};
use std::hint::black_box;
use std::path::{Path, PathBuf};

fn main() {
    let path = PathBuf::from(std::env::args_os().nth(1).expect("usage: released CHECKPOINT"));
    let resident = || process::peak_memory(|| ()).1;
    let (before, mut image) = (resident(), Image::default());
    let load = clock::time(|| image = load(&path)).as_secs_f64();
    let (bytes, partitions) = (resident() - before, image.topics().partition_count());
    let write =
        clock::time(|| must(image.snapshot_records(), &path).for_each(|record| drop(black_box(record))));
    println!("partitions={partitions} load={load} bytes={bytes} write={}", write.as_secs_f64());
}

fn load(path: &Path) -> Image {
    let (mut file, mut loader) = (must(SnapshotFile::open(path), path), SnapshotLoader::new(1, 1));
    while let Some(batch) = must(file.next_batch(), path) {
        must(loader.apply_batch(&batch), path);
    }
    must(loader.finish(), path)
}
