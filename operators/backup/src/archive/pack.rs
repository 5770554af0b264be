//! Writes the `.tar.gz` of an excerpt. The same excerpt gives the same bytes.

use super::layout::{CHUNK_BYTES, VERSION_FILE};
use crate::error::{BackupError, at};
use crate::manifest::FORMAT;
use crate::progress::OnProgress;
use crate::source::Source;
use flate2::{Compression, write::GzEncoder};
use kraftlog_core::io::Op;
use kraftlog_tools::offline::{Excerpt, ExcerptFile, Progress, Task};
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::Path;
use tar::{Builder, Header};

/// Higher levels take much longer, and gain little: topic ids and checksums do not shrink.
const LEVEL: u32 = 2;

/// Reports what is read, and keeps the error apart from those of the writer.
struct Part<'a> {
    file: io::Take<File>,
    progress: OnProgress<'a>,
    failure: Option<io::Error>,
}

/// `excerpt` is a part of `source`. `path` is the name of `to` in messages.
pub(super) fn pack(
    source: &Source,
    excerpt: &Excerpt,
    to: impl Write,
    path: &Path,
    progress: OnProgress<'_>,
) -> Result<(), BackupError> {
    let version = (VERSION_FILE.into(), ExcerptFile::Bytes(format!("{VERSION_FILE} {FORMAT}\n").into()));
    progress(Progress::Begin(Task::Write, excerpt.files.iter().map(|(_, file)| len(file)).sum()));
    let gzip = GzEncoder::new(BufWriter::with_capacity(CHUNK_BYTES, to), Compression::new(LEVEL));
    let mut tar = Builder::new(BufWriter::with_capacity(CHUNK_BYTES, gzip));
    for (name, file) in [&version].into_iter().chain(&excerpt.files) {
        let mut header = Header::new_gnu();
        header.set_size(len(file));
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(u64::try_from(excerpt.end_time_ms.unwrap_or(0) / 1000).unwrap_or(0));
        let appended = match file {
            ExcerptFile::Bytes(bytes) => tar.append_data(&mut header, name, &bytes[..]),
            ExcerptFile::Part(from, bytes) => {
                let mut opened = File::open(source.local_path_of(from)).map_err(at(Op::Open, from))?;
                opened.seek(SeekFrom::Start(bytes.start)).map_err(at(Op::Read, from))?;
                let mut part = Part { file: opened.take(len(file)), progress, failure: None };
                let appended =
                    tar.append_data(&mut header, name, BufReader::with_capacity(CHUNK_BYTES, &mut part));
                part.failure.map_or(Ok(()), Err).map_err(at(Op::Read, from))?;
                appended
            }
        };
        appended.map_err(at(Op::Write, path))?;
    }
    let gzip = tar.into_inner().and_then(|buffer| buffer.into_inner().map_err(io::Error::from));
    gzip.and_then(GzEncoder::finish).and_then(|mut to| to.flush()).map_err(at(Op::Write, path))
}

fn len(file: &ExcerptFile) -> u64 {
    match file {
        ExcerptFile::Bytes(bytes) => bytes.len() as u64,
        ExcerptFile::Part(_, bytes) => bytes.end - bytes.start,
    }
}

impl Read for Part<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.failure = Some(match self.file.read(buffer) {
            // As for a file that has vanished, the caller begins again.
            Ok(0) if self.file.limit() > 0 => {
                io::Error::new(io::ErrorKind::NotFound, "the file has changed while it was read; try again")
            }
            Ok(read) => {
                (self.progress)(Progress::Bytes(read as u64));
                return Ok(read);
            }
            Err(error) => error,
        });
        Err(io::ErrorKind::Other.into())
    }
}
