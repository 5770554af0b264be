//! What the lane does on a full disk, and the spare file of a store: the space for the snapshot that lets it purge.
//!
//! Records take no new space unless the spare file is complete. So the application cannot fill the disk beyond the point from which it can
//! drain its log. A snapshot, or a state record that finds no space, borrows the spare file. The space comes back with the next purge.

use crate::files::spare::{SPARE_BYTES, SPARE_FILE, fill_spare, release_spare};
use crate::lane::shared::state::{LogLane, Spare};
use kraftlog_io::{IoError, Op};

impl LogLane {
    /// To be called before a group that may need new space.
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

    pub(crate) async fn has_less_free_space_than(&self, bytes: u64) -> bool {
        self.disk.free_bytes(&self.shared.part_dir).await.is_ok_and(|free| free < bytes)
    }

    /// Frees the spare file if the disk is nearly full. One [`end_loan`](LogLane::end_loan) must follow.
    pub(crate) async fn begin_loan(&mut self) {
        self.loans += 1;

        let is_needed = self.has_less_free_space_than(SPARE_BYTES).await;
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

    /// Runs a step without which an operation cannot go on. If the disk is full, frees space and repeats it: also the space of the
    /// spare file, if the log keeps one and has not lent it. Not for the middle of a change of the active segment.
    pub(crate) async fn with_space(
        &mut self,
        step: impl AsyncFnOnce(&mut LogLane) -> Result<(), IoError> + Copy,
    ) -> Result<(), IoError> {
        match step(self).await {
            Err(cause) if self.is_full(&cause) => {}
            done => return done,
        }

        let borrows = matches!(self.spare, Spare::Short | Spare::Complete);
        let freed = if borrows { self.lend_spare().await } else { self.free_space().await };
        let done = if freed.is_ok() { step(self).await } else { freed };

        if borrows {
            self.take_spare_back().await;
        }
        done
    }

    async fn complete_spare(&mut self) -> Result<(), IoError> {
        self.spare = Spare::Short;
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.cause.clone());
        }

        self.fence_if_other_dir().await?;
        let filled = fill_spare(&*self.disk, &*self.shared.rt, &self.shared.part_dir).await;
        filled.inspect_err(|cause| self.fence_if_unknown(cause))?;
        self.spare = Spare::Complete;
        Ok(())
    }
}
