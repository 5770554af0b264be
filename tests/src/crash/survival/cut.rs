//! The power cut of a case. It can come at each moment of a history, but most cuts tear an append.

use super::files::{Files, StoredBatch};
use super::history::History;
use super::moments::{Moment, durable_files};
use super::setup::{Program, Setup, dir};
use kraftlog::NodeId;
use kraftlog_codecs::batch::{BatchHeader, LENGTH_OVERHEAD};
use kraftlog_io::sim::{SECTOR_BYTES, SimDisk};
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

const ONLY_VOTER: NodeId = NodeId(1);

#[derive(Clone, Copy)]
pub(super) struct Cut<'a> {
    pub(super) moment: &'a Moment,
    kept: Kept,
}

/// Which of the sectors, lengths, and names that are not synced reach the disk. They are counted in the order of the files.
#[derive(Debug, Clone, Copy)]
enum Kept {
    BySeed(u64),
    /// As after a kill in the middle of a write.
    First(usize),
    AllBut(usize),
}

/// What a power cut has left of an only voter.
#[derive(Debug)]
pub struct CutDirectory {
    /// The moment and the kind of the cut.
    pub description: String,
    /// By their paths in the log directory.
    pub files: BTreeMap<PathBuf, Vec<u8>>,
    /// The batches up to the last acknowledged record.
    pub acknowledged: Vec<BatchHeader>,
    /// The cut has hit a batch whose base offset ends in another sector than its length.
    pub is_at_end_of_sector: bool,
}

impl<'a> Cut<'a> {
    pub(super) fn any(history: &'a History, rng: &mut fastrand::Rng) -> Cut<'a> {
        let in_appends = Vec::from_iter(history.moments.iter().filter(|moment| moment.is_in_append()));
        let in_append = rng.choice(in_appends).filter(|_| rng.u8(..4) > 0);
        let moment = in_append.or_else(|| rng.choice(&history.moments)).expect("a history has moments");

        let choices = count_choices(moment);
        let kept = match rng.u8(..4) {
            0 => Kept::First(rng.usize(..=choices)),
            1 => Kept::AllBut(rng.usize(..=choices)),
            _ => Kept::BySeed(rng.u64(..)),
        };
        Cut { moment, kept }
    }

    pub(super) fn disk(self) -> SimDisk {
        match self.kept {
            Kept::BySeed(seed) => self.moment.disk.crash(seed),
            Kept::First(count) => self.keep(|number| number < count),
            Kept::AllBut(lost) => self.keep(|number| number != lost),
        }
    }

    fn keep(self, is_kept: impl Fn(usize) -> bool) -> SimDisk {
        let mut asked = 0;
        self.moment.disk.crash_choosing(0, &mut |versions| {
            asked += 1;
            if is_kept(asked - 1) { versions - 1 } else { 0 }
        })
    }
}

/// The results of `count` power cuts in one history of an only voter. Up to half of them hit a batch at the end of a sector.
///
/// # Errors
/// If the history itself fails.
pub fn directories_for_kafka(seed: u64, count: usize) -> Result<Vec<CutDirectory>, String> {
    let mut rng = fastrand::Rng::with_seed(seed);
    let mut setup = Setup::any(seed, &mut rng);
    (setup.program, setup.has_short_retention) = (Program::OnlyVoter, false);
    let history = History::run(setup, &mut rng)?;

    // The log of an only voter loses no batch in a kill, so the last files have all earlier batches.
    let batches = history.nodes[&ONLY_VOTER].files.batches();
    let at_end_of_sector =
        batches.iter().filter(|batch| SECTOR_BYTES - batch.bytes.start % SECTOR_BYTES < LENGTH_OVERHEAD);
    let mut cuts = Vec::from_iter(at_end_of_sector.flat_map(|batch| cuts_in_batch(&history, batch)));
    rng.shuffle(&mut cuts);
    cuts.truncate(count / 2);

    let aimed = cuts.len();
    cuts.resize_with(count, || Cut::any(&history, &mut rng));

    let directories = cuts.into_iter().enumerate().map(|(number, cut)| {
        let end = history.ends[..cut.moment.promised.acknowledged].last().map_or(0, |end| end.0);
        let files = Files::of(&cut.disk(), ONLY_VOTER).0.into_iter();
        let relative =
            |path: PathBuf| path.strip_prefix(dir(ONLY_VOTER)).expect("it is a file of the node").into();

        CutDirectory {
            description: cut.to_string(),
            files: files.map(|(path, bytes)| (relative(path), bytes)).collect(),
            acknowledged: batches
                .iter()
                .map(|batch| batch.header)
                .filter(|header| header.base_offset < end)
                .collect(),
            is_at_end_of_sector: number < aimed,
        }
    });
    Ok(directories.collect())
}

/// The cuts that lose only the first sector of this batch, or only its second one.
fn cuts_in_batch<'a>(history: &'a History, batch: &StoredBatch) -> Vec<Cut<'a>> {
    let first = batch.bytes.start / SECTOR_BYTES;
    let start_of = |files: &Files| {
        let sectors = [files.sector(&batch.path, first), files.sector(&batch.path, first + 1)].concat();
        sectors[batch.bytes.start % SECTOR_BYTES..][..2 * LENGTH_OVERHEAD].to_vec()
    };

    let mut cuts = Vec::new();
    for moment in
        history.moments.iter().filter(|moment| moment.is_in_append() && moment.step.path == batch.path)
    {
        let written = start_of(&Files::of(&moment.disk, ONLY_VOTER));
        if written == start_of(&durable_files(&moment.disk, ONLY_VOTER)) {
            continue;
        }

        let all = (0..count_choices(moment)).map(|lost| Cut { moment, kept: Kept::AllBut(lost) });
        cuts.extend(all.filter(|cut| start_of(&Files::of(&cut.disk(), ONLY_VOTER)) != written));
    }
    cuts
}

/// The number of sectors, lengths, and names that are not synced.
fn count_choices(moment: &Moment) -> usize {
    let mut count = 0;
    moment.disk.crash_choosing(0, &mut |versions| {
        count += 1;
        versions - 1
    });
    count
}

impl fmt::Display for Cut<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let when = if self.moment.is_sync_end { "at the end of" } else { "before" };
        write!(f, "a power cut ({:?}, {when} {}, after {:?})", self.kept, self.moment.step, self.moment.time)
    }
}
