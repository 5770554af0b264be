//! What the clients of a restored cluster will see: the ends of transactions, the offsets of groups, and open topics.

use crate::views::lists::{counted, nodes};
use indicatif::HumanBytes;
use kraftlog::offline::TransactionOutcome;
use kraftlog::restore::{EndedBy, FitReport, FittedTopic, FittedTransaction, OpenTopics};

/// The topics whose groups have lost their offsets.
pub(super) fn undeleted(topics: &[FittedTopic]) -> Vec<&str> {
    topics
        .iter()
        .filter(|topic| topic.is_undeleted && !topic.is_internal)
        .map(|topic| topic.name.as_str())
        .collect()
}

/// For "Comes back".
pub(super) fn ended_transactions(report: &FitReport) -> Vec<String> {
    use TransactionOutcome::{Abort, Commit};
    let kinds = [
        (EndedBy::Decision, Some(Commit), "The join commits each, as its coordinator has decided."),
        (EndedBy::Decision, Some(Abort), "The join aborts each, as its coordinator has decided."),
        (EndedBy::Choice, Some(Commit), "The join commits each, as you have chosen."),
        (EndedBy::Choice, Some(Abort), "The join aborts each, as you have chosen."),
        (EndedBy::Coordinator, None, "Its coordinator ends each when the cluster runs."),
    ];

    let line = |(ended_by, outcome, sentence): (EndedBy, Option<TransactionOutcome>, &str)| {
        let which = transactions(report, |one| one.ended_by == ended_by && one.outcome == outcome)?;
        Some(format!("{which}. {sentence}"))
    };
    kinds.into_iter().filter_map(line).collect()
}

/// For "Does not come back".
pub(super) fn lost_offsets(report: &FitReport) -> Option<String> {
    let topics = undeleted(&report.topics);
    (!topics.is_empty()).then(|| {
        format!(
            "The group offsets of {}: Kafka has removed them at the deletion. By default, consumers then skip all records; a step below prevents that.",
            counted(&topics, "topic")
        )
    })
}

pub(super) fn open_topics(open: &OpenTopics) -> String {
    let topics = counted(&open.topics, "topic");
    if open.is_certain {
        format!(
            "EVERYBODY GETS ACCESS to {topics}: no ACL is left for them, and allow.everyone.if.no.acl.found is true."
        )
    } else {
        format!(
            "If allow.everyone.if.no.acl.found is true on a broker, everybody gets access to {topics}: no ACL is left for them."
        )
    }
}

/// What stops clients or a join from working as before. They are printed also with `--yes`.
pub(super) fn warnings(report: &FitReport, skips_copies: bool) -> Vec<String> {
    let mut lines = Vec::from_iter(report.open_topics.as_ref().map(open_topics));

    lines.extend(transactions(report, |one| one.ended_by == EndedBy::Nobody).map(|which| format!(
        "Nothing ends {which}: no coordinator has the outcome, or the replica has a torn end. Consumers with read_committed stop there. If you know the outcome, add --commit-transaction or --abort-transaction PRODUCER. After a torn end, only `kafka-transactions.sh abort` helps, which is wrong for a committed one."
    )));
    if !report.partitions_shorter_than_before.is_empty() {
        lines.push(format!(
            "RECORDS ARE MISSING in {}: the last restore had more. A broker that started without its join may have removed them. Copy the saved directories back, survey that broker again, and restore again.",
            counted(&report.partitions_shorter_than_before, "partition")
        ));
    }
    if !report.partitions_with_unseen_transactions.is_empty() {
        lines.push(format!(
            "An older kraftlog has made the survey of {}, so open transactions there are not found or ended. If producers used transactions, survey again with this release.",
            counted(&report.partitions_with_unseen_transactions, "partition")
        ));
    }

    lines.extend(report.expected_brokers.map(|expected| format!(
        "The replication factors and min.insync.replicas in the surveys need {expected} brokers, but there is a survey only of {}. The others may have newer records: survey them, too.",
        nodes("broker", &report.brokers)
    )));
    lines.extend(report.missing_features.iter().map(|feature| format!(
        "The disks show that clients have used {feature}, which the restored cluster lacks. With --rebuild, name a later --release-version, or add --feature {feature}. Otherwise upgrade it with kafka-features.sh."
    )));
    lines.extend(unguarded(report, skips_copies));
    lines
}

fn unguarded(report: &FitReport, skips_copies: bool) -> Option<String> {
    let (broker, bytes) = report.unguarded_bytes.iter().max_by_key(|(_, bytes)| **bytes)?;
    let danger = format!(
        "At this metadata.version, a broker that starts without its join can empty {}.",
        counted(&report.unguarded_partitions, "partition")
    );

    Some(if skips_copies {
        format!("{danger} With --skip-copies, nothing brings them back then.")
    } else {
        format!(
            "{danger} So each join copies its replicas of them, at most {} (on broker {broker}). If a disk has no room for that, restore with --skip-copies.",
            HumanBytes(*bytes)
        )
    })
}

/// `2 open transactions (producer 7 in orders-3, ...)`, if there are any.
fn transactions(report: &FitReport, is_meant: impl Fn(&FittedTransaction) -> bool) -> Option<String> {
    let name =
        |one: &FittedTransaction| format!("producer {} in {}", one.transaction.producer_id, one.partition);
    let names: Vec<String> = report.transactions.iter().filter(|one| is_meant(one)).map(name).collect();

    (!names.is_empty()).then(|| counted(&names, "open transaction"))
}
