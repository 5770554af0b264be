//! The JSON output of `format`.

use kraftlog_core::Voter;
use kraftlog_core::format::{FormatPlan, Layout};
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct FormatView<'a> {
    dry_run: bool,
    cluster_id: String,
    node_id: i32,
    metadata_version: i16,
    metadata_version_name: Option<&'static str>,
    kraft_version: i16,
    layout: &'static str,
    features: BTreeMap<&'a str, i16>,
    scram_users: Vec<UserView<'a>>,
    voters: Option<Vec<VoterView<'a>>>,
    directories: Vec<DirView<'a>>,
    already_formatted: &'a [PathBuf],
    skipped: Vec<&'a Path>,
    warnings: Vec<WarningView>,
}

#[derive(Serialize)]
struct UserView<'a> {
    name: &'a str,
    mechanism: &'static str,
    iterations: i64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct VoterView<'a> {
    id: i32,
    directory_id: String,
    endpoints: Vec<EndpointView<'a>>,
}

#[derive(Serialize)]
struct EndpointView<'a> {
    name: &'a str,
    host: &'a str,
    port: u16,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DirView<'a> {
    path: &'a Path,
    kind: String,
    directory_id: String,
    interrupted: bool,
    zero_checkpoint: bool,
    formatted: bool,
}

#[derive(Serialize)]
struct WarningView {
    name: &'static str,
    text: String,
}

impl<'a> FormatView<'a> {
    /// `done` are the directories that were formatted.
    pub(super) fn of(plan: &'a FormatPlan, done: &[PathBuf], dry_run: bool) -> FormatView<'a> {
        let directories = plan.dirs().iter().map(|dir| DirView {
            path: &dir.path,
            kind: dir.kind.to_string(),
            directory_id: dir.directory_id.to_string(),
            interrupted: dir.interrupted,
            zero_checkpoint: dir.zero_checkpoint,
            formatted: done.contains(&dir.path),
        });
        let users = plan.scram().iter().map(|user| UserView {
            name: &user.name,
            mechanism: user.mechanism.name(),
            iterations: user.iterations.into(),
        });
        let warnings = plan
            .warnings()
            .iter()
            .map(|warning| WarningView { name: warning.name(), text: warning.to_string() });

        FormatView {
            dry_run,
            cluster_id: plan.cluster_id().to_string(),
            node_id: plan.node_id().0,
            metadata_version: plan.metadata_version().0,
            metadata_version_name: plan.metadata_version().name(),
            kraft_version: plan.kraft_version(),
            layout: match plan.layout() {
                Layout::V4_3 => "4.3",
                Layout::V4_4 => "4.4",
            },
            features: plan.features().iter().map(|(name, level)| (name.as_str(), *level)).collect(),
            scram_users: users.collect(),
            voters: plan.voters().map(|set| set.voters.iter().map(VoterView::of).collect()),
            directories: directories.collect(),
            already_formatted: plan.already_formatted(),
            skipped: plan.skipped().iter().map(|(dir, _)| dir.as_path()).collect(),
            warnings: warnings.collect(),
        }
    }
}

impl<'a> VoterView<'a> {
    fn of(voter: &'a Voter) -> VoterView<'a> {
        let endpoints = voter.endpoints.iter().map(|one| EndpointView {
            name: &one.name,
            host: &one.host,
            port: one.port,
        });
        VoterView {
            id: voter.id,
            directory_id: voter.directory_id.to_string(),
            endpoints: endpoints.collect(),
        }
    }
}
