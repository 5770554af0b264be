//! What a revert does not bring back, and what it leaves as it is.

use super::args::RevertArgs;
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::views::sentences::values::{self, ConfigChange, Count, Name, Resource};
use crate::views::state::names::{MECHANISMS, word};
use kraftlog_image::{Change, Image, ScramUser};
use kraftlog_replica::revert::{Alteration, Plan, Remark, Revert, Subject};
use kraftlog_tools::restore::settings_script::{Ending, Skipped};
use serde::Serialize;

/// JSON has all names.
const NAMES_MAX: usize = 10;

/// Each has a name for JSON, the words before its names, and the lines after them.
struct Section(&'static str, &'static str, &'static [&'static str]);

#[derive(Serialize)]
struct SectionView<'a> {
    kind: &'a str,
    what: &'a str,
    text: &'a str,
    names: Vec<&'a str>,
    advice: &'a [&'a str],
}

const DELETED: Section = Section(
    "deletedTopics",
    "The records and the group offsets of deleted topics",
    &[
        "Such a topic returns empty. It gets a new id, which saved directories do not have.",
        "A broker keeps its *-delete directories for only 60 seconds. If they still exist, copy them now.",
        "With them, `kraftlog restore --undelete NAME` brings the records back. Do that instead of this revert: see docs/undo.md.",
    ],
);
const NOT_COPIED: Section = Section(
    "emptyTopics",
    "The records and the group offsets of topics",
    &["Such a topic begins empty, with a new id."],
);
const REPLACED: Section = Section(
    "replacedTopics",
    "The records and the group offsets of topics that were deleted and created again",
    &[
        "The changes below go to the newer topic with that name. It keeps its records.",
        "The *-delete directories of the old one last only 60 seconds. With them, `kraftlog restore --undelete NAME` brings it back: see docs/undo.md.",
    ],
);
const PASSWORDS: Section =
    Section("passwords", "The SCRAM passwords of", &["Set them again with kafka-configs.sh."]);
const LOST: [&Section; 4] = [&DELETED, &NOT_COPIED, &REPLACED, &PASSWORDS];

const NEWER_TOPICS: Section = Section("newerTopics", "Newer topics, with their configs", &[]);
const NEWER_PARTITIONS: Section = Section("newerPartitions", "Newer partitions of", &[]);
const NEWER_USERS: Section = Section("newerUsers", "Newer SCRAM users", &[]);
const MOVED: Section =
    Section("movedReplicas", "The replicas of", &["kafka-reassign-partitions.sh changes them."]);
const INTERNAL: Section = Section("internalTopics", "Kafka's own topics, which the brokers create", &[]);
const UNUSABLE: Section =
    Section("unusableConfigs", "Configs of Kafka 3.x, or with the ids of other brokers", &[]);
const BROKER_CONFIGS: Section = Section(
    "brokerConfigs",
    "Configs of brokers",
    &["A controller does not validate them. To revert one, add --broker-config NAME."],
);
const WIDER_ACLS: Section = Section(
    "widerAcls",
    "ACLs that also apply to other names",
    &["To revert one, select it by its own name or prefix. The name * is written as '\\*'."],
);
const INHERITED: Section = Section(
    "inheritedDefaults",
    "Changed defaults of brokers that a selected topic inherits",
    &["To revert one for all topics, add --broker-config NAME."],
);
const MISSING_TOPICS: Section =
    Section("missingTopics", "Topics of the script that the cluster does not have", &[]);
const NOT_SUSPENDED: Section = Section(
    "changedSettings",
    "Settings that somebody has changed since the restore",
    &["They are newer than the script. kafka-configs.sh changes them."],
);
const OTHER_POLICY: Section = Section(
    "limitsOfOtherPolicy",
    "Limits of topics whose cleanup.policy somebody has changed since the restore",
    &["With that policy, they could remove records that the script would keep. kafka-configs.sh sets them."],
);
const SUSPENDED_TOPICS: Section = Section(
    "suspendedTopics",
    "Topics that stay suspended",
    &[
        "The script has no retention.ms for them, so it stays -1. If a topic is meant to keep all records, write that value into its line.",
        "Give each topic a line with its cleanup.policy, retention.ms, and retention.bytes. Then read the plan again.",
    ],
);
const STAYING: [&Section; 13] = [
    &NEWER_TOPICS,
    &NEWER_PARTITIONS,
    &NEWER_USERS,
    &MOVED,
    &INTERNAL,
    &UNUSABLE,
    &BROKER_CONFIGS,
    &INHERITED,
    &WIDER_ACLS,
    &MISSING_TOPICS,
    &NOT_SUSPENDED,
    &OTHER_POLICY,
    &SUSPENDED_TOPICS,
];

