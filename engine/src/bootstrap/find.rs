//! Finds the bootstrap records of a node.
//!
//! | zero checkpoint | legacy `bootstrap.checkpoint` | result |
//! | --- | --- | --- |
//! | with metadata records | absent | the records of the zero checkpoint |
//! | with metadata records | present | the records of the zero checkpoint, and a warning; the legacy file is not read |
//! | absent, or with control records only | present | the records of the legacy file, and a warning: Kafka 5.0 will not read it |
//! | absent, or with control records only | absent | the default: only the latest metadata.version |
//!
//! A zero checkpoint must begin with a header, end with a footer, and have correct CRCs. A legacy file may
//! lack the header and the footer, because Kafka accepts that too. Everything else in it must be valid.

use super::cluster_id::{ClusterIdError, cluster_id_record, same_cluster};
use super::writes::value;
use crate::files::dir::MetadataDir;
use crate::sync::blocking::block_on;
use crate::sync::on_lane::on_lane;
use crate::values::error::{ErrorKind, io_kind};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::control::{ControlKey, ControlType};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_codecs::names;
use kraftlog_io::disk::read_file;
use kraftlog_io::{Disk, IoError, Rt};
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Larger files are neither written nor read, because the records are kept in memory.
pub(crate) const FILE_BYTES_MAX: usize = 256 << 20;

/// The source of the bootstrap records. `Display` is Kafka's text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BootstrapSource {
    /// The zero checkpoint.
    ZeroCheckpoint,
    /// The legacy file.
    Legacy(PathBuf),
    /// No file has any.
    Default,
}

impl fmt::Display for BootstrapSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BootstrapSource::ZeroCheckpoint => f.write_str("bootstrap"),
            BootstrapSource::Legacy(path) => {
                write!(f, "the binary bootstrap metadata file: {}", path.display())
            }
            BootstrapSource::Default => f.write_str("the default bootstrap"),
        }
    }
}

/// A finding about the files that is not an error.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum BootstrapWarning {
    /// Both files exist. The legacy file is not used.
    LegacyIgnored {
        /// The legacy file.
        path: PathBuf,
    },
    /// The records come from the legacy file.
    LegacyUsed {
        /// The legacy file.
        path: PathBuf,
    },
}

impl fmt::Display for BootstrapWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BootstrapWarning::LegacyIgnored { path } => write!(
                f,
                "{} is ignored: the zero checkpoint has bootstrap records; remove the file",
                path.display()
            ),
            BootstrapWarning::LegacyUsed { path } => write!(
                f,
                "the bootstrap records are in {}, which Kafka 5.0 will not read; start this cluster once with this \
                 release, which writes them to the metadata log",
                path.display()
            ),
        }
    }
}

/// The bootstrap records of a node.
#[derive(Clone, PartialEq, Eq)]
pub struct Bootstrap {
    source: BootstrapSource,
    records: Vec<Vec<u8>>,
    metadata_version: MetadataVersion,
    cluster_id: Option<String>,
    warning: Option<BootstrapWarning>,
}

/// Without the records, which may contain the keys of SCRAM users.
impl fmt::Debug for Bootstrap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Bootstrap")
            .field("source", &self.source)
            .field("metadata_version", &self.metadata_version)
            .field("cluster_id", &self.cluster_id)
            .field("warning", &self.warning)
            .finish_non_exhaustive()
    }
}

