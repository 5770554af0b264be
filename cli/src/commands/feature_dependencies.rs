//! `feature-dependencies`: prints which other features a feature level needs. Like Kafka, it accepts levels
//! that are not stable yet.

use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use clap::Args;
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};
use serde::Serialize;

#[derive(Args)]
pub(crate) struct FeatureDependenciesArgs {
    /// Level of a feature, for example group.version=1. Can be repeated.
    #[arg(long, short, required = true, value_name = "FEATURE=LEVEL")]
    feature: Vec<String>,
}

#[derive(Serialize)]
struct FeatureView<'a> {
    feature: &'a str,
    level: i16,
    requires: Vec<RequirementView>,
}

#[derive(Serialize)]
struct RequirementView {
    feature: &'static str,
    level: i16,
    name: Option<&'static str>,
}

pub(crate) fn run(args: &FeatureDependenciesArgs, out: &mut Output) -> Result<Exit, Failure> {
    for argument in &args.feature {
        let refuse = |text: String| Failure::new(Exit::FINDINGS, "UsageError", text);
        let Some((name, level)) = argument.split_once('=') else {
            return Err(refuse(format!(
                "Invalid feature format: {argument}. Expected format: 'feature=version' (e.g. \
                 'group.version=1')"
            )));
        };
        let name = name.trim();
        let text = level.trim();
        let level: i16 =
            text.parse().map_err(|_| refuse(format!("Invalid version format: {text} for feature {name}")))?;
        let (shown, needs) = if name == METADATA_VERSION {
            let version = MetadataVersion(level);
            if !version.is_known() {
                return Err(refuse(format!("Unknown metadata.version {level}")));
            }
            (format!("{name}={level} ({version})"), None)
        } else {
            let feature =
                Feature::from_name(name).ok_or_else(|| refuse(format!("Unknown feature: {name}")))?;
            if !feature.has_level(level) {
                return Err(refuse(format!("Feature level {level} is not supported for feature {name}")));
            }
            (format!("{name}={level}"), feature.dependency(level))
        };
        match needs {
            None => out.line(format_args!("{shown} has no dependencies."))?,
            Some(version) => {
                out.line(format_args!("{shown} requires:"))?;
                out.line(format_args!("    {METADATA_VERSION}={} ({version})", version.0))?;
            }
        }

        let requires = needs.map(|version| RequirementView {
            feature: METADATA_VERSION,
            level: version.0,
            name: version.name(),
        });
        out.object(&FeatureView { feature: name, level, requires: requires.into_iter().collect() })?;
    }
    Ok(Exit::SOUND)
}
