//! Voter sets and kraft.version by offset, from the control records of the log and of the newest snapshot
//! (Kafka's `KRaftControlRecordStateMachine`).
//!
//! The history gets every batch in the order of the log: at open from the snapshot and the log, later from
//! each append, *uncommitted records included*. A voter set is in force from the moment it is in the log.
//!
//! Invariants:
//! - entries have strictly increasing offsets, all below `next`, none below -1;
//! - offset -1 is the zero checkpoint, the only entry that was never in a log.

use crate::values::ids::{NodeId, Offset, SnapshotId, VoterSet};
use crate::values::outcome::control::{ControlFault, KRAFT_VERSION_MAX};
use crate::values::outcome::election_error::ElectionError;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::{
    ControlKey, ControlRecord, ControlType, KRaftVersion, LeaderChange, LeaderVoters, Voter,
};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::uuid::Uuid;

/// The content of the first batch of an epoch, in this order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EpochStart {
    /// Id of the leader.
    pub(crate) leader: i32,
    /// Ids of the voters of this epoch.
    pub(crate) voters: Vec<i32>,
    /// KRaftVersion and Voters records that follow the leader change in the same batch.
    pub(crate) rewrite: Option<(i16, VoterSet)>,
}

impl EpochStart {
    /// The records of the batch. `granting` are the voters that granted their vote, the leader
    /// included.
    pub(crate) fn records<'a>(&'a self, granting: &'a [i32]) -> Vec<ControlRecord<'a>> {
        let mut records = vec![ControlRecord::LeaderChange(LeaderChange {
            leader_id: self.leader,
            voters: LeaderVoters::from_ids(&self.voters),
            granting_voters: LeaderVoters::from_ids(granting),
            ..LeaderChange::default()
        })];
        if let Some((kraft_version, voters)) = &self.rewrite {
            let kraft_version = *kraft_version;
            records
                .push(ControlRecord::KRaftVersion(KRaftVersion { kraft_version, ..KRaftVersion::default() }));
            records.push(ControlRecord::Voters(voters.clone()));
        }
        records
    }
}

/// Voter sets and kraft.version by offset.
#[derive(Debug, Clone)]
pub(crate) struct ControlHistory {
    voters: History<VoterSet>,
    kraft_version: History<i16>,
    static_voters: Option<VoterSet>,
    /// Every control record from here on has an entry. A snapshot stands for those below.
    complete_from: Offset,
    next: Offset,
}

impl ControlHistory {
    /// An empty history. `static_voters` are those of `controller.quorum.voters`, which count while
    /// no voter set is in the log.
    pub(crate) fn new(static_voters: Option<VoterSet>) -> ControlHistory {
        ControlHistory {
            voters: History::new(),
            kraft_version: History::new(),
            static_voters,
            complete_from: Offset(0),
            next: Offset(0),
        }
    }

    /// Forgets everything and starts with the control records of snapshot `id`. They are in force from
    /// `id.end_offset - 1`, which is -1 for the zero checkpoint. Batches from `id.end_offset` on follow.
    ///
    /// # Errors
    /// [`ControlFault::UnsupportedKRaftVersion`]; the history is empty then.
    pub(crate) fn load_snapshot(
        &mut self,
        id: SnapshotId,
        kraft_version: Option<i16>,
        voters: Option<VoterSet>,
    ) -> Result<(), ControlFault> {
        self.reset(id.end_offset);
        let offset = Offset(id.end_offset.0 - 1);
        if let Some(version) = kraft_version {
            check_kraft_version(offset, version)?;
            self.kraft_version.push(offset, version);
        }
        if let Some(voters) = voters {
            self.voters.push(offset, voters);
        }
        Ok(())
    }

    /// Forgets everything. Batches from `next` on follow.
    pub(crate) fn reset(&mut self, next: Offset) {
        self.voters.entries.clear();
        self.kraft_version.entries.clear();
        self.complete_from = next;
        self.next = next;
    }

    /// Takes the next batch of the log. True if it changed the voters or kraft.version.
    ///
    /// A batch completely below the offsets read so far is skipped, so that a snapshot and a log that overlap
    /// can be read one after the other. Control types that this build does not know are skipped.
    ///
    /// # Errors
    /// [`ControlFault`]; the history is as it was before.
    pub(crate) fn apply(&mut self, batch: &Batch<'_>) -> Result<bool, ControlFault> {
        let (base, next) = (Offset(batch.header().base_offset), Offset(batch.header().next_offset()));
        if next <= self.next {
            return Ok(false);
        }
        let change = ControlChange::read(batch)?;
        Ok(self.push(base, next, change.as_ref()))
    }

    /// Takes the change of the next batch, which was read before. True if it changed anything.
    pub(crate) fn push(&mut self, base: Offset, next: Offset, change: Option<&ControlChange>) -> bool {
        let read = std::mem::replace(&mut self.next, next);
        let Some(ControlChange { kraft_version, voters }) = change else { return false };
        let version = kraft_version.as_ref().filter(|(delta, _)| base + *delta >= read);
        if let Some((delta, version)) = version {
            self.kraft_version.push(base + *delta, *version);
        }
        let voters = voters.as_ref().filter(|(delta, _)| base + *delta >= read);
        if let Some((delta, voters)) = voters {
            self.voters.push(base + *delta, voters.clone());
        }
        version.is_some() || voters.is_some()
    }

