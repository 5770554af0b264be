//! Reading a log that is not open. `would_open` must agree with a real open, and the reader must find damage at known positions.

use super::lost_end::Files;
use crate::support::follower::id;
use crate::support::sim_node::{DIR, in_lane, node_1, part, state, try_open};
use crate::support::{batch, chain, each_seed, seeds, voters};
use fastrand::Rng;
use kraftlog::bare_log::Role;
use kraftlog::inspect::{OpenPlan, OpenRefusal, would_open};
use kraftlog::internal::{
    DAMAGED_PLACES_MAX, DamagedPlace, FoundSegment, LogFiles, ReadOptions, SegmentVisitor, SegmentsRead,
    read_segments,
};
use kraftlog::{LogConfig, NodeId, Offset};
use kraftlog_codecs::batch::{Batch, CRC_FROM};
use kraftlog_codecs::names::{QUORUM_STATE, segment_name};
use kraftlog_io::PortableDisk;
use kraftlog_io::rt::block_on;
use std::collections::HashSet;
use std::mem::discriminant;
use std::ops::Range;
use std::path::Path;

#[derive(Debug, PartialEq)]
enum Seen {
    Batch { offset: i64, position: u64 },
    Damage { offset: i64, skipped: Range<u64> },
    Jump { from: i64, to: i64 },
}

#[derive(Default)]
struct Recorder(Vec<Seen>);

impl SegmentVisitor for Recorder {
    fn batch(&mut self, _: &FoundSegment, position: u64, batch: &Batch<'_>) {
        self.0.push(Seen::Batch { offset: batch.header().base_offset, position });
    }

    fn damage(&mut self, _: &FoundSegment, damage: DamagedPlace) {
        self.0.push(Seen::Damage { offset: damage.offset.0, skipped: damage.skipped });
    }

    fn jump(&mut self, segment: &FoundSegment, expected: Offset) {
        self.0.push(Seen::Jump { from: expected.0, to: segment.base.0 });
    }
}

fn read(files: &Files) -> (Vec<Seen>, SegmentsRead) {
    files.0.block_on(in_lane(&files.0, async |disk| {
        let (found, _) = LogFiles::read(&*disk, &part(""), &LogConfig::default()).await.unwrap();
        let mut seen = Recorder::default();
        let read = read_segments(&*disk, &found, ReadOptions::default(), &mut seen).await.unwrap();
        (seen.0, read)
    }))
}

fn predict(files: &Files, config: LogConfig) -> Result<OpenPlan, OpenRefusal> {
    files.0.block_on(in_lane(&files.0, async move |disk| would_open(&*disk, Path::new(DIR), &config).await))
}

/// One batch for each offset. Those that `is_damaged` chooses have a wrong bit. Returns what a reader must see, too.
fn segment(
    offsets: Range<i64>,
    rng: &mut Rng,
    is_damaged: impl Fn(i64, &mut Rng) -> bool,
) -> (Vec<u8>, Vec<Seen>) {
    let (mut bytes, mut truth) = (Vec::new(), Vec::new());

    for offset in offsets {
        let start = bytes.len();
        bytes.extend(batch(offset, 1, 1));
        let end = bytes.len();
        if !is_damaged(offset, rng) {
            truth.push(Seen::Batch { offset, position: start as u64 });
            continue;
        }

        bytes[rng.usize(start + CRC_FROM..end)] ^= 1 << rng.u8(..8);
        match truth.last_mut() {
            Some(Seen::Damage { skipped, .. }) => skipped.end = end as u64,
            _ => truth.push(Seen::Damage { offset, skipped: start as u64..end as u64 }),
        }
    }
    (bytes, truth)
}

fn sound(offsets: Range<i64>) -> Vec<u8> {
    offsets.flat_map(|offset| batch(offset, 1, 1)).collect()
}

#[test]
fn the_reader_finds_each_sound_batch_and_each_damaged_place() {
    for seed in each_seed(0..200) {
        let rng = &mut Rng::with_seed(seed);
        let (mut files, mut truth) = (Files::new(), Vec::new());
        for base in [0, 10, 20] {
            let (bytes, seen) = segment(base..base + 10, rng, |_, rng| rng.u8(..6) == 0);
            files = files.segment(base, &bytes);
            truth.extend(seen);
        }

        let (seen, read) = read(&files);
        assert_eq!(seen, truth, "SEEDS={seed}");
        assert_eq!(
            read.undamaged_from.is_none(),
            matches!(truth.last(), Some(Seen::Damage { .. })),
            "SEEDS={seed}"
        );
        assert_eq!(read.tail, None, "SEEDS={seed}");
    }
}

