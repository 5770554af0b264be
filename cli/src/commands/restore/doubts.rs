//! Why the fit refuses, with both sides of each doubt and the option that chooses one.

use super::args::choice_text;
use super::transactions::fact_lines;
use crate::base::quoting::{program, quote};
use crate::views::lists::nodes;
use crate::views::lists::{count, list};
use kraftlog_codecs::names::PartitionDir;
use kraftlog_codecs::properties::java_date_utc;
use kraftlog_tools::restore::{Doubt, ReplicaSide, SURVEY_COMMAND, TopicSide};
use std::collections::HashSet;

/// This many doubts are printed besides the questions. More would push the first ones off the screen.
const DOUBTS_MAX: usize = 20;

/// The first surveys are in the folder `surveys`.
const COMPARE: &str = "kraftlog info -c server.properties --partitions --output json --compare-with surveys/*.json > compared-ID.json";

/// Each question has a number. All of them are printed.
pub(super) fn lines(doubts: &[Doubt]) -> Vec<String> {
    let (questions, others): (Vec<_>, Vec<_>) = doubts.iter().partition(|doubt| is_question(doubt));
    let indented = |doubt| sides(doubt).into_iter().map(|line| format!("  {line}"));

    let mut lines = Vec::new();
    for doubt in others.iter().take(DOUBTS_MAX) {
        lines.push(format!("{doubt}"));
        lines.extend(indented(doubt));
    }
    lines.extend(
        (others.len() > DOUBTS_MAX)
            .then(|| format!("and {} more; --output json has all", others.len() - DOUBTS_MAX)),
    );

    let undecided = undecided_topics(doubts);
    for (number, doubt) in (1..).zip(questions) {
        lines.push(format!("{number}. {doubt}"));
        if let Doubt::OpenTransaction { partition, .. } = doubt
            && PartitionDir::parse(partition).is_some_and(|name| undecided.contains(name.topic))
        {
            lines.push("  answer this only if you choose the topic that is set aside; otherwise delete its CHOICE below".to_owned());
        }
        lines.extend(indented(doubt));
    }

    lines.extend(advice(doubts));
    lines
}

