//! The identity, epoch, and voters of the restored log. Everything that can be refused is refused here, before the first write.

use super::copy::LogCopy;
use super::distance::{PRODUCER_ID_DISTANCE, epoch_above};
use super::error::RestoreError;
use super::fitting::Fitting;
use super::missing::Missing;
use super::quorum::QuorumKind;
use super::request::RestoreRequest;
use super::target::{check_other_dirs, target};
use super::{choice, install, quorum, static_join};
use crate::node::{Ensemble, NodeConfig, ProcessRole, misplaced_log};
use crate::offline::judge::no_log::has_partitions;
use crate::offline::{Comparison, Finding, Kind, Place, Progress, Remedy, Target};
use crate::values::ids::{Endpoint, Epoch, NodeId, Voter};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{DirLock, Disk};
use std::path::Path;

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
    pub(super) fitting: Fitting,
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
        random: impl FnMut() -> u64,
    ) -> Result<RestorePlan, RestoreError> {
        RestorePlan::make_with_progress(disk, request, random, &|_| {}).await
    }

    /// As [`make_send`](RestorePlan::make_send). `progress` follows the new survey of a node that is a broker, too, which can take minutes.
    ///
    /// # Errors
    /// Those of [`make`](RestorePlan::make).
    pub async fn make_with_progress(
        disk: &dyn Disk,
        request: &RestoreRequest,
        mut random: impl FnMut() -> u64,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<RestorePlan, RestoreError> {
        let config = &request.config;
        if !config.has_role(ProcessRole::Controller) {
            return Err(RestoreError::NotAController { node_id: config.node_id() });
        }
        refuse_running(request)?;
        Place::of(disk, &Target::node(config.clone())).await?.has_log(disk).await?;
        let own = target(disk, config).await?;
        let mut fitting = Fitting::default();
        let rebuilt = fitting.rebuild(request, &mut random)?;
        let is_rebuilt = rebuilt.is_some();
        let whole = &match rebuilt {
            Some(rebuilt) => rebuilt,
            None => choice::choose(disk, request).await?,
        };
        let wanted = if request.join { Some(QuorumKind::Static) } else { request.quorum };
        let quorum = quorum::kind(config, whole, wanted)?;
        let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
        // Before it is found that nothing must be restored: Kafka does not start beside such a log.
        if let Some(found) = misplaced_log(disk, &ensemble).await {
            let metadata_dir = config.metadata_dir().to_path_buf();
            return Err(RestoreError::MisplacedLog { found, metadata_dir });
        }
        let compared = if request.join || is_rebuilt {
            Vec::new()
        } else {
            choice::compare(disk, request, whole).await?
        };
        let is_restored = check_choice(disk, request, whole, quorum, &compared).await?;
        let cluster_id = cluster_id(request, whole, own.as_ref())?;
        let (chosen, replayed) = fitting.replay(disk, request, whole).await?;
        let chosen = &chosen;
        let leads_already =
            !request.needs_fit() && own.as_ref().is_some_and(|own| is_only_voter(request, chosen, own));
        if is_restored || leads_already {
            refuse_needless(request, !is_restored)?;
        }
        if !chosen.has_metadata || (chosen.metadata_version.is_none() && chosen.loss().is_some()) {
            return Err(RestoreError::NothingLeft { dir: chosen.path.clone() });
        }
        if own.is_some() {
            install::refuse_other_mount(disk, config.metadata_dir()).await?;
        }
        check_other_dirs(disk, config, &ensemble, &cluster_id).await?;
        let missing = if request.takes_whole_copy() {
            choice::missing(disk, request, chosen, &compared).await?
        } else {
            None
        };
        let mut doubts = Vec::from_iter(doubts(request, chosen).cloned().chain(replayed.doubt));
        if !request.needs_fit() {
            doubts.extend(choice::unknown_partitions(disk, request, chosen).await?);
        }
        let (epoch, next_producer_id) = if request.join {
            (chosen.last_epoch, chosen.next_producer_id)
        } else {
            let known_ids =
                request.usable().into_iter().chain([whole]).map(|copy| copy.next_producer_id).max();
            let epoch = new_epoch(request, whole, &mut random).ok_or(RestoreError::NoEpochLeft)?;
            (epoch, known_ids.unwrap_or(0).saturating_add(PRODUCER_ID_DISTANCE))
        };
        let directory_id = match own.as_ref().and_then(|props| props.directory_id) {
            // Partitions are assigned to this id, and a survey names it.
            Some(id)
                if has_partitions(disk, config.metadata_dir()).await?
                    || (request.needs_fit() && config.has_role(ProcessRole::Broker)) =>
            {
                id
            }
            _ => Uuid::random(&mut random),
        };
        let fit_random = if request.needs_fit() { random() } else { 0 };
        fitting.fit(disk, request, whole, (epoch, quorum), fit_random, progress).await?;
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
            next_producer_id: next_producer_id.max(fitting.next_producer_id().unwrap_or(0)),
            fitting,
            quorum,
            is_join: request.join,
            missing,
            doubts,
            is_replayed: replayed.is_complete,
            is_in_place: own.is_some(),
            is_host_guessed,
        })
    }

    /// The copy that is restored. For an earlier point, it ends there. For a rebuild, its path is empty.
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

