//! The verdict on replicas that are missing, or newer than the metadata log. It is strict if no leader can bring a newer log.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::log::{LastWriter, LogFacts};
use crate::offline::broker_disks::{BrokerDisks, MissingReplica};
use crate::offline::{self, Remedy};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_core::node::NodeConfig;

const FOR_NEWER_EPOCHS: Remedy = Remedy::Operator(
    "the log is older than these partitions, so a start can lose records, or stop their replication. Run `kraftlog restore -c CONFIG --from DIR` with the metadata directory of another broker. If no newer log exists, stop all brokers, and restore with surveys",
);

pub(super) fn check(config: &NodeConfig, disks: &BrokerDisks, log: &LogFacts, findings: &mut Vec<Finding>) {
    let image = log.content.image();
    let is_restored = log.last_writer == LastWriter::Restore;
    let has_led_alone = log.last_writer == LastWriter::Leader && log.is_only_voter(config.node_id());

    let missing = disks.missing(image, has_led_alone);
    let is_unsafe = |one: &&MissingReplica| match &log.last_writer {
        LastWriter::Leader => one.may_lose_records && has_led_alone,
        // The node may have been down while it got a new replica. That one cannot lead.
        LastWriter::Restore => one.may_lose_records && one.can_lead,
        LastWriter::Fit(empty) => one.can_lead && !empty.contains(&one.name),
    };
    let refused = Vec::from_iter(missing.iter().filter(is_unsafe));
    match refusal(&refused, has_led_alone) {
        Some(refusal) => findings.push(refusal),
        None => findings.extend(without_records(&missing).into_iter().chain(needs_leader(&missing, log))),
    }

    let part_dir = config.metadata_dir().join(METADATA_PARTITION_DIR);
    if (has_led_alone || is_restored)
        && let Some(newer) = disks.newer_epochs(image, &part_dir)
    {
        // A restore takes such a log only if the operator accepts that.
        let effect = if is_restored { Effect::Warning } else { Effect::Unsafe };
        let newer = offline::Finding { remedy: FOR_NEWER_EPOCHS, ..newer };
        findings.push(Finding::kafka(effect, Cause::Judged(Box::new(newer))));
    }
}

fn refusal(missing: &[&MissingReplica], has_led_alone: bool) -> Option<Finding> {
    let (first, count) = (missing.first()?.name.clone(), missing.len());

    let cause = match missing.iter().find(|one| one.can_lead && !one.is_only_replica) {
        Some(leader) => Cause::EmptyReplicaMayLead { first: leader.name.clone(), count },
        None if has_led_alone => Cause::PartitionsMissingOrMoved { first, count },
        None => Cause::PartitionsMissingAfterRestore { first, count },
    };
    Some(Finding::kafka(Effect::Unsafe, cause))
}

fn without_records(missing: &[MissingReplica]) -> Option<Finding> {
    let mut only_here = missing.iter().filter(|one| one.is_only_replica);
    let first = only_here.next()?.name.clone();

    Some(Finding::kafka(Effect::Warning, Cause::PartitionsMissing { first, count: 1 + only_here.count() }))
}

/// Usually another replica leads by now, but only the running cluster knows that.
fn needs_leader(missing: &[MissingReplica], log: &LogFacts) -> Option<Finding> {
    let may_lead = missing.iter().filter(|one| one.may_lose_records && one.can_lead && !one.is_only_replica);
    let worst =
        may_lead.min_by_key(|one| !one.must_lead).filter(|_| log.last_writer == LastWriter::Leader)?;

    let effect = if worst.must_lead { Effect::Unsafe } else { Effect::Warning };
    Some(Finding::kafka(effect, Cause::ReplicaNeedsLeader { first: worst.name.clone() }))
}
