//! The partitions of topics beside a metadata log. Each one proves that the log had its topic.
//!
//! For example, `orders-0` exists, but neither the log nor a snapshot has a topic with its id. On an only voter, that is `LostRecords`. The open of a
//! log does not look at partitions, so only the judgement finds a loss that no other file shows.

use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use kraftlog_codecs::metadata::{MetadataRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::partitions_in_use;
use kraftlog_io::Disk;
use std::collections::HashMap;
use std::path::PathBuf;

/// The topics that no record has named so far, each with one of its partitions.
#[derive(Clone, Default)]
pub(crate) struct UnknownTopics(HashMap<Uuid, PathBuf>);

impl UnknownTopics {
    /// All topics with a partition in use. What cannot be read is left to the check of a start.
    pub(crate) async fn in_dirs(disk: &dyn Disk, log_dirs: &[PathBuf]) -> UnknownTopics {
        let mut topics = HashMap::new();
        for (id, path) in partitions_in_use(disk, log_dirs).await {
            topics.entry(id).or_insert(path);
        }
        UnknownTopics(topics)
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    /// The directories of a removed topic may still exist.
    #[inline]
    pub(crate) fn add(&mut self, record: &MetadataRecord<'_>) {
        match record {
            _ if self.0.is_empty() => {}
            MetadataRecord::Topic(topic) => drop(self.0.remove(&topic.topic_id)),
            MetadataRecord::RemoveTopic(topic) => drop(self.0.remove(&topic.topic_id)),
            // It may be about any topic.
            MetadataRecord::Unknown(unknown) if unknown.api_key == TopicRecord::API_KEY => self.0.clear(),
            _ => {}
        }
    }

    /// Keeps those that `other` does not know either.
    pub(super) fn keep_common(&mut self, other: &UnknownTopics) {
        self.0.retain(|id, _| other.0.contains_key(id));
    }

    /// `log` is the report of the log that lacks them.
    pub(crate) fn finding(&self, log: &NodeReport) -> Option<Finding> {
        let expected = format!("the topic of the partition {}", self.0.values().min()?.display());
        let found = format!("a log without {} such topic(s)", self.count());

        // A repair takes records from a copy only up to an offset that a file names. A hint is enough: the repair then verifies its result.
        let remedy = if log.reached.is_some() { Remedy::Copy } else { Remedy::Restore };
        Some(Finding { remedy, ..Finding::new(Kind::LostRecords, &log.part_dir, expected, found) })
    }

    /// Any other node can be ahead of its log, and gets the rest from the leader.
    pub(super) fn check(&self, report: &mut NodeReport) {
        // A record of an unknown type may create a topic. A level of a feature does not.
        let may_hide_topics =
            |finding: &Finding| finding.kind == Kind::UnknownRecordType || !finding.is_left_by_repair();
        let is_explained =
            report.findings.iter().any(|finding| finding.forbids_start() && may_hide_topics(finding));
        let Some(finding) = self.finding(report).filter(|_| report.is_only_voter() && !is_explained) else {
            return;
        };
        let was_accepted = report
            .history
            .restores()
            .last()
            .is_some_and(|restore| restore.epoch == report.history.position().0);
        report.add(if was_accepted {
            finding.as_note("the restored copy lacks them; copy these partitions to another place, because the start renames them to *-stray")
        } else {
            finding
        });
    }
}