pub(super) fn print(
    plan: &Plan,
    revert: &Revert<'_>,
    live: &Image,
    args: &RevertArgs,
    out: &mut Output,
) -> Result<(), Failure> {
    // These items are not selected, but the user may expect them.
    let comes_near = |subject: Subject<'_>| args.comes_near(subject, revert.earlier, live);
    let mut near = *revert;
    near.selects = &comes_near;
    let near = near.plan(live);

    let remarks = plan.remarks.iter().filter_map(|remark| of_remark(remark, args.other_cluster));
    let near = near.items.iter().filter_map(|item| of_near(&item.alteration, args));
    print_sections(&Vec::from_iter(remarks.chain(near)), out)
}

/// What the end of a suspension leaves out.
pub(super) fn print_ending(ending: &Ending, out: &mut Output) -> Result<(), Failure> {
    let skipped = ending.skipped.iter().map(|skipped| match skipped {
        Skipped::MissingTopic(topic) => (&MISSING_TOPICS, Name(topic).to_string()),
        Skipped::ChangedSetting(topic, key) => {
            (&NOT_SUSPENDED, format!("{} of topic {}", Name(key), Name(topic)))
        }
        Skipped::LimitOfOtherPolicy(topic, key) => {
            (&OTHER_POLICY, format!("{} of topic {}", Name(key), Name(topic)))
        }
    });
    let suspended =
        ending.topics_without_retention.iter().map(|topic| (&SUSPENDED_TOPICS, Name(topic).to_string()));

    print_sections(&Vec::from_iter(skipped.chain(suspended)), out)
}

fn print_sections(all: &[(&Section, String)], out: &mut Output) -> Result<(), Failure> {
    for (kind, heading, sections) in
        [("lost", "What cannot return:", &LOST[..]), ("stays", "What stays as it is:", &STAYING)]
    {
        let mut heading = Some(heading);
        for Section(what, text, advice) in sections {
            let names: Vec<_> =
                all.iter().filter(|(section, _)| section.0 == *what).map(|(_, name)| name.as_str()).collect();
            if names.is_empty() {
                continue;
            }
            let (shown, rest) = names.split_at(names.len().min(NAMES_MAX));
            let rest = if rest.is_empty() { String::new() } else { format!("; and {} more", rest.len()) };
            heading.take().map_or(Ok(()), |heading| out.line(heading))?;
            out.line(format_args!("  {text}: {}{rest}", shown.join("; ")))?;
            advice.iter().try_for_each(|line| out.line(format_args!("    {line}")))?;
            out.object(&SectionView { kind, what, text, names, advice })?;
        }

        if heading.is_none() {
            out.line("")?;
        }
    }
    Ok(())
}

fn of_remark(remark: &Remark, is_other_cluster: bool) -> Option<(&'static Section, String)> {
    let user = |user: &ScramUser| format!("{} ({})", Name(&user.name), word(MECHANISMS, user.mechanism));
    let (section, topic) = match remark {
        Remark::DeletedTopic(name) => (if is_other_cluster { &NOT_COPIED } else { &DELETED }, name),
        Remark::ReplacedTopic(name) => (&REPLACED, name),
        Remark::NewerTopic(name) => (&NEWER_TOPICS, name),
        Remark::NewerPartitions(name) => (&NEWER_PARTITIONS, name),
        Remark::MovedReplicas(name) => return Some((&MOVED, format!("{} (moved)", Name(name)))),
        Remark::ReplicationFactor(name, Change { before: Some(now), after: Some(earlier) }) => {
            return Some((&MOVED, format!("{} (has {}, had {earlier})", Name(name), Count(*now, "replica"))));
        }
        Remark::InternalTopic(name) => (&INTERNAL, name),
        Remark::ScramCredential(name) => return Some((&PASSWORDS, user(name))),
        Remark::NewerScramCredential(name) => return Some((&NEWER_USERS, user(name))),
        Remark::UnusableConfig(resource, name) => {
            return Some((&UNUSABLE, format!("{} of {}", Name(name), Resource(resource))));
        }
        _ => return None,
    };
    Some((section, Name(topic).to_string()))
}

fn of_near(alteration: &Alteration, args: &RevertArgs) -> Option<(&'static Section, String)> {
    match alteration {
        Alteration::Config { resource, name, change, .. } if !args.selection.topic.is_empty() => {
            let [now, earlier] = [&change.before, &change.after].map(|value| {
                let change = Change { before: None, after: value.as_ref() };
                ConfigChange { resource, name, change, secrets: args.secrets.get(), is_exact: true }
                    .value_after()
            });
            Some((&INHERITED, format!("{} of {} (is {now}, was {earlier})", Name(name), Resource(resource))))
        }
        Alteration::Config { resource, name, .. } => {
            Some((&BROKER_CONFIGS, format!("{} of {}", Name(name), Resource(resource))))
        }
        Alteration::CreateAcl(acl) => Some((&WIDER_ACLS, format!("{} (removed)", values::acl(acl)))),
        Alteration::DeleteAcl(acl) => Some((&WIDER_ACLS, format!("{} (newer)", values::acl(acl)))),
        _ => None,
    }
}
