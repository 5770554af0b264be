//! Prints offset and time indexes like kafka-dump-log, and compares them with their segment.
//!
//! An index that is in use has zeros after its entries. The dump ends there. Kafka prints the first entry even if it is
//! zero. An index is a cache, and every node can rebuild it: a difference is reported, but no data is lost.

use super::kind::Kind;
use super::options::IndexWork;
use super::path::DumpPath;
use super::printer::Printer;
use crate::base::exit::Failure;
use kraftlog_codecs::batch::{BatchHeader, HEADER_BYTES};
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::index::{OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES};
use std::fs::File;
use std::os::unix::fs::FileExt;

struct Index<'i> {
    path: &'i DumpPath,
    bytes: &'i [u8],
    has_times: bool,
    base_offset: i64,
}

#[derive(Clone, Copy)]
struct Entry {
    offset: i64,
    /// A position or a timestamp.
    value: i64,
}

pub(super) fn dump(
    printer: &mut Printer<'_>,
    path: &DumpPath,
    kind: Kind,
    bytes: &[u8],
) -> Result<(), Failure> {
    let name = path.file_name();
    let stem = name.split('.').next().unwrap_or_default();
    let index =
        Index { path, bytes, has_times: kind == Kind::TimeIndex, base_offset: stem.parse().unwrap_or(0) };

    let work = printer.options.index_work;
    let like_kafka = printer.options.like_kafka;
    let count = index.entries().count().max(usize::from(like_kafka && index.slots().next().is_some()));
    let is_called_empty = count == 0 && !(like_kafka && index.has_times);
    if is_called_empty {
        printer.text_line(format_args!("{} is empty.", path.display()))?;
    }
    if work == IndexWork::Print {
        index.print(printer, count)?;
    }

    let fault = index.size_fault().or_else(|| index.order_fault().filter(|_| work == IndexWork::SanityCheck));
    if let Some(fault) = &fault {
        printer.finding(format_args!(
            "IndexInvalid: {}: {fault}; a node rebuilds the index when it starts",
            path.display()
        ));
    }

    if work == IndexWork::SanityCheck {
        if fault.is_none() && !is_called_empty {
            printer.text_line(format_args!("{} passed sanity check.", path.display()))?;
        }
        return printer.end_entries(count as u64);
    }

    let must_compare = like_kafka || work == IndexWork::Verify;
    match super::input::open(&path.with_file_name(format!("{stem}.log"))) {
        Ok(log) if !index.has_times => index.compare_positions(printer, &log),
        Ok(log) if must_compare => index.compare_times(printer, &log),
        Err(failure) if must_compare => printer.skip(failure)?,
        _ => {}
    }
    printer.end_entries(count as u64)
}

impl Index<'_> {
    fn entry_bytes(&self) -> usize {
        if self.has_times { TIME_ENTRY_BYTES } else { OFFSET_ENTRY_BYTES }
    }

    /// The entries and the zeros after them.
    fn slots(&self) -> impl DoubleEndedIterator<Item = Entry> {
        self.bytes.chunks_exact(self.entry_bytes()).filter_map(|bytes| {
            let mut reader = Reader::new(bytes);
            let timestamp = if self.has_times { reader.i64().ok() } else { None };
            let offset = self.base_offset.saturating_add(reader.i32().ok()?.into());
            Some(Entry { offset, value: timestamp.or_else(|| reader.i32().ok().map(i64::from))? })
        })
    }

    fn entries(&self) -> impl Iterator<Item = Entry> {
        self.slots().take_while(|entry| (entry.offset, entry.value) != (self.base_offset, 0))
    }

    fn print(&self, printer: &mut Printer<'_>, count: usize) -> Result<(), Failure> {
        self.slots().take(count).try_for_each(|Entry { offset, value }| {
            let offset = ("offset", offset);
            printer.entry(&if self.has_times {
                [("timestamp", value), offset]
            } else {
                [offset, ("position", value)]
            })
        })
    }

    fn size_fault(&self) -> Option<String> {
        let size = self.bytes.len();
        let entry = self.entry_bytes();
        (!size.is_multiple_of(entry)).then(|| format!("size {size} is not a multiple of {entry}"))
    }

    /// Kafka's sanity check takes the end of the file for the last entry.
    fn order_fault(&self) -> Option<String> {
        let first = self.slots().next()?;
        let last = self.slots().next_back()?;
        if self.has_times && last.value < first.value {
            let cause = if last.value == 0 { ", as in every index that was not closed" } else { "" };
            return Some(format!(
                "the last timestamp {} is below the first one, {}{cause}",
                last.value, first.value
            ));
        }
        (last.offset < self.base_offset)
            .then(|| format!("the last offset {} is below the base offset", last.offset))
    }

    fn compare_positions(&self, printer: &mut Printer<'_>, log: &File) {
        let mismatches = self.entries().filter_map(|Entry { offset, value }| {
            match batch_at(log, value).map(|header| header.last_offset()) {
                Some(last) if last == offset => None,
                Some(last) => Some(format!("  Index offset: {offset}, log offset: {last}")),
                None => Some(format!("  Index offset: {offset}, no batch in the log there")),
            }
        });
        self.report(printer, "Mismatches in", mismatches);
    }

    fn compare_times(&self, printer: &mut Printer<'_>, log: &File) {
        let mismatches = self.with_batches(log).filter_map(|(entry, batch)| {
            let time = batch.filter(|batch| batch.last_offset() == entry.offset)?.max_timestamp;
            (time != entry.value)
                .then(|| format!("  Index timestamp: {}, log timestamp: {time}", entry.value))
        });
        self.report(printer, "Found timestamp mismatch in", mismatches);

        let pairs =
            self.entries().zip(self.entries().skip(1)).filter(|(before, entry)| before.value >= entry.value);
        let unordered = pairs.map(|(before, entry)| {
            format!("  Index timestamp: {}, Previously indexed timestamp: {}", entry.value, before.value)
        });
        self.report(printer, "Found out of order timestamp in", unordered);

        let missing = self.with_batches(log).filter_map(|(entry, batch)| {
            let last = batch.map_or(-1, |batch| batch.last_offset());
            (last != entry.offset)
                .then(|| format!("Indexed offset: {}, found log offset: {last}", entry.offset))
        });
        self.report(printer, "The following indexed offsets are not found in", missing);
    }

    /// Each entry with the next batch that ends at or after its offset.
    fn with_batches(&self, log: &File) -> impl Iterator<Item = (Entry, Option<BatchHeader>)> {
        let mut position = 0;
        let mut batch = batch_at(log, 0);
        self.entries().map(move |entry| {
            while let Some(before) = batch.filter(|batch| batch.last_offset() < entry.offset) {
                position += before.size() as i64;
                batch = batch_at(log, position);
            }
            (entry, batch)
        })
    }

    fn report(&self, printer: &mut Printer<'_>, title: &str, lines: impl Iterator<Item = String>) {
        for (number, line) in lines.enumerate() {
            if number == 0 {
                printer.finding(format_args!("{title} :{}", self.path.display()));
            }
            printer.finding(line);
        }
    }
}

fn batch_at(log: &File, position: i64) -> Option<BatchHeader> {
    let mut header = [0; HEADER_BYTES];
    log.read_exact_at(&mut header, u64::try_from(position).ok()?).ok()?;
    BatchHeader::parse(&header).ok()
}
