//! One copy of the metadata log: where it is, what it contains, and whether it can be used.
//!
//! The directory may belong to a running broker, so nothing is locked and nothing is written. The judgement is that of
//! [`offline`](crate::offline): a copy can be used if nothing is damaged before the end of its log. Metadata records that are not
//! understood are copied as they are.

use super::copy_parts::{CopiedSnapshot, OBSERVER_MARKER, TornEnd, UsableLog, read_identity};
use super::error::CopyError;
use super::facts::{CopyRole, Facts};
use crate::offline::chain::Chain;
use crate::offline::judge::reading::log_files;
use crate::offline::{
    Age, Directory, Finding, Kind, LastRestore, NodeReport, Place, Remedy, Target, VerifyOptions,
};
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_core::bare_log::{ControlFault, OpenError};
use kraftlog_core::internal::intact_batch;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{Endpoint, Epoch, NodeId, Offset, VoterSet};
use kraftlog_io::disk::{BoxFuture, list_through_links, read_file};
use kraftlog_io::{Disk, EntryKind, IoError, LockHolder, OpenHow};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A copy of the metadata log that can be used.
#[derive(Debug, Clone)]
pub struct LogCopy {
    // The directory.
    /// The directory as the caller named it.
    pub path: PathBuf,
    /// The judgement of its directory.
    pub report: NodeReport,
    /// Names and lengths of segments and snapshots before they were read.
    files: Vec<(String, u64)>,

    // Its owner.
    /// The `meta.properties` beside the log.
    pub identity: Option<MetaProperties>,
    /// What its owner does.
    pub role: CopyRole,
    /// True if its owner only keeps a copy: the directory has the [`OBSERVER_MARKER`], and the records name no `role`.
    pub is_observer: bool,
    /// The process that uses the directory now.
    pub running: Option<LockHolder>,
    /// False if it is certain that no process has locked the directory.
    pub(super) may_be_in_use: bool,

    // How far the log reaches.
    /// First offset.
    pub start: Offset,
    /// The offset after the last record.
    pub end: Offset,
    /// Epoch of the last record.
    pub last_epoch: Epoch,
    /// Time of the last record, in milliseconds.
    pub newest_record_ms: Option<i64>,
    /// A torn write at the end.
    pub torn: Option<TornEnd>,
    /// Other files say that the log reached this offset. What is missing was lost by the disk, or on the way of the copy.
    pub lost_end: Option<Offset>,
    /// The newest snapshot, and the batches after it.
    pub(super) chain: Chain,
    snapshot: Option<CopiedSnapshot>,

    // The quorum.
    /// `quorum-state`.
    pub vote: Option<QuorumState>,
    /// The newest voter set. `None` for a static quorum.
    pub voters: Option<VoterSet>,
    /// kraft.version.
    pub kraft_version: i16,
    /// The nodes whose registration does not offer a dynamic quorum, as that of a Kafka before 3.9.
    pub static_only_nodes: BTreeSet<NodeId>,
    /// True if a restore of a static quorum wrote the last record: no controller has led this log since.
    pub(super) ends_with_static_restore: bool,

    // What the records say about the cluster.
    /// Level of metadata.version; `None` if no record sets it. Open and aborted transactions do not count.
    pub metadata_version: Option<i16>,
    /// The registered brokers, with their listeners.
    pub brokers: BTreeMap<NodeId, Vec<Endpoint>>,
    /// The registered controllers, with their listeners. Before metadata.version 3.7-IV0 there are none.
    pub controllers: BTreeMap<NodeId, Vec<Endpoint>>,
    /// First producer id that was not given to a broker.
    pub next_producer_id: i64,
    /// Where an unfinished metadata transaction begins. Controllers abort it.
    pub open_transaction: Option<Offset>,
    /// False if it ends before its bootstrap does. The records of the zero checkpoint count only when a leader has written them to the log.
    pub(super) has_metadata: bool,
}

impl LogCopy {
    /// Reads and checks a copy: a log directory with `__cluster_metadata-0` in it, or that directory itself.
    ///
    /// # Errors
    /// [`CopyError`], with the place of the first damage.
    pub async fn read(disk: &dyn Disk, path: &Path) -> Result<LogCopy, CopyError> {
        LogCopy::of(disk, path, &read_directory(disk, path).await?).await
    }

    /// Returns false if its log has something that this build does not understand, and that a restore with surveys would lose.
    pub fn may_be_fitted(&self) -> bool {
        let in_log = |finding: &&Finding| finding.path.starts_with(&self.report.part_dir);
        self.report.not_understood().filter(in_log).all(is_passed_by_replay)
    }

