//! The fit of a cluster.
//!
//! `fit_with` has the phases in their order. A doubt about the brokers or about the comparison of replicas ends the fit at once. The
//! doubts about topics are collected, so that the operator can decide them together.
//!
//! Invariant: a directory has at most one task.

use super::brokers::{self, Surveyed};
use super::cautions;
use super::comparison;
use super::directories::Unused;
use super::disks::{OnDisks, all_logs, by_topic};
use super::doubt::{Doubt, FitError};
use super::fitter::{Fitter, Transactions};
use super::guard::{self, Guard};
use super::guard_ids::NewDirectoryId;
use super::identity::{self, Candidate};
use super::input::FitInput;
use super::later_settings::TwoStates;
use super::placement::Spare;
use super::records::Records;
use super::report::FitReport;
use super::tasks::BrokerTask;
use crate::offline::Survey;
use crate::plan_id::PlanId;
use crate::restore::distance::{epoch_above, fitted_producer_id};
use kraftlog_codecs::names::TRANSACTION_STATE_TOPIC;
use kraftlog_codecs::uuid::Uuid;
use std::collections::{BTreeMap, BTreeSet};

/// The records that make an image fit the disks, and what the brokers must do.
#[derive(Debug, Clone)]
pub struct Fit {
    records: Records,
    tasks: BTreeMap<i32, Vec<BrokerTask>>,
    report: FitReport,
    next_producer_id: i64,
    guard: Guard,
    unseen_leaders: BTreeMap<i32, BTreeSet<String>>,
}

impl Fit {
    /// The encoded records, to be appended after the image. They are in no transaction.
    pub fn records(&self) -> impl Iterator<Item = &[u8]> {
        self.records.iter()
    }

    /// What a broker must do before its start. Without this, Kafka may remove records.
    pub fn tasks(&self, broker: i32) -> &[BrokerTask] {
        self.tasks.get(&broker).map_or(&[], Vec::as_slice)
    }

    /// What returns, and what does not.
    pub fn report(&self) -> &FitReport {
        &self.report
    }

    /// A producer id far above all in the image and the surveys. The caller writes it in a record of its own.
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }

    pub(crate) fn has_guard(&self) -> bool {
        self.guard.is_needed()
    }

    pub(crate) fn new_directory_ids(&self) -> &[NewDirectoryId] {
        &self.guard.new_ids
    }

    pub(crate) fn unseen_leaders(&self, broker: i32) -> BTreeSet<String> {
        self.unseen_leaders.get(&broker).cloned().unwrap_or_default()
    }

    /// It leaves out the random numbers.
    pub(crate) fn id(&self) -> PlanId {
        PlanId::of(&(FitReport { leader_epoch: 0, ..self.report.clone() }, &self.tasks))
    }
}

/// Gives each partition the replica with all committed records as its leader, adopts what only the disks have, and suspends the settings that
/// delete records. The same input gives the same result.
///
/// ```
/// use kraftlog_core::image::Image;
/// use kraftlog_tools::offline::Survey;
/// use kraftlog_tools::restore::{FitInput, fit};
///
/// fn show(image: &Image, surveys: &[Survey]) {
///     match fit(&FitInput::new(image, surveys)) {
///         Ok(fit) => println!("{} topics, {} new records", fit.report().topics.len(), fit.records().count()),
///         Err(refusal) => refusal.doubts.iter().for_each(|doubt| println!("{doubt}")),
///     }
/// }
/// ```
///
/// # Errors
/// [`FitError`], if the disks leave a doubt that [`FitInput::choices`] does not decide.
pub fn fit(input: &FitInput<'_>) -> Result<Fit, FitError> {
    // The records of the partitions depend on the guard, and the guard on the tasks.
    let unguarded =
        fit_with(input, Guard::default()).map_err(|refusal| with_next_questions(input, refusal))?;
    let guard = Guard::of(input, &unguarded.tasks);
    if !guard.is_needed() {
        return Ok(unguarded);
    }

    drop(unguarded);
    fit_with(input, guard)
}

/// Of several topics with one name, an operator mostly wants the one that is set aside. Adds the transactions for which that choice would ask.
fn with_next_questions(input: &FitInput<'_>, mut refusal: FitError) -> FitError {
    let mut assumed = input.clone();
    for doubt in &refusal.doubts {
        if let Doubt::TwoTopics { sides, .. } = doubt
            && let [set_aside] = sides.iter().filter(|side| !side.is_in_use).collect::<Vec<_>>()[..]
        {
            assumed.choices.topics.insert(set_aside.id);
        }
    }
    if assumed.choices == input.choices {
        return refusal;
    }

    let is_transaction = |doubt: &Doubt| matches!(doubt, Doubt::OpenTransaction { .. });
    let next = fit_with(&assumed, Guard::default()).err().map(|next| next.doubts).unwrap_or_default();
    refusal.doubts.retain(|doubt| !is_transaction(doubt));
    refusal.doubts.extend(next.into_iter().filter(is_transaction));
    refusal
}

