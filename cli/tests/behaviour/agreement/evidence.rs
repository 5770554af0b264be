//! What the files of a directory have and show, by a comparison with the truth. The module doc has the definitions.

use super::batches::{Batch, EPOCH_BYTES, HEADER_BYTES, LENGTH_BYTES, int, split};
use super::files::{Content, Dir, EPOCHS, Link, META, STATE, VOTE};
use super::truth::{Origin, Role};
use std::collections::{BTreeMap, BTreeSet};

const SECTOR_BYTES: usize = 512;
const BATCH_BYTES_MAX: usize = 8 << 20;
/// The records that `restore` appends have at least this epoch.
const RESTORED_EPOCH_MIN: i64 = 1_000_000;

/// A file that shows missing or changed records.
#[derive(Clone, Copy)]
pub(super) struct Sign {
    pub(super) name: &'static str,
    /// The log had at least the records before this offset.
    pub(super) end: i64,
    /// A follower's truncation can leave the same files.
    pub(super) may_be_truncation: bool,
}

pub(super) struct Evidence {
    /// The offset up to which an intact snapshot and the batches after it give the state.
    pub(super) reach: i64,
    /// The end of the last record that must not get lost: `reach`, or that of intact batches after damage.
    pub(super) has: i64,
    /// The end of the last intact batch.
    pub(super) log_end: i64,
    /// The first sign of a change, or else `lost_end`.
    pub(super) sign: Option<Sign>,
    pub(super) lost_end: Option<Sign>,
    pub(super) has_changed_snapshot: bool,
    /// The base offsets of batches with other bytes than a crash can leave.
    pub(super) changed: BTreeSet<i64>,
    /// Those of them that no file shows.
    pub(super) hidden: BTreeSet<i64>,
}

/// The batches of all segments.
#[derive(Default)]
struct Log {
    /// The end of each batch whose records are intact, by its base offset.
    intact: BTreeMap<i64, i64>,
    /// The epoch in the header of each of them.
    epochs: BTreeMap<i64, i64>,
    /// The base offsets of batches in which only the epoch is changed, and of those with other changes.
    other_epoch: BTreeSet<i64>,
    other_bytes: BTreeSet<i64>,
    has_gap: bool,
    /// The end of the intact batches in segments that have the name of another offset.
    misnamed_end: i64,
    /// The rest is about the last segment. This is the end of its batches before any damage.
    end: i64,
    base: Option<i64>,
    /// The bytes of data after `end`.
    torn_bytes: usize,
}

struct Reader<'a> {
    dir: &'a Dir,
    origin: &'a Origin,
    is_restored: bool,
}

impl Evidence {
    pub(super) fn of(dir: &Dir, origin: &Origin) -> Evidence {
        Reader { dir, origin, is_restored: false }.read()
    }

    /// Ignores the batches that a restore has appended.
    pub(super) fn of_restored(dir: &Dir, origin: &Origin) -> Evidence {
        Reader { dir, origin, is_restored: true }.read()
    }

    /// The sign, unless a truncation can explain it.
    pub(super) fn proof(&self) -> Option<Sign> {
        self.sign.filter(|sign| !sign.may_be_truncation)
    }
}

