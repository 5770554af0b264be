//! A leadership from its begin to its end, and its appends. `fetches.rs` counts for it. `writes.rs` and `voter_changes.rs` have its other appends.

use super::encoded::Encoded;
use super::leader_image::LeaderImage;
use super::leader_state::{Checks, LeaderState};
use super::pauses::Pauses;
use super::tenure::Tenure;
use crate::log_state::replicas::{Replica, Replicas};
use crate::quorum::error::QuorumError;
use crate::quorum::member::{Candidacy, Member};
use crate::quorum::messages::{BeginEpochRequest, EndEpochRequest};
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Leader, NodeId, Offset};
use crate::values::outcome::append::AppendError;
use futures_util::future::{Either, select};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_image::Image;
use std::cmp::Reverse;
use std::fmt;
use std::pin::pin;
use std::sync::Arc;

/// The right to append in one epoch. Get it from [`Member::wait_for_leadership`]. Clones share it.
///
/// A controller needs [`write`](Leadership::write) and [`read`](Leadership::read). While another thread appends, an async
/// call waits as a task, after at most 0.2 ms. `append`, `image`, `update_voter`, and `upgrade_to_cluster_id_record` block their thread.
///
/// [`Member::run`] keeps a clone, and does the work of `activate`, `check_quorum`, and `hand_over`.
///
/// While it lasts, the member serves and counts the followers. A record is committed when it is durable on a
/// majority of the voters, together with a record of this epoch.
///
/// It ends when the node hears of a newer epoch, when a queued append fails, with [`resign`](Leadership::resign) or a failed
/// [check](Leadership::check_quorum) of its progress, when it [must not or cannot serve](Member::answer_fetch) a
/// replica, and **when the last clone is dropped**. Its calls then fail with
/// [`ErrorKind::LeadershipEnded`](crate::ErrorKind::LeadershipEnded).
#[derive(Clone)]
#[must_use = "a leadership that is dropped ends"]
pub struct Leadership {
    inner: Arc<LeaderState>,
    member: Member,
}

/// Records that are queued. Dropping it does not take them back.
#[derive(Debug, Clone)]
#[must_use = "the records can still be lost; wait for `committed` before you answer a client"]
pub struct Commit {
    tenure: Tenure,
    end: Offset,
    pauses: Arc<Pauses>,
}

impl Member {
    /// The leadership of this node, if it accepts appends now. Otherwise, send your client to the leader of
    /// the [`election`](Member::election), or let it try again. It never waits for an append.
    pub fn leadership(&self) -> Option<Leadership> {
        let leadership = self.lasting_leadership()?;
        leadership.check_active().is_ok().then_some(leadership)
    }

    /// Waits until this node has a [`leadership`](Member::leadership). To get each one once, wait until it
    /// has [`ended`](Leadership::ended) before the next call.
    ///
    /// # Errors
    /// The log is closed or fenced.
    pub async fn wait_for_leadership(&self) -> Result<Leadership, EngineError> {
        let failure = self.log().wait_from(Offset(i64::MAX), |_| self.log().check_writable().err());
        match select(pin!(self.wait_for_news(|_| self.leadership())), pin!(failure)).await {
            Either::Left((leadership, _)) => Ok(leadership),
            Either::Right((failure, _)) => Err(failure.map_err(AppendError::from)?.into()),
        }
    }

    /// The leadership of this node, also if it is not active.
    pub(crate) fn lasting_leadership(&self) -> Option<Leadership> {
        let inner = self.inner.news.view().leadership.upgrade()?;
        inner.tenure.check().is_ok().then(|| Leadership { inner, member: self.clone() })
    }

    /// Ends the leadership of this epoch, also while its campaign has not returned it yet.
    pub(in crate::quorum) fn step_down(&self, epoch: Epoch, reason: QuorumError) {
        match self.lasting_leadership().filter(|leadership| leadership.epoch() == epoch) {
            Some(leadership) => drop(leadership.step_down(reason)),
            None => Tenure { log: self.log().clone(), epoch }.end_because(&reason.to_string()),
        }
    }
}

