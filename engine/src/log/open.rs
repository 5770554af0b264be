//! Opening a log: takes the directory, starts the log lane, and waits for its report.

use crate::files::dir::{LogLease, MetadataDir};
use crate::lane::cleaning_lane::start_cleaning_if_needed;
use crate::lane::log_lane::run::EndOfLog;
use crate::lane::log_lane::start::start_with_spare;
use crate::lane::shared::lifetime::guarded;
use crate::log::handle::{KeepsOpen, MetadataLog};
use crate::sync::blocking::block_on;
use crate::sync::oneshot::{Sender, oneshot};
use crate::values::config::LogConfig;
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::OpenReport;
use kraftlog_io::Disk;
use kraftlog_io::rt::LocalFuture;
use std::sync::{Arc, Weak};

const LANE: &str = "kraftlog-log";

impl MetadataLog {
    /// Opens the metadata log of a locked directory, and recovers it from any earlier crash. Creates it if there is none.
    /// [`OpenReport`] says what was found and done.
    ///
    /// On return, everything that the log reports as durable is on stable storage: bytes that may be only in the cache of
    /// the operating system have been written again. If an earlier log in the same directory is still being closed in this
    /// process, this waits for it.
    ///
    /// # Errors
    /// [`OpenError`]. [`OpenError::WrongKind`] for the directory of a `Wal` or a `RaftStore`. A refusal changes nothing, except that a missing partition directory is created.
    ///
    /// # Cancel safety
    /// Dropping the future closes the log again as soon as it is open. The next open in this process waits for that.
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
        let (in_use, dir) = (dir.hold(), dir.into_lock_only());
        rt.spawn_busy_lane(
            LANE,
            &lane_dir,
            Box::new(move |disk| recover_and_serve(disk, dir, lease, config, answer)),
        )?;
        let opened = opened.into_answer().await.unwrap_or(Err(OpenError::LaneGone));
        opening.0 = Weak::new();
        opened.map(|(open, report)| (MetadataLog::new(open, in_use), report))
    }

    /// As [`open`](MetadataLog::open), blocking this thread.
    ///
    /// # Errors
    /// Those of [`open`](MetadataLog::open).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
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

/// The whole life of the log lane.
#[inline(never)]
fn recover_and_serve(
    disk: Arc<dyn Disk>,
    dir: MetadataDir,
    lease: Arc<LogLease>,
    config: LogConfig,
    answer: Sender<Result<(KeepsOpen, OpenReport), OpenError>>,
) -> LocalFuture<'static, ()> {
    Box::pin(async move {
        let opened = start_with_spare(&disk, &dir, &lease, config).await;
        // From now on the lanes hold the lock, through the lease.
        drop(dir);
        match opened {
            Ok((report, lane)) => {
                let shared = Arc::clone(&lane.shared);
                let open = KeepsOpen(Arc::clone(&shared));
                let weak = Arc::downgrade(&shared);
                // Dropped in this order: `close` waits until no lane runs, and then the directory is free.
                let held = (EndOfLog(Arc::clone(&shared)), disk, lease, shared.running.enter());

                let serving = async move {
                    start_cleaning_if_needed(&shared);
                    // If the caller does not wait any more, `open` is dropped here, and the lane ends.
                    answer.send(Ok((open, report)));
                    shared.rt.run_as_task(Box::pin(lane.run())).await;
                };
                guarded(weak, LANE, Box::pin(serving), held).await;
            }
            Err(error) => {
                // The caller may try again at once.
                drop(disk);
                drop(lease);
                answer.send(Err(error));
            }
        }
    })
}
