//! The ids that joins give to log directories. `guard.rs` says why.

use super::tasks::BrokerTask;
use crate::offline::survey::text_form;
use crate::plan_id::PlanId;
use kraftlog_codecs::uuid::Uuid;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// A new id differs from the old one only here, so an older copy of the metadata still shows which disk it is.
const RENEWED_BYTES: Range<usize> = 2..6;

/// The id that a join gives to a log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NewDirectoryId {
    pub(crate) broker: i32,
    /// The place of the directory in the survey.
    pub(crate) directory: usize,
    #[serde(with = "text_form")]
    pub(crate) old: Uuid,
    #[serde(with = "text_form")]
    pub(crate) new: Uuid,
}

/// What a restore that makes the joins itself tells the fit.
#[derive(Debug, Clone)]
pub(crate) struct GuardRequest {
    /// This node joins together with the restore.
    pub(crate) restored_node: i32,
    /// The ids of an earlier fit. A broker must not come in with its files.
    pub(crate) earlier_ids: Vec<NewDirectoryId>,
}

/// True if one id is the other, or if joins have made it of the other.
pub(super) fn is_same_directory(mut one: Uuid, other: Uuid) -> bool {
    one.0[RENEWED_BYTES].copy_from_slice(&other.0[RENEWED_BYTES]);
    one == other
}

/// The new id of a directory whose broker has these tasks.
pub(super) fn renewed(old: Uuid, tasks: &[BrokerTask]) -> Uuid {
    let mut candidates = (0u32..).map(|attempt| {
        let mut new = old;
        let digest = PlanId::of(&(old, tasks, attempt)).to_bytes();
        new.0[RENEWED_BYTES].copy_from_slice(&digest[..RENEWED_BYTES.len()]);
        new
    });
    candidates.find(|new| *new != old && !new.is_reserved_directory()).expect("nearly each one fits")
}