impl Leadership {
    /// Stores the leadership, and queues the first batch of its epoch. `None` if a newer epoch has begun meanwhile.
    pub(in crate::quorum) async fn begin(
        member: &Member,
        candidacy: &Candidacy,
        granting: &[NodeId],
    ) -> Result<Option<Leadership>, EngineError> {
        let (log, epoch) = (member.log(), candidacy.election.epoch);
        let Some(own_entry) = member.configured_entry() else { return Ok(None) };
        log.start_counting(Replicas::new(epoch, member.key()));

        // From here on, an error or a dropped future ends the tenure.
        let inner = Arc::new(LeaderState::new(Tenure { log: log.clone(), epoch }));
        let last_end = log.ends().end;
        if let Err(error) = log.become_leader(epoch, &own_entry, granting).await {
            return if log.has_passed(epoch) { Ok(None) } else { Err(error.into()) };
        }

        *inner.checks.lock() = Checks::begin(member, candidacy.since, last_end);
        member.inner.contact.lock().forget_troubles();

        member.inner.news.change(|news| news.leadership = Arc::downgrade(&inner));
        Ok(Some(Leadership { inner, member: member.clone() }))
    }

    /// The epoch.
    pub fn epoch(&self) -> Epoch {
        self.tenure().epoch
    }

    /// Prepares the leader for appends. In a new cluster, it commits the bootstrap records. Otherwise it aborts a transaction that an earlier
    /// leader has left open. On return, the loader has all records that earlier leaders have committed.
    ///
    /// **It waits for a majority**, so the followers must be fetching meanwhile. A second call changes nothing.
    ///
    /// # Errors
    /// After any error, the leadership is over.
    ///
    /// # Cancel safety
    /// Call it again. It aborts a bootstrap that was interrupted, and writes it again.
    #[doc(alias("bootstrap", "KIP-1170"))]
    pub async fn activate(&self) -> Result<(), EngineError> {
        let _only_activation = self.inner.activation.lock().await;
        if self.inner.leader_image.awaits_activation() {
            let leader_image = self.unless_ended(pin!(self.first_image())).await?;
            let leader_image = leader_image.map_err(|error| self.tenure().end_after(error))?;
            self.inner.leader_image.activate(leader_image).await;
            self.member().inner.news.wake_all();
        }
        self.check_active()
    }

    /// The state of the cluster with all records of this leader, **also those that are not committed yet**. Tell a client nothing
    /// from it, not even a refusal: use [`write`](Leadership::write) or [`read`](Leadership::read).
    ///
    /// The result never changes. Drop it before you append: while it exists, appends copy what they change.
    ///
    /// A later append can join the last batch. This image then ends inside a batch, although its `is_batch_end`
    /// is true. For a snapshot, use the [loader](Member::loader).
    ///
    /// # Errors
    /// The leadership is not [active](Leadership::activate), or over.
    pub fn image(&self) -> Result<Image, EngineError> {
        self.with_image_blocking(|leader_image| Ok(leader_image.image().clone()))
    }