    /// Reads a copy, and compares its newest record with a limit. One that cannot be used is too old. `now` is the time since 1970.
    pub async fn age(disk: &dyn Disk, path: &Path, age_max: Duration, now: Duration) -> Age {
        let read = async {
            let directory = read_directory(disk, path).await?;
            if directory.report.store.is_some() {
                return Ok(directory.excerpt(disk, Offset::ZERO, false).await?.end_time_ms);
            }
            LogCopy::of_intact(disk, path, &directory).await.map(|copy| copy.newest_record_ms)
        };
        let newest_ms = read.await.ok().flatten();
        Age::new(newest_ms, age_max, now)
    }

    /// As [`read`](LogCopy::read), for a directory that was read. `path` is its name in messages.
    ///
    /// # Errors
    /// Those of [`read`](LogCopy::read).
    pub async fn of(disk: &dyn Disk, path: &Path, directory: &Directory) -> Result<LogCopy, CopyError> {
        refuse_if_not_continued(directory)?;
        LogCopy::of_intact(disk, path, directory).await
    }

    /// As [`of`](LogCopy::of), for a caller that only keeps the bytes. It also takes an intact log that this build cannot continue: one
    /// of a newer kraft.version, or one during a migration from ZooKeeper. Do not restore the result.
    ///
    /// # Errors
    /// Those of [`read`](LogCopy::read), for damage.
    pub async fn of_intact(
        disk: &dyn Disk,
        path: &Path,
        directory: &Directory,
    ) -> Result<LogCopy, CopyError> {
        let copy = LogCopy::first_part(disk, path, directory).await;
        match (&copy, damage(directory)) {
            (Ok(_) | Err(CopyError::Empty { .. }), Some(error)) => Err(error),
            _ => copy,
        }
    }

    /// The newest sound snapshot, and the log after it up to its first damage.
    pub(super) async fn up_to_damage(
        disk: &dyn Disk,
        path: &Path,
        directory: &Directory,
    ) -> Result<LogCopy, CopyError> {
        refuse_if_not_continued(directory)?;
        LogCopy::first_part(disk, path, directory).await
    }

