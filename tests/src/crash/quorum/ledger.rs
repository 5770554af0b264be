//! What the three nodes have done, as one observer of all of them sees it, and the invariants of Raft.
//!
//! Each function takes one observation. Its error names the invariant that is broken. No node decides anything by the ledger.

use super::records::{self, Value};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, MetadataLog, NodeId, Offset};
use kraftlog_codecs::batch::Batches;
use std::collections::BTreeMap;

pub(super) type Checked = Result<(), String>;
type Record = (Epoch, Value);

macro_rules! require {
    ($holds:expr, $($otherwise:tt)+) => {
        let holds: bool = $holds;
        if !holds {
            return Err(format!($($otherwise)+));
        }
    };
}

#[derive(Default)]
pub(super) struct Ledger {
    /// The log of each leader, from offset 0. Every log is a prefix of one of them.
    logs: BTreeMap<Epoch, Vec<Record>>,
    committed: Vec<Record>,
    /// The last high watermark of each leader.
    commits: BTreeMap<Epoch, Offset>,
    /// The candidate of each voter in each epoch.
    votes: BTreeMap<(NodeId, Epoch), NodeId>,
    nodes: BTreeMap<NodeId, Known>,
}

/// What is known of one node, also while it is stopped.
#[derive(Default)]
struct Known {
    position: Option<EpochEnd>,
    /// The newest epoch that it has recorded.
    recorded: Epoch,
    /// The newest epoch whose leader it knows.
    led: Epoch,
    /// The epoch of its newest vote, and the position of the candidate.
    vote: Option<(Epoch, EpochEnd)>,
    /// The last high watermark from a leader, and the epoch of that leader.
    told: (Offset, Epoch),
}

impl Ledger {
    pub(super) fn committed_end(&self) -> usize {
        self.committed.len()
    }

    /// A node votes once in an epoch.
    pub(super) fn voted(
        &mut self,
        node: NodeId,
        epoch: Epoch,
        candidate: NodeId,
        position: EpochEnd,
    ) -> Checked {
        self.recorded(node, epoch);
        let known = self.known(node);
        if known.vote.is_none_or(|(newest, _)| newest < epoch) {
            known.vote = Some((epoch, position));
        }
        let first = *self.votes.entry((node, epoch)).or_insert(candidate);
        require!(first == candidate, "it has voted for {first} and for {candidate} in epoch {epoch}");
        Ok(())
    }

    pub(super) fn recorded(&mut self, node: NodeId, epoch: Epoch) {
        let known = self.known(node);
        known.recorded = known.recorded.max(epoch);
    }

    pub(super) fn knows_leader(&mut self, node: NodeId, epoch: Epoch) {
        let known = self.known(node);
        known.led = known.led.max(epoch);
    }

    /// A restart takes no epoch back.
    pub(super) fn opened(&mut self, node: NodeId, epoch: Epoch) -> Checked {
        let recorded = self.known(node).recorded;
        require!(epoch >= recorded, "it has recorded epoch {recorded}, but starts in epoch {epoch}");
        Ok(())
    }

    /// An epoch has one leader, which has all that earlier leaders have committed.
    pub(super) fn elected(&mut self, node: NodeId, epoch: Epoch, position: EpochEnd) -> Checked {
        self.knows_leader(node, epoch);
        let log = self.log_at(position)?.to_vec();
        let end = self.commits.range(..epoch).map(|(_, end)| *end).max().unwrap_or_default();
        require!(
            log.starts_with(&self.committed[..index(end)]),
            "the leader of epoch {epoch} lacks committed records below {end}"
        );
        require!(self.logs.insert(epoch, log).is_none(), "epoch {epoch} has two leaders");
        Ok(())
    }

    /// A leader only appends.
    pub(super) fn appended(&mut self, epoch: Epoch, first: Offset, values: &[Value]) -> Checked {
        let log = self.logs.entry(epoch).or_default();
        require!(
            index(first) == log.len(),
            "the leader of epoch {epoch} appends at {first}, not at {}",
            log.len()
        );
        log.extend(values.iter().map(|value| (epoch, *value)));
        Ok(())
    }

    /// All leaders commit the same records.
    pub(super) fn commit(&mut self, epoch: Epoch, end: Offset) -> Checked {
        let log = self.log_at(EpochEnd { epoch, end_offset: end })?;
        if !self.committed.starts_with(log) {
            require!(
                log.starts_with(&self.committed),
                "epoch {epoch} commits other records below {end} than another epoch"
            );
            self.committed = log.to_vec();
        }
        self.commits.insert(epoch, end);
        Ok(())
    }

