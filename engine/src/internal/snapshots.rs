//! Reads snapshots for the tools, on the caller's thread.

use crate::files::snapshot::complete::{BatchScan, Step};
use crate::files::snapshot::inspect::inspect_all;
use crate::recover::decide::choose_snapshot::SnapshotPlan;
use crate::recover::decide::survey::survey;
use crate::recover::read::found_dir;
use crate::values::config::LogConfig;
use crate::values::outcome::open_error::OpenError;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::SnapshotHead;
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::Batch;
use kraftlog_io::{Disk, IoError, Op, OpenHow};
use std::io;
use std::path::Path;

const CHUNK_BYTES: usize = 256 << 10;

/// How an open would start the log, if a snapshot cannot be used. Otherwise this reads only the first and the last batch of each.
pub async fn plan_if_snapshot_unusable(
    disk: &dyn Disk,
    part_dir: &Path,
) -> Result<Option<SnapshotPlan>, OpenError> {
    let config = LogConfig::default();
    let found = found_dir::look(disk, part_dir, &config).await?;
    if inspect_all(disk, part_dir, &found.catalog).await?.iter().all(|one| one.content.is_ok()) {
        return Ok(None);
    }
    Ok(Some(survey(disk, part_dir, &config, &found).await?.plan))
}

/// Visits the batches of a snapshot up to its first fault, each with its position. The visitor judges the control records.
pub async fn snapshot_batches(
    disk: &dyn Disk,
    path: &Path,
    on_bytes_read: impl Fn(u64),
    mut visit: impl FnMut(u64, &Batch<'_>),
) -> Result<Result<SnapshotHead, SnapshotFault>, IoError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let len = file.len().await?;
    let (mut scan, mut buf) = (BatchScan::of_any_quorum(len), BytesMut::new());
    loop {
        let (position, had) = (scan.position(), buf.len());
        match scan.step(&buf) {
            Err(fault) => return Ok(Err(fault)),
            Ok(Step::End(_)) => return Ok(scan.head().cloned().ok_or(SnapshotFault::NoHeader { len })),
            Ok(Step::Batch(header)) => {
                visit(position, &Batch::parse(&buf).expect("the scan has checked this batch"));
                buf.advance(header.size());
            }
            Ok(Step::More) => {
                let at = position + had as u64;
                buf.reserve(scan.missing(had) + CHUNK_BYTES);
                buf = file
                    .read_at(at, CHUNK_BYTES.min(usize::try_from(len - at).unwrap_or(usize::MAX)), buf)
                    .await?;
                if buf.len() == had {
                    return Err(file_changed_error(path));
                }
                on_bytes_read((buf.len() - had) as u64);
            }
        }
    }
}

/// The error for bytes that were there a moment ago. Its kind is that of a file that has vanished.
pub fn file_changed_error(path: &Path) -> IoError {
    IoError::new(
        Op::Read,
        path,
        io::Error::new(io::ErrorKind::NotFound, "the file has changed while it was read; try again"),
    )
}