/// The problem of an invalid file of bootstrap records. It is part of a [`BootstrapError`].
///
/// [`settings::FileFault`](crate::settings::FileFault), in contrast, says why a file of settings cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum FileFault {
    #[error("no header")]
    NoHeader,
    #[error("no footer")]
    NoFooter,
    #[error("extra bytes after the footer")]
    BytesAfterFooter,
    #[error("the last batch, at position {position}, is incomplete: only {len} bytes are present")]
    Incomplete { position: usize, len: usize },
    #[error("invalid batch at position {position}: {cause}")]
    BadBatch { position: usize, cause: DecodeError },
    #[error("invalid record {record}: {cause}")]
    BadRecord { record: usize, cause: DecodeError },
    #[error("no FeatureLevelRecord for metadata.version")]
    NoMetadataVersion,
    #[error("record {record} begins or ends a transaction, which only the log can have")]
    TransactionMarker { record: usize },
    #[error("record {record} has another cluster id than an earlier one")]
    ClusterIdChanged { record: usize },
    #[error("a ClusterIdRecord, which metadata.version {version} does not support")]
    ClusterIdNotSupported { version: MetadataVersion },
}

/// Why no bootstrap records were found. A log that has a metadata.version does not need them.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BootstrapError {
    /// A file is damaged or has no metadata.version.
    #[error("{} cannot be used: {fault}", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// The problem.
        fault: FileFault,
    },
    /// A file could not be read.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The thread that reads the files panicked.
    #[error("the I/O thread panicked while it read the bootstrap records")]
    LaneGone,
}

impl BootstrapError {
    /// Returns what the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            BootstrapError::Invalid { .. } => ErrorKind::Corrupt,
            BootstrapError::Io(cause) => io_kind(cause),
            BootstrapError::LaneGone => ErrorKind::Fenced,
        }
    }
}

impl Bootstrap {
    /// Finds the bootstrap records in a metadata directory. A [`warning`](Bootstrap::warning) is also logged.
    ///
    /// # Errors
    /// [`BootstrapError::Invalid`] if the file with the records is damaged or has no metadata.version.
    ///
    /// # Cancel safety
    /// Dropping the future has no effect, because nothing is written.
    pub async fn find(dir: &MetadataDir) -> Result<Bootstrap, BootstrapError> {
        Bootstrap::find_in(dir.rt(), dir.path()).await
    }

    pub(super) async fn find_in(rt: &Arc<dyn Rt>, dir: &Path) -> Result<Bootstrap, BootstrapError> {
        let path = dir.to_path_buf();
        let found =
            on_lane(&**rt, dir, move |disk| Box::pin(async move { Bootstrap::read(&*disk, &path).await }));
        found.await?.ok_or(BootstrapError::LaneGone)?
    }

