//! Serves parts of snapshot files to followers that fetch them.
//!
//! A separate lane reads them, so that appends and snapshot writers do not wait. It keeps the file of the
//! last part open, because a follower asks for one part after the other. Parts for several followers are read
//! together.
//!
//! The lane does not check the bytes. The follower has to check the complete file in any case.

use crate::files::open_files::{OpenFiles, Readers};
use crate::files::read_groups::serve_all;
use crate::lane::shared::snapshot_ops::ServeOp;
use crate::lane::shared::snapshots::FileId;
use crate::lane::shared::state::Shared;
use crate::log_state::catalog::checkpoint_path;
use crate::values::snapshot::error::SnapshotError;
use bytes::{Bytes, BytesMut};
use kraftlog_io::{Disk, IoError, IoErrorKind, Op};
use std::collections::VecDeque;
use std::sync::Arc;

/// Serves the queue until it is closed and empty.
pub(crate) async fn run(shared: Arc<Shared>, disk: Arc<dyn Disk>) {
    let (shared, disk, files) = (&*shared, &*disk, &OpenFiles::new(1));
    let mut ops = VecDeque::new();
    while shared.snapshots.serve_queue().take(&mut ops).await {
        let serve = async |op: ServeOp, is_alone: bool| {
            let read = match read(shared, disk, files, &op).await {
                Err(SnapshotError::Io(cause)) if cause.kind() == IoErrorKind::NotFound => {
                    Err(shared.snapshots.file_is_gone(op.id, &cause.path))
                }
                Err(SnapshotError::Io(cause))
                    if !is_alone && cause.kind() == IoErrorKind::TooManyOpenFiles =>
                {
                    return Some(op);
                }
                read => read,
            };
            op.answer.send(read);
            None
        };
        serve_all(&*shared.rt, &mut ops, |op| op.len, serve).await;
        // An open file would keep the space of a deleted snapshot.
        files.retain(|file| shared.snapshots.is_listed(*file));
    }
}

async fn read(
    shared: &Shared,
    disk: &dyn Disk,
    files: &OpenFiles<FileId>,
    op: &ServeOp,
) -> Result<Bytes, SnapshotError> {
    let listed = shared.snapshots.file_of(op.id).ok_or(SnapshotError::Unknown { id: op.id })?;
    let file = files.get(disk, listed, Readers::Lane, || checkpoint_path(&shared.part_dir, op.id)).await?;
    let buf = file.read_at(op.position, op.len, BytesMut::with_capacity(op.len)).await?;
    if buf.is_empty() && op.len > 0 {
        // The file has become shorter. After an empty answer, a follower would ask for the same position
        // forever.
        shared.snapshots.forget(listed);
        let cause = std::io::Error::from(std::io::ErrorKind::UnexpectedEof);
        return Err(IoError::new(Op::Read, file.path(), cause).into());
    }
    Ok(buf.freeze())
}
