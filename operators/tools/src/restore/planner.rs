//! The steps that the ways of a restore share: the checks of the node, and its new identity, epoch, and producer ids.

use super::copy::LogCopy;
use super::distance::{epoch_above, producer_id_above};
use super::error::RestoreError;
use super::fitting::Fitting;
use super::missing::Missing;
use super::plan::RestorePlan;
use super::quorum::{self, QuorumKind};
use super::request::RestoreRequest;
use super::result::Replayed;
use super::state::RestoredState;
use super::target::{check_other_dirs, target};
use super::{choice, install};
use crate::offline::judge::no_log::has_partitions;
use crate::offline::progress::OnProgress;
use crate::offline::{Finding, Place, Remedy, Target};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{Ensemble, misplaced_log};
use kraftlog_core::node::ProcessRole;
use kraftlog_core::{Endpoint, Epoch, NodeId, Voter};
use kraftlog_io::{DirLock, Disk};

/// A plan while it is made.
pub(super) struct Planner<'a, R> {
    pub(super) disk: &'a dyn Disk,
    pub(super) request: &'a RestoreRequest,
    pub(super) random: R,
    pub(super) progress: OnProgress<'a>,
    pub(super) state: RestoredState,
    pub(super) fitting: Fitting,
    /// The identity in the metadata directory, if that belongs to this node already.
    own: Option<MetaProperties>,
    /// All log directories of the node.
    ensemble: Ensemble,
}

/// The state that a way has decided to restore.
pub(super) struct Decision {
    pub(super) chosen: LogCopy,
    pub(super) quorum: QuorumKind,
    pub(super) cluster_id: String,
    pub(super) replayed: Replayed,
    pub(super) missing: Option<Missing>,
    pub(super) doubts: Vec<Finding>,
}

/// The numbers with which the restored log continues.
#[derive(Clone, Copy)]
pub(super) struct Numbers {
    pub(super) epoch: Epoch,
    pub(super) next_producer_id: i64,
}

impl Decision {
    /// It lacks nothing so far. Its doubts are those that count also for a part of a copy.
    pub(super) fn new(
        chosen: LogCopy,
        quorum: QuorumKind,
        cluster_id: String,
        mut replayed: Replayed,
    ) -> Decision {
        let doubts = Vec::from_iter(replayed.doubt.take());
        Decision { chosen, quorum, cluster_id, replayed, missing: None, doubts }
    }

    /// Adds what says that the chosen copy lacks records at its end.
    pub(super) fn add_doubts_about_end(&mut self, request: &RestoreRequest) {
        let of_others = choice::losses_elsewhere(request, &self.chosen).filter_map(|lost| lost.lost_end());
        let about_end = self.chosen.report.doubts().chain(of_others).cloned();

        self.doubts.splice(..0, about_end);
    }
}

impl<'a, R: FnMut() -> u64> Planner<'a, R> {
    /// Refuses a node that no way can restore.
    pub(super) async fn new(
        disk: &'a dyn Disk,
        request: &'a RestoreRequest,
        random: R,
        progress: OnProgress<'a>,
    ) -> Result<Planner<'a, R>, RestoreError> {
        let config = &request.config;
        if !config.has_role(ProcessRole::Controller) {
            return Err(RestoreError::NotAController { node_id: config.node_id() });
        }
        refuse_running(request)?;
        Place::of(disk, &Target::node(config.clone())).await?.has_log(disk).await?;

