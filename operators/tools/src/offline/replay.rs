//! Replays a snapshot and the log after it as a controller does, and says where it cannot continue.

use super::chain::{Chain, Stop};
use super::content::{Content, RecordFault};
use super::finding::Finding;
use super::kind::Kind;
use super::load::Load;
use kraftlog_core::Offset;
use kraftlog_core::bootstrap::HistoryError;
use kraftlog_core::internal::with_causes;
use kraftlog_io::disk::BoxFuture;
use std::path::{Path, PathBuf};

/// The first batch that a controller does not accept.
pub(crate) struct Refused {
    pub(crate) path: PathBuf,
    pub(crate) position: u64,
    /// The base offset of the batch. `None` if the snapshot is at fault.
    pub(crate) offset: Option<Offset>,
    pub(crate) fault: RecordFault,
}

impl Refused {
    /// The snapshot of a chain that was replayed, if a Kafka controller cannot continue from it.
    pub(crate) fn before_transaction(chain: &Chain, content: &Content) -> Option<Refused> {
        let (id, path) = chain.snapshot.clone()?;
        (id.end_offset > Offset::ZERO && content.first_transaction == Some(id.end_offset))
            .then_some(Refused { path, position: 0, offset: None, fault: RecordFault::BeforeTransaction })
    }

    pub(crate) fn finding(&self) -> Finding {
        match self.offset {
            Some(offset) => conflict(&self.path, &self.fault).at(self.position, offset),
            None => unusable(&self.path, self.position, with_causes(&self.fault)),
        }
    }
}

/// The base offset and the position of each batch of a snapshot. The loader notices a repeated topic only after its batch.
#[derive(Default)]
struct Batches(Vec<(Offset, u64)>);

impl Batches {
    fn position_of(&self, fault: &RecordFault) -> Option<u64> {
        let RecordFault::Conflict { at, .. } = fault else { return None };
        self.0.iter().rfind(|(base, _)| base <= at).map(|(_, position)| *position)
    }
}

/// Memory is that of the metadata image.
#[inline(never)]
pub(crate) fn replay<'a>(load: Load<'a>, chain: &'a Chain) -> BoxFuture<'a, Result<Content, Stop<Refused>>> {
    Box::pin(async move {
        // The records of the zero checkpoint count only when a leader has written them to the log.
        let snapshot = chain.snapshot.as_ref().filter(|(id, _)| id.end_offset > Offset::ZERO);
        let of_snapshot = |position, fault| Refused {
            path: snapshot.map(|(_, path)| path.clone()).unwrap_or_default(),
            position,
            offset: None,
            fault,
        };
        let mut content = Content::default();
        if let Some((id, path)) = &chain.snapshot {
            let mut batches = Batches::default();
            let loading = load.snapshot(*id, path, |loader, position, header, batch| {
                batches.0.push((Offset(header.base_offset), position));
                let added = snapshot.map_or(Ok(()), |_| content.add_snapshot_batch(loader, header, batch));
                added.map_err(|fault| of_snapshot(batches.position_of(&fault).unwrap_or(position), fault))
            });
            let loaded = loading.await?;
            let ended = snapshot.map_or(Ok(()), |_| content.end_snapshot(loaded, id.end_offset));
            ended.map_err(|fault| {
                Stop::Visitor(of_snapshot(batches.position_of(&fault).unwrap_or(0), fault))
            })?;
        }
        let read = chain.read_log(load.disk, load.progress, |path, position, batch| {
            content.add_log_batch(batch).map_err(|fault| match fault {
                RecordFault::History(HistoryError::EndOutside { at })
                    if snapshot.is_some() && content.first_transaction.is_none() =>
                {
                    of_snapshot(0, RecordFault::InsideTransaction { end: at })
                }
                fault => Refused {
                    path: path.to_path_buf(),
                    position,
                    offset: Some(Offset(batch.header().base_offset)),
                    fault,
                },
            })
        });
        read.await.map(|()| content)
    })
}

pub(super) fn conflict(segment: &Path, fault: &RecordFault) -> Finding {
    Finding::new(Kind::ReplayConflict, segment, "records that fit the state before them", with_causes(fault))
}

pub(super) fn unusable(snapshot: &Path, position: u64, why: impl std::fmt::Display) -> Finding {
    Finding::new(Kind::SnapshotContent, snapshot, "a state from which a node can continue", why)
        .at(position, None)
}
