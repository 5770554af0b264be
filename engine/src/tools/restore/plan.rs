//! The identity, epoch, and voters of the restored log. Everything that can be refused is refused here, before the first write.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::missing::Missing;
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use super::target::{check_other_dirs, target};
use super::{choice, install, join, quorum, result};
use crate::node::{Ensemble, NodeConfig, ProcessRole, misplaced_log};
use crate::offline::history::EPOCH_DISTANCE;
use crate::offline::judge::no_log::has_partitions;
use crate::offline::{Finding, Kind, Place, Remedy, Target};
use crate::values::ids::{Endpoint, Epoch, NodeId, Voter};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{DirLock, Disk};
use std::path::Path;

/// Up to this much is added, at random. If the same copy is restored twice, both logs have other records at the same offsets; with
/// the same epochs, a broker that followed the first one would take them for equal.
const EPOCH_SPREAD: u64 = 100_000;
/// The restored quorum needs epochs for its own elections.
const EPOCH_MAX: i32 = i32::MAX - EPOCH_DISTANCE;
/// The distance of the next producer id from the known one. If a producer id is given out twice, brokers take new records for
/// duplicates and drop them.
const PRODUCER_ID_DISTANCE: i64 = 1_000_000_000_000;

/// A restore that can be done.
#[derive(Debug, Clone)]
pub struct RestorePlan {
    pub(super) config: NodeConfig,
    pub(super) chosen: LogCopy,
    pub(super) identity: MetaProperties,
    pub(super) epoch: Epoch,
    pub(super) voter: Voter,
    pub(super) next_producer_id: i64,
    pub(super) quorum: QuorumKind,
    pub(super) is_join: bool,
    missing: Option<Missing>,
    doubts: Vec<Finding>,
    is_replayed: bool,
    is_in_place: bool,
    is_host_guessed: bool,
}

impl RestorePlan {
    /// Decides. `random` is for the new directory id. Nothing is written.
    ///
    /// The future is not `Send`; that of [`make_send`](RestorePlan::make_send) is.
    ///
    /// # Errors
    /// [`RestoreError`], for everything that can be refused before the first write.
    pub async fn make(
        disk: &dyn Disk,
        request: &RestoreRequest,
        random: &mut dyn FnMut() -> u64,
    ) -> Result<RestorePlan, RestoreError> {
        RestorePlan::make_send(disk, request, random).await
    }

    /// As [`make`](RestorePlan::make). The future is `Send` if `random` is.
    ///
    /// # Errors
    /// Those of [`make`](RestorePlan::make).
    pub async fn make_send(
        disk: &dyn Disk,
        request: &RestoreRequest,
        mut random: impl FnMut() -> u64,
    ) -> Result<RestorePlan, RestoreError> {
        let config = &request.config;
        if !config.has_role(ProcessRole::Controller) {
            return Err(RestoreError::NotAController { node_id: config.node_id() });
        }
        refuse_running(request)?;
        Place::of(disk, &Target::node(config.clone())).await?.has_log(disk).await?;
        let own = target(disk, config).await?;
        let chosen = &choice::choose(disk, request).await?;
        let wanted = if request.join { Some(QuorumKind::Static) } else { request.quorum };
        let quorum = quorum::kind(config, chosen, wanted)?;
        let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
        // Before it is found that nothing must be restored: Kafka does not start beside such a log.
        if let Some(found) = misplaced_log(disk, &ensemble).await {
            let metadata_dir = config.metadata_dir().to_path_buf();
            return Err(RestoreError::MisplacedLog { found, metadata_dir });
        }
        let compared = if request.join { Vec::new() } else { choice::compare(disk, request, chosen).await? };
        let repeated = join::refuse_repetition(disk, request, chosen, quorum).await;
        let is_restored = matches!(repeated, Err(RestoreError::NotNeeded { .. }));
        if !is_restored {
            repeated?;
        }
        if request.older_copy.is_none() {
            choice::refuse_loss(request, chosen, &compared)?;
        }
        let cluster_id = cluster_id(request, chosen, own.as_ref())?;
        let replayed = result::replay(disk, chosen).await?;
        if is_restored || own.as_ref().is_some_and(|own| is_only_voter(request, chosen, own)) {
            refuse_needless(request, !is_restored)?;
        }
        if !chosen.has_metadata || (chosen.metadata_version.is_none() && chosen.loss().is_some()) {
            return Err(RestoreError::NothingLeft { dir: chosen.path.clone() });
        }
        if own.is_some() {
            install::refuse_other_mount(disk, config.metadata_dir()).await?;
        }
        check_other_dirs(disk, config, &ensemble, &cluster_id).await?;
        let missing = choice::missing(disk, request, chosen, &compared).await?;
        let partitions = choice::unknown_partitions(disk, request, chosen).await?;
        let migration =
            chosen.report.findings.iter().filter(|finding| finding.kind == Kind::MigrationUnfinished);
        let of_others = choice::longer_losses(request, chosen).filter_map(|lost| lost.lost_end());
        let doubts = chosen
            .report
            .doubts()
            .chain(of_others)
            .chain(migration)
            .cloned()
            .chain(replayed.doubt)
            .chain(partitions)
            .collect();
        let (epoch, next_producer_id) = if request.join {
            (chosen.last_epoch, chosen.next_producer_id)
        } else {
            let known_ids =
                request.usable().into_iter().chain([chosen]).map(|copy| copy.next_producer_id).max();
            let epoch = new_epoch(request, chosen, &mut random).ok_or(RestoreError::NoEpochLeft)?;
            (epoch, known_ids.unwrap_or(0).saturating_add(PRODUCER_ID_DISTANCE))
        };
        let directory_id = match own.as_ref().and_then(|props| props.directory_id) {
            // Partitions are assigned to this id.
            Some(id) if has_partitions(disk, config.metadata_dir()).await? => id,
            _ => Uuid::random(&mut random),
        };
        let (voter, is_host_guessed) = voter(request, directory_id)?;
        Ok(RestorePlan {
            config: config.clone(),
            chosen: chosen.clone(),
            identity: MetaProperties {
                version: MetaVersion::V1,
                cluster_id: Some(cluster_id),
                node_id: Some(config.node_id().0),
                directory_id: Some(directory_id),
            },
            epoch,
            voter,
            next_producer_id,
            quorum,
            is_join: request.join,
            missing,
            doubts,
            is_replayed: replayed.is_complete,
            is_in_place: own.is_some(),
            is_host_guessed,
        })
    }

