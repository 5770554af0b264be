//! Finds the bootstrap records of a node.
//!
//! | zero checkpoint | legacy `bootstrap.checkpoint` | result |
//! | --- | --- | --- |
//! | with metadata records | absent | the records of the zero checkpoint |
//! | with metadata records | present | the records of the zero checkpoint, and a warning; the legacy file is not read |
//! | absent, or with control records only | present | the records of the legacy file, and a warning: Kafka 5.0 will not read it |
//! | absent, or with control records only | absent | the default: only the latest metadata.version |

use super::error::BootstrapError;
use super::file::{CheckedFile, FileKind};
use super::summary::{Summary, Tally};
use super::writes::value;
use crate::files::dir::MetadataDir;
use crate::sync::on_lane::on_lane;
use crate::values::target::target;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_io::{Disk, Rt};
use std::fmt;
use std::path::{Path, PathBuf};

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

/// The bootstrap records of a node, all in memory. [`MetadataLog::activate`](crate::MetadataLog::activate) does not need this: it keeps
/// only a few batches at a time.
#[derive(Clone, PartialEq, Eq)]
pub struct Bootstrap {
    source: BootstrapSource,
    records: Vec<Vec<u8>>,
    summary: Summary,
    warning: Option<BootstrapWarning>,
}

/// Without the records, which may contain the keys of SCRAM users.
impl fmt::Debug for Bootstrap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Bootstrap")
            .field("source", &self.source)
            .field("metadata_version", &self.summary.metadata_version)
            .field("cluster_id", &self.summary.cluster_id)
            .field("warning", &self.warning)
            .finish_non_exhaustive()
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
        let path = dir.path().to_path_buf();
        let found = on_lane(&**dir.rt(), dir.path(), move |disk| {
            Box::pin(async move { Bootstrap::read(&*disk, &path).await })
        });
        found.await?.ok_or(BootstrapError::LaneGone)?
    }

    #[doc(hidden)]
    pub async fn read(disk: &dyn Disk, metadata_dir: &Path) -> Result<Bootstrap, BootstrapError> {
        let mut records = Vec::new();
        let found = Found::read(disk, metadata_dir, |record| records.push(record.to_vec())).await?;
        records.extend(found.added);
        Ok(Bootstrap { source: found.source, records, summary: found.summary, warning: found.warning })
    }

    /// Checks the legacy file, and gives each record to `visit`, also if it then fails.
    #[doc(hidden)]
    pub async fn visit_legacy(
        disk: &dyn Disk,
        metadata_dir: &Path,
        visit: impl FnMut(&[u8]),
    ) -> Result<(), BootstrapError> {
        Found::read_file(disk, metadata_dir, FileKind::Legacy, visit).await.map(drop)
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
    /// written the file. [`activate`](crate::MetadataLog::activate) checks that.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.summary.metadata_version
    }

    /// Returns the cluster id in the records. Only an experimental metadata.version has one there.
    pub fn cluster_id(&self) -> Option<&str> {
        self.summary.cluster_id.as_deref()
    }

    /// Returns the warning about the files.
    pub fn warning(&self) -> Option<&BootstrapWarning> {
        self.warning.as_ref()
    }
}

/// Bootstrap records that were checked, and left in their file.
pub(super) struct Found {
    pub(super) source: BootstrapSource,
    pub(super) summary: Summary,
    pub(super) file: Option<CheckedFile>,
    /// The records after those of the file. The summary includes them.
    pub(super) added: Vec<Vec<u8>>,
    warning: Option<BootstrapWarning>,
}

impl Found {
    pub(super) async fn in_dir(rt: &dyn Rt, metadata_dir: &Path) -> Result<Found, BootstrapError> {
        let path = metadata_dir.to_path_buf();
        let found = on_lane(rt, metadata_dir, move |disk| {
            Box::pin(async move { Found::read(&*disk, &path, |_| ()).await })
        });
        found.await?.ok_or(BootstrapError::LaneGone)?
    }

    /// `visit` gets each record of the file that is chosen.
    async fn read(
        disk: &dyn Disk,
        metadata_dir: &Path,
        mut visit: impl FnMut(&[u8]),
    ) -> Result<Found, BootstrapError> {
        let legacy_path = FileKind::Legacy.path(metadata_dir);

        if let Some(mut found) = Found::read_file(disk, metadata_dir, FileKind::Zero, &mut visit).await? {
            if disk.stat(&legacy_path).await?.is_some() {
                found.warn(BootstrapWarning::LegacyIgnored { path: legacy_path });
            }
            return Ok(found);
        }

        let Some(mut found) = Found::read_file(disk, metadata_dir, FileKind::Legacy, visit).await? else {
            return Ok(Found::default_records());
        };
        found.warn(BootstrapWarning::LegacyUsed { path: legacy_path });
        Ok(found)
    }

    /// Returns `None` for a missing file, and for a zero checkpoint with control records only.
    async fn read_file(
        disk: &dyn Disk,
        metadata_dir: &Path,
        kind: FileKind,
        mut visit: impl FnMut(&[u8]),
    ) -> Result<Option<Found>, BootstrapError> {
        let path = kind.path(metadata_dir);
        let mut tally = Tally::default();
        let checked = CheckedFile::read(disk, &path, kind, |record| {
            tally.add(record);
            visit(record);
        });
        let Some(file) = checked.await? else { return Ok(None) };

        let source = match kind {
            FileKind::Zero if tally.is_empty() => return Ok(None),
            FileKind::Zero => BootstrapSource::ZeroCheckpoint,
            FileKind::Legacy => BootstrapSource::Legacy(path.clone()),
        };
        let summary = tally.finish().map_err(|fault| BootstrapError::Invalid { path, fault })?;
        Ok(Some(Found { source, summary, file: Some(file), added: Vec::new(), warning: None }))
    }

    /// Only the latest metadata.version that is ready for production.
    pub(super) fn default_records() -> Found {
        let feature_level = MetadataVersion::LATEST_PRODUCTION.0;
        let version =
            FeatureLevelRecord { name: METADATA_VERSION, feature_level, ..FeatureLevelRecord::default() };
        let record = value(version.into());

        let mut tally = Tally::default();
        tally.add(&record);
        let summary = tally.finish().expect("the record sets the metadata.version");
        Found { source: BootstrapSource::Default, summary, file: None, added: vec![record], warning: None }
    }

    fn warn(&mut self, warning: BootstrapWarning) {
        tracing::warn!(target: target!(), "{warning}");
        self.warning = Some(warning);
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