    #[inline(never)]
    fn first_part<'a>(
        disk: &'a dyn Disk,
        path: &'a Path,
        directory: &'a Directory,
    ) -> BoxFuture<'a, Result<LogCopy, CopyError>> {
        Box::pin(async move {
            let Directory { place, report, details } = directory;
            let identity = read_identity(disk, &place.home).await?;
            let log = UsableLog::read(disk, path, directory).await?;

            let mut facts = Facts::new(identity.as_ref().and_then(|props| props.node_id).map(NodeId));
            log.chain.records(disk, |place, record| facts.add(place, record)).await?;

            let role = facts.role(details.voters.as_ref(), details.vote.as_ref());
            let is_observer =
                role == CopyRole::Unknown && disk.stat(&place.home.join(OBSERVER_MARKER)).await?.is_some();

            let holder = disk.lock_holder(&place.home);
            // If the lock cannot be checked, a node may use the directory.
            let may_be_in_use = !matches!(holder, Ok(None));

            let newest_record_ms = facts.newest_ms.or(log.snapshot_ms());
            let ends_with_static_restore = details.kraft_version == 0 && facts.restore_end == Some(log.end);
            let has_metadata = log.has_records_in_snapshot() || facts.has_applied_record;

            Ok(LogCopy {
                path: path.to_path_buf(),
                report: report.clone(),
                files: details.files.clone(),

                identity,
                role,
                is_observer,
                running: holder.ok().flatten(),
                may_be_in_use,

                start: log.start,
                end: log.end,
                last_epoch: log.last_epoch,
                newest_record_ms,
                torn: log.torn,
                lost_end: log.lost_end,
                chain: log.chain,
                snapshot: log.snapshot,

                vote: details.vote.clone(),
                voters: details.voters.clone(),
                kraft_version: details.kraft_version,
                static_only_nodes: facts.static_only_nodes(),
                ends_with_static_restore,

                metadata_version: facts.state.metadata_version().map(|version| version.0),
                brokers: facts.brokers,
                controllers: facts.controllers,
                next_producer_id: facts.next_producer_id,
                open_transaction: facts.open_transaction,
                has_metadata,
            })
        })
    }

    /// The last restore of this log. `None` if there was none, or if its records are in a snapshot by now.
    pub fn last_restore(&self) -> Option<LastRestore> {
        self.report.history.restores().pop().or_else(|| self.restore_at_start())
    }

    /// The log may begin with a restore, for example after one to an earlier point. Only the snapshot before it shows that, and the
    /// history lacks this snapshot if a fit has written a newer one.
    pub(super) fn restore_at_start(&self) -> Option<LastRestore> {
        let first = self.report.history.starts.first()?;
        let before = self.report.map.snapshots.iter().find(|id| id.end_offset == first.offset)?;

        LastRestore::after((before.epoch, first.offset), first.epoch)
    }

    /// The last restore, if no controller has led the log since.
    pub(super) fn unused_restore(&self) -> Option<LastRestore> {
        self.last_restore().filter(|restore| restore.epoch == self.last_epoch)
    }

    /// Where the changes of the cluster end. An unused restore has a high epoch, but knows only its own copy.
    pub(super) fn last_change(&self) -> (Epoch, Offset) {
        self.unused_restore()
            .map_or((self.last_epoch, self.end), |restore| (restore.copy_epoch, restore.copy_end))
    }

    /// Why records after its end are lost, or may be. A restore uses such a copy only on request.
    pub fn loss(&self) -> Option<&Finding> {
        let at_end = |finding: &&Finding| finding.forbids_start() && finding.offset >= Some(self.end);
        self.report.lost_end().or(self.report.doubts().find(at_end))
    }

    /// The newest epoch that its owner knows, from the log and from `quorum-state`.
    pub fn known_epoch(&self) -> Epoch {
        let voted = self.vote.as_ref().map_or(0, |vote| vote.leader_epoch);
        self.last_epoch.max(Epoch(voted))
    }

    /// The newest snapshot.
    pub fn snapshot(&self) -> Option<&CopiedSnapshot> {
        self.snapshot.as_ref()
    }

    /// Bytes that a restore copies.
    pub fn bytes(&self) -> u64 {
        let segments: u64 = self.chain.runs.iter().map(|run| run.bytes.end - run.bytes.start).sum();
        segments + self.snapshot().map_or(0, |snapshot| snapshot.len)
    }

    /// No copy: it stands for the state of a rebuilt cluster, with [`without_files`](LogCopy::without_files).
    pub(super) fn none() -> LogCopy {
        LogCopy {
            path: PathBuf::new(),
            report: NodeReport::default(),
            files: Vec::new(),

            identity: None,
            role: CopyRole::Unknown,
            is_observer: false,
            running: None,
            may_be_in_use: false,

            start: Offset::ZERO,
            end: Offset::ZERO,
            last_epoch: Epoch::ZERO,
            newest_record_ms: None,
            torn: None,
            lost_end: None,
            chain: Chain::default(),
            snapshot: None,

            vote: None,
            voters: None,
            kraft_version: 0,
            static_only_nodes: BTreeSet::new(),
            ends_with_static_restore: false,

            metadata_version: None,
            brokers: BTreeMap::new(),
            controllers: BTreeMap::new(),
            next_producer_id: 0,
            open_transaction: None,
            has_metadata: false,
        }
    }

    /// The same owner and nodes, with a state that ends here and is not copied from files.
    pub(super) fn without_files(
        &self,
        end: Offset,
        last_epoch: Epoch,
        metadata_version: Option<i16>,
    ) -> LogCopy {
        LogCopy {
            start: end,
            end,
            last_epoch,
            torn: None,
            lost_end: None,
            chain: Chain::default(),
            snapshot: None,

            metadata_version,
            open_transaction: None,
            has_metadata: metadata_version.is_some(),
            ..self.clone()
        }
    }

    /// True if a node has appended to the log or removed a part of it since the copy was read.
    pub(super) async fn has_changed(&self, disk: &dyn Disk) -> Result<bool, CopyError> {
        let report = &self.report;
        if report.log.is_none() {
            return Ok(false);
        } else if log_files(&list_through_links(disk, &report.part_dir).await?) != self.files {
            return Ok(true);
        }
        // A log that prepares space for its appends does not grow.
        let Some((segment, end)) = report.map.segments.last() else { return Ok(false) };
        let next = intact_batch(&*disk.open(&segment.path, OpenHow::Read).await?, *end).await?;
        Ok(report.map.gaps.is_empty() && next.is_some_and(|header| Offset(header.base_offset) == self.end))
    }
}