impl Reader<'_> {
    fn read(&self) -> Evidence {
        let mut log = Log::default();
        self.dir.numbered("log").into_iter().for_each(|(base, _, content)| self.add(&mut log, base, content));
        let (intact, damaged): (Vec<_>, Vec<_>) = (self.dir.numbered("checkpoint").into_iter())
            .partition(|(_, name, content)| self.origin.history.wrote(name, content));
        let follow = |start| std::iter::successors(Some(start), |at| log.intact.get(at).copied()).last();
        let snapshot_end = intact.last().map_or(0, |snapshot| snapshot.0);
        let reach = follow(snapshot_end).unwrap_or(0);
        let last = log.intact.values().copied().max().unwrap_or(0);
        let (shown, hidden): (BTreeSet<i64>, _) =
            log.other_epoch.iter().partition(|base| self.shows_epoch(&log, **base));
        let has_hole = last > log.end && !self.is_one_group(&log);
        let damage = [
            (self.dir.partition_link == Some(Link::Dangling), "a dangling link to the partition"),
            (!log.other_bytes.is_empty(), "changed bytes"),
            (!shown.is_empty(), "a changed epoch"),
            (log.has_gap, "a gap between segments"),
            (has_hole, "a batch after a hole"),
        ];
        let damage = damage.into_iter().find(|(is_there, _)| *is_there);
        let damage = damage.map(|(_, name)| Sign { name, end: 0, may_be_truncation: false });
        let lost_end = (reach < self.origin.end).then(|| self.lost_end(&log, reach, snapshot_end)).flatten();
        Evidence {
            reach,
            has: log.misnamed_end.max(if last > log.end && !has_hole { reach } else { reach.max(last) }),
            log_end: last,
            sign: damage.or(lost_end),
            lost_end,
            has_changed_snapshot: !damaged.is_empty(),
            changed: &log.other_bytes | &log.other_epoch,
            hidden,
        }
    }

    /// No event moves bytes within a file, so each batch is at the position that the history gives it.
    fn add(&self, log: &mut Log, base: i64, content: &Content) {
        log.has_gap |= log.base.is_some() && log.end < base && base > self.origin.start;
        (log.base, log.end, log.torn_bytes) = (Some(base), base, content.data.len());
        let unchanged = split(content).into_iter().map(|(_, batch)| batch);
        let unchanged = Vec::from_iter(unchanged.take_while(|batch| self.batch(batch.base()) == Some(batch)));
        if let Some(last) = unchanged.last().filter(|_| unchanged[0].base() != base) {
            log.misnamed_end = log.misnamed_end.max(last.next());
        }
        let (mut at, mut next) = (0, base);
        while at < content.data.len() {
            let epoch = Vec::from_iter(EPOCH_BYTES.map(|byte| content.byte(at + byte).unwrap_or(0)));
            let epoch = int(&epoch, 0);
            if self.is_restored
                && epoch >= RESTORED_EPOCH_MIN
                && is_other_batch(content, at, self.batch(next))
            {
                log.torn_bytes = 0;
                break;
            }
            let Some(batch) = self.batch(next) else {
                // Bytes after the last record change no record, but a segment with a wrong name does.
                log.other_bytes.extend((at == 0).then_some(base));
                break;
            };
            let differing = differing(content, at, batch);
            let is_only_epoch = differing.iter().all(|byte| EPOCH_BYTES.contains(byte));
            if is_only_epoch {
                log.intact.insert(next, batch.next());
                log.epochs.insert(next, epoch);
                log.other_epoch.extend((!differing.is_empty()).then_some(next));
                if log.end == next {
                    log.end = batch.next();
                    log.torn_bytes = content.data.len().saturating_sub(at + batch.0.len());
                }
            } else if (next < self.origin.end || at == 0)
                && !is_cut_and_unchecked(content, at, batch, &differing)
                && !differing
                    .iter()
                    .all(|byte| EPOCH_BYTES.contains(byte) || is_unwritten(content, at, at + byte))
            {
                log.other_bytes.insert(next);
            }
            (at, next) = (at + batch.0.len(), batch.next());
        }
    }

    fn batch(&self, base: i64) -> Option<&Batch> {
        self.origin.history.batches.get(&base)
    }

    /// The text of a small file, if no event has changed it.
    fn witness(&self, name: &str) -> Option<String> {
        self.dir.log.get(name).filter(|content| self.origin.history.wrote(name, content)).map(Content::text)
    }

    fn state(&self, key: &str) -> Option<i64> {
        self.witness(STATE)?.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(' ')?.parse().ok())
    }

    fn voted_epoch(&self) -> Option<i64> {
        serde_json::from_str::<serde_json::Value>(&self.witness(VOTE)?).unwrap()["leaderEpoch"].as_i64()
    }

    /// True if all data after the damage can belong to the one write that kraftlog had not synced.
    fn is_one_group(&self, log: &Log) -> bool {
        self.state("durable").is_some_and(|durable| durable <= log.end)
            && self.state("group-bytes-max").is_some_and(|bytes| log.torn_bytes as i64 <= bytes)
    }

    fn shows_epoch(&self, log: &Log, base: i64) -> bool {
        let epoch = log.epochs[&base];
        let is_recorded = match self.state("durable") {
            Some(durable) => base < durable,
            None => {
                self.witness(EPOCHS).is_some() && self.dir.log.get(EPOCHS) == self.origin.dir.log.get(EPOCHS)
            }
        };
        is_recorded
            || self.voted_epoch().is_some_and(|voted| epoch > voted)
            || log.epochs.range(..base).next_back().is_some_and(|(_, before)| *before > epoch)
            || log.epochs.range(base + 1..).next().is_some_and(|(_, after)| *after < epoch)
    }

    /// The first sign that the log went on after `reach`, with the greatest end that any sign names.
    fn lost_end(&self, log: &Log, reach: i64, snapshot_end: i64) -> Option<Sign> {
        let (dir, after) = (self.dir, Some(reach + 1));
        let is_alone = self.origin.role == Role::OnlyVoter
            && dir.others.get(META).is_some_and(|meta| {
                let written = self.origin.dir.others[META].text();
                let is_needed = |line: &&str| !line.starts_with('#') && !line.starts_with("cluster.id");
                let mut lines = written.split_inclusive('\n').filter(is_needed);
                lines.all(|line| meta.text().contains(&format!("\n{line}")))
            })
            && (!self.origin.is_static() || self.witness(VOTE).is_some());
        let (indexed, is_torn) = (self.indexed_end(log), log.torn_bytes > 0);
        let last = log.intact.values().copied().fold(log.end, i64::max);
        let is_own_snapshot = is_alone || is_torn || indexed > Some(log.end);
        let epoch_start =
            self.witness(EPOCHS).and_then(|text| text.split_whitespace().skip(2).last()?.parse().ok());
        let is_empty = log.base.is_none() && dir.last_named("checkpoint").unwrap_or(0) == 0;
        let signs = [
            ("a later segment", dir.last_named("log")),
            ("a dangling link to a segment", after.filter(|_| dir.last_named("log") > log.base)),
            ("a damaged snapshot", dir.last_named("checkpoint")),
            ("a producer snapshot", dir.last_named("snapshot")),
            (STATE, self.state("durable")),
            (
                "the index of a missing segment",
                after.filter(|_| dir.last_named("index").max(dir.last_named("timeindex")) > log.base),
            ),
            ("a snapshot beyond the log", after.filter(|_| snapshot_end > last && is_own_snapshot)),
            (EPOCHS, epoch_start),
            ("a vote without a log", after.filter(|_| is_empty && self.voted_epoch() > Some(0))),
            (LAST_INDEX, indexed),
        ];
        let end = signs.iter().filter_map(|sign| sign.1).max()?;
        let (name, _) = signs.into_iter().find(|(_, end)| *end > Some(reach))?;
        Some(Sign { name, end, may_be_truncation: name == LAST_INDEX && !is_alone && !is_torn })
    }

    /// The offset after the last entry in the indexes of the last segment.
    fn indexed_end(&self, log: &Log) -> Option<i64> {
        let base = log.base?;
        let last_entry = |(extension, size, at): (&str, usize, usize)| {
            let name = format!("{base:020}.{extension}");
            let content =
                self.dir.log.get(&name).filter(|content| self.origin.history.wrote(&name, content))?;
            content.padded(size).chunks_exact(size).map(|entry| int(entry, at)).max().filter(|last| *last > 0)
        };
        [("index", 8, 0), ("timeindex", 12, 8)]
            .into_iter()
            .filter_map(last_entry)
            .max()
            .map(|last| base + last + 1)
    }
}

