//! Decides what an operator must know about a plan that is not refused. It does no I/O, and has no words for the operator.

use super::copy::LogCopy;
use super::fit::FitReport;
use super::info_report::fields::OwnerRole;
use super::info_report::read::ReportFile;
use super::known_logs::{KnownLog, replaced_logs};
use super::plan::RestorePlan;
use super::request::{CopyPosition, RestoreRequest};
use super::source::RestoreSource;
use super::warning::RestoreWarning;
use crate::offline::{Kind, NodeReport, Relation};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// A leader writes records all the time. So if the newest record is younger than this, a leader may still run.
const RECENT_MS: i64 = 60_000;

/// The result of [`RestorePlan::risks`].
#[derive(Debug, Clone)]
pub struct RestoreRisks {
    /// In the order in which to show them.
    pub warnings: Vec<RestoreWarning>,
    /// The time since the newest record of the chosen copy. It can be negative if the clocks differ.
    pub age_ms: Option<i64>,
    /// True if the partitions on the brokers may have changed since the copy was made, and no surveys say how. Acknowledged records can
    /// be lost then.
    pub may_be_outdated: bool,
    /// The newest copy, if it is on another machine and newer than the chosen one.
    pub newer_elsewhere: Option<CopyPosition>,
    /// True if a restore of the whole copy is refused without [`RestoreRequest::older_copy`].
    pub needs_older_copy: bool,
    /// True if the operator must still confirm that no producer wrote after an earlier restore without surveys.
    pub assumes_no_later_writes: bool,
}

/// The ids of the nodes that a plan knows.
struct Nodes {
    /// Without the restored node.
    other_controllers: BTreeSet<i32>,
    /// True if the copy or the static voters name the restored node as a controller.
    was_controller: bool,
    controllers_not_compared: BTreeSet<i32>,
    brokers_not_compared: BTreeSet<i32>,
}

impl RestorePlan {
    /// Says what an operator must know before this restore. It is not for a controller that joins a static quorum.
    ///
    /// `request` is that of this plan, and `reports` are the files that [`RestoreRequest::read`] has returned with it. A log on another
    /// machine counts only if it is in `reports`. `now_ms` is the time at which the copies were read.
    ///
    /// Even without a warning, the operator must check that no controller leads, and that the disk of the metadata directory is mounted.
    pub fn risks(&self, request: &RestoreRequest, reports: &[ReportFile], now_ms: i64) -> RestoreRisks {
        let chosen = &self.chosen;
        let nodes = Nodes::of(self, request, reports);
        let all_are_compared = !chosen.brokers.is_empty()
            && nodes.brokers_not_compared.is_empty()
            && !self.doubts.iter().any(|doubt| doubt.kind.concerns_records());

        let age_ms = chosen.newest_record_ms.map(|time| now_ms.saturating_sub(time));
        // If the clocks differ, the age is not known.
        let is_recent = age_ms.is_some_and(|age| (0..RECENT_MS).contains(&age));

        let newer_elsewhere = newest_elsewhere(request, reports)
            .filter(|copy| (copy.last_epoch, copy.end) > (chosen.last_epoch, chosen.end));
        let has_newer = self.missing.is_some() || newer_elsewhere.is_some();
        let lacks_records =
            chosen.lost_end.is_some() || self.doubts.iter().any(|doubt| doubt.kind == Kind::LostRecords);
        let has_unusable = request.copies.iter().any(|found| found.copy.is_err());
        let is_uncompared = self.fit().is_some_and(|fit| !fit.report().is_compared);

        RestoreRisks {
            warnings: warnings(self, request, nodes, age_ms),
            age_ms,
            may_be_outdated: self.fit().is_none()
                && (has_newer || lacks_records || !(is_recent || all_are_compared)),
            newer_elsewhere,
            needs_older_copy: has_newer || lacks_records || has_unusable,
            assumes_no_later_writes: is_uncompared && !request.choices.accepts_uncompared,
        }
    }
}

