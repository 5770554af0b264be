//! What damage means: an interrupted write, which open truncates, or corruption, which it refuses.
//!
//! This is the only judge: `inspect` asks it for the tools.
//!
//! A log writes one group of batches at a time, and syncs it before the next one. So a power failure can
//! damage only the last group. It leaves a batch that lacks its end, or, because a disk writes sectors in
//! any order, a group with a sector of zeros in it. It leaves no bytes but those of the group and zeros.
//! Anything else can be damage to acknowledged batches, and open changes nothing.
//!
//! A record can contain batches. So a valid batch proves damage only if it cannot be a part of the torn write.
//!
//! `read/bad_batch.rs`, `read/foreign_bytes.rs`, and `read/after_bad_batch.rs` read the file.

use crate::files::steps::SECTOR_BYTES;
use crate::log_state::epochs::epoch_at;
use crate::log_state::state::{GROUP_BYTES_MAX_UNKNOWN, LastBatch, State};
use crate::recover::read::after_bad_batch;
use crate::recover::read::after_bad_batch::{AfterBadBatch, DataEnd, ValidBatches};
use crate::recover::read::bad_batch::{LastWrite, Written, how_written};
use crate::recover::read::foreign_bytes;
use crate::recover::read::found_dir::FoundSegment;
use crate::recover::read::scan::{Fault, Gathered};
use crate::values::config::Role;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::open_error::{OpenError, ValidAfter};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::path::Path;

/// The place of a fault, and what is known about the log there.
pub(crate) struct Damage<'a> {
    pub(crate) fault: Fault,
    pub(crate) disk: &'a dyn Disk,
    pub(crate) part_dir: &'a Path,
    pub(crate) role: Role,
    /// The segment, its open file, and the segments after it.
    pub(crate) path: &'a Path,
    pub(crate) file: &'a dyn File,
    pub(crate) file_len: u64,
    pub(crate) later: &'a [FoundSegment],
    /// Where the bad batch begins.
    pub(crate) position: u64,
    /// The log before the bad batch.
    pub(crate) gathered: &'a Gathered,
    /// The state file, unless Kafka has used the directory since it was written.
    pub(crate) state: Option<&'a State>,
    /// The entries of `leader-epoch-checkpoint`.
    pub(crate) epochs: &'a [EpochEntry],
}

/// Whether the log may end before the bad batch.
enum Verdict {
    TornWrite,
    Corrupt(Option<ValidAfter>),
}

