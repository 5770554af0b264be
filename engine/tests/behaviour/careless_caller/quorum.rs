//! The rest of the quorum: who has won each epoch, what each leader's log has, and what is committed.
//!
//! It keeps the rules of Raft. A new leader has all committed records. Only the leader of the newest epoch commits, and only up to
//! a batch of its own. A deposed leader goes on: it appends, and answers fetches from its own log.

use super::history::{History, Serial, TIME_MS, data_batch, numbered_record};
use crate::support::records;
use fastrand::Rng;
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::{Bytes, Epoch, EpochEnd, FetchAnswer, Leader, NodeId, Offset, SnapshotId, Voter, VoterSet};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use std::collections::BTreeMap;

/// The node under test.
pub(super) const ME: NodeId = NodeId(1);

/// A metadata.version that has transactions.
pub(super) const VERSION_LEVEL: i16 = 21;

/// The time of one leader.
struct Term {
    leader: NodeId,
    /// If the node under test leads: what its followers have fetched.
    log: History,
    high_watermark: Offset,
    /// The leader has removed the records before it.
    snapshot: Option<SnapshotId>,
}

pub(super) struct Quorum {
    /// The voters are in the log, and not in the configuration.
    pub(super) is_dynamic: bool,
    /// The epoch of the last election, which may have no winner.
    pub(super) newest: Epoch,
    pub(super) committed: History,
    /// If not, the log has no metadata.version until the node under test writes the bootstrap records.
    others_write_version: bool,
    terms: BTreeMap<Epoch, Term>,
    last_serial: Serial,
    rng: Rng,
}

impl Quorum {
    pub(super) fn new(mut rng: Rng) -> Quorum {
        Quorum {
            is_dynamic: rng.bool(),
            newest: Epoch::ZERO,
            committed: History::default(),
            others_write_version: rng.bool(),
            terms: BTreeMap::new(),
            last_serial: 0,
            rng,
        }
    }

    pub(super) fn new_serial(&mut self) -> Serial {
        self.last_serial += 1;
        self.last_serial
    }

    pub(super) fn leader_of(&self, epoch: Epoch) -> Option<NodeId> {
        self.terms.get(&epoch).map(|term| term.leader)
    }

    /// All leaders but the node under test, oldest first.
    pub(super) fn other_leaders(&self) -> Vec<Leader> {
        let leaders = self.terms.iter().map(|(epoch, term)| Leader { node: term.leader, epoch: *epoch });
        leaders.filter(|leader| leader.node != ME).collect()
    }

    pub(super) fn log_of(&self, epoch: Epoch) -> &History {
        &self.terms[&epoch].log
    }

    pub(super) fn begin_election(&mut self) -> Epoch {
        self.newest = Epoch(self.newest.0 + 1);
        self.newest
    }

    /// The node under test wins the newest epoch. It must have all committed records.
    pub(super) fn elect_me(&mut self) {
        self.begin_term(ME, self.committed.clone());
    }

    /// Another node wins a new epoch. It has the committed records, and some of those that an earlier leader could not commit.
    pub(super) fn elect_another(&mut self) -> Leader {
        let logs = self.terms.values().map(|term| &term.log);
        let complete: Vec<&History> = logs.filter(|log| log.starts_with(&self.committed)).collect();
        let log = match self.rng.choice(complete) {
            Some(log) if self.rng.bool() => log.clone(),
            Some(log) => log.before(Offset(self.rng.i64(self.committed.end().0..=log.end().0))),
            None => self.committed.clone(),
        };
        self.elect_another_with(log)
    }

    /// The log of a voter that has fetched as far as `position`, or else the committed records.
    pub(super) fn log_up_to(&self, position: EpochEnd) -> History {
        let log = self.terms.get(&position.epoch).map(|term| term.log.before(position.end_offset));
        log.filter(|log| log.starts_with(&self.committed)).unwrap_or_else(|| self.committed.clone())
    }

    /// Another node wins a new epoch with this log, which must have all committed records.
    pub(super) fn elect_another_with(&mut self, log: History) -> Leader {
        let leader = Leader { node: NodeId(self.rng.i32(2..=3)), epoch: self.begin_election() };
        self.begin_term(leader.node, log);
        if self.is_dynamic {
            let log = &mut self.term(leader.epoch).log;
            log.extend(&voters_batch(log.end(), leader.epoch).into());
        }
        leader
    }

