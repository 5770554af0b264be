//! The call that decides and writes in one step.
//!
//! Each answer tells its client something about the state, also one that changes nothing. If the call has added
//! records, their commit proves that state. Otherwise it waits as a read does (`reads.rs`).

use super::encoded::Encoded;
use super::leader_image::LeaderImage;
use super::leadership::Leadership;
use crate::quorum::error::QuorumError;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_image::Image;
use std::fmt;
use std::sync::Arc;

/// The records that the closure of a [`write`](Leadership::write) adds. They take effect together or not at all.
pub struct NewRecords {
    /// The records, or the first error of their encoding.
    encoded: Result<Encoded, EngineError>,
}

enum Decision<T> {
    Appended { answer: T, end: Offset },
    Unchanged { answer: Result<T, EngineError>, seen_end: Offset },
}

impl Leadership {
    /// Decides on the state of the cluster, appends records, and returns the answer when it is safe to give it
    /// to a client. Use it for each request that may change something. The calls are linearizable.
    ///
    /// It waits for [`room`](Leadership::room), and calls `decide` with the leader's [`image`](Leadership::image).
    /// What `decide` adds is [appended](Leadership::append) before any other record, so you need no lock. The call
    /// returns when all that `decide` has seen and added is committed. **That also holds if it adds nothing, fails, or
    /// its records are refused**: the call then waits as a [`read`](Leadership::read) does. Concurrent calls share commits.
    ///
    /// ```
    /// # use kraftlog::prelude::*;
    /// # use kraftlog::codecs::metadata::ProducerIdsRecord;
    /// /// Gives a broker 1,000 producer ids that nobody else gets, and returns the first one.
    /// async fn allocate_ids(leader: &Leadership, broker_id: i32) -> Result<i64, EngineError> {
    ///     let allocated = leader.write(|image, records| {
    ///         let broker = image.brokers().get(&broker_id);
    ///         let broker = broker.ok_or_else(|| EngineError::new(ErrorKind::Refused, "no such broker"))?;
    ///
    ///         let first = image.next_producer_id().unwrap_or(0);
    ///         let (broker_epoch, next_producer_id) = (broker.epoch, first + 1000);
    ///         records.push(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id, ..Default::default() });
    ///         Ok(first)
    ///     });
    ///     allocated.await
    /// }
    /// ```
    ///
    /// The image does not show the records that `decide` has added. All other writes wait while `decide` runs, so it
    /// must not wait for anything. Inside it, `image` and `append` of this leadership fail.
    ///
    /// `decide` and the check of its records run on the thread that polls this future, with the
    /// cost of an [`append`](Leadership::append). So do not poll it in the task of
    /// [`Member::run`](crate::quorum::Member::run) if it can have many records.
    ///
    /// # Errors
    /// With the kind [`OutcomeUnknown`](crate::ErrorKind::OutcomeUnknown), the records were appended, and the next leader
    /// may commit or remove them. **After each other error, nothing has changed.** It is the error of `decide`, or a
    /// refusal as in [`append`](Leadership::append). With `LeadershipEnded` or `Fenced`, ask the next leader.
    ///
    /// # Cancel safety
    /// If the future is dropped after `decide` has run, the outcome is unknown.
    #[doc(alias("compare-and-set", "transaction", "client_write"))]
    pub async fn write<T>(
        &self,
        decide: impl FnOnce(&Image, &mut NewRecords) -> Result<T, EngineError>,
    ) -> Result<T, EngineError> {
        match self.with_room(|leader_image| self.decide(leader_image, decide)).await? {
            Decision::Appended { answer, end } => match self.commit_of(end).committed().await {
                Ok(_) => Ok(answer),
                Err(cause) => Err(QuorumError::OutcomeUnknown { cause: Arc::new(cause) }.into()),
            },
            Decision::Unchanged { answer, seen_end } => {
                self.confirm(seen_end).await?;
                answer
            }
        }
    }

    fn decide<T>(
        &self,
        leader_image: &mut LeaderImage,
        decide: impl FnOnce(&Image, &mut NewRecords) -> Result<T, EngineError>,
    ) -> Decision<T> {
        let seen_end = leader_image.end();
        let unchanged = |answer| Decision::Unchanged { answer, seen_end };

        let mut records = NewRecords { encoded: Ok(Encoded::empty(leader_image.version())) };
        let (answer, records) = match (decide(leader_image.image(), &mut records), records.encoded) {
            (Err(error), _) | (_, Err(error)) => return unchanged(Err(error)),
            (Ok(answer), Ok(records)) if records.is_empty() => return unchanged(Ok(answer)),
            (Ok(answer), Ok(records)) => (answer, records),
        };

        match self.append_to(leader_image, records) {
            Ok(end) => Decision::Appended { answer, end },
            Err(refusal) => unchanged(Err(refusal)),
        }
    }
}

impl NewRecords {
    /// Adds a record, such as a [`TopicRecord`](kraftlog_codecs::metadata::TopicRecord). If it cannot be encoded, or
    /// does not fit the state, the whole [`write`](Leadership::write) is refused.
    pub fn push<'a>(&mut self, record: impl Into<MetadataRecord<'a>>) {
        if let Ok(encoded) = &mut self.encoded
            && let Err(error) = encoded.push(&record.into())
        {
            self.encoded = Err(error);
        }
    }
}

impl<'a, R: Into<MetadataRecord<'a>>> Extend<R> for NewRecords {
    fn extend<I: IntoIterator<Item = R>>(&mut self, records: I) {
        records.into_iter().for_each(|record| self.push(record));
    }
}

/// A record can have a secret.
impl fmt::Debug for NewRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewRecords").finish_non_exhaustive()
    }
}