/// The lines with the command that has a place for the answer to each question. `command` adds words to the one that was refused.
pub(super) fn command_with_answers(doubts: &[Doubt], command: impl FnOnce(&[&str]) -> String) -> Vec<String> {
    let count = doubts.iter().filter(|doubt| is_question(doubt)).count();
    if count == 0 {
        return Vec::new();
    }

    let places: Vec<String> = (1..=count).map(|number| format!(r#""${{CHOICE_{number}:?}}""#)).collect();
    let places: Vec<&str> = places.iter().map(String::as_str).collect();
    vec![
        r#"in this command, write one option of question 1 in the place of "${CHOICE_1:?}", and so on:"#
            .to_owned(),
        command(&places),
    ]
}

/// True if one of several options decides it.
fn is_question(doubt: &Doubt) -> bool {
    matches!(doubt, Doubt::TwoTopics { .. } | Doubt::Diverged { .. } | Doubt::OpenTransaction { .. })
}

fn undecided_topics(doubts: &[Doubt]) -> HashSet<&str> {
    doubts
        .iter()
        .filter_map(
            |doubt| if let Doubt::TwoTopics { name, .. } = doubt { Some(name.as_str()) } else { None },
        )
        .collect()
}

/// What holds for several doubts.
fn advice(doubts: &[Doubt]) -> Vec<String> {
    let mut lines = Vec::new();
    if doubts.iter().filter(|doubt| matches!(doubt, Doubt::TwoTopics { .. })).count() > 1 {
        lines.push(
            "to keep all topics that the brokers have set aside, add: --choose-topic set-aside".to_owned(),
        );
        lines.push("to keep all that they use now, add: --choose-topic in-use".to_owned());
    }
    if doubts
        .iter()
        .any(|doubt| matches!(doubt, Doubt::OpenTransaction { facts, .. } if facts.producer.is_none()))
    {
        lines.push("if an older kraftlog has made the surveys, first make them again with this one: they may then show the outcome".to_owned());
    }
    if doubts.iter().any(|doubt| matches!(doubt, Doubt::OpenTransaction { .. })) {
        lines.push("the coordinator's facts may be about a later transaction. The log of the application, or the other partitions of the transaction, show how it has ended. If it is still open, stop its producer, and abort. Without `:PARTITION`, an option decides for all partitions of its producer".to_owned());
    }
    if doubts.iter().any(
        |doubt| matches!(doubt, Doubt::Diverged { sides, .. } if sides.iter().any(|side| side.was_in_sync)),
    ) {
        lines.push("a replica that was in sync at the deletion has all records that were committed until then. Choose the longest such one, unless the topic was in use again afterwards".to_owned());
    }
    if doubts
        .iter()
        .any(|doubt| matches!(doubt, Doubt::UnusedChoice { .. } | Doubt::DeletedWithoutReplicas { .. }))
    {
        lines.push(format!("a join may have written a marker already, or moved the topic to kraftlog-kept-*/moved. If no broker has started since, take the join back on each: {} restore -c server.properties --join --undo --yes. Then survey those brokers again, and repeat this command", program()));
    }

    if doubts.iter().any(|doubt| matches!(doubt, Doubt::NoSurveys | Doubt::BrokerWithoutSurvey { .. })) {
        lines.push(format!(
            "to survey a broker, stop it and run there: {SURVEY_COMMAND}; then add here: --from broker-ID.json"
        ));
    }
    if doubts.iter().any(|doubt| matches!(doubt, Doubt::TwoTopics { .. } | Doubt::Diverged { .. })) {
        lines.push(
            "the files of the sides that you do not choose are kept, but the cluster does not use them"
                .to_owned(),
        );
    }
    lines
}

fn sides(doubt: &Doubt) -> Vec<String> {
    let at_risk = |partitions: &[String]| {
        let known = if partitions.is_empty() { String::new() } else { format!("{}; and ", list(partitions)) };
        format!("at risk: {known}every partition that it got after the copy was made")
    };
    match doubt {
        Doubt::BrokerWithoutSurvey { broker, partitions } => {
            vec![
                at_risk(partitions),
                format!("only if its disks are gone for good, add: --lost-broker {broker}"),
            ]
        }
        Doubt::DirectoryWithoutSurvey { directory, partitions, .. } => vec![
            at_risk(partitions),
            format!(
                "put it into log.dirs, and survey the broker again. Only if it is gone for good, add: --lost-directory {directory}"
            ),
        ],
        Doubt::TwoTopics { sides, .. } => sides.iter().map(topic_side).collect(),
        Doubt::OpenTransaction { partition, transaction, facts, .. } => {
            let value = quote(&choice_text(transaction.producer_id, Some(partition)));
            let mut lines = fact_lines(transaction, facts);
            lines.push(format!("--commit-transaction {value}   # consumers get its records"));
            lines.push(format!("--abort-transaction {value}   # consumers with read_committed skip them"));
            lines
        }
        Doubt::NotCompared { brokers } => vec![
            format!(
                "copy one survey of each broker into a folder `surveys` on {}, and run there: {COMPARE}",
                nodes("broker", brokers)
            ),
            "this reads all records. Then name each new file with --from, in the place of the survey of its broker".to_owned(),
            "if you have done this, the folder had an old survey, or lacked one: put the newest file of each broker there, and repeat it".to_owned(),
            "if the earlier restore had the newest metadata log, or if you accept that acknowledged records may be missing, keep the first surveys and add: --accept-uncompared".to_owned(),
        ],
        Doubt::Diverged { sides, are_overlaps_equal, .. } => {
            let is_damaged = sides.iter().any(|side| side.replica.is_damaged());
            let compared = are_overlaps_equal.filter(|_| !is_damaged).map(|are_equal| match are_equal {
                true => "at the offsets that they share, all batches are equal; retention alone can cause the difference",
                false => "at offsets that they share, they have different batches; in a compacted topic, compaction alone can cause this",
            });
            compared.map(str::to_owned).into_iter().chain(sides.iter().map(replica_side)).collect()
        }
        _ => Vec::new(),
    }
}

fn topic_side(side: &TopicSide) -> String {
    format!(
        "--choose-topic {}   # {}{}, {} on {}, {}{}",
        side.id,
        if side.was_deleted { "deleted, " } else { "" },
        count(side.records, "record"),
        if side.is_in_use { "in use" } else { "set aside" },
        nodes("broker", &side.brokers),
        if side.is_in_copy { "in the copy" } else { "not in the copy" },
        newest(side.last_batch_ms)
    )
}

fn replica_side(ReplicaSide { broker, name, replica, was_in_sync, .. }: &ReplicaSide) -> String {
    let committed = if replica.high_watermark < 0 {
        "not known".to_owned()
    } else {
        format!("up to {}", replica.high_watermark)
    };

    let epochs = &replica.epochs[replica.epochs.len().saturating_sub(3)..];
    let epochs =
        epochs.iter().map(|one| format!("{} from {}", one.epoch, one.offset)).collect::<Vec<_>>().join(", ");
    let gap = if replica.gap < 0 { String::new() } else { format!(" with a gap at {}", replica.gap) };
    let damage =
        if replica.is_damaged() { "DAMAGED, so that consumers and followers would stop; " } else { "" };
    let in_sync = if *was_in_sync { "in sync at the deletion, " } else { "" };

    format!(
        "--choose-replica {}   # {damage}{in_sync}offsets {} to {}{gap}, committed {committed}, epochs [{epochs}]{}",
        quote(&choice_text(*broker, Some(name))),
        replica.log_start,
        replica.end,
        newest(replica.last_batch_ms)
    )
}

fn newest(time_ms: i64) -> String {
    if time_ms < 0 { String::new() } else { format!(", last record of {}", java_date_utc(time_ms)) }
}
