//! The `meta.properties` of all log directories of a node.
//!
//! A damaged file usually has lines that can still be read. Their ids count as much as those of a valid file.
//!
//! A broker that was migrated from ZooKeeper keeps version 0 and `broker.id` for ever, and Kafka starts on that. A log that a
//! migration has left when it was rolled back is recognized by its records (`MigrationUnfinished`).

use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaPropertiesError, MetaVersion};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_codecs::{names, properties};
use kraftlog_core::NodeId;
use kraftlog_core::internal::{
    DirState, Ensemble, JOIN_INTERRUPTED, LogDir, META_PROPERTIES_BYTES_MAX, USE_ONE_NAME, cluster_id_fault,
    misplaced_log, small_file,
};
use kraftlog_core::node::{IdentityError, LogDirError, NodeConfig};
use kraftlog_io::{Disk, IoError};
use std::path::Path;

const EXPECTED: &str = "a meta.properties with the ids of a KRaft node";
const KEYS: [&str; 5] = ["version", "node.id", "broker.id", "cluster.id", "directory.id"];

/// What can be read of one `meta.properties`, even if it is damaged.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ids {
    pub(crate) node: Option<NodeId>,
    pub(crate) cluster: Option<String>,
    pub(crate) directory: Option<Uuid>,
    /// A KRaft node can read the file.
    pub(crate) is_valid: bool,
    /// The id of the node has the key of version 0.
    pub(crate) has_broker_id: bool,
    /// Every release that writes `node.id` or `directory.id` also writes the other ids.
    needs_all_ids: bool,
    /// What is left of these two values, if the file is damaged.
    node_text: Vec<u8>,
    directory_text: Vec<u8>,
}

impl Ids {
    /// A missing file has none.
    pub(crate) async fn read(disk: &dyn Disk, path: &Path) -> Result<Ids, IoError> {
        Ok(Ids::parse(&small_file(disk, path, META_PROPERTIES_BYTES_MAX).await?.unwrap_or_default()))
    }

    /// False if the file had another directory id.
    pub(crate) fn may_be_directory(&self, id: Uuid) -> bool {
        let is_valid = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
        self.directory.map_or_else(|| fits(&self.directory_text, &id.to_string(), is_valid), |own| own == id)
    }

    fn may_be_node(&self, id: NodeId) -> bool {
        self.node.map_or_else(|| fits(&self.node_text, &id.to_string(), u8::is_ascii_digit), |own| own == id)
    }

    fn of(props: &MetaProperties) -> Ids {
        Ids {
            node: props.node_id.map(NodeId),
            cluster: props.cluster_id.clone(),
            directory: props.directory_id.filter(|id| !id.is_reserved_directory()),
            is_valid: true,
            has_broker_id: props.version == MetaVersion::V0,
            ..Ids::default()
        }
    }

    fn parse(bytes: &[u8]) -> Ids {
        if let Ok(props) = MetaProperties::parse(bytes)
            && !props.is_legacy()
        {
            return Ids::of(&props);
        }
        let [_, kraft_node, broker, cluster, directory] =
            KEYS.map(|key| value(bytes, key).unwrap_or_default());
        let has_broker_id = kraft_node.0.is_empty() && !broker.0.is_empty();
        let node = if has_broker_id { broker } else { kraft_node };

        let decoded = |text: &[u8]| Some(properties::entries(&[b"key=", text].concat()).next()?.ok()?.value);
        let directory_id = decoded(directory.0).and_then(|text| text.parse::<Uuid>().ok());
        Ids {
            node: decoded(node.0).filter(|_| node.1).and_then(|text| text.parse().ok()).map(NodeId),
            cluster: decoded(cluster.0)
                .filter(|id| (cluster.1 && cluster_id_fault(id).is_none()) || id.parse::<Uuid>().is_ok()),
            directory: directory_id.filter(|id| !id.is_reserved_directory()),
            is_valid: false,
            has_broker_id,
            needs_all_ids: !kraft_node.0.is_empty() || !directory.0.is_empty(),
            node_text: node.0.to_vec(),
            directory_text: directory.0.to_vec(),
        }
    }
}

