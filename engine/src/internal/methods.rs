//! Private methods of public types, as functions. A hidden method would be a part of the type for every program.

use crate::bootstrap::{Bootstrap, BootstrapError, HistoryError, ReplayedState};
use crate::node::{Ensemble, LoopbackVoter, NodeConfig};
use crate::settings::{Remark, Settings};
use crate::values::ids::{Offset, VoterSet};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::{Disk, Rt};
use std::path::Path;

/// Finds the bootstrap records, on the caller's thread.
pub async fn read_bootstrap(disk: &dyn Disk, metadata_dir: &Path) -> Result<Bootstrap, BootstrapError> {
    Bootstrap::read(disk, metadata_dir).await
}

/// Checks `bootstrap.checkpoint`, and gives each record to `visit`, also if it then fails.
pub async fn visit_legacy_bootstrap(
    disk: &dyn Disk,
    metadata_dir: &Path,
    visit: impl FnMut(&[u8]),
) -> Result<(), BootstrapError> {
    Bootstrap::visit_legacy(disk, metadata_dir, visit).await
}

/// Applies one record. [`check_replayed`] must follow at the end of its batch or snapshot.
#[inline]
pub fn replay_record(
    state: &mut ReplayedState,
    at: Offset,
    record: &MetadataRecord<'_>,
) -> Result<(), HistoryError> {
    state.apply_record(at, record)
}

/// Checks the rules for the records so far.
#[inline]
pub fn check_replayed(state: &ReplayedState, at: Offset) -> Result<(), HistoryError> {
    state.check(at)
}

/// A random id that neither a directory of the node nor `taken` has.
pub fn new_directory_id(ensemble: &Ensemble, taken: &[Uuid], rt: &dyn Rt) -> Uuid {
    ensemble.new_directory_id(taken, &mut || rt.random())
}

/// The voters whose stored address only their own machine can reach.
pub fn loopback_voters(config: &NodeConfig, set: &VoterSet) -> Vec<LoopbackVoter> {
    LoopbackVoter::find(config, set)
}

/// True if this voter is the configured node, and it advertises another host now.
pub fn is_loopback_corrected(voter: &LoopbackVoter, config: &NodeConfig) -> bool {
    voter.is_corrected(config)
}

/// A remark for each of these keys that has two values in the properties file with this content.
pub fn doubled_values(path: &Path, bytes: &[u8], keys: &[&str]) -> Vec<Remark> {
    let Ok(file) = Settings::parse(path, bytes) else { return Vec::new() };
    keys.iter().filter_map(|key| file.doubled(key)).collect()
}
