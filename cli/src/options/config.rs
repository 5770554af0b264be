//! The files that a user types: reads the configuration, and looks for mistakes that explain why a command failed.

use crate::base::exit::{Exit, Failure};
use crate::base::output::say;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaPropertiesError};
use kraftlog_codecs::names::META_PROPERTIES;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::settings::{ConfigError, FileFault, Mistake, Remark, Settings};
use std::path::{Path, PathBuf};

/// Reads a properties file.
pub(crate) fn read_settings(path: &Path) -> Result<Settings, Failure> {
    Settings::read(path).map_err(|error| match error {
        ConfigError::File { fault: FileFault::Syntax(_), .. } => Failure::usage(error),
        _ => Failure::new(Exit::IO, "IoError", format!("could not open the configuration file {error}")),
    })
}

/// Reads a server.properties file. Warns where Kafka accepts it, but reads something else than its author meant.
pub(crate) fn read_config(path: &Path) -> Result<NodeConfig, Failure> {
    let settings = read_settings(path)?;
    let config = NodeConfig::from_settings(&settings)
        .map_err(|error| Failure::usage(&error).with(error.details(&settings)))?;
    for remark in config.remarks().iter().filter(|remark| !is_doubled(remark)) {
        say(format_args!("warning: {remark}"));
    }
    Ok(config)
}

/// Refuses a metadata directory whose name has a placeholder. The node probably has a variable or a file that this
/// process lacks, for example under `sudo`, and will look elsewhere. Without providers, an existing one is accepted.
pub(crate) fn require_resolved_dir(config: &NodeConfig) -> Result<(), Failure> {
    let dir = config.metadata_dir();
    if !dir.to_string_lossy().contains("${")
        || (dir.exists() && config.settings().written().get("config.providers").is_none())
    {
        return Ok(());
    }
    let text = format!("the metadata directory {} has a placeholder that was not replaced", dir.display());
    let next =
        "run the command with the environment and files of the node, or write the path without a placeholder";
    Err(Failure::new(Exit::REFUSED, "Refused", text).with([next.to_owned()]))
}

/// After a failure: what is suspect in a configuration that was accepted, in its directories, and in `other_dirs`.
pub(crate) fn suspects(config: Option<&Path>, other_dirs: &[PathBuf]) -> Vec<String> {
    let mut lines = Vec::new();
    let mut dirs = Vec::new();
    if let Some(config) =
        config.and_then(read_again).and_then(|settings| NodeConfig::from_settings(&settings).ok())
    {
        lines.extend(config.remarks().iter().filter(|remark| is_doubled(remark)).map(Remark::to_string));
        dirs = config.all_dirs();
    }
    for dir in dirs.iter().chain(other_dirs.iter().filter(|dir| !dirs.contains(dir))) {
        let path = dir.join(META_PROPERTIES);
        lines.extend(FileFault::dangling_link(&path).map(|fault| fault.to_string()));
        lines.extend(read_again(&path).iter().flat_map(suspects_in_identity));
    }
    lines
}

fn suspects_in_identity(file: &Settings) -> Vec<String> {
    let keys = ["version", "node.id", "broker.id", "cluster.id", "directory.id"];
    let mut remarks: Vec<Remark> = keys.iter().flat_map(|key| file.remarks(key)).collect();
    remarks.dedup_by(|a, b| matches!(a.mistake, Mistake::Encoding(_)) && a.mistake == b.mistake);
    let invalid = match MetaProperties::from_properties(file.written()) {
        Err(MetaPropertiesError::MetaPropertiesInvalid { key, .. }) => Some(key),
        Err(MetaPropertiesError::UnsupportedMetaVersion { .. }) => Some("version"),
        _ => None,
    };
    let place = invalid.map(|key| format!("in {}: {key}", file.location(key)));
    place.into_iter().chain(remarks.iter().map(Remark::to_string)).collect()
}

/// A pipe cannot be read twice.
fn read_again(path: &Path) -> Option<Settings> {
    path.is_file().then(|| Settings::read(path).ok())?
}

/// Start scripts append keys to override others, so this alone is no reason for a warning.
fn is_doubled(remark: &Remark) -> bool {
    matches!(remark.mistake, Mistake::Doubled { .. })
}
