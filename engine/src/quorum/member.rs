//! The handle of a started node: its open, its close, and its election. Its other calls are in the files of
//! their roles.

use super::contact::{Contact, News, Periods};
use super::error::QuorumError;
use super::messages::{Answer, Cluster, Refusal};
use crate::loader::Loader;
use crate::log::handle::MetadataLog;
use crate::log_state::log::Ends;
use crate::log_state::vote::VoteChange;
use crate::metrics::Metrics;
use crate::node::{ClusterId, FetchLimits, IdentityFiles, Node, NodeConfig, Timers};
use crate::sync::Mutex;
use crate::sync::observed::Observed;
use crate::values::config::{LogConfig, Role};
use crate::values::election::{Election, ReplicaKey, distinct_voters};
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Leader, NodeId, Voter};
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::open_report::OpenReport;
use crate::values::target::target;
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// A voter or an observer of a quorum, with its open log and its loader.
///
/// [`start`](Member::start) it, let it [`run`](Member::run), and pass it the requests that it must
/// [`answer`](Member::answer). Write with its [`leadership`](Member::leadership), and read from its
/// [`loader`](Member::loader).
///
/// Clones share it, and any of its calls may run at the same time. You can drop each future: a vote or an epoch may then be stored
/// anyway, which is safe.
#[derive(Clone)]
pub struct Member {
    pub(super) inner: Arc<Inner>,
}

pub(super) struct Inner {
    key: ReplicaKey,
    config: NodeConfig,
    /// Those of `config`. If they are invalid, `run` refuses them, and these are the defaults.
    pub(super) timers: Timers,
    /// How often `run` appends a NoOpRecord as an idle leader, if it does.
    pub(super) no_op_interval: Option<Duration>,
    pub(super) fetch_limits: FetchLimits,
    /// By the monotonic clock of the log.
    pub(super) opened_at: Duration,
    pub(super) cluster_id: ClusterId,
    /// Weak, because it holds the locks of the directories.
    pub(super) identity: Weak<IdentityFiles>,
    /// The ids in `config`, in the form that each request shares.
    static_voters: Arc<BTreeSet<NodeId>>,
    log: MetadataLog,
    loader: Loader,
    report: OpenReport,
    /// The locks of the directories, until the close.
    node: Mutex<Option<Node>>,
    pub(super) contact: Mutex<Contact>,
    pub(super) news: Observed<News>,
    /// `run` holds this lock.
    pub(super) running: futures_util::lock::Mutex<()>,
    pub(super) periods: Mutex<Periods>,
    /// A campaign holds this lock. It leaves its candidacy here if it has lost the round of votes.
    pub(super) campaign: futures_util::lock::Mutex<Option<Candidacy>>,
}

/// An epoch in which this node has voted for itself, and has not led.
pub(super) struct Candidacy {
    pub(super) election: Election,
    /// When it began to store that vote.
    pub(super) since: Duration,
    /// A voter has denied its vote in the last round.
    pub(super) was_denied: bool,
}

impl Member {
    pub(super) async fn open(
        node: Node,
        options: LogConfig,
        no_op_interval: Option<Duration>,
    ) -> Result<Member, EngineError> {
        let LogConfig { role, node_id, cluster_id, static_voters, .. } = node.log_config();
        let options = LogConfig { role, node_id, cluster_id, static_voters, ..options };
        let (log, report) = MetadataLog::open(node.metadata_dir(), options).await?;

        let config = node.config().clone();
        let timers = config.timers().unwrap_or_default();
        let directory_id = node
            .identity()
            .directory_id(config.metadata_dir())
            .filter(|_| role == Role::Voter)
            .unwrap_or(Uuid::ZERO);
        let inner = Inner {
            key: ReplicaKey { id: config.node_id(), directory_id },
            static_voters: Arc::new(config.static_voters().iter().map(|voter| voter.id).collect()),
            timers,
            no_op_interval,
            fetch_limits: config.fetch_limits(),
            opened_at: log.rt().monotonic(),
            config,
            cluster_id: node.cluster_id().clone(),
            identity: Arc::downgrade(&node.identity_files()),
            loader: Loader::start(&node, &log)?,
            log,
            report,
            node: Mutex::new(Some(node)),
            contact: Mutex::default(),
            news: Observed::new(News::default()),
            running: futures_util::lock::Mutex::new(()),
            periods: Mutex::new(Periods::new(timers)),
            campaign: futures_util::lock::Mutex::new(None),
        };

        let member = Member { inner: Arc::new(inner) };
        member.log().report_as(member.key());
        member.mark_what_was_lost().await?;
        member.warn_of_configuration();
        Ok(member)
    }

