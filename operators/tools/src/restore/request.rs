//! What the caller wants to restore, and the copies that it has.

use super::copy::{LogCopy, read_for_node, voted_epoch};
use super::dirs::RestoreDirs;
use super::error::{CopyError, RestoreError};
use super::fit::FitChoices;
use super::quorum::QuorumKind;
use super::source::RestoreSource;
use crate::offline::{History, NodeReport, Survey};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::names;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{Epoch, NodeId, Offset};
use kraftlog_io::Disk;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A directory that may be a copy, and what was found there.
#[derive(Debug, Clone)]
pub struct FoundCopy {
    /// The directory.
    pub path: PathBuf,
    /// Its content, or why it cannot be used.
    pub copy: Result<LogCopy, CopyError>,
}

/// Where a copy on another machine ends. It is only compared.
#[derive(Debug, Clone)]
pub struct CopyPosition {
    /// How messages name it.
    pub name: String,
    /// Its cluster.
    pub cluster_id: Option<String>,
    /// The id of its directory.
    pub directory_id: Option<Uuid>,
    /// Epoch of its last record.
    pub last_epoch: Epoch,
    /// The offset after its last record.
    pub end: Offset,
    /// The newest epoch that its owner knows.
    pub known_epoch: Epoch,
}

/// What to restore. [`RestoreRequest::find`] makes one.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RestoreRequest {
    /// The configuration of the controller that becomes the first voter.
    pub config: NodeConfig,
    /// The copies, see [`RestoreRequest::find`].
    pub copies: Vec<FoundCopy>,
    /// Copies on other machines.
    pub elsewhere: Vec<CopyPosition>,
    /// The newest epoch in the vote files beside logs that cannot be used.
    pub voted_epoch: Epoch,
    /// Use this copy, although a newer one is known, it has lost its end, or it does not match the partitions of the node.
    pub older_copy: Option<PathBuf>,
    /// The cluster id, if no copy has one.
    pub cluster_id: Option<String>,
    /// The name of this machine. Listeners without a host name get it if `advertised_host` is `None`.
    pub machine_name: String,
    /// The host name under which other nodes know this controller.
    pub advertised_host: Option<String>,
    /// The kind of the restored quorum. With `None`, it is dynamic if the log shows that all nodes can read that.
    pub quorum: Option<QuorumKind>,
    /// Another controller of this static quorum was restored, and the copy is its log. This node gets the same log, unchanged.
    pub join: bool,
    /// Join, although the log or the partitions of this node are newer than the copy that was restored.
    pub accept_loss: bool,
    /// The epochs of the copies on other machines, by their names. Without them, only their ends are compared.
    pub histories: BTreeMap<String, History>,
    /// For those of them that have lost their end: the end offset that they had reached.
    pub lost_ends: BTreeMap<String, Offset>,
    /// For the same ones: the epochs that their other files have recorded.
    pub(super) lost_epochs: BTreeMap<String, Vec<EpochEntry>>,
    /// The surveys of the stopped brokers. With them, the restored metadata is made to fit their disks.
    ///
    /// A survey says nothing about the metadata log of its broker. If that has survived, name it among the copies, or put it into
    /// [`elsewhere`](RestoreRequest::elsewhere): it may have newer configs, users, and ACLs.
    pub surveys: Arc<[Survey]>,
    /// The answers to the doubts of that fit.
    pub choices: FitChoices,
    /// Brokers that the caller knows. The fit needs their surveys, also if no copy has them.
    pub other_brokers: Vec<NodeId>,
    /// An earlier point, or no copy at all.
    pub source: RestoreSource,
    /// The absolute path of the file of `config`. The script that ends the suspension of settings connects with it.
    pub config_file: Option<PathBuf>,
    /// The absolute path of the program `kraftlog`, for the same script. Without it, the script searches `PATH`.
    pub program: Option<PathBuf>,
    /// Where the metadata log of each broker with a report ends.
    pub(super) broker_ends: BTreeMap<i32, (Epoch, Offset)>,
    /// The judgements of the directories that have lost the end of their log, or all of it.
    pub(super) lost: Vec<NodeReport>,
    /// The judgements of the copies that could be read but cannot be used, by their paths.
    pub(super) unusable: BTreeMap<PathBuf, NodeReport>,
}