    /// Like [`find`](Bootstrap::find), but blocks this thread.
    ///
    /// # Errors
    /// See [`find`](Bootstrap::find).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn find_blocking(dir: &MetadataDir) -> Result<Bootstrap, BootstrapError> {
        block_on(&**dir.rt(), Bootstrap::find(dir))
    }

    pub(crate) async fn read(disk: &dyn Disk, metadata_dir: &Path) -> Result<Bootstrap, BootstrapError> {
        let zero_path = metadata_dir.join(names::METADATA_PARTITION_DIR).join(names::checkpoint_name(0, 0));
        let legacy_path = metadata_dir.join(names::BOOTSTRAP_CHECKPOINT);
        let zero = match read_file(disk, &zero_path, FILE_BYTES_MAX).await? {
            Some(bytes) => zero_records(&bytes)
                .map_err(|fault| BootstrapError::Invalid { path: zero_path.clone(), fault })?,
            None => Vec::new(),
        };
        if !zero.is_empty() {
            let mut found = Bootstrap::of(BootstrapSource::ZeroCheckpoint, zero)
                .map_err(|fault| BootstrapError::Invalid { path: zero_path, fault })?;
            if disk.stat(&legacy_path).await?.is_some() {
                found.warn(BootstrapWarning::LegacyIgnored { path: legacy_path });
            }
            return Ok(found);
        }
        let Some(mut found) = Bootstrap::read_legacy(disk, metadata_dir).await? else {
            return Ok(Bootstrap::default_records());
        };
        found.warn(BootstrapWarning::LegacyUsed { path: legacy_path });
        Ok(found)
    }

    pub(crate) async fn read_legacy(
        disk: &dyn Disk,
        metadata_dir: &Path,
    ) -> Result<Option<Bootstrap>, BootstrapError> {
        let path = metadata_dir.join(names::BOOTSTRAP_CHECKPOINT);
        let Some(bytes) = read_file(disk, &path, FILE_BYTES_MAX).await? else { return Ok(None) };
        let found = legacy_records(&bytes)
            .and_then(|records| Bootstrap::of(BootstrapSource::Legacy(path.clone()), records));
        found.map(Some).map_err(|fault| BootstrapError::Invalid { path, fault })
    }

    fn warn(&mut self, warning: BootstrapWarning) {
        tracing::warn!("{warning}");
        self.warning = Some(warning);
    }

    /// Returns the default: only the latest metadata.version that is ready for production.
    pub fn default_records() -> Bootstrap {
        let version = MetadataVersion::LATEST_PRODUCTION;
        let record = FeatureLevelRecord {
            name: METADATA_VERSION,
            feature_level: version.0,
            ..FeatureLevelRecord::default()
        };
        Bootstrap {
            source: BootstrapSource::Default,
            records: vec![value(record.into())],
            metadata_version: version,
            cluster_id: None,
            warning: None,
        }
    }

    fn of(source: BootstrapSource, records: Vec<Vec<u8>>) -> Result<Bootstrap, FileFault> {
        let (mut version, mut cluster_id): (_, Option<String>) = (None, None);
        for (number, value) in records.iter().enumerate() {
            let framed = MetadataRecord::decode(value)
                .map_err(|cause| FileFault::BadRecord { record: number, cause })?;
            match framed.record {
                // If there are several, the last one counts, as in Kafka.
                MetadataRecord::FeatureLevel(feature) if feature.name == METADATA_VERSION => {
                    version = Some(MetadataVersion(feature.feature_level));
                }
                MetadataRecord::ClusterId(record) => match &cluster_id {
                    Some(id) if id != record.cluster_id => {
                        return Err(FileFault::ClusterIdChanged { record: number });
                    }
                    _ => cluster_id = Some(record.cluster_id.to_owned()),
                },
                MetadataRecord::BeginTransaction(_)
                | MetadataRecord::EndTransaction(_)
                | MetadataRecord::AbortTransaction(_) => {
                    return Err(FileFault::TransactionMarker { record: number });
                }
                _ => {}
            }
        }
        let version = version.ok_or(FileFault::NoMetadataVersion)?;
        if cluster_id.is_some() && !version.has_cluster_id_record() {
            return Err(FileFault::ClusterIdNotSupported { version });
        }
        Ok(Bootstrap { source, records, metadata_version: version, cluster_id, warning: None })
    }

    /// Adds the ClusterIdRecord if the metadata.version needs one and the records do not have it.
    ///
    /// # Errors
    /// [`ClusterIdError::Mismatch`] if they have another id.
    pub fn with_cluster_id(mut self, id: &str) -> Result<Bootstrap, ClusterIdError> {
        if let Some(found) = &self.cluster_id {
            same_cluster(id, found)?;
        } else if self.metadata_version.has_cluster_id_record() {
            self.records.push(cluster_id_record(id)?);
            self.cluster_id = Some(id.to_owned());
        }
        Ok(self)
    }

    /// Returns the source of the records.
    pub fn source(&self) -> &BootstrapSource {
        &self.source
    }

    /// Returns the encoded records, in their order.
    pub fn records(&self) -> &[Vec<u8>] {
        &self.records
    }

    /// Returns the metadata.version of the records. This build may not know it, because a newer one may have
    /// written the file. [`activate()`](super::activate()) checks that.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.metadata_version
    }

    /// Returns the cluster id in the records. Only an experimental metadata.version has one there.
    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// Returns the warning about the files.
    pub fn warning(&self) -> Option<&BootstrapWarning> {
        self.warning.as_ref()
    }

    /// Returns the level of a feature, or 0 if the records do not have it.
    pub fn feature_level(&self, name: &str) -> i16 {
        feature_level(&self.records, name)
    }
}