    /// The records of an answer continue the follower's log, and those below its high watermark are committed.
    pub(super) fn answered(&self, asked: EpochEnd, answer: &FetchAnswer) -> Checked {
        let FetchAnswer::Records { bytes, high_watermark } = answer else { return Ok(()) };
        let mut log = self.log_at(asked)?.to_vec();
        for (_, batch) in Batches::new(bytes) {
            let batch = batch.map_err(|error| format!("the answer to {asked:?} is damaged: {error}"))?;
            let (epoch, end_offset) =
                (Epoch(batch.header().leader_epoch), Offset(batch.header().next_offset()));
            log.extend(records::decode(&batch).into_iter().map(|value| (epoch, value)));
            require!(
                log == self.log_at(EpochEnd { epoch, end_offset })?,
                "the answer to {asked:?} does not continue that log"
            );
        }
        log.truncate(index(*high_watermark));
        require!(
            self.committed.starts_with(&log),
            "the answer to {asked:?} commits records below {high_watermark} that the quorum has not committed"
        );
        Ok(())
    }

    /// No leader tells a follower a lower high watermark than it was told before. A Kafka follower would stop.
    pub(super) fn told(&mut self, node: NodeId, epoch: Epoch, high_watermark: Offset) -> Checked {
        if high_watermark != FetchAnswer::NO_HIGH_WATERMARK {
            let (before, by) = std::mem::replace(&mut self.known(node).told, (high_watermark, epoch));
            require!(
                high_watermark >= before,
                "it was told the high watermark {before} in epoch {by}, and {high_watermark} in epoch {epoch}"
            );
        }
        Ok(())
    }

    /// Every state machine gets the committed records, each once and in order.
    pub(super) fn replayed(&self, end: Offset, state: &[u64]) -> Checked {
        require!(index(end) <= self.committed.len(), "a replay has reached {end}, which is not committed");
        let values = self.committed[..index(end)].iter().map(|(_, value)| *value);
        let data = values.filter(|value| matches!(value, Value::Data(_)));
        require!(
            data.eq(state.iter().copied().map(Value::Data)),
            "a replay up to {end} has other records than the committed ones"
        );
        Ok(())
    }

    /// What holds for an open log at every moment.
    pub(super) fn look(&mut self, node: NodeId, log: &MetadataLog) -> Checked {
        let (position, ends) = (log.position(), log.ends());
        require!(!ends.is_fenced, "its log is fenced, although no sync has failed");
        let known = self.known(node);
        known.position = Some(position);
        if let Some((epoch, candidate)) = known.vote.filter(|(epoch, _)| *epoch > known.led) {
            require!(
                (position.epoch, position.end_offset) <= (candidate.epoch, candidate.end_offset),
                "it has voted in epoch {epoch} for {candidate:?}, but has {position:?} from an older leader"
            );
        }
        let records = self.log_at(position)?;
        require!(
            self.committed.starts_with(&records[..index(ends.high_watermark)]),
            "it has records below its high watermark {} that the quorum has not committed",
            ends.high_watermark
        );
        let port = records.iter().rev().find_map(|(_, value)| match value {
            Value::Voters(port) => Some(*port),
            _ => None,
        });
        let expected = (port.or(Some(0)), i16::from(port.is_some()));
        let found = (log.voters().as_ref().map(records::port), log.kraft_version());
        require!(
            found == expected,
            "port of the voters and kraft.version are {found:?}, but its records have {expected:?}"
        );
        Ok(())
    }

    /// A majority has all committed records.
    pub(super) fn check_majority(&self) -> Checked {
        let logs = self.nodes.values().filter_map(|known| self.log_at(known.position?).ok());
        let copies = logs.filter(|log| log.starts_with(&self.committed)).count();
        let end = self.committed.len();
        require!(
            copies >= 2 || end == 0,
            "only {copies} of three logs have the committed records below {end}"
        );
        Ok(())
    }

    fn known(&mut self, node: NodeId) -> &mut Known {
        self.nodes.entry(node).or_default()
    }

    /// Logs with the same position have the same records.
    fn log_at(&self, position: EpochEnd) -> Result<&[Record], String> {
        let log = self.logs.get(&position.epoch).map_or(&[][..], Vec::as_slice);
        log.get(..index(position.end_offset)).ok_or_else(|| format!("no leader had a log with {position:?}"))
    }
}

/// The number of records below an offset.
pub(super) fn index(offset: Offset) -> usize {
    usize::try_from(offset.0).unwrap_or(0)
}
