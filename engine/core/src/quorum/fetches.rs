//! The answers to Fetch and FetchSnapshot. A leader counts the fetch, waits for news, and then reads.

use super::member::Member;
use super::messages::{Answer, FetchReply, FetchRequest, Refusal, Wanted};
use super::term::Term;
use crate::contents::log::Contents;
use crate::error::EngineError;
use crate::log::fetch::{FetchAnswer, validate_fetch};
use crate::values::election::{Election, ReplicaKey, distinct_voters};
use crate::values::error::ErrorKind;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::position::{EpochEnd, Validity};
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
            return Ok(Answer::new(request, election, Err(refusal)));
        }

        let term = Term { log: self.log().clone(), epoch: election.epoch };
        let served = serve(&term, &request, timer).await;

        // After the end of the term, another leader may have changed what was read.
        match term.check() {
            Ok(()) => Ok(Answer::new(request, election, served?)),
            Err(error) if error.kind() == ErrorKind::LeadershipEnded => {
                let election = self.election();
                let refusal = self.check_fetch(&request, election).err().unwrap_or(Refusal::NotLeader);
                Ok(Answer::new(request, election, Err(refusal)))
            }
            Err(error) => Err(error),
        }
    }

    fn check_fetch(&self, request: &FetchRequest, election: Election) -> Result<(), Refusal> {
        self.check_cluster(request.cluster_id.as_deref())?;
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
    match request.wanted {
        Wanted::Records { position, high_watermark } => {
            let offered_end = || log.shared().contents.with(|contents| end_for(contents, request.replica));

            // If this fetch raises the high watermark, that is news also for a follower that does not tell its own.
            let known = high_watermark.clamp(FetchAnswer::NO_HIGH_WATERMARK, log.leaders_high_watermark());
            if note_and_commit(term, request, Some(position)) {
                let news = term
                    .wait(|_| offered_end() > position.end_offset || log.leaders_high_watermark() > known);
                select(pin!(news), pin!(timer)).await;
            }

            let mut reply = log.answer_fetch(position, request.bytes_max).await?;
            if let FetchAnswer::Records { bytes, .. } = &mut reply {
                bytes.truncate(len_below(bytes, offered_end()));
            }
            Ok(Ok(FetchReply::Log(reply)))
        }
        Wanted::Snapshot { id, position } => {
            note_and_commit(term, request, None);
            match snapshot_part(term, request, id, position).await {
                Err(SnapshotError::Unknown { .. }) => Ok(Err(Refusal::SnapshotNotFound)),
                Err(SnapshotError::PositionOutOfRange { .. }) => Ok(Err(Refusal::PositionOutOfRange)),
                part => Ok(Ok(FetchReply::Snapshot(part?))),
            }
        }
    }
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

/// The end of the records that a replica may have. One that is no voter gets a change of the voters only after its commit.
///
/// If only a removed voter had that record, it would not campaign. It would also refuse its vote to the shorter logs of the others, which
/// may still need it.
fn end_for(contents: &Contents, replica: ReplicaKey) -> Offset {
    let ends = contents.ends();
    let Some((Some(changed_at), set)) = contents.control().last_voters() else { return ends.end };

    let is_voter = || distinct_voters(set).any(|voter| ReplicaKey::from(voter).names(replica));
    if changed_at < ends.high_watermark || is_voter() { ends.end } else { ends.high_watermark }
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

/// Notes the fetch, and returns true if the follower's log is a prefix of the leader's. Any other log counts as empty.
fn note_and_commit(term: &Term, request: &FetchRequest, position: Option<EpochEnd>) -> bool {
    let shared = term.log.shared();
    let (is_prefix, is_news) = shared.contents.change_quietly(|contents| {
        let prefix =
            position.filter(|position| matches!(validate_fetch(contents, *position), Ok(Validity::Valid)));
        let equal_end = prefix.map_or(Offset::ZERO, |position| position.end_offset);

        let before = contents.ends().high_watermark;
        let was_awaited = contents
            .with_replicas(term.epoch, |replicas, voters| replicas.note(voters, request.replica, equal_end));
        contents.commit_by_majority();
        (prefix.is_some(), was_awaited == Some(true) || contents.ends().high_watermark > before)
    });

    if is_news {
        shared.contents.wake_all();
    }
    is_prefix
}