    /// The copy that is restored.
    pub fn chosen(&self) -> &LogCopy {
        &self.chosen
    }

    /// The id of the cluster.
    pub fn cluster_id(&self) -> &str {
        self.identity.cluster_id.as_deref().unwrap_or_default()
    }

    /// The kind of the restored quorum.
    pub fn quorum(&self) -> QuorumKind {
        self.quorum
    }

    /// The node that is restored. In a dynamic quorum, it becomes the only voter.
    pub fn voter(&self) -> &Voter {
        &self.voter
    }

    /// The metadata directory that is written.
    pub fn metadata_dir(&self) -> &Path {
        self.config.metadata_dir()
    }

    /// The new leader epoch.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The next producer id after the restore.
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }

    /// What the chosen copy lacks. `None` if no newer copy was read.
    pub fn missing(&self) -> Option<&Missing> {
        self.missing.as_ref()
    }

    /// What says that records are damaged or missing in the chosen copy, or that other directories had more.
    pub fn doubts(&self) -> &[Finding] {
        &self.doubts
    }

    /// True if all records of the chosen copy were replayed as in a controller. Without the feature `image`, none is.
    pub fn is_replayed(&self) -> bool {
        self.is_replayed
    }

    /// True if the directory belongs to this node already. Its old files are kept.
    pub fn is_in_place(&self) -> bool {
        self.is_in_place
    }

    /// True if the name of this machine is used for the controller listener, because no other host name is known.
    pub fn is_host_guessed(&self) -> bool {
        self.is_host_guessed
    }
}

/// Above every epoch that is known, or `None` if none is left.
fn new_epoch(request: &RestoreRequest, chosen: &LogCopy, random: &mut dyn FnMut() -> u64) -> Option<Epoch> {
    let copies = request.usable().into_iter().chain([chosen]).map(LogCopy::known_epoch);
    let elsewhere = request.elsewhere.iter().map(|other| other.known_epoch);
    let known = copies.chain(elsewhere).fold(request.voted_epoch, Epoch::max);
    let distance = EPOCH_DISTANCE + i32::try_from(random() % EPOCH_SPREAD).unwrap_or_default();
    let epoch = known.0.checked_add(distance)?;
    (epoch <= EPOCH_MAX).then_some(Epoch(epoch))
}

