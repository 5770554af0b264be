//! Starts the program on the disk of a case, and checks what its clients see.

use super::files::Files;
use super::history::{History, Running};
use super::moments::Promised;
use super::records::{Record, names_in};
use super::setup::Program;
use super::stores::{self, Stored};
use super::voters::{self, PATIENCE, Voters, has_record};
use kraftlog::{NodeId, Offset};
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

/// For this long, two of three voters may run without the third. It is enough for several elections.
const WITHOUT_THIRD_VOTER: Duration = Duration::from_secs(8);

/// How a case holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Complete,
    Refused,
    RefusedLater,
    Exempt,
}

/// How a case does not hold.
pub(super) enum Broken {
    /// `record` is an index of the acknowledged records.
    Lost {
        record: usize,
        by: NodeId,
    },
    Other(String),
}

struct Restart<'a> {
    history: &'a History,
    promised: Promised,
    machine: Machine,
    /// The disk before the start.
    before: SimDisk,
    /// Only this node may refuse.
    damaged: Option<NodeId>,
}

pub(super) fn after_fault(
    history: &History,
    disk: SimDisk,
    node: NodeId,
    rng: &mut fastrand::Rng,
) -> Result<Outcome, Broken> {
    Restart::new(history, disk, history.promised, Some(node), rng).check(rng)
}

pub(super) fn after_power_cut(
    history: &History,
    disk: SimDisk,
    promised: Promised,
    rng: &mut fastrand::Rng,
) -> Result<Outcome, Broken> {
    Restart::new(history, disk, promised, None, rng).check(rng)
}