impl Nodes {
    fn of(plan: &RestorePlan, request: &RestoreRequest, reports: &[ReportFile]) -> Nodes {
        let here = request
            .usable()
            .into_iter()
            .filter_map(|copy| Some((copy.identity.as_ref()?.node_id?, OwnerRole::of(copy))));
        let logs = reports.iter().filter_map(|file| file.log.as_ref());
        let owners: Vec<_> = logs.filter_map(|log| Some((log.node_id?, log.role))).chain(here).collect();
        let compared: BTreeSet<i32> = owners.iter().map(|(id, _)| *id).collect();

        let seen = owners.iter().filter(|(_, role)| role.is_controller()).map(|(id, _)| *id);
        let others = plan.chosen.other_controllers(&plan.config, plan.fit_summary(), seen);
        let controllers: BTreeSet<i32> = others.into_keys().collect();
        let was_controller = plan.chosen.named_controllers(&plan.config).contains_key(&plan.voter.id);

        let brokers: BTreeSet<i32> = plan.chosen.brokers.keys().map(|id| id.0).collect();
        Nodes {
            brokers_not_compared: &brokers - &compared,
            controllers_not_compared: &controllers - &compared,
            other_controllers: controllers,
            was_controller,
        }
    }
}

/// The first of the newest logs on other machines, unless a copy on this machine is newer.
fn newest_elsewhere(request: &RestoreRequest, reports: &[ReportFile]) -> Option<CopyPosition> {
    let logs = reports.iter().filter_map(|file| Some((&file.path, file.log.as_ref()?)));
    let (path, log) = logs.min_by_key(|(_, log)| Reverse(log.position()))?;

    let is_newest = request.usable().iter().all(|copy| (copy.last_epoch, copy.end) <= log.position());
    is_newest.then(|| log.to_position(path.display().to_string()))
}

fn warnings(
    plan: &RestorePlan,
    request: &RestoreRequest,
    nodes: Nodes,
    age_ms: Option<i64>,
) -> Vec<RestoreWarning> {
    let mut all = Vec::new();

    // A start of the old controllers takes no change back.
    let takes_back = matches!(request.source, RestoreSource::At(_)) || !request.choices.undelete.is_empty();
    if !nodes.other_controllers.is_empty() && !takes_back {
        let controllers = nodes.other_controllers.len() + 1;
        all.push(RestoreWarning::MajorityMayStart { majority: controllers / 2 + 1, controllers });
    }
    if age_ms.is_some_and(|age| age < RECENT_MS) {
        all.push(RestoreWarning::RecentRecord);
    }

    if let Some(batch) = plan.state.split_batch() {
        all.push(RestoreWarning::PointInsideBatch { batch });
    }

    // A fit begins with a state that is understood.
    all.extend(match plan.fit() {
        Some(fit) => of_fit(fit.report(), request.choices.skips_copies),
        None => not_understood(&plan.chosen.report),
    });
    if let Some(offset) = plan.later_changes_unknown_from() {
        all.push(RestoreWarning::LaterChangesUnknown { offset, unread: names_of_unread_logs(plan) });
    }
    all.extend(replaced_records(plan, request));
    all.extend(unlisted_continuation(plan, request));

    if !nodes.brokers_not_compared.is_empty() && plan.fit().is_none() {
        all.push(RestoreWarning::BrokersNotCompared { brokers: nodes.brokers_not_compared });
    }
    if !nodes.controllers_not_compared.is_empty() {
        all.push(RestoreWarning::ControllersNotCompared { controllers: nodes.controllers_not_compared });
    }

    if !plan.is_replayed {
        all.push(RestoreWarning::NotReplayed);
    }
    if plan.is_host_guessed {
        all.push(RestoreWarning::HostGuessed);
    }
    if !nodes.other_controllers.is_empty() && !nodes.was_controller {
        all.push(RestoreWarning::NewController { id: plan.voter.id, controllers: nodes.other_controllers });
    }
    all
}

/// The longest log whose last records the restored one replaces, unless the plan lists them as missing.
fn replaced_records(plan: &RestorePlan, request: &RestoreRequest) -> Option<RestoreWarning> {
    // A restore to an earlier point takes the records after that point back in any case.
    let (KnownLog { name, copy, history }, from) = replaced_logs(request, &plan.chosen)
        .filter(|(log, from)| *from < plan.chosen.end && !log.copy.is_some_and(|copy| is_listed(plan, copy)))
        .max_by_key(|(log, _)| (log.history.position(), log.copy.is_some()))?;

    Some(RestoreWarning::ReplacedRecords { name, from, end: history.end, is_here: copy.is_some() })
}

/// A plan lists what is missing against one copy. If that one has another end, it does not show what a continuation has.
fn unlisted_continuation(plan: &RestorePlan, request: &RestoreRequest) -> Option<RestoreWarning> {
    let listed = request.usable().into_iter().find(|copy| is_listed(plan, copy))?;
    let is_unlisted_continuation = |copy: &&LogCopy| {
        let history = &copy.report.history;
        copy.path != listed.path
            && history.relation(&plan.chosen.report.history) == Relation::Ahead
            && listed.report.history.common_end(history) < copy.last_change().1
    };

    let copy = request.usable().into_iter().find(is_unlisted_continuation)?;
    Some(RestoreWarning::UnlistedContinuation { dir: copy.path.clone(), end: copy.end })
}