    /// Offsets of the control records in the log that are still needed, in ascending order.
    pub(crate) fn offsets(&self) -> Vec<Offset> {
        let voters = self.voters.entries.iter().map(|(offset, _)| *offset);
        let versions = self.kraft_version.entries.iter().map(|(offset, _)| *offset);
        let mut offsets: Vec<Offset> =
            voters.chain(versions).filter(|offset| *offset >= Offset::ZERO).collect();
        offsets.sort_unstable();
        offsets.dedup();
        offsets
    }

    /// [`offsets`](ControlHistory::offsets) has all control records from this offset on.
    pub(crate) fn complete_from(&self) -> Offset {
        self.complete_from
    }

    /// No other batch below `end` has control records: for open, which reads only the batches that have.
    pub(crate) fn known_up_to(&mut self, end: Offset) {
        self.next = self.next.max(end);
    }

    /// The log was truncated to `end`: forgets all values from there on.
    pub(crate) fn truncate_to(&mut self, end: Offset) {
        self.voters.truncate(end);
        self.kraft_version.truncate(end);
        self.next = self.next.min(end);
    }

    /// A snapshot that ends at `end` is durable: forgets all values below it except the newest.
    pub(crate) fn truncate_before(&mut self, end: Offset) {
        let last = Offset(end.0 - 1);
        self.complete_from = self.complete_from.max(end);
        self.voters.compact(last);
        self.kraft_version.compact(last);
    }

    /// The voter set in force after the record at `offset`, if log or snapshot has one; never the
    /// configured static voters. Offset -1 asks for the set in the zero checkpoint.
    ///
    /// # Errors
    /// [`ControlFault::NotReadYet`] at or above the log end.
    pub(crate) fn voters_at(&self, offset: Offset) -> Result<Option<&VoterSet>, ControlFault> {
        self.check_read(offset)?;
        Ok(self.voters.at_or_before(offset))
    }

    /// The voter set in force before the record at `offset`, or else the static voters.
    pub(crate) fn voters_before(&self, offset: Offset) -> Option<&VoterSet> {
        self.voters.at_or_before(offset - 1).or(self.static_voters.as_ref())
    }

    /// kraft.version in force after the record at `offset`; 0 if no record sets it.
    ///
    /// # Errors
    /// [`ControlFault::NotReadYet`] at or above the log end.
    pub(crate) fn kraft_version_at(&self, offset: Offset) -> Result<i16, ControlFault> {
        self.check_read(offset)?;
        Ok(self.kraft_version.at_or_before(offset).copied().unwrap_or(0))
    }

    /// The newest voter set with its offset, uncommitted ones included; the static voters have none.
    pub(crate) fn last_voters(&self) -> Option<(Option<Offset>, &VoterSet)> {
        match self.voters.entries.last() {
            Some((offset, voters)) => Some((Some(*offset), voters)),
            None => self.static_voters.as_ref().map(|voters| (None, voters)),
        }
    }

    /// The newest kraft.version, uncommitted ones included.
    pub(crate) fn last_kraft_version(&self) -> i16 {
        self.kraft_version.entries.last().map_or(0, |(_, version)| *version)
    }

    /// First offset that was not read yet.
    pub(crate) fn next_offset(&self) -> Offset {
        self.next
    }

    /// What `leader` has to write as the first batch of its epoch.
    ///
    /// At kraft.version 1 the batch repeats KRaftVersion and Voters when the newest voter set comes
    /// from the zero checkpoint, which no follower ever gets, or when the leader's own endpoints or
    /// version range have changed. At kraft.version 0 the batch has only LeaderChange.
    ///
    /// # Errors
    /// [`ElectionError`]; nothing may be written then.
    pub(crate) fn epoch_start(&self, leader: &Voter) -> Result<EpochStart, ElectionError> {
        let kraft_version = self.last_kraft_version();
        let no_voter_set = ElectionError::NoVoterSet { kraft_version };
        let (offset, set) = self.last_voters().ok_or(no_voter_set.clone())?;
        // Of two entries with one id the last counts, as in Kafka.
        let known = set
            .voters
            .iter()
            .rfind(|voter| voter.id == leader.id)
            .ok_or(ElectionError::NotAVoter { leader: NodeId(leader.id) })?;
        let voters = set.voters.iter().map(|voter| voter.id).collect();
        if kraft_version == 0 {
            return Ok(EpochStart { leader: leader.id, voters, rewrite: None });
        }

        // At kraft.version 1 static voters do not count any more.
        let offset = offset.ok_or(no_voter_set)?;
        if known.directory_id != Uuid::ZERO && known.directory_id != leader.directory_id {
            return Err(ElectionError::OtherDirectory {
                leader: NodeId(leader.id),
                expected: known.directory_id,
                found: leader.directory_id,
            });
        }
        let rewrite = (offset < Offset(0) || known != leader).then(|| {
            let mut set = set.clone();
            for voter in set.voters.iter_mut().filter(|voter| voter.id == leader.id) {
                *voter = leader.clone();
            }
            (kraft_version, set)
        });
        Ok(EpochStart { leader: leader.id, voters, rewrite })
    }

