//! Prints the files that have neither batches nor positions: producer snapshots, transaction indexes, and text.

use super::printer::Printer;
use crate::exit::Failure;
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::error::DecodeError;
use std::path::Path;

type Entry = Vec<(&'static str, i64)>;

/// The metadata log has no producers, so its snapshots have no entries.
pub(super) fn producers(printer: &mut Printer<'_>, path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let mut reader = Reader::new(bytes);
    match producer_count(&mut reader) {
        Ok(count) => print(printer, path, (0..count).map(|_| producer(&mut reader))),
        Err(error) => print(printer, path, [Err(error)].into_iter()),
    }
}

pub(super) fn aborted_transactions(
    printer: &mut Printer<'_>,
    path: &Path,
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
    path: &Path,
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

fn producer_count(reader: &mut Reader<'_>) -> Result<i32, DecodeError> {
    let (version, crc) = (reader.i16()?, reader.i32()?.cast_unsigned());
    if version != 1 {
        return Err(DecodeError::BadFieldValue);
    }
    if crc != crc32c(reader.rest()) {
        return Err(DecodeError::BadCrc);
    }
    reader.i32()
}

fn producer(reader: &mut Reader<'_>) -> Result<Entry, DecodeError> {
    let (id, epoch, last_sequence, last_offset) =
        (reader.i64()?, reader.i16()?, reader.i32()?, reader.i64()?);
    let (delta, timestamp, coordinator_epoch) = (reader.i32()?, reader.i64()?, reader.i32()?);
    let mut entry = vec![
        ("producerId", id),
        ("producerEpoch", epoch.into()),
        ("coordinatorEpoch", coordinator_epoch.into()),
        (super::text::OPTIONAL_OFFSET, reader.i64()?),
        ("lastTimestamp", timestamp),
    ];
    if last_offset >= 0 {
        entry.extend([
            ("firstSequence", (last_sequence.wrapping_sub(delta) & i32::MAX).into()),
            ("lastSequence", last_sequence.into()),
            ("lastOffset", last_offset),
            ("offsetDelta", delta.into()),
            ("timestamp", timestamp),
        ]);
    }
    Ok(entry)
}

fn aborted_transaction(reader: &mut Reader<'_>) -> Result<Entry, DecodeError> {
    let mut entry = vec![("version", reader.i16()?.into())];
    for name in ["producerId", "firstOffset", "lastOffset", "lastStableOffset"] {
        entry.push((name, reader.i64()?));
    }
    Ok(entry)
}
