//! The advice for a damaged WAL, followed literally: open it once with `salvage`, and then as usual.

use super::{append_numbers, load, numbers, records, records_from, write_snapshot};
use crate::store::sim::Sim;
use crate::support::sim_node::part;
use kraftlog::{EngineError, ErrorKind, Wal};
use std::ops::Range;
use std::path::PathBuf;

#[derive(Debug, PartialEq)]
struct Content {
    offsets: Range<u64>,
    snapshot_end: Option<u64>,
    has_state: bool,
}

/// What the WAL contains before the damage. Each segment has two records.
const WHOLE: Content = Content { offsets: 3..12, snapshot_end: Some(5), has_state: true };

/// The state was saved after the lost records, so it could make a consumer skip the ones that reuse their offsets.
fn shortened_to(offsets: Range<u64>) -> Content {
    Content { offsets, has_state: false, ..WHOLE }
}

fn segment(base: u64) -> PathBuf {
    part(&format!("{base:020}.log"))
}

fn flip_last_bit(sim: &Sim, base: u64) {
    sim.edit(&segment(base), |bytes| *bytes.last_mut().unwrap() ^= 1);
}

fn closed_wal() -> Sim {
    let sim = Sim::new().with_small_segments();
    let wal = sim.wal();
    sim.block_on(async {
        append_numbers(&wal, 12).await;
        write_snapshot(&wal, 5, "01234").await.unwrap();
        wal.purge_before(3).await.unwrap();
        wal.save_state("state").await.unwrap();
        wal.close().await.unwrap();
    });
    sim
}

/// The damage shows at the open, or at a read.
fn open_and_read(sim: &Sim) -> Result<(), EngineError> {
    let before = sim.disk().files();
    let opened = sim.block_on(async { sim.options.open_in(sim.lock().await).await });
    let (wal, _) = opened.inspect_err(|error| {
        assert!(error.to_string().contains("`WalOptions::salvage`"), "{error}");
        assert!(sim.disk().files() == before);
    })?;

    sim.block_on(async {
        let read = records_from(&wal, wal.offsets().start).await.and(load(&wal).await);
        wal.close().await.unwrap();
        read.map(drop)
    })
}

async fn content(wal: &Wal) -> Content {
    assert_eq!(records(wal).await, numbers(wal.offsets()));
    load(wal).await.unwrap();
    let snapshot_end = wal.open_snapshot().await.unwrap().map(|snapshot| snapshot.end);
    Content { offsets: wal.offsets(), snapshot_end, has_state: wal.state().is_some() }
}

/// Returns what is left. The WAL must then work as any other.
fn salvage(mut sim: Sim) -> Content {
    sim.options.salvage = true;
    let wal = sim.wal();
    sim.options.salvage = false;
    let left = sim.block_on(content(&wal));

    let killed = sim.power_cut();
    sim.block_on(wal.close()).unwrap();
    for sim in [sim, killed] {
        let wal = sim.wal();
        let end = left.offsets.end + 3;
        sim.block_on(async {
            assert_eq!(content(&wal).await, left);
            append_numbers(&wal, 3).await;
            wal.purge_before(end - 1).await.unwrap();
            write_snapshot(&wal, end - 1, "new").await.unwrap();
            assert_eq!(wal.purge_to_snapshot().await.unwrap(), end - 1);
        });
        assert_eq!(sim.power_cut().wal().offsets(), end - 1..end);
    }
    left
}

fn left_after(damage: impl FnOnce(&Sim)) -> Content {
    let sim = closed_wal();
    damage(&sim);
    assert_eq!(open_and_read(&sim).unwrap_err().kind(), ErrorKind::Corrupt);
    salvage(sim)
}

#[test]
fn a_sound_wal_loses_nothing() {
    assert_eq!(salvage(closed_wal()), WHOLE);
}

#[test]
fn a_damaged_last_record_is_given_up() {
    assert_eq!(left_after(|sim| flip_last_bit(sim, 10)), shortened_to(3..11));
}

#[test]
fn a_damaged_record_in_an_older_segment_is_given_up_with_all_later_ones() {
    assert_eq!(left_after(|sim| flip_last_bit(sim, 6)), shortened_to(3..7));
}

#[test]
fn after_a_damaged_record_below_the_snapshot_the_log_continues_at_the_snapshot() {
    assert_eq!(left_after(|sim| flip_last_bit(sim, 2)), shortened_to(5..5));
}

