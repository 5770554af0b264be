//! What open reads from a snapshot file: the header batch, the footer batch, and the size.
//!
//! The CRCs between them are checked when the complete snapshot is read. Only if the file does not end with a
//! footer as Kafka writes it does open read the complete file, to find out what is wrong. Several files are read
//! together, and only these are open, however many there are.

use crate::files::snapshot::batches::READ_BYTES;
use crate::files::snapshot::complete::{BatchScan, SnapshotSummary, Step, Verifier};
use crate::files::steps::for_all;
use crate::log_state::catalog::{Catalog, checkpoint_path};
use crate::values::ids::SnapshotId;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::{Inspected, SnapshotHead};
use bytes::BytesMut;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::path::Path;

/// Size of the first read: enough for a header batch with a few voters.
const HEAD_BYTES: usize = 4096;
/// A footer batch as every Kafka writes it: a header of 61 bytes and a record of 14.
const FOOTER_BYTES: usize = 75;

/// Inspects every snapshot of the catalog. The oldest one is the first result.
///
/// # Errors
/// Only those of the disk, with the path of the file: a file that cannot be read is no reason to start from
/// an older state. What is wrong with the contents is in [`Inspected::content`].
pub(crate) async fn inspect_all(
    disk: &dyn Disk,
    dir: &Path,
    catalog: &Catalog,
) -> Result<Vec<Inspected>, IoError> {
    let one = |(id, len)| async move {
        Ok(Inspected { id, len, content: inspect(disk, &checkpoint_path(dir, id), len).await? })
    };
    let all = catalog.known().collect();
    for_all(all, one).await.into_iter().collect()
}

/// Also checks the CRCs of the snapshots that [`inspect_all`] has accepted.
///
/// # Errors
/// Those of the disk.
pub(crate) async fn verify_all(disk: &dyn Disk, dir: &Path, all: &mut [Inspected]) -> Result<(), IoError> {
    for snapshot in all.iter_mut().filter(|snapshot| snapshot.content.is_ok()) {
        if let Err(fault) = verify_by_id(disk, dir, snapshot.id, snapshot.len).await? {
            snapshot.content = Err(fault);
        }
    }
    Ok(())
}

/// As [`verify`], for the snapshot with this id in `dir`.
pub(crate) async fn verify_by_id(
    disk: &dyn Disk,
    dir: &Path,
    id: SnapshotId,
    len: u64,
) -> Result<Result<(), SnapshotFault>, IoError> {
    let file = disk.open(&checkpoint_path(dir, id), OpenHow::Read).await?;
    Ok(verify(file.as_ref(), len).await?.map(drop))
}

/// Inspects header, footer, and size of one snapshot.
///
/// # Errors
/// Those of the disk.
pub async fn inspect(
    disk: &dyn Disk,
    path: &Path,
    len: u64,
) -> Result<Result<SnapshotHead, SnapshotFault>, IoError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let head = match read_head(file.as_ref(), len).await? {
        Ok(head) => head,
        Err(fault) => return Ok(Err(fault)),
    };
    if ends_with_footer(file.as_ref(), len).await? {
        return Ok(Ok(head));
    }
    Ok(verify(file.as_ref(), len).await?.map(|_| head))
}

/// Checks a complete snapshot file. It keeps no batch in memory except the header batch.
///
/// # Errors
/// Those of the disk.
pub(crate) async fn verify(
    file: &dyn File,
    len: u64,
) -> Result<Result<SnapshotSummary, SnapshotFault>, IoError> {
    let mut verifier = Verifier::new(len);
    let mut buf = BytesMut::new();
    let mut position = 0;
    while position < len {
        buf.clear();
        buf = file.read_at(position, piece(len - position), buf).await?;
        if buf.is_empty() {
            // The file is shorter than the listing said.
            return Ok(Err(SnapshotFault::Truncated { position, size: len - position, left: 0 }));
        }
        position += buf.len() as u64;
        if let Err(fault) = verifier.feed(&buf) {
            return Ok(Err(fault));
        }
    }
    Ok(verifier.finish())
}

async fn read_head(file: &dyn File, len: u64) -> Result<Result<SnapshotHead, SnapshotFault>, IoError> {
    let mut scan = BatchScan::new(len);
    let mut buf = BytesMut::with_capacity(HEAD_BYTES);
    loop {
        match scan.step(&buf) {
            Ok(Step::Batch(_) | Step::End(_)) => {
                return Ok(scan.head().cloned().ok_or(SnapshotFault::NoHeader { len }));
            }
            Err(fault) => return Ok(Err(fault)),
            Ok(Step::More) => {}
        }
        let (position, had) = (buf.len() as u64, buf.len());
        let want = scan.missing(had).max(HEAD_BYTES).min(piece(len - position));
        buf = file.read_at(position, want, buf).await?;
        if buf.len() == had {
            return Ok(Err(SnapshotFault::Truncated { position: 0, size: len, left: position }));
        }
    }
}

async fn ends_with_footer(file: &dyn File, len: u64) -> Result<bool, IoError> {
    let Some(position) = len.checked_sub(FOOTER_BYTES as u64) else { return Ok(false) };
    let buf = file.read_at(position, FOOTER_BYTES, BytesMut::with_capacity(FOOTER_BYTES)).await?;
    Ok(Batch::check(&buf).is_ok_and(|batch| is_footer(&batch) && batch.bytes().len() == buf.len()))
}

fn is_footer(batch: &Batch<'_>) -> bool {
    let mut records = match batch.records() {
        Ok(records) if batch.header().is_control() => records,
        _ => return false,
    };
    let (Some(Ok(record)), None) = (records.next(), records.next()) else { return false };
    let (key, value) = (record.key.unwrap_or_default(), record.value.unwrap_or_default());
    matches!(ControlRecord::decode(key, value), Ok(ControlRecord::SnapshotFooter(_)))
}

fn piece(left: u64) -> usize {
    READ_BYTES.min(usize::try_from(left).unwrap_or(usize::MAX))
}
