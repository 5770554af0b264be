//! The command line of `observe`, and the files that it names.

use super::backup_args::ObserveBackupArgs;
use crate::base::exit::Failure;
use crate::options::connection::{ConnectionArgs, usage};
use crate::options::secrets::SecretArgs;
use crate::options::threads::Threads;
use clap::{Args, value_parser};
use kraftlog_core::settings::Settings;
use kraftlog_core::{LogConfig, NodeId};
use kraftlog_replica::ObserverConfig;
use std::path::PathBuf;

const SHOW_SECRETS: &str = "With --print-changes: also print passwords and keys";

const HELP: &str = "\
SIGTERM, SIGHUP, and Ctrl-C stop the observer. With --backup-to, it first writes a last backup if
there are new changes, and waits at most 20 seconds for that.
With --once, it writes only one backup, at the end. The last backup must succeed in each store.

Exit codes:
  0  The observer was stopped, or its standard output was closed. With --once: the copy has all
     records that were committed at the last answer of the leader
  1  The last backup did not end in time. With --once also: --timeout or a signal came before the
     copy had caught up, or the output was not read to its end
  2  An argument or a setting is not valid. Or a password, a certificate, or an ACL is wrong at the
     start; once the observer has followed a leader, it only warns of these, and tries again
  3  An I/O error, or the last backup has failed
  4  Another process uses the directory
  5  The observer protects its copy: the quorum has another cluster id or another history. Or the
     directory is damaged or belongs to a Kafka node, the node id is in use, or the cluster id is
     not ASCII. A restart does not help

JSON, one object in each line. An event has one of these values in `kind`, and these fields:
  opened           clusterId, nodeId, endOffset, backend
  leader           nodeId, epoch, address
  snapshot         endOffset, epoch: a snapshot of the leader has arrived
  metadataVersion  level, name
  caughtUp         offset
  resumed          The observer continues from a snapshot of the leader
  saved, removing  path: a saved state in kraftlog.earlier was made, or is being removed
  backup           file, bytes, encrypted, isNew, startOffset, endOffset, and epoch, as for the
                   command `backup`; removed, if old backups were removed
  warning          text; firstOffset and lastOffset, if changes are merged or missing
A change has the fields of `diff`, or with --sentences those of `history`. In a difference, offset
and timestamp are those of the last record of the last batch that changed the entry. If the changes
came in a snapshot, were merged, or were very large, all have those of the last record that arrived
with them. --timestamps adds time to each event. A difference then has the time of its arrival, and
the endOffset of the answer that brought it.";

#[derive(Args)]
#[command(after_long_help = HELP)]
#[command(mut_arg("show_secrets", |arg| arg.requires("print_changes").help(SHOW_SECRETS)))]
pub(crate) struct ObserveArgs {
    /// The local directory of the copy. It is created with mode 0700.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: PathBuf,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// Exit when the copy has everything that is committed. Only then is the status 0.
    #[arg(long)]
    pub(crate) once: bool,
    /// With --once: give up if the copy, its backups, and the output are not complete after this time.
    #[arg(long, value_name = "SECONDS", default_value_t = 300, requires = "once", value_parser = value_parser!(u32).range(1..))]
    pub(crate) timeout: u32,
    /// The expected cluster id. Default: that of the copy; a new copy asks a controller.
    #[arg(long, short = 't', value_name = "ID", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// The node id of a new copy. Default: a free one above 1,000,000,000.
    #[arg(long, value_name = "ID", value_parser = value_parser!(i32).range(0..))]
    node_id: Option<i32>,
    /// Print committed changes as `diff` does. A new copy begins with this when it has caught up.
    #[arg(long)]
    pub(crate) print_changes: bool,
    /// With --print-changes: print each change as a sentence with its time and offset, as `history` does.
    #[arg(long, requires = "print_changes")]
    pub(crate) sentences: bool,
    #[command(flatten)]
    pub(crate) secrets: SecretArgs,
    /// Serve /metrics for Prometheus and /ready over HTTP, for example on 127.0.0.1:9404. It has no TLS and no authentication.
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) status_listener: Option<String>,
    /// Begin each message with its time, in UTC.
    #[arg(long)]
    pub(crate) timestamps: bool,
    /// Print only problems, the removal of a saved state, and the changes of --print-changes.
    #[arg(long, short)]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) threads: Threads,
    #[command(flatten)]
    pub(crate) backup: ObserveBackupArgs,
}

impl ObserveArgs {
    pub(crate) fn observer_config(&self) -> Result<ObserverConfig, Failure> {
        if self.dir.to_string_lossy().contains("://") {
            let sentence = format!(
                "--dir {} is a URL, but the copy needs a directory of this machine; name one, and give the URL to --backup-to",
                self.dir.display()
            );
            return Err(Failure::usage(sentence));
        }
        let (connection, settings) = self.connection.read()?;
        let mut config = ObserverConfig::new(&self.dir, connection);
        config.log = log_config(&settings, &config.log)?;
        config.log.load_threads = self.threads.limit;

        config.cluster_id.clone_from(&self.cluster_id);
        config.node_id = self.node_id.map(NodeId);
        config.once = self.once;
        Ok(config)
    }
}

fn log_config(settings: &Settings, default: &LogConfig) -> Result<LogConfig, Failure> {
    let properties = settings.resolve(LogConfig::KEYS.iter().copied()).map_err(|error| usage(&error))?;
    let (mut log, _) = LogConfig::from_properties(&properties)
        .map_err(|error| usage(&error).with(error.details(settings)))?;
    log.segment_bytes_max = log.segment_bytes_max.min(default.segment_bytes_max);
    log.tail_cache_bytes_max = default.tail_cache_bytes_max;
    Ok(log)
}
