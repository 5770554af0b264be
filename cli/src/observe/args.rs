//! The command line of `observe`, and the files that it names.

use crate::exit::{Exit, Failure};
use crate::input::read_settings;
use crate::output::say;
use crate::state::threads::Threads;
use clap::{Args, value_parser};
use kraftlog::settings::Settings;
use kraftlog::{LogConfig, NodeId};
use kraftlog_replica::{Address, ConnectionConfig, JavaProperties, ObserverConfig, SettingError};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct ObserveArgs {
    /// Controllers of the quorum, separated by commas. One is enough to find the others.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required_unless_present_any = ["config", "command_config"])]
    bootstrap_controller: Vec<Address>,
    /// The local directory of the copy. It is created with mode 0700.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: PathBuf,
    /// Settings for TLS and SASL, with the keys of a Kafka client.
    #[arg(long, value_name = "FILE", conflicts_with = "config")]
    command_config: Option<PathBuf>,
    /// Connect as the node with this server.properties does. Its id and its directories are not used.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// The JAAS file, if the settings have no sasl.jaas.config. Default: -Djava.security.auth.login.config in KAFKA_OPTS.
    #[arg(long, value_name = "FILE")]
    jaas_config: Option<PathBuf>,
    /// Exit when the copy has everything that is committed. Only then is the status 0.
    #[arg(long)]
    pub(crate) once: bool,
    /// With --once: give up after this time.
    #[arg(long, value_name = "SECONDS", default_value_t = 300, requires = "once", value_parser = value_parser!(u32).range(1..))]
    pub(crate) timeout: u32,
    /// The expected cluster id. Default: that of the copy; a new copy asks a controller.
    #[arg(long, short = 't', value_name = "ID", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// The node id of a new copy. Default: a free one.
    #[arg(long, value_name = "ID", value_parser = value_parser!(i32).range(0..))]
    node_id: Option<i32>,
    /// Print committed changes as `diff` does. A new copy begins with this when it has caught up.
    #[arg(long)]
    pub(crate) print_changes: bool,
    /// With --print-changes: also print passwords and keys.
    #[arg(long, requires = "print_changes")]
    pub(crate) show_secrets: bool,
    /// Serve /metrics for Prometheus and /ready over HTTP, for example on 127.0.0.1:9404.
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) status_listener: Option<String>,
    /// Begin each message with its time, in UTC.
    #[arg(long)]
    pub(crate) timestamps: bool,
    /// Print only problems, and the changes of --print-changes.
    #[arg(long, short)]
    pub(crate) quiet: bool,
    #[command(flatten)]
    pub(crate) threads: Threads,
    #[command(flatten)]
    pub(crate) backup: super::backups::ObserveBackupArgs,
}

impl ObserveArgs {
    pub(crate) fn observer_config(&self) -> Result<ObserverConfig, Failure> {
        if self.dir.to_string_lossy().contains("://") {
            let sentence = format!(
                "--dir {} is a URL, but the copy needs a directory of this machine; name one, and give the URL to --backup-to",
                self.dir.display()
            );
            return Err(Failure::new(Exit::USAGE, "UsageError", sentence));
        }
        let file = self.config.as_ref().or(self.command_config.as_ref());
        let settings = file.map(|path| read_settings(path)).transpose()?.unwrap_or_default();
        let read = if self.config.is_some() {
            ConnectionConfig::of_node_with
        } else {
            ConnectionConfig::of_client_with
        };
        let mut java = JavaProperties::from_env();
        self.jaas_config.iter().for_each(|path| java.set_jaas_file(path));
        if self.config.is_none() && settings.written().get("security.protocol").is_none() {
            self.refuse_plaintext_by_mistake(&settings)?;
        }
        let connection = read(&settings, java);
        let key = connection.as_ref().map_or_else(SettingError::key, |_| "security.protocol");
        // A password that is still a placeholder is refused under another key, or by the controller.
        let placeholders = settings.placeholders_left().into_iter().filter(|remark| remark.key != key);
        let remarks = Vec::from_iter(
            settings.remarks(key).into_iter().chain(placeholders).map(|remark| remark.to_string()),
        );
        let mut connection = connection.map_err(|error| {
            usage(&error).with(remarks.clone()).with(option_for(error.key(), &settings).map(str::to_owned))
        })?;
        remarks.iter().for_each(|remark| say(format_args!("warning: {remark}")));
        if !self.bootstrap_controller.is_empty() {
            connection.controllers.clone_from(&self.bootstrap_controller);
        }
        if connection.controllers.is_empty() {
            return Err(Failure::new(
                Exit::USAGE,
                "UsageError",
                "the configuration names no controller; add --bootstrap-controller HOST:PORT",
            ));
        }
        let mut config = ObserverConfig::new(&self.dir, connection);
        config.log = log_config(&settings, &config.log)?;
        config.log.load_threads = self.threads.limit;
        config.cluster_id.clone_from(&self.cluster_id);
        (config.node_id, config.once) = (self.node_id.map(NodeId), self.once);
        Ok(config)
    }

    /// Without `security.protocol`, the observer connects without TLS and without a login.
    fn refuse_plaintext_by_mistake(&self, settings: &Settings) -> Result<(), Failure> {
        let remarks = Vec::from_iter(settings.remarks("security.protocol").iter().map(ToString::to_string));
        let has_security =
            settings.written().iter().any(|(key, _)| key.starts_with("sasl.") || key.starts_with("ssl."));
        let Some(path) = self.command_config.as_ref().filter(|_| has_security || !remarks.is_empty()) else {
            return Ok(());
        };
        let sentence = if settings.written().get("process.roles").is_some() {
            format!(
                "{} is the file of a node, not of a client; give it with -c in place of --command-config",
                path.display()
            )
        } else {
            format!(
                "{} does not set security.protocol; set it, to PLAINTEXT if you want neither TLS nor a login",
                path.display()
            )
        };
        Err(Failure::new(Exit::USAGE, "UsageError", sentence).with(remarks))
    }
}

/// The option that may be meant if this key is missing.
fn option_for(key: &str, settings: &Settings) -> Option<&'static str> {
    match key {
        _ if settings.written().get(key).is_some() => None,
        "controller.listener.names" => {
            Some("if this is the file of a client, give it with --command-config in place of -c")
        }
        _ => key.ends_with("sasl.jaas.config").then_some(
            "--jaas-config names the JAAS file, or -Djava.security.auth.login.config in KAFKA_OPTS",
        ),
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

fn usage(error: &dyn std::error::Error) -> Failure {
    Failure::of(Exit::USAGE, "UsageError", error)
}
