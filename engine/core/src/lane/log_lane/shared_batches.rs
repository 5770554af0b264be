//! Joins the small appends of a `Leadership` in one group into shared batches, as Kafka's leader does.
//!
//! A header has 61 bytes, and most records have fewer. Each follower, each fetch, and each loader also has work
//! for each batch. No append waits for this, and none is divided or gets other offsets. Nobody has read the
//! batches yet, so all nodes see only the joined one.

use crate::contents::checked::{BatchSummary, Summaries};
use crate::lane::shared::ops::{AnswerTo, AppendOp, LogOp};
use crate::values::config::LogConfig;
use crate::values::outcome::append::Appended;
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions, HEADER_BYTES, patch_offset_and_epoch};
use std::collections::VecDeque;

/// A record has more than 8 bytes, so 64 KiB hold fewer than 8,192 records. In a shared batch, the offset delta
/// and the length of a record then grow by at most one byte each.
const SHARED_BYTES_MAX: usize = 64 << 10;
/// 30 records grow by at most 60 bytes, which is less than their header. So a group stays within its limits.
const APPEND_RECORDS_MAX: i32 = HEADER_BYTES as i32 / 2;

/// Joins neighbours among the first `count` operations, which are appends. Returns how many are left of them.
pub(super) fn share_batches(pending: &mut VecDeque<LogOp>, mut count: usize, config: &LogConfig) -> usize {
    // Such a log does not know which batches have a marker.
    if !config.check_records {
        return count;
    }

    let mut at = 0;
    while at + 1 < count {
        let sharing = count_sharing(pending.range(at..count), config);
        if sharing > 1 {
            let ops = pending.drain(at..at + sharing).map(|op| match op {
                LogOp::Append(op) => op,
                _ => unreachable!("a group has only appends"),
            });
            let joined = join(ops.collect());
            pending.insert(at, LogOp::Append(joined));
            count -= sharing - 1;
        }
        at += 1;
    }
    count
}

/// How many of the first operations can share a batch.
fn count_sharing<'a>(ops: impl Iterator<Item = &'a LogOp>, config: &LogConfig) -> usize {
    let (mut bytes, mut records) = (0, 0);
    let fits = |op: &&LogOp| {
        let LogOp::Append(op @ AppendOp { answer: AnswerTo::Leadership { .. }, .. }) = op else {
            return false;
        };

        // The rules for snapshots need the batch boundaries of markers and of the metadata.version.
        let BatchSummary { header, effects: None } = op.batches.first() else { return false };
        if header.records_count > APPEND_RECORDS_MAX {
            return false;
        }

        bytes += op.bytes.len();
        records += header.records_count;
        bytes <= config.batch_bytes_max.min(SHARED_BYTES_MAX) && records <= config.batch_records_max
    };
    ops.take_while(fits).count()
}

fn join(mut ops: Vec<AppendOp>) -> AppendOp {
    let (mut bytes, summary) = build(&ops);
    let joined_calls = ops.iter().flat_map(AppendOp::calls).skip(1).collect();

    ops[0].appended.last = ops.last().expect("several appends").appended.last;
    let mut joined = ops.swap_remove(0);
    ops.into_iter().for_each(|op| joined.share.absorb(op.share));

    let Appended { first, epoch, .. } = joined.appended;
    patch_offset_and_epoch(&mut bytes, first.0, epoch.0);
    let mut batches = Summaries::new(summary);
    batches.place(first, epoch);
    assert_eq!(batches.last().next(), joined.appended.end(), "each record keeps its offset");

    AppendOp { bytes: bytes.into(), batches, answer: AnswerTo::Leadership { joined_calls }, ..joined }
}

/// One batch with all records, and the time of the last append.
fn build(ops: &[AppendOp]) -> (Vec<u8>, BatchSummary) {
    let [first, .., last] = ops else { unreachable!("only several appends share a batch") };
    assert_eq!(first.appended.epoch, last.appended.epoch, "a control batch begins each epoch");

    let bytes_max = ops.iter().map(|op| op.bytes.len()).sum();
    let options = BatchOptions::data(0, 0, last.batches.first().header.max_timestamp);
    let mut bytes = Vec::with_capacity(bytes_max);
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions { bytes_max, ..options });

    for op in ops {
        let records =
            Batch::parse(&op.bytes).and_then(|batch| batch.records()).expect("this leader built it");
        for record in records {
            let record = record.expect("this leader built it");
            builder.append(None, record.payload()).expect("a shared batch is smaller than its parts");
        }
    }

    let header = builder.finish();
    // The limit of the cache counts only the length.
    bytes.shrink_to_fit();
    (bytes, BatchSummary { header, effects: None })
}
