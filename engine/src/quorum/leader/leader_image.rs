//! The state of the cluster with all records that a leader has queued, and the append that keeps it so.
//!
//! A committed record that does not fit the state stops each node that replays it, for ever. So records are applied here first.
//! `controller_rules.rs` adds what only a Kafka controller demands.

use super::controller_rules;
use super::encoded::Encoded;
use super::owners::Owners;
use super::tenure::Tenure;
use crate::bootstrap::ReplayedState;
use crate::bootstrap::upgrade::metadata_version_upgrade;
use crate::log_state::backlog::Backlog;
use crate::log_state::log::Ends;
use crate::log_state::marks::Mark;
use crate::quorum::error::QuorumError;
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::Offset;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{MetadataRecord, NoOpRecord};
use kraftlog_image::internal::{Editor, Refused};
use kraftlog_image::{Image, Missing};

/// Judges a record with the state before it.
trait Rules: Fn(&Image, &Owners, &MetadataRecord<'_>) -> Result<(), String> {}

impl<F: Fn(&Image, &Owners, &MetadataRecord<'_>) -> Result<(), String>> Rules for F {}

/// No transaction is open between two calls.
pub(super) struct LeaderImage {
    editor: Editor,
    owners: Owners,
    /// The rules for the cluster id, which an image does not have.
    replayed: ReplayedState,
    /// The end of this leader's last change of the voters. The log knows a change only when it is written.
    pub(super) voters_end: Offset,
    backlog: Backlog,
}

/// What must be true of the log for a leader to have room.
#[derive(Clone, Copy)]
pub(super) struct Room {
    pub(super) committed: Offset,
    /// The followers can commit a record before the sync of the leader, which alone frees the queue.
    durable: Offset,
}

impl LeaderImage {
    pub(super) fn new(image: Image, replayed: ReplayedState) -> Result<LeaderImage, EngineError> {
        if let Some(incomplete) = image.incomplete() {
            let reason = format!("{incomplete}. This node cannot lead with that log");
            return Err(QuorumError::NotUnderstood { index: None, reason }.into());
        }
        Ok(LeaderImage {
            owners: Owners::of(&image),
            editor: Editor::new(image),
            replayed,
            voters_end: Offset::ZERO,
            backlog: Backlog::default(),
        })
    }

    pub(super) fn image(&self) -> &Image {
        self.editor.image()
    }

    pub(super) fn version(&self) -> MetadataVersion {
        self.replayed.metadata_version().expect("the activation has committed a metadata.version")
    }

    /// Queues the records, and returns their end. After an error, none of them takes effect, but the tenure may be over.
    /// The next leader then aborts a transaction that has begun.
    pub(super) fn append(&mut self, tenure: &Tenure, mut records: Encoded) -> Result<Offset, EngineError> {
        // Another append can change the version while the caller encodes.
        if records.version() != self.version() {
            records = Encoded::reencode(self.version(), records.values())?;
        }
        self.queue(tenure, &records, controller_rules::check)
    }

    pub(super) fn append_no_op(&mut self, tenure: &Tenure) -> Result<Offset, EngineError> {
        self.append(tenure, Encoded::new(self.version(), [NoOpRecord::default()])?)
    }

    /// As [`append`](LeaderImage::append), for a metadata.version that the rules of a Kafka controller refuse.
    pub(super) fn upgrade_metadata_version(
        &mut self,
        tenure: &Tenure,
        to: MetadataVersion,
        cluster_id: &str,
    ) -> Result<Offset, EngineError> {
        let values = metadata_version_upgrade(&self.replayed, to, Some(cluster_id))?;
        let records = Encoded::reencode(self.version(), values.iter().map(Vec::as_slice))?;
        self.queue(tenure, &records, |_: &Image, _: &Owners, _: &MetadataRecord<'_>| Ok(()))
    }

    fn queue(
        &mut self,
        tenure: &Tenure,
        records: &Encoded,
        rules: impl Rules,
    ) -> Result<Offset, EngineError> {
        let replayed = self.replayed_after(records)?;
        if self.commit_for_room(tenure) > tenure.log.high_watermark() {
            return Err(QuorumError::NoRoom { limit: tenure.log.options().uncommitted_records_max }.into());
        }

        let now_ms = tenure.log.now_ms();
        let packed = records.pack(tenure, now_ms).or_else(|error| {
            // The rules explain a record better than the log does.
            let mut copy = Editor::new(self.image().clone());
            self.apply(Some(&mut copy), records, &rules).and(Err(error))
        })?;
        let bytes = packed.bytes();
        let permit =
            tenure.log.take_permit_unless_full(bytes, || self.room(tenure).exists(tenure.log.ends()))?;

        // This is the last step that can refuse. The image changes here, so a later failure ends the tenure.
        self.apply(None, records, &rules)?;
        self.replayed = replayed;
        self.editor.provenance_mut().timestamp_ms = now_ms;

        let end = packed.queue(tenure, permit, self.end()).map_err(|error| tenure.end_after(error))?;
        self.advance_to(tenure, end);
        self.backlog.push(self.end(), bytes, tenure.log.options().queue_bytes_max / 2);
        Ok(self.end())
    }

    pub(super) fn room(&self, tenure: &Tenure) -> Room {
        let durable = self.backlog.end_for_room;
        Room { committed: self.commit_for_room(tenure).max(durable), durable }
    }

    /// The lowest high watermark with which the leader is below its limit of records that are not committed.
    fn commit_for_room(&self, tenure: &Tenure) -> Offset {
        Offset(self.end().0.saturating_sub_unsigned(tenure.log.options().uncommitted_records_max - 1))
    }

    pub(super) fn advance_to(&mut self, tenure: &Tenure, end: Offset) {
        let provenance = self.editor.provenance_mut();
        (provenance.end_offset, provenance.epoch) = (end.0, tenure.epoch.0);
    }

    pub(super) fn end(&self) -> Offset {
        Offset(self.image().provenance().end_offset)
    }

    /// With a `copy` of the editor, this is a dry run: the index returns to the claims of the real image.
    fn apply(
        &mut self,
        copy: Option<&mut Editor>,
        records: &Encoded,
        rules: impl Rules,
    ) -> Result<(), EngineError> {
        debug_assert!(self.owners.is_settled(), "the last append has left claims that may not hold");
        let applied = copy.unwrap_or(&mut self.editor).apply(records.values(), |image, record| {
            rules(image, &self.owners, record).map(|()| self.owners.note(image, record))
        });

        self.owners.settle(self.editor.image());
        applied.map_err(|(index, refused)| explain(index, refused))
    }

    fn replayed_after(&self, records: &Encoded) -> Result<ReplayedState, EngineError> {
        let refused = |error| EngineError::new(ErrorKind::Refused, error);
        let mut replayed = self.replayed.clone();

        for (index, value) in records.values().enumerate() {
            let Some(mark) = Mark::of_value(value) else { continue };

            // With a transaction of the caller, the records of another task could be acknowledged, and then
            // aborted with it.
            if mark.is_of_transaction() {
                return Err(QuorumError::TransactionMarker { index }.into());
            }
            replayed.apply_record(self.end(), &MetadataRecord::decode(value)?.record).map_err(refused)?;
        }
        replayed.check(self.end()).map_err(refused)?;
        Ok(replayed)
    }
}

impl Room {
    pub(super) fn exists(self, ends: Ends) -> bool {
        ends.high_watermark >= self.committed && ends.durable_end >= self.durable
    }
}

fn explain(index: usize, refused: Refused) -> EngineError {
    let error = match refused {
        Refused::ByRules(reason) => QuorumError::NotReplayable { index, reason },
        Refused::Conflict(cause) => QuorumError::Conflict { index, cause },
        Refused::Incomplete(missing) => {
            QuorumError::NotUnderstood { index: Some(index), reason: explain_unknown(missing) }
        }
    };
    error.into()
}

/// The text of `missing` is about a record in a log, which its reader cannot change any more.
fn explain_unknown(missing: Missing) -> String {
    let unknown = match missing {
        Missing::Tag { api_key, tag } => format!("tagged field {tag} of record type {api_key}"),
        Missing::Record { api_key, version } => format!("version {version} of record type {api_key}"),
        other => return format!("the record {other}"),
    };
    format!(
        "it does not know {unknown}, so nothing was appended; leave that out, and keep data of your own in a \
         config. If a newer Kafka defines it, use a newer build"
    )
}
