//! What the code that writes files has in common.

use crate::log_state::catalog::checkpoint_path;
use crate::log_state::removal::Removed;
use crate::log_state::state_record::STATE_RECORD_FILE;
use crate::values::error::reason;
use crate::values::ids::Offset;
use crate::values::target::target;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::names::{self, Name};
use kraftlog_codecs::properties;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{Disk, File, IoError, IoErrorKind, Op, Rt, atomic, together};
use std::path::Path;

pub(crate) use kraftlog_io::access::FILE_MODE;
pub use kraftlog_io::access::{RECORDS_MODE, SNAPSHOT_MODE};

/// The mode, before the umask, of a new file with this name in a log directory or in a partition.
pub fn mode_of(path: &Path) -> u32 {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    match Name::parse(name) {
        Name::Checkpoint { .. } => SNAPSHOT_MODE,
        Name::Segment(_) => RECORDS_MODE,
        _ if name == names::BOOTSTRAP_CHECKPOINT || name == STATE_RECORD_FILE => RECORDS_MODE,
        _ => FILE_MODE,
    }
}

/// Keeps other users from a folder or a file with records, if it exists. A folder then also protects the files in it that Kafka or an earlier
/// release has left readable for all, such as the active segment, and those that Kafka will create.
///
/// Only the owner or root can do this, and only on a file system with modes. Otherwise the node must still run.
pub async fn protect_records(disk: &dyn Disk, path: &Path) {
    match disk.exclude_others(path).await {
        Err(cause) if cause.kind() != IoErrorKind::NotFound => tracing::warn!(
            target: target!(),
            %cause,
            reason = reason(&cause),
            "other users may be able to read secrets; as the owner of this path, run `chmod o=` on it"
        ),
        _ => {}
    }
}

/// Wall clock in milliseconds, as in batches and `meta.properties`.
pub fn now_ms(rt: &dyn Rt) -> i64 {
    i64::try_from(rt.now().as_millis()).unwrap_or(i64::MAX)
}

/// Does `work` for all items together, and returns the results in their order. Work that finds no free file handle is repeated
/// alone, so this needs no more handles than one item after the other.
pub(crate) async fn for_all<I: Copy, T, F>(items: Vec<I>, work: impl Fn(I) -> F) -> Vec<Result<T, IoError>>
where
    F: Future<Output = Result<T, IoError>>,
{
    let all = items.iter().map(|item| work(*item)).collect();
    let mut results = together(all).await;
    let were_several = items.len() > 1;
    for (item, result) in items.into_iter().zip(&mut results) {
        if were_several && result.as_ref().is_err_and(|error| error.kind() == IoErrorKind::TooManyOpenFiles) {
            *result = work(item).await;
        }
    }
    results
}

/// Refuses a write up to `end` that would end the process with `SIGXFSZ`. Returns the limit.
pub(crate) fn check_len_max(file: &dyn File, end: u64) -> Result<u64, IoError> {
    let len_max = file.len_max();
    if end <= len_max {
        return Ok(len_max);
    }

    let text =
        format!("this process may write only files of up to {len_max} bytes; raise that limit (`ulimit -f`)");
    Err(IoError::new(Op::Write, file.path(), std::io::Error::new(std::io::ErrorKind::FileTooLarge, text)))
}

/// Removes the files of a segment, durably. The log is first: a crash may leave index files without a log, but not a log
/// without index files.
pub(crate) async fn remove_segment(disk: &dyn Disk, part_dir: &Path, base: Offset) -> Result<(), IoError> {
    unlink_segment(disk, part_dir, base).await?;
    disk.sync_dir(part_dir).await
}

/// Removes segments and snapshots without an fsync, so a crash can bring back any of them.
pub(crate) async fn remove_files(disk: &dyn Disk, part_dir: &Path, files: &Removed) -> Result<(), IoError> {
    for base in &files.segments {
        unlink_segment(disk, part_dir, *base).await?;
    }
    for id in &files.snapshots {
        remove_if_exists(disk, &checkpoint_path(part_dir, *id)).await?;
    }
    Ok(())
}

async fn unlink_segment(disk: &dyn Disk, part_dir: &Path, base: Offset) -> Result<(), IoError> {
    for name in
        [names::segment_name(base.0), names::offset_index_name(base.0), names::time_index_name(base.0)]
    {
        remove_if_exists(disk, &part_dir.join(name)).await?;
    }
    Ok(())
}

/// Replaces the `meta.properties` of a log directory. It is durable on return.
///
/// # Panics
/// With a cluster id in a file of version 2, which released Kafkas cannot read.
pub async fn write_meta_properties(
    disk: &dyn Disk,
    rt: &dyn Rt,
    dir: &Path,
    props: &MetaProperties,
) -> Result<(), IoError> {
    assert!(
        props.version != MetaVersion::V2 || props.cluster_id.is_none(),
        "version 2 is only for a node without a cluster id, not for {:?}",
        props.cluster_id
    );
    let bytes = props.encode(&properties::java_date_utc(now_ms(rt)));
    atomic::replace(disk, &dir.join(names::META_PROPERTIES), &bytes, FILE_MODE).await
}

/// What a disk writes completely or not at all.
pub(crate) const SECTOR_BYTES: u64 = 512;
