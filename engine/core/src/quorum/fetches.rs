//! The answers to Fetch and FetchSnapshot. A leader counts the fetch, waits for news, and then reads.

use super::member::Member;
use super::messages::{Answer, FetchReply, FetchRequest, NEW_VOTER, Refusal, Wanted};
use super::term::Term;
use crate::contents::log::Contents;
use crate::contents::replicas::{Replicas, Report};
use crate::error::EngineError;
use crate::log::fetch::{FetchAnswer, validate_fetch};
use crate::values::election::{Election, ReplicaKey, distinct_voters};
use crate::values::error::ErrorKind;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::position::Validity;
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
            return Ok(self.answer(request, election, Err(refusal)));
        }

        let term = Term { log: self.log().clone(), epoch: election.epoch };
        let served = serve(&term, &request, timer).await;

        // After the end of the term, another leader may have changed what was read.
        match term.check() {
            Ok(()) => Ok(self.answer(request, election, served?)),
            Err(error) if error.kind() == ErrorKind::LeadershipEnded => {
                let election = self.election();
                let refusal = self.check_fetch(&request, election).err().unwrap_or(Refusal::NotLeader);
                Ok(self.answer(request, election, Err(refusal)))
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

        match request.epoch.cmp(&election.epoch) {
            Ordering::Less => Err(Refusal::OldEpoch),
            Ordering::Greater => Err(Refusal::UnknownEpoch),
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
            let limit = || log.shared().contents.with(|contents| limit_for(contents, request.replica));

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

    let is_new = matches!(request.wanted, Wanted::Records { high_watermark: NEW_VOTER, .. });
    if is_new && !replicas.confirm_for_new(voters, request.replica) {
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
        term.log.shared().contents.change_quietly(|contents| {
            contents.with_replicas(term.epoch, |replicas, _| replicas.replace_sent(request.replica, sent))?
        })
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

/// The end of the records that a replica may have, unless it may have all. One that is no voter gets a change of the voters only after its commit.
///
/// If only a removed voter had that record, it would not campaign. It would also refuse its vote to the shorter logs of the others, which
/// may still need it.
fn limit_for(contents: &Contents, replica: ReplicaKey) -> Option<Offset> {
    let (changed_at, set) = contents.control().last_voters()?;
    let committed = contents.ends().high_watermark;

    let is_voter = || replica.entry_in(distinct_voters(set)).is_some();
    (changed_at? >= committed && !is_voter()).then_some(committed)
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
    let shared = term.log.shared();
    let (is_prefix, is_news) = shared.contents.change_quietly(|contents| {
        let report = report_of(contents, request.wanted);
        let before = contents.ends().high_watermark;

        let noted = contents.change_replicas_and_commit(term.epoch, |replicas, voters| {
            admit(replicas, voters, request)?;
            Ok(replicas.note(voters, request.replica, report.unwrap_or_default()))
        });
        let was_awaited = noted.transpose()? == Some(true);
        Ok((report.is_some(), was_awaited || contents.ends().high_watermark > before))
    })?;

    if is_news {
        shared.contents.wake_after_progress();
    }
    Ok(is_prefix)
}

/// `None` unless the follower's log is a prefix of the leader's.
fn report_of(contents: &Contents, wanted: Wanted) -> Option<Report> {
    let Wanted::Records { position, high_watermark } = wanted else { return None };
    let report = Report { end: position.end_offset, can_vote: high_watermark >= Offset::ZERO };
    matches!(validate_fetch(contents, position), Ok(Validity::Valid)).then_some(report)
}
