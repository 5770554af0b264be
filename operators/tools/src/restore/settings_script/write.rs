//! The text of the script. Names and values from the cluster are only in a quoted here-document, and only if they are plain words.
//!
//! An operator removes a topic with `grep -vw NAME`. So the names in the code have underscores, and no topic is likely to have them.
//! If that removes a line of the code all the same, a check fails. A missing line never lets a check pass.

use super::super::fit::{FittedTopic, SUSPENDED_SETTINGS};
use super::super::summary::FitSummary;
use super::identity::CLOSE_EPOCHS;
use super::script::{Header, LINES_END, LINES_START, is_plain};
use crate::offline::history::EPOCH_DISTANCE;
use std::path::Path;

const INTRODUCTION: &str = "#!/bin/sh
# The restore has suspended retention, compaction, and unclean elections. This script ends that.
#
# Look at each line first. It gives a topic the settings that the restored copy had, and those may be old. A retention or a
# compaction removes records within minutes, and nothing brings them back. --delete-config means the default of the brokers.
# Change the lines that are wrong. Run it only when all replicas are in sync. If a topic stays suspended, the exit code is 1.
#
# To see the plan:  kraftlog revert FILE --end-suspension -c server.properties
# To apply it:      sh FILE -c server.properties [OPTIONS OF kraftlog revert]
# Also possible:    sh FILE --bootstrap-server HOST:PORT [--command-config FILE]
#                   If kraftlog cannot connect, this checks the cluster with kafka-metadata-quorum.sh. It then checks and changes
#                   each topic with kafka-configs.sh, which needs seconds for each line.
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

# The next call does not get these words, so it must not run for one such as --help.
has_only_connection() {
    while [ $# -gt 0 ]; do
        case $1 in
        --bootstrap-server=* | --command-config=*) shift ;;
        --bootstrap-server | --command-config) [ $# -gt 1 ] || return 1; shift 2 ;;
        *) return 1 ;;
        esac
    done
}
has_only_connection "$@" || { echo "usage: sh $0 --bootstrap-server HOST:PORT [--command-config FILE]; nothing was changed" >&2; exit 2; }

if [ -r "$own_config" ]; then
    [ -w . ] || { echo "kraftlog keeps a copy for an undo in the current directory; run this in one that you can write; nothing was changed" >&2; exit 2; }
    echo "connecting to the controllers of $own_config; the address and the login in this command count only if that fails" >&2
    run_revert -c "$own_config" --timeout 20
    revert_status=$?
    # Only these mean that nothing was changed or refused: no access, no answer, no program.
    case $revert_status in
    2 | 3 | 126 | 127) echo "trying the tools of Kafka instead" >&2 ;;
    *) exit "$revert_status" ;;
    esac
fi
"#;

/// The way without kraftlog. It must not have the option of a topic as one word, because a reader takes that for a misplaced line.
const FALLBACK: &str = r##"
header_field() { sed -n "s/^[[:space:]]*# kraftlog_restore .*\"$1\":\"*\([^\",}]*\).*/\1/p" "$0"; }
quorum_field() { printf '%s\n' "$quorum_status" | sed -n "s/^$1:[[:space:]]*//p"; }
is_own_cluster() { [ -n "$found_id" ] && [ "$found_id" = "$own_id" ]; }
is_epoch_possible() { [ "$found_epoch" -ge "$own_epoch" ] && [ "$found_epoch" -lt $((own_epoch + epoch_distance)) ]; }
has_own_fit() { grep -qs "^{\"version\":[0-9]*,\"epoch\":$own_epoch," "$log_folder/kraftlog.fit"; }
has_found_epoch() { [ -n "$found_epoch" ] && grep -qs "\"leaderEpoch\": *${found_epoch}[^0-9]" "$log_folder/quorum-state"; }
is_confirmed() { [ -n "$found_epoch" ] && [ "${CHECKED_IN_EPOCH:-}" = "$found_epoch" ]; }
is_proven() { is_confirmed || { has_own_fit && has_found_epoch; }; }
is_own_restore() { is_epoch_possible && { is_proven || [ "$found_epoch" -lt $((own_epoch + close_epochs)) ]; }; }
stop_with() { echo "$2; nothing was changed" >&2; exit "$1"; }

quorum_status=$(kafka-metadata-quorum.sh "$@" describe --status) || stop_with 1 "kafka-metadata-quorum.sh cannot check the cluster: see its message above"
log_folder=$(dirname "$0")
[ -r "$log_folder/quorum-state" ] || log_folder=$own_log
own_id=$(header_field clusterId) own_epoch=$(header_field epoch) found_id=$(quorum_field ClusterId) found_epoch=$(quorum_field LeaderEpoch)
is_own_cluster || stop_with 5 "this script is of the cluster $own_id, but these brokers belong to $found_id: check the address"
is_epoch_possible || stop_with 5 "this script is of the restore with epoch $own_epoch, but the cluster, which is in epoch $found_epoch, comes from another restore: use the script that the last restore has written beside its log"
is_own_restore || stop_with 5 "nothing in $log_folder proves that this script is of the cluster's last restore, so it may be of another restore.
Go to the node of the last restore, and run the script that it has written beside its log, as the user of that node.
Only if this is that script, or if you have checked each line, put CHECKED_IN_EPOCH=$found_epoch before this command"
is_proven || echo "warning: only its epoch shows that this script is of the cluster's last restore" >&2

