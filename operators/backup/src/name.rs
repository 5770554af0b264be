//! The names in a store: `LINE/CLUSTER_EPOCH_START-END_TIME_HASH.tar.gz`, then `.age` if it is encrypted, then `.json` for its manifest.

use crate::hash::{Sum, is_hex, short_hash};
use jiff::{Timestamp, civil::DateTime, tz::TimeZone};
use kraftlog_core::{Epoch, Offset};
use kraftlog_tools::offline::Excerpt;
use std::fmt;

pub(crate) const MANIFEST_SUFFIX: &str = ".json";
const LINE_PREFIX: &str = "line-";
const LINE_DIGITS: usize = 8;
const HASH_DIGITS: usize = 16;
const TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";
/// The end of the year 8999. Later times come from damaged records.
const SECONDS_MAX: i64 = 221_845_391_999;

/// The name of a backup. All of it comes from the bytes of the file, so two writers never put different bytes under one name.
///
/// In one line, the greater name is the newer backup.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupName {
    /// The epoch of its last record.
    pub epoch: Epoch,
    /// The offset after that record.
    pub end: Offset,
    /// The time of that record, in seconds since 1970.
    pub time_s: i64,
    /// It has the state before this offset, and every later one.
    pub start: Offset,
    /// True if it needs a key.
    pub is_encrypted: bool,
    /// The cluster id, or a hash of one that is no plain word.
    pub cluster: String,
    hash: String,
}

impl BackupName {
    pub(crate) fn new(cluster_id: &str, content: &Excerpt, sum: &Sum, is_encrypted: bool) -> BackupName {
        BackupName {
            epoch: content.last_epoch,
            end: content.end,
            time_s: (content.end_time_ms.unwrap_or(0) / 1000).clamp(0, SECONDS_MAX),
            start: content.start,
            is_encrypted,
            cluster: cluster_word(cluster_id),
            hash: sum.sha256[..HASH_DIGITS].to_owned(),
        }
    }

    /// Returns `None` if this is not the name of a backup.
    pub fn parse(text: &str) -> Option<BackupName> {
        let plain = text.strip_suffix(".age");
        let mut fields = plain.unwrap_or(text).strip_suffix(".tar.gz")?.rsplitn(5, '_');
        let (hash, time, (start, end)) = (fields.next()?, fields.next()?, fields.next()?.split_once('-')?);
        let time = TimeZone::UTC.to_timestamp(DateTime::strptime(TIME_FORMAT, time).ok()?).ok()?;
        let name = BackupName {
            epoch: Epoch(fields.next()?.parse().ok()?),
            end: Offset(end.parse().ok()?),
            time_s: time.as_second(),
            start: Offset(start.parse().ok()?),
            is_encrypted: plain.is_some(),
            cluster: fields.next().filter(|word| is_plain(word))?.to_owned(),
            hash: hash.to_owned(),
        };
        let is_possible = name.epoch >= Epoch::ZERO && name.start <= name.end && name.time_s >= 0;
        (is_possible && is_hex(hash, HASH_DIGITS) && name.to_string() == text).then_some(name)
    }

    /// The epoch and the end offset. Two backups of one line with the same position have the same last state.
    pub fn position(&self) -> (Epoch, Offset) {
        (self.epoch, self.end)
    }

    pub(crate) fn has_hash(&self, sha256: &str) -> bool {
        sha256.starts_with(&self.hash)
    }
}

impl fmt::Display for BackupName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let BackupName { epoch, end, start, cluster, hash, .. } = self;
        let time = Timestamp::from_second(self.time_s).unwrap_or_default().strftime(TIME_FORMAT);
        let suffix = if self.is_encrypted { ".age" } else { "" };
        write!(f, "{cluster}_{:010}_{:012}-{:012}_{time}_{hash}.tar.gz{suffix}", epoch.0, start.0, end.0)
    }
}

pub(crate) fn cluster_word(cluster_id: &str) -> String {
    if is_plain(cluster_id) { cluster_id.to_owned() } else { short_hash(cluster_id, HASH_DIGITS) }
}

fn is_plain(word: &str) -> bool {
    (1..=64).contains(&word.len())
        && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

pub(crate) fn line_name(seed: &str) -> String {
    format!("{LINE_PREFIX}{}", short_hash(seed, LINE_DIGITS))
}

pub(crate) fn is_line_name(text: &str) -> bool {
    text.strip_prefix(LINE_PREFIX).is_some_and(|id| is_hex(id, LINE_DIGITS))
}

/// The backup to which a file belongs: its archive, its manifest, or a temporary file of one of them.
pub(crate) fn owner(file: &str) -> Option<BackupName> {
    let temporary = file.strip_suffix(".tmp").and_then(|rest| rest.rsplit_once('.'));
    let file = temporary.map_or(file, |(name, _)| name);
    BackupName::parse(file.strip_suffix(MANIFEST_SUFFIX).unwrap_or(file))
}
