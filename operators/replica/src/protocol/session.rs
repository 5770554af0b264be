//! Follows one leader on one connection.

use super::history::{self, TopicSearch};
use super::search::EMPTY_LOG;
use super::steps::{Action, CopyState, Event, Operation};
use crate::error::{ControllerFault, Evidence, ObserveError};
use crate::wire::{Address, FETCH_BYTES, Quorum, Request, Response, Sender};
use kraftlog_core::codecs::batch::BatchHeader;
use kraftlog_core::snapshot::SnapshotBytes;
use kraftlog_core::{Epoch, EpochEnd, FetchAnswer, Leader, Offset, SnapshotId};

pub(crate) struct Session {
    address: Address,
    quorum: Quorum,
    waits_for: WaitsFor,
    /// The leader has a batch of the copy, or the copy has accepted an answer of it.
    has_common_batch: bool,
    /// From the last answer, if that had one.
    high_watermark: Offset,
    has_stored: bool,
    wants_snapshot: bool,
    topic_search: TopicSearch,
}

#[derive(Clone)]
enum WaitsFor {
    Start,
    OwnBatch,
    SameBatch(BatchHeader),
    Records,
    SnapshotId,
    /// A part of a snapshot that is only searched, not stored.
    CommonTopic {
        id: SnapshotId,
        position: u64,
    },
    /// The answer is applied when the copy is saved.
    Saved(FetchAnswer),
    Part,
    /// The answer was useless if the log is still at `must_leave` afterwards.
    Storage {
        must_leave: Option<EpochEnd>,
    },
}

impl Session {
    pub(super) fn new(address: Address, quorum: Quorum) -> Session {
        Session {
            address,
            quorum,
            waits_for: WaitsFor::Start,
            has_common_batch: false,
            high_watermark: FetchAnswer::NO_HIGH_WATERMARK,
            has_stored: false,
            wants_snapshot: false,
            topic_search: TopicSearch::default(),
        }
    }

    pub(crate) fn leader(&self) -> (Leader, &Address) {
        (self.quorum.leader, &self.address)
    }

    /// The highest offset that this leader has called committed, or -1.
    pub(crate) fn high_watermark(&self) -> Offset {
        self.high_watermark.max(self.quorum.high_watermark)
    }

    /// True if the last event said that the copy has accepted an answer.
    pub(crate) fn has_stored(&self) -> bool {
        self.has_stored
    }

    /// True if the copy has everything that was committed at the last answer.
    pub(crate) fn is_caught_up(&self, copy: &CopyState) -> bool {
        self.high_watermark >= Offset::ZERO && copy.committed >= self.high_watermark()
    }

    /// True if no snapshot is wanted or on its way.
    pub(crate) fn is_idle(&self) -> bool {
        matches!(self.waits_for, WaitsFor::Records) && !self.wants_snapshot
    }

    /// The copy cannot write snapshots: fetches that of the leader, if it is newer than its own.
    pub(crate) fn want_snapshot(&mut self) {
        self.wants_snapshot = true;
    }

    pub(super) fn next(&mut self, event: Event, copy: &CopyState) -> Result<Action, ObserveError> {
        self.has_stored = false;
        let (waits_for, action) = match (self.waits_for.clone(), event) {
            (WaitsFor::Start, _) => {
                let kept = history::kept_end(copy, self.quorum.leader);
                if kept > copy.start {
                    (WaitsFor::OwnBatch, Action::Copy(Operation::Read(kept - 1)))
                } else {
                    self.fetch_next(copy)
                }
            }
            (WaitsFor::OwnBatch, Event::Batch(own)) => {
                let position =
                    EpochEnd { epoch: Epoch(own.leader_epoch), end_offset: Offset(own.last_offset()) };
                (WaitsFor::SameBatch(own), self.look_at(position, copy))
            }
            (_, Event::Answered(Response::Fetched(leader, answer))) if leader == Some(self.quorum.leader) => {
                let leader = self.quorum.leader;
                self.fetched(answer, copy)
                    .map_err(|evidence| ObserveError::OtherHistory { leader, evidence })?
            }
            (WaitsFor::CommonTopic { id, position }, Event::Answered(Response::SnapshotPart(part))) => {
                if (part.id, part.position) != (id, position) || part.bytes.is_empty() {
                    return Err(self.invalid("it is not the requested part of the snapshot"));
                }
                self.search_topics(&part, copy)?
            }
            (WaitsFor::Saved(answer), Event::Done) => self.apply(answer, copy),
            (WaitsFor::Storage { must_leave }, Event::Done) if must_leave == Some(copy.position) => {
                return Err(self.invalid("it neither continues nor truncates the log"));
            }
            (WaitsFor::Storage { .. }, Event::Done) => {
                (self.has_stored, self.has_common_batch) = (true, true);
                self.fetch_next(copy)
            }
            (WaitsFor::Storage { .. }, Event::NeedsPart { id, position }) => {
                self.has_stored = position > 0;
                (WaitsFor::Part, self.fetch_part(id, position, copy))
            }
            (WaitsFor::Part, Event::Answered(Response::SnapshotPart(part))) => {
                (WaitsFor::Storage { must_leave: None }, Action::Copy(Operation::Write(part)))
            }
            (_, event) => return Err(event.into_error(&self.address, Some(&copy.cluster_id))),
        };
        self.waits_for = waits_for;
        Ok(action)
    }

