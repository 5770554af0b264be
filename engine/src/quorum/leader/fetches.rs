//! The answers to Fetch and FetchSnapshot. A leader counts the fetch, waits for news, and then reads.
//!
//! The answers to observers share a limit of bytes, so that hundreds of them can catch up at once. An observer
//! that keeps up needs no share, and the leader frees one each second. One whose turn does not come before its
//! timer ends gets no records, or a small part of its snapshot.

use super::tenure::Tenure;
use crate::log::fetch::FetchAnswer;
use crate::log_state::log::Ends;
use crate::log_state::replicas::Report;
use crate::quorum::member::Member;
use crate::quorum::messages::{
    Answer, BROKER_NOT_AVAILABLE, BYTES_OF_STORING_PROBE, FetchReply, FetchRequest, NEW_VOTER, Refusal,
    Wanted,
};
use crate::sync::semaphore::Permit;
use crate::values::config::ANSWER_BYTES_MAX;
use crate::values::election::{Election, ReplicaKey};
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::transfer::SnapshotBytes;
use futures_util::future::{Either, select};
use kraftlog_io::IoErrorKind;
use std::cmp::Ordering;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

/// Kafka's answer to a fetch with the id of the leader. `INVALID_REQUEST` would end the process of a Kafka node.
const UNKNOWN_SERVER_ERROR: Refusal = Refusal::Code(-1);
/// Such an answer to an observer needs no share.
const SMALL_ANSWER_BYTES: usize = 512 << 10;
/// The longest delay of a new high watermark.
const LINGER_MAX: Duration = Duration::from_millis(10);

impl Member {
    /// Answers a follower. While this node has a [`Leadership`](crate::quorum::Leadership), the fetch counts for the high watermark. Otherwise it is
    /// refused, and the answer names the leader. A fetch never changes the epoch. An observer gets only committed records.
    ///
    /// If there are no new records and no new high watermark, the answer waits for them until `timer` ends. Kafka waits for 500 ms. With
    /// `async {}`, it does not wait. An observer that is far behind also waits for its turn, and gets no records if `timer` ends first.
    ///
    /// If the request names no cluster, the one in the answer has the [id](Member::cluster_id) of this node.
    ///
    /// In the place of a batch that the leader cannot read, the follower gets a snapshot, which the loader writes if needed. If that
    /// fails, and another voter has the batch, the leadership ends. An only voter stops leading for good if the fetch proves that it runs on
    /// an [older copy](crate::quorum::QuorumError::OlderCopy) of its directory.
    ///
    /// # Errors
    /// The log is closed, or could not be read and has no such snapshot yet. Send no answer then.
    pub async fn answer_fetch(
        &self,
        request: FetchRequest,
        timer: impl Future<Output = ()>,
    ) -> Result<Answer<FetchRequest, FetchReply>, EngineError> {
        let mut answer = self.decide_fetch(request, timer).await?;
        if answer.request.cluster.id.is_none() {
            answer.request.cluster.id = self.cluster_id().get();
        }
        Ok(answer)
    }

    async fn decide_fetch(
        &self,
        request: FetchRequest,
        timer: impl Future<Output = ()>,
    ) -> Result<Answer<FetchRequest, FetchReply>, EngineError> {
        self.log().check_writable()?;
        let election = self.election();
        let checked = self.check_fetch(&request, election);
        if let Ok(()) | Err(Refusal::UnknownEpoch) = checked {
            self.stop_if_older_copy(&request, election.epoch).await;
        }
        if let Err(refusal) = checked {
            if refusal == Refusal::OldEpoch {
                let (replica, has_answer, now) =
                    (request.replica, request.bytes_max == BYTES_OF_STORING_PROBE, self.log().now());
                self.log().with_replicas(election.epoch, |all, voters| {
                    all.note_probe(voters, replica, has_answer, now)
                });
            }
            return Ok(self.answer_with(request, election, Err(refusal)));
        }

        let tenure = Tenure { log: self.log().clone(), epoch: election.epoch };
        let served = serve(&tenure, &request, timer).await;
        if served.is_err() {
            self.step_down_if_snapshot_failed(&request, election.epoch);
        }

        // After the end of the tenure, another leader may have changed what was read.
        match tenure.check() {
            Ok(()) => Ok(self.answer_with(request, election, served?)),
            Err(error) if error.kind() == ErrorKind::LeadershipEnded => {
                let election = self.election();
                let refusal = self.check_fetch(&request, election).err().unwrap_or(Refusal::NotLeader);
                Ok(self.answer_with(request, election, Err(refusal)))
            }
            Err(error) => Err(error),
        }
    }

