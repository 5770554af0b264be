//! What a restored log says about its fit, for the steps after the restore.

use super::error::RestoreError;
use super::fit::{FittedTopic, NewDirectoryId, OpenTopics};
use super::json_file;
use crate::offline::fit_file::FIT;
use crate::offline::{Place, Target};
use crate::plan_id::PlanId;
use kraftlog_io::Disk;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::Path;

/// The file `kraftlog.fit` beside a restored log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct FitSummary {
    // The settings script looks for these two fields at the start of the file.
    pub(super) version: u32,
    /// The epoch of the restore.
    pub epoch: i32,
    /// True if the restored quorum is static.
    pub is_static: bool,
    /// A hash of the options of the restore. With the hashes of the surveys, it shows whether a restore repeats an earlier one.
    pub(super) options_hash: u64,
    /// The ids of the topics whose removal was in the copy. The snapshot of the fit hides these records.
    pub(super) removed_topics: Vec<String>,
    /// The brokers that must join.
    pub brokers: Vec<FittedBroker>,
    /// Those that were declared lost.
    pub lost_brokers: Vec<i32>,
    /// The topics, by name.
    pub topics: Vec<FittedTopic>,
    /// The id of the plan of the restore. `None` for release 0.1.1.
    #[serde(default)]
    pub plan: Option<PlanId>,
    /// True if the log registers [`GUARD_BROKER`](super::GUARD_BROKER).
    #[serde(default)]
    pub has_guard: bool,
    /// See [`FitReport::open_topics`](super::FitReport::open_topics).
    #[serde(default)]
    pub open_topics: Option<OpenTopics>,
    /// The ids that joins can give, also those of earlier restores that no broker has joined.
    #[serde(default)]
    pub(super) new_directory_ids: Vec<NewDirectoryId>,
    /// Each usable log that the restore knew. `None` before release 0.1.3.
    #[serde(default)]
    pub(super) log_ends: Option<BTreeSet<LogEnd>>,
    /// A hash for each copy that it could not use, without the node's own log.
    #[serde(default)]
    pub(super) unusable_copy_hashes: BTreeSet<u64>,
    /// Of the copies of this restore, and of the earlier restores on this node.
    #[serde(default)]
    pub(super) newest_copy: Option<NewestCopy>,
}

/// The epoch of the last record of a log, and its end offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LogEnd {
    pub(super) epoch: i32,
    pub(super) end_offset: i64,
    /// False if the restore had only a report of it.
    pub(super) is_read: bool,
}

/// The copy with the latest change of the cluster, and the end of that change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct NewestCopy {
    pub(super) name: String,
    pub(super) epoch: i32,
    pub(super) end_offset: i64,
}

/// A broker with a survey.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FittedBroker {
    /// Its node id.
    pub id: i32,
    /// True if it is a controller, too.
    pub is_controller: bool,
    /// Where clients reach it, if its configuration says that.
    pub address: Option<String>,
    /// A hash of its survey.
    pub(super) survey_hash: u64,
}

impl FitSummary {
    /// Reads it from a log directory or its `__cluster_metadata-0`. `None` if the last restore there had no surveys.
    ///
    /// # Errors
    /// Those of the disk; [`RestoreError::BadFitFile`].
    pub async fn read(disk: &dyn Disk, dir: &Path) -> Result<Option<FitSummary>, RestoreError> {
        if disk.stat(dir).await?.is_none() {
            return Ok(None);
        }
        let check = |summary: &FitSummary| {
            let mut addresses = summary.brokers.iter().flat_map(|broker| &broker.address);
            addresses
                .find(|text| text.contains(char::is_control))
                .map_or(Ok(()), |text| Err(format!("it has the address {text}")))
        };
        json_file::read(disk, &Place::of(disk, &Target::dir(dir)).await?.part_dir.join(FIT), check).await
    }
}
