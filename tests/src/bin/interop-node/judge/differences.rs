//! The rows of `docs/differences.md` that begin with `log`: where kraftlog differs from Kafka's log class on purpose.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::path::Path;

pub(crate) const APPEND_AFTER_GAP: &str = "append after a gap";
pub(crate) const CUT_INSIDE_BATCH: &str = "truncation inside a batch";
pub(crate) const LOWER_HIGH_WATERMARK: &str = "lower high watermark";
pub(crate) const OLDER_SNAPSHOT: &str = "snapshot that is older than the newest one";
pub(crate) const DIVERGING_SNAPSHOT: &str =
    "snapshot from the leader whose epoch is older than the last one of the log";
pub(crate) const EMPTY_SEGMENT: &str = "truncation to the first offset of a segment";
pub(crate) const OLD_SEGMENT: &str = "segment that ended at the log start after the removal of old records";
pub(crate) const READ_ACROSS_SEGMENTS: &str = "read at the end of a segment";
pub(crate) const START_AFTER_RESTART: &str = "log start after a restart";
pub(crate) const HIGH_WATERMARK_AFTER_SNAPSHOT: &str = "high watermark after a received snapshot";
pub(crate) const HIGH_WATERMARK_AFTER_RESTART: &str = "high watermark after a restart";
pub(crate) const SNAPSHOT_OF_LATER_EPOCH: &str = "snapshot with a later epoch than its last record";
pub(crate) const SNAPSHOT_AT_START: &str = "snapshot that ends at the log start";
pub(crate) const EMPTY_LOG_REPLACED: &str = "empty log that starts at its newest snapshot";

/// Many runs do not meet these.
const RARE: [&str; 3] = [SNAPSHOT_OF_LATER_EPOCH, SNAPSHOT_AT_START, EMPTY_LOG_REPLACED];

pub(crate) struct Differences {
    listed: BTreeSet<String>,
    seen: BTreeMap<&'static str, u32>,
}

impl Differences {
    pub(crate) fn read(path: &Path) -> Result<Differences, Box<dyn Error>> {
        let text = std::fs::read_to_string(path)?;
        let topics = text.lines().filter_map(|line| line.strip_prefix("| `log`: ")?.split(" | ").next());
        Ok(Differences { listed: topics.map(str::to_owned).collect(), seen: BTreeMap::new() })
    }

    /// Kafka and kraftlog differ in this.
    pub(crate) fn saw(&mut self, topic: &'static str) -> Result<(), Box<dyn Error>> {
        if !self.listed.contains(topic) {
            return Err(format!("docs/differences.md has no row \"`log`: {topic}\"").into());
        }
        *self.seen.entry(topic).or_default() += 1;
        Ok(())
    }

    /// How often each difference was seen.
    pub(crate) fn seen(&self) -> &BTreeMap<&'static str, u32> {
        &self.seen
    }

    /// Finds rows that are not true any more.
    pub(crate) fn check_all_seen(&self) -> Result<(), Box<dyn Error>> {
        let mut usual = self.listed.iter().map(String::as_str).filter(|topic| !RARE.contains(topic));
        match usual.find(|topic| !self.seen.contains_key(topic)) {
            Some(topic) => {
                Err(format!("docs/differences.md lists \"`log`: {topic}\", but Kafka did the same").into())
            }
            None => Ok(()),
        }
    }
}
