//! The decisions about snapshots at open.

use super::*;
use crate::values::snapshot::head::SnapshotHead;

fn log(first_base: i64, end: i64, last_epoch: i32) -> LogExtent {
    LogExtent { first_base: Offset(first_base), end: Offset(end), last_epoch: Epoch(last_epoch) }
}

fn complete(end_offset: i64, epoch: i32) -> Inspected {
    Inspected { id: id(end_offset, epoch), len: 100, content: Ok(SnapshotHead::default()) }
}

const TRUNCATED: SnapshotFault = SnapshotFault::NoFooter { len: 174 };

fn truncated(end_offset: i64, epoch: i32) -> Inspected {
    Inspected { content: Err(TRUNCATED), ..complete(end_offset, epoch) }
}

fn plan(log: LogExtent, found: &[Inspected]) -> Result<SnapshotPlan, SnapshotRefusal> {
    choose(log, found, &[], Truncation::default())
}

fn id(end_offset: i64, epoch: i32) -> SnapshotId {
    SnapshotId::new(end_offset, epoch)
}

#[test]
fn a_log_from_offset_0_starts_at_0_with_any_snapshots() {
    let chosen = plan(log(0, 20, 2), &[complete(0, 0), complete(9, 1), complete(15, 2)]).unwrap();
    assert_eq!((chosen.start, chosen.latest), (Offset(0), Some(id(15, 2))));
    assert_eq!((chosen.set_aside, chosen.stale), (vec![], vec![]));
    assert_eq!(plan(log(0, 0, 0), &[]).unwrap().latest, None);
}

#[test]
fn a_log_above_offset_0_starts_at_the_end_of_the_earliest_snapshot_inside_it() {
    let chosen =
        plan(log(10, 20, 2), &[complete(0, 0), complete(8, 1), complete(12, 2), complete(15, 2)]).unwrap();
    assert_eq!((chosen.start, chosen.latest), (Offset(12), Some(id(15, 2))));
    assert_eq!(chosen.stale, [id(0, 0), id(8, 1)]);
}

#[test]
fn a_log_above_offset_0_without_a_snapshot_is_refused() {
    let start = 5_000_000_000;
    for found in [vec![], vec![complete(start - 1, 2)], vec![complete(0, 0)]] {
        let newest = found.last().map(|found| found.id);
        let refused = SnapshotRefusal::MissingSnapshot {
            log_start: Offset(start),
            log_end: Offset(start + 1),
            newest,
            deleted: None,
        };
        assert_eq!(plan(log(start, start + 1, 2), &found), Err(refused));
    }
    assert!(plan(log(start, start + 1, 2), &[complete(start, 2)]).is_ok());
    let deleted = [id(start, 2)];
    let refused = choose(log(start, start + 1, 2), &[], &deleted, Truncation::default()).unwrap_err();
    let text = refused.to_string();
    assert!(text.contains("00000000005000000000-0000000002 exists, but is marked as deleted"), "{text}");
    assert!(text.contains("newest usable: none"), "{text}");
}

#[test]
fn a_snapshot_without_a_footer_is_renamed_if_the_log_contains_everything() {
    let chosen = plan(log(0, 7, 2), &[truncated(4, 2)]).unwrap();
    assert_eq!((chosen.start, chosen.latest), (Offset(0), None));
    assert_eq!(chosen.set_aside, [(id(4, 2), TRUNCATED)]);
    // An older complete snapshot inside the log is sufficient too.
    let chosen = plan(log(3, 7, 2), &[complete(3, 1), truncated(6, 2)]).unwrap();
    assert_eq!((chosen.start, chosen.latest), (Offset(3), Some(id(3, 1))));
    assert_eq!(chosen.set_aside, [(id(6, 2), TRUNCATED)]);
}

#[test]
fn a_snapshot_without_a_footer_is_refused_if_the_log_does_not_contain_everything() {
    let refused = |first_base, end| SnapshotRefusal::SnapshotInvalid {
        id: id(4, 2),
        log_start: Offset(first_base),
        log_end: Offset(end),
        fault: TRUNCATED,
    };
    // The log starts at its end offset, or ends before it.
    assert_eq!(plan(log(4, 7, 2), &[truncated(4, 2)]), Err(refused(4, 7)));
    assert_eq!(plan(log(0, 3, 2), &[truncated(4, 2)]), Err(refused(0, 3)));
    // The zero checkpoint contains no state.
    assert_eq!(plan(log(4, 7, 2), &[complete(0, 0), truncated(4, 2)]), Err(refused(4, 7)));
}