pub(super) async fn check(job: Job<'_>, has_log: bool, report: &mut NodeReport) -> Result<(), IoError> {
    let place = job.place;
    let ensemble = Ensemble::load(job.disk, &place.dirs, &place.home).await;
    let configured = place.config.as_ref().map(NodeConfig::node_id);
    let mut all = Vec::new();
    for dir in ensemble.dirs() {
        let ids = match &dir.state {
            DirState::Props(props) if !dir.is_legacy() => Ids::of(props),
            DirState::Props(_) | DirState::Error(LogDirError::Malformed { .. }) => {
                Ids::read(job.disk, &dir.meta_path()).await?
            }
            _ => Ids::default(),
        };
        report.add_all(check_dir(job, dir, &ids, has_log && dir.path == place.home)?);
        all.push((dir, ids));
    }
    all.sort_by_key(|(_, ids)| !ids.is_valid);
    report.cluster_id = all.iter().find_map(|(_, ids)| ids.cluster.clone());
    report.node_id = configured.or_else(|| all.iter().find_map(|(_, ids)| ids.node));
    report.directory_id =
        all.iter().find(|(dir, _)| dir.path == place.home).and_then(|(_, ids)| ids.directory);
    report.directory_ids = all.iter().filter_map(|(_, ids)| ids.directory).collect();
    report.add_all(all.iter().find_map(|(dir, _)| odd_cluster_id(dir)));
    report.add_all(ensemble.dir(&place.home).filter(|_| !has_log).and_then(maybe_not_migrated));

    let mut disagreements = Vec::from_iter(ensemble.verify(None, configured).err().map(disagreement));
    for (dir, ids) in all.iter().filter(|(_, ids)| !ids.is_valid) {
        disagreements.extend(contradiction(&dir.meta_path(), ids, report));
    }
    for finding in disagreements {
        if !report.findings.iter().any(|earlier| earlier.place() == finding.place()) {
            report.add(finding);
        }
    }
    if let Some(path) = misplaced_log(job.disk, &ensemble).await {
        let expected = format!("a metadata log only in {}", place.home.display());
        report.add(Finding::new(Kind::DirectoryHasData, path, expected, "one in another log directory"));
    }
    Ok(())
}

fn check_dir(job: Job<'_>, dir: &LogDir, ids: &Ids, has_log: bool) -> Result<Option<Finding>, IoError> {
    let finding = |kind, found: &str| Finding::new(kind, dir.meta_path(), EXPECTED, found);
    let orphan = || {
        let found = format!("a metadata log without KRaft identity in {}", job.place.part_dir.display());
        Finding { remedy: Remedy::Identity, ..finding(Kind::DirectoryHasData, &found) }
    };
    Ok(Some(match &dir.state {
        DirState::Props(_) if !dir.is_legacy() => return Ok(None),
        // A file without any known key is read as version 0.
        DirState::Props(props) if props.node_id.is_none() && props.cluster_id.is_none() => {
            finding(Kind::MetaPropertiesInvalid, "neither a version nor an id")
        }
        DirState::Props(props) if ids.needs_all_ids && ids.has_broker_id => {
            let key = if props.node_id.is_none() { "broker.id" } else { "cluster.id" };
            finding(Kind::MetaPropertiesInvalid, &format!("version 0 without a line with {key}"))
        }
        DirState::Props(_) if ids.needs_all_ids && ids.node_text.is_empty() => {
            finding(Kind::MetaPropertiesInvalid, "no line with the id of the node")
        }
        DirState::Props(_) if ids.needs_all_ids => {
            finding(Kind::MetaPropertiesInvalid, "the ids of a KRaft node, but no line \"version=1\"")
        }
        DirState::Props(_) if has_log => orphan(),
        DirState::Props(_) => {
            finding(Kind::NotFormatted, "version 0 without the id of the broker or of its cluster")
        }
        DirState::Blank if job.place.is_log_only => {
            finding(Kind::NotChecked, "no file, so node and cluster are not known")
        }
        DirState::Blank if has_log => orphan(),
        DirState::Blank => finding(Kind::NotFormatted, "no file"),
        DirState::Missing => finding(Kind::NotFormatted, "no directory"),
        DirState::Interrupted(_) => finding(Kind::Interrupted, "a `kraftlog format` that has not ended"),
        DirState::Error(error) => unusable_dir(dir, error)?,
    }))
}

