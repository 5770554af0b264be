//! What a node acknowledged in all its runs, and the check that a directory contains it.
//!
//! The parent process keeps it. The node prints one line for each acknowledgement:
//! `appended OFFSET NAME`, `frozen END_OFFSET EPOCH`, `vote EPOCH`, `refused NAME`. Other lines are
//! ignored.

use super::Way;
use super::{chain, open};
use kraftlog::bare_log::Isolation;
use kraftlog::codecs::batch::Batches;
use kraftlog::codecs::metadata::{MetadataRecord, TopicRecord};
use kraftlog::io::rt::block_on;
use kraftlog::{MetadataLog, Offset, OpenReport, SnapshotId, snapshot};
use kraftlog_io::PortableDisk;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// A record with this name. The caller uses each name once.
pub(crate) fn record(name: &str) -> Vec<u8> {
    let mut value = Vec::new();
    let topic = TopicRecord { name, ..TopicRecord::default() };
    MetadataRecord::Topic(topic).encode(0, &mut value).expect("a topic can be encoded");
    value
}

/// What a node acknowledged in all its runs.
#[derive(Default)]
pub(crate) struct Acknowledged {
    appends: BTreeMap<i64, String>,
    frozen: BTreeSet<SnapshotId>,
    vote: i32,
    /// Appends that failed and must not be in the log.
    refused: BTreeSet<String>,
}

impl Acknowledged {
    /// Takes one line of the node's output.
    pub(crate) fn hear(&mut self, line: &str) {
        let mut words = line.split(' ');
        // The test harness writes to the same pipe.
        match (words.next(), words.next(), words.next(), words.next()) {
            (Some("vote"), Some(epoch), None, None) => self.voted(epoch.parse().expect("an epoch")),
            (Some("appended"), Some(offset), Some(name), None) => {
                self.appended(offset.parse().expect("an offset"), name);
            }
            (Some("frozen"), Some(offset), Some(epoch), None) => {
                let (offset, epoch) = (offset.parse().expect("an offset"), epoch.parse().expect("an epoch"));
                self.froze(SnapshotId::new(offset, epoch));
            }
            (Some("refused"), Some(name), None, None) => self.refused(name),
            _ => {}
        }
    }

    pub(crate) fn appended(&mut self, offset: i64, name: &str) {
        let before = self.appends.insert(offset, name.to_owned());
        assert_eq!(before, None, "offset {offset} was acknowledged twice");
    }

    pub(crate) fn froze(&mut self, id: SnapshotId) {
        self.frozen.insert(id);
    }

    pub(crate) fn voted(&mut self, epoch: i32) {
        self.vote = self.vote.max(epoch);
    }

    pub(crate) fn refused(&mut self, name: &str) {
        self.refused.insert(name.to_owned());
    }

    pub(crate) fn appends(&self) -> usize {
        self.appends.len()
    }

    pub(crate) fn refusals(&self) -> usize {
        self.refused.len()
    }

    pub(crate) fn checkpoints(&self) -> usize {
        self.frozen.len()
    }

    pub(crate) fn vote(&self) -> i32 {
        self.vote
    }

    /// Opens the directory, checks that the log has everything, and closes it.
    pub(crate) fn check(&self, dir: &Path, way: Way, context: &str) -> OpenReport {
        let (log, report) = open(dir, way, context);
        assert!(
            report.set_aside.is_empty(),
            "an incomplete checkpoint had its final name: {report}; {context}"
        );
        self.check_open(&log, &format!("{context}, open said: {report}"));
        log.close_blocking()
            .unwrap_or_else(|error| panic!("it does not close: {}; {context}", chain(&error)));
        report
    }

    /// Checks that an open log has everything. `context` says what happened to the log before.
    pub(crate) fn check_open(&self, log: &MetadataLog, context: &str) {
        let found = names(log, context);
        for (offset, name) in &self.appends {
            assert_eq!(found.get(offset), Some(name), "append at {offset} was acknowledged; {context}");
        }
        for (offset, name) in &found {
            assert!(!self.refused.contains(name), "{name} was refused and is at {offset}; {context}");
        }
        for id in &self.frozen {
            let known = log.snapshots().iter().any(|(known, _)| known == id);
            assert!(known, "checkpoint {id} was acknowledged, but the log does not list it; {context}");
        }
        // Every checkpoint is complete, also one that was not acknowledged.
        let any_snapshot = log.snapshot_path(SnapshotId::ZERO);
        for entry in
            std::fs::read_dir(any_snapshot.parent().expect("a folder")).expect("the part directory").flatten()
        {
            let file = entry.path();
            if file.extension().is_some_and(|extension| extension == "checkpoint") {
                block_on(snapshot::verify(&*PortableDisk::new(), &file))
                    .unwrap_or_else(|error| panic!("{}: {}; {context}", file.display(), chain(&error)));
            }
        }
        let vote = block_on(log.quorum_state().read()).expect("the vote can be read");
        let vote = vote.map_or(0, |vote| vote.leader_epoch);
        assert!(vote >= self.vote, "vote {} was acknowledged, but the log has {vote}; {context}", self.vote);
    }
}

/// The name at each offset. If an offset is missing, the test fails.
fn names(log: &MetadataLog, context: &str) -> BTreeMap<i64, String> {
    let mut found = BTreeMap::new();
    let mut next = log.start_offset();
    while next < log.end_offset() {
        let fetched = block_on(log.read(next, Isolation::Uncommitted, 1 << 20))
            .unwrap_or_else(|error| panic!("offset {next} cannot be read: {}; {context}", chain(&error)));
        for (_, batch) in Batches::new(&fetched.bytes) {
            let batch = batch.expect("a complete batch");
            assert_eq!(batch.header().base_offset, next.0, "an offset is missing; {context}");
            next = Offset(batch.header().next_offset());
            for record in batch.records().expect("records") {
                let record = record.expect("a record");
                let framed = MetadataRecord::decode(record.value.unwrap_or_default());
                if let Ok(MetadataRecord::Topic(topic)) = framed.map(|framed| framed.record) {
                    found.insert(record.offset, topic.name.to_owned());
                }
            }
        }
    }
    found
}