impl RestoreRequest {
    /// Reads the copies in `from`. If the metadata directory of the node has a log, it is one of them.
    ///
    /// # Errors
    /// Those of the disk for the metadata directory. What is wrong with a copy is in its [`FoundCopy`].
    pub async fn find(
        disk: &dyn Disk,
        config: NodeConfig,
        from: &[PathBuf],
        machine_name: String,
    ) -> Result<RestoreRequest, RestoreError> {
        super::target::refuse_store(disk, &config).await?;

        let own = &config.metadata_dir().to_path_buf();
        let mut request = RestoreRequest {
            config,
            copies: Vec::new(),
            elsewhere: Vec::new(),
            voted_epoch: voted_epoch(disk, own).await?,
            older_copy: None,
            cluster_id: None,
            machine_name,
            advertised_host: None,
            quorum: None,
            join: false,
            accept_loss: false,
            histories: BTreeMap::new(),
            lost_ends: BTreeMap::new(),
            lost_epochs: BTreeMap::new(),
            surveys: Default::default(),
            choices: Default::default(),
            other_brokers: Vec::new(),
            source: Default::default(),
            config_file: None,
            program: None,
            broker_ends: BTreeMap::new(),
            lost: Vec::new(),
            unusable: BTreeMap::new(),
        };

        if !from.iter().any(|path| path == own)
            && disk.stat(&own.join(names::META_PROPERTIES)).await?.is_some()
        {
            match request.read_copy(disk, own).await {
                Err(CopyError::NoLog { .. } | CopyError::Empty { .. }) => {}
                copy => request.copies.push(FoundCopy { path: own.to_path_buf(), copy }),
            }
        }
        for path in from {
            if path.starts_with(RestoreDirs::new(own).stage) {
                return Err(RestoreError::Unfinished { dir: path.clone() });
            }
            let copy = request.read_copy(disk, path).await;
            request.copies.push(FoundCopy { path: path.clone(), copy });
            request.voted_epoch = request.voted_epoch.max(voted_epoch(disk, path).await?);
        }

        Ok(request)
    }

    /// Also keeps the judgement of a directory that has lost records, or that cannot be used.
    async fn read_copy(&mut self, disk: &dyn Disk, path: &Path) -> Result<LogCopy, CopyError> {
        let directory = read_for_node(disk, &self.config, path).await?;
        let copy = LogCopy::of(disk, path, &directory).await;

        let mut report = directory.report;
        match &copy {
            Ok(copy) => report.reached = report.reached.max(copy.lost_end),
            Err(_) => {
                self.unusable.insert(path.to_path_buf(), report.clone());
            }
        }
        self.lost.extend(report.lost_end().is_some().then_some(report));
        copy
    }

    /// The log in the metadata directory of the node, if it can be used.
    pub fn own_copy(&self) -> Option<&LogCopy> {
        self.usable().into_iter().find(|copy| copy.path == self.config.metadata_dir())
    }

    /// Why the log in the metadata directory of the node cannot be used. `None` if it can, or if there is none.
    pub fn own_damage(&self) -> Option<&CopyError> {
        self.copies.iter().find(|found| found.path == self.config.metadata_dir())?.copy.as_ref().err()
    }

    /// The cluster of each survey, with a name for messages.
    pub(super) fn surveyed_clusters(&self) -> Vec<(String, String)> {
        self.surveys
            .iter()
            .filter(|survey| !survey.cluster_id.is_empty())
            .map(|survey| (format!("broker {}", survey.node_id), survey.cluster_id.clone()))
            .collect()
    }

    /// The copies that can be used, newest first.
    pub(super) fn usable(&self) -> Vec<&LogCopy> {
        let mut usable: Vec<&LogCopy> =
            self.copies.iter().filter_map(|found| found.copy.as_ref().ok()).collect();
        usable.sort_by_key(|copy| std::cmp::Reverse((copy.last_epoch, copy.end, copy.loss().is_none())));
        usable
    }
}
