//! Prints the files that have neither batches nor positions: producer snapshots, transaction indexes, and text.

use super::path::DumpPath;
use super::printer::Printer;
use crate::base::exit::Failure;
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::producer_snapshot::{self, Producer};

type Entry = Vec<(&'static str, i64)>;

/// The metadata log has no producers, so its snapshots have no entries.
pub(super) fn producers(printer: &mut Printer<'_>, path: &DumpPath, bytes: &[u8]) -> Result<(), Failure> {
    match producer_snapshot::parse(bytes) {
        Ok(entries) => print(printer, path, entries.map(|entry| entry.map(producer))),
        Err(error) => print(printer, path, [Err(error)].into_iter()),
    }
}

pub(super) fn aborted_transactions(
    printer: &mut Printer<'_>,
    path: &DumpPath,
    bytes: &[u8],
) -> Result<(), Failure> {
    let mut reader = Reader::new(bytes);
    print(
        printer,
        path,
        std::iter::from_fn(|| (!reader.is_empty()).then(|| aborted_transaction(&mut reader))),
    )
}

/// Prints the lines. Control characters of a damaged file must not reach a terminal.
pub(super) fn text(printer: &mut Printer<'_>, bytes: &[u8]) -> Result<(), Failure> {
    let mut lines = 0;
    for line in String::from_utf8_lossy(bytes).lines() {
        if printer.options.json {
            super::json::line(&mut printer.out, line);
        }
        printer.text_line(line.replace(|c: char| c.is_control() && c != '\t', "\u{fffd}"))?;
        lines += 1;
    }
    printer.end_entries(lines)
}

fn print(
    printer: &mut Printer<'_>,
    path: &DumpPath,
    entries: impl Iterator<Item = Result<Entry, DecodeError>>,
) -> Result<(), Failure> {
    let mut count = 0;
    for entry in entries {
        match entry {
            Ok(entry) => printer.entry(&entry)?,
            Err(error) => {
                printer.finding(format_args!(
                    "{}: cannot be read after {count} entries: {error}",
                    path.display()
                ));
                break;
            }
        }
        count += 1;
    }
    printer.end_entries(count)
}

fn producer(producer: Producer) -> Entry {
    let Producer { last_sequence, last_offset, offset_delta, timestamp, .. } = producer;
    let mut entry = vec![
        ("producerId", producer.id),
        ("producerEpoch", producer.epoch.into()),
        ("coordinatorEpoch", producer.coordinator_epoch.into()),
        (super::text::OPTIONAL_OFFSET, producer.transaction_first_offset),
        ("lastTimestamp", timestamp),
    ];

    if last_offset >= 0 {
        entry.extend([
            ("firstSequence", (last_sequence.wrapping_sub(offset_delta) & i32::MAX).into()),
            ("lastSequence", last_sequence.into()),
            ("lastOffset", last_offset),
            ("offsetDelta", offset_delta.into()),
            ("timestamp", timestamp),
        ]);
    }
    entry
}

fn aborted_transaction(reader: &mut Reader<'_>) -> Result<Entry, DecodeError> {
    let mut entry = vec![("version", reader.i16()?.into())];
    for name in ["producerId", "firstOffset", "lastOffset", "lastStableOffset"] {
        entry.push((name, reader.i64()?));
    }
    Ok(entry)
}