const LAST_INDEX: &str = "the last index";

/// The positions in the batch at which the file has another byte, or none.
fn differing(content: &Content, at: usize, batch: &Batch) -> Vec<usize> {
    if content.data.get(at..at + batch.0.len()) == Some(&batch.0) {
        return Vec::new();
    }
    (0..batch.0.len()).filter(|byte| content.byte(at + byte) != Some(batch.0[*byte])).collect()
}

fn is_other_batch(content: &Content, at: usize, batch: Option<&Batch>) -> bool {
    batch.is_none_or(|batch| differing(content, at, batch).iter().any(|byte| !EPOCH_BYTES.contains(byte)))
}

/// True if a crash can explain the byte: only zeros follow it, or its sector has only zeros from the batch on.
fn is_unwritten(content: &Content, batch_at: usize, at: usize) -> bool {
    let sector = at - at % SECTOR_BYTES;
    at >= content.data.len()
        || (sector.max(batch_at)..sector + SECTOR_BYTES).all(|at| content.byte(at).unwrap_or(0) == 0)
}

/// The data ends inside of the header. Or the file ends inside of the batch, so that its CRC shows nothing, its offset and magic byte
/// are right, and its length reaches beyond the file.
fn is_cut_and_unchecked(content: &Content, at: usize, batch: &Batch, differing: &[usize]) -> bool {
    let length = Vec::from_iter(LENGTH_BYTES.map(|byte| content.byte(at + byte).unwrap_or(0)));
    let last_byte = usize::try_from(int(&length, 0)).ok().map(|length| LENGTH_BYTES.end + length - 1);
    let may_be_length =
        last_byte.is_some_and(|last| last < BATCH_BYTES_MAX && content.byte(at + last).is_none());
    let is_unchecked = |byte: &usize| {
        (may_be_length && LENGTH_BYTES.contains(byte))
            || EPOCH_BYTES.contains(byte)
            || *byte > EPOCH_BYTES.end
            || is_unwritten(content, at, at + byte)
    };
    content.data.len() < at + HEADER_BYTES
        || (content.byte(at + batch.0.len() - 1).is_none() && differing.iter().all(is_unchecked))
}