#[cfg(feature = "image")]
impl RestorePlan {
    /// The state of the chosen copy, before the records of the restore. `None` if its records could not be replayed.
    pub fn image(&self) -> Option<&kraftlog_image::Image> {
        self.fitting.image.as_ref()
    }

    /// What the surveys add. `None` without them, and for a controller that joins.
    pub fn fit(&self) -> Option<&super::fit::Fit> {
        self.fitting.fitted.as_ref().map(|fitted| &fitted.fit)
    }

    /// What the restored log will say about that fit.
    pub fn fit_summary(&self) -> Option<&super::summary::FitSummary> {
        self.fitting.fitted.as_ref().map(|fitted| &fitted.summary)
    }

    /// What this node does first, if it is a broker with a survey.
    pub fn broker_join(&self) -> Option<&super::broker::BrokerJoin> {
        self.fitting.broker.as_ref()
    }
}

/// Above every epoch that is known, or `None` if none is left.
fn new_epoch(request: &RestoreRequest, chosen: &LogCopy, random: &mut dyn FnMut() -> u64) -> Option<Epoch> {
    let copies = request.usable().into_iter().chain([chosen]).map(LogCopy::known_epoch);
    let elsewhere = request.elsewhere.iter().map(|other| other.known_epoch);
    let known = copies.chain(elsewhere).fold(request.voted_epoch, Epoch::max);
    epoch_above(known.0, random()).map(Epoch)
}

/// Refuses a copy that would lose records or break a static quorum. Returns true if this node has the result of this restore already.
async fn check_choice(
    disk: &dyn Disk,
    request: &RestoreRequest,
    chosen: &LogCopy,
    quorum: QuorumKind,
    compared: &[(&LogCopy, Comparison)],
) -> Result<bool, RestoreError> {
    let is_fitted = Fitting::check_repetition(disk, request).await?;
    // Surveys make a new restore of a log that this node has from an earlier one.
    let is_new_fit = request.needs_fit() && chosen.path == request.config.metadata_dir();
    if is_new_fit
        && !is_fitted
        && request.older_copy.is_none()
        && chosen.ends_with_static_restore
        && static_join::has_other_voters(request, chosen)
    {
        return Err(RestoreError::AlreadyRestored { dir: chosen.path.clone() });
    }
    let is_restored = match static_join::refuse_repetition(disk, request, chosen, quorum).await {
        _ if is_fitted || is_new_fit => is_fitted,
        Err(RestoreError::NotNeeded { .. }) if request.needs_fit() => false,
        Err(RestoreError::NotNeeded { .. }) => true,
        checked => checked.map(|()| false)?,
    };
    if is_fitted && !request.takes_whole_copy() {
        refuse_needless(request, false)?;
    }
    if request.older_copy.is_none() && chosen.report.log.is_some() {
        choice::refuse_loss(request, chosen, compared)?;
    }
    Ok(is_restored)
}

/// What says that the chosen copy lacks records. After an earlier point, that does not matter.
fn doubts<'a>(request: &'a RestoreRequest, chosen: &'a LogCopy) -> impl Iterator<Item = &'a Finding> {
    let migration = chosen.report.findings.iter().filter(|finding| finding.kind == Kind::MigrationUnfinished);
    let of_others = choice::longer_losses(request, chosen).filter_map(|lost| lost.lost_end());
    chosen.report.doubts().chain(of_others).filter(|_| request.takes_whole_copy()).chain(migration)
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