pub(super) async fn read_directory(disk: &dyn Disk, path: &Path) -> Result<Directory, CopyError> {
    read_target(disk, path, &Target::dir(path)).await
}

/// The same, but the node's own log is compared with the partitions in all of its log directories. The rest of the configuration does not
/// count, because it may already be that of the restored quorum.
pub(super) async fn read_for_node(
    disk: &dyn Disk,
    config: &NodeConfig,
    path: &Path,
) -> Result<Directory, CopyError> {
    if path == config.metadata_dir() {
        read_target(disk, path, &Target::dir(path).with_partitions_of(config)).await
    } else {
        read_directory(disk, path).await
    }
}

async fn read_target(disk: &dyn Disk, path: &Path, target: &Target) -> Result<Directory, CopyError> {
    if disk.stat(path).await?.is_none_or(|entry| entry.kind != EntryKind::Dir) {
        return Err(CopyError::NoLog { path: path.to_path_buf() });
    }
    Ok(Directory::read(disk, target, VerifyOptions::default(), &|_| {}).await?)
}

/// The replay passes a feature that it does not know, and has no use for control records.
pub(super) fn is_passed_by_replay(finding: &Finding) -> bool {
    matches!(finding.kind, Kind::UnsupportedFeature | Kind::UnknownControlRecord)
}

/// A restore writes the voters and the vote, so it must know their form.
fn refuse_if_not_continued(Directory { report, details, .. }: &Directory) -> Result<(), CopyError> {
    // A log without any record may as well be that of a node.
    let is_empty = report.log.as_ref().is_none_or(|log| log.end == Offset::ZERO);
    if let Some(note) = details.own_records.as_ref().filter(|_| !is_empty || report.store.is_some()) {
        return Err(CopyError::NotUnderstood(Box::new(note.clone())));
    }
    let newer_quorum = report.not_understood().find(|limit| limit.kind == Kind::UnsupportedKRaftVersion);

    match (&details.cannot_continue, newer_quorum) {
        (None, _) => Ok(()),
        (Some(OpenError::Control(ControlFault::Undecodable { .. })), Some(finding)) => {
            Err(CopyError::NotUnderstood(Box::new(finding.clone())))
        }
        (Some(error), _) => Err(error.clone().into()),
    }
}

/// The first damage that is not at the end of the log. Files that no start needs do not count, and neither do segments that are missing
/// before the newest snapshot.
fn damage(Directory { report, details, .. }: &Directory) -> Option<CopyError> {
    let last_run = report.map.runs().pop().map(|run| (run.path, run.bytes.end));
    let is_at_end = |finding: &Finding| {
        finding.offset.is_some()
            && finding.kind != Kind::SegmentOverlap
            && Some((finding.path.clone(), finding.position)) >= last_run
    };
    let first = report.map.segments.first().map(|(segment, _)| segment.base);
    let has_start =
        first == Some(Offset::ZERO) || report.map.snapshots.last().map(|id| id.end_offset) >= first;
    let is_harmless = |finding: &Finding| match finding.kind {
        Kind::LostRecords => true,
        Kind::SegmentGap => finding.remedy == Remedy::CopyOrSnapshot,
        Kind::BadRecord | Kind::OtherBatch => false,
        // What the log does not have of it is a loss of its own.
        Kind::SnapshotInvalid => !report.map.gaps.is_empty() && has_start,
        _ => is_at_end(finding) && (last_run.is_some() || !report.map.snapshots.is_empty()),
    };
    let finding = report.doubts().find(|finding| finding.forbids_start() && !is_harmless(finding))?;
    if let (Kind::BadRecord, Some((path, position, cause))) = (finding.kind, details.undecodable.clone()) {
        return Some(CopyError::Damaged { path, position, cause });
    }
    Some(details.damage.clone().map_or_else(|| CopyError::Unsound(Box::new(finding.clone())), CopyError::Log))
}

/// The newest epoch in the vote file of a directory whose log cannot be used, or zero.
pub(super) async fn voted_epoch(disk: &dyn Disk, path: &Path) -> Result<Epoch, IoError> {
    let Ok(place) = Place::of(disk, &Target::dir(path)).await else { return Ok(Epoch::ZERO) };
    let bytes = read_file(disk, &place.part_dir.join(names::QUORUM_STATE), 1 << 20).await?;
    Ok(bytes
        .and_then(|bytes| QuorumState::parse(&bytes).ok())
        .map_or(Epoch::ZERO, |vote| Epoch(vote.leader_epoch)))
}
