//! The sums by which a restore compares all batches of the replicas of a partition.
//!
//! Replicas begin and end at different offsets, and each is on another machine. So a broker needs the surveys of the others: it reads its
//! replica once, and notes the sum so far wherever another one begins or ends.

use super::content::{Replica, ReplicaSum, Survey};
use super::replica::Unreadable;
use super::segment::{Files, OpenSegment, Segment};
use crate::offline::progress::{OnProgress, Progress, Task};
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_io::{Disk, IoError};
use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use twox_hash::XxHash64;

impl Survey {
    /// Adds the [`sums`](Replica::sums) by which a restore compares this broker with `others`. Those may include an earlier survey of this
    /// broker. It reads all segments that have offsets of another replica, and writes nothing.
    ///
    /// # Panics
    /// If [`Survey::check`] refuses one of `others`.
    ///
    /// # Cancel safety
    /// Dropping the future leaves some replicas without sums. A restore refuses that survey.
    pub async fn add_sums(
        &mut self,
        disk: &dyn Disk,
        others: &[Survey],
        progress: &(dyn Fn(Progress) + Sync),
    ) {
        let offsets = self.offsets_to_compare(others);
        let bytes = self.replicas().map(|replica| replica.bytes).fold(0, u64::saturating_add);
        progress(Progress::Begin(Task::Read, bytes));
        let mut failures = Vec::new();
        for (dir, offsets) in self.directories.iter_mut().zip(offsets) {
            for (replica, offsets) in dir.replicas.iter_mut().zip(offsets) {
                let path = Path::new(&dir.path).join(&*replica.name);
                match sums(disk, &path, &offsets, progress).await {
                    Ok(sums) => replica.sums = sums.into(),
                    Err(error) => failures.push((path, Unreadable::Io(error))),
                }
            }
        }
        failures.into_iter().for_each(|(path, why)| self.add_problem(&path, why));
    }

    /// By log directory and replica.
    fn offsets_to_compare(&self, others: &[Survey]) -> Vec<Vec<Vec<i64>>> {
        let key = |replica: &Replica| (replica.topic_id, replica.partition().partition);
        let mut partitions = HashMap::<_, Vec<&Replica>>::new();
        let others = others.iter().filter(|other| other.node_id != self.node_id);
        for replica in others.chain([self]).flat_map(Survey::replicas) {
            partitions.entry(key(replica)).or_default().push(replica);
        }
        let of =
            |own: &Replica| Vec::from_iter(own.offsets_to_compare(partitions[&key(own)].iter().copied()));
        self.directories.iter().map(|dir| dir.replicas.iter().map(of).collect()).collect()
    }
}

impl Replica {
    /// True if [`Survey::add_sums`] has found an invalid batch that Kafka will not cut. Consumers and followers stop there.
    pub fn is_damaged(&self) -> bool {
        self.sums.iter().any(|one| one.sum.is_none())
    }

    /// Where it needs a sum. `all` are the replicas of its partition.
    pub(crate) fn offsets_to_compare<'a>(&self, all: impl Iterator<Item = &'a Replica>) -> BTreeSet<i64> {
        let others = all.filter(|other| !std::ptr::eq(*other, self) && other.records() > 0);
        let bounds = others.flat_map(|other| [other.log_start, other.end]);
        bounds.chain([self.log_start]).map(|offset| offset.clamp(self.log_start, self.end)).collect()
    }

    /// True if its survey was made for a comparison.
    pub(crate) fn has_sums(&self) -> bool {
        !self.sums.is_empty()
    }

    pub(crate) fn sum_at(&self, offset: i64) -> Option<&ReplicaSum> {
        self.sums.binary_search_by_key(&offset, |one| one.offset).ok().map(|at| &self.sums[at])
    }
}

async fn sums(
    disk: &dyn Disk,
    dir: &Path,
    offsets: &[i64],
    progress: OnProgress<'_>,
) -> Result<Vec<ReplicaSum>, IoError> {
    let files = Files::list(disk, dir.to_path_buf()).await?;
    let first = files.segment_of(offsets[0]);
    let mut adder = Adder { offsets, sums: Vec::new(), sum: Some(0) };
    adder.pass(offsets[0]);
    for (at, segment) in files.segments.iter().enumerate() {
        adder.pass(segment.base);
        if at >= first && adder.sums.len() < offsets.len() && adder.sum.is_some() {
            adder.add_segment(disk, dir, *segment).await?;
        }
        progress(Progress::Bytes(segment.len));
    }
    adder.pass(i64::MAX);
    Ok(adder.sums)
}

/// The sums of one replica while it is read. A batch counts at its last offset.
struct Adder<'a> {
    offsets: &'a [i64],
    sums: Vec<ReplicaSum>,
    /// `None` after an invalid batch.
    sum: Option<u32>,
}

impl Adder<'_> {
    async fn add_segment(&mut self, disk: &dyn Disk, dir: &Path, segment: Segment) -> Result<(), IoError> {
        let open = OpenSegment::open(disk, dir, segment).await?;
        let valid = open.check(|batch| self.add(batch.header())).await?;
        self.sum = self.sum.filter(|_| valid == segment.len);
        Ok(())
    }

    fn add(&mut self, header: &BatchHeader) {
        self.pass(header.last_offset());
        if header.last_offset() >= self.offsets[0] {
            // The CRC of a batch covers neither its offset nor its epoch.
            let fields = [header.base_offset, header.leader_epoch.into(), header.crc.into()];
            let hash = XxHash64::oneshot(0, fields.map(i64::to_be_bytes).as_flattened());
            self.sum = self.sum.map(|sum| sum.wrapping_add(hash as u32));
        }
        self.pass(header.next_offset());
    }

    /// No further batch ends below `offset`.
    fn pass(&mut self, offset: i64) {
        let reached = self.offsets[self.sums.len()..].iter().take_while(|one| **one <= offset);
        self.sums.extend(reached.map(|offset| ReplicaSum { offset: *offset, sum: self.sum }));
    }
}
