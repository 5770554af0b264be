//! The `meta.properties` of all log directories of a node.

use crate::node::{DirState, Ensemble, IdentityError, LogDir, LogDirError, NodeConfig, misplaced_log};
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::values::ids::NodeId;
use kraftlog_codecs::meta_properties::{MetaPropertiesError, MetaVersion};
use kraftlog_codecs::names;
use kraftlog_io::IoError;
use std::path::Path;

const EXPECTED: &str = "a meta.properties with the ids of a KRaft node";

pub(super) async fn check(job: Job<'_>, has_log: bool, report: &mut NodeReport) -> Result<(), IoError> {
    let place = job.place;
    let ensemble = Ensemble::load(job.disk, &place.dirs, &place.home).await;
    let configured = place.config.as_ref().map(NodeConfig::node_id);
    report.cluster_id = ensemble.formatted().find_map(|(_, props)| props.cluster_id.clone());
    report.node_id =
        configured.or_else(|| ensemble.formatted().find_map(|(_, props)| props.node_id.map(NodeId)));
    report.directory_id =
        ensemble.dir(&place.home).and_then(LogDir::props).and_then(|props| props.directory_id);
    report.directory_ids = ensemble.formatted().filter_map(|(_, props)| props.directory_id).collect();
    for dir in ensemble.dirs() {
        report.add_all(check_dir(job, dir, has_log && dir.path == place.home)?);
    }
    report.add_all(ensemble.verify(None, configured).err().map(disagreement));
    if let Some(path) = misplaced_log(job.disk, &ensemble).await {
        let expected = format!("a metadata log only in {}", place.home.display());
        report.add(Finding::new(Kind::DirectoryHasData, path, expected, "one in another log directory"));
    }
    Ok(())
}

fn check_dir(job: Job<'_>, dir: &LogDir, has_log: bool) -> Result<Option<Finding>, IoError> {
    let finding = |kind, found: &str| Finding::new(kind, dir.meta_path(), EXPECTED, found);
    let orphan = || {
        finding(
            Kind::DirectoryHasData,
            &format!("a metadata log without KRaft identity in {}", job.place.part_dir.display()),
        )
    };
    Ok(Some(match &dir.state {
        DirState::Props(props) if props.version != MetaVersion::V0 => return Ok(None),
        // A file without any known key is read as version 0.
        DirState::Props(props) if props.node_id.is_none() && props.cluster_id.is_none() => {
            finding(Kind::MetaPropertiesInvalid, "neither a version nor an id")
        }
        DirState::Props(_) if has_log => orphan(),
        DirState::Props(_) => {
            finding(Kind::NotFormatted, "version 0, which is that of a broker with ZooKeeper")
        }
        DirState::Blank if job.place.is_log_only => {
            finding(Kind::NotChecked, "no file, so node and cluster are not known")
        }
        DirState::Blank if has_log => Finding { remedy: Remedy::Identity, ..orphan() },
        DirState::Blank => finding(Kind::NotFormatted, "no file"),
        DirState::Missing | DirState::Error(LogDirError::NotADirectory { .. }) => {
            finding(Kind::NotFormatted, "no directory")
        }
        DirState::Interrupted(_) => finding(Kind::Interrupted, "a `kraftlog format` that has not ended"),
        DirState::Error(LogDirError::Io { error }) => return Err(error.clone()),
        DirState::Error(LogDirError::Malformed { cause, .. }) => {
            let kind = match cause {
                MetaPropertiesError::EmptyMetaProperties => Kind::EmptyMetaProperties,
                MetaPropertiesError::UnsupportedMetaVersion { .. } => Kind::UnsupportedMetaVersion,
                _ => Kind::MetaPropertiesInvalid,
            };
            finding(kind, &cause.to_string())
        }
    }))
}

pub(crate) fn disagreement(error: IdentityError) -> Finding {
    match &error {
        IdentityError::ClusterIdMismatch { path, expected, found } => other_cluster(path, expected, found),
        IdentityError::NodeIdMismatch { path, expected, found } => Finding::new(
            Kind::NodeIdMismatch,
            path,
            format!("node.id {expected}"),
            format!("node.id {found}"),
        ),
        IdentityError::DuplicateDirectoryId { id, first, second } => {
            let found = format!("{id}, which is also the id of {}", first.display());
            Finding::new(
                Kind::DuplicateDirectoryId,
                second.join(names::META_PROPERTIES),
                "a directory.id of its own",
                found,
            )
        }
        IdentityError::ReservedDirectoryId { dir, id } => {
            let found = format!("the reserved directory.id {id}");
            Finding::new(Kind::MetaPropertiesInvalid, dir.join(names::META_PROPERTIES), EXPECTED, found)
        }
        IdentityError::ClusterIdMissing { path } | IdentityError::NodeIdMissing { path } => {
            Finding::new(Kind::MetaPropertiesInvalid, path, EXPECTED, &error)
        }
    }
}

pub(crate) fn other_cluster(path: &Path, expected: &str, found: &str) -> Finding {
    Finding::new(
        Kind::ClusterIdMismatch,
        path,
        format!("cluster id {expected:?}"),
        format!("cluster id {found:?}"),
    )
}
