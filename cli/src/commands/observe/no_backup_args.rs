//! Stands for `backup_args` in a build without the feature `backup`.

use clap::Args;
use std::path::Path;

#[derive(Args)]
pub(crate) struct ObserveBackupArgs {}

impl ObserveBackupArgs {
    pub(crate) fn new_line_steps(&self, _: &Path) -> Vec<String> {
        Vec::new()
    }
}