fn unusable_dir(dir: &LogDir, error: &LogDirError) -> Result<Finding, IoError> {
    let finding = |kind, found: &str| Finding::new(kind, dir.meta_path(), EXPECTED, found);
    Ok(match error {
        LogDirError::NotADirectory { .. } => finding(Kind::NotFormatted, "no directory"),
        LogDirError::JoinInterrupted { path } => {
            let finding = Finding::new(
                Kind::Interrupted,
                path,
                "no such file",
                "the identity of a broker in the middle of a join",
            );
            Finding { remedy: Remedy::Advice(JOIN_INTERRUPTED), ..finding }
        }
        LogDirError::Io { error } => return Err(error.clone()),
        LogDirError::Malformed { cause, .. } => {
            let kind = match cause {
                MetaPropertiesError::EmptyMetaProperties => Kind::EmptyMetaProperties,
                MetaPropertiesError::UnsupportedMetaVersion { .. } => Kind::UnsupportedMetaVersion,
                _ => Kind::MetaPropertiesInvalid,
            };
            finding(kind, &cause.to_string())
        }
    })
}

/// A node starts with any cluster id.
fn odd_cluster_id(dir: &LogDir) -> Option<Finding> {
    let id = dir.props()?.cluster_id.as_deref()?;
    let found = format!("{id:?}; {}", cluster_id_fault(id)?);
    Some(Finding::new(
        Kind::OddClusterId,
        dir.meta_path(),
        "a cluster.id as `kraftlog random-uuid` prints it",
        found,
    ))
}

/// Without a metadata log, nothing shows whether the migration has happened.
fn maybe_not_migrated(dir: &LogDir) -> Option<Finding> {
    dir.props().filter(|props| props.version == MetaVersion::V0 && !dir.is_legacy())?;

    let found = "version 0, which a broker has with ZooKeeper and after its migration";
    let note = Finding::new(Kind::NotChecked, dir.meta_path(), EXPECTED, found);
    Some(note.as_note("if its cluster still uses ZooKeeper, do not start this broker in KRaft mode"))
}

pub(crate) fn disagreement(error: IdentityError) -> Finding {
    match &error {
        IdentityError::ClusterIdMismatch { path, expected, found } => other_cluster(path, expected, found),
        IdentityError::NodeIdMismatch { path, expected, found } => other_node(path, *expected, found),
        IdentityError::DuplicateDirectoryId { id, first, second } => {
            let found = format!("{id}, which is also the id of {}", first.display());
            Finding::new(
                Kind::DuplicateDirectoryId,
                second.join(names::META_PROPERTIES),
                "a directory.id of its own",
                found,
            )
        }
        IdentityError::SameDirectory { second, .. } => Finding {
            remedy: Remedy::Operator(USE_ONE_NAME),
            ..Finding::new(Kind::DuplicateDirectoryId, second, "one name", format!("that {error}"))
        },
        IdentityError::ReservedDirectoryId { dir, id } => {
            let found = format!("the reserved directory.id {id}");
            Finding::new(Kind::MetaPropertiesInvalid, dir.join(names::META_PROPERTIES), EXPECTED, found)
        }
        IdentityError::ClusterIdMissing { path } | IdentityError::NodeIdMissing { path } => {
            Finding::new(Kind::MetaPropertiesInvalid, path, EXPECTED, &error)
        }
    }
}

fn other_node(path: &Path, expected: NodeId, found: impl std::fmt::Display) -> Finding {
    Finding::new(Kind::NodeIdMismatch, path, format!("node.id {expected}"), format!("node.id {found}"))
}

pub(crate) fn other_cluster(path: &Path, expected: &str, found: &str) -> Finding {
    Finding::new(
        Kind::ClusterIdMismatch,
        path,
        format!("cluster id {expected:?}"),
        format!("cluster id {found:?}"),
    )
}

/// A damaged file that has the id of another node or cluster than the configuration or the other directories.
fn contradiction(path: &Path, ids: &Ids, report: &NodeReport) -> Option<Finding> {
    if let Some(expected) = report.node_id.filter(|id| !ids.may_be_node(*id)) {
        let found = ids.node.map_or_else(|| ids.node_text.escape_ascii().to_string(), |id| id.to_string());
        return Some(other_node(path, expected, found));
    }
    let (expected, found) = (report.cluster_id.as_ref()?, ids.cluster.as_ref()?);
    (expected != found).then(|| other_cluster(path, expected, found))
}

