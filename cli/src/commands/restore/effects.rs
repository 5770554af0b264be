//! What the clients of a restored cluster will see: the offsets of groups, and open topics.

use crate::views::lists::counted;
use kraftlog_tools::restore::{FitReport, FittedTopic, OpenTopics};

/// The topics whose groups have lost their offsets.
pub(super) fn undeleted(topics: &[FittedTopic]) -> Vec<&str> {
    topics
        .iter()
        .filter(|topic| topic.is_undeleted && !topic.is_internal)
        .map(|topic| topic.name.as_str())
        .collect()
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