    fn fetched(&mut self, answer: FetchAnswer, copy: &CopyState) -> Result<(WaitsFor, Action), Evidence> {
        match (&self.waits_for, &answer) {
            (WaitsFor::Records, _) => {
                history::check(copy, &self.quorum, self.has_common_batch, &answer)?;
                let is_safe =
                    self.has_common_batch || history::kept_end(copy, self.quorum.leader) == Offset::ZERO;
                return Ok(match answer {
                    _ if is_safe => self.apply(answer, copy),
                    FetchAnswer::Snapshot(id) if !copy.image.topics().is_empty() => {
                        (WaitsFor::CommonTopic { id, position: 0 }, self.fetch_part(id, 0, copy))
                    }
                    _ => (WaitsFor::Saved(answer), Action::Save),
                });
            }
            (WaitsFor::SnapshotId, FetchAnswer::Snapshot(id)) if Some(*id) > copy.snapshot => {
                return Ok(self.apply(answer, copy));
            }
            (WaitsFor::SameBatch(own), _) => self.has_common_batch = history::has_batch(own, &answer)?,
            _ => {}
        }
        Ok(self.fetch_next(copy))
    }

    fn search_topics(
        &mut self,
        part: &SnapshotBytes,
        copy: &CopyState,
    ) -> Result<(WaitsFor, Action), ObserveError> {
        let (id, position) = (part.id, part.position + part.bytes.len() as u64);
        if self.topic_search.finds(copy, &part.bytes) {
            Ok((WaitsFor::Saved(FetchAnswer::Snapshot(id)), Action::Save))
        } else if position < part.len {
            Ok((WaitsFor::CommonTopic { id, position }, self.fetch_part(id, position, copy)))
        } else {
            Err(ObserveError::OtherHistory { leader: self.quorum.leader, evidence: Evidence::OtherTopics })
        }
    }

    fn apply(&mut self, mut answer: FetchAnswer, copy: &CopyState) -> (WaitsFor, Action) {
        // The quorum continues during a transfer, so only a later answer can show that the copy has caught up.
        self.high_watermark = FetchAnswer::NO_HIGH_WATERMARK;
        let asked = copy.position;
        let mut must_leave = Some(asked);
        if let FetchAnswer::Records { bytes, high_watermark } = &mut answer {
            if bytes.is_empty() {
                must_leave = None;
                // A leader cannot have committed records that it does not have.
                if *high_watermark > asked.end_offset {
                    *high_watermark = FetchAnswer::NO_HIGH_WATERMARK;
                }
            }
            self.high_watermark = *high_watermark;
        }
        (
            WaitsFor::Storage { must_leave },
            Action::Copy(Operation::Apply { leader: self.quorum.leader, asked, answer }),
        )
    }

    fn fetch_next(&mut self, copy: &CopyState) -> (WaitsFor, Action) {
        if std::mem::take(&mut self.wants_snapshot) {
            // A leader offers its newest snapshot to an empty log.
            return (WaitsFor::SnapshotId, self.look_at(EMPTY_LOG, copy));
        }
        (WaitsFor::Records, self.fetch(self.sender(copy), copy.position, FETCH_BYTES))
    }

    /// A Fetch of one batch. It names no replica, or the leader would believe that the copy has become shorter.
    fn look_at(&self, position: EpochEnd, copy: &CopyState) -> Action {
        self.fetch(Sender { replica: None, ..self.sender(copy) }, position, 1)
    }

    fn fetch(&self, sender: Sender, position: EpochEnd, bytes_max: i32) -> Action {
        Action::Ask(
            self.address.clone(),
            Request::Fetch { sender, position, high_watermark: self.high_watermark, bytes_max },
        )
    }

    fn fetch_part(&self, id: SnapshotId, position: u64, copy: &CopyState) -> Action {
        Action::Ask(self.address.clone(), Request::FetchSnapshot { sender: self.sender(copy), id, position })
    }

    fn invalid(&self, reason: &str) -> ObserveError {
        ObserveError::Controller { address: self.address.clone(), fault: ControllerFault::invalid(reason) }
    }

    fn sender(&self, copy: &CopyState) -> Sender {
        Sender {
            cluster_id: Some(copy.cluster_id.clone()),
            replica: Some(copy.replica),
            epoch: self.quorum.leader.epoch,
        }
    }
}
