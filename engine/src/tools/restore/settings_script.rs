//! The script that ends the suspension of settings.

use super::fit::{FittedTopic, SUSPENDED_SETTINGS};
use super::summary::FitSummary;

/// The name of the script beside a restored log that ends the suspension of settings.
pub const SETTINGS_SCRIPT: &str = "kraftlog.settings.sh";

const SCRIPT_HEAD: &str = r#"#!/bin/sh
# The restore has suspended retention, compaction, and unclean elections. This script ends that.
#
# Look at each line first. It gives a topic the settings that the restored copy had, and those may be old. A retention or a
# compaction removes records within minutes, and nothing brings them back. --delete-config means the default of the brokers.
# Change the lines that are wrong, in a copy of this file. Run it only when all replicas are in sync.
#
# Usage: sh FILE --bootstrap-server HOST:PORT [--command-config FILE]
[ $# -gt 0 ] || { echo "usage: sh $0 --bootstrap-server HOST:PORT [--command-config FILE]" >&2; exit 2; }
failed=0
"#;

impl FitSummary {
    /// The text of [`SETTINGS_SCRIPT`].
    pub(super) fn settings_script(&self) -> String {
        let (unknown, known): (Vec<_>, Vec<_>) =
            self.topics.iter().partition(|topic| topic.has_unknown_settings());
        let mut script = SCRIPT_HEAD.to_owned();
        script.extend(known.into_iter().filter_map(settings_line));
        if !unknown.is_empty() {
            script += "\n# The settings of these topics are not known. They keep all records until you add what they had,\n";
            script += "# for example: --add-config retention.ms=604800000,cleanup.policy=compact\n";
            let template = |topic: &FittedTopic| {
                format!(
                    "# kafka-configs.sh \"$@\" --alter --topic {} --add-config\n",
                    topic.name.escape_debug()
                )
            };
            script.extend(
                unknown.into_iter().map(|topic| settings_line(topic).unwrap_or_else(|| template(topic))),
            );
        }
        script + "\nexit \"$failed\"\n"
    }
}

fn settings_line(topic: &FittedTopic) -> Option<String> {
    let quote = |word: &str| shlex::try_quote(&word.replace('\0', "")).unwrap_or_default().into_owned();
    let (mut added, mut deleted) = (Vec::new(), Vec::new());
    for (key, suspended) in SUSPENDED_SETTINGS {
        match topic.earlier_settings.get(key) {
            Some(None) => deleted.push(key.to_owned()),
            Some(Some(value)) if value.contains(',') => added.push(format!("{key}=[{value}]")),
            Some(Some(value)) if value != suspended => added.push(format!("{key}={value}")),
            _ => {}
        }
    }
    let options = [("--add-config", added), ("--delete-config", deleted)]
        .into_iter()
        .filter(|(_, list)| !list.is_empty());
    let options =
        Vec::from_iter(options.map(|(option, list)| format!("{option} {}", quote(&list.join(",")))))
            .join(" ");
    (!options.is_empty()).then(|| {
        format!("kafka-configs.sh \"$@\" --alter --topic {} {options} || failed=1\n", quote(&topic.name))
    })
}
