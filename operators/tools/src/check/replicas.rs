//! The findings for a log that does not match the partitions of its node.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::log::LogFacts;
use crate::offline::NodeReport;
use crate::offline::fit_file::empty_partitions;
use crate::offline::judge::partitions::{partition_findings, unknown_partitions};
use crate::offline::missing_replicas::{BrokerDisks, MissingReplica, has_other_brokers};
use kraftlog_core::internal::{Eligibility, Ensemble, Standing, Trace};
use kraftlog_core::node::{NodeConfig, OfflineDir, ProcessRole};
use kraftlog_io::{Disk, IoError};

/// What it means for a start that a replica is missing.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Absence {
    MayLeadEmpty,
    OfFollower,
    AfterRestore,
    MissingOrMoved,
    OnlyReplicaLost,
    OnlyReplicaReplaced,
    NeedsLeader,
}

pub(super) async fn check(
    disk: &dyn Disk,
    config: &NodeConfig,
    ensemble: &Ensemble,
    offline: &[OfflineDir],
    log: &LogFacts,
    report: &NodeReport,
) -> Result<Vec<Finding>, IoError> {
    let empty_after_fit = empty_partitions(disk, report).await;
    let is_just_restored = empty_after_fit.is_some() || report.history.ends_with_restore();
    let standing = if is_just_restored || log.is_only_voter(config.node_id()) {
        Standing::of_leader(report.history.position().0)
    } else {
        Standing::Follows
    };

    let mut findings = Vec::new();
    if config.has_role(ProcessRole::Controller) {
        findings = of_unknown(disk, report, standing).await?;
    }

    if config.has_role(ProcessRole::Broker) {
        let image = log.content.image();
        let mut missing =
            BrokerDisks::read(disk, config, ensemble, offline).await.missing(disk, report, image).await?;
        missing.retain(|replica| empty_after_fit.as_ref().is_none_or(|empty| !empty.contains(&replica.name)));
        findings.extend(of_missing(missing, standing, is_just_restored, has_other_brokers(image, config)));
    }
    Ok(findings)
}

async fn of_unknown(disk: &dyn Disk, log: &NodeReport, standing: Standing) -> Result<Vec<Finding>, IoError> {
    let unknown = match log.unknown_partitions.clone() {
        Some(unknown) => unknown,
        None => unknown_partitions(disk, log, &log.compared_dirs, log.node_id).await?,
    };
    let mut findings = Vec::new();

    // One of several voters may become the leader, too.
    let lost =
        Vec::from_iter(unknown.iter().filter(|one| one.lack.is_of_topic() && one.refuses(Standing::Leads)));
    if let Some(first) = lost.first() {
        let cause = Cause::TopicsLost { first: first.path.clone(), count: lost.len() };
        findings.push(Finding::both(effect(first.refuses(standing)), cause));
    }

    if log.history.ends_with_restore() || (standing != Standing::Follows && lost.is_empty()) {
        for finding in partition_findings(&unknown, log, standing) {
            findings.push(Finding::both(effect(finding.forbids_start()), Cause::Judged(Box::new(finding))));
        }
    }
    Ok(findings)
}

/// One finding for each cause. A refusal stands alone, because the warnings allow a start.
fn of_missing(
    mut missing: Vec<MissingReplica>,
    standing: Standing,
    is_just_restored: bool,
    has_other_brokers: bool,
) -> Vec<Finding> {
    let refuses = missing.iter().any(|replica| replica.refuses(standing));
    missing.retain(|replica| replica.refuses(standing) == refuses);

    let absence = |replica: &MissingReplica| match (replica.eligibility, &replica.trace) {
        (Eligibility::OnlyReplica, Some(_)) if refuses => Absence::OnlyReplicaLost,
        (_, Some(_)) if refuses && standing != Standing::Follows => Absence::MayLeadEmpty,
        (Eligibility::NotEligible, _) | (Eligibility::OneOfSeveral, Some((Trace::DiskReplaced, _))) => {
            Absence::OfFollower
        }
        (_, None) if is_just_restored && has_other_brokers => Absence::AfterRestore,
        (_, None) => Absence::MissingOrMoved,
        (Eligibility::OnlyReplica, Some(_)) => Absence::OnlyReplicaReplaced,
        (_, Some(_)) => Absence::NeedsLeader,
    };

    let mut findings = Vec::new();
    while let Some(kind) = missing.first().map(absence) {
        let alike = Vec::from_iter(missing.extract_if(.., |other| absence(other) == kind));
        findings.push(Finding::kafka(effect(refuses), cause(kind, &alike, has_other_brokers)));
    }
    findings
}

fn cause(absence: Absence, alike: &[MissingReplica], has_other_brokers: bool) -> Cause {
    let (first, count) = (alike[0].name.clone(), alike.len());
    let proof = || alike[0].trace.clone().expect("this absence has a trace").1;

    match absence {
        Absence::MayLeadEmpty => Cause::EmptyReplicaMayLead { first, count, proof: proof() },
        Absence::OfFollower => Cause::FollowersMissing { first, count },
        Absence::AfterRestore => Cause::PartitionsMissingAfterRestore { first, count },
        Absence::MissingOrMoved => Cause::PartitionsMissingOrMoved { first, count, has_other_brokers },
        Absence::OnlyReplicaLost => Cause::OnlyReplicaLost { first, count, proof: proof() },
        Absence::OnlyReplicaReplaced => Cause::PartitionsMissing { first, count },
        Absence::NeedsLeader => Cause::ReplicaNeedsLeader { first, proof: proof() },
    }
}

fn effect(refuses: bool) -> Effect {
    if refuses { Effect::Unsafe } else { Effect::Warning }
}