    /// Another leader appends a batch that fits its log.
    pub(super) fn append(&mut self, epoch: Epoch) {
        let state = self.log_of(epoch).state();
        let mut batch = match (state.has_version, state.is_in_transaction, self.rng.u8(..4)) {
            (false, false, _) if self.others_write_version => vec![records::version(VERSION_LEVEL)],
            (false, true, _) | (true, true, 0) => vec![records::abort()],
            (true, true, 1 | 2) => vec![records::end()],
            (true, false, 0 | 1) => vec![records::begin()],
            _ => Vec::new(),
        };
        batch.push(numbered_record(self.new_serial(), self.rng.usize(..300)));

        let log = &mut self.term(epoch).log;
        log.extend(&data_batch(log.end(), epoch, &batch).into());
    }

    /// The followers of the node under test have got these batches.
    pub(super) fn replicate(&mut self, epoch: Epoch, bytes: &Bytes) {
        self.term(epoch).log.extend(bytes);
    }

    /// The leader of `epoch` commits what its followers have, if it can.
    pub(super) fn commit(&mut self, epoch: Epoch) {
        let position = self.log_of(epoch).position();
        if epoch == self.newest && position.epoch == epoch {
            self.committed = self.log_of(epoch).clone();
            self.term(epoch).high_watermark = position.end_offset;
        }
    }

    /// Another leader writes a snapshot at its high watermark, if it can, and removes the records before it.
    pub(super) fn compact(&mut self, epoch: Epoch) {
        let term = self.term(epoch);
        let covered = term.log.before(term.high_watermark);
        let state = covered.state();

        if state.has_version && !state.is_in_transaction {
            term.snapshot = Some(SnapshotId { end_offset: covered.end(), epoch: covered.position().epoch });
        }
    }

    pub(super) fn snapshot_of(&self, epoch: Epoch) -> Option<SnapshotId> {
        self.terms[&epoch].snapshot
    }

    /// What another leader answers to a fetch, by Kafka's rules.
    pub(super) fn answer(&mut self, epoch: Epoch, asked: EpochEnd) -> FetchAnswer {
        let term = &self.terms[&epoch];
        if let Some(id) = term.snapshot
            && (asked.end_offset < id.end_offset || asked.epoch < id.epoch)
        {
            return FetchAnswer::Snapshot(id);
        }

        let end = term.log.end_of_epoch(asked.epoch);
        if end.epoch != asked.epoch || end.end_offset < asked.end_offset {
            return FetchAnswer::Diverging(end);
        }

        let count = if self.rng.u8(..3) == 0 { 1 } else { self.rng.usize(1..12) };
        let batches = term.log.after(asked.end_offset).iter().take(count);
        let bytes = batches.map(|batch| &batch.bytes[..]).collect::<Vec<_>>().concat();
        FetchAnswer::Records { bytes: bytes.into(), high_watermark: term.high_watermark }
    }

    /// The file of a snapshot, or of the zero checkpoint, with a metadata.version and then these records.
    pub(super) fn snapshot_file(&self, id: SnapshotId, more: &[Vec<u8>]) -> Bytes {
        let head = Head {
            last_contained_log_timestamp: TIME_MS,
            kraft_version: i16::from(self.is_dynamic),
            voters: self.is_dynamic.then(voters),
        };
        let all = [&[records::version(VERSION_LEVEL)], more].concat();

        let mut file = Vec::new();
        let mut encoder = SnapshotEncoder::new(id.epoch, &head, TIME_MS, &mut file);
        file.extend(encoder.append(&all, || TIME_MS).unwrap().unwrap_or_default());
        file.extend(encoder.finish(TIME_MS));
        file.into()
    }

    fn begin_term(&mut self, leader: NodeId, log: History) {
        let term = Term { leader, log, high_watermark: FetchAnswer::NO_HIGH_WATERMARK, snapshot: None };
        self.terms.insert(self.newest, term);
    }

    fn term(&mut self, epoch: Epoch) -> &mut Term {
        self.terms.get_mut(&epoch).expect("an epoch that has a leader")
    }
}

pub(super) fn voter(node: NodeId) -> Voter {
    Voter { id: node.0, ..Voter::default() }
}

pub(super) fn voters() -> VoterSet {
    VoterSet { voters: (1..=3).map(NodeId).map(voter).collect(), ..VoterSet::default() }
}

/// A control batch with kraft.version 1 and the voters.
pub(super) fn voters_batch(base: Offset, epoch: Epoch) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(base.0, epoch.0, TIME_MS));
    let version = KRaftVersion { kraft_version: 1, ..KRaftVersion::default() };
    builder.append_control(&ControlRecord::KRaftVersion(version)).unwrap();
    builder.append_control(&ControlRecord::Voters(voters())).unwrap();
    builder.finish();
    bytes
}