impl Damage<'_> {
    /// Where the data after the fault ends, if it may be truncated.
    ///
    /// # Errors
    /// Describes the damage, if it may affect acknowledged batches.
    pub(crate) async fn judge(&self) -> Result<DataEnd, OpenError> {
        let data_end = after_bad_batch::data_end(self.file, self.position, self.file_len).await?;
        if self.role == Role::Observer {
            return Ok(data_end);
        }
        match self.verdict(data_end).await? {
            Verdict::TornWrite => Ok(data_end),
            Verdict::Corrupt(valid_after) => Err(self.refusal(valid_after)),
        }
    }

    async fn verdict(&self, data_end: DataEnd) -> Result<Verdict, IoError> {
        let expected = self.gathered.end;
        // The state file that announced the write of this batch, if it does not know it as durable.
        let announcing = self.state.filter(|state| expected >= state.durable_end);

        let written = match self.fault {
            Fault::BadBatch { .. } => {
                how_written(self.file, self.position, expected, data_end, self.last_write(announcing)).await?
            }
            Fault::Misplaced { base } if self.has_lost_base_offset(base).await? => Written::WithoutSector,
            // A lost sector that changes the epoch also changes the length or the magic byte of the batch,
            // which lie on both sides of the epoch.
            Fault::Misplaced { .. } | Fault::EpochGoesDown { .. } | Fault::WrongEpoch { .. } => {
                return Ok(Verdict::Corrupt(None));
            }
        };
        if let Some(corrupt) = self.check_later_segments().await? {
            return Ok(corrupt);
        }

        let bytes = data_end.last_byte - self.position;
        let may_be_torn = written != Written::Completely
            && self.state.is_none_or(|state| bytes <= state.group_bytes_max)
            && !foreign_bytes::are_at(self.file, self.position, expected, data_end).await?;
        if may_be_torn && written == Written::WithoutSector && announcing.is_some() {
            return Ok(Verdict::TornWrite);
        }

        let skipped = match written {
            Written::ShorterThan(size) if may_be_torn => size,
            _ => 1,
        };
        let (next, epoch) = (self.position + skipped, self.gathered.last_epoch);
        // After a kill, megabytes of reserved zeros follow.
        let after = if next < data_end.last_byte {
            after_bad_batch::find_valid_batches(self.file, self.file_len, next, expected, epoch).await?
        } else {
            AfterBadBatch::Nothing
        };
        Ok(match after {
            AfterBadBatch::Nothing if may_be_torn => Verdict::TornWrite,
            AfterBadBatch::Nothing | AfterBadBatch::Unknown => Verdict::Corrupt(None),
            AfterBadBatch::Valid(valid) => Verdict::Corrupt(Some(valid_after(valid, valid.position))),
        })
    }

    fn last_write(&self, announcing: Option<&State>) -> LastWrite {
        LastWrite {
            bytes_max: self.state.map_or(0, |state| state.group_bytes_max).max(GROUP_BYTES_MAX_UNKNOWN),
            may_have_zero_sectors: announcing.is_none_or(|state| state.may_have_zero_sectors),
        }
    }

    /// A segment is complete when the next one is created. So a later segment can prove that the bad batch is
    /// no torn write. `None` if none does.
    async fn check_later_segments(&self) -> Result<Option<Verdict>, IoError> {
        let (expected, epoch) = (self.gathered.end, self.gathered.last_epoch);
        let mut with_data = self.later.iter().filter(|later| later.len > 0);
        if let Some(later) = with_data.next() {
            let file = self.disk.open(&later.path, OpenHow::Read).await?;
            match after_bad_batch::find_valid_batches(&*file, later.len, 0, expected, epoch).await? {
                // A crash of Kafka can tear the writes on both sides of one roll.
                AfterBadBatch::Nothing if with_data.next().is_none() => {}
                AfterBadBatch::Nothing | AfterBadBatch::Unknown => return Ok(Some(Verdict::Corrupt(None))),
                AfterBadBatch::Valid(valid) => {
                    return Ok(Some(Verdict::Corrupt(Some(valid_after(valid, 0)))));
                }
            }
        }

        // An empty later segment is such a proof only if this log has created it. Kafka creates a segment
        // before it has synced the previous one.
        let is_ours = self.state.is_some();
        let lost = self.later.iter().any(|later| later.base > expected);
        Ok((is_ours && lost).then_some(Verdict::Corrupt(None)))
    }

    /// True if the first bytes of the base offset, which no CRC covers, were in a sector that was not
    /// written.
    async fn has_lost_base_offset(&self, found: Offset) -> Result<bool, IoError> {
        let bytes_lost = SECTOR_BYTES - self.position % SECTOR_BYTES;
        let bits_kept = 8 * 8_u64.saturating_sub(bytes_lost);
        let kept = self.gathered.end.0 & ((1 << bits_kept) - 1);
        Ok(found.0 == kept && after_bad_batch::sector_is_zero_from(self.file, self.position).await?)
    }

    pub(crate) fn refusal(&self, valid_after: Option<ValidAfter>) -> OpenError {
        let (path, position, expected) = (self.path.to_path_buf(), self.position, self.gathered.end);
        match self.fault {
            Fault::BadBatch { cause, crcs } => OpenError::CorruptBatch {
                path,
                position,
                offset: expected,
                cause,
                stored_crc: crcs.map(|crcs| crcs.stored),
                computed_crc: crcs.map(|crcs| crcs.computed),
                valid_after,
            },
            Fault::Misplaced { base } => OpenError::MisplacedBatch { path, position, expected, found: base },
            Fault::WrongEpoch { epoch, expected: recorded } => {
                OpenError::WrongEpoch { path, position, offset: expected, found: epoch, expected: recorded }
            }
            Fault::EpochGoesDown { epoch } => self.wrong_epoch(epoch).unwrap_or(OpenError::EpochGoesDown {
                path,
                position,
                offset: expected,
                found: epoch,
                last: self.gathered.last_epoch,
            }),
        }
    }

    /// The epoch goes down between two batches. Names the batch whose epoch is wrong, if
    /// `leader-epoch-checkpoint` shows which one it is.
    fn wrong_epoch(&self, found: Epoch) -> Option<OpenError> {
        let before: LastBatch = self.gathered.last?;
        let offset = self.gathered.end;
        let (epoch_before, epoch) = (epoch_at(self.epochs, before.base)?, epoch_at(self.epochs, offset)?);
        if epoch_before < before.epoch && epoch == found {
            return Some(OpenError::WrongEpoch {
                path: self.part_dir.join(names::segment_name(before.segment.0)),
                position: before.position,
                offset: before.base,
                found: before.epoch,
                expected: epoch_before,
            });
        }
        (epoch_before == before.epoch && epoch != found).then(|| OpenError::WrongEpoch {
            path: self.path.to_path_buf(),
            position: self.position,
            offset,
            found,
            expected: epoch,
        })
    }
}

fn valid_after(valid: ValidBatches, position: u64) -> ValidAfter {
    let ValidBatches { base, last, batches, .. } = valid;
    ValidAfter { position, first: base, last, batches }
}

impl Fault {
    /// What is wrong, for the report of a truncation.
    pub(crate) fn describe(&self) -> String {
        match self {
            Fault::BadBatch { cause, .. } => cause.to_string(),
            Fault::Misplaced { base } => format!("the batch has base offset {base}"),
            Fault::EpochGoesDown { epoch } => format!("the batch has the lower leader epoch {epoch}"),
            Fault::WrongEpoch { epoch, expected } => {
                format!("the batch has leader epoch {epoch}, but {expected} was recorded")
            }
        }
    }
}
