//! From the paths that an operator names to a request: copies, the reports of other machines, and surveys.

use super::error::RestoreError;
use super::info_report::fields::{LogReport, OwnerRole};
use super::info_report::read::ReportFile;
use super::request::RestoreRequest;
use super::source::RestoreSource;
use crate::offline::SurveyPool;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{NodeId, Offset};
use kraftlog_io::{Disk, EntryKind};
use std::path::{Path, PathBuf};

/// What [`RestoreRequest::read`] reads.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct RestoreInputs {
    /// Each is a directory with a copy, a [`ReportFile`], or a [folder of them](ReportFile::paths_in).
    /// For a backup, take path and disk from a `Source` of `kraftlog-backup`.
    pub from: Vec<PathBuf>,
    /// See [`RestoreRequest::older_copy`]. It need not be in `from`.
    pub older_copy: Option<PathBuf>,
    /// An earlier point, or no copy at all.
    pub source: RestoreSource,
}

impl RestoreRequest {
    /// As [`find`](RestoreRequest::find), and fills in all that the inputs show: the logs on other machines, the surveys, the brokers
    /// that need one, and the host name of this controller. It also recognizes the directory of the node under another name.
    ///
    /// Returns the files that it has read, too, without their surveys: these have moved into the request. Only the copies are read
    /// through `disk`. Reports are files of this machine, and the call blocks while it reads them.
    ///
    /// # Errors
    /// [`RestoreError::Report`], [`RestoreError::CopyInRebuild`], and those of `find`.
    pub async fn read(
        disk: &dyn Disk,
        config: NodeConfig,
        inputs: &RestoreInputs,
        machine_name: String,
    ) -> Result<(RestoreRequest, Vec<ReportFile>), RestoreError> {
        let own = config.metadata_dir().to_path_buf();
        let mut dirs = Vec::new();
        let mut files = Vec::new();
        let mut pool = SurveyPool::default();

        for path in &inputs.from {
            let is_dir = matches!(disk.stat(path).await, Ok(Some(entry)) if entry.kind == EntryKind::Dir);
            let reports = if is_dir { ReportFile::paths_in(path) } else { vec![path.clone()] };

            if !reports.is_empty() {
                for path in reports {
                    let file = ReportFile::read(&path, &mut pool);
                    files.push(file.map_err(|cause| RestoreError::Report { path, cause })?);
                }
            } else if matches!(inputs.source, RestoreSource::Rebuild(_)) {
                return Err(RestoreError::CopyInRebuild { dir: path.clone() });
            } else {
                dirs.push(as_in_config(path, &own));
            }
        }
        let older_copy = inputs.older_copy.as_ref().map(|path| find_or_add(&mut dirs, path, &own));

        let mut request = RestoreRequest::find(disk, config, &dirs, machine_name).await?;
        request.older_copy = older_copy;
        request.source = inputs.source.clone();
        request.advertised_host = request.known_host();
        request.other_brokers = request.brokers_of_copies();

        request.surveys = files.iter_mut().filter_map(|file| file.survey.take()).collect();
        for file in &files {
            if let Some(log) = &file.log {
                request.add_elsewhere(file.path.display().to_string(), log);
            }
        }
        Ok((request, files))
    }

    fn add_elsewhere(&mut self, name: String, log: &LogReport) {
        if let Some(history) = log.history() {
            self.histories.insert(name.clone(), history);
        }
        if let Some(reached) = log.lost_end_offset {
            self.lost_ends.insert(name.clone(), Offset(reached));
            self.lost_epochs.insert(name.clone(), log.recorded_epochs());
        }
        if log.role.is_broker() {
            self.other_brokers.extend(log.node_id.map(NodeId));
            self.broker_ends.extend(log.node_id.map(|id| (id, log.position())));
        }

        self.elsewhere.push(log.to_position(name));
    }

    fn brokers_of_copies(&self) -> Vec<NodeId> {
        let brokers = self.usable().into_iter().filter(|copy| OwnerRole::of(copy).is_broker());
        brokers.filter_map(|copy| copy.identity.as_ref()?.node_id).map(NodeId).collect()
    }

    /// The host name under which the other nodes know this controller, for a listener without one.
    fn known_host(&self) -> Option<String> {
        let node_id = self.config.node_id();
        if let Some(voter) = self.config.static_voters().iter().find(|voter| voter.id == node_id) {
            return Some(voter.host.clone());
        }

        let copies = self.copies.iter().filter_map(|found| found.copy.as_ref().ok());
        let mut registered =
            copies.filter_map(|copy| self.config.controller_endpoint(copy.controllers.get(&node_id)?));
        registered.next_back().map(|endpoint| endpoint.host.clone())
    }
}

/// A directory inside that of the node gets its name in the configuration, by which the plan recognizes it.
fn as_in_config(path: &Path, own: &Path) -> PathBuf {
    let inside = || {
        let real = path.canonicalize().ok().filter(|real| real.is_dir())?;
        Some(real.strip_prefix(own.canonicalize().ok()?).ok()?.to_path_buf())
    };

    match inside() {
        Some(inside) if inside.as_os_str().is_empty() => own.to_path_buf(),
        Some(inside) => own.join(inside),
        None => path.to_path_buf(),
    }
}

/// The name under which the request knows a directory. It may be named in two ways.
fn find_or_add(dirs: &mut Vec<PathBuf>, path: &Path, own: &Path) -> PathBuf {
    let is_same = |other: &&Path| {
        let is_same_file = matches!((path.canonicalize(), other.canonicalize()), (Ok(a), Ok(b)) if a == b);
        is_same_file || (*other == path && *other != own)
    };
    if let Some(known) = dirs.iter().map(PathBuf::as_path).chain([own]).find(is_same) {
        return known.to_path_buf();
    }

    let name = as_in_config(path, own);
    dirs.push(name.clone());
    name
}