fn fit_with(input: &FitInput<'_>, guard: Guard) -> Result<Fit, FitError> {
    let image = input.image;
    let version = image.metadata_version().filter(|_| image.is_understood()).ok_or(Doubt::UnknownState)?;

    let (surveyed, partitions_at_risk) = brokers::check(input)?;
    let (leader_epoch, next_producer_id) =
        leader_epoch(input).zip(next_producer_id(input)).ok_or(Doubt::NoNumbersLeft)?;

    let report =
        FitReport { leader_epoch, partitions_at_risk, ..report_of_brokers(input, &surveyed, &guard) };
    let mut fitter = new_fitter(input, &surveyed, &guard, Records::new(version), report);
    let mut disks = by_topic(input.surveys);

    change_registrations(&mut fitter);
    leave_out_replicas_without_topic_id(&mut fitter, &mut disks);
    require_comparison(&mut fitter, &disks)?;
    add_topics(&mut fitter, disks);
    if !fitter.doubts.iter().any(|doubt| doubt.topic() == Some(TRANSACTION_STATE_TOPIC)) {
        fitter.end_transactions();
    }

    let Fitter { records, tasks, mut report, doubts, unseen_leaders, .. } = fitter;
    if !doubts.is_empty() {
        return Err(FitError { doubts });
    }

    check_tasks(&tasks);
    cautions::add(input, &mut report);
    Ok(Fit { records, tasks, report, next_producer_id, guard, unseen_leaders })
}

/// A report that has only its lists of brokers.
fn report_of_brokers(input: &FitInput<'_>, surveyed: &Surveyed<'_>, guard: &Guard) -> FitReport {
    let with_moved_replicas =
        surveyed.values().filter(|survey| survey.directories.iter().any(|dir| dir.moved_replicas > 0));
    let guarded: BTreeSet<i32> = guard.new_ids.iter().map(|one| one.broker).collect();

    FitReport {
        brokers: surveyed.keys().copied().collect(),
        lost_brokers: input.choices.lost_brokers.iter().copied().collect(),
        brokers_with_moved_replicas: with_moved_replicas.map(|survey| survey.node_id).collect(),
        guarded_brokers: guarded.into_iter().collect(),
        ..FitReport::default()
    }
}

fn new_fitter<'a>(
    input: &'a FitInput<'a>,
    surveyed: &'a Surveyed<'a>,
    guard: &'a Guard,
    records: Records,
    report: FitReport,
) -> Fitter<'a> {
    let image = input.image;
    let load = |(id, survey): (&i32, &&Survey)| {
        let rack = image.brokers().get(id).and_then(|broker| broker.rack.as_deref());
        (*id, (survey.replicas().count(), rack))
    };

    Fitter {
        input,
        surveyed,
        spare: Spare { brokers: surveyed.iter().map(load).collect() },
        records,
        tasks: BTreeMap::new(),
        report,
        doubts: Vec::new(),
        gaps: 0,
        states: input.later_states().map(|later| TwoStates::new(image, later)).collect(),
        guard,
        lacks_guard: input.guard.is_some() && !guard::is_possible(input) && surveyed.len() > 1,
        unseen_leaders: BTreeMap::new(),
        transactions: Transactions::default(),
    }
}

/// Unregisters the brokers that are lost or that the guard replaces, and registers the guard.
fn change_registrations(fitter: &mut Fitter<'_>) {
    let Fitter { input, guard, records, .. } = fitter;

    // The registration of a lost broker would block upgrades.
    for broker in input.image.brokers().values() {
        if input.choices.lost_brokers.contains(&broker.id) || guard.replaces(broker) {
            records.unregister(broker);
        }
    }
    guard.register(input.image, records);
}

fn leave_out_replicas_without_topic_id<'a>(fitter: &mut Fitter<'a>, disks: &mut BTreeMap<Uuid, OnDisks<'a>>) {
    for found in disks.remove(&Uuid::ZERO).unwrap_or_default().replicas {
        fitter.leave_out(&found, Unused::Records(found.log.records()));
    }
}

/// If the replicas must be compared by all their batches, it refuses surveys that lack the sums for that.
fn require_comparison(fitter: &mut Fitter<'_>, disks: &BTreeMap<Uuid, OnDisks<'_>>) -> Result<(), FitError> {
    if !comparison::is_needed(fitter.input) {
        return Ok(());
    }

    let brokers = comparison::brokers_without_sums(disks.values());
    if !brokers.is_empty() {
        return Err(Doubt::NotCompared { brokers }.into());
    }

    fitter.report.is_compared = true;
    Ok(())
}

