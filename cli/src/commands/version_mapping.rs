//! `version-mapping`: prints the feature levels with which a new cluster of a release starts.

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use clap::Args;
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use kraftlog_core::internal::ReleaseVersion;
use serde::Serialize;
use std::collections::BTreeMap;

#[derive(Args)]
pub(crate) struct VersionMappingArgs {
    /// The release, for example 4.0 or 3.9-IV0. The default is the latest release.
    #[arg(long, short, value_name = "RELEASE")]
    release_version: Option<String>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct MappingView {
    metadata_version: i16,
    name: Option<&'static str>,
    release: String,
    features: BTreeMap<&'static str, i16>,
}

pub(crate) fn run(args: &VersionMappingArgs, out: &mut Output) -> Result<Exit, Failure> {
    // Like Kafka, this command accepts levels that are not stable yet.
    let (version, shown) = match &args.release_version {
        Some(text) => {
            let release = ReleaseVersion::parse(text, true)
                .map_err(|error| Failure::new(Exit::FINDINGS, error.name(), &error).with(error.details()))?;
            (release.metadata_version(), text.clone())
        }
        None => (MetadataVersion::LATEST_PRODUCTION, MetadataVersion::LATEST_PRODUCTION.to_string()),
    };
    out.line(format_args!("{METADATA_VERSION}={} ({shown})", version.0))?;

    let mut features = BTreeMap::new();
    for feature in Feature::ALL {
        let level = feature.default_level(version);
        out.line(format_args!("{feature}={level}"))?;
        features.insert(feature.name(), level);
    }

    out.object(&MappingView { metadata_version: version.0, name: version.name(), release: shown, features })?;
    Ok(Exit::SOUND)
}
