//! At first, the log lane recovers the directory, makes the shared state, and starts the read lane.

use crate::files::active_segment::ActiveSegment;
use crate::files::dir::{LogLease, MetadataDir};
use crate::files::record_file::RecordFile;
use crate::files::spare::release_spare;
use crate::lane::commit_delay::CommitDelay;
use crate::lane::pace::FastestCommit;
use crate::lane::read_lane;
use crate::lane::shared::cleaning::Cleaning;
use crate::lane::shared::failure::ReceivedFailures;
use crate::lane::shared::order::Order;
use crate::lane::shared::snapshots::Snapshots;
use crate::lane::shared::state::{LogLane, RecordWriter, Shared, Spare};
use crate::lane::shared::state_file::StateFile;
use crate::log_state::epochs::EpochCache;
use crate::log_state::log::{LogState, Recovered};
use crate::log_state::removal::Removed;
use crate::log_state::state::STATE_FILE;
use crate::log_state::state_record::DecodedFile;
use crate::log_state::vote::{OwnId, RecordedVote};
use crate::metrics::Metrics;
use crate::recover::apply::full_disk::{BLOCK_BYTES, needs_space};
use crate::recover::apply::partition_dir::Apply;
use crate::recover::decide::scan_result::ScanResult;
use crate::recover::decide::vanished_log::check_not_vanished;
use crate::recover::decide::voters::control_history;
use crate::recover::read::dir_kind::dir_kind;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::run::{Recovery, offered, part_dir, recover};
use crate::sync::ending::Ending;
use crate::sync::fence::Fence;
use crate::sync::observed::Observed;
use crate::sync::queue::Queue;
use crate::sync::semaphore::Semaphore;
use crate::sync::{AtomicBool, Mutex, OnceLock};
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::OpenReport;
use crate::values::target::target;
use kraftlog_codecs::names;
use kraftlog_io::Disk;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use tracing::{Span, instrument};

/// A crash can leave a segment without its index. On a full disk, a store gets the space for such files from its spare file.
pub(crate) async fn start_with_spare(
    disk: &Arc<dyn Disk>,
    dir: &MetadataDir,
    lease: &Arc<LogLease>,
    config: LogConfig,
) -> Result<(OpenReport, LogLane), OpenError> {
    match start(disk, dir, lease, config.clone()).await {
        Err(OpenError::NoSpace { .. }) if config.kind.is_store() => {
            release_spare(&**disk, &dir.path().join(names::METADATA_PARTITION_DIR)).await?;
            start(disk, dir, lease, config).await
        }
        started => started,
    }
}

#[instrument(name = "kraftlog.open", target = "kraftlog::lane::log_lane::start", skip_all, fields(dir = %dir.path().display(), start, end))]
async fn start(
    disk: &Arc<dyn Disk>,
    dir: &MetadataDir,
    lease: &Arc<LogLease>,
    mut config: LogConfig,
) -> Result<(OpenReport, LogLane), OpenError> {
    // Before the first write: Kafka deletes the lock file when it stops, also if another process has locked it.
    if !dir.inner().lock_is_intact() {
        return Err(OpenError::LockLost { path: dir.path().to_path_buf() });
    }
    let part_path = dir.path().join(names::METADATA_PARTITION_DIR);
    if disk.stat(&part_path).await?.is_none() {
        // Recovery would create the folder before it refuses.
        dir_kind(&**disk, &part_path, &FoundDir::empty(), &config).await?.check(dir.path(), config.kind)?;
        if config.role == Role::Voter {
            check_not_vanished(&**disk, dir.path(), &config).await?;
            dir.inner().check_log_is_back(None)?;
        }
    }

    let part_dir = part_dir(&**disk, dir.path()).await?;
    disk.keep_dir(&part_dir).await?;
    let Recovery { found, scan_result, mut report, applied, record_file, own_id } =
        recover(&**disk, dir, &part_dir, &config).await?;
    config.node_id = own_id.known();
    let recovered = Recovered {
        start: scan_result.plan.start,
        store_start: config.kind.is_store().then(|| scan_result.store_start(&found)),
        end: scan_result.gathered.end,
        committed: found.state.as_ref().map_or(Offset::ZERO, |state| state.committed),
        segments: applied.segments,
        last: scan_result.gathered.last,
        epochs: EpochCache::new(applied.epochs),
        control: control_history(&config, &scan_result)?,
        marks: scan_result.gathered.marks.clone(),
        snapshots: offered(&found.catalog, &scan_result),
    };
    let shared = shared(dir, lease, config, part_dir, recovered);
    let mut lane = lane(disk, &shared, applied.active, &found, own_id);
    if shared.config.kind.is_store() {
        lane.start_store(&found, &scan_result, record_file).await?;
    }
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
        shared.log_state.with(|log_state| log_state.segments().map(|segment| segment.base).collect());
    // If it waits for space, the lane writes it before the first append.
    let written = lane.write_state(false).await;
    report.note_if_disk_is_full(&shared.part_dir.join(STATE_FILE), 1, written)?;
    lane.update_marker().await?;
    let mut apply = Apply {
        disk: &**disk,
        rt: &**dir.rt(),
        part_dir: &shared.part_dir,
        kind: shared.config.kind,
        found: &found,
        report: &mut report,
    };
    apply.clean_up(&scan_result.plan, &bases).await?;
    lane.refill_spare().await;
    if let Some(fenced) = shared.fenced() {
        return Err(fenced.cause.clone().into());
    }
    let ends = shared.log_state.view();
    (report.start, report.end, report.segments) = (ends.start, ends.end, bases.len());
    Span::current().record("start", ends.start.0).record("end", ends.end.0);
    if report.is_quiet() {
        tracing::info!(target: target!(), "{report}");
    } else {
        tracing::warn!(target: target!(), "{report}");
    }

    // This comes last, because nothing would end that lane after a failure or a panic here.
    shared.spawn_busy_lane("kraftlog-read", read_lane::run)?;
    Ok((report, lane))
}

