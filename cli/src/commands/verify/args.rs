//! The command line of `verify`.

use crate::options::point::duration;
use crate::options::source::PickArgs;
use crate::options::threads::Threads;
use clap::Args;
use kraftlog_tools::verify::VerifyOptions;
use std::path::PathBuf;
use std::time::Duration;

#[derive(Args)]
#[command(after_long_help = super::help::text())]
pub(crate) struct VerifyArgs {
    /// A log directory, its __cluster_metadata-0, a copy, a backup, or a store. The logs of several are compared.
    #[arg(value_name = "DIR", required_unless_present = "config")]
    pub(crate) dirs: Vec<PathBuf>,
    /// The server.properties file of a node: verify all its log directories.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Also replay the log, and compare each snapshot with the result. Of a store, check all backups.
    ///
    /// It needs enough memory to hold the metadata of the cluster twice. A log with damaged or missing batches is not replayed. A snapshot is
    /// compared only if the log has the records that lead to it, so the oldest snapshot of a cleaned log is not.
    #[arg(long)]
    deep: bool,
    /// Read beside a running node. Files that grow or vanish are no findings.
    ///
    /// If there is a finding, verify reads again until two passes agree. An incomplete last batch is only a note, because the node may be
    /// writing it. Some checks for a lost end of the log are left out.
    #[arg(long)]
    pub(super) live: bool,
    /// It is a finding if the newest record is older than this, for example 2h.
    #[arg(long, value_name = "AGE", value_parser = duration)]
    #[cfg_attr(feature = "observe", arg(conflicts_with = "at"))]
    pub(super) max_age: Option<Duration>,
    /// A gap in a store that no node can fill, as in 600-799. It is shown, but does not count for the verdict. Can be repeated.
    #[cfg(feature = "observe")]
    #[arg(long, value_name = "FIRST-LAST", value_parser = gap, conflicts_with = "at")]
    pub(super) accept_gap: Vec<std::ops::Range<kraftlog_core::Offset>>,
    /// Exit with 0 for the verdict `not replayed`: to compare only hashes without a key, or if old backups are in cold storage.
    #[cfg(feature = "observe")]
    #[arg(long)]
    pub(super) accept_not_replayed: bool,
    #[command(flatten)]
    threads: Threads,
    #[command(flatten)]
    pub(super) pick: PickArgs,
}

impl VerifyArgs {
    pub(super) fn options(&self) -> VerifyOptions {
        let mut options = VerifyOptions::default();
        options.deep = self.deep;
        options.live = self.live;
        options.two_threads = true;
        options.deep_threads = Some(self.threads.count());
        options
    }
}

#[cfg(feature = "observe")]
fn gap(text: &str) -> Result<std::ops::Range<kraftlog_core::Offset>, &'static str> {
    let parse = || {
        let (first, last) = text.split_once('-')?;
        let (first, end) = (first.parse().ok()?, last.parse::<i64>().ok()?.checked_add(1)?);
        (first < end).then_some(kraftlog_core::Offset(first)..kraftlog_core::Offset(end))
    };
    parse().ok_or("write the first and the last offset of the gap, as in 600-799")
}
