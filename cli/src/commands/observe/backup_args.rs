//! The options of `observe` for backups.

use crate::base::exit::Failure;
use crate::base::quoting::{absolute, quote};
use crate::options::backup_target::{TargetArgs, locations};
use crate::options::keep::Keep;
use crate::options::point::duration;
use crate::options::store::{HEADING, StoreArgs, failure};
use clap::{Args, value_parser};
use kraftlog_backup::{Location, Recipient, Schedule, Store, Writer};
use kraftlog_io::PortableDisk;
use std::path::{Path, PathBuf};
use std::time::Duration;

#[derive(Args)]
pub(crate) struct ObserveBackupArgs {
    /// Write backups to this store: a folder or s3://BUCKET/PREFIX. Can be repeated, and each store gets the backups.
    #[arg(long, value_name = "STORE", help_heading = HEADING)]
    backup_to: Vec<PathBuf>,
    /// After a change, the next backup begins within this time, which is at most 1h. Without a change, one begins each hour.
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = duration, requires = "backup_to", help_heading = HEADING)]
    backup_every: Duration,
    /// Large backups come less often, so that each store gets in a day at most this many GiB. One comes each hour in any case.
    #[arg(long, value_name = "GIB", default_value_t = 10, value_parser = value_parser!(u32).range(1..), requires = "backup_to")]
    #[arg(help_heading = HEADING)]
    backup_gib_per_day: u32,
    #[command(flatten)]
    target: TargetArgs,
    #[command(flatten)]
    store: StoreArgs,
}

/// How and when an observer writes backups to one store.
pub(crate) struct BackupPlan {
    pub(super) writer: Writer,
    pub(super) recipients: Vec<Recipient>,
    /// True with `--no-encryption`.
    pub(super) is_plain: bool,
    pub(super) keep: Option<Keep>,
    pub(super) schedule: Schedule,
}

impl BackupPlan {
    /// A disk refuses a folder that was replaced since it has opened it, as by the mount of a volume.
    pub(super) fn open_again(&mut self) {
        if let Location::Local(path) = self.writer.store().location() {
            self.writer = Writer::new(Store::on_disk(PortableDisk::new(), path), self.writer.retention());
        }
    }
}

impl ObserveBackupArgs {
    /// One for each store. Checks all that needs no request.
    pub(crate) fn plans(&self, dir: &Path) -> Result<Vec<BackupPlan>, Failure> {
        let usage = |text: &str| Err(Failure::usage(text));
        let locations = locations(&self.backup_to)?;
        let is_stdout = self.backup_to.iter().any(|path| path == Path::new("-"));

        if locations.is_empty() && self.target.is_used() {
            return usage("--recipient, --recipients-file, --no-encryption, and --keep need --backup-to");
        } else if is_stdout || locations.iter().any(|to| to.split_file().is_some()) {
            return usage("--backup-to takes a store, not a file; name a folder or s3://BUCKET/PREFIX");
        } else if self.backup_every > Schedule::INTERVAL_MAX {
            return usage("--backup-every is at most 1h");
        }

        let recipients = self.target.recipients(&locations)?;
        let mut plans = Vec::new();
        for to in locations {
            to.refuse_as_target(dir).map_err(failure)?;
            plans.push(BackupPlan {
                writer: Writer::new(self.store.open(to)?, self.target.retention()),
                recipients: recipients.clone(),
                is_plain: self.target.no_encryption,
                keep: self.target.keep,
                schedule: Schedule::new(self.backup_every, u64::from(self.backup_gib_per_day) << 30),
            });
        }
        Ok(plans)
    }

    /// For an observer that has stopped to protect its copy.
    pub(crate) fn new_line_steps(&self, dir: &Path) -> Vec<String> {
        if self.backup_to.is_empty() {
            return Vec::new();
        }
        // Without a slash at its end.
        let dir = PathBuf::from_iter(absolute(dir).components()).display().to_string();
        vec![
            "Backups have stopped. If this quorum is the right one, start the observer with a new directory in --dir. Or move the copy away \
             with the command below, and start the observer again.".to_owned(),
            "Another history begins a new line of backups, and the old line stays.".to_owned(),
            format!(r#"mv {} "$(mktemp -d {})""#, quote(&dir), quote(&format!("{dir}.old-XXXXXX"))),
        ]
    }
}