    /// Queues records after those of all earlier calls. They take effect together or not at all: in one batch, or as a metadata transaction
    /// if they exceed the limits of a batch. Below metadata.version 3.6, an append that exceeds one batch is refused.
    /// Each gets the version that Kafka writes at the cluster's metadata.version.
    ///
    /// Nothing is durable on return. You need not wait for one [`Commit`] before the next append; appends that wait together share a sync,
    /// and small ones a batch. So an append can end inside a batch, and a loader or a subscription may report
    /// only a later offset.
    ///
    /// If the records depend on the state, or a client gets the refusal, use [`write`](Leadership::write).
    ///
    /// # Cost
    /// The caller's thread encodes and checks the records. A million take 0.3 s as new partitions, 0.25 s as changes, and 0.6 s as
    /// topics. That is the CPU time of one append, in a release build on an AMD EPYC. The thread also blocks while another one
    /// appends. So call a large append outside of your runtime's workers, for example in tokio's `spawn_blocking`.
    ///
    /// # Errors
    /// A record does not fit the [`image`](Leadership::image), such as a second topic with one name; a Kafka controller could not
    /// replay it; it begins or ends a transaction; too much waits already (`Retry`: wait for [`room`](Leadership::room)); or the
    /// leadership is not [active](Leadership::activate). An append without a record is refused too. These
    /// refusals change nothing, and the leadership continues.
    #[doc(alias("propose"))]
    pub fn append<'a, R: Into<MetadataRecord<'a>>>(
        &self,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Commit, EngineError> {
        // The caller's iterator may ask for the image, so it runs outside of the lock.
        let records =
            Encoded::new(self.with_image_blocking(|leader_image| Ok(leader_image.version()))?, records)?;

        let end = self.with_image_blocking(|leader_image| self.append_to(leader_image, records))?;
        Ok(self.commit_of(end))
    }

    /// Ends a leadership that cannot commit, and forgets the observers that were silent since the last call.
    /// [`Member::run`] does this itself. Do not call it beside `run`: it would forget healthy replicas.
    ///
    /// It fails if nothing has moved for a period, by default three seconds, while work has waited at the disk or
    /// at the loader of this node, or if no majority was heard. A majority that is heard has two periods to store
    /// something. Periods grow after slow syncs or transfers; see `docs/embedding.md`. An only voter passes each check.
    ///
    /// # Errors
    /// The leadership is over.
    pub fn check_quorum(&self) -> Result<(), EngineError> {
        self.tenure().with_replicas(Replicas::forget_silent)?;
        self.check_progress()
    }

    /// The state of the other nodes, as Kafka's DescribeQuorum shows it. One of the
    /// [`voters`](Member::voters) is missing until its first fetch in this epoch. An observer is left out
    /// after a few seconds of silence. The list is empty after the end of the leadership.
    pub fn replicas(&self) -> Vec<Replica> {
        self.tenure().with_replicas(|replicas, voters| replicas.describe(voters)).unwrap_or_default()
    }

    /// Refuses new appends, waits until the queued ones are committed or `timer` ends, and [resigns](Leadership::resign). After that commit, no
    /// client is left without an answer, and the first successor has the whole log, so that it can be elected at once.
    ///
    /// # Cancel safety
    /// Appends stay refused. Call it again, or resign. [`Member::run`] resigns after three to six seconds.
    pub async fn hand_over(&self, timer: impl Future<Output = ()>) -> EndEpochRequest {
        self.inner.leader_image.begin_hand_over();

        let all_committed = async {
            self.inner.leader_image.released().await;
            self.tenure().committed(self.tenure().log.queued_end()).await
        };
        select(pin!(all_committed), pin!(timer)).await;
        self.resign()
    }

    /// Ends the leadership at once, if it has not ended. Send the result to its successors, so that they need not wait for their timers.
    /// [`Member::run`] does that itself, so drop the result there.
    pub fn resign(&self) -> EndEpochRequest {
        self.resign_after(None)
    }

    /// `stalled_end` is the end of the records that the majority cannot store.
    fn resign_after(&self, stalled_end: Option<Offset>) -> EndEpochRequest {
        let request = self.inner.resignation.get_or_init(|| EndEpochRequest {
            cluster: self.member().cluster(),
            leader: self.leader(),
            successors: self.successors(stalled_end),
        });

        self.tenure().end_because("it was asked to resign");
        request.clone()
    }

    /// Waits for the end of the leadership, and returns the reason.
    pub async fn ended(&self) -> EngineError {
        self.tenure().wait_from(Offset(i64::MAX), |_| false).await.expect_err("the condition is never true")
    }

    pub(crate) fn member(&self) -> &Member {
        &self.member
    }

    pub(crate) fn tenure(&self) -> &Tenure {
        &self.inner.tenure
    }

    pub(crate) fn state(&self) -> &LeaderState {
        &self.inner
    }

    pub(super) fn commit_of(&self, end: Offset) -> Commit {
        Commit { tenure: self.tenure().clone(), end, pauses: Arc::clone(&self.inner.pauses) }
    }

    /// No other call of this leadership appends during `step`.
    pub(super) async fn with_image<T>(
        &self,
        step: impl FnOnce(&mut LeaderImage) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        self.inner.leader_image.run(self.tenure(), step).await
    }

    /// As [`with_image`](Leadership::with_image), only for a public call that is not async.
    pub(super) fn with_image_blocking<T>(
        &self,
        step: impl FnOnce(&mut LeaderImage) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        self.inner.leader_image.run_blocking(self.tenure(), step)
    }

    /// Queues records of the program.
    pub(super) fn append_to(
        &self,
        leader_image: &mut LeaderImage,
        records: Encoded,
    ) -> Result<Offset, EngineError> {
        let has_kraft_version = records.has_kraft_version;
        let end = leader_image.append(self.tenure(), records)?;

        if has_kraft_version {
            self.member().warn_once(
                "a FeatureLevelRecord for kraft.version was appended, but it does not change the quorum; to make \
                 the quorum dynamic, call `Leadership::upgrade_kraft_version`"
                    .to_owned(),
            );
        }
        Ok(end)
    }

    /// Appends a NoOpRecord, unless the log has grown beyond `last_end`. Returns the new end.
    pub(crate) async fn append_no_op_if_idle(&self, last_end: Offset) -> Result<Offset, EngineError> {
        let step = |leader_image: &mut LeaderImage| {
            if leader_image.end() > last_end {
                Ok(leader_image.end())
            } else {
                leader_image.append_no_op(self.tenure())
            }
        };
        self.with_image(step).await
    }

    /// For a wait on the loader, which may be repeating a read, and knows nothing of the tenure.
    pub(super) async fn unless_ended<T>(&self, work: impl Future<Output = T>) -> Result<T, EngineError> {
        match select(pin!(work), pin!(self.ended())).await {
            Either::Left((result, _)) => Ok(result),
            Either::Right((reason, _)) => Err(reason),
        }
    }

    pub(crate) fn check_progress(&self) -> Result<(), EngineError> {
        self.tenure().with_replicas(|replicas, _| replicas.free_a_permit())?;

        let stall = self.inner.checks.lock().find_stall(self)?;
        stall.map_or(Ok(()), |reason| Err(self.step_down(reason)))
    }

    fn step_down(&self, reason: QuorumError) -> EngineError {
        self.tenure().explain_end(&reason);
        let stalled_end =
            if let QuorumError::MajorityCannotStore { end, .. } = reason { Some(end) } else { None };
        let _ = self.resign_after(stalled_end);
        self.member().note_obstacle(reason.clone());
        reason.into()
    }

    #[doc(hidden)]
    pub fn announcement(&self, voter: ReplicaKey) -> BeginEpochRequest {
        BeginEpochRequest { cluster: self.member().cluster(), voter, leader: self.leader() }
    }

    fn check_active(&self) -> Result<(), EngineError> {
        self.inner.leader_image.check_active(self.tenure())
    }

    fn leader(&self) -> Leader {
        Leader { node: self.member().id(), epoch: self.epoch() }
    }

    fn successors(&self, stalled_end: Option<Offset>) -> Vec<ReplicaKey> {
        let mut successors = self.member().other_voters();
        // After the end, nothing is known of their logs, and any order will do.
        let _ = self.tenure().with_replicas(|replicas, _| {
            successors.sort_by_key(|voter| Reverse(replicas.rank(*voter, stalled_end)))
        });
        successors
    }

    async fn first_image(&self) -> Result<LeaderImage, EngineError> {
        let (tenure, loader) = (self.tenure(), self.member().loader());

        let end = tenure.log.queued_end();
        tenure.committed(end).await?;
        let replayed = loader.replayed(end).await?;

        let min_insync_replicas = self.member().config().min_insync_replicas();
        let end = tenure.log.activate(tenure.epoch, &replayed, min_insync_replicas).await?.end_offset;
        tenure.committed(end).await?;

        let replayed = loader.replayed(end).await?;
        LeaderImage::new(loader.image(), replayed)
    }
}

impl Commit {
    /// Waits until the records are committed, and returns the offset after the last one. From then on, each later leader has them. The loader
    /// shows them after its [`wait_for`](crate::loader::Loader::wait_for).
    ///
    /// If the records are committed already, the wait sometimes sleeps for a moment, so that a loop of appends
    /// lets your other tasks and timers run. `now_or_never`, called directly on this future, has such a result
    /// at once.
    ///
    /// # Errors
    /// The leadership has ended first, or the log is closed or fenced. **The outcome is unknown**: the next leader may commit the records or
    /// remove them.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call it again.
    pub async fn committed(&self) -> Result<Offset, EngineError> {
        self.pauses.after(&self.tenure, pin!(self.tenure.committed(self.end))).await.map(|()| self.end)
    }
}

impl fmt::Debug for Leadership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Leadership").field(&self.leader()).finish()
    }
}
