//! Another program removes, replaces, moves, or truncates one file or folder of an open log, at a random moment, on a real disk.
//!
//! Afterwards each acknowledged record is there, or the next open refuses the log, or the running log was fenced. The appends go on
//! until after the interval of `docs/durability.md`, and then the log is closed or its process seems to be killed. A fence alone is not
//! enough if the directory is still the same: then the next open must not accept a log without these records either.

use crate::support::snapshots::{commit_and_snapshot, numbered};
use crate::support::{Place, Way, chain, run_on, seeds, wait};
use fastrand::Rng;
use kraftlog::bare_log::Isolation;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, Preallocation, SnapshotId};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

const EPOCH: Epoch = Epoch(1);
/// Longer than the interval of `docs/durability.md`.
const INTERVAL: Duration = Duration::from_millis(2);

/// Each record contains its offset as a number of 16 bits.
const APPENDS_MAX: usize = 60_000;

#[derive(Debug, Clone, Copy)]
enum Deed {
    Remove,
    Move,
    /// A copy that was made a moment before replaces the file by a rename, as with rsync.
    Replace,
    /// A copy that was made a moment before is written into the file, as with `cp`.
    Overwrite,
    Truncate,
}

/// Whether acknowledged records were lost, and how the log reported that.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    AllThere,
    OpenRefuses,
    FencedInAnotherDirectory,
}

fn random_config(rng: &mut Rng) -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = rng.choice([1500, 6000, 1 << 30]).unwrap();
    config.preallocation = rng
        .choice([
            config.preallocation,
            Preallocation::Zeroed(256 << 10),
            Preallocation::Extend(4096),
            Preallocation::None,
        ])
        .unwrap();
    (config.clean_every_ms, config.disk_free_bytes_min) = (0, 0);
    config
}

/// Appends one record that contains its own offset. Returns false if the log is fenced.
fn append_one(log: &MetadataLog, rng: &mut Rng, acknowledged: &mut Offset) -> bool {
    let records = [numbered(acknowledged.0.try_into().unwrap())];
    let appended = if rng.bool() {
        log.append_records_and_wait(EPOCH, records)
    } else {
        log.append_records(EPOCH, records).and_then(|ticket| ticket.durable_blocking())
    };

    match appended {
        Ok(appended) => *acknowledged = appended.end(),
        // A file or folder can vanish in the middle of a step. The next append then finds out what has happened.
        Err(error) => return error.kind() != ErrorKind::Fenced,
    }
    true
}

/// The last segment is chosen most often, then the folders, and then any file.
fn choose_target(place: &Place, rng: &mut Rng) -> PathBuf {
    let names = fs::read_dir(place.part()).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = names.chain([place.path().join(".lock")]).collect();
    files.sort();
    let segments: Vec<&PathBuf> =
        files.iter().filter(|path| path.extension().is_some_and(|end| end == "log")).collect();

    match rng.u8(..10) {
        0..4 => segments[segments.len() - 1].clone(),
        4 => rng.choice(segments).unwrap().clone(),
        5 => place.part(),
        6 => place.path().to_path_buf(),
        _ => rng.choice(&files).unwrap().clone(),
    }
}

/// Files can vanish meanwhile, because the log replaces some.
fn copy_tree(from: &Path, to: &Path) {
    match fs::read_dir(from) {
        Ok(entries) => {
            fs::create_dir_all(to).unwrap();
            entries.flatten().for_each(|entry| copy_tree(&entry.path(), &to.join(entry.file_name())));
        }
        Err(_) => drop(fs::read(from).and_then(|bytes| fs::write(to, bytes))),
    }
}

/// This fails if the log has just removed or replaced the file itself. The round then goes on without the change.
fn apply(deed: Deed, target: &Path, beside: &Path, rng: &mut Rng) -> std::io::Result<()> {
    let (copy, away) = (beside.with_extension("copy"), beside.with_extension("away"));
    if matches!(deed, Deed::Replace | Deed::Overwrite) {
        copy_tree(target, &copy);
        std::thread::sleep(Duration::from_micros(rng.u64(..5000)));
    }

    match (deed, target.is_dir()) {
        (Deed::Remove | Deed::Truncate, true) => fs::remove_dir_all(target),
        (Deed::Replace | Deed::Overwrite, true) => {
            fs::rename(target, away).and_then(|()| fs::rename(copy, target))
        }
        (Deed::Move, _) => fs::rename(target, away),
        (Deed::Remove, false) => fs::remove_file(target),
        (Deed::Replace, false) => fs::rename(copy, target),
        (Deed::Overwrite, false) => fs::write(target, fs::read(copy)?),
        (Deed::Truncate, false) => {
            let bytes = fs::read(target)?;
            let data = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
            let len = if rng.bool() { rng.usize(..=data) } else { data.saturating_sub(rng.usize(..200)) };
            fs::File::options().write(true).open(target)?.set_len(len as u64)
        }
    }
}

