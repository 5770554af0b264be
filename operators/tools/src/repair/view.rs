//! Planned contents of files. They consist of parts of real files, so a plan needs little memory.

use bytes::{Bytes, BytesMut};
use kraftlog_core::internal::file_changed_error;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[derive(Clone, PartialEq)]
enum Piece {
    File(PathBuf, Range<u64>),
    Bytes(Bytes),
}

impl Piece {
    fn len(&self) -> u64 {
        match self {
            Piece::File(_, range) => range.end - range.start,
            Piece::Bytes(bytes) => bytes.len() as u64,
        }
    }
}

/// The content of one file. No piece is empty, and none continues the one before it.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Pieces(Vec<Piece>);

impl Pieces {
    pub(super) fn of_file(path: &Path, range: Range<u64>) -> Pieces {
        Pieces::default().with(Piece::File(path.to_path_buf(), range))
    }

    pub(super) fn of_bytes(bytes: impl Into<Bytes>) -> Pieces {
        Pieces::default().with(Piece::Bytes(bytes.into()))
    }

    pub(super) fn len(&self) -> u64 {
        self.0.iter().map(Piece::len).sum()
    }

    pub(super) fn then(self, more: Pieces) -> Pieces {
        more.0.into_iter().fold(self, Pieces::with)
    }

    /// The range may end after the content.
    pub(super) fn slice(&self, range: Range<u64>) -> Pieces {
        slice(&self.0, range)
    }

    pub(super) async fn open(&self, disk: &dyn Disk) -> Result<OpenPieces, IoError> {
        let (mut files, mut starts) = (BTreeMap::new(), vec![0]);
        for piece in &self.0 {
            starts.push(starts[starts.len() - 1] + piece.len());
            if let Piece::File(path, _) = piece
                && !files.contains_key(path)
            {
                files.insert(path.clone(), disk.open(path, OpenHow::Read).await?);
            }
        }
        Ok(OpenPieces { pieces: self.0.clone(), starts, files })
    }

    fn with(mut self, piece: Piece) -> Pieces {
        match (self.0.last_mut(), &piece) {
            _ if piece.len() == 0 => {}
            (Some(Piece::File(last, before)), Piece::File(path, range))
                if last == path && before.end == range.start =>
            {
                before.end = range.end;
            }
            _ => self.0.push(piece),
        }
        self
    }
}

fn slice(pieces: &[Piece], range: Range<u64>) -> Pieces {
    let (mut part, mut at) = (Pieces::default(), 0);
    for piece in pieces {
        if at >= range.end {
            break;
        }
        let [from, to] = [range.start, range.end].map(|bound| bound.saturating_sub(at).min(piece.len()));
        part = part.with(match piece {
            Piece::File(path, bytes) => Piece::File(path.clone(), bytes.start + from..bytes.start + to),
            Piece::Bytes(bytes) => Piece::Bytes(bytes.slice(from as usize..to as usize)),
        });
        at += piece.len();
    }
    part
}

pub(super) struct OpenPieces {
    pieces: Vec<Piece>,
    /// The position of each piece, and then the end of the last one.
    starts: Vec<u64>,
    files: BTreeMap<PathBuf, Arc<dyn File>>,
}

impl OpenPieces {
    pub(super) fn len(&self) -> u64 {
        self.starts[self.pieces.len()]
    }

    /// As [`File::read_at`].
    pub(super) async fn read_at(
        &self,
        position: u64,
        len: usize,
        mut buf: BytesMut,
    ) -> Result<BytesMut, IoError> {
        buf.reserve(len);
        let first = self.starts.partition_point(|start| *start <= position) - 1;
        let from = position - self.starts[first];
        for piece in slice(&self.pieces[first..], from..from.saturating_add(len as u64)).0 {
            let (had, want) = (buf.len(), piece.len() as usize);
            match piece {
                Piece::Bytes(bytes) => buf.extend_from_slice(&bytes),
                Piece::File(path, range) => {
                    buf = self.files[&path].read_at(range.start, want, buf).await?;
                    if buf.len() != had + want {
                        return Err(file_changed_error(&path));
                    }
                }
            }
        }
        Ok(buf)
    }
}

/// The planned state of one file.
#[derive(Clone, Default)]
pub(super) struct Edit {
    /// `None` if it is removed.
    pub(super) content: Option<Pieces>,
    pub(super) reasons: Vec<String>,
    /// The removal depends on no other edit, and comes before all of them.
    pub(super) is_first: bool,
}

/// A disk with edits that are not written.
pub(super) struct View<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) edits: BTreeMap<PathBuf, Edit>,
}

impl<'a> View<'a> {
    pub(super) fn new(disk: &'a dyn Disk) -> View<'a> {
        View { disk, edits: BTreeMap::new() }
    }

    /// `None` if there is no such file.
    pub(super) async fn content(&self, path: &Path) -> Result<Option<Pieces>, IoError> {
        match self.edits.get(path) {
            Some(edit) => Ok(edit.content.clone()),
            None => Ok(self.disk.stat(path).await?.map(|entry| Pieces::of_file(path, 0..entry.len))),
        }
    }

    pub(super) fn set(
        &mut self,
        path: &Path,
        content: Option<Pieces>,
        reason: impl Into<String>,
    ) -> &mut Edit {
        let edit = self.edits.entry(path.to_path_buf()).or_default();
        if content.is_none() {
            edit.reasons.clear();
        }
        edit.reasons.push(reason.into());
        edit.reasons.dedup();
        (edit.content, edit.is_first) = (content, false);
        edit
    }

    /// Replaces a range of the file, which may be missing.
    pub(super) async fn splice(
        &mut self,
        path: &Path,
        range: Range<u64>,
        new: Pieces,
        reason: String,
    ) -> Result<(), IoError> {
        let old = self.content(path).await?.unwrap_or_default();
        self.set(
            path,
            Some(old.slice(0..range.start).then(new).then(old.slice(range.end..u64::MAX))),
            reason,
        );
        Ok(())
    }
}
