//! How `observe` and `revert` reach the controllers: their options, and the files that these name.

use crate::base::exit::{Exit, Failure};
use crate::base::output::say;
use crate::base::quoting::{absolute, option};
use crate::options::config::read_settings;
use clap::Args;
use kraftlog_core::settings::Settings;
use kraftlog_replica::{Address, ConnectionConfig, JavaProperties, SettingError};
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct ConnectionArgs {
    /// Controllers of the quorum, separated by commas. One is enough to find the others.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required_unless_present_any = ["config", "command_config"])]
    bootstrap_controller: Vec<Address>,
    /// Settings for TLS and SASL, with the keys of a Kafka client. Its bootstrap.controllers can name the controllers.
    #[arg(long, value_name = "FILE", conflicts_with = "config")]
    command_config: Option<PathBuf>,
    /// Connect as the node with this server.properties does. Its id and its directories are not used.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// The JAAS file, if the settings have no sasl.jaas.config. Default: -Djava.security.auth.login.config in KAFKA_OPTS.
    #[arg(long, value_name = "FILE")]
    jaas_config: Option<PathBuf>,
}

impl ConnectionArgs {
    /// Also returns all settings of the file.
    pub(crate) fn read(&self) -> Result<(ConnectionConfig, Settings), Failure> {
        let file = self.config.as_ref().or(self.command_config.as_ref());
        let settings = file.map(|path| read_settings(path)).transpose()?.unwrap_or_default();

        let read =
            if self.config.is_some() { ConnectionConfig::of_node } else { ConnectionConfig::of_client_with };

        let mut java = JavaProperties::from_env();
        self.jaas_config.iter().for_each(|path| java.set_jaas_file(path));
        if self.config.is_none() && settings.written().get("security.protocol").is_none() {
            self.refuse_plaintext_by_mistake(&settings)?;
        }

        let connection = read(&settings, java);
        let key = connection.as_ref().map_or_else(SettingError::key, |_| "security.protocol");
        // A password that is still a placeholder is refused under another key, or by the controller.
        let placeholders = settings.placeholders_left().into_iter().filter(|remark| remark.key != key);
        let remarks: Vec<_> =
            settings.remarks(key).into_iter().chain(placeholders).map(|remark| remark.to_string()).collect();

        let mut connection = connection.map_err(|error| {
            usage(&error).with(remarks.clone()).with(option_for(error.key(), &settings).map(str::to_owned))
        })?;
        remarks.iter().for_each(|remark| say(format_args!("warning: {remark}")));

        if !self.bootstrap_controller.is_empty() {
            connection.controllers.clone_from(&self.bootstrap_controller);
        }
        if connection.controllers.is_empty() {
            return Err(Failure::usage(
                "the configuration names no controller; add --bootstrap-controller HOST:PORT",
            ));
        }
        Ok((connection, settings))
    }

    /// These options, for a command that is printed.
    pub(crate) fn words(&self) -> Vec<String> {
        let addresses: Vec<_> = self.bootstrap_controller.iter().map(Address::to_string).collect();
        let addresses = (!addresses.is_empty()).then(|| option("bootstrap-controller", &addresses.join(",")));
        let files = [
            ("command-config", &self.command_config),
            ("config", &self.config),
            ("jaas-config", &self.jaas_config),
        ];
        let files = files
            .into_iter()
            .filter_map(|(name, path)| Some(option(name, &absolute(path.as_ref()?).to_string_lossy())));
        addresses.into_iter().chain(files).collect()
    }

    /// Without `security.protocol`, the observer connects without TLS and without a login.
    fn refuse_plaintext_by_mistake(&self, settings: &Settings) -> Result<(), Failure> {
        let remarks: Vec<_> = settings.remarks("security.protocol").iter().map(ToString::to_string).collect();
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
        Err(Failure::usage(sentence).with(remarks))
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

pub(crate) fn usage(error: &dyn std::error::Error) -> Failure {
    Failure::of(Exit::USAGE, "UsageError", error)
}
