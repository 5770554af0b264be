//! The reserve of a log that is alone: the space with which it can free records on a full disk.
//!
//! Records take no new space unless the reserve is complete. So the program cannot fill the disk beyond the point from which it can
//! drain its log. A removal that finds no space borrows the reserve. It replaces files by others of the same size, so the space comes
//! back afterwards, also if no segment is removed.

use crate::files::reserve::{RESERVE_FILE, fill_reserve, release_reserve};
use crate::lane::shared::state::{LogLane, Reserve};
use kraftlog_io::{IoError, Op};

impl LogLane {
    /// To be called before a group that may need new space. It writes what a full disk has delayed.
    pub(crate) async fn keep_reserve(&mut self) -> Result<(), IoError> {
        match self.reserve {
            Reserve::NotKept | Reserve::Complete => Ok(()),
            Reserve::Short => self.complete_reserve().await,
            Reserve::Lent => {
                let path = self.shared.part_dir.join(RESERVE_FILE);
                Err(IoError::new(Op::Write, path, std::io::ErrorKind::StorageFull))
            }
        }
    }

    /// Frees all space that the log can do without. No append takes it before [`take_reserve_back`](LogLane::take_reserve_back).
    pub(crate) async fn lend_reserve(&mut self) -> Result<(), IoError> {
        self.reserve = Reserve::Lent;
        self.free_space().await?;

        let released = release_reserve(&*self.disk, &self.shared.part_dir).await;
        released.inspect_err(|cause| self.fence_if_unknown(cause))
    }

    /// Takes as much space as there is, before another program does. The next append takes the rest, or gets the error.
    pub(crate) async fn take_reserve_back(&mut self) {
        if matches!(self.reserve, Reserve::Short | Reserve::Lent) && self.shared.fenced().is_none() {
            self.reserve = Reserve::Short;
            let _ = self.complete_reserve().await;
        }
    }

    async fn complete_reserve(&mut self) -> Result<(), IoError> {
        self.fence_if_other_dir().await?;
        let filled = fill_reserve(&*self.disk, &self.shared.part_dir).await;
        filled.inspect_err(|cause| self.fence_if_unknown(cause))?;

        // An epoch may have begun without space for this file.
        if self.shared.contents.with(|contents| self.epochs_are_missing(contents)) {
            self.write_epochs().await?;
        }
        self.reserve = Reserve::Complete;
        Ok(())
    }
}