    /// Makes the queued appends durable, and ends all calls of this node with [`ErrorKind::Fenced`](crate::ErrorKind::Fenced). It
    /// also releases the directories. A process that ends without it loses nothing that was acknowledged.
    ///
    /// The close continues if its future is dropped. Each further call waits for its end, and has the same result.
    ///
    /// # Errors
    /// Those of [`MetadataLog::close`]. The node is closed anyway.
    pub async fn close(&self) -> Result<(), EngineError> {
        let locks = self.inner.node.lock().take().map(|node| node.identity_files());
        let closed = self.log().close_and_release(locks).await;

        self.log().resign();
        Ok(closed.map(drop)?)
    }

    /// `node.id`.
    pub fn id(&self) -> NodeId {
        self.key().id
    }

    /// The id of this node, with that of its metadata directory. A broker names no directory, so that no leader of this crate takes it for a voter.
    pub fn key(&self) -> ReplicaKey {
        self.inner.key
    }

    /// The configuration.
    pub fn config(&self) -> &NodeConfig {
        &self.inner.config
    }

    /// What the open has found and repaired.
    pub fn open_report(&self) -> &OpenReport {
        &self.inner.report
    }

    /// The loader, which has the committed state of the cluster, and writes the snapshots.
    pub fn loader(&self) -> &Loader {
        &self.inner.loader
    }

    /// The offsets of the log.
    pub fn ends(&self) -> Ends {
        self.log().ends()
    }

    /// The counters of the log.
    pub fn metrics(&self) -> &Metrics {
        self.log().metrics()
    }

    /// 0 in a static quorum, and 1 in a dynamic one.
    pub fn kraft_version(&self) -> i16 {
        self.log().kraft_version()
    }

    /// The log itself. It is safe to read it, and to clean it. **Its calls that vote, append, truncate, or raise the high
    /// watermark bypass the rules of this module, and can lose committed records.**
    pub fn unchecked_log(&self) -> &MetadataLog {
        self.log()
    }

    /// The voters with their addresses, even if their last change is not committed yet. A new observer of a dynamic quorum knows none.
    pub fn voters(&self) -> Vec<Voter> {
        self.log().voters().iter().flat_map(distinct_voters).cloned().collect()
    }

    /// True if this node is one of the [`voters`](Member::voters), so that it may campaign.
    pub fn is_voter(&self) -> bool {
        self.own_entry(&self.voters()).is_some()
    }

    /// A random id, as a new topic needs it.
    pub fn random_id(&self) -> Uuid {
        Uuid::random(|| self.log().rt().random())
    }

    /// Epoch, vote, and leader.
    pub fn election(&self) -> Election {
        self.log().election()
    }

    /// Waits until the [`election`](Member::election) differs from `seen`, and returns it. Use it to stop a fetch from an old leader, and to
    /// restart your election timer after a vote.
    ///
    /// # Errors
    /// The log is closed or fenced.
    pub async fn election_changed(&self, seen: Election) -> Result<Election, EngineError> {
        Ok(self.log().election_changed(seen).await?)
    }

    /// The last reason why this node neither leads nor follows: it has lost a campaign or its majority, no
    /// leader serves it, or a step of [`run`](Member::run) has failed. `None` as soon as it is elected or
    /// served, unless it has stepped down for a loader that is still stuck. Each new reason is also a warning of `tracing`.
    pub fn obstacle(&self) -> Option<QuorumError> {
        self.stuck_loader().or_else(|| self.inner.contact.lock().obstacle.clone())
    }

    pub(super) fn note_obstacle(&self, obstacle: QuorumError) {
        self.inner.contact.lock().obstacle = Some(obstacle.clone());
        self.warn_once(format!("{:#}", EngineError::from(obstacle)));
    }

    pub(super) fn warn_once(&self, text: String) {
        if self.inner.contact.lock().note_warning(&text) {
            tracing::warn!(target: target!(), node = self.id().0, "{text}");
        }
    }

    pub(super) async fn wait_for_news<T>(&self, find: impl FnMut(News) -> Option<T>) -> T {
        self.inner.news.wait(find).await.expect("the news are never closed")
    }

    /// Stores a newer epoch or a new leader that an answer names. It is for the answer to an announcement;
    /// a campaign and a follower do this themselves.
    ///
    /// # Errors
    /// The answer names a second leader for this epoch or the leader of another quorum, or could not be stored.
    #[doc(hidden)]
    pub async fn learn<R, T>(&self, answer: &Answer<R, T>) -> Result<(), EngineError> {
        // This is no error, because one wrong address must not keep the other voters from having a leader.
        if let Err(error) = self.admit_sender(answer) {
            self.warn_once(error.to_string());
            return Ok(());
        }
        self.learn_from_own_cluster(answer).await
    }

    /// To be called after [`admit_sender`](Member::admit_sender).
    pub(super) async fn learn_from_own_cluster<R, T>(
        &self,
        answer: &Answer<R, T>,
    ) -> Result<(), EngineError> {
        if let Some(node) =
            answer.leader.filter(|node| self.is_foreign(Leader { node: *node, epoch: answer.epoch }))
        {
            return Err(QuorumError::OtherQuorum { node }.into());
        }
        Ok(self.enter(answer.epoch, answer.leader).await?)
    }

