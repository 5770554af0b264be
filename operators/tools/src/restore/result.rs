//! Judges the log that a restore would leave: the records before the first write, and the bytes before they replace anything.

use super::copy::LogCopy;
use super::error::RestoreError;
use crate::offline::chain::Stop;
use crate::offline::content::RecordFault;
use crate::offline::judge::node;
use crate::offline::load::Load;
use crate::offline::replay::{self, Refused};
use crate::offline::request::Job;
use crate::offline::{Finding, Place, Verdict, VerifyOptions};
use kraftlog_image::Image;
use kraftlog_io::Disk;
use std::path::Path;

/// What the replay of a copy has shown.
#[derive(Default)]
pub(super) struct Replayed {
    /// False if not all records were replayed.
    pub(super) is_complete: bool,
    /// Why not, if the records are the reason.
    pub(super) doubt: Option<Finding>,
}

impl Replayed {
    pub(super) const COMPLETE: Replayed = Replayed { is_complete: true, doubt: None };
}

/// Refuses a copy on which a Kafka controller would stop. The records that a restore appends fit every state that has metadata.
/// The image is that of the last record.
pub(super) async fn replay(
    disk: &dyn Disk,
    copy: &LogCopy,
) -> Result<(Replayed, Option<Image>), RestoreError> {
    let refused = match replay::replay(Load::plain(disk), &copy.chain).await {
        Ok(content) => match Refused::before_transaction(&copy.chain, &content) {
            Some(refused) => refused,
            None => {
                let image = content.image().clone();
                return Ok((
                    Replayed {
                        is_complete: image.incomplete().is_none() && !content.is_before_metadata_version(),
                        doubt: None,
                    },
                    Some(image),
                ));
            }
        },
        Err(Stop::Visitor(refused)) => refused,
        Err(stop) => return Err(stop.into_io(&copy.chain).into()),
    };
    // The report of the copy names the record, and the release that wrote it can replay it.
    if refused.fault.is_not_understood() {
        return Ok((Replayed::default(), None));
    }
    if refused.fault.is_accepted_by_kafka() || refused.fault == RecordFault::NoMetadataVersion {
        return Ok((Replayed { is_complete: false, doubt: Some(refused.finding()) }, None));
    }
    Err(RestoreError::NotReplayable { dir: copy.path.clone(), finding: Box::new(refused.finding()) })
}

/// Reads every byte of the new log.
pub(super) async fn check_written(disk: &dyn Disk, part_dir: &Path) -> Result<(), RestoreError> {
    let job = Job {
        disk,
        place: &Place::of_folder(part_dir),
        options: VerifyOptions::default(),
        progress: &|_| {},
    };
    let report = node::check(job).await?;
    let damage = report.doubts().find(|finding| finding.verdict == Verdict::Corrupt);
    damage.map_or(Ok(()), |finding| Err(RestoreError::ResultDamaged(Box::new(finding.clone()))))
}