/// The first acknowledged record that the log lacks.
fn first_missing(log: &MetadataLog, acknowledged: Offset) -> Option<Offset> {
    let mut next = log.start_offset();
    while next < acknowledged {
        let fetched =
            wait(log.read(next, Isolation::Uncommitted, 1 << 20)).ok().filter(|read| read.next > next);
        let Some(fetched) = fetched else { return Some(next) };
        for record in fetched.records().map(Result::unwrap) {
            assert_eq!(record.payload(), numbered(record.offset.try_into().unwrap()));
        }
        next = fetched.next;
    }
    None
}

fn one_round(place: &Place, seed: u64) -> Outcome {
    let mut rng = Rng::with_seed(seed);
    let config = random_config(&mut rng);
    let log = place.open_with(config.clone()).0;
    wait(log.follow(Epoch(0), NodeId(1))).unwrap();
    wait(log.initialize_leader_epoch(EPOCH)).unwrap();

    let mut acknowledged = Offset::ZERO;
    for _ in 0..rng.u8(1..40) {
        assert!(append_one(&log, &mut rng, &mut acknowledged));
    }
    if rng.u8(..3) == 0 {
        let id = SnapshotId { end_offset: acknowledged, epoch: EPOCH };
        place.run(commit_and_snapshot(&log, id));
        wait(log.delete_before(id)).unwrap();
    }

    let deed =
        rng.choice([Deed::Remove, Deed::Move, Deed::Replace, Deed::Overwrite, Deed::Truncate]).unwrap();
    let (is_done, mut of_neighbour, target) =
        (AtomicBool::new(false), rng.fork(), choose_target(place, &mut rng));
    let (is_killed, path) = (rng.bool(), place.path());
    std::thread::scope(|scope| {
        scope.spawn(|| {
            std::thread::sleep(Duration::from_micros(of_neighbour.u64(..3000)));
            drop(apply(deed, &target, path, &mut of_neighbour));
            std::thread::sleep(INTERVAL);
            is_done.store(true, Ordering::SeqCst);
        });
        for _ in 0..APPENDS_MAX {
            if is_done.load(Ordering::SeqCst) || !append_one(&log, &mut rng, &mut acknowledged) {
                break;
            }
        }
    });
    append_one(&log, &mut rng, &mut acknowledged);

    // A kill leaves the files as they are now.
    let found = if is_killed { place.another() } else { place.at(path.to_path_buf()) };
    let mut is_fenced = wait(log.flush()).is_err();
    if is_killed {
        copy_tree(path, found.path());
    }
    is_fenced |= log.close_blocking().is_err() && !is_killed;

    found.make_dir(found.path());
    let context = format!("SEEDS={seed}: {deed:?} {}, killed: {is_killed}", target.display());
    let log = match found.try_open(config) {
        Ok((log, _)) => log,
        Err(refused) => {
            assert!(
                matches!(refused.kind(), ErrorKind::Corrupt | ErrorKind::Refused),
                "{context}: {}",
                chain(&refused)
            );
            return Outcome::OpenRefuses;
        }
    };
    let Some(missing) = first_missing(&log, acknowledged) else { return Outcome::AllThere };
    let is_directory = place.part().starts_with(&target);
    assert!(
        is_fenced && is_directory,
        "{context}, fenced: {is_fenced}: offset {missing} of {acknowledged} is lost"
    );
    Outcome::FencedInAnotherDirectory
}

fn no_loss_is_silent(place: &Place) {
    let (seeds, mut outcomes) = (seeds(0..60), BTreeMap::new());
    for seed in seeds.clone() {
        println!("SEEDS={seed}");
        *outcomes.entry(one_round(&place.another(), seed)).or_insert(0) += 1;
    }

    println!("{outcomes:?}");
    assert!(seeds.count() < 60 || outcomes.len() == 3, "{outcomes:?}");
}

#[test]
fn no_loss_is_silent_with_plain_calls() {
    run_on(Way::Portable, no_loss_is_silent);
}

#[test]
fn no_loss_is_silent_with_io_uring() {
    run_on(Way::Uring, no_loss_is_silent);
}

in_both_tasks! {
    fn no_loss_is_silent_in_a_task(way: Way) {
        no_loss_is_silent(&Place::new(way));
    }
}