    /// True if this node is the only voter, and has not elected that leader. Two such logs can have different records with the same epoch and
    /// offset, which no fetch would notice.
    pub(super) fn is_foreign(&self, leader: Leader) -> bool {
        let own = self.election();
        let known = [own.leader, own.vote.map(|vote| vote.id)];
        let is_known = leader.epoch == own.epoch && known.contains(&Some(leader.node));
        if is_known || leader.epoch < own.epoch || leader.node == self.id() || leader.node.0 < 0 {
            return false;
        }

        // An only voter that is new after a format may be the first voter of that quorum, formatted as before.
        self.is_only_voter() && (!self.is_new_voter() || self.is_older_copy())
    }

    pub(super) fn other_voters(&self) -> Vec<ReplicaKey> {
        self.voters().iter().map(ReplicaKey::from).filter(|voter| voter.id != self.id()).collect()
    }

    pub(super) fn is_only_voter(&self) -> bool {
        let voters = self.voters();
        voters.len() == 1 && self.own_entry(&voters).is_some()
    }

    /// Stores this epoch and its leader, unless the node has them or a newer epoch.
    pub(super) async fn enter(&self, epoch: Epoch, leader: Option<NodeId>) -> Result<(), ElectionError> {
        // Only a campaign makes this node the leader.
        let leader = leader.filter(|leader| leader.0 >= 0 && *leader != self.id());
        let own = self.election();
        let is_news = epoch > own.epoch || (epoch == own.epoch && leader.is_some() && leader != own.leader);
        if !is_news {
            return Ok(());
        }

        self.warn_of_configuration();
        self.inner.contact.lock().hear_of(epoch);
        self.mark_before_first_epoch().await?;
        match self.log().change_vote(epoch, leader.map_or(VoteChange::Enter, VoteChange::Follow)).await {
            // Another task has stored a newer epoch meanwhile.
            Err(ElectionError::EpochGoesDown { .. }) => Ok(()),
            stored => stored.map(drop),
        }
    }

    pub(super) fn answer_with<R, T>(
        &self,
        request: R,
        election: Election,
        result: Result<T, Refusal>,
    ) -> Answer<R, T> {
        Answer { request, from: self.id(), epoch: election.epoch, leader: election.leader, result }
    }

    pub(super) fn log(&self) -> &MetadataLog {
        &self.inner.log
    }

    pub(super) fn cluster(&self) -> Cluster {
        Cluster {
            id: self.inner.cluster_id.get(),
            static_voters: self.is_static_voter().then(|| Arc::clone(&self.inner.static_voters)),
        }
    }

    fn is_static_voter(&self) -> bool {
        self.inner.static_voters.contains(&self.id()) && self.kraft_version() == 0
    }

    /// As in Kafka, a request need not name its cluster.
    pub(super) fn check_cluster(&self, given: &Cluster) -> Result<(), Refusal> {
        if given.id.as_ref().is_some_and(|id| self.inner.cluster_id.get().is_some_and(|own| own != *id)) {
            return Err(Refusal::OtherCluster);
        }

        let has_other_voters =
            given.static_voters.as_ref().is_some_and(|set| *set != self.inner.static_voters);
        if has_other_voters && self.is_static_voter() {
            return Err(Refusal::OtherVoterSet);
        }
        Ok(())
    }

    /// Fails if the answer comes from a node with another [`Cluster`]. Its epoch and its leader mean nothing here. Other voters are
    /// remembered, so that this node does not begin a cluster alone.
    pub(super) fn admit_sender<R, T>(&self, answer: &Answer<R, T>) -> Result<(), QuorumError> {
        match answer.result {
            Err(Refusal::OtherCluster) => Err(QuorumError::OtherCluster { node: answer.from }),
            Err(Refusal::OtherVoterSet) => {
                self.inner.contact.lock().has_met_other_voter_set = true;
                Err(self.other_voter_set())
            }
            _ => Ok(()),
        }
    }

    pub(super) fn other_voter_set(&self) -> QuorumError {
        QuorumError::OtherVoterSet { own: self.inner.static_voters.iter().copied().collect() }
    }

    /// A broker removes damaged records at its start, so it can never be a voter.
    pub(super) fn may_vote(&self) -> bool {
        self.log().options().role == Role::Voter
    }

    pub(super) fn own_entry<'a>(&self, voters: &'a [Voter]) -> Option<&'a Voter> {
        self.key().entry_in(voters).filter(|_| self.may_vote())
    }

    pub(super) fn check_is_no_leader(&self, election: Election) -> Result<(), EngineError> {
        self.log().check_writable()?;
        if election.leader == Some(self.id()) {
            return Err(QuorumError::IsLeader { epoch: election.epoch }.into());
        }
        Ok(())
    }
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member")
            .field("key", &self.key())
            .field("election", &self.election())
            .finish_non_exhaustive()
    }
}
