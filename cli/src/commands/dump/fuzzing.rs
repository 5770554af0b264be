//! The reader and both outputs of `dump`, for its fuzz target.

use super::content::Content;
use super::source::{Source, Step};
use super::{json, text};
use crate::base::secrets::Secrets;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::compress::{Compression, decompress};
use std::fs::File;

/// A smaller limit than in the command, because a fuzzer needs thousands of runs per second.
const UNPACKED_BYTES_MAX: usize = 1 << 20;

/// Reads a file and returns its lines of JSON.
pub fn dump_for_fuzzing(file: File) -> Vec<u8> {
    let mut source = Source::open(file).expect("a file");
    let (size, mut at, mut out) = (source.size(), 0, Vec::new());
    loop {
        match source.step().expect("a file in memory") {
            Step::Batch(position, batch) => {
                assert_eq!(position, at);
                at += batch.bytes().len() as u64;
                print(position, &batch, &mut out);
            }
            Step::Corrupt(position, header, _) => {
                assert_eq!(position, at);
                json::batch(&mut out, position, &header, false);
                text::batch(&mut Vec::new(), position, &header, false);
                // Only the position of the next step shows how many bytes were skipped.
                at = source.position();
                assert!(at > position && at <= position + header.size() as u64);
            }
            Step::Damage { position, bytes, error } => {
                assert!(position == at && bytes > 0);
                at += bytes;
                json::damage(&mut out, "\"x\"", position, bytes, &error.to_string());
            }
            Step::End { valid_bytes, trailing_bytes, .. } => {
                // A batch with a wrong checksum at the end was already reported and is not part of the
                // invalid bytes.
                let end = if trailing_bytes > 0 { valid_bytes + trailing_bytes } else { at };
                assert_eq!(end, size);
                return out;
            }
        }
    }
}

fn print(position: u64, batch: &Batch<'_>, out: &mut Vec<u8>) {
    let (header, mut unpacked, mut text) = (*batch.header(), Vec::new(), Vec::new());
    json::batch(out, position, &header, true);
    text::batch(&mut text, position, &header, true);
    let records = match header.compression() {
        Ok(Compression::None) => batch.records_bytes(),
        Ok(codec) => {
            let done = decompress(codec, batch.records_bytes(), UNPACKED_BYTES_MAX, &mut unpacked);
            if done.is_err() {
                return;
            }
            &unpacked
        }
        Err(_) => return,
    };
    for general in batch.records_general(records).map_while(Result::ok) {
        let content = Content::of(&header, &general.record);
        json::record(out, &header, &general, &content, Secrets::Shown);
        text::record(&mut text, &header, &general, &content, false);
        text::payload_only(&mut text, &general.record, &Content::Text);
    }
}