    fn check_fetch(&self, request: &FetchRequest, election: Election) -> Result<(), Refusal> {
        self.check_cluster(&request.cluster)?;
        if let Wanted::Records { position, .. } = request.wanted
            && !position.is_possible_in(request.epoch)
        {
            return Err(Refusal::InvalidRequest);
        }

        let is_outdated =
            election.leader.is_none() && self.inner.contact.lock().newest_epoch > election.epoch;
        match request.epoch.cmp(&election.epoch) {
            Ordering::Less => Err(Refusal::OldEpoch),
            Ordering::Greater => Err(Refusal::UnknownEpoch),
            Ordering::Equal if is_outdated => Err(BROKER_NOT_AVAILABLE),
            Ordering::Equal if election.leader != Some(self.id()) => Err(Refusal::NotLeader),
            Ordering::Equal if request.replica.id == self.id() => Err(UNKNOWN_SERVER_ERROR),
            Ordering::Equal => Ok(()),
        }
    }
}

async fn serve(
    tenure: &Tenure,
    request: &FetchRequest,
    timer: impl Future<Output = ()>,
) -> Result<Result<FetchReply, Refusal>, EngineError> {
    let log = &tenure.log;
    let committed_before = log.leaders_high_watermark();
    let is_prefix = match count(tenure, request) {
        Ok(is_prefix) => is_prefix,
        Err(refusal) => return Ok(Err(refusal)),
    };

    let turn = wait_for_news_and_permit(tenure, request, is_prefix, committed_before);
    let (has_turn, permit) = match select(pin!(turn), pin!(timer)).await {
        Either::Left((permit, _)) => (true, permit?),
        Either::Right(_) => (false, None),
    };

    let reply = match request.wanted {
        Wanted::Records { position, .. } if has_turn => {
            let answer = log.answer_replica(request.replica, position, request.bytes_max).await?;
            if let (FetchAnswer::Snapshot(id), true) = (&answer, is_prefix) {
                // This disk has damaged a batch, and a follower of Kafka stores a snapshot without a check.
                tenure.with_replicas(|all, _| all.replace_suspect(request.replica, Some(*id)))?;
            }
            FetchReply::Log(answer)
        }
        Wanted::Records { .. } => FetchReply::Log(log.answer_without_records()),
        Wanted::Snapshot { id, position } => {
            let limit = if has_turn { ANSWER_BYTES_MAX } else { SMALL_ANSWER_BYTES };
            match snapshot_part(tenure, request.replica, id, position, request.bytes_max.clamp(1, limit))
                .await
            {
                Err(SnapshotError::Unknown { .. }) => return Ok(Err(Refusal::SnapshotNotFound)),
                Err(SnapshotError::PositionOutOfRange { .. }) => return Ok(Err(Refusal::PositionOutOfRange)),
                Err(SnapshotError::Io(cause)) if cause.kind() == IoErrorKind::Failed => {
                    log.give_up_snapshot(id, &cause);
                    return Err(SnapshotError::Io(cause).into());
                }
                part => FetchReply::Snapshot(part?),
            }
        }
    };

    let (to, now) = (request.replica, log.rt().monotonic());
    log.with_replicas(tenure.epoch, |all, voters| all.note_answer(voters, to, reply.len(), permit, now));
    Ok(Ok(reply))
}

