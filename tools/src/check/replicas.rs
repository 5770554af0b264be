//! The verdict on replicas that are missing, or newer than the metadata log. It is strict if no leader can bring a newer log.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::log::{LastWriter, LogFacts};
use crate::offline::broker_disks::{BrokerDisks, MissingReplica};
use crate::offline::{self, Remedy};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_core::node::NodeConfig;

const FOR_NEWER_EPOCHS: Remedy = Remedy::Operator(
    "the log is older than these partitions, so a start can lose records. Run `kraftlog restore -c CONFIG --from DIR` with the metadata directory of another broker. If no newer log exists, stop all brokers, and restore with surveys",
);

pub(super) fn check(config: &NodeConfig, disks: &BrokerDisks, log: &LogFacts, findings: &mut Vec<Finding>) {
    let image = log.content.image();
    let is_restored = log.last_writer == LastWriter::Restore;
    let has_led_alone = log.last_writer == LastWriter::Leader && log.is_only_voter(config.node_id());

    // A restored node may have been down while it got a new replica. That one cannot lead.
    let missing = disks.missing(image, has_led_alone);
    let is_unsafe =
        |one: &&MissingReplica| one.may_have_moved && (has_led_alone || (is_restored && one.can_lead));
    let refused = Vec::from_iter(missing.iter().filter(is_unsafe));
    match refusal(&refused, is_restored) {
        Some(refusal) => findings.push(refusal),
        None => findings.extend(warnings(&missing, log)),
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

fn refusal(missing: &[&MissingReplica], is_restored: bool) -> Option<Finding> {
    let (first, count) = (missing.first()?.name.clone(), missing.len());

    let cause = match missing.iter().find(|one| one.can_lead && !one.is_only_replica) {
        Some(leader) => Cause::EmptyReplicaMayLead { first: leader.name.clone(), count },
        None if is_restored => Cause::PartitionsMissingAfterRestore { first, count },
        None => Cause::PartitionsMissingOrMoved { first, count },
    };
    Some(Finding::kafka(Effect::Unsafe, cause))
}

fn warnings(missing: &[MissingReplica], log: &LogFacts) -> impl Iterator<Item = Finding> {
    let mut only_here = missing.iter().filter(|one| one.is_only_replica);
    let without_records = only_here
        .next()
        .map(|first| Cause::PartitionsMissing { first: first.name.clone(), count: 1 + only_here.count() });

    // Only the running cluster knows whether another replica leads by now.
    let may_lead = |one: &&MissingReplica| one.may_have_moved && one.can_lead && !one.is_only_replica;
    let leader = missing.iter().find(may_lead).filter(|_| log.last_writer == LastWriter::Leader);
    let needs_leader = leader.map(|first| Cause::ReplicaNeedsLeader { first: first.name.clone() });

    without_records.into_iter().chain(needs_leader).map(|cause| Finding::kafka(Effect::Warning, cause))
}
