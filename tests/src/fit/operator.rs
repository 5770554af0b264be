//! An operator who knows what was acknowledged, and answers the refusals of the fit.

use super::cluster::Cluster;
use super::log::Log;
use super::survey::{self, path};
use kraftlog_image::Image;
use kraftlog_tools::offline::Survey;
use kraftlog_tools::restore::{
    Doubt, Fit, FitChoices, FitInput, KeptReplica, ReplicaChoice, ReplicaSide, TopicSide, fit,
};

/// The fit asks about brokers, then about topics, then about replicas.
const REFUSALS_MAX: usize = 3;

/// Whether all batches were compared, and why.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Comparison {
    None,
    /// The fit has refused the first surveys.
    Asked,
    /// The operator could not confirm that no producer wrote after a restore.
    Unasked,
}

/// Compares the replicas if the fit asks for that. The plan says to do it also after a restore that the disks do not show.
pub(super) fn compare_if_needed(cluster: &Cluster, copy: &Image, surveys: &mut [Survey]) -> Comparison {
    let mut input = FitInput::new(copy, surveys);
    input
        .choices
        .lost_brokers
        .extend(cluster.brokers.iter().filter(|(_, one)| one.is_lost).map(|(id, _)| id));
    let is_asked =
        fit(&input).is_err_and(|refusal| matches!(refusal.doubts[..], [Doubt::NotCompared { .. }]));
    if !is_asked && !cluster.has_old_producer_written {
        return Comparison::None;
    }
    survey::compare(cluster, surveys);
    if is_asked { Comparison::Asked } else { Comparison::Unasked }
}

/// Adds choices to the input until the fit succeeds.
///
/// # Panics
/// If the fit has a doubt that the model gives no reason for, or if an answer does not end a doubt.
pub(super) fn fit_with_answers(cluster: &Cluster, input: &mut FitInput<'_>) -> Fit {
    for _ in 0..REFUSALS_MAX {
        match fit(input) {
            Ok(fit) => return fit,
            Err(refusal) => {
                refusal.doubts.iter().for_each(|doubt| answer(cluster, doubt, &mut input.choices))
            }
        }
    }
    fit(input).expect("every doubt was answered")
}

/// The plan names the topics that count as deleted, and offers `--undelete`. These are the ones whose users would miss records.
pub(super) fn missed_topics(cluster: &Cluster, fit: &Fit) -> Vec<String> {
    let report = fit.report();
    let is_missed = |name: &&String| {
        cluster.logs().any(|(broker, log)| {
            let is_left_out =
                |kept: &KeptReplica| kept.is_other_topic && kept.broker == broker && kept.name == log.name();
            log.key.name == *name && cluster.ledger.owed(log) > 0 && report.kept.iter().any(is_left_out)
        })
    };
    report.deleted_topics.iter().chain(&report.replaced_topics).filter(is_missed).cloned().collect()
}

fn answer(cluster: &Cluster, doubt: &Doubt, choices: &mut FitChoices) {
    match doubt {
        Doubt::BrokerWithoutSurvey { broker, .. } if cluster.brokers[broker].is_lost => {
            choices.lost_brokers.insert(*broker);
        }
        Doubt::TwoTopics { sides, .. } => {
            let owed = |side: &&TopicSide| {
                let logs = cluster.logs().filter(|(_, log)| log.key.topic == side.id);
                (logs.map(|(_, log)| cluster.ledger.owed(log)).sum::<usize>(), side.id.lsb())
            };
            choices.topics.extend(sides.iter().max_by_key(owed).map(|side| side.id));
        }
        Doubt::Diverged { sides, .. } => {
            let owed = |side: &&ReplicaSide| {
                let logs = cluster.brokers[&side.broker].logs.iter();
                let is_named = |log: &Log| {
                    side.name == log.name() || side.name == format!("{}/{}", path(log.directory), log.name())
                };
                let same = logs.filter(|log| log.key.topic == side.replica.topic_id && is_named(log));
                same.map(|log| cluster.ledger.owed(log)).max()
            };
            let best = sides.iter().max_by_key(owed);
            choices
                .replicas
                .extend(best.map(|side| ReplicaChoice::new(side.broker, Some(side.name.clone()))));
        }
        other => panic!("the model gives no reason for this: {other}"),
    }
}
