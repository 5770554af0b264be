//! Opening a log: the lane starts, reads the directory, decides, repairs, and reports what it did.

use crate::blocking::block_on;
use crate::config::{LogConfig, Role};
use crate::control::ControlHistory;
use crate::decompress::with_decompressed;
use crate::dir::{LogLease, MetadataDir};
use crate::epochs::EpochCache;
use crate::fence::Fence;
use crate::handle::MetadataLog;
use crate::lane::budget::Budget;
use crate::lane::cleaning::Cleaning;
use crate::lane::log_lane::{LogLane, StateFile};
use crate::lane::oneshot::oneshot;
use crate::lane::ops::Order;
use crate::lane::pace::FastestCommit;
use crate::lane::queue::Queue;
use crate::lane::read_lane;
use crate::log::active::ActiveSegment;
use crate::log::contents::{Contents, Recovered};
use crate::log::observed::Observed;
use crate::log::open_error::OpenError;
use crate::log::open_report::{OpenReport, Scanned};
use crate::metrics::Metrics;
use crate::recover::apply::Applied;
use crate::recover::found::{self, FoundDir};
use crate::recover::partition_dir::Apply;
use crate::recover::survey::{Survey, survey};
use crate::shared::Shared;
use crate::snapshot::{Catalog, Snapshots};
use crate::state::STATE_FILE;
use crate::sync::OnceLock;
use crate::types::{Epoch, Offset, VoterSet};
use crate::vote::RecordedVote;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::VersionData;
use kraftlog_io::{Disk, IoError, Op, atomic};
use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use tracing::{Span, field, instrument};

impl MetadataLog {
    /// Opens the metadata log of a locked directory, and recovers it from any earlier crash. Creates it if there is none.
    /// [`OpenReport`] says what was found and done.
    ///
    /// On return, everything that the log reports as durable is on stable storage: bytes that may be only in the cache of
    /// the operating system have been written again. If an earlier log in the same directory is still being closed in this
    /// process, this waits for it.
    ///
    /// # Errors
    /// [`OpenError`]. A refusal changes nothing, except that a missing partition directory is created.
    ///
    /// # Cancel safety
    /// Dropping the future closes the log again as soon as it is open.
    pub async fn open(dir: MetadataDir, config: LogConfig) -> Result<(MetadataLog, OpenReport), OpenError> {
        config.check()?;
        let lease = loop {
            if let Some(lease) = dir.inner().claim_log() {
                break Arc::new(lease);
            }
            if !dir.inner().log_is_draining() {
                return Err(OpenError::AlreadyOpen { path: dir.path().to_path_buf() });
            }
            dir.inner().log_freed().await;
        };
        let rt = Arc::clone(dir.rt());
        let mut opening = Opening(Arc::downgrade(&lease));
        let (answer, opened) = oneshot();
        let lane_dir = dir.path().to_path_buf();
        rt.spawn_busy_lane(
            "kraftlog-log",
            &lane_dir,
            Box::new(move |disk| {
                Box::pin(async move {
                    let opened = open(&disk, &dir, &lease, config).await;
                    // From now on the lanes hold the lock, through the lease.
                    drop(dir);
                    match opened {
                        Ok((log, report, lane)) => {
                            let running = lane.shared.running.enter();
                            // If the caller does not wait any more, the handle is dropped here, and the lane ends.
                            answer.send(Ok((log, report)));
                            lane.run().await;
                            drop(disk);
                            drop(lease);
                            drop(running);
                        }
                        Err(error) => {
                            // The caller may try again at once.
                            drop(disk);
                            drop(lease);
                            answer.send(Err(error));
                        }
                    }
                })
            }),
        )?;
        let opened = opened.into_answer().await.unwrap_or(Err(OpenError::LaneGone));
        opening.0 = Weak::new();
        opened
    }

    /// As [`open`](MetadataLog::open), blocking this thread.
    ///
    /// # Errors
    /// Those of [`open`](MetadataLog::open).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn open_blocking(
        dir: MetadataDir,
        config: LogConfig,
    ) -> Result<(MetadataLog, OpenReport), OpenError> {
        let rt = Arc::clone(dir.rt());
        block_on(&*rt, MetadataLog::open(dir, config))
    }
}

