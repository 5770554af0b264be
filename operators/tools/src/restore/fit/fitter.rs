//! A fit while it is made. `topic`, `partition`, `directories`, and `transactions` add to it.

use super::brokers::Surveyed;
use super::disks::Found;
use super::doubt::Doubt;
use super::guard::Guard;
use super::input::FitInput;
use super::later_settings::TwoStates;
use super::placement::Spare;
use super::records::Records;
use super::report::FitReport;
use super::tasks::BrokerTask;
use crate::offline::{CoordinatedProducer, CoordinatedTransaction, ReplicaTransactions, SurveyedDir};
use std::collections::{BTreeMap, BTreeSet, HashMap};

pub(super) struct Fitter<'a> {
    pub(super) input: &'a FitInput<'a>,
    pub(super) surveyed: &'a Surveyed<'a>,
    pub(super) spare: Spare<'a>,
    pub(super) records: Records,
    pub(super) tasks: BTreeMap<i32, Vec<BrokerTask>>,
    pub(super) report: FitReport,
    pub(super) doubts: Vec<Doubt>,
    /// The number of partitions so far that neither the copy nor a disk has.
    pub(super) gaps: i64,
    /// One for each later state.
    pub(super) states: Vec<TwoStates<'a>>,
    pub(super) guard: &'a Guard,
    /// True if a broker can come in without its join, and another one would follow it.
    pub(super) lacks_guard: bool,
    pub(super) transactions: Transactions<'a>,
    /// By broker: the revived leaders whose survey does not list open transactions.
    pub(super) unseen_leaders: BTreeMap<i32, BTreeSet<String>>,
}

/// What the leaders of all partitions say about transactions.
#[derive(Default)]
pub(super) struct Transactions<'a> {
    pub(super) leaders: Vec<OpenLeader<'a>>,
    pub(super) by_producer: HashMap<i64, Vec<&'a CoordinatedTransaction>>,
    pub(super) producers: HashMap<i64, &'a CoordinatedProducer>,
}

/// A leader with open transactions.
pub(super) struct OpenLeader<'a> {
    pub(super) partition: String,
    pub(super) found: Found<'a>,
    pub(super) past: TopicPast,
    /// True if it is known to have all that was committed before the deletion of its topic.
    pub(super) was_in_sync: bool,
    /// True if it may lack markers that a coordinator has written.
    pub(super) may_lack_markers: bool,
}

/// What has happened to a topic.
#[derive(Clone, Copy)]
pub(super) struct TopicPast {
    /// True if it returns after its deletion.
    pub(super) is_undeleted: bool,
    /// True if another topic has had its name. A coordinator knows only names.
    pub(super) has_namesake: bool,
}

impl<'a> Transactions<'a> {
    /// `recorded` is of the leader of a partition of `__transaction_state`.
    pub(super) fn add_coordinator(&mut self, recorded: &'a ReplicaTransactions) {
        for one in &recorded.coordinated {
            self.by_producer.entry(one.producer_id).or_default().push(one);
        }
        self.producers.extend(recorded.producers.iter().map(|one| (one.producer_id, one)));
    }
}

impl Fitter<'_> {
    /// The log directory in which a replica is.
    pub(super) fn directory(&self, found: &Found<'_>) -> &SurveyedDir {
        &self.surveyed[&found.broker].directories[found.directory as usize]
    }
}