#[test]
fn the_end_of_a_shortened_segment_is_given_up() {
    let left = left_after(|sim| sim.edit(&segment(10), |bytes| bytes.truncate(100)));
    assert_eq!(left, shortened_to(3..11));
}

#[test]
fn a_missing_last_segment_is_given_up() {
    assert_eq!(left_after(|sim| sim.remove(&segment(10))), shortened_to(3..10));
}

#[test]
fn a_missing_segment_is_given_up_with_all_later_ones() {
    assert_eq!(left_after(|sim| sim.remove(&segment(6))), shortened_to(3..6));
}

#[test]
fn a_missing_first_segment_costs_only_its_records() {
    assert_eq!(left_after(|sim| sim.remove(&segment(2))), Content { offsets: 4..12, ..WHOLE });
}

#[test]
fn after_the_loss_of_the_records_around_the_snapshot_a_state_can_still_be_loaded() {
    let left = left_after(|sim| [2, 4].map(segment).iter().for_each(|path| sim.remove(path)));
    assert_eq!(left, shortened_to(5..5));
}

#[test]
fn without_any_segment_the_log_continues_at_the_snapshot() {
    let left = left_after(|sim| sim.files(".log").iter().for_each(|path| sim.remove(path)));
    assert_eq!(left, shortened_to(5..5));
}

#[test]
fn a_snapshot_with_a_damaged_header_is_given_up() {
    let left = left_after(|sim| sim.edit(&sim.last_file(".checkpoint"), |bytes| bytes[70] ^= 1));
    assert_eq!(left, Content { snapshot_end: None, ..WHOLE });
}

#[test]
fn a_snapshot_with_damaged_bytes_is_given_up() {
    let left = left_after(|sim| {
        let wal = sim.wal();
        sim.block_on(write_snapshot(&wal, 5, &"x".repeat(3 << 20))).unwrap();
        sim.block_on(wal.close()).unwrap();
        sim.edit(&sim.last_file(".checkpoint"), |bytes| bytes[3 << 19] ^= 1);
    });
    assert_eq!(left, Content { snapshot_end: None, ..WHOLE });
}

#[test]
fn a_missing_snapshot_is_given_up() {
    let left = left_after(|sim| sim.remove(&sim.last_file(".checkpoint")));
    assert_eq!(left, Content { snapshot_end: None, ..WHOLE });
}

#[test]
fn a_damaged_saved_state_is_given_up() {
    let left = left_after(|sim| sim.edit(&part("kraftlog.own-state"), |bytes| bytes.fill(0)));
    assert_eq!(left, Content { has_state: false, ..WHOLE });
}

#[test]
fn a_missing_saved_state_is_given_up() {
    let left = left_after(|sim| sim.remove(&part("kraftlog.own-state")));
    assert_eq!(left, Content { has_state: false, ..WHOLE });
}

#[test]
fn without_both_state_files_the_snapshot_and_all_records_after_it_stay() {
    let left = left_after(|sim| sim.files("state").iter().for_each(|path| sim.remove(path)));
    assert!(left.offsets.start <= 5, "{left:?}");
    assert_eq!((left.offsets.end, left.snapshot_end, left.has_state), (12, Some(5), false));
}

#[test]
fn a_snapshot_stays_that_only_the_lost_state_record_has_named() {
    let sim = closed_wal();
    let wal = sim.wal();
    sim.block_on(write_snapshot(&wal, 8, "01234567")).unwrap();
    let sim = sim.power_cut();
    sim.remove(&part("kraftlog.own-state"));

    assert_eq!(salvage(sim), Content { snapshot_end: Some(8), has_state: false, ..WHOLE });
}

/// A salvage gave up all records after the damaged one, although that was purged.
#[test]
fn a_damaged_record_that_is_purged_costs_nothing() {
    let sim = closed_wal();
    sim.edit(&segment(2), |bytes| bytes[65] ^= 1);

    open_and_read(&sim).unwrap();
    assert_eq!(salvage(sim), WHOLE);
}

#[test]
fn a_state_that_is_older_than_the_lost_records_stays() {
    let sim = closed_wal();
    let wal = sim.wal();
    sim.block_on(append_numbers(&wal, 2));
    sim.block_on(wal.close()).unwrap();
    flip_last_bit(&sim, 12);

    assert_eq!(salvage(sim), Content { offsets: 3..13, ..WHOLE });
}