/// If the caller does not wait any more, the next open in this process does not find an open log, but waits.
struct Opening(Weak<LogLease>);

impl Drop for Opening {
    fn drop(&mut self) {
        if let Some(lease) = self.0.upgrade() {
            lease.drains();
        }
    }
}

#[instrument(name = "kraftlog.open", skip_all, fields(dir = %dir.path().display(), start, end))]
async fn open(
    disk: &Arc<dyn Disk>,
    dir: &MetadataDir,
    lease: &Arc<LogLease>,
    config: LogConfig,
) -> Result<(MetadataLog, OpenReport, LogLane), OpenError> {
    // Before the first write: Kafka deletes the lock file when it stops, also if another process has locked it.
    if !dir.inner().lock_is_intact() {
        return Err(OpenError::LockLost { path: dir.path().to_path_buf() });
    }
    let part_dir = part_dir(&**disk, dir.path()).await?;
    disk.keep_dir(&part_dir).await?;
    let Recovery { found, survey, mut report, applied } = recover(&**disk, dir, &part_dir, &config).await?;
    let recovered = Recovered {
        start: survey.plan.start,
        end: survey.gathered.end,
        committed: found.state.as_ref().map_or(Offset::ZERO, |state| state.committed),
        segments: applied.segments,
        last: survey.gathered.last,
        epochs: EpochCache::new(applied.epochs),
        control: control_history(&config, &survey)?,
        marks: survey.gathered.marks.clone(),
        snapshots: offered(&found.catalog, &survey),
    };
    let shared = shared(dir, lease, config, part_dir, recovered);
    let mut lane = lane(disk, &shared, applied.active, &found);
    if report.waits_for_space(names::LEADER_EPOCH_CHECKPOINT) {
        lane.epochs_on_disk = None;
    } else if report.epochs_rebuilt.is_none()
        && let Ok(entries) = &found.epochs
        && let Some(last) = entries.last()
    {
        // It may have an epoch that was begun and has no batch.
        lane.epochs_on_disk = Some(Epoch(last.epoch));
    }
    let bases: Vec<Offset> =
        shared.contents.with(|contents| contents.segments().map(|segment| segment.base).collect());
    // If it waits for space, the lane writes it before the first append.
    let written = lane.write_state(false).await;
    report.note_if_disk_is_full(&shared.part_dir.join(STATE_FILE), 1, written)?;
    let mut apply = Apply {
        disk: &**disk,
        rt: &**dir.rt(),
        part_dir: &shared.part_dir,
        found: &found,
        report: &mut report,
    };
    apply.clean_up(&survey.plan, &bases).await?;
    let ends = shared.contents.view();
    (report.start, report.end, report.segments) = (ends.start, ends.end, bases.len());
    Span::current().record("start", ends.start.0).record("end", ends.end.0);
    shared.rt.spawn_busy_lane("kraftlog-read", &shared.part_dir, shared.counted(read_lane::run))?;
    shared.cleaning.start_if_needed(&shared);
    if report.is_quiet() {
        tracing::info!("{report}");
    } else {
        tracing::warn!("{report}");
    }
    Ok((MetadataLog::new(shared, dir), report, lane))
}

/// What was found in the partition directory, and what was done about it.
struct Recovery {
    found: FoundDir,
    survey: Survey,
    report: OpenReport,
    applied: Applied,
}

/// Reads the partition directory, decides, and repairs the log.
#[instrument(name = "kraftlog.recover", skip_all, fields(scanned, batches, end))]
async fn recover(
    disk: &dyn Disk,
    dir: &MetadataDir,
    part_dir: &Path,
    config: &LogConfig,
) -> Result<Recovery, OpenError> {
    let found = found::look(disk, part_dir, config).await?;
    let mut survey = survey(disk, part_dir, config, &found).await?;
    // Also a check: a refusal changes nothing.
    let control = control_history(config, &survey)?;
    check_static_voters(config, part_dir, &found, &control)?;
    let mut report = report(dir, part_dir, &found, &survey);
    let span = Span::current();
    span.record("scanned", field::debug(report.scanned)).record("batches", report.batches);
    let mut apply = Apply { disk, rt: &**dir.rt(), part_dir, found: &found, report: &mut report };
    let applied = apply.apply(&mut survey).await?;
    span.record("end", survey.gathered.end.0);
    Ok(Recovery { found, survey, report, applied })
}