/// Refuses if a node uses the metadata directory, or a controller uses one of the copies: it may still elect a leader.
fn refuse_running(request: &RestoreRequest) -> Result<(), RestoreError> {
    let own = request.config.metadata_dir();
    if let Ok(Some(holder)) = DirLock::probe(own) {
        return Err(RestoreError::Running { dir: own.to_path_buf(), holder });
    }
    for copy in request.usable() {
        if let Some(holder) = copy.running
            && copy.role.is_controller()
        {
            return Err(RestoreError::Running { dir: copy.path.clone(), holder });
        }
    }
    Ok(())
}

/// True if the node can lead the chosen log where it is, for example after a restore.
fn is_only_voter(request: &RestoreRequest, chosen: &LogCopy, own: &MetaProperties) -> bool {
    let voters = chosen.voters.as_ref().map_or(&[][..], |set| &set.voters);
    chosen.path == request.config.metadata_dir()
        && matches!(voters, [voter] if voter.id == request.config.node_id().0 && Some(voter.directory_id) == own.directory_id)
}

/// The node has the log already. It is told to start only if its directory is sound. Otherwise an only voter may restore what is left.
fn refuse_needless(request: &RestoreRequest, may_restore_again: bool) -> Result<(), RestoreError> {
    let (dir, node_id) = (request.config.metadata_dir().to_path_buf(), request.config.node_id());
    let own = request.own_copy();
    let finding = own.and_then(|own| {
        own.report.findings.iter().find(|finding| !matches!(finding.remedy, Remedy::Advice(_)))
    });
    match (own, finding) {
        (Some(_), None) => Err(RestoreError::NotNeeded { node_id, dir }),
        (Some(own), Some(finding)) if !may_restore_again || request.older_copy.is_none() => {
            Err(RestoreError::Unsound {
                dir,
                finding: Box::new(finding.clone()),
                lacks_records: own.loss().is_some(),
            })
        }
        _ => Ok(()),
    }
}

/// The one id that all copies and the directory have. The chosen copy must say that it belongs to this cluster, or the caller.
fn cluster_id(
    request: &RestoreRequest,
    chosen: &LogCopy,
    own: Option<&MetaProperties>,
) -> Result<String, RestoreError> {
    let dir = request.config.metadata_dir().display().to_string();
    let of_copy = |copy: &LogCopy| {
        let id = copy.identity.as_ref()?.cluster_id.clone()?;
        Some((copy.path.display().to_string(), id))
    };
    let mut known: Vec<(String, String)> = Vec::new();
    known.extend(own.and_then(|props| props.cluster_id.clone()).map(|id| (dir, id)));
    known.extend(request.usable().into_iter().filter_map(of_copy));
    let elsewhere = request.elsewhere.iter();
    known.extend(elsewhere.filter_map(|other| Some((other.name.clone(), other.cluster_id.clone()?))));
    if let Some(given) = request.cluster_id.clone() {
        return match known.into_iter().find(|(_, found)| *found != given) {
            Some((name, found)) => Err(RestoreError::OtherCluster { given, name, found }),
            None => Ok(given),
        };
    }
    let no_id = || RestoreError::NoClusterId { dir: chosen.path.clone() };
    if chosen.identity.as_ref().is_none_or(|props| props.cluster_id.is_none()) {
        return Err(no_id());
    }
    let (first, id) = known.first().cloned().ok_or_else(no_id)?;
    match known.into_iter().find(|(_, other)| *other != id) {
        Some((second, second_id)) => {
            Err(RestoreError::TwoClusters { first, first_id: id, second, second_id })
        }
        None => Ok(id),
    }
}

/// This node as the only voter, with all of its controller listeners. The second value is true if the name of this machine
/// was used, because no other host name is known.
fn voter(request: &RestoreRequest, directory_id: Uuid) -> Result<(Voter, bool), RestoreError> {
    let config = &request.config;
    let mut is_host_guessed = false;
    let mut endpoints = Vec::new();
    for listener in config.controller_listeners() {
        let port = u16::try_from(listener.port).ok().filter(|&port| port != 0);
        let host = listener.host.as_ref().or(request.advertised_host.as_ref());
        is_host_guessed |= host.is_none();
        endpoints.push(Endpoint {
            name: listener.name.clone(),
            host: host.unwrap_or(&request.machine_name).clone(),
            port: port.ok_or(RestoreError::Port { port: listener.port })?,
            ..Endpoint::default()
        });
    }
    let NodeId(id) = config.node_id();
    let voter =
        Voter { id, directory_id, endpoints, kraft_version_min: 0, kraft_version_max: 1, ..Voter::default() };
    Ok((voter, is_host_guessed))
}
