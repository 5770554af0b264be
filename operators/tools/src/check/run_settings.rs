//! What a kraftlog node does with the settings that only `Member::run` uses. `settings.rs` has judged them for Kafka before.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use kraftlog_core::internal::refused_timers;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::settings::ConfigError;

/// A node starts with a value of these that Kafka refuses, and warns.
const TOLERATED: [&str; 3] = [
    "controller.quorum.bootstrap.servers",
    "controller.quorum.fetch.max.bytes",
    "controller.quorum.fetch.snapshot.max.bytes",
];

pub(super) fn check(config: &NodeConfig, findings: &mut Vec<Finding>) {
    for finding in findings.iter_mut().filter(|finding| TOLERATED.iter().any(|key| is_about(finding, key))) {
        finding.kraftlog = Effect::Warning;
    }

    for (key, error) in refused_timers(config.settings()) {
        let rule = match error {
            ConfigError::Provider { .. } => {
                "must not need a config provider that fails in kraftlog, or `Member::run` ends at once"
            }
            _ if key.contains("backoff") => {
                "must be a number from 0 to 2147483647, without a unit, or kraftlog's `Member::run` ends at once"
            }
            _ => {
                "must be a number from 1 to 2147483647, without a unit, or kraftlog's `Member::run` ends at once"
            }
        };

        // One mistake is one finding, also if Kafka refuses it.
        let for_kafka = findings.iter().position(|finding| is_about(finding, key));
        let kafka = for_kafka.map_or(Effect::None, |at| findings.remove(at).kafka);
        findings.push(Finding { cause: Cause::setting(config, key, rule), kafka, kraftlog: Effect::Stops });
    }
}

fn is_about(finding: &Finding, setting: &str) -> bool {
    matches!(finding.cause, Cause::Setting { key, .. } if key == setting)
}
