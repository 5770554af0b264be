//! Compares the chosen copy with the partitions of this node, for a restore without surveys. The engine's `Mismatch` decides.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::old_files::old_files;
use super::reach::ends_with_fit;
use super::request::RestoreRequest;
use crate::offline::judge::partitions::{partition_findings, unknown_partitions};
use crate::offline::missing_replicas::{BrokerDisks, has_other_brokers};
use crate::offline::{Finding, Kind, Point, Remedy, StateError, state_at};
use kraftlog_core::Offset;
use kraftlog_core::internal::{Eligibility, Ensemble, Lack, Standing};
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_image::Image;
use kraftlog_io::Disk;

const FOR_RESTORE: Remedy = Remedy::Operator(
    "check log.dirs and the mounted disks.\n\
     If another node or a backup has a newer log, add its metadata directory with --from.\n\
     Otherwise stop all brokers, survey each with this command, and add these files with --from:\n  \
     kraftlog info -c CONFIG --partitions --output json",
);
pub(super) const FOR_JOIN: Remedy = Remedy::Operator(
    "check log.dirs and the mounted disks.\n\
     To keep all records, if no restored controller has started: move __cluster_metadata-0 away on each controller that has the restored log.\n\
     Then begin the restore again, with a newer log or with surveys.\n\
     To continue although records can be lost, add --accept-loss",
);

impl LogCopy {
    /// Returns a finding if this log assigns replicas to the node that none of its log directories has. It is a note, unless a start would
    /// lose records.
    ///
    /// # Errors
    /// Those of the disk.
    pub async fn missing_partitions(
        &self,
        disk: &dyn Disk,
        config: &NodeConfig,
    ) -> Result<Option<Finding>, RestoreError> {
        if !config.has_role(ProcessRole::Broker) || ends_with_fit(disk, &self.report).await {
            return Ok(None);
        }
        missing(disk, config, self, &read_image(disk, self).await?, Standing::Leads).await
    }
}

/// Returns the doubts for the plan, or refuses the copy unless the request accepts a loss. `image` is the state of `chosen`, if it is known.
pub(super) async fn compare(
    disk: &dyn Disk,
    request: &RestoreRequest,
    chosen: &LogCopy,
    image: Option<&Image>,
) -> Result<Vec<Finding>, RestoreError> {
    let (config, is_broker) = (&request.config, request.config.has_role(ProcessRole::Broker));
    let image = match image {
        None if is_broker => read_image(disk, chosen).await?,
        image => image.cloned().unwrap_or_default(),
    };

    // A directory that was only formatted has no log.
    let own = request.own_copy().filter(|own| own.has_metadata);
    let has_lost_log = own.is_none_or(|own| own.loss().is_some());
    let standing =
        if has_lost_log && has_other_brokers(&image, config) { Standing::Replaces } else { Standing::Leads };

    let mut findings = unknown(disk, config, chosen, own, standing).await?;
    if is_broker {
        findings.extend(missing(disk, config, chosen, &image, standing).await?);
    }

    let accepts_loss = if request.join { request.accept_loss } else { request.older_copy.is_some() };
    if let Some(proof) = findings.iter().find(|finding| finding.forbids_start())
        && !accepts_loss
        && !is_repetition(disk, chosen, own).await?
    {
        let remedy = if request.join { FOR_JOIN } else { proof.remedy };
        let finding = Box::new(Finding { remedy, ..proof.clone() });
        return Err(RestoreError::Unsound { dir: chosen.path.clone(), finding, lacks_records: true });
    }

    findings.retain(|new| chosen.report.doubts().all(|doubt| doubt.expected != new.expected));
    Ok(findings)
}

/// True if an earlier restore wrote this log, and had checked it with surveys or with the old log of the node.
async fn is_repetition(
    disk: &dyn Disk,
    chosen: &LogCopy,
    own: Option<&LogCopy>,
) -> Result<bool, RestoreError> {
    let Some(own) = own.filter(|own| own.report.position() == chosen.report.position()) else {
        return Ok(false);
    };

    Ok(ends_with_fit(disk, &own.report).await
        || (own.unused_restore().is_some() && !old_files(disk, &own.path).await?.is_empty()))
}

async fn unknown(
    disk: &dyn Disk,
    config: &NodeConfig,
    chosen: &LogCopy,
    own: Option<&LogCopy>,
    mut standing: Standing,
) -> Result<Vec<Finding>, RestoreError> {
    let (dirs, node) = (config.all_dirs(), Some(config.node_id()));
    let unknown = unknown_partitions(disk, &chosen.report, &dirs, node).await?;

    // The log of the node is the earlier history of a copy that begins later. If it has a topic that the copy lacks, that was deleted.
    let earlier = own.filter(|own| own.last_change() <= chosen.last_change() && chosen.start > Offset::ZERO);
    let lacks_only_topics = unknown.iter().all(|one| one.lack == Lack::Topic || !one.refuses(standing));
    if let Some(own) = earlier.filter(|_| lacks_only_topics && !unknown.is_empty())
        && !unknown_partitions(disk, &own.report, &dirs, node).await?.iter().any(|one| one.refuses(standing))
    {
        standing = Standing::Follows;
    }
    Ok(partition_findings(&unknown, &chosen.report, standing))
}

async fn missing(
    disk: &dyn Disk,
    config: &NodeConfig,
    copy: &LogCopy,
    image: &Image,
    standing: Standing,
) -> Result<Option<Finding>, RestoreError> {
    // A restore refuses an offline directory.
    let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
    let missing =
        BrokerDisks::read(disk, config, &ensemble, &[]).await.missing(disk, &copy.report, image).await?;
    let Some(worst) = missing.iter().min_by_key(|replica| !replica.refuses(standing)) else {
        return Ok(None);
    };

    let expected = format!("a directory for {}", worst.name.escape_debug());
    let trace = worst.trace.as_ref().map_or_else(String::new, |(_, words)| format!(" ({words})"));
    let found =
        format!("none{trace}. This node lacks {} partition(s), and creates them empty", missing.len());

    let kind = if worst.refuses(standing) { Kind::LostRecords } else { Kind::PartitionsMissing };
    let mut finding = Finding::new(kind, &copy.report.part_dir, expected, found);
    finding.is_partition_mismatch = true;
    if worst.refuses(standing) {
        finding.remedy = FOR_RESTORE;
        finding.cause = Some(match worst.trace {
            Some(_) if worst.eligibility == Eligibility::OnlyReplica => {
                "a disk or a directory was removed, and no other broker has these records"
            }
            Some(_) => {
                "a disk or a directory was removed. If the empty replica leads, the others remove their records"
            }
            None => {
                "the copy is older than a move to other brokers, which would then rename these partitions to *-stray"
            }
        });
    }
    Ok(Some(finding))
}

/// Unlike the replay of a restore, this passes records of unknown types. A state that cannot be read is empty.
async fn read_image(disk: &dyn Disk, copy: &LogCopy) -> Result<Image, RestoreError> {
    match state_at(disk, &copy.path, Point::End, &|_| {}).await {
        Err(StateError::Io(error)) => Err(error.into()),
        state => Ok(state.map(|state| state.image).unwrap_or_default()),
    }
}