    fn check_read(&self, offset: Offset) -> Result<(), ControlFault> {
        if offset >= self.next {
            return Err(ControlFault::NotReadYet { offset, next: self.next });
        }
        Ok(())
    }
}

/// Refuses a kraft.version that this build does not know.
pub fn check_kraft_version(offset: Offset, found: i16) -> Result<(), ControlFault> {
    if (0..=KRAFT_VERSION_MAX).contains(&found) {
        return Ok(());
    }
    Err(ControlFault::UnsupportedKRaftVersion { offset, found })
}

/// What one control batch changes. The last record of each kind counts, as in Kafka. Each value has its distance
/// from the batch's base offset, because a leader's batch gets its offset later.
#[derive(Debug, Clone, Default)]
pub(crate) struct ControlChange {
    kraft_version: Option<(i64, i16)>,
    voters: Option<(i64, VoterSet)>,
}

impl ControlChange {
    /// Reads the records of a batch. `None` if they change neither the voters nor kraft.version.
    pub(crate) fn read(batch: &Batch<'_>) -> Result<Option<ControlChange>, ControlFault> {
        if !batch.header().is_control() {
            return Ok(None);
        }
        let (base, next) = (Offset(batch.header().base_offset), Offset(batch.header().next_offset()));
        let undecodable = |offset, cause| ControlFault::Undecodable { offset, cause };
        let mut change = ControlChange::default();
        for record in batch.records().map_err(|cause| undecodable(base, cause))? {
            let record = record.map_err(|cause| undecodable(base, cause))?;
            let offset = Offset(record.offset);
            if offset < base || offset >= next {
                return Err(undecodable(offset, DecodeError::BadOffset));
            }
            let delta = offset.0 - base.0;
            let (key, value) = (record.key.unwrap_or_default(), record.value.unwrap_or_default());
            match ControlRecord::decode(key, value).map_err(|cause| undecodable(offset, cause))? {
                ControlRecord::KRaftVersion(version) => {
                    check_kraft_version(offset, version.kraft_version)?;
                    change.kraft_version = Some((delta, version.kraft_version));
                }
                ControlRecord::Voters(voters) => change.voters = Some((delta, voters)),
                _ => {}
            }
        }
        Ok((change.kraft_version.is_some() || change.voters.is_some()).then_some(change))
    }
}

/// True for a control batch with voters or kraft.version, which open has to find again.
pub(crate) fn changes_quorum(batch: &Batch<'_>) -> bool {
    has_control_record(batch, |kind| matches!(kind, ControlType::KRaftVersion | ControlType::KRaftVoters))
}

/// True for the batch with which a leader of a quorum begins its epoch.
pub(crate) fn changes_leader(batch: &Batch<'_>) -> bool {
    has_control_record(batch, |kind| kind == ControlType::LeaderChange)
}

fn has_control_record(batch: &Batch<'_>, is_wanted: impl Fn(ControlType) -> bool) -> bool {
    if !batch.header().is_control() {
        return false;
    }
    let Ok(records) = batch.records() else { return false };
    records
        .flatten()
        .any(|record| ControlKey::decode(record.key.unwrap_or_default()).is_ok_and(|key| is_wanted(key.kind)))
}

/// Values by the offset from which they are in force.
#[derive(Debug, Clone)]
struct History<T> {
    entries: Vec<(Offset, T)>,
}

impl<T> History<T> {
    fn new() -> History<T> {
        History { entries: Vec::new() }
    }

    fn last_offset(&self) -> Option<Offset> {
        self.entries.last().map(|(offset, _)| *offset)
    }

    fn push(&mut self, offset: Offset, value: T) {
        assert!(offset >= Offset(-1), "an entry at offset {offset} cannot be in a log or snapshot");
        let last = self.last_offset();
        assert!(last.is_none_or(|last| last < offset), "entry at {offset} after one at {last:?}");
        self.entries.push((offset, value));
    }

    fn at_or_before(&self, offset: Offset) -> Option<&T> {
        let above = self.entries.partition_point(|(at, _)| *at <= offset);
        self.entries[..above].last().map(|(_, value)| value)
    }

    fn truncate(&mut self, end: Offset) {
        let keep = self.entries.partition_point(|(at, _)| *at < end);
        self.entries.truncate(keep);
    }

    fn compact(&mut self, offset: Offset) {
        let at_or_before = self.entries.partition_point(|(at, _)| *at <= offset);
        self.entries.drain(..at_or_before.saturating_sub(1));
    }
}

#[cfg(test)]
#[path = "control_tests.rs"]
mod tests;