#[test]
fn a_damaged_zero_checkpoint_is_renamed_only_if_there_is_a_newer_snapshot() {
    assert!(matches!(plan(log(0, 7, 2), &[truncated(0, 0)]), Err(SnapshotRefusal::SnapshotInvalid { .. })));
    assert!(matches!(plan(log(0, 0, 0), &[truncated(0, 0)]), Err(SnapshotRefusal::SnapshotInvalid { .. })));
    let chosen = plan(log(0, 7, 2), &[truncated(0, 0), complete(4, 2)]).unwrap();
    assert_eq!((chosen.latest, chosen.set_aside), (Some(id(4, 2)), vec![(id(0, 0), TRUNCATED)]));
}

#[test]
fn a_snapshot_of_a_newer_build_is_refused_and_not_renamed() {
    let newer = SnapshotFault::UnsupportedKRaftVersion { found: 2 };
    let found = Inspected { content: Err(newer), ..complete(4, 2) };
    assert!(matches!(plan(log(0, 7, 2), &[found]), Err(SnapshotRefusal::SnapshotInvalid { .. })));
}

#[test]
fn a_snapshot_above_the_log_end_means_that_the_log_has_lost_records() {
    let lost = SnapshotRefusal::LostTail { id: id(9, 2), log_end: Offset(7), last_epoch: Epoch(2) };
    assert_eq!(plan(log(0, 7, 2), &[complete(9, 2)]), Err(lost.clone()));
    assert_eq!(plan(log(0, 7, 2), &[complete(0, 0), complete(9, 2)]), Err(lost));
    // The replacement by another snapshot is not a reason.
    let other = Truncation { intent: Some(id(8, 2)), kafka_was_here: false };
    assert!(choose(log(0, 7, 2), &[complete(9, 2)], &[], other).is_err());
}

#[test]
fn a_replacement_of_the_log_that_had_begun_is_completed() {
    let found = [complete(0, 0), complete(5, 1), truncated(6, 1), complete(9, 2)];
    for truncation in [
        Truncation { intent: Some(id(9, 2)), kafka_was_here: false },
        Truncation { intent: None, kafka_was_here: true },
    ] {
        let chosen = choose(log(0, 7, 2), &found, &[], truncation).unwrap();
        assert_eq!((chosen.start, chosen.latest), (Offset(9), Some(id(9, 2))));
        assert_eq!(chosen.truncate_fully_to, Some(id(9, 2)));
        assert_eq!(chosen.stale, [id(0, 0), id(5, 1)]);
        assert_eq!(chosen.set_aside, [(id(6, 1), TRUNCATED)]);
    }
}

#[test]
fn a_snapshot_before_the_first_segment_replaces_the_log_only_with_an_intent_or_a_diverged_batch() {
    let kafka = Truncation { intent: None, kafka_was_here: true };
    let begun = Truncation { intent: Some(id(4, 3)), kafka_was_here: false };
    let replacement = |log, truncation| {
        choose(log, &[complete(4, 3)], &[], truncation).ok().and_then(|plan| plan.truncate_fully_to)
    };

    assert_eq!(replacement(log(7, 7, 0), kafka), None);
    assert_eq!(replacement(log(7, 7, 0), begun), Some(id(4, 3)));
    assert_eq!(replacement(log(7, 9, 2), kafka), Some(id(4, 3)));
}

#[test]
fn a_snapshot_of_a_newer_epoch_inside_the_log_replaces_it_only_for_a_reason() {
    // Many snapshots of rising epochs at one offset do no harm.
    let chosen = plan(log(0, 7, 2), &[complete(4, 2), complete(4, 501)]).unwrap();
    assert_eq!((chosen.start, chosen.truncate_fully_to), (Offset(0), None));
    // A Kafka that was killed between download and truncation leaves this state.
    let kafka = Truncation { intent: None, kafka_was_here: true };
    let chosen = choose(log(0, 7, 2), &[complete(4, 3)], &[], kafka).unwrap();
    assert_eq!((chosen.start, chosen.truncate_fully_to), (Offset(4), Some(id(4, 3))));
}