/// The bytes after the last `key` and its separator, and whether their end is certain. A damaged line break or separator hides no key.
fn value<'a>(bytes: &'a [u8], key: &str) -> Option<(&'a [u8], bool)> {
    let is_key_at =
        |at: usize, key: &str| bytes.get(at..).is_some_and(|rest| rest.starts_with(key.as_bytes()));
    let is_comment = |at: usize| bytes[..at].ends_with(b"#") || bytes[..at].ends_with(b"# ");
    let at = (0..bytes.len()).rfind(|at| is_key_at(*at, key) && !is_comment(*at))?;
    let skip_blanks = |at: usize| at + bytes.iter().skip(at).take_while(|byte| **byte == b' ').count();
    let start = skip_blanks(skip_blanks(at + key.len()) + 1).min(bytes.len());
    let is_end =
        |at: &usize| b"\n\r\0".contains(&bytes[*at]) || KEYS.iter().any(|key| is_key_at(at + 1, key));
    let end = (start..bytes.len()).find(is_end).unwrap_or(bytes.len());
    // A cut or zeros may have removed a part of the value.
    Some((&bytes[start..end], bytes.get(end).is_some_and(|byte| *byte != 0)))
}

/// True if `text` is the beginning of `id`, except for bytes that no id has.
fn fits(text: &[u8], id: &str, is_valid: impl Fn(&u8) -> bool) -> bool {
    text.iter().zip(id.as_bytes()).all(|(left, right)| left == right || !is_valid(left))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: &str = "Q3Bu0TqZTxKyZfXkL9b2Hg";
    const DIRECTORY: &str = "m1KAr_0IT5JdsRgmQx9icA";

    /// The lines of version 1 in each order that a Java writes them.
    fn files() -> impl Iterator<Item = Vec<u8>> {
        files_with("node.id=13", "version=1")
    }

    fn files_with(node: &str, version: &str) -> impl Iterator<Item = Vec<u8>> {
        (0..4).map(move |first| {
            let mut lines = [
                node.into(),
                format!("directory.id={DIRECTORY}"),
                version.into(),
                format!("cluster.id={CLUSTER}"),
            ];
            lines.rotate_left(first);
            format!("#\n#Mon Jan 05 10:00:00 UTC 2026\n{}\n", lines.join("\n")).into_bytes()
        })
    }

    #[test]
    fn a_changed_bit_that_makes_the_file_invalid_loses_at_most_one_id() {
        for file in files().chain(files_with("broker.id=13", "version=0")) {
            for bit in 0..8 * file.len() {
                let mut bytes = file.clone();
                bytes[bit / 8] ^= 1 << (bit % 8);
                let ids = Ids::parse(&bytes);
                let right = [
                    ids.node == Some(NodeId(13)),
                    ids.cluster.as_deref() == Some(CLUSTER),
                    ids.directory == DIRECTORY.parse().ok(),
                ];
                let known = [ids.node.is_some(), ids.cluster.is_some(), ids.directory.is_some()];
                let may_be_own =
                    ids.may_be_node(NodeId(13)) && ids.may_be_directory(DIRECTORY.parse().unwrap());
                let is_good = right == known && may_be_own && right.iter().filter(|is| **is).count() >= 2;
                assert!(ids.is_valid || is_good, "{}: {ids:?}", bytes.escape_ascii());
            }
        }
    }

    #[test]
    fn a_value_that_was_cut_or_zeroed_is_not_taken_for_an_id() {
        for file in files() {
            for (len, zeros) in (0..file.len()).flat_map(|len| [(len, 0), (len, 9)]) {
                let ids = Ids::parse(&[&file[..len], &vec![0; zeros]].concat());
                let is_right =
                    ids.may_be_node(NodeId(13)) && ids.cluster.as_ref().is_none_or(|id| id == CLUSTER);
                assert!(ids.is_valid || is_right, "{len}: {ids:?}");
            }
        }
    }
}