/// The partition directory, which is created if it is missing. On return its name is durable, also if it existed: the
/// process that created it may have been killed before the sync, and Kafka never syncs it.
async fn part_dir(disk: &dyn Disk, dir: &Path) -> Result<PathBuf, IoError> {
    let path = dir.join(names::METADATA_PARTITION_DIR);
    if let Some(entry) = disk.stat(&path).await?
        && entry.kind != kraftlog_io::EntryKind::Dir
    {
        let cause = std::io::Error::from(std::io::ErrorKind::NotADirectory);
        return Err(IoError::new(Op::Open, path, cause));
    }
    atomic::create_dir_durably(disk, &path).await?;
    Ok(path)
}

/// Voters and kraft.version from the newest snapshot and the log after it.
pub(crate) fn control_history(config: &LogConfig, survey: &Survey) -> Result<ControlHistory, OpenError> {
    let mut control = ControlHistory::new(config.static_voters.clone());
    let latest = survey.plan.latest.and_then(|id| survey.inspected.iter().find(|one| one.id == id));
    match latest.map(|one| (one.id, &one.content)) {
        Some((id, Ok(head))) => control.load_snapshot(id, head.kraft_version, head.voters.clone())?,
        _ => control.reset(survey.plan.start),
    }
    for (_, bytes) in &survey.gathered.control {
        if let Ok(batch) = Batch::parse(bytes) {
            with_decompressed(&batch, |batch| control.apply(batch))?;
        }
    }
    control.known_up_to(survey.gathered.end);
    Ok(control)
}

/// Refuses another static voter set than the one in `quorum-state`. The old and the new set may have no common majority, and
/// could elect two leaders.
pub(crate) fn check_static_voters(
    config: &LogConfig,
    part_dir: &Path,
    found: &FoundDir,
    control: &ControlHistory,
) -> Result<(), OpenError> {
    let recorded = found.quorum.as_ref().map(|state| &state.version_data);
    let (Some(set), Some(VersionData::V0 { current_voters, .. })) = (&config.static_voters, recorded) else {
        return Ok(());
    };
    // An observer does not vote, and since kraft.version 1 the voters are in the log.
    if config.role == Role::Observer || control.last_kraft_version() > 0 || current_voters.is_empty() {
        return Ok(());
    }
    let recorded: BTreeSet<i32> = current_voters.iter().copied().collect();
    let configured: BTreeSet<i32> = set.voters.iter().map(|voter| voter.id).collect();
    if recorded == configured {
        return Ok(());
    }
    Err(OpenError::VoterSetMismatch { path: part_dir.join(names::QUORUM_STATE), recorded, configured })
}

/// The newest voter set in the log or in a snapshot of this log directory. This changes nothing, and refuses what an open would
/// refuse.
pub(crate) async fn recorded_voters(
    disk: &dyn Disk,
    dir: &Path,
    config: &LogConfig,
) -> Result<Option<VoterSet>, OpenError> {
    let part_dir = dir.join(names::METADATA_PARTITION_DIR);
    if disk.stat(&part_dir).await?.is_none() {
        return Ok(None);
    }
    let found = found::look(disk, &part_dir, config).await?;
    let survey = survey(disk, &part_dir, config, &found).await?;
    let control = control_history(config, &survey)?;
    check_static_voters(config, &part_dir, &found, &control)?;
    // The static voters have no offset.
    Ok(control.last_voters().and_then(|(offset, voters)| offset.map(|_| voters.clone())))
}

