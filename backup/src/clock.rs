//! What the times of the backups of a line are worth. No I/O.
//!
//! The order of a line is that of its offsets. Each time comes from the clock of the controller that led then, and that clock may have
//! been wrong.

use crate::name::BackupName;
use kraftlog::Offset;

/// An observer writes a backup each hour, so a step up to this length needs no explanation.
const PAUSE_MAX_S: i64 = 2 * 60 * 60;
/// A step is compared with this many before it, and as many after it.
const NEIGHBOURS: usize = 4;
/// A step may be this many times as long as its neighbours let expect.
const TOLERANCE: f64 = 4.0;

/// The time goes back between two records, or far ahead. Either a clock was wrong, or the cluster was down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct TimeJump {
    /// It is at this offset, or between this one and the end of the next backup.
    pub offset: Offset,
    /// The time before it, in milliseconds since 1970.
    pub from_ms: i64,
    /// The time after it.
    pub to_ms: i64,
}

/// From the end of one backup to the end of the next one.
#[derive(Clone, Copy)]
struct Step {
    seconds: i64,
    records: i64,
}

impl TimeJump {
    pub(crate) fn between(before: &BackupName, after: &BackupName) -> TimeJump {
        TimeJump { offset: before.end, from_ms: before.time_s * 1000, to_ms: after.time_s * 1000 }
    }
}

impl Step {
    fn to(backups: &[&BackupName], index: usize) -> Step {
        let (before, after) = (backups[index - 1], backups[index]);
        Step { seconds: after.time_s - before.time_s, records: after.end.0.saturating_sub(before.end.0) }
    }
}

/// True if nothing but its two times says that the step from `index - 1` to `index` was so long.
///
/// A long step is believed if the backups around it are also far apart, or if the cluster has written records at their rate meanwhile.
pub(crate) fn is_jump(backups: &[&BackupName], index: usize) -> bool {
    let step = Step::to(backups, index);
    if step.seconds <= PAUSE_MAX_S {
        return step.seconds < -PAUSE_MAX_S;
    }

    let around = index.saturating_sub(NEIGHBOURS).max(1)..backups.len().min(index + NEIGHBOURS + 1);
    let neighbours = around.filter(|other| *other != index).map(|other| Step::to(backups, other));
    let neighbours: Vec<Step> = neighbours.filter(|other| other.seconds >= 0).collect();

    let Some(usual) = median(neighbours.iter().map(|other| other.seconds as f64)) else {
        return backups.len() > 2;
    };
    let with_records = neighbours.iter().filter(|other| other.records > 0);
    let per_record = median(with_records.map(|other| other.seconds as f64 / other.records as f64));
    let expected = usual.max(per_record.unwrap_or(0.0) * step.records as f64);
    step.seconds as f64 > TOLERANCE * expected
}

/// The lower one of two in the middle.
fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    values.get(values.len().saturating_sub(1) / 2).copied()
}

/// Where a time lies in a line.
pub(crate) struct Place {
    /// The first backup that ends after the time. The number of all, if none does.
    pub(crate) index: usize,
    /// Why it may be the wrong place.
    pub(crate) doubt: Option<TimeJump>,
}

/// After a wrong clock, the times of a line pass the same second more than once. This takes the last place where they pass it without a
/// jump, or else the last one.
pub(crate) fn place_of(backups: &[&BackupName], second: i64) -> Place {
    let passes = |index: &usize| {
        let is_after = backups.get(*index).is_none_or(|one| one.time_s > second);
        is_after && index.checked_sub(1).is_none_or(|before| backups[before].time_s <= second)
    };
    let places: Vec<usize> = (0..=backups.len()).filter(passes).collect();
    let is_inner = |index: usize| (1..backups.len()).contains(&index);

    let steady = places.iter().rfind(|index| is_inner(**index) && !is_jump(backups, **index));
    let index = *steady.or(places.last()).expect("the times pass each second, if only after their end");

    let goes_back = backups.windows(2).rfind(|pair| pair[0].time_s > second && pair[1].time_s <= second);
    let jumps = (is_inner(index) && steady.is_none()).then(|| &backups[index - 1..=index]);
    Place { index, doubt: goes_back.or(jumps).map(|pair| TimeJump::between(pair[0], pair[1])) }
}
