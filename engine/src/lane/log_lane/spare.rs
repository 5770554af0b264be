//! The spare file of a log of own records: the space with which it can free records on a full disk.
//!
//! Records take no new space unless the spare file is complete. So the program cannot fill the disk beyond the point from which it can
//! drain its log. A snapshot, a removal, a vote, or a truncation that finds no space borrows the spare file. The space comes back with the removal, which replaces
//! files by others of about the same size, also if no segment is removed.

use crate::files::spare::{SPARE_BYTES, SPARE_FILE, fill_spare, release_spare};
use crate::lane::shared::ops::Lend;
use crate::lane::shared::state::{LogLane, Spare};
use kraftlog_io::{IoError, Op};

impl LogLane {
    /// To be called before a group that may need new space. It writes what a full disk has delayed.
    pub(crate) async fn keep_spare(&mut self) -> Result<(), IoError> {
        match self.spare {
            Spare::NotKept | Spare::Complete => Ok(()),
            Spare::Short => self.complete_spare().await,
            Spare::Lent => {
                let path = self.shared.part_dir.join(SPARE_FILE);
                Err(IoError::new(Op::Write, path, std::io::ErrorKind::StorageFull))
            }
        }
    }

    pub(crate) async fn begin_loan(&mut self, when: Lend) {
        self.loans += 1;

        let is_needed = when == Lend::Always
            || self.disk.free_bytes(&self.shared.part_dir).await.is_ok_and(|free| free < SPARE_BYTES);
        if is_needed && self.shared.fenced().is_none() {
            // The borrower meets the same error.
            let _ = self.lend_spare().await;
        }
    }

    pub(crate) async fn end_loan(&mut self) {
        self.loans -= 1;
        if self.loans == 0 {
            self.take_spare_back().await;
        }
    }

    pub(crate) async fn refill_spare(&mut self) {
        if self.spare == Spare::Short {
            self.take_spare_back().await;
        }
    }

    /// Frees all space that the log can do without. No append takes it before [`take_spare_back`](LogLane::take_spare_back).
    async fn lend_spare(&mut self) -> Result<(), IoError> {
        self.spare = Spare::Lent;
        self.free_space().await?;

        let released = release_spare(&*self.disk, &self.shared.part_dir).await;
        released.inspect_err(|cause| self.fence_if_unknown(cause))
    }

    /// Takes as much space as there is, before another program does. The next append takes the rest, or gets the error.
    async fn take_spare_back(&mut self) {
        if matches!(self.spare, Spare::Short | Spare::Lent) && self.shared.fenced().is_none() {
            let _ = self.complete_spare().await;
        }
    }

    /// Frees space for a step that has found the disk full: also that of the spare file, if the log keeps one and has not lent it.
    pub(crate) async fn with_all_space(
        &mut self,
        step: impl AsyncFnOnce(&mut LogLane) -> Result<(), IoError>,
    ) -> Result<(), IoError> {
        let borrows = matches!(self.spare, Spare::Short | Spare::Complete);
        let freed = if borrows { self.lend_spare().await } else { self.free_space().await };
        let done = if freed.is_ok() { step(self).await } else { freed };

        if borrows {
            // The operation may not be over, so the other small files must wait.
            let _ = self.fill_spare().await;
        }
        done
    }

    /// Takes the space back. The next append still checks it.
    async fn fill_spare(&mut self) -> Result<(), IoError> {
        self.spare = Spare::Short;
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.cause.clone());
        }

        self.fence_if_other_dir().await?;
        let filled = fill_spare(&*self.disk, &self.shared.part_dir).await;
        filled.inspect_err(|cause| self.fence_if_unknown(cause))
    }

    async fn complete_spare(&mut self) -> Result<(), IoError> {
        self.fill_spare().await?;

        // An epoch may have begun without space for this file.
        if self.shared.log_state.with(|state| self.epochs_are_missing(state)) {
            self.write_epochs().await?;
        }
        self.spare = Spare::Complete;
        Ok(())
    }
}
