//! The text of the script. Names and values from the cluster are only in a quoted here-document, and only if they are plain words.
//!
//! An operator removes a topic with `grep -vw NAME`. So the names in the code have underscores, and no topic is likely to have them.

use super::super::fit::{FittedTopic, SUSPENDED_SETTINGS};
use super::super::summary::FitSummary;
use super::script::{HEADER_START, Header, LINES_END, LINES_START, is_plain};
use std::path::Path;

const INTRODUCTION: &str = "#!/bin/sh
# The restore has suspended retention, compaction, and unclean elections. This script ends that.
#
# Look at each line first. It gives a topic the settings that the restored copy had, and those may be old. A retention or a
# compaction removes records within minutes, and nothing brings them back. --delete-config means the default of the brokers.
# Change or delete the lines that are wrong. Run it only when all replicas are in sync.
#
# To see the plan:  kraftlog revert FILE --end-suspension -c server.properties
# To apply it:      sh FILE -c server.properties [OPTIONS OF kraftlog revert]
# Also possible:    sh FILE --bootstrap-server HOST:PORT [--command-config FILE]
#                   If kraftlog cannot connect, this calls kafka-configs.sh, which needs seconds for each line.
";

const UNKNOWN_SETTINGS: &str = "
# The settings of these topics are not known. A setting that a line does not name keeps its suspended value. Add what the topic had,
# for example: --add-config retention.ms=604800000,cleanup.policy=compact
";

const CODE: &str = r#"[ -x "$own_program" ] || own_program=kraftlog
run_revert() { "${KRAFTLOG:-$own_program}" revert "$0" --end-suspension --yes "$@"; }

if [ $# -eq 0 ]; then
    echo "usage: sh $0 -c server.properties, or: sh $0 --bootstrap-server HOST:PORT [--command-config FILE]" >&2
    exit 2
fi

names_brokers='' names_connection=''
for one_word in "$@"; do
    case $one_word in
    --bootstrap-server | --bootstrap-server=*) names_brokers=1 ;;
    --bootstrap-controller* | --command-config* | --config* | -c*) names_connection=1 ;;
    esac
done

if [ -z "$names_brokers" ]; then
    [ -n "$names_connection" ] || [ -z "$own_config" ] || set -- -c "$own_config" "$@"
    run_revert "$@"
    exit
fi

if [ -r "$own_config" ]; then
    echo "connecting to the controllers of $own_config" >&2
    run_revert -c "$own_config" --timeout 20
    revert_status=$?
    # Only these mean that nothing was changed or refused: no access, no answer, no program.
    case $revert_status in
    2 | 3 | 126 | 127) echo "trying kafka-configs.sh instead, which checks neither the cluster nor newer settings" >&2 ;;
    *) exit "$revert_status" ;;
    esac
fi
topic_lines | sed -e 's/#.*//' -e 's/[[:space:]]*$//' -e '/^$/d' | xargs -r -L 1 kafka-configs.sh "$@" --alter || exit 1
"#;

impl FitSummary {
    /// The text of [`SETTINGS_SCRIPT`](super::SETTINGS_SCRIPT). `config` is the controller's `server.properties`, and `program` is
    /// kraftlog. Both paths must be absolute.
    pub(in super::super) fn settings_script(
        &self,
        cluster_id: &str,
        config: Option<&Path>,
        program: Option<&Path>,
    ) -> String {
        let cluster_id = (!cluster_id.is_empty()).then(|| cluster_id.to_owned());
        let header = serde_json::to_string(&Header { cluster_id, epoch: self.epoch });
        let header = header.expect("a text and a number are valid JSON");

        let (unknown, known): (Vec<_>, Vec<_>) =
            self.topics.iter().partition(|topic| topic.has_unknown_settings());
        let mut lines = String::from_iter(known.into_iter().map(line));
        if !unknown.is_empty() {
            lines += UNKNOWN_SETTINGS;
            lines.extend(unknown.into_iter().map(line));
        }

        let (config, program) = (quoted(config), quoted(program));
        format!(
            "{INTRODUCTION}{HEADER_START}{header}\n\n\
             topic_lines() {{\n    {LINES_START}\n{lines}{LINES_END}\n}}\n\n\
             own_config={config}\nown_program={program}\n{CODE}"
        )
    }
}

fn line(topic: &FittedTopic) -> String {
    let name = &topic.name;
    match options(topic).filter(|_| is_plain(name)) {
        Some(options) if options.is_empty() => format!("# --topic {name} --add-config\n"),
        Some(options) => format!("--topic {name}{options}\n"),
        None => format!(
            "# \"{}\" stays suspended: its name or a setting has an unusual character. Set its configs yourself.\n",
            name.escape_default()
        ),
    }
}

/// `None` if a word is not plain. A part of the settings could delete more than all of them: a retention without its policy.
fn options(topic: &FittedTopic) -> Option<String> {
    let mut settings = Vec::from_iter(&topic.earlier_settings);
    let place = |key: &str| SUSPENDED_SETTINGS.iter().position(|(suspended, _)| *suspended == key);
    settings.sort_by_key(|(key, _)| place(key).unwrap_or(usize::MAX));

    let (mut added, mut deleted) = (Vec::new(), Vec::new());
    for (key, value) in settings {
        if !is_plain(key) {
            return None;
        }
        match value {
            Some(value) => added.push(format!("{key}={}", written(value)?)),
            None => deleted.push(key.clone()),
        }
    }

    let lists = [("--add-config", added), ("--delete-config", deleted)];
    let lists = lists.iter().filter(|(_, list)| !list.is_empty());
    Some(lists.map(|(option, list)| format!(" {option} {}", list.join(","))).collect())
}

/// Kafka ignores the spaces around a value, and around the parts of a list.
fn written(value: &str) -> Option<String> {
    let parts = Vec::from_iter(value.split(',').map(|part| part.trim_matches(' ')));
    match parts[..] {
        [""] => Some("[]".to_owned()),
        _ if !parts.iter().all(|part| is_plain(part)) => None,
        [only] => Some(only.to_owned()),
        _ => Some(format!("[{}]", parts.join(","))),
    }
}

/// A path that does not fit into one line counts as not known.
fn quoted(path: Option<&Path>) -> String {
    let text = path.and_then(Path::to_str).filter(|text| !text.contains(char::is_control));
    shlex::try_quote(text.unwrap_or_default()).unwrap_or_default().into_owned()
}
