//! What the clients of a restored cluster will see: the ends of transactions, the offsets of groups, and open topics.

use crate::views::lists::counted;
use kraftlog_tools::offline::TransactionOutcome;
use kraftlog_tools::restore::{EndedBy, FitReport, FittedTopic, FittedTransaction, OpenTopics};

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
        let is_meant = |one: &&FittedTransaction| one.ended_by == ended_by && one.outcome == outcome;
        let meant: Vec<_> = report.transactions.iter().filter(is_meant).collect();
        (!meant.is_empty()).then(|| format!("{}. {sentence}", open_transactions(meant)))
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

/// `2 open transactions (producer 7 in orders-3, ...)`.
pub(super) fn open_transactions<'a>(all: impl IntoIterator<Item = &'a FittedTransaction>) -> String {
    let name =
        |one: &FittedTransaction| format!("producer {} in {}", one.transaction.producer_id, one.partition);
    let names: Vec<String> = all.into_iter().map(name).collect();

    counted(&names, "open transaction")
}
