//! The files of a WAL or a Raft store: which of their records are purged, and the line of a record.
//!
//! The bytes of a record belong to the application, and may contain secrets.

use super::fields::{put_hex, size};
use super::kind::Kind;
use kraftlog_codecs::batch::{BatchHeader, Record};
use kraftlog_codecs::json::{self, Object};
use kraftlog_core::bare_log::LogKind;
use kraftlog_core::internal::LogFiles;
use kraftlog_core::{LogConfig, SnapshotId};
use kraftlog_io::{PortableDisk, rt};
use std::io::Write;
use std::path::Path;

/// The partition directory of a store.
pub(super) struct StoreDir {
    has_terms: bool,
    /// The base offset of the last segment, unless the store was closed.
    active_segment: Option<i64>,
    /// The log start and the snapshot in use. `None` if damage hides them.
    live: Option<(i64, Option<SnapshotId>)>,
    left_overs: Vec<String>,
}

/// What the store says about one of its files.
#[derive(Clone, Copy)]
pub(super) struct StoreFile {
    has_terms: bool,
    /// A crash may have left an incomplete write or preallocated space at its end.
    pub(super) may_be_torn: bool,
    /// The records below this offset are purged. It is `i64::MAX` if the store no longer uses the file.
    pub(super) live_from: i64,
}

impl StoreDir {
    /// `None` if `dir` is not that of a store. The dump itself reports files that cannot be read.
    pub(super) fn read(dir: &Path) -> Option<StoreDir> {
        let (disk, config) = (&*PortableDisk::new(), LogConfig::default());
        rt::block_on(async {
            let (files, _) = LogFiles::read(disk, dir, &config).await.ok()?;
            let kind = files.kind(disk, &config).await.ok().filter(|kind| kind.is_store())?;
            let state = files.store_of_any_release(disk, &kind).await.ok();

            let was_closed = files.state().is_some_and(|state| state.is_clean);
            Some(StoreDir {
                has_terms: kind.fits == [LogKind::RaftStore],
                active_segment: files.segments().last().filter(|_| !was_closed).map(|last| last.base.0),
                live: state.map(|state| (state.start.0, state.snapshot)),
                left_overs: files.left_overs().cloned().collect(),
            })
        })
    }

    pub(super) fn knows_start(&self) -> bool {
        self.live.is_some()
    }

    pub(super) fn file(&self, path: &Path) -> StoreFile {
        let kind = Kind::of(path);
        let may_be_torn = self.active_segment.is_some_and(|base| kind == Kind::Log(Some(base)));

        let live_from = match (kind, self.live) {
            _ if self.left_overs.iter().any(|name| path.ends_with(name)) => i64::MAX,
            (Kind::Log(_), Some((start, _))) => start,
            (Kind::Checkpoint(end, epoch), Some((_, used))) if used != Some(SnapshotId::new(end, epoch)) => {
                i64::MAX
            }
            _ => i64::MIN,
        };
        StoreFile { has_terms: self.has_terms, may_be_torn, live_from }
    }
}

impl StoreFile {
    /// The line of a record. `bytes` is `None` if they are hidden.
    pub(super) fn text(
        self,
        out: &mut Vec<u8>,
        header: &BatchHeader,
        record: &Record<'_>,
        bytes: Option<&[u8]>,
    ) {
        let purged = if record.offset < self.live_from { " (purged)" } else { "" };
        let epoch = if self.has_terms { "term" } else { "epoch" };
        let (offset, size) = (record.offset, size(record.value));
        let _ = write!(out, "| offset: {offset}{purged} {epoch}: {} valueSize: {size}", header.leader_epoch);

        if let Some(bytes) = bytes {
            out.extend_from_slice(b" payload: ");
            put_escaped(out, bytes);
        }
        out.push(b'\n');
    }

    /// The same as JSON.
    pub(super) fn json(
        self,
        out: &mut Vec<u8>,
        header: &BatchHeader,
        record: &Record<'_>,
        bytes: Option<&[u8]>,
    ) {
        let mut line = Object::begin(out);
        json::put_str(line.field("kind"), "record");
        json::put_int(line.field("offset"), record.offset);
        json::put_int(line.field("epoch"), header.leader_epoch);
        json::put_int(line.field("timestamp"), record.timestamp);
        json::put_bool(line.field("control"), false);
        json::put_int(line.field("keySize"), size(record.key));
        json::put_int(line.field("valueSize"), size(record.value));
        json::put_bool(line.field("purged"), record.offset < self.live_from);

        if let Some(bytes) = bytes {
            put_hex(line.field("value"), bytes);
            let is_text = |text: &&str| text.chars().all(|c| !c.is_control() || c.is_ascii_whitespace());
            if let Some(text) = str::from_utf8(bytes).ok().filter(is_text) {
                json::put_str(line.field("valueText"), text);
            }
        }
        line.end();
        out.push(b'\n');
    }
}

/// Writes text as it is, and escapes all that is not printable: `"a\n\x00\xff"`.
fn put_escaped(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'"');
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            match u8::try_from(character) {
                Ok(b'\'') => out.push(b'\''),
                Ok(byte) if byte.is_ascii() => out.extend(byte.escape_ascii()),
                _ => drop(write!(out, "{}", character.escape_debug())),
            }
        }
        out.extend(chunk.invalid().escape_ascii());
    }
    out.push(b'"');
}
