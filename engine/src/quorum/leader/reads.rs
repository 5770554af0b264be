//! Linearizable reads, and the writes that change nothing.
//!
//! A leader may have a successor of which it has not heard. So a read waits for the commit of the state that it has
//! seen, and for a proof that no later leader had committed anything when the read began. No proof needs a clock.
//!
//! # The proof by confirmations
//! After the read has begun, a majority of the voters says that it is still in this epoch. The first commit of a
//! later leader is durable on a majority, too, and a voter with a record of an epoch is never in an older one. One
//! voter is in both majorities, so that commit came after its answer. `run/confirming.rs` asks the voters, and
//! `Member::confirms` answers from memory.
//!
//! - **An answer counts only for the reads that began before its request.** Each read takes the next number, and a
//!   request has the newest one. So the reads that wait share a request, and a response that the network repeats
//!   proves nothing new.
//! - **A new voter confirms nothing.** It may have lost the records of that later leader. Only the voter itself knows
//!   that, because it may have lost them after its last fetch.
//! - **A voter of Kafka or of kraftlog 0.1.5 confirms nothing.** It accepts the request as an announcement, also if it
//!   has just lost its log. So a confirmation is an answer that these never give; see `messages.rs`.
//! - **Only the directory that fetches for a voter confirms**, as only that one counts for a commit.
//! - **A voter that is still storing a newer epoch may confirm.** It grants no vote and takes no record of that epoch
//!   before it has stored it, and from then on it refuses.
//! - **The majority is one of the newest voters in this log**, committed or not. A later leader has the last committed
//!   voter set or the next one, and changes none before its first commit. Majorities of two such sets have a voter in
//!   common. The leader counts itself only if it is a voter, and only while its tenure lasts.
//!
//! # The proof by a record
//! Confirmations can fail where commits work: the voters are such older ones, they fetch but cannot be reached, or
//! nobody polls `Member::run`. Then the read waits for the commit of a record that was appended after it began. All
//! that any leader has acknowledged before is earlier in the log. The read first waits for the records that are
//! queued. So the reads that come during one commit share the next record, and append none if another client has.
//!
//! A read takes the proof that comes first. It delays the record only while confirmations arrive in time.

use super::leader_image::LeaderImage;
use super::leadership::Leadership;
use crate::sync::turn::let_others_run;
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::Offset;
use futures_util::future::{Either, select};
use kraftlog_image::Image;
use std::pin::pin;
use std::time::Duration;

/// A busy machine can delay a task for this long.
const PATIENCE_MIN: Duration = Duration::from_millis(10);
/// A read can wait for the request before its own, so it needs up to two round trips.
const PATIENCE_ROUND_TRIPS: u32 = 4;

impl Leadership {
    /// The committed state of the cluster, with each record that any leader has acknowledged before this
    /// call: a linearizable read.
    ///
    /// It waits for the commit of the records that are queued, and for one or two round trips in which
    /// [`Member::run`](crate::quorum::Member::run) asks the voters to confirm this leader. That needs no disk, and
    /// concurrent reads share the requests. An only voter asks nobody.
    ///
    /// If no majority confirms in time, the read waits for a new commit instead, if needed that of a `NoOpRecord`.
    /// It always does so without `run`, and if it needs a voter of Kafka or of kraftlog 0.1.5.
    ///
    /// # Errors
    /// The leadership is not active, or has ended first; ask the next leader.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing.
    #[doc(alias = "read_index", alias = "barrier", alias = "linearizable")]
    pub async fn read(&self) -> Result<Image, EngineError> {
        let end = self.with_image(|leader_image| Ok(leader_image.end())).await?;
        self.confirm(end).await?;
        self.unless_ended(self.member().loader().wait_for(end)).await?.map_err(Into::into)
    }

    /// For a call that has seen the leader's image end at `end`: waits until that state is committed, and until it is
    /// certain that no other leader had committed anything newer by then.
    pub(super) async fn confirm(&self, end: Offset) -> Result<(), EngineError> {
        if self.member().is_only_voter() {
            // After the end of the tenure, those could be the voters of another leader.
            self.tenure().check()?;
            let_others_run().await;
        } else {
            // Boxed, because each `write` would otherwise carry this future.
            Box::pin(self.prove(end)).await?;
        }
        self.tenure().committed(end).await
    }

    /// Notes that this voter has confirmed the reads up to `read`.
    pub(crate) fn note_confirmation(&self, voter: ReplicaKey, read: u64) -> Result<(), EngineError> {
        let (read, round_trip) = self.tenure().with_replicas(|replicas, voters| {
            (replicas.note_confirmation(voters, voter, read), replicas.round_trip(voters, voter))
        })?;
        // The tenure must have lasted during the count, because the leader and its voters are part of it.
        self.tenure().check()?;

        let patience = PATIENCE_MIN + round_trip * PATIENCE_ROUND_TRIPS;
        self.state().reads.confirm(read, patience.min(self.member().inner.timers.fetch_wait()));
        Ok(())
    }

    async fn prove(&self, end: Offset) -> Result<(), EngineError> {
        let reads = &self.state().reads;
        let read = reads.begin();

        let by_confirmations = reads.confirmation_of(read);
        let by_record = async {
            if let Some(patience) = reads.patience() {
                self.tenure().log.rt().sleep(patience).await;
                reads.lose_patience();
            }
            self.prove_by_record(end).await
        };

        match select(pin!(by_confirmations), pin!(by_record)).await {
            Either::Left(_) => Ok(()),
            Either::Right((proven, _)) => proven,
        }
    }

    async fn prove_by_record(&self, end: Offset) -> Result<(), EngineError> {
        let tenure = self.tenure();
        let_others_run().await;
        tenure.committed(end).await?;

        let end_of_proof = |leader_image: &mut LeaderImage| {
            if leader_image.end() > end { Ok(end + 1) } else { leader_image.append_no_op(tenure) }
        };
        let proof = loop {
            match self.with_image(end_of_proof).await {
                Err(error) if error.kind() == ErrorKind::Retry => self.room().await?,
                proof => break proof?,
            }
        };
        tenure.committed(proof).await
    }
}
