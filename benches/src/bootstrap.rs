//! A large bootstrap: the first leader reads the zero checkpoint, and appends its records as one transaction.

use crate::bare;
use crate::clock::{self, Spent};
use crate::input::TIMESTAMP;
use crate::place::must;
use crate::subject::Subject;
use kraftlog::LogConfig;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::internal::{CheckpointTimes, zero_checkpoint};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord, UserScramCredentialRecord};
use kraftlog_codecs::names::{METADATA_PARTITION_DIR, checkpoint_name};
use kraftlog_io::BackendChoice;
use std::path::{Path, PathBuf};

/// With this number of users, the checkpoint has 100 MB.
pub const USERS: usize = 775_000;

/// Writes a zero checkpoint with the metadata.version and SCRAM users into `dir`. Returns its path and its length.
///
/// # Panics
/// On any error, like all functions of this module.
pub fn write_checkpoint(dir: &Path, users: usize) -> (PathBuf, u64) {
    let feature_level = MetadataVersion::LATEST_PRODUCTION.0;
    let version =
        FeatureLevelRecord { name: METADATA_VERSION, feature_level, ..FeatureLevelRecord::default() };
    let mut records = vec![encoded(version.into())];
    records.extend((0..users).map(user));

    let path = dir.join(checkpoint_name(0, 0));
    let bytes = must(zero_checkpoint(0, None, &records, CheckpointTimes::all(TIMESTAMP)), &path);
    bare::replace(&path, &bytes);
    (path, bytes.len() as u64)
}

/// Makes `checkpoint` the zero checkpoint of the empty metadata directory `dir`.
pub fn link_checkpoint(checkpoint: &Path, dir: &Path) {
    let part_dir = dir.join(METADATA_PARTITION_DIR);
    must(std::fs::create_dir(&part_dir), &part_dir);
    must(std::fs::hard_link(checkpoint, part_dir.join(checkpoint_name(0, 0))), &part_dir);
}

/// One bootstrap of [`USERS`] in the empty directory `dir`. The time to open and close the log does not count.
pub fn by_leader(checkpoint: &Path, dir: &Path, choice: BackendChoice) -> Spent {
    link_checkpoint(checkpoint, dir);
    let leader = Subject::lead(dir, choice, LogConfig::default());

    let activate = || leader.log().activate_blocking(leader.epoch(), &ReplayedState::new(), 1);
    let (spent, _) = clock::once(|| must(activate(), dir));

    // The three other records are Begin, metadata.version, and End.
    assert_eq!(leader.log().durable_end().0, USERS as i64 + 3);
    leader.close();
    spent
}

/// Only copies the bytes of the checkpoint to a durable file in `dir`.
pub fn by_bare_calls(checkpoint: &Path, dir: &Path) -> Spent {
    clock::once(|| bare::copy(checkpoint, &dir.join("copy"))).0
}

fn user(number: usize) -> Vec<u8> {
    let record = UserScramCredentialRecord {
        name: &format!("bench-user-{number:06}"),
        mechanism: 1,
        salt: &[1; 25],
        stored_key: &[2; 32],
        server_key: &[3; 32],
        iterations: 4096,
        ..UserScramCredentialRecord::default()
    };
    encoded(record.into())
}

fn encoded(record: MetadataRecord<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    record.encode(0, &mut bytes).expect("a valid record");
    bytes
}
