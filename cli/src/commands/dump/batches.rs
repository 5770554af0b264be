//! Prints the batches and records of one segment or snapshot, and reports its damage.

use super::content::Content;
use super::kind::Kind;
use super::options::Records;
use super::path::DumpPath;
use super::printer::Printer;
use super::source::{Source, Step};
use super::store::StoreFile;
use super::{json, text};
use crate::base::exit::{Failure, io_failure};
use crate::base::secrets::Secrets;
use indicatif::ProgressBar;
use kraftlog_codecs::batch::{Batch, BatchHeader, GeneralRecord};
use kraftlog_codecs::compress::{Compression, decompress};
use kraftlog_codecs::names::{PARTITION_METADATA, PartitionDir};
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use std::fs::File;
use std::io::{self, IsTerminal};

/// Largest decompressed size of a batch. KRaft itself writes no compressed batches.
const DECOMPRESSED_BYTES_MAX: usize = 32 << 20;
/// Smallest file size for which a progress bar is shown.
const PROGRESS_BYTES_MIN: u64 = 64 << 20;

struct Batches<'b, 'o> {
    printer: &'b mut Printer<'o>,
    path: &'b DumpPath,
    records: Records,
    /// Whether the file is a segment of a topic, whose text is no secret of the cluster. `None` until its first value decides.
    is_of_topic: Option<bool>,
    scratch: Vec<u8>,
    /// Offset of the last record that was shown.
    last_offset: Option<i64>,
    has_gap: bool,
    /// A running node appends to the file.
    is_active: bool,
    store: Option<StoreFile>,
    /// First offset to show.
    offset_from: i64,
}

pub(super) fn dump(
    printer: &mut Printer<'_>,
    path: &DumpPath,
    kind: Kind,
    file: File,
    is_active: bool,
    store: Option<StoreFile>,
) -> Result<(), Failure> {
    let of_directory = if matches!(kind, Kind::Log(_)) { by_directory(path) } else { None };
    let records = match printer.options.records {
        Records::MetadataOrText if store.is_some() => Records::Text,
        Records::MetadataOrText => of_directory.unwrap_or(Records::Metadata),
        records => records,
    };

    let is_of_topic = match of_directory {
        Some(Records::MetadataOrText) => None,
        records => Some(records == Some(Records::Text)),
    };
    let live_from = store.filter(|_| printer.omits_purged).map_or(i64::MIN, |store| store.live_from);
    Batches {
        offset_from: printer.options.offset_from.max(live_from),
        store,
        printer,
        path,
        records,
        is_of_topic,
        scratch: Vec::new(),
        last_offset: None,
        has_gap: false,
        is_active,
    }
    .file(kind, file)
}

/// What the directory of a segment says about its records. The name alone proves nothing: a copy can be in `backup-1`.
fn by_directory(segment: &DumpPath) -> Option<Records> {
    let path = std::path::absolute(&segment.local).ok()?.with_file_name(PARTITION_METADATA);
    if path.is_file() {
        let partition =
            PartitionMetadata::parse(&super::input::read_whole(&DumpPath::plain(path)).ok()?).ok()?;
        return (partition != PartitionMetadata::CLUSTER_METADATA).then_some(Records::Text);
    }
    let dir = PartitionDir::parse(path.parent()?.file_name()?.to_str()?)?;
    (!dir.topic.starts_with("__cluster_metadata")).then_some(Records::MetadataOrText)
}