/// Returns the level of a feature, or 0 if the records do not have it.
pub(super) fn feature_level(records: &[Vec<u8>], name: &str) -> i16 {
    let level = |value: &Vec<u8>| match MetadataRecord::decode(value).ok()?.record {
        MetadataRecord::FeatureLevel(feature) if feature.name == name => Some(feature.feature_level),
        _ => None,
    };
    records.iter().rev().find_map(level).unwrap_or(0)
}

/// Returns the data records of a zero checkpoint, which must be complete.
pub(crate) fn zero_records(bytes: &[u8]) -> Result<Vec<Vec<u8>>, FileFault> {
    let content = Content::read(bytes)?;
    match (content.header_first, content.footer_last, content.has_batch_after_footer) {
        (false, ..) => Err(FileFault::NoHeader),
        (_, _, true) => Err(FileFault::BytesAfterFooter),
        (_, false, _) => Err(FileFault::NoFooter),
        _ => Ok(content.records),
    }
}

fn legacy_records(bytes: &[u8]) -> Result<Vec<Vec<u8>>, FileFault> {
    Ok(Content::read(bytes)?.records)
}

/// The content of a file of batches.
struct Content {
    records: Vec<Vec<u8>>,
    header_first: bool,
    footer_last: bool,
    has_batch_after_footer: bool,
}

impl Content {
    fn read(bytes: &[u8]) -> Result<Content, FileFault> {
        let mut content = Content {
            records: Vec::new(),
            header_first: false,
            footer_last: false,
            has_batch_after_footer: false,
        };
        let mut first = true;
        for (position, batch) in Batches::new(bytes) {
            let bad = |cause| FileFault::BadBatch { position, cause };
            let batch = match batch {
                Ok(batch) => batch,
                Err(_) if content.footer_last => return Err(FileFault::BytesAfterFooter),
                Err(DecodeError::Truncated) => {
                    return Err(FileFault::Incomplete {
                        position,
                        len: bytes.len().saturating_sub(position),
                    });
                }
                Err(cause) => return Err(bad(cause)),
            };
            content.has_batch_after_footer |= content.footer_last;
            content.footer_last = false;
            for record in batch.records().map_err(bad)? {
                let record = record.map_err(bad)?;
                match record.key {
                    Some(key) => {
                        let kind = ControlKey::decode(key).map_err(bad)?.kind;
                        content.header_first |= first && kind == ControlType::SnapshotHeader;
                        content.footer_last = kind == ControlType::SnapshotFooter;
                    }
                    None => content.records.push(record.value.unwrap_or_default().to_vec()),
                }
                first = false;
            }
        }
        Ok(content)
    }
}

/// Returns true if there is a zero checkpoint with a voter set. Such a node must be formatted. A
/// damaged checkpoint counts as one with voters, so that such a node never guesses its cluster.
pub(crate) async fn zero_checkpoint_has_voters(
    disk: &dyn Disk,
    metadata_dir: &Path,
) -> Result<bool, IoError> {
    let path = metadata_dir.join(names::METADATA_PARTITION_DIR).join(names::checkpoint_name(0, 0));
    let Some(bytes) = read_file(disk, &path, FILE_BYTES_MAX).await? else { return Ok(false) };
    for (_, batch) in Batches::new(&bytes) {
        let Ok(records) = batch.and_then(|batch| batch.records()) else { return Ok(true) };
        for record in records {
            let key = record.and_then(|record| record.key.map(ControlKey::decode).transpose());
            match key {
                Ok(Some(key)) if key.kind == ControlType::KRaftVoters => return Ok(true),
                Ok(_) => {}
                Err(_) => return Ok(true),
            }
        }
    }
    Ok(false)
}