/// Fits the topics of the image and of the disks, name by name.
fn add_topics<'a>(fitter: &mut Fitter<'a>, disks: BTreeMap<Uuid, OnDisks<'a>>) {
    let input = fitter.input;
    let names = identity::by_name(input, disks);
    fitter.doubts.extend(unknown_choices(input, &names));

    let namesakes = names_of_several_topics(input, &names);
    for (name, all) in names {
        if let Err(doubt) = add_name(fitter, name, &all, namesakes.contains(name)) {
            fitter.doubts.push(doubt);
        }
    }
}

fn names_of_several_topics<'a>(
    input: &FitInput<'a>,
    names: &BTreeMap<&'a str, Vec<Candidate<'a>>>,
) -> BTreeSet<&'a str> {
    let deleted = input.before_deletion.iter().map(|(id, topic)| (topic.name.as_str(), *id));
    let later =
        input.later_states().flat_map(|later| later.topics().iter()).map(|topic| (topic.name(), topic.id()));

    let in_logs = deleted.chain(later).filter_map(|(name, id)| {
        let (name, all) = names.get_key_value(name)?;
        all.iter().any(|one| one.id != id).then_some(*name)
    });
    in_logs.chain(names.iter().filter(|(_, all)| all.len() > 1).map(|(name, _)| *name)).collect()
}

fn check_tasks(tasks: &BTreeMap<i32, Vec<BrokerTask>>) {
    for (broker, tasks) in tasks {
        let directories: BTreeSet<_> = tasks.iter().map(|task| (task.directory, &task.name)).collect();
        assert_eq!(directories.len(), tasks.len(), "a directory of broker {broker} has two tasks");
    }
}

/// Gives the name to one of the topics, and leaves the others out.
fn add_name<'a>(
    fitter: &mut Fitter<'a>,
    name: &str,
    all: &[Candidate<'a>],
    has_namesake: bool,
) -> Result<(), Doubt> {
    let chosen = identity::choose(fitter.input, fitter.surveyed, name, all)?;
    for other in all.iter().filter(|other| chosen.is_none_or(|chosen| chosen.id != other.id)) {
        if other.known.is_some() {
            fitter.records.remove_topic(fitter.input.image, name, other.id);
        }
        other.disks.replicas.iter().for_each(|found| fitter.leave_out(found, Unused::Topic));
    }
    let Some(chosen) = chosen else {
        let FitReport { left_out_topics, deleted_topics, .. } = &mut fitter.report;
        let list =
            if fitter.input.choices.left_out.contains(name) { left_out_topics } else { deleted_topics };
        list.push(name.to_owned());
        return Ok(());
    };
    fitter.report.replaced_topics.extend((all.len() > 1).then(|| name.to_owned()));
    fitter.add_topic(name, chosen, has_namesake)
}

fn unknown_choices(input: &FitInput<'_>, names: &BTreeMap<&str, Vec<Candidate<'_>>>) -> Vec<Doubt> {
    let by_name = input
        .choices
        .undelete
        .union(&input.choices.left_out)
        .filter(|name| !names.contains_key(name.as_str()))
        .cloned();
    let by_id =
        input.choices.topics.iter().filter(|id| names.values().flatten().all(|topic| topic.id != **id));
    let doubt = |topic: String| {
        let is_deleted = input.before_deletion.values().any(|deleted| deleted.name == topic);
        if is_deleted && input.choices.undelete.contains(&topic) {
            Doubt::DeletedWithoutReplicas { topic }
        } else {
            Doubt::UnknownTopic { topic }
        }
    };
    by_name.chain(by_id.map(Uuid::to_string)).map(doubt).collect()
}

/// One epoch for all partitions: the leader epoch of its partition also fences a coordinator. Clients can know higher ones than any disk.
fn leader_epoch(input: &FitInput<'_>) -> Option<i32> {
    let partitions = input.image.topics().iter().flat_map(|topic| topic.partitions());
    let of_image = partitions.map(|one| one.leader_epoch.max(one.partition_epoch));
    let of_disks =
        all_logs(input.surveys).filter_map(|log| log.coordinator_epoch_max().max(log.newest_epoch()));

    let known = of_image.chain(of_disks.map(|epoch| epoch.0)).fold(0, i32::max);
    epoch_above(known, input.random)
}

fn next_producer_id(input: &FitInput<'_>) -> Option<i64> {
    let of_disks = all_logs(input.surveys).filter_map(|log| log.producer_id_max());
    let known = of_disks.chain(input.image.next_producer_id()).fold(0, i64::max);
    fitted_producer_id(known, input.random)
}
