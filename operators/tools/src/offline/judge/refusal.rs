//! The refusals of recovery as findings.

use super::identity::other_cluster;
use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::{Kind, Remedy};
use kraftlog_codecs::names;
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::quorum::{QuorumStateError, QuorumStateFault};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::SnapshotId;
use kraftlog_core::bare_log::{OpenError, ValidAfter};
use kraftlog_core::internal::{STATE_FILE, VANISHED_OF_NODE, VANISHED_OF_STORE, with_causes};
use kraftlog_core::snapshot::SnapshotRefusal;
use kraftlog_io::IoError;
use std::path::Path;

/// `None` for the epoch checkpoint, which is judged when the log has been read.
#[deny(clippy::wildcard_enum_match_arm, reason = "each new error of the engine needs a decision")]
pub(super) fn finding(part_dir: &Path, error: OpenError) -> Result<Option<Finding>, IoError> {
    Ok(Some(match error {
        OpenError::Io(error) => return Err(error),
        OpenError::EpochCacheInvalid { .. } => return Ok(None),
        OpenError::CorruptBatch { path, position, offset, cause, stored_crc, computed_crc, valid_after } => {
            let (expected, found) = match stored_crc.zip(computed_crc) {
                Some((stored, computed)) => {
                    (format!("a batch with its stored CRC {stored:08x}"), format!("CRC {computed:08x}"))
                }
                None => ("a valid batch".to_owned(), cause.to_string()),
            };
            let after = match valid_after {
                Some(ValidAfter { first, last, batches, .. }) => {
                    format!("{batches} valid batches follow (offsets {first}-{last})")
                }
                None => "an interrupted write does not look like this, so it may be committed".to_owned(),
            };
            Finding::new(Kind::CorruptBatch, path, expected, format!("{found}; {after}")).at(position, offset)
        }
        OpenError::MisplacedBatch { path, position, expected, found } => Finding::new(
            Kind::MisplacedBatch,
            path,
            format!("base offset {expected}"),
            format!("base offset {found}"),
        )
        .at(position, expected),
        OpenError::EpochGoesDown { path, position, offset, found, last } => {
            let expected = format!("at least leader epoch {last}, as in the batch before");
            Finding::new(Kind::WrongEpoch, path, expected, format!("epoch {found}")).at(position, offset)
        }
        OpenError::WrongEpoch { path, position, offset, found, expected } => {
            let expected = format!("the recorded leader epoch {expected}");
            Finding::new(Kind::WrongEpoch, path, expected, format!("epoch {found}")).at(position, offset)
        }
        OpenError::OtherBatch { offset, epoch, crc } => {
            let expected = format!("a batch of epoch {epoch} with CRC {crc:08x} in the log");
            Finding::new(Kind::OtherBatch, part_dir.join(STATE_FILE), expected, "another batch").at(0, offset)
        }
        OpenError::Snapshot(SnapshotRefusal::MissingSnapshot { log_start, log_end, newest, deleted }) => {
            let expected =
                format!("a snapshot that ends between the log start {log_start} and the log end {log_end}");
            Finding::new(Kind::MissingSnapshot, part_dir, expected, other_snapshots(newest, deleted))
        }
        OpenError::Snapshot(SnapshotRefusal::MissingStart { log_start, first_base }) => {
            let path = part_dir.join(names::segment_name(first_base.0));
            let expected = format!("an earlier segment with the log start {log_start}");
            Finding::new(
                Kind::SegmentGap,
                path,
                expected,
                format!("a log that begins at offset {first_base}"),
            )
        }
        OpenError::RestoreInterrupted { path } => {
            Finding::new(Kind::Interrupted, path, "no such file", "a `kraftlog restore` that has not ended")
        }
        OpenError::QuorumStateInvalid { path, cause } => {
            let finding =
                Finding::new(Kind::QuorumStateInvalid, path, "the epoch and the vote of this node", &cause);
            // An editor has changed the form, and the vote is still there.
            let is_edited = matches!(
                cause,
                QuorumStateError::Invalid {
                    what: QuorumStateFault::SeveralLines | QuorumStateFault::Encoding(_)
                }
            );
            if is_edited {
                Finding { remedy: Remedy::Operator(cause.next_step()), ..finding }
            } else {
                finding
            }
        }
        OpenError::UnsupportedQuorumStateVersion { path, version } => Finding::new(
            Kind::UnsupportedQuorumStateVersion,
            path,
            "version 0 or 1",
            format!("version {version}"),
        ),
        OpenError::StateRecordLost { path, exists, .. } => {
            let found = if exists { "a damaged or older one" } else { "no file" };
            Finding::new(Kind::OwnStateLost, path, "the newest state record", found)
        }
        OpenError::VoterSetMismatch { path, recorded, configured } => {
            let (added, removed) = (&configured - &recorded, &recorded - &configured);
            let found = format!("the stored voters {recorded:?}; added {added:?}, removed {removed:?}");
            Finding::new(Kind::VoterSetMismatch, path, format!("the configured voters {configured:?}"), found)
        }
        OpenError::ClusterIdMismatch { path, expected, found } => other_cluster(&path, &expected, &found),
        OpenError::PartitionMetadataInvalid { path, cause } => Finding::new(
            Kind::PartitionMetadataInvalid,
            path,
            "a version and a topic id",
            with_causes(&cause),
        )
        .fixed_by(partition_metadata()),
        OpenError::OtherTopic { path, found } => Finding::new(
            Kind::OtherTopic,
            path,
            format!("topic id {}", Uuid::METADATA_TOPIC),
            format!("topic id {found}"),
        ),
        OpenError::LogVanished { path, marker, is_of_node, .. } => {
            let expected = format!("a log, as {} says", marker.display());
            let remedy = Remedy::Operator(if is_of_node { VANISHED_OF_NODE } else { VANISHED_OF_STORE });
            Finding { remedy, ..Finding::new(Kind::LostRecords, path, expected, "no segment") }
        }
        OpenError::Config { .. }
        | OpenError::Lock(_)
        | OpenError::OfTheLog { .. }
        | OpenError::Backend(_)
        | OpenError::Snapshot(_)
        | OpenError::Control(_)
        | OpenError::LaneGone
        | OpenError::AlreadyOpen { .. }
        | OpenError::LockLost { .. }
        | OpenError::SegmentsDoNotMeet { .. }
        | OpenError::LostRecords { .. }
        | OpenError::UnsupportedMetadataVersion { .. }
        | OpenError::UnknownRecordType { .. }
        | OpenError::MigrationUnfinished { .. }
        | OpenError::NoSpace { .. }
        | OpenError::NodeIdMismatch { .. }
        | OpenError::WrongKind { .. }
        | OpenError::DamagedStore { .. }
        | OpenError::FolderLost { .. } => {
            unreachable!("none of the rules that verify calls returns this: {error}")
        }
        _ => unreachable!("the engine of this release has no such error: {error}"),
    }))
}

pub(super) fn partition_metadata() -> Fix {
    Fix::Write(PartitionMetadata::CLUSTER_METADATA.format().into())
}

/// What a directory has instead of the snapshot that its log needs.
fn other_snapshots(newest: Option<SnapshotId>, deleted: Option<SnapshotId>) -> String {
    let mut found = newest.map_or("none".to_owned(), |id| format!("none; the newest usable one is {id}"));
    if let Some(id) = deleted {
        found += &format!("; {id}.checkpoint.deleted would fit without its last suffix");
    }
    found
}
