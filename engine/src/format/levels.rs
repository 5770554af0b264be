//! The feature levels of a new cluster, from `--release-version` and `--feature`.

use super::error::FormatError;
use super::request::FormatRequest;
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use std::collections::BTreeMap;

/// A parsed `--release-version`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReleaseVersion {
    version: MetadataVersion,
    patch_level_ignored: bool,
}

impl ReleaseVersion {
    /// Parses a release (`4.0`) or the name of a level (`3.9-IV0`), with or without a patch level. Unstable
    /// levels need `unstable`.
    ///
    /// # Errors
    /// [`FormatError::UnknownReleaseVersion`], with all supported versions.
    pub fn parse(text: &str, unstable: bool) -> Result<ReleaseVersion, FormatError> {
        let last =
            if unstable { MetadataVersion::LATEST_TESTING } else { MetadataVersion::LATEST_PRODUCTION };
        match MetadataVersion::from_release(text) {
            Ok(release) if release.version <= last => {
                Ok(ReleaseVersion { version: release.version, patch_level_ignored: release.patch_dropped })
            }
            _ => Err(FormatError::UnknownReleaseVersion {
                version: text.to_owned(),
                supported: MetadataVersion::names_up_to(last),
            }),
        }
    }

    /// Returns the metadata.version.
    pub fn metadata_version(self) -> MetadataVersion {
        self.version
    }

    /// Returns true if the text has a patch level, which has no effect.
    pub fn patch_level_ignored(self) -> bool {
        self.patch_level_ignored
    }
}

/// The feature levels of a new cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Levels {
    pub(super) metadata_version: MetadataVersion,
    pub(super) kraft_version: i16,
    /// The levels for the FeatureLevelRecords: metadata.version, then those above 0, sorted by name.
    pub(super) records: Vec<(String, i16)>,
}

impl Levels {
    /// Parses `name=level` arguments. If a name is repeated, the last one counts.
    pub(super) fn parse_arguments(arguments: &[String]) -> Result<BTreeMap<String, i16>, FormatError> {
        let mut levels = BTreeMap::new();
        for argument in arguments {
            let (name, level) = argument
                .split_once('=')
                .ok_or_else(|| FormatError::FeatureWithoutEquals { argument: argument.clone() })?;
            let (name, level) = (name.trim(), level.trim());
            let level = level.parse().map_err(|_| FormatError::FeatureLevelNotAShort {
                argument: argument.clone(),
                level: level.to_owned(),
            })?;
            levels.insert(name.to_owned(), level);
        }
        Ok(levels)
    }

    /// Adds the default levels and checks the dependencies.
    pub(super) fn resolve(
        request: &FormatRequest,
        release: Option<ReleaseVersion>,
        mut given: BTreeMap<String, i16>,
    ) -> Result<Levels, FormatError> {
        let static_quorum = !request.config.static_voters().is_empty();
        let metadata_version = metadata_version(request, release, given.remove(METADATA_VERSION))?;
        if let Some(name) = given.keys().find(|name| Feature::from_name(name).is_none()) {
            return Err(FormatError::UnknownFeature {
                name: name.clone(),
                supported: Feature::names_sorted(),
            });
        }
        let mut kraft_version = i16::from(!static_quorum);
        let mut records: Vec<(String, i16)> = Vec::new();
        for feature in Feature::ALL {
            let given = given.get(feature.name()).copied();
            if let Some(level) = given
                && !feature.has_level(level)
            {
                return Err(FormatError::UnknownFeatureLevel { name: feature.name(), level });
            }
            if feature == Feature::KRaftVersion {
                kraft_version = kraft_level(given, static_quorum)?;
                continue;
            }
            let level = given.unwrap_or_else(|| feature.default_level(metadata_version));
            if let Some(needs) = feature.dependency(level)
                && metadata_version < needs
            {
                return Err(FormatError::FeatureDependency {
                    name: feature.name(),
                    level,
                    needs: METADATA_VERSION,
                    needs_level: needs.0,
                });
            }
            if level > 0 {
                records.push((feature.name().to_owned(), level));
            }
        }
        records.sort();
        records.insert(0, (METADATA_VERSION.to_owned(), metadata_version.0));
        Ok(Levels { metadata_version, kraft_version, records })
    }
}

fn metadata_version(
    request: &FormatRequest,
    release: Option<ReleaseVersion>,
    level: Option<i16>,
) -> Result<MetadataVersion, FormatError> {
    let unstable = request.config.unstable_features();
    let version = match (release, level) {
        (Some(_), Some(_)) => return Err(FormatError::MetadataVersionTwice),
        (None, None) if request.experimental_cluster_id_record => {
            return Ok(MetadataVersion::WITH_CLUSTER_ID);
        }
        _ if request.experimental_cluster_id_record => return Err(FormatError::ExperimentalWithVersion),
        (Some(release), None) => release.metadata_version(),
        (None, Some(level)) => known_version(level)?,
        (None, None) if unstable => MetadataVersion::LATEST_TESTING,
        (None, None) => MetadataVersion::LATEST_PRODUCTION,
    };
    if !version.is_production() && !unstable {
        return Err(FormatError::UnstableMetadataVersion { version });
    }
    Ok(version)
}

fn known_version(level: i16) -> Result<MetadataVersion, FormatError> {
    let version = MetadataVersion(level);
    if version.is_known() {
        return Ok(version);
    }
    Err(FormatError::UnknownMetadataVersion {
        level,
        lowest: MetadataVersion::MINIMUM.0,
        highest: MetadataVersion::LATEST_TESTING.0,
    })
}

/// Returns the kraft.version, which follows from the kind of quorum. An argument must have the same value.
fn kraft_level(given: Option<i16>, static_quorum: bool) -> Result<i16, FormatError> {
    match given {
        Some(0) if !static_quorum => Err(FormatError::KraftVersionTooLow),
        Some(level) if level > 0 && static_quorum => Err(FormatError::KraftVersionTooHigh { level }),
        Some(level) => Ok(level),
        None => Ok(i16::from(!static_quorum)),
    }
}
