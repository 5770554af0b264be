//! What the nodes have done, as one observer of all of them sees it, and the invariants.
//!
//! Each function takes one observation. Its error names the invariant that is broken. No node decides anything by the ledger. The ledger
//! takes the records from the writes to the disks, the voters from these records, and counts each majority itself.
//!
//! - `elections`: The epoch in `quorum-state` never falls, and the one in memory is never ahead of it. They are equal at a start and at the
//!   end. No epoch begins without a majority of pre-votes. A node votes once in an epoch, and then no older leader extends its log beyond the
//!   candidate's. An epoch has one leader, which has a majority of the votes and all committed records.
//! - `logs`: A leader only appends, without gaps or empty batches, and a follower writes only what a leader has written. The voters change by
//!   one at a time, after a commit in this epoch that includes the last change.
//! - `commits`: A leader commits only up to a record of its own epoch, and only what is durable on a majority of its voters. It stays so.
//! - `states`: A high watermark never falls while its node runs, and all records below it are committed. Voters and `kraft.version` are those
//!   of the log. The first snapshot is at the start of the log, each has a valid id, and an active leader loads none. After a damaged
//!   snapshot or a full disk, the log may start earlier.
//! - `messages`: A fetch reports only what is durable. Its answer continues the follower's log. No message would stop a Kafka node.
//! - `effects`: An acknowledged append is committed, and in each image at the end. A subscription gives exactly the committed records, with
//!   whole transactions and without aborted ones. A read has all that was committed before it began.
//! - `register`: Each compare-and-set is linearizable, also one that is refused. After an error that says so, nothing has changed.

macro_rules! require {
    ($holds:expr, $($otherwise:tt)+) => {
        let holds: bool = $holds;
        if !holds {
            return Err(format!($($otherwise)+));
        }
    };
}

mod commits;
mod effects;
mod elections;
mod logs;
mod messages;
mod register;
mod states;

pub(super) use effects::Delivery;

use super::records::Voters;
use super::setup::Setup;
use super::view::View;
use effects::Effects;
use kraftlog::{Epoch, EpochEnd, NodeId, Offset, SnapshotId};
use logs::{Record, Term};
use register::Register;
use std::collections::{BTreeMap, BTreeSet};

pub(super) type Checked = Result<(), String>;

pub(super) struct Ledger {
    setup: Setup,
    terms: BTreeMap<Epoch, Term>,
    committed: Vec<Record>,
    /// The voters whose majority has made the last commit.
    committers: Voters,
    /// Nodes have lost their logs, and so perhaps the copies that have made a majority.
    has_lost_logs: bool,
    effects: Effects,
    register: Register,
    /// The nodes that have won the pre-votes for each epoch.
    candidates: BTreeMap<Epoch, BTreeSet<NodeId>>,
    /// The candidate of each voter in each epoch.
    votes: BTreeMap<(NodeId, Epoch), NodeId>,
    /// The voter may give these votes once more.
    forgotten_votes: BTreeSet<(NodeId, Epoch)>,
    nodes: BTreeMap<NodeId, Known>,
    /// What only the ledger can count.
    events: Vec<(&'static str, Offset)>,
}

/// What is known of one node, also while it is stopped.
#[derive(Default)]
struct Known {
    /// The last look at it in this run.
    view: Option<View>,
    durable: Option<EpochEnd>,
    /// The bytes of `quorum-state` at the last look in this run.
    file: Option<Vec<u8>>,
    file_epoch: Epoch,
    /// The newest epoch that it has had in memory.
    epoch: Epoch,
    /// The newest epoch that it has led, or whose leader has served it.
    led: Epoch,
    /// The epoch of its newest vote, and the position of the candidate.
    vote: Option<(Epoch, EpochEnd)>,
    /// Who has granted a pre-vote in its last campaign.
    pre_votes: BTreeSet<NodeId>,
    /// The last epoch in which it has voted for itself, and its position then.
    candidacy: Option<(Epoch, EpochEnd)>,
    /// The epoch of its last activation, and the snapshot that it had loaded then.
    activation: Option<(Epoch, Option<SnapshotId>)>,
    /// The highest high watermark from a leader, and the epoch of that leader.
    told: (Offset, Epoch),
    may_start_early: bool,
    may_lack_snapshot: bool,
    /// In this run.
    may_be_fenced: bool,
    /// Its `quorum-state` was removed.
    has_lost_file: bool,
}

impl Ledger {
    pub(super) fn new(setup: Setup) -> Ledger {
        Ledger {
            setup,
            terms: BTreeMap::new(),
            committed: Vec::new(),
            committers: setup.first_voters(),
            has_lost_logs: false,
            effects: Effects::default(),
            register: Register::default(),
            candidates: BTreeMap::new(),
            votes: BTreeMap::new(),
            forgotten_votes: BTreeSet::new(),
            nodes: setup.ids().map(|id| (id, Known::default())).collect(),
            events: Vec::new(),
        }
    }

    /// A crash may take back an epoch that was still being stored.
    pub(super) fn stopped(&mut self, node: NodeId) {
        let known = self.known(node);
        (known.view, known.file, known.file_epoch) = (None, None, Epoch::ZERO);
        known.may_be_fenced = false;
    }

    /// The stopped node starts as after its format.
    pub(super) fn loses_log(&mut self, node: NodeId) {
        self.forgets_votes(node);
        *self.known(node) = Known::default();
        self.has_lost_logs = true;
    }

    pub(super) fn take_events(&mut self) -> Vec<(&'static str, Offset)> {
        std::mem::take(&mut self.events)
    }

    fn known(&mut self, node: NodeId) -> &mut Known {
        self.nodes.get_mut(&node).expect("the node is one of the setup")
    }
}

/// The number of records below an offset.
fn index(offset: Offset) -> usize {
    usize::try_from(offset.0).unwrap_or(0)
}