fn report(dir: &MetadataDir, part_dir: &Path, found: &FoundDir, survey: &Survey) -> OpenReport {
    OpenReport {
        path: part_dir.to_path_buf(),
        backend: dir.backend().clone(),
        start: survey.plan.start,
        end: survey.gathered.end,
        last_epoch: survey.gathered.last_epoch,
        segments: survey.segments.len(),
        scanned: if survey.gathered.end == Offset::ZERO { Scanned::All } else { survey.scanned },
        batches: survey.batches,
        snapshot: survey.plan.latest,
        kafka_was_here: found.state.is_some() && found.kafka_was_here(),
        torn_tail: None,
        zero_tail_bytes: 0,
        rewritten_bytes: 0,
        indexes_rebuilt: Vec::new(),
        epochs_rebuilt: None,
        state_fault: found.state_fault.clone(),
        quorum_state_missing: found.quorum.is_none() && survey.gathered.end > Offset::ZERO,
        vote_without_log: vote_without_log(found, survey),
        truncated_to: None,
        set_aside: Vec::new(),
        removed: Vec::new(),
        malformed: found.malformed.clone(),
        no_space: None,
    }
}

fn vote_without_log(found: &FoundDir, survey: &Survey) -> Option<Epoch> {
    let is_empty = survey.gathered.end == Offset::ZERO && survey.plan.start == Offset::ZERO;
    let epoch = found.quorum.as_ref().map(|state| Epoch(state.leader_epoch));
    epoch.filter(|epoch| is_empty && *epoch > Epoch::ZERO)
}

/// What all lanes and handles share.
fn shared(
    dir: &MetadataDir,
    lease: &Arc<LogLease>,
    config: LogConfig,
    part_dir: PathBuf,
    recovered: Recovered,
) -> Arc<Shared> {
    let fence = Arc::new(Fence::new());
    let contents = Contents::new(recovered, config.tail_cache_bytes_max, Arc::clone(&fence));
    let order = Order {
        next: contents.ends().end,
        last_epoch: contents.last_epoch(),
        leading: None,
        recorded_epoch: None,
        recording: VecDeque::new(),
        holds: 0,
        turn: 0,
    };
    let contents = Arc::new(Observed::new(contents));
    Arc::new(Shared {
        rt: Arc::clone(dir.rt()),
        dir: dir.path().to_path_buf(),
        part_dir,
        log_queue: Queue::new(order),
        read_queue: Queue::new(()),
        budget: Arc::new(Budget::new(config.queue_bytes_max)),
        snapshots: Snapshots::new(Arc::clone(&contents), dir.rt().monotonic()),
        cleaning: Cleaning::new(),
        fastest_commit: FastestCommit::new(),
        contents,
        metrics: Arc::new(Metrics::new(dir.backend().clone())),
        fence,
        conflict: OnceLock::new(),
        running: Arc::default(),
        lease: Arc::downgrade(lease),
        config,
    })
}

fn lane(disk: &Arc<dyn Disk>, shared: &Arc<Shared>, active: ActiveSegment, found: &FoundDir) -> LogLane {
    let recorded = found.quorum.as_ref().map(|state| Epoch(state.leader_epoch));
    shared.log_queue.with(|order, _| order.recorded_epoch = recorded);
    LogLane {
        disk: Arc::clone(disk),
        active,
        vote: RecordedVote::new(found.quorum.clone(), shared.config.node_id),
        epochs_on_disk: shared.contents.with(|contents| contents.epochs().last()),
        state_file: StateFile::default(),
        producer_snapshots: found.producer_snapshots.clone(),
        damaged: None,
        pending: VecDeque::new(),
        last_group: 0,
        other_writer_checked_at: None,
        borrowers_answer: None,
        is_in_pause: false,
        shared: Arc::clone(shared),
    }
}

/// The snapshots that are left after the plan has removed or renamed some.
fn offered(found: &Catalog, survey: &Survey) -> Catalog {
    let mut catalog = found.clone();
    for id in survey.plan.stale.iter().chain(survey.plan.set_aside.iter().map(|(id, _)| id)) {
        catalog.remove(*id);
    }
    catalog
}