/// Waits for something to tell, and then for the share of an observer.
async fn wait_for_news_and_permit(
    tenure: &Tenure,
    request: &FetchRequest,
    is_prefix: bool,
    committed_before: Offset,
) -> Result<Option<Permit>, EngineError> {
    let log = &tenure.log;
    let is_voter = || log.has_voter(request.replica);

    if let Wanted::Records { position, high_watermark } = request.wanted {
        if !is_prefix {
            return Ok(None);
        }

        // If this fetch raises the high watermark, that is news also for a follower that does not tell its own.
        let known = high_watermark.clamp(FetchAnswer::NO_HIGH_WATERMARK, committed_before);
        let has_records =
            |ends: Ends| position.end_offset < if is_voter() { ends.end } else { ends.high_watermark };
        tenure.wait(|ends| has_records(ends) || log.leaders_high_watermark() > known).await?;

        // After an answer with only the commit, the next append would wait for a round trip. So this waits for a
        // fraction of that time.
        if !has_records(log.ends()) && is_voter() {
            let round_trip = tenure.with_replicas(|all, voters| all.round_trip(voters, request.replica))?;
            select(pin!(tenure.wait(has_records)), log.rt().sleep(LINGER_MAX.min(round_trip / 4))).await;
        }
        if log.is_near_commit(position.end_offset, SMALL_ANSWER_BYTES) {
            return Ok(None);
        }
    }

    if is_voter() {
        return Ok(None);
    }
    let (kept, budget) =
        tenure.with_replicas(|all, _| (all.take_permit(request.replica), Arc::clone(&all.observer_bytes)))?;
    Ok(if kept.is_some() { kept } else { Some(budget.take(ANSWER_BYTES_MAX).await) })
}

/// A follower that begins a snapshot again after its last part may have found it damaged. The leader then reads the file, so that the log
/// stops offering it. Otherwise a quorum that needs this follower would commit nothing, and never get a newer snapshot.
async fn snapshot_part(
    tenure: &Tenure,
    replica: ReplicaKey,
    id: SnapshotId,
    position: u64,
    bytes_max: usize,
) -> Result<SnapshotBytes, SnapshotError> {
    let replace_suspect =
        |suspect| tenure.log.with_replicas(tenure.epoch, |all, _| all.replace_suspect(replica, suspect))?;

    if position == 0 && replace_suspect(None) == Some(id) {
        let mut reader = tenure.log.open_snapshot(id).await?;
        while reader.next_batch().await?.is_some() {}
    }

    let part = tenure.log.snapshot_bytes(id, position, bytes_max).await?;
    if position + part.bytes.len() as u64 == part.len {
        replace_suspect(Some(id));
    }
    Ok(part)
}

/// Notes the fetch, and commits what a majority now has. Returns true if the follower's log is a prefix of the leader's. Any other log counts as empty.
fn count(tenure: &Tenure, request: &FetchRequest) -> Result<bool, Refusal> {
    let position = if let Wanted::Records { position, .. } = request.wanted { Some(position) } else { None };
    let (at, names_cluster) = (Some(tenure.log.now()), request.cluster.id.is_some());
    tenure.log.count_fetch(
        tenure.epoch,
        request.replica,
        position,
        |replicas, voters, is_prefix, leader_end| {
            // A fetch that is refused here counts for nothing.
            if !replicas.admit(voters, request.replica) {
                return Err(Refusal::DuplicateVoter);
            }
            if let Wanted::Records { position, high_watermark: NEW_VOTER } = request.wanted
                && !replicas.confirm_for_new(voters, request.replica, position.end_offset)
            {
                return Err(Refusal::Unconfirmed);
            }

            let report = Report { at, leader_end, names_cluster, ..report_of(request.wanted, is_prefix) };
            replicas.note(voters, request.replica, report);
            Ok(())
        },
    )
}

fn report_of(wanted: Wanted, is_prefix: bool) -> Report {
    match wanted {
        Wanted::Records { position, high_watermark } if is_prefix => {
            Report { end: position.end_offset, can_vote: high_watermark >= Offset::ZERO, ..Report::default() }
        }
        Wanted::Records { .. } => Report::default(),
        Wanted::Snapshot { id, position } => {
            Report { snapshot_part: Some((id, position)), ..Report::default() }
        }
    }
}
