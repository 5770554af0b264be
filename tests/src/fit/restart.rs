//! The brokers do their tasks, start on the fitted metadata, and follow the leaders. What must hold for the records then.

use super::broker::directory_id;
use super::case::Case;
use super::judge::{Verdict, ensure};
use super::ledger::Fate;
use super::log::{Entry, Key, Log, Record};
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_image::Partition;
use kraftlog_tools::restore::ReplicaAction;
use std::collections::{BTreeMap, BTreeSet};

/// A follower needs one request for each epoch that it cuts, and a few more.
const FETCHES_MAX: usize = 40;

/// What Kafka had done before the loss, and no fit can take back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Limit {
    /// It had lost an acknowledged record, and acknowledged others in its place. The plan names the replica, and the join keeps the record.
    Replaced,
    /// After it had lost records, its leader wrote below the log start to which retention had moved another replica. That one has followed
    /// without these records, and leads now. The plan names the replica that has them, and the join keeps them.
    BeforeLogStart,
    /// A replica that copied a compacted log has an epoch from a later offset on. So Kafka does not find a tail that another replica should
    /// cut, with or without a restore. None of these records is owed.
    HiddenTail,
}

/// A directory with its broker.
type Placed<'a> = (i32, &'a Log);

/// A directory that a broker uses after its tasks.
struct Used<'a> {
    /// As it was surveyed.
    placed: Placed<'a>,
    log: Log,
}

pub(super) fn check(case: &Case, limits: &mut BTreeSet<Limit>) -> Verdict {
    let mut used = do_tasks(case)?;
    let mut leaders = BTreeMap::new();
    for (key, all) in &mut used {
        let partition =
            partition(case, *key).ok_or_else(|| format!("a directory has no partition: {key:?}"))?;
        let at = all.iter().position(|one| partition.isr.iter().any(|id| id == one.placed.0));
        let mut leader = all.swap_remove(at.ok_or_else(|| format!("the leader has no directory: {key:?}"))?);
        leader.log.assign(Entry { epoch: partition.leader_epoch, offset: leader.log.end });
        leaders.insert(*key, leader);
    }
    for (id, log) in case.history.cluster.logs() {
        let leader = leaders.get(&log.key).map(|leader| leader.placed);
        for record in
            log.records.iter().filter(|record| !leader.is_some_and(|(_, leader)| leader.has(record.id)))
        {
            let cause = missing(case, (id, log), record, leader);
            limits.extend(
                cause.map_err(|rule| format!("{rule}: broker {id}, {}, #{}", log.name(), record.id))?,
            );
        }
    }
    for (key, followers) in &used {
        followers.iter().try_for_each(|follower| follow(case, follower, &leaders[key], limits))?;
    }
    Ok(())
}

fn partition(case: &Case, key: Key) -> Option<Partition<'_>> {
    case.image.topics().by_id(key.topic)?.partition(key.partition)
}

/// Judges a record of a disk that the cluster does not have.
fn missing(
    case: &Case,
    placed: Placed<'_>,
    record: &Record,
    leader: Option<Placed<'_>>,
) -> Result<Option<Limit>, &'static str> {
    let (cluster, key) = (&case.history.cluster, placed.1.key);
    let Some(fate) = cluster.ledger.fate(key, record.id).filter(|fate| *fate != Fate::Removed) else {
        return Ok(None);
    };
    let Some(leader) = leader else {
        let named = case.image.topics().by_name(key.name).map(|topic| topic.id());
        let is_chosen = named.is_some_and(|id| id != key.topic && case.choices.topics.contains(&id));
        let is_replaced = fate != Fate::Owed && is_kept_and_named(case, placed, record);
        return match (is_chosen, is_replaced) {
            (true, _) => Ok(None),
            (false, true) => Ok(Some(Limit::Replaced)),
            (false, false) => Err("a topic is lost"),
        };
    };
    let prefix = format!("{}-{}", key.name, key.partition);
    let mut chosen = case
        .choices
        .replicas
        .iter()
        .filter_map(|choice| choice.name.as_deref()?.rsplit('/').next()?.split('.').next());
    let is_chosen = chosen.any(|name| name == prefix);
    let owed = cluster.logs().filter(|(_, log)| log.key == key).map(|(_, log)| cluster.ledger.owed(log));
    if is_chosen && owed.max() != Some(cluster.ledger.owed(leader.1)) {
        return Err("the chosen replica does not lead");
    }
    let (is_kept, is_before_start) =
        (is_kept_and_named(case, placed, record), record.offset < leader.1.start);
    match fate {
        _ if is_chosen && is_kept => Ok(None),
        Fate::Replaced if is_kept => Ok(Some(Limit::Replaced)),
        Fate::Unanswered if is_kept => Ok(None),
        _ if is_kept && is_before_start && cluster.ledger.skipped.contains(&record.id) => {
            Ok(Some(Limit::BeforeLogStart))
        }
        Fate::Owed => Err("an acknowledged record is lost"),
        // `follow` shows that a follower keeps it, or that it is copied.
        _ if !is_before_start && cluster.ledger.is_compacted(key, record.offset) => {
            Ok(Some(Limit::HiddenTail))
        }
        _ => Err("a replaced record is not kept"),
    }
}