        let own = target(disk, config).await?;
        let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
        Ok(Planner {
            disk,
            request,
            random,
            progress,
            state: RestoredState::NotReplayed,
            fitting: Fitting::Plain,
            own,
            ensemble,
        })
    }

    /// The kind of the restored quorum. It also refuses a log in a wrong directory, beside which Kafka does not start. That must come
    /// before a way finds that nothing has to be restored.
    pub(super) async fn quorum(
        &mut self,
        copy: &LogCopy,
        wanted: Option<QuorumKind>,
    ) -> Result<QuorumKind, RestoreError> {
        let config = &self.request.config;
        let kind = quorum::kind(config, copy, wanted)?;

        match misplaced_log(self.disk, &self.ensemble).await {
            Some(found) => {
                Err(RestoreError::MisplacedLog { found, metadata_dir: config.metadata_dir().to_path_buf() })
            }
            None => Ok(kind),
        }
    }

    /// The one id that all copies and the directory have. The chosen copy must say that it belongs to this cluster, or the caller.
    pub(super) fn cluster_id(&self, chosen: &LogCopy) -> Result<String, RestoreError> {
        let request = self.request;
        let dir = request.config.metadata_dir().display().to_string();
        let of_copy = |copy: &LogCopy| {
            let id = copy.identity.as_ref()?.cluster_id.clone()?;
            Some((copy.path.display().to_string(), id))
        };

        let mut known: Vec<(String, String)> = Vec::new();
        known.extend(self.own.as_ref().and_then(|props| props.cluster_id.clone()).map(|id| (dir, id)));
        known.extend(request.usable().into_iter().filter_map(of_copy));
        let elsewhere = request.elsewhere.iter();
        known.extend(elsewhere.filter_map(|other| Some((other.name.clone(), other.cluster_id.clone()?))));
        known.extend(request.surveyed_clusters());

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

    /// True if the node can lead this log where it is, for example after a restore.
    pub(super) fn is_only_voter(&self, copy: &LogCopy) -> bool {
        let config = &self.request.config;
        let directory_id = self.own.as_ref().and_then(|own| own.directory_id);
        let voters = copy.voters.as_ref().map_or(&[][..], |set| &set.voters);

        copy.path == config.metadata_dir()
            && matches!(voters, [voter] if voter.id == config.node_id().0 && Some(voter.directory_id) == directory_id)
    }

    /// Refuses a state without metadata, and directories that cannot get it.
    pub(super) async fn refuse_unusable(&mut self, decision: &Decision) -> Result<(), RestoreError> {
        let Decision { chosen, cluster_id, .. } = decision;
        if !chosen.has_metadata || (chosen.metadata_version.is_none() && chosen.loss().is_some()) {
            return Err(RestoreError::NothingLeft { dir: chosen.path.clone() });
        }

        let config = &self.request.config;
        if self.own.is_some() {
            install::refuse_other_mount(self.disk, config.metadata_dir()).await?;
        }
        check_other_dirs(self.disk, config, &self.ensemble, cluster_id).await
    }

    /// Far above all that are known. `whole` is the chosen copy up to its end.
    pub(super) fn new_numbers(&mut self, whole: &LogCopy) -> Result<Numbers, RestoreError> {
        let request = self.request;
        let copies = || request.usable().into_iter().chain([whole]);

        let elsewhere = request.elsewhere.iter().map(|other| other.known_epoch);
        let known_epoch =
            copies().map(LogCopy::known_epoch).chain(elsewhere).fold(request.voted_epoch, Epoch::max);
        let random = (self.random)();
        let epoch = epoch_above(known_epoch.0, random).ok_or(RestoreError::NoEpochLeft)?;

        let known_id = copies().map(|copy| copy.next_producer_id).max().unwrap_or(0);
        Ok(Numbers { epoch: Epoch(epoch), next_producer_id: producer_id_above(known_id, random) })
    }

    /// A new id, unless partitions are assigned to the old one, or a survey names it.
    pub(super) async fn directory_id(&mut self, is_surveyed: bool) -> Result<Uuid, RestoreError> {
        if let Some(id) = self.own.as_ref().and_then(|own| own.directory_id)
            && (has_partitions(self.disk, self.request.config.metadata_dir()).await? || is_surveyed)
        {
            return Ok(id);
        }
        Ok(Uuid::random(&mut self.random))
    }

    /// The plan of a way that appends its records to the log.
    pub(super) fn finish(
        self,
        decision: Decision,
        numbers: Numbers,
        directory_id: Uuid,
    ) -> Result<RestorePlan, RestoreError> {
        let config = &self.request.config;
        let (voter, is_host_guessed) = voter(self.request, directory_id)?;
        let producer_id_of_fit = self.fitting.fitted().map_or(0, |fitted| fitted.fit.next_producer_id());
        let identity = MetaProperties {
            version: MetaVersion::V1,
            cluster_id: Some(decision.cluster_id),
            node_id: Some(config.node_id().0),
            directory_id: Some(directory_id),
        };

        Ok(RestorePlan {
            config: config.clone(),
            chosen: decision.chosen,
            identity,
            epoch: numbers.epoch,
            voter,
            next_producer_id: numbers.next_producer_id.max(producer_id_of_fit),
            state: self.state,
            fitting: self.fitting,
            quorum: decision.quorum,
            is_join: false,
            missing: decision.missing,
            doubts: decision.doubts,
            is_replayed: decision.replayed.is_complete,
            is_in_place: self.own.is_some(),
            is_host_guessed,
        })
    }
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

/// The node has the log already. It is told to start only if its directory is sound.
pub(super) fn refuse_needless(request: &RestoreRequest) -> Result<(), RestoreError> {
    let Some(own) = request.own_copy() else { return Ok(()) };
    let dir = request.config.metadata_dir().to_path_buf();

    let needs_work =
        |finding: &&Finding| !matches!(finding.remedy, Remedy::Advice(_)) && !finding.is_left_by_repair();
    Err(match own.report.findings.iter().find(needs_work) {
        None => RestoreError::NotNeeded { node_id: request.config.node_id(), dir },
        Some(finding) => RestoreError::Unsound {
            dir,
            finding: Box::new(finding.clone()),
            lacks_records: own.loss().is_some(),
        },
    })
}

/// The same, but an only voter may name its own damaged log, and restore what is left of it.
pub(super) fn refuse_needless_for_only_voter(request: &RestoreRequest) -> Result<(), RestoreError> {
    match refuse_needless(request) {
        Err(RestoreError::Unsound { .. }) if request.older_copy.is_some() => Ok(()),
        other => other,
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