# Of two lines for one topic, the first would end the suspension, and the second would be skipped.
named_twice=$(topic_lines | sed -n 's/^[[:space:]]*-[-]topic[ =] *\([^ ]*\).*/\1/p' | sort | uniq -d)
[ -z "$named_twice" ] || stop_with 5 "this script has several lines for $named_twice: make one line of them"

# True unless the line names the key of this setting, and the topic has another value for it.
still_has() { case $one_line in *"${1%=*}"*) printf '%s\n' "$found_configs" | grep -qF " $1 sensitive=" ;; esac; }
is_suspended() { for one_setting in ${suspended_settings:?}; do still_has "$one_setting" || return 1; done; }

apply_line() {
    topic_name=$(printf '%s\n' "$one_line" | sed -n 's/^-[-]topic[ =] *\([^ ]*\).*/\1/p')
    found_configs=$(kafka-configs.sh "$@" --describe --entity-type topics --entity-name "${topic_name:--}" </dev/null) || return 1
    if is_suspended; then
        printf '%s\n' "$one_line" | xargs kafka-configs.sh "$@" --alter
    else
        echo "skipped, because the topic is missing, or a setting of this line is no longer suspended: $one_line" >&2
    fi
}

apply_lines() {
    lines_status=0
    while read -r one_line; do [ -z "$one_line" ] || apply_line "$@" || lines_status=1; done
    return "$lines_status"
}

is_own_cluster && is_own_restore && topic_lines | sed -e 's/#.*//' -e 's/[[:space:]]*$//' | apply_lines "$@" || exit

# Reads the lines, and then the settings of the cluster. A topic without a line may be newer than the restore, so it counts only with all suspended values.
still_suspended() {
    awk -v all_settings="$suspended_settings" '
        /^[ \t]*-[-]topic[ =]/ { sub(/^[ \t]*-[-]topic[ =] */, ""); sub(/#.*/, ""); has_line[$1] = 1; is_meant[$1] = /retention\.ms=-1/ }
        /^Dynamic configs for topic [^ ]* are:/ { this_topic = $5 }
        / sensitive=/ && index(" " all_settings " ", " " $1 " ") { found_count[this_topic]++ }
        $1 == "retention.ms=-1" && this_topic !~ /^__/ { is_unlimited[this_topic] = 1 }
        $1 == "cleanup.policy=compact" { is_compacted[this_topic] = 1 }
        END {
            for (one_topic in is_unlimited)
                if (has_line[one_topic] ? !is_meant[one_topic] && !is_compacted[one_topic] : found_count[one_topic] == split(all_settings, one_list))
                    printf " %s", one_topic
        }'
}

found_configs=$(kafka-configs.sh "$@" --describe --entity-type topics </dev/null) || exit 1
left_topics=$({ topic_lines; printf '%s\n' "$found_configs"; } | still_suspended) || exit 1
[ -z "$left_topics" ] || { echo "these topics stay suspended:$left_topics; give each a line with its cleanup.policy, retention.ms, and retention.bytes" >&2; exit 1; }
"##;

/// What a script needs on the restored node. Each path is absolute, if it is known.
#[derive(Default)]
pub(in super::super) struct ScriptPaths<'a> {
    /// The controller's `server.properties`.
    pub(in super::super) config: Option<&'a Path>,
    /// kraftlog.
    pub(in super::super) program: Option<&'a Path>,
    /// The folder with the restored log.
    pub(in super::super) log: Option<&'a Path>,
}

impl FitSummary {
    /// The text of [`SETTINGS_SCRIPT`](super::SETTINGS_SCRIPT). `next_producer_id` is that of the last record of the restore.
    pub(in super::super) fn settings_script(
        &self,
        cluster_id: &str,
        next_producer_id: i64,
        paths: ScriptPaths<'_>,
    ) -> String {
        let cluster_id = (!cluster_id.is_empty()).then(|| cluster_id.to_owned());
        let header =
            Header { cluster_id, epoch: self.epoch, next_producer_id: Some(next_producer_id) }.line();

        let (unknown, known): (Vec<_>, Vec<_>) =
            self.topics.iter().partition(|topic| topic.has_unknown_settings());
        let mut lines = String::from_iter(known.into_iter().map(line));
        if !unknown.is_empty() {
            lines += UNKNOWN_SETTINGS;
            lines.extend(unknown.into_iter().map(line));
        }

        let [config, program, log] = [paths.config, paths.program, paths.log].map(quoted);
        let suspended = SUSPENDED_SETTINGS.map(|(key, value)| format!("{key}={value}")).join(" ");
        format!(
            "{INTRODUCTION}{header}\n\n\
             topic_lines() {{\n    {LINES_START}\n{lines}{LINES_END}\n}}\n\n\
             suspended_settings='{suspended}'\nepoch_distance={EPOCH_DISTANCE}\nclose_epochs={CLOSE_EPOCHS}\nown_log={log}\n\
             own_config={config}\nown_program={program}\n{CODE}{FALLBACK}"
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