/// True for the copy against which the plan lists what is missing.
fn is_listed(plan: &RestorePlan, copy: &LogCopy) -> bool {
    plan.missing().is_some_and(|missing| missing.newer == copy.path)
}

/// Empty if the replay has stopped at a record, because the warning then names that one.
fn names_of_unread_logs(plan: &RestorePlan) -> Vec<String> {
    let fitted = plan.fitting.fitted().filter(|fitted| fitted.later.stopped_at().is_none());
    fitted
        .and_then(|fitted| fitted.later.unread.as_ref())
        .map(|unread| unread.names.clone())
        .unwrap_or_default()
}

fn of_fit(report: &FitReport, skips_copies: bool) -> Vec<RestoreWarning> {
    let any = |partitions: &[String]| (!partitions.is_empty()).then(|| partitions.to_vec());
    let mut all = Vec::new();

    if let Some(partitions) = any(&report.partitions_below_min_isr) {
        all.push(RestoreWarning::BelowMinIsr { partitions });
    }
    if let Some(partitions) = any(&report.partitions_with_expired_records) {
        all.push(RestoreWarning::ExpiredRecords { partitions });
    }
    if let Some(open) = report.open_topics.clone() {
        all.push(RestoreWarning::OpenTopics { open });
    }

    let transactions: Vec<_> =
        report.transactions.iter().filter(|one| one.against.is_some()).cloned().collect();
    if !transactions.is_empty() {
        all.push(RestoreWarning::ChoiceAgainstCoordinator { transactions });
    }
    if let Some(partitions) = any(&report.partitions_shorter_than_before) {
        all.push(RestoreWarning::ShorterThanBefore { partitions });
    }
    if let Some(partitions) = any(&report.partitions_with_unseen_transactions) {
        all.push(RestoreWarning::UnseenTransactions { partitions });
    }

    if let Some(expected) = report.expected_brokers {
        all.push(RestoreWarning::TooFewSurveys { expected, surveyed: report.brokers.clone() });
    }
    for feature in &report.missing_features {
        all.push(RestoreWarning::MissingFeature { feature: feature.clone() });
    }

    if let Some((&broker, &bytes)) = report.unguarded_bytes.iter().max_by_key(|(_, bytes)| **bytes) {
        let partitions = report.unguarded_partitions.clone();
        all.push(if skips_copies {
            RestoreWarning::UnguardedWithoutCopies { partitions }
        } else {
            RestoreWarning::UnguardedWithCopies { partitions, broker, bytes }
        });
    }
    all
}

fn not_understood(report: &NodeReport) -> Vec<RestoreWarning> {
    let mut kinds = Vec::new();
    let mut all = Vec::new();

    for finding in report.not_understood() {
        if !kinds.contains(&finding.kind) {
            kinds.push(finding.kind);
            all.push(RestoreWarning::NotUnderstood { finding: Box::new(finding.clone()) });
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_records_outlast_the_restore_and_expired_ones_do_not() {
        let mut report = FitReport::default();
        assert_eq!(of_fit(&report, false), []);

        report.partitions_with_expired_records.push("logs-0".into());
        report.partitions_shorter_than_before.push("orders-0".into());
        let expired = RestoreWarning::ExpiredRecords { partitions: vec!["logs-0".into()] };
        let shorter = RestoreWarning::ShorterThanBefore { partitions: vec!["orders-0".into()] };

        assert!(!expired.outlasts_restore());
        assert!(shorter.outlasts_restore());
        assert_eq!(of_fit(&report, false), [expired, shorter]);
    }

    #[test]
    fn unguarded_partitions_name_the_largest_copy_unless_copies_are_skipped() {
        let partitions = vec!["orders-0".to_owned()];
        let report = FitReport {
            unguarded_partitions: partitions.clone(),
            unguarded_bytes: [(1, 10), (2, 30), (3, 20)].into(),
            ..FitReport::default()
        };

        let copied =
            RestoreWarning::UnguardedWithCopies { partitions: partitions.clone(), broker: 2, bytes: 30 };
        assert_eq!(of_fit(&report, false), [copied]);
        assert_eq!(of_fit(&report, true), [RestoreWarning::UnguardedWithoutCopies { partitions }]);
    }
}