fn is_kept_and_named(case: &Case, (broker, log): Placed<'_>, record: &Record) -> bool {
    let mut tasks = case.fit.tasks(broker).iter();
    let task = tasks.find(|one| one.directory == log.directory && one.name == log.name());
    let is_kept = task.is_some_and(|task| match task.action {
        ReplicaAction::Use { cut_from, cut_before, .. } => {
            cut_from.is_some_and(|from| from <= record.offset) || cut_before > Some(record.offset)
        }
        _ => true,
    });
    is_kept && case.fit.report().kept.iter().any(|kept| kept.broker == broker && kept.name == log.name())
}

/// Returns the directories that the brokers use.
fn do_tasks(case: &Case) -> Result<BTreeMap<Key, Vec<Used<'_>>>, String> {
    let (mut used, mut names, mut done) = (BTreeMap::<Key, Vec<Used<'_>>>::new(), BTreeSet::new(), 0);
    for placed @ (broker, log) in case.history.cluster.logs() {
        let (mut log, name, key) = (log.clone(), log.name(), log.key);
        let task =
            case.fit.tasks(broker).iter().find(|task| task.directory == log.directory && task.name == name);
        done += usize::from(task.is_some());
        let cut_from = match task.map(|task| &task.action) {
            Some(ReplicaAction::MoveAway) => continue,
            Some(ReplicaAction::Use { new_name, cut_from, .. }) => {
                if let Some(new_name) = new_name {
                    log.state = PartitionDirState::Live;
                    ensure!(*new_name == log.name(), "a new name is wrong: {new_name}");
                }
                *cut_from
            }
            _ if log.state == PartitionDirState::Stray => continue,
            _ => None,
        };
        // Kafka would remove it, or would replace the current log with it.
        ensure!(log.state == PartitionDirState::Live, "a directory is left to Kafka: broker {broker}, {log}");
        ensure!(
            names.insert((broker, log.name())),
            "a partition has two directories: broker {broker}, {log}"
        );
        let places =
            partition(case, key).into_iter().flat_map(|one| one.replicas.iter().zip(one.directories.iter()));
        let is_assigned = |(id, directory)| {
            id == broker
                && (!case.version.has_directory_assignment()
                    || directory == directory_id(broker, log.directory))
        };
        ensure!({ places }.any(is_assigned), "a directory is not assigned: broker {broker}, {log}");
        ensure!(
            !log.is_torn || cut_from.is_some_and(|from| from <= log.end),
            "invalid bytes are not copied: {log}"
        );
        log.truncate(log.end);
        let checkpointed = case.history.cluster.brokers[&broker].checkpointed(placed.1);
        log.high_watermark = checkpointed.unwrap_or(0).clamp(log.start, log.end);
        used.entry(key).or_default().push(Used { placed, log });
    }
    let tasks: usize = case.history.cluster.brokers.keys().map(|id| case.fit.tasks(*id).len()).sum();
    ensure!(tasks == done, "a task has no directory of its own: {done} of {tasks}");
    Ok(used)
}

/// A follower must become equal to its leader, and lose only what was copied.
fn follow(case: &Case, follower: &Used<'_>, leader: &Used<'_>, limits: &mut BTreeSet<Limit>) -> Verdict {
    let (mut log, theirs) = (follower.log.clone(), &leader.log);
    let place = || format!("broker {}, {}", follower.placed.0, follower.placed.1.name());
    let fate = |record: &Record| case.history.cluster.ledger.fate(theirs.key, record.id);
    ensure!((0..FETCHES_MAX).any(|_| log.fetch(theirs, usize::MAX)), "a follower cannot fetch: {}", place());
    let is_copied = |record: &Record| is_kept_and_named(case, follower.placed, record);
    let expired =
        follower.log.records.iter().find(|record| record.offset < theirs.start && !is_copied(record));
    ensure!(expired.is_none(), "a record expires without a copy: {}, {expired:?}", place());
    // Each replica has its own log start. `missing` has judged the records before that of the leader.
    let counts = |record: &&Record| {
        record.offset >= log.start.max(theirs.start) && fate(record) != Some(Fate::Removed)
    };
    let mut excuse = |rule: &str, record: &Record| -> Verdict {
        let is_compacted = case.history.cluster.ledger.is_compacted(theirs.key, record.offset);
        ensure!(is_compacted && fate(record) != Some(Fate::Owed), "{rule}: {}, #{}", place(), record.id);
        limits.insert(Limit::HiddenTail);
        Ok(())
    };
    for record in follower.log.records.iter().filter(counts).filter(|record| !theirs.has(record.id)) {
        if log.has(record.id) {
            excuse("a follower keeps a record that its leader lacks", record)?;
        } else {
            ensure!(is_copied(record), "a record is cut without a copy: {}, #{}", place(), record.id);
        }
    }
    for record in theirs.records.iter().filter(counts).filter(|record| !log.has(record.id)) {
        excuse("a follower never gets a record of its leader", record)?;
    }
    Ok(())
}