impl LogLane {
    /// Takes over the state record of a store, or writes the first one. For a store of an earlier release, that write is the
    /// commit point of the migration.
    async fn start_store(
        &mut self,
        found: &FoundDir,
        scan_result: &ScanResult,
        file: RecordFile,
    ) -> Result<(), OpenError> {
        let is_salvage = self.shared.config.is_salvage();
        let recorded = found.store_state().and_then(|state| state.snapshot).filter(|_| !is_salvage);
        self.shared.log_state.change(|log| {
            log.current_snapshot = scan_result.plan.latest.or(recorded);
            log.purged_end = found.purged_end().filter(|end| log.place_before(end.offset).is_some());
            // Only Kafka's log forgets the high watermark.
            log.raise_high_watermark(log.committed());
        });
        // New records will reuse the offsets that a salvage gives up, and the state may refer to the old ones.
        let is_outdated =
            |record: &&DecodedFile| is_salvage && record.durable_end() > scan_result.gathered.end;
        let record = found.record.as_ref().filter(|record| !is_outdated(record));
        *self.shared.hard_state.lock() = record.and_then(|record| record.hard_state().cloned());

        let named = found.state.as_ref().map_or(0, |state| state.record_number);
        let number = found.record.as_ref().map_or(named, DecodedFile::number);
        // A salvage begins another history.
        let log_id = found.store_state().and_then(|state| state.log_id).filter(|_| !is_salvage);
        self.record = RecordWriter {
            log_id: log_id.or_else(|| Some(self.shared.rt.random())),
            file,
            number,
            is_index_unsynced: found.is_state_file_outdated,
            ..RecordWriter::default()
        };

        if found.store_state().is_none() || is_salvage {
            let purged_end = self.find_purged_end(scan_result.plan.start).await;
            self.shared.log_state.change_quietly(|log| log.purged_end = purged_end);
            self.update_state_record(|_, _| {}).await.map_err(needs_space(4 * BLOCK_BYTES))?;
        }

        // Only the scan could show that the segment before an empty one is purged.
        let purged = self.shared.log_state.change(|log| log.remove_before(log.ends().start));
        Ok(self.shared.delete_files(&*self.disk, &Removed::of_segments(purged)).await?)
    }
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
    let log_state = LogState::new(recovered, config.tail_cache_bytes_max, Arc::clone(&fence));
    let order = Order::new(log_state.ends().end, log_state.last_epoch());
    let log_state = Arc::new(Observed::new(log_state));
    Arc::new(Shared {
        rt: Arc::clone(dir.rt()),
        dir: dir.path().to_path_buf(),
        part_dir,
        learned_cluster_id: Arc::clone(&dir.inner().learned_cluster_id),
        log_queue: Queue::new(order),
        failures_received: ReceivedFailures::new(),
        read_queue: Queue::new(()),
        open_segments: read_lane::no_open_segments(),
        budget: Arc::new(Semaphore::new(config.queue_bytes_max)),
        snapshots: Snapshots::new(Arc::clone(&log_state), dir.rt().monotonic()),
        cleaning: Cleaning::new(),
        fastest_commit: FastestCommit::new(),
        log_state,
        metrics: Arc::new(Metrics::new(dir.backend().clone(), Arc::clone(dir.rt()))),
        fence,
        ending: Arc::new(Ending::new()),
        conflict: OnceLock::new(),
        hard_state: Mutex::new(None),
        is_commit_recorded: AtomicBool::new(true),
        running: Arc::default(),
        lease: Arc::downgrade(lease),
        config,
    })
}

fn lane(
    disk: &Arc<dyn Disk>,
    shared: &Arc<Shared>,
    active: ActiveSegment,
    found: &FoundDir,
    own_id: OwnId,
) -> LogLane {
    shared.log_queue.with(|order, _| {
        order.set_recorded(found.quorum.as_ref());
        order.new_voter_mark = found.new_voter_mark();
    });
    LogLane {
        disk: Arc::clone(disk),
        active,
        vote: RecordedVote::new(found.quorum.clone(), own_id),
        node_id: own_id.known().or(found.node_id.known()),
        has_marker: None,
        epochs_on_disk: shared.log_state.with(|log_state| log_state.epochs().last()),
        is_shortened: false,
        state_file: StateFile::default(),
        record: RecordWriter::default(),
        spare: if shared.config.kind.is_store() { Spare::Short } else { Spare::NotKept },
        loans: 0,
        producer_snapshots: found.producer_snapshots.clone(),
        damaged: None,
        pending: VecDeque::new(),
        expected: None,
        commit_delay: CommitDelay::default(),
        checked_at: None,
        borrowers_panic: None,
        pause_for: None,
        shared: Arc::clone(shared),
    }
}
