//! The partition directory while recovery changes it, and the smallest steps of that.

use crate::files::steps::FILE_MODE;
use crate::recover::read::found_dir::FoundDir;
use crate::values::kind::LogKind;
use crate::values::outcome::open_report::OpenReport;
use kraftlog_io::{Disk, IoError, Rt, atomic};
use std::path::Path;

/// What all steps that change the directory work with.
pub(crate) struct Apply<'a> {
    pub(crate) disk: &'a dyn Disk,
    pub(crate) rt: &'a dyn Rt,
    pub(crate) part_dir: &'a Path,
    pub(crate) kind: LogKind,
    pub(crate) found: &'a FoundDir,
    pub(crate) report: &'a mut OpenReport,
}

impl Apply<'_> {
    pub(super) async fn replace(&self, name: &str, bytes: &[u8]) -> Result<(), IoError> {
        atomic::replace(self.disk, &self.part_dir.join(name), bytes, FILE_MODE).await
    }
}