impl Batches<'_, '_> {
    fn file(&mut self, kind: Kind, file: File) -> Result<(), Failure> {
        let failed = |error: io::Error| io_failure(&self.path.name, "read", &error);
        let mut source = Source::open(file).map_err(failed)?;
        self.printer.begin_file(self.path, source.size(), kind)?;

        let is_cut = self.printer.options.bytes_max.is_some_and(|bytes| source.end_at(bytes));
        let progress = progress(source.size());
        let mut batches = 0u64;
        let mut records = 0u64;
        let findings_before = self.printer.findings;
        let mut read_twice = None;

        loop {
            progress.set_position(source.position());
            match source.step().map_err(failed)? {
                Step::Batch(position, batch) => {
                    batches += 1;
                    records += self.batch(position, &batch)?;
                }
                // The node may have filled its preallocated space between two reads.
                Step::Corrupt(position, ..) | Step::Damage { position, .. }
                    if self.is_active && read_twice != Some(position) =>
                {
                    read_twice = Some(position);
                    source.read_again(position).map_err(failed)?;
                }
                Step::Corrupt(position, header, computed) => {
                    batches += 1;
                    if self.in_range(&header) {
                        self.batch_line(position, &header, false);
                    }
                    self.printer.finding(format_args!(
                        "CorruptBatch: {}: position {position}, base offset {}: stored checksum {:08x}, \
                         computed {computed:08x}; its records are not decoded",
                        self.path.display(),
                        header.base_offset,
                        header.crc
                    ));
                }
                Step::Damage { position, bytes, error } => {
                    self.printer.damage(self.path, position, bytes, &error.to_string())?;
                    self.printer.finding(format_args!(
                        "CorruptBatch: {}: position {position}: {error}; the next valid batch begins {bytes} \
                         bytes later",
                        self.path.display()
                    ));
                }
                Step::End { valid_bytes, trailing_bytes, zero } => {
                    let counts = (batches, records);
                    let corrupt = self.printer.findings > findings_before;
                    let name = if is_cut {
                        None
                    } else {
                        self.tail(kind, counts, valid_bytes, trailing_bytes, zero)?
                    };
                    let name = name.or(corrupt.then_some("CorruptBatch"));
                    if self.printer.options.json {
                        json::file_end(&mut self.printer.out, counts, valid_bytes, trailing_bytes, name);
                    }
                    progress.finish_and_clear();
                    return self.printer.flush_if_full();
                }
            }
        }
    }

    /// Reports what follows the last batch. Returns the name of the fault, if there is one.
    fn tail(
        &mut self,
        kind: Kind,
        (batches, _): (u64, u64),
        valid_bytes: u64,
        trailing_bytes: u64,
        zero: bool,
    ) -> Result<Option<&'static str>, Failure> {
        let shown = self.path.display();
        if batches == 0 && kind == Kind::Foreign && !Kind::is_renamed(&self.path.local) {
            self.printer.ignore(self.path);
            return Ok(None);
        }

        if batches == 0 && !self.printer.options.like_kafka {
            self.printer.text_line("0 batches")?;
        }

        if trailing_bytes > 0 && self.is_active {
            if !zero {
                self.printer.note(format_args!(
                    "note: {shown}: the bytes from position {valid_bytes} on are not a complete batch; the running node may be writing it"
                ));
            }
            return Ok(None);
        }

        if trailing_bytes > 0 && self.store.is_some_and(|store| store.may_be_torn) {
            if !zero {
                self.printer.note(format_args!(
                    "note: {shown}: the bytes from position {valid_bytes} on are not a complete batch; if a crash has left them, the next open removes them"
                ));
            }
            return Ok(None);
        }

        if trailing_bytes > 0 {
            let name = self.path.file_name();
            if self.printer.options.bytes_max.is_none() {
                self.printer
                    .text_line(format_args!("Found {trailing_bytes} invalid bytes at the end of {name}"))?;
            }
            let what =
                if zero { "zero bytes (preallocated space)" } else { "bytes without a complete batch" };
            let text = format!(
                "TornTail: {shown}: the last valid batch ends at byte {valid_bytes}; {trailing_bytes} {what} follow"
            );
            if matches!(kind, Kind::Part(..)) {
                // An incomplete download is normal: no node reads it, and the next start removes it.
                self.printer.note(text);
                return Ok(None);
            }
            self.printer.finding(text);
            return Ok(Some("TornTail"));
        }