impl<'a> Restart<'a> {
    fn new(
        history: &'a History,
        disk: SimDisk,
        promised: Promised,
        damaged: Option<NodeId>,
        rng: &mut fastrand::Rng,
    ) -> Restart<'a> {
        let before = disk.fork(0);
        let machine = Machine::with_disk(disk, Latency::None, rng.u64(..));
        Restart { history, promised, machine, before, damaged }
    }

    fn check(&self, rng: &mut fastrand::Rng) -> Result<Outcome, Broken> {
        if self.history.setup.program.is_store() { self.check_store() } else { self.check_voters(rng) }
    }

    fn check_store(&self) -> Result<Outcome, Broken> {
        let program = match Stored::open(&self.machine, self.history.setup) {
            Ok(program) => program,
            Err(error) => return self.check_refusal(stores::NODE, &error),
        };
        let (vote, promised) = (program.last_vote()?, self.promised.vote);
        if vote < promised {
            return Err(format!("the store has vote {vote}, but vote {promised} was acknowledged").into());
        }

        let found = match program.replay() {
            Ok(found) => found,
            Err(error) => return self.check_later_refusal(stores::NODE, &error, program.start()),
        };

        for (index, record) in self.demanded() {
            let expected = self.history.ends[index];
            match found.get(&record.0) {
                None => return Err(Broken::Lost { record: index, by: stores::NODE }),
                Some(Some(end)) if *end != expected => {
                    return Err(
                        format!("{} ends at offset {end}, and not at {expected}", record.name()).into()
                    );
                }
                Some(_) => {}
            }
        }

        // Also if the program has freed all records, no offset may be used twice.
        let mut end = Offset::ZERO;
        program.append(&[last_record()], &mut |appended| end = appended)?;
        match self.history.ends[..self.promised.acknowledged].iter().position(|earlier| *earlier >= end) {
            Some(record) => Err(Broken::Lost { record, by: stores::NODE }),
            None => Ok(Outcome::Complete),
        }
    }

    fn check_voters(&self, rng: &mut fastrand::Rng) -> Result<Outcome, Broken> {
        let voters = Voters::new(&self.machine, self.history.setup);
        let mut outcome = Outcome::Complete;

        // The damaged node is first, so that only its own start can have changed its files.
        let mut nodes = self.history.setup.nodes();
        rng.shuffle(&mut nodes);
        nodes.sort_by_key(|node| Some(*node) != self.damaged);

        for (running, node) in nodes.iter().enumerate() {
            // The lagging voter may be one of the two. The other one then has the only copy of some records.
            if running == 2 && outcome == Outcome::Complete && rng.bool() {
                voters.wait_for(WITHOUT_THIRD_VOTER, || self.commit(&voters)).transpose()?;
            }
            if let Err(error) = voters.start(*node) {
                outcome = self.check_refusal(*node, &error)?;
            }
        }

        if outcome == Outcome::Refused {
            nodes.remove(0);
        }
        if nodes.is_empty() {
            return Ok(outcome);
        }

        let has_stopped = || nodes.iter().all(|node| voters.error(*node).is_some());
        let committed =
            voters.wait_for(PATIENCE, || self.commit(&voters).map(Some).or(has_stopped().then_some(None)));
        let end = committed.flatten().transpose()?;
        if end.is_none() && self.history.setup.program == Program::ThreeVoters {
            return Err(format!("nothing is committed: {}", voters.troubles()).into());
        }

        for node in nodes.iter().rev() {
            if self.check_catch_up(&voters, *node, end)? == Outcome::RefusedLater {
                outcome = Outcome::RefusedLater;
            }
        }
        Ok(outcome)
    }

    /// If a node leads, it must have each record. Returns the end of one more commit, or `None` if there is none yet.
    fn commit(&self, voters: &Voters<'_>) -> Option<Result<Offset, Broken>> {
        let (member, leadership) = voters.leader()?;

        let image = voters.run(leadership.read()).ok()?;
        if let Some((record, _)) = self.demanded().find(|(_, record)| !has_record(&image, record)) {
            return Some(Err(Broken::Lost { record, by: member.id() }));
        }

        voters.run(async { voters::append(&leadership, &last_record())?.committed().await }).ok().map(Ok)
    }

    /// The node gets the last commit, which ends at `end`, and has each record. Or it says why it does not.
    fn check_catch_up(
        &self,
        voters: &Voters<'_>,
        node: NodeId,
        end: Option<Offset>,
    ) -> Result<Outcome, Broken> {
        let image = || {
            let image = voters.member(node)?.loader().image();
            (image.provenance().end_offset >= end?.0).then_some(image)
        };
        voters.wait_for(PATIENCE, || (image().is_some() || voters.error(node).is_some()).then_some(()));

        if let Some(image) = image() {
            return match self.demanded().find(|(_, record)| !has_record(&image, record)) {
                Some((record, _)) => Err(Broken::Lost { record, by: node }),
                None => Ok(Outcome::Complete),
            };
        }

        let has_obstacle = voters.member(node).is_some_and(|member| member.obstacle().is_some());
        if voters.error(node).is_none() && !has_obstacle {
            return Err(format!("node {node} stays behind without an obstacle: {}", voters.troubles()).into());
        }
        self.check_later_refusal(node, &voters.troubles(), Offset::ZERO)
    }

    fn check_refusal(&self, node: NodeId, error: &str) -> Result<Outcome, Broken> {
        if self.damaged != Some(node) {
            return Err(format!("the sound node {node} refuses: {error}").into());
        }

        self.machine.run_until_idle();
        let (before, after) = (Files::of(&self.before, node), Files::of(self.machine.disk(), node));
        if before != after {
            return Err(format!(
                "node {node} refuses, but changes {:?}: {error}",
                before.differences(&after)
            )
            .into());
        }
        Ok(Outcome::Refused)
    }

    /// A store has purged the records below `start`. The kill may have come before their files were deleted.
    fn check_later_refusal(&self, node: NodeId, error: &str, start: Offset) -> Result<Outcome, Broken> {
        if self.damaged != Some(node) {
            return Err(format!("the sound node {node} stops or stays behind: {error}").into());
        }

        let files = [&self.before, self.machine.disk()].map(|disk| Files::of(disk, node));
        let [before, after] = files
            .each_ref()
            .map(|files| BTreeSet::from_iter(files.0.values().flat_map(|bytes| names_in(bytes))));

        let kept = self.demanded().filter(|(index, _)| self.history.ends[*index] > start);
        let mut names = kept.map(|(_, record)| record.name());
        match names.find(|name| before.contains(name.as_bytes()) && !after.contains(name.as_bytes())) {
            Some(name) => Err(format!("node {node} removes {name}, and then refuses: {error}").into()),
            None => Ok(Outcome::RefusedLater),
        }
    }

    /// The records that must exist, with their indexes.
    fn demanded(&self) -> impl Iterator<Item = (usize, &Record)> {
        self.history.records[..self.promised.acknowledged].iter().enumerate().skip(self.promised.freed)
    }
}

/// The append that shows that the program goes on.
fn last_record() -> Record {
    Record(b"the last record".to_vec())
}

impl Outcome {
    pub(super) fn name(self) -> &'static str {
        match self {
            Outcome::Complete => "each record is there",
            Outcome::Refused => "the node refuses to start, and changes no file",
            Outcome::RefusedLater => "the node starts, then refuses, and keeps its records",
            Outcome::Exempt => "exempt, because a power cut leaves the same files",
        }
    }
}

impl From<String> for Broken {
    fn from(what: String) -> Broken {
        Broken::Other(what)
    }
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Broken::Lost { record, by } => {
                write!(f, "node {by} goes on without acknowledged record {record}")
            }
            Broken::Other(what) => f.write_str(what),
        }
    }
}
