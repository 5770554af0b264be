//! The small file beside each backup in a store. It is written last: a backup without one does not count. It is never encrypted, so it has
//! no secret and no name of a topic or a user.

use crate::error::BackupError;
use crate::hash::{Sum, is_hex};
use crate::name::{BackupName, cluster_word};
use kraftlog_core::{Epoch, Offset, SnapshotId};
use kraftlog_tools::offline::{EpochStart, History};
use serde::{Deserialize, Serialize};

/// The version of archives and manifests.
pub(crate) const FORMAT: u64 = 1;
pub(crate) const MANIFEST_BYTES_MAX: u64 = 64 << 10;

/// What is known about a backup without its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Manifest {
    pub(crate) format: u64,
    /// The name of the archive.
    pub archive: String,
    /// Its size.
    pub bytes: u64,
    /// Its hash, after the encryption.
    pub sha256: String,
    /// The public keys for which it is encrypted.
    pub recipients: Vec<String>,
    /// Its cluster.
    pub cluster_id: String,
    /// The time of its oldest state, in milliseconds since 1970.
    pub start_time_ms: Option<i64>,
    /// The time of its last record.
    pub end_time_ms: i64,
    /// False if the replay of the writer had findings, such as a record of a newer Kafka, or if the directory was not sound.
    pub is_sound: bool,
    /// True if all these findings are of what the writer did not understand.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_otherwise_sound: bool,
    /// True if its writer did not understand a part of it: a record, a field, or a feature of a newer Kafka or of a vendor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_unknown_parts: bool,
    /// The number of topics at its end.
    pub topics: u64,
    pub(crate) traces: Traces,
}

/// By these, a later writer sees whether its log continues this backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Traces {
    /// The last ones: epoch, base offset, and CRC of the first known batch, and whether the epoch begins with it.
    pub(crate) epochs: Vec<(i32, i64, u32, bool)>,
    /// End offset and epoch of the newest snapshot.
    pub(crate) snapshot: Option<(i64, i32)>,
    pub(crate) committed_end: i64,
    pub(crate) last_batch_crc: Option<u32>,
    /// The smallest ones, so that all writers choose the same.
    pub(crate) topic_ids: Vec<String>,
    /// Only for a WAL or a Raft store, whose state can change without a new record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) store_state_crc: Option<u32>,
    /// Only for these two, which may purge all records between two backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) log_id: Option<String>,
}

#[derive(Deserialize)]
struct Version {
    format: u64,
}

impl Manifest {
    /// True if its writer found nothing wrong, apart from what it did not understand. Such a backup counts for the retention.
    pub fn is_intact(&self) -> bool {
        self.is_sound || self.is_otherwise_sound
    }

    /// False for a WAL or a Raft store. Its application purges what it no longer needs, so records that no backup has are no fault.
    pub(crate) fn must_have_all_records(&self) -> bool {
        self.traces.store_state_crc.is_none()
    }

    /// `shown` is the name of the file in messages.
    pub(crate) fn parse(bytes: &[u8], of: &BackupName, shown: &str) -> Result<Manifest, BackupError> {
        let damaged = |why: &str| BackupError::Damaged { name: shown.to_owned(), why: why.to_owned() };
        if let Ok(Version { format }) = serde_json::from_slice(bytes)
            && format > FORMAT
        {
            return Err(BackupError::Newer { name: shown.to_owned(), found: format });
        }
        let manifest: Manifest = serde_json::from_slice(bytes).map_err(|_| damaged("it is no manifest"))?;
        let Traces { epochs, snapshot, .. } = &manifest.traces;
        let is_possible =
            |epoch: i32, offset: i64| (0..=of.epoch.0).contains(&epoch) && (0..=of.end.0).contains(&offset);
        let fits = manifest.archive == of.to_string()
            && is_hex(&manifest.sha256, 64)
            && of.has_hash(&manifest.sha256)
            && cluster_word(&manifest.cluster_id) == of.cluster
            && epochs.iter().all(|start| is_possible(start.0, start.1))
            && snapshot.is_none_or(|(end, epoch)| is_possible(epoch, end));
        fits.then_some(manifest).ok_or_else(|| damaged("it does not describe the backup of this name"))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = serde_json::to_vec(self).expect("a manifest has only numbers and texts");
        bytes.push(b'\n');
        assert!(bytes.len() as u64 <= MANIFEST_BYTES_MAX, "a manifest has {} bytes", bytes.len());
        bytes
    }

    pub(crate) fn sum(&self) -> Sum {
        Sum { bytes: self.bytes, sha256: self.sha256.clone() }
    }
}

impl Traces {
    pub(crate) fn history(&self, end: Offset) -> History {
        let start =
            |&(epoch, offset, crc, is_first)| EpochStart::new(Epoch(epoch), Offset(offset), crc, is_first);
        let snapshot =
            self.snapshot.map(|(end, epoch)| SnapshotId { end_offset: Offset(end), epoch: Epoch(epoch) });
        History::new(self.epochs.iter().map(start).collect(), end, snapshot)
    }
}