        if batches == 0 && matches!(kind, Kind::Checkpoint(..) | Kind::Bootstrap) {
            self.printer.finding(format_args!("SnapshotInvalid: {shown}: the snapshot has no batch"));
            return Ok(Some("SnapshotInvalid"));
        }
        Ok(None)
    }

    fn in_range(&self, header: &BatchHeader) -> bool {
        header.base_offset <= self.printer.options.offset_to && header.last_offset() >= self.offset_from
    }

    fn batch_line(&mut self, position: u64, header: &BatchHeader, valid: bool) {
        if self.printer.options.json {
            json::batch(&mut self.printer.out, position, header, valid);
        } else {
            text::batch(&mut self.printer.out, position, header, valid);
        }
    }

    /// Prints a batch with a correct checksum and its records. Returns the number of records.
    fn batch(&mut self, position: u64, batch: &Batch<'_>) -> Result<u64, Failure> {
        let header = *batch.header();
        if !self.in_range(&header) {
            return Ok(0);
        }

        self.batch_line(position, &header, true);
        if self.records == Records::None {
            return self.printer.flush_if_full().map(|()| 0);
        }

        let mut scratch = std::mem::take(&mut self.scratch);
        scratch.clear();
        let bytes = match header.compression() {
            Ok(Compression::None) => Ok(batch.records_bytes()),
            Ok(compression) => {
                decompress(compression, batch.records_bytes(), DECOMPRESSED_BYTES_MAX, &mut scratch)
                    .map(|()| &*scratch)
            }
            Err(error) => Err(error),
        };

        let mut records = 0u64;
        let mut bad = None;
        match bytes {
            Err(error) => bad = Some((header.base_offset, error)),
            Ok(bytes) => {
                for record in batch.records_general(bytes) {
                    match record {
                        Ok(general) => self.record(position, &header, &general)?,
                        Err(error) => {
                            bad = Some((header.base_offset.saturating_add(records.cast_signed()), error));
                            break;
                        }
                    }
                    records += 1;
                }
            }
        }
        self.scratch = scratch;

        if let Some((offset, error)) = bad {
            self.printer.damage(self.path, position, header.size() as u64, &error.to_string())?;
            self.printer.finding(format_args!(
                "CorruptBatch: {}: position {position}, base offset {}: the checksum is correct, but records from \
                 offset {offset} cannot be read: {error}",
                self.path.display(),
                header.base_offset
            ));
        }
        Ok(records)
    }

    /// Prints a record if its offset is in the range.
    #[inline]
    fn record(
        &mut self,
        position: u64,
        header: &BatchHeader,
        general: &GeneralRecord<'_>,
    ) -> Result<(), Failure> {
        let offset = general.record.offset;
        if offset < self.offset_from || offset > self.printer.options.offset_to {
            return Ok(());
        }

        let like_kafka = self.printer.options.like_kafka;
        if like_kafka {
            self.note_gap(offset);
        }

        if let Some(store) = self.store.filter(|_| !header.is_control() && self.records != Records::Metadata)
        {
            return self.record_of_store(store, header, general);
        }

        let mut content = self.content(header, general);
        let secrets = self.printer.options.secrets;
        let shows_text = self.is_of_topic == Some(true) && !self.printer.options.hides_all;
        if secrets == Secrets::Hidden && !(shows_text && matches!(content, Content::Text)) {
            self.printer.has_hidden |= content.hide_secrets();
        }

        if self.printer.options.json {
            json::record(&mut self.printer.out, header, general, &content, secrets);
        } else if self.printer.options.payload_only {
            text::payload_only(&mut self.printer.out, &general.record, &content);
        } else {
            text::record(&mut self.printer.out, header, general, &content, like_kafka);
        }

        if let Content::Bad(error, _) = content {
            self.printer.finding(format_args!(
                "{}: offset {offset}, in the batch at position {position}: the value cannot be decoded: {error}",
                self.path.display()
            ));
        }
        self.printer.flush_if_full()
    }

    fn record_of_store(
        &mut self,
        store: StoreFile,
        header: &BatchHeader,
        general: &GeneralRecord<'_>,
    ) -> Result<(), Failure> {
        let Printer { options, out, has_hidden_bytes, .. } = &mut *self.printer;
        let is_wanted = self.records == Records::Text;
        let bytes = (is_wanted && options.secrets == Secrets::Shown).then(|| general.record.payload());
        *has_hidden_bytes |= is_wanted && bytes.is_none();

        if options.json {
            store.json(out, header, &general.record, bytes);
        } else {
            store.text(out, header, &general.record, bytes);
        }
        self.printer.flush_if_full()
    }

    fn content<'r>(&mut self, header: &BatchHeader, general: &GeneralRecord<'r>) -> Content<'r> {
        if header.is_control() {
            return Content::of(header, &general.record);
        }

        let is_of_topic = *self
            .is_of_topic
            .get_or_insert_with(|| matches!(Content::of(header, &general.record), Content::Bad(..)));
        match self.records {
            Records::Text => Content::Text,
            Records::MetadataOrText if is_of_topic => Content::Text,
            Records::WithoutPayload => Content::NotShown,
            _ => Content::of(header, &general.record),
        }
    }

    /// A gap is no damage in a compacted topic, so it does not change the exit status.
    fn note_gap(&mut self, offset: i64) {
        let Some(last) = self.last_offset.replace(offset).filter(|last| last.checked_add(1) != Some(offset))
        else {
            return;
        };
        if !std::mem::replace(&mut self.has_gap, true) {
            self.printer.note(format_args!("Non-consecutive offsets in {}", self.path.display()));
        }
        self.printer.note(format_args!("  {last} is followed by {offset}"));
    }
}

/// A progress bar on standard error. It is hidden for small files, or if standard output is a terminal.
fn progress(size: u64) -> ProgressBar {
    if size < PROGRESS_BYTES_MIN || !io::stderr().is_terminal() || io::stdout().is_terminal() {
        return ProgressBar::hidden();
    }
    crate::base::progress::bytes_bar(size)
}