#[test]
fn the_reader_gives_a_segment_up_at_the_limit_and_reads_the_next_one() {
    let (bytes, mut truth) = segment(0..100, &mut Rng::with_seed(1), |offset, _| offset % 2 == 1);
    truth.truncate(2 * DAMAGED_PLACES_MAX);
    let Some(Seen::Damage { skipped, .. }) = truth.last_mut() else {
        unreachable!("each second batch is damaged")
    };
    skipped.end = bytes.len() as u64;
    truth.push(Seen::Batch { offset: 100, position: 0 });

    let (seen, read) = read(&Files::new().segment(0, &bytes).segment(100, &sound(100..101)));
    assert_eq!(seen, truth);
    assert_eq!(read.undamaged_from, Some(Offset(100)));
}

#[test]
fn a_missing_segment_is_a_jump_and_a_part_of_a_last_batch_is_a_tail() {
    let last = sound(5..7);
    let files = Files::new().segment(0, &sound(0..1)).segment(5, &last[..last.len() - 9]);

    let (seen, read) = read(&files);
    let first_batch = |offset| Seen::Batch { offset, position: 0 };
    assert_eq!(seen, [first_batch(0), Seen::Jump { from: 1, to: 5 }, first_batch(5)]);
    assert!(read.is_torn());
    assert_eq!((read.undamaged_from, read.extent.end), (Some(Offset(5)), Offset(6)));
    assert_eq!(read.tail.unwrap().position, last.len() as u64 / 2);
}

/// A follower with two segments, and random faults in its files and its configuration.
fn random_node(rng: &mut Rng) -> (Files, LogConfig) {
    let (mut files, mut config) = (Files::follower().segment(10, &sound(10..20)), node_1());

    for _ in 0..rng.u8(..3) {
        files = match rng.u8(..8) {
            0 => files.segment(10, &sound(10..20)[..rng.usize(..700)]),
            1 => files.segment(10, &segment(10..20, rng, |_, rng| rng.u8(..8) == 0).0),
            2 => files.segment(rng.i64(15..25), &[]),
            3 => files.snapshot(rng.i64(1..30), rng.i32(1..3)),
            4 => files.producer_snapshot(rng.i64(15..25)),
            5 => files.vote(state(3, Some(2), None), &[1, 2, 3]).epochs(&[(1, 0), (2, rng.i64(15..25))]),
            6 => files.put(QUORUM_STATE, b"{"),
            _ => files.segment(0, &[]).remove(&segment_name(0)),
        };
    }
    match rng.u8(..12) {
        0 => config.node_id = Some(NodeId(2)),
        1 => config.static_voters = Some(voters(1)),
        2 => config.segment_bytes_max = 0,
        3..6 => config.role = Role::Observer,
        _ => {}
    }
    (files, config)
}

#[test]
fn an_open_does_what_would_open_has_said() {
    let mut outcomes = HashSet::new();

    for seed in each_seed(0..400) {
        let (files, config) = random_node(&mut Rng::with_seed(seed));
        let predicted = predict(&files, config.clone());
        let opened = files.0.block_on(try_open(&files.0, config));
        outcomes.insert(opened.as_ref().err().map(discriminant));

        let predicted =
            predicted.map(|plan| (plan.snapshots.start, plan.end(), plan.snapshots.latest, plan.lost_end));
        let opened =
            opened.map(|(log, report)| (report.start, log.end_offset(), report.snapshot, report.lost_end));
        assert_eq!(
            predicted.map_err(|refusal| refusal.to_string()),
            opened.map_err(|error| error.to_string()),
            "SEEDS={seed}"
        );
    }
    assert!(
        outcomes.len() >= 9 || seeds(0..400).count() < 400,
        "the cases have only {} kinds of result",
        outcomes.len()
    );
}

/// Both paths looked like an empty log.
#[test]
fn a_path_that_is_one_level_too_low_or_too_high_is_refused() {
    let files = Files::follower();
    let (too_low, too_high) = files.0.block_on(in_lane(&files.0, async |disk| {
        let too_low = would_open(&*disk, &part(""), &node_1()).await.unwrap_err();
        (too_low, LogFiles::read(&*disk, Path::new(DIR), &node_1()).await.unwrap_err())
    }));

    assert!(chain(&too_low).contains("open that one"), "{}", chain(&too_low));
    assert!(chain(&too_high).contains("name that one"), "{}", chain(&too_high));
    assert_eq!([too_low.error.kind(), too_high.kind()], [kraftlog::ErrorKind::Invalid; 2]);
}

