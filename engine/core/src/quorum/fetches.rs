//! The answers to Fetch and FetchSnapshot. A leader counts the fetch, waits for news, and then reads.

use super::member::Member;
use super::messages::{Answer, BROKER_NOT_AVAILABLE, FetchReply, FetchRequest, NEW_VOTER, Refusal, Wanted};
use super::term::Term;
use crate::contents::replicas::{Replicas, Report};
use crate::error::EngineError;
use crate::log::fetch::FetchAnswer;
use crate::values::election::{Election, ReplicaKey};
use crate::values::error::ErrorKind;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotError;
use crate::values::snapshot::transfer::SnapshotBytes;
use futures_util::future::select;
use kraftlog_codecs::batch::Batch;
use std::cmp::Ordering;
use std::pin::pin;

/// Kafka's answer to a fetch with the id of the leader. `INVALID_REQUEST` would end the process of a Kafka node.
const UNKNOWN_SERVER_ERROR: Refusal = Refusal::Code(-1);

impl Member {
    /// Answers a follower. While this node has a [`Leadership`](super::Leadership), the fetch counts for the high watermark. Otherwise it is
    /// refused, and the answer names the leader. A fetch never changes the epoch.
    ///
    /// If there are no new records and no new high watermark, the answer waits for them until `timer` ends. Kafka waits for 500 ms. With
    /// `async {}`, it does not wait.
    ///
    /// # Errors
    /// The log is closed, or could not be read. Send no answer then.
    pub async fn answer_fetch(
        &self,
        request: FetchRequest,
        timer: impl Future<Output = ()>,
    ) -> Result<Answer<FetchRequest, FetchReply>, EngineError> {
        self.log().check_writable()?;
        let election = self.election();
        if let Err(refusal) = self.check_fetch(&request, election) {
            return Ok(self.answer_with(request, election, Err(refusal)));
        }

        let term = Term { log: self.log().clone(), epoch: election.epoch };
        let served = serve(&term, &request, timer).await;

        // After the end of the term, another leader may have changed what was read.
        match term.check() {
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
    term: &Term,
    request: &FetchRequest,
    timer: impl Future<Output = ()>,
) -> Result<Result<FetchReply, Refusal>, EngineError> {
    let log = &term.log;
    let committed_before = log.leaders_high_watermark();
    let is_prefix = match count(term, request) {
        Ok(is_prefix) => is_prefix,
        Err(refusal) => return Ok(Err(refusal)),
    };

    match request.wanted {
        Wanted::Records { position, high_watermark } => {
            let limit = || log.fetch_end_max(request.replica);

            // If this fetch raises the high watermark, that is news also for a follower that does not tell its own.
            let known = high_watermark.clamp(FetchAnswer::NO_HIGH_WATERMARK, committed_before);
            if is_prefix {
                let news = term.wait(|ends| {
                    limit().unwrap_or(ends.end) > position.end_offset || log.leaders_high_watermark() > known
                });
                select(pin!(news), pin!(timer)).await;
            }

            let mut reply = log.answer_fetch(position, request.bytes_max).await?;
            if let FetchAnswer::Records { bytes, .. } = &mut reply
                && let Some(end) = limit()
            {
                bytes.truncate(len_below(bytes, end));
            }
            Ok(Ok(FetchReply::Log(reply)))
        }
        Wanted::Snapshot { id, position } => match snapshot_part(term, request, id, position).await {
            Err(SnapshotError::Unknown { .. }) => Ok(Err(Refusal::SnapshotNotFound)),
            Err(SnapshotError::PositionOutOfRange { .. }) => Ok(Err(Refusal::PositionOutOfRange)),
            part => Ok(Ok(FetchReply::Snapshot(part?))),
        },
    }
}

/// A fetch that is refused here counts for nothing.
fn admit(replicas: &mut Replicas, voters: &[ReplicaKey], request: &FetchRequest) -> Result<(), Refusal> {
    if !replicas.admit(voters, request.replica) {
        return Err(Refusal::DuplicateVoter);
    }

    if let Wanted::Records { position, high_watermark: NEW_VOTER } = request.wanted
        && !replicas.confirm_for_new(voters, request.replica, position.end_offset)
    {
        return Err(Refusal::Unconfirmed);
    }
    Ok(())
}

/// A follower that begins a snapshot again after its last part may have found it damaged. The leader then reads the file, so that the log
/// stops offering it. Otherwise a quorum that needs this follower would commit nothing, and never get a newer snapshot.
async fn snapshot_part(
    term: &Term,
    request: &FetchRequest,
    id: SnapshotId,
    position: u64,
) -> Result<SnapshotBytes, SnapshotError> {
    let replace_sent = |sent| {
        term.log.with_replicas(term.epoch, |replicas, _| replicas.replace_sent(request.replica, sent))?
    };

    if position == 0 && replace_sent(None) == Some(id) {
        let mut reader = term.log.open_snapshot(id).await?;
        while reader.next_batch().await?.is_some() {}
    }

    let part = term.log.snapshot_bytes(id, position, request.bytes_max.max(1)).await?;
    if position + part.bytes.len() as u64 == part.len {
        replace_sent(Some(id));
    }
    Ok(part)
}

/// The length of the batches that end at or before `end`.
fn len_below(bytes: &[u8], end: Offset) -> usize {
    let mut len = 0;
    while let Ok(batch) = Batch::parse(&bytes[len..])
        && batch.header().next_offset() <= end.0
    {
        len += batch.bytes().len();
    }
    len
}

/// Notes the fetch, and commits what a majority now has. Returns true if the follower's log is a prefix of the leader's. Any other log counts as empty.
fn count(term: &Term, request: &FetchRequest) -> Result<bool, Refusal> {
    let position = match request.wanted {
        Wanted::Records { position, .. } => Some(position),
        Wanted::Snapshot { .. } => None,
    };
    let (at_ms, names_cluster) = (Some(term.log.now_ms()), request.cluster.id.is_some());
    term.log.count_fetch(term.epoch, request.replica, position, |replicas, voters, is_prefix, leader_end| {
        admit(replicas, voters, request)?;
        let report = Report { at_ms, leader_end, names_cluster, ..report_of(request.wanted, is_prefix) };
        Ok(replicas.note(voters, request.replica, report))
    })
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
