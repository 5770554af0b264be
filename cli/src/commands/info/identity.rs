//! What `info` says about the identity in the directories of a node. The texts are those of `kafka-storage info`, where it has one.
//!
//! That tool also calls a broker that was migrated from ZooKeeper a problem. Kafka starts on it, so here it gets only a note.

use crate::base::output::say;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_core::NodeId;
use kraftlog_core::internal::{DirState, Ensemble, LogDir};
use kraftlog_core::node::{IdentityError, LogDirError};
use kraftlog_io::Disk;
use std::path::Path;

/// How the user has named the directories.
#[derive(Clone, Copy)]
pub(super) enum Named {
    /// By the configuration of this node.
    Node(NodeId),
    /// One directory. It may be a copy of a log without its `meta.properties`.
    Directory { has_log: bool },
    /// The directory of a WAL or a Raft store, which needs no identity.
    Store,
}

/// The first `meta.properties`.
pub(super) fn first(ensemble: &Ensemble) -> Option<&MetaProperties> {
    ensemble.formatted().next().map(|(_, props)| props)
}

pub(super) fn exists(dir: &LogDir) -> bool {
    !matches!(dir.state, DirState::Missing | DirState::Error(LogDirError::NotADirectory { .. }))
}

/// It also prints the notes about each directory.
pub(super) fn problems(disk: &dyn Disk, ensemble: &Ensemble, named: Named) -> Vec<String> {
    let mut problems = Vec::new();

    for dir in ensemble.dirs() {
        let path = dir.path.display();
        match &dir.state {
            DirState::Missing => problems.push(format!("{path} does not exist")),
            DirState::Blank if matches!(named, Named::Store) => {}
            DirState::Blank if matches!(named, Named::Directory { has_log: true }) => {
                say(format_args!("note: {path} has no meta.properties; its node is not known"));
            }
            DirState::Blank => problems.push(format!("{path} is not formatted.")),
            DirState::Interrupted(_) => {
                problems.push(format!("{path} is not formatted: a format was interrupted; run it again"))
            }
            DirState::Error(error) => problems.push(problem(dir, error)),
            DirState::Props(_) => {}
        }

        if exists(dir) {
            note_if_running(disk, &dir.path, named);
        }
    }

    let node_id = if let Named::Node(id) = named { Some(id) } else { None };
    problems.extend(disagreements(ensemble, node_id));
    if ensemble.dirs().iter().any(LogDir::is_legacy) {
        problems.push(
            "The kafka configuration file appears to be for a cluster in KRaft mode, but the directories are \
             formatted for legacy mode."
                .to_owned(),
        );
    } else if first(ensemble).is_some_and(|props| props.version == MetaVersion::V0) {
        say(
            "note: version 0 is that of a broker from ZooKeeper. It stays after the migration, and Kafka starts on it",
        );
    }
    problems
}

fn problem(dir: &LogDir, error: &LogDirError) -> String {
    match error {
        LogDirError::NotADirectory { path } if *path == dir.path => {
            format!("{} is not a directory", dir.path.display())
        }
        LogDirError::Malformed { path, cause } => format!("Error loading {}: {cause}", path.display()),
        LogDirError::JoinInterrupted { .. } => error.to_string(),
        other => format!("Error loading {}: {other}", dir.meta_path().display()),
    }
}

/// Compares each file with the first, as Kafka does, and with the configured node id.
fn disagreements(ensemble: &Ensemble, node_id: Option<NodeId>) -> Vec<String> {
    let mut problems: Vec<String> = Vec::new();
    let mut add = |text: String| {
        if !problems.contains(&text) {
            problems.push(text);
        }
    };

    let mut ids: Vec<(kraftlog_codecs::uuid::Uuid, &Path)> = Vec::new();
    let first = first(ensemble);

    for (dir, props) in ensemble.formatted() {
        if let Some(first) = first {
            if first.cluster_id != props.cluster_id
                && first.cluster_id.is_some()
                && props.cluster_id.is_some()
            {
                add("Mismatched cluster IDs between storage directories.".to_owned());
            }
            if first.node_id != props.node_id {
                add("Mismatched node IDs between storage directories.".to_owned());
            }
        }

        if let Some(found) = props.node_id.map(NodeId)
            && let Some(expected) = node_id
            && found != expected
        {
            let error = IdentityError::NodeIdMismatch { path: dir.meta_path(), expected, found };
            add(error.to_string());
        }

        let Some(id) = props.directory_id else { continue };
        if id.is_reserved_directory() {
            add(IdentityError::ReservedDirectoryId { dir: dir.path.clone(), id }.to_string());
        }
        if let Some((_, other)) = ids.iter().find(|(other, _)| *other == id) {
            let (first, second) = (other.to_path_buf(), dir.path.clone());
            let error = match ensemble.verify(None, None) {
                Err(same @ IdentityError::SameDirectory { .. }) => same,
                _ => IdentityError::DuplicateDirectoryId { id, first, second },
            };
            add(error.to_string());
        }
        ids.push((id, &dir.path));
    }
    problems
}

/// Prints a note if a running node uses the directory, because its files may change.
fn note_if_running(disk: &dyn Disk, dir: &Path, named: Named) {
    if let Ok(Some(holder)) = disk.lock_holder(dir) {
        let who = holder.pid.map_or_else(String::new, |pid| format!(" (process {pid})"));
        let copy = if matches!(named, Named::Directory { .. }) {
            ". If the cluster has no controller, the metadata log does not change, and can be copied"
        } else {
            ""
        };
        say(format_args!(
            "note: {} is in use by a running node{who}; its files may change{copy}",
            dir.display()
        ));
    }
}