#[test]
fn the_plan_of_an_observer_names_all_that_it_removes() {
    let (bytes, _) = segment(0..10, &mut Rng::with_seed(1), |offset, _| offset == 4);
    let files = Files::follower().segment(0, &bytes).segment(10, &sound(10..20));
    let mut config = node_1();
    (config.role, config.static_voters) = (Role::Observer, Some(voters(2)));

    let plan = predict(&files, config).unwrap();
    assert_eq!((plan.last_batch, plan.voters), (Some(Offset(3)), Some(voters(2))));

    let tail = plan.tail.unwrap();
    assert_eq!((tail.position, tail.data_bytes), (sound(0..4).len() as u64, sound(4..10).len() as u64));
    assert_eq!(tail.later_segments, plan.files.segments()[1..]);
}

#[test]
fn a_snapshot_is_needed_unless_the_log_and_another_one_have_its_state() {
    let can_start_without = |files: Files, id| predict(&files, node_1()).unwrap().can_start_without(id, None);
    let cleaned = || Files::new().segment(10, &sound(10..20)).snapshot(15, 1);

    assert!(can_start_without(cleaned().snapshot(10, 1), id(15, 1)));
    assert!(!can_start_without(cleaned().snapshot(5, 1), id(15, 1)));

    // This snapshot replaces a log that has diverged.
    assert!(!can_start_without(Files::follower().producer_snapshot(5).snapshot(8, 2), id(8, 2)));
}

/// Completes the last batch of a segment, after the reader has got only a part of it.
struct RunningNode(Vec<u8>);

impl SegmentVisitor for RunningNode {
    fn batch(&mut self, segment: &FoundSegment, _: u64, _: &Batch<'_>) {
        std::fs::write(&segment.path, &self.0).unwrap();
    }

    fn damage(&mut self, _: &FoundSegment, damage: DamagedPlace) {
        panic!("{damage:?}");
    }

    fn jump(&mut self, _: &FoundSegment, expected: Offset) {
        panic!("a jump from offset {expected}");
    }
}

#[test]
fn a_batch_that_a_running_node_completes_is_neither_damage_nor_a_tail() {
    let (home, bytes) = (tempfile::tempdir().unwrap(), sound(0..2));
    let path = home.path().join(segment_name(0));
    std::fs::write(&path, &bytes[..bytes.len() - 9]).unwrap();

    let disk = &*PortableDisk::new();
    let (files, _) = block_on(LogFiles::read(disk, home.path(), &node_1())).unwrap();
    let mut options = ReadOptions::default();
    options.is_live = true;

    let read = block_on(read_segments(disk, &files, options, &mut RunningNode(bytes))).unwrap();
    assert_eq!((read.extent.end, read.tail), (Offset(1), None));
}

on_every_backend! {
    fn a_look_changes_no_file_and_needs_no_lock(place: &Place) {
        let _lock = place.lock();
        let look = || {
            let (dir, before) = (place.path().to_path_buf(), place.everything());
            let plan = place.on_disk(async move |disk| would_open(&*disk, &dir, &LogConfig::default()).await.unwrap());
            assert_eq!(place.everything(), before);
            (plan.end(), plan.tail.is_some())
        };
        assert_eq!(look(), (Offset::ZERO, false));
        assert!(!place.exists(&place.part()));

        let bytes = sound(0..3);
        place.put_segment(0, &bytes[..bytes.len() - 9]);
        assert_eq!(look(), (Offset(2), true));
    }
}

#[test]
fn a_missing_directory_is_refused_also_on_another_thread() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("missing");

    let looks = async move {
        let (disk, files) = (
            PortableDisk::new(),
            LogFiles::of_segments(&dir, vec![FoundSegment::new(Offset::ZERO, dir.join("a"), 1)]),
        );
        let read = read_segments(&*disk, &files, ReadOptions::default(), &mut Recorder::default()).await;
        (read.is_err(), would_open(&*disk, &dir, &LogConfig::default()).await.is_err())
    };
    assert_eq!(std::thread::spawn(|| block_on(looks)).join().unwrap(), (true, true));
}
