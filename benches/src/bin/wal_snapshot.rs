//! Writes and reads a WAL's snapshot of 2 GiB, beside plain calls on one file.
//!
//! The plain side writes, syncs, and renames its file, and has no checksum. Both sides read from the disk, and from the page cache.

use kraftlog::{EngineError, Wal};
use kraftlog_benches::clock::{self, Spent};
use kraftlog_benches::pairs::Pairs;
use kraftlog_benches::place::{self, in_new_dir, must};
use kraftlog_benches::{bare, process};
use kraftlog_io::rt::block_on;
use std::fs::File;
use std::hint::black_box;
use std::io::{Read, Write};
use std::path::Path;

const BYTES: usize = 2 << 30;
const PART_BYTES: usize = 1 << 20;
const ROUNDS: usize = 6;
const STEPS: [&str; 3] = ["write", "read from the page cache", "read from the disk"];

fn main() {
    let dir = place::fresh(place::beside_program());
    let part = Vec::from_iter(std::iter::repeat_with(|| fastrand::u8(..)).take(PART_BYTES));
    let our_turn = || in_new_dir(dir.path(), |dir| must(ours(dir, &part), dir));
    let their_turn = || in_new_dir(dir.path(), |dir| must(plain(dir, &part), dir));

    let round = |number: usize| {
        if number.is_multiple_of(2) {
            (our_turn(), their_turn())
        } else {
            let theirs = their_turn();
            (our_turn(), theirs)
        }
    };
    let (rounds, memory) = process::peak_memory(|| Vec::from_iter((0..ROUNDS).map(round)));

    for (step, name) in STEPS.iter().enumerate() {
        let Pairs { ours, theirs, ratio } =
            Pairs::of(&Vec::from_iter(rounds.iter().map(|(ours, theirs)| (ours[step], theirs[step]))));
        let [ours, theirs] = [ours, theirs].map(|spent| BYTES as f64 / 1e6 / spent.wall.as_secs_f64());
        println!("{name}: {:.2} of plain calls; {ours:.0} and {theirs:.0} MB/s", 1.0 / ratio);
    }
    println!("the process had at most {} MiB of memory", memory >> 20);
}

fn ours(dir: &Path, part: &[u8]) -> Result<[Spent; 3], EngineError> {
    let wal = block_on(Wal::open(dir))?;
    let end = wal.append_blocking(["a record"])? + 1;

    let (write, frozen) = clock::once(|| {
        block_on(async {
            let mut writer = wal.create_snapshot(end).await?;
            for _ in 0..BYTES / PART_BYTES {
                writer.write_all(part).await?;
            }
            writer.freeze().await
        })
    });
    frozen?;

    let read = || {
        block_on(async {
            let (mut reader, mut count) = (wal.open_snapshot().await?.expect("it was frozen").reader, 0);
            while let Some(bytes) = reader.next_bytes().await? {
                count += black_box(bytes).len();
            }
            Ok::<_, EngineError>(count)
        })
    };
    let log = kraftlog::internal::log_of_wal(&wal);
    let path = log.snapshot_path(log.latest_snapshot().expect("it was frozen"));
    let [cached, cold] = read_twice(&path, || must(read(), dir));
    block_on(wal.close())?;
    Ok([write, cached, cold])
}

#[expect(clippy::disallowed_methods, reason = "the plain calls are what the engine is compared with")]
fn plain(dir: &Path, part: &[u8]) -> std::io::Result<[Spent; 3]> {
    let (temporary, path) = (dir.join("part"), dir.join("snapshot"));
    let (write, written) = clock::once(|| {
        let mut file = File::create(&temporary)?;
        (0..BYTES / PART_BYTES).try_for_each(|_| file.write_all(part))?;
        file.sync_all()?;
        std::fs::rename(&temporary, &path)?;
        File::open(dir)?.sync_all()
    });
    written?;

    let [cached, cold] = read_twice(&path, || {
        let (mut file, mut buffer) = (must(File::open(&path), &path), vec![0; PART_BYTES]);
        let counts = std::iter::repeat_with(|| must(file.read(&mut buffer), &path));
        counts.take_while(|count| *count > 0).sum()
    });
    Ok([write, cached, cold])
}

/// `read` returns the number of bytes.
fn read_twice(path: &Path, read: impl Fn() -> usize) -> [Spent; 2] {
    let timed = || clock::once(|| assert_eq!(read(), BYTES)).0;
    let cached = timed();
    bare::forget(path);
    [cached, timed()]
}
