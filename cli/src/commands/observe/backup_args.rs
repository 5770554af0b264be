//! The options of `observe` for backups.

use crate::base::exit::Failure;
use crate::base::quoting::{absolute, quote};
use crate::options::backup_target::TargetArgs;
use crate::options::keep::Keep;
use crate::options::point::duration;
use crate::options::store::{HEADING, StoreArgs, failure};
use clap::{Args, value_parser};
use kraftlog_backup::{Location, Recipient, Schedule, Store};
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Args)]
pub(crate) struct ObserveBackupArgs {
    /// Write backups to this store: a folder or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "STORE", help_heading = HEADING)]
    backup_to: Option<PathBuf>,
    /// After a change, the next backup begins within this time. Without a change, one begins each hour.
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = duration, requires = "backup_to", help_heading = HEADING)]
    backup_every: Duration,
    /// Large backups come less often, so that a day has at most this many GiB. One comes each hour in any case.
    #[arg(long, value_name = "GIB", default_value_t = 10, value_parser = value_parser!(u32).range(1..), requires = "backup_to")]
    #[arg(help_heading = HEADING)]
    backup_gib_per_day: u32,
    #[command(flatten)]
    target: TargetArgs,
    #[command(flatten)]
    store: StoreArgs,
}

/// Where and when an observer writes backups.
pub(crate) struct BackupPlan {
    pub(super) store: Store,
    pub(super) recipients: Vec<Recipient>,
    pub(super) keep: Option<Keep>,
    pub(super) schedule: Schedule,
}

impl ObserveBackupArgs {
    /// Checks all that needs no request.
    pub(crate) fn plan(&self, dir: &Path) -> Result<Option<BackupPlan>, Failure> {
        let usage = |text: &str| Err(Failure::usage(text));
        let Some(path) = &self.backup_to else {
            return if self.target.is_used() {
                usage("--recipient, --no-encryption, and --keep need --backup-to")
            } else {
                Ok(None)
            };
        };

        let to = Location::parse(path).map_err(failure)?;
        if path == Path::new("-") || to.split_file().is_some() {
            return usage("--backup-to takes a store, not a file; name a folder or s3://BUCKET/PREFIX");
        } else if self.backup_every > Schedule::INTERVAL_MAX {
            return usage("--backup-every is at most 1h");
        }
        to.refuse_as_target(dir).map_err(failure)?;

        Ok(Some(BackupPlan {
            recipients: self.target.recipients(&to)?,
            store: self.store.open(to)?,
            keep: self.target.keep,
            schedule: Schedule::new(self.backup_every, u64::from(self.backup_gib_per_day) << 30),
        }))
    }

    /// For an observer that has stopped to protect its copy.
    pub(crate) fn new_line_steps(&self, dir: &Path) -> Vec<String> {
        if self.backup_to.is_none() {
            return Vec::new();
        }
        // Without a slash at its end.
        let dir = PathBuf::from_iter(absolute(dir).components()).display().to_string();
        vec![
            "Backups have stopped. If this quorum is the right one, move the copy away with this command, and start the observer again.".to_owned(),
            "Another history begins a new line of backups, and the old line stays.".to_owned(),
            format!(r#"mv {} "$(mktemp -d {})""#, quote(&dir), quote(&format!("{dir}.old-XXXXXX"))),
        ]
    }
}
