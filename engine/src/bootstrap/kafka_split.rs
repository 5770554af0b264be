//! How a Kafka controller splits the bootstrap records, and which sets of records it cannot write.
//!
//! From metadata.version 3.6-IV1, a Kafka controller writes its bootstrap transaction in pieces of 10,000 records, whatever
//! their size. Its Raft layer refuses a piece that does not fit into one batch of 8 MiB. It also refuses the empty
//! piece that follows if the number of records is a multiple of 10,000 (KAFKA-21129). The controller then resigns, and so
//! does every next one. kraftlog splits by size (`writes.rs`) and has neither limit.
//!
//! If a Kafka controller stops between two pieces and the metadata.version is in the log, no Kafka can start any more. So
//! [`arrange_for_kafka`] puts that record into the last piece.

use super::writes::{WRITE_RECORDS_MAX, batch_bytes, sets_version, transaction, value};
use kraftlog_codecs::batch::BATCH_BYTES_MAX;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::NoOpRecord;

/// Why no Kafka controller can write the bootstrap records to its log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KafkaLimit {
    /// A piece is larger than a batch.
    #[error(
        "a Kafka controller would write records {first} to {last} of the bootstrap as one batch of {bytes} \
         bytes, but a batch has at most {BATCH_BYTES_MAX}"
    )]
    PieceTooLarge {
        /// The number of its first record in the transaction, from 1. The first record is the Begin record.
        first: usize,
        /// The number of its last record.
        last: usize,
        /// The size of the batch.
        bytes: usize,
    },
    /// The last piece is empty.
    #[error(
        "a Kafka controller would write {records} records in pieces of {WRITE_RECORDS_MAX}, and then an empty \
         one, which it refuses (KAFKA-21129)"
    )]
    EmptyPiece {
        /// The number of records in the transaction.
        records: usize,
    },
}

/// Puts the metadata.version last if a Kafka controller needs several pieces. `added` is the number of records that the
/// controller adds after them, except the End record.
///
/// If only the records after the metadata.version were in the last piece, this adds one or two records without effect.
pub(crate) fn arrange_for_kafka(records: &mut Vec<Vec<u8>>, version: MetadataVersion, added: usize) {
    // With the Begin and the End record.
    let total = records.len() + added + 2;
    if !version.has_transactions() || total <= WRITE_RECORDS_MAX {
        return;
    }
    let Some(at) = records.iter().position(|record| sets_version(record)) else { return };
    let version_record = records.remove(at);
    let (last_piece, needed) = (total % WRITE_RECORDS_MAX, added + 2);
    if (1..needed).contains(&last_piece) {
        let no_op = value(NoOpRecord::default().into());
        records.extend(std::iter::repeat_n(no_op, needed - last_piece));
    }
    records.push(version_record);
}

/// Checks that a Kafka controller can write these records, which include those that it adds. Without transactions, the
/// limits are those of `bootstrap_writes`.
pub fn check_kafka_limits(records: &[Vec<u8>], version: MetadataVersion) -> Result<(), KafkaLimit> {
    if !version.has_transactions() {
        return Ok(());
    }
    let complete = transaction(records);
    for (index, piece) in complete.chunks(WRITE_RECORDS_MAX).enumerate() {
        let start = index * WRITE_RECORDS_MAX;
        // The batch before is usually still open, and Kafka computes the size of the piece as a part of that batch, where
        // offsets need more bytes. The size is the same for all pieces after the first.
        let bytes = batch_bytes(start.min(WRITE_RECORDS_MAX), piece);
        if bytes > BATCH_BYTES_MAX {
            return Err(KafkaLimit::PieceTooLarge { first: start + 1, last: start + piece.len(), bytes });
        }
    }
    match complete.len() % WRITE_RECORDS_MAX {
        0 => Err(KafkaLimit::EmptyPiece { records: complete.len() }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::features::METADATA_VERSION;
    use kraftlog_codecs::metadata::{FeatureLevelRecord, UserScramCredentialRecord};

    const VERSION: MetadataVersion = MetadataVersion(33);

    fn version_record(level: i16) -> Vec<u8> {
        let record = FeatureLevelRecord {
            name: METADATA_VERSION,
            feature_level: level,
            ..FeatureLevelRecord::default()
        };
        value(record.into())
    }

    fn user_named(name: &str) -> Vec<u8> {
        value(UserScramCredentialRecord { name, ..UserScramCredentialRecord::default() }.into())
    }

    fn user() -> Vec<u8> {
        user_named("alice")
    }

    /// The pieces of a Kafka controller that adds `added` records.
    fn pieces(records: &[Vec<u8>], added: usize) -> Vec<Vec<Vec<u8>>> {
        let all = [records, &vec![user(); added]].concat();
        transaction(&all).chunks(WRITE_RECORDS_MAX).map(<[_]>::to_vec).collect()
    }

    #[test]
    fn the_metadata_version_is_in_the_last_piece_of_a_kafka_controller() {
        // `total` includes what the controller adds: Begin, End, and `added` records.
        for (total, added, no_ops) in [
            (10_001, 0, 1),
            (10_002, 0, 0),
            (10_001, 1, 2),
            (10_002, 1, 1),
            (10_003, 1, 0),
            (12_009, 1, 0),
            (19_999, 1, 0),
            (20_001, 1, 2),
        ] {
            let mut records = vec![user(); total - added - 2];
            records[0] = version_record(33);
            arrange_for_kafka(&mut records, VERSION, added);
            let pieces = pieces(&records, added);
            let sum: usize = pieces.iter().map(Vec::len).sum();
            assert_eq!(sum, total + no_ops, "{total} with {added}");
            let place = |piece: &Vec<Vec<u8>>| piece.iter().position(|record| sets_version(record));
            let places: Vec<Option<usize>> = pieces.iter().map(place).collect();
            let (last, before) = places.split_last().unwrap();
            assert!(last.is_some() && before.iter().all(Option::is_none), "{total} with {added}: {places:?}");
            assert_eq!(check_kafka_limits(&[&records[..], &vec![user(); added]].concat(), VERSION), Ok(()));
        }
    }

    #[test]
    fn one_piece_has_the_order_of_kafka_and_earlier_versions_have_only_one() {
        for (count, level) in [(9_997, 33), (9_998, 33), (10_000, 11)] {
            let mut records = vec![user(); count];
            records[0] = version_record(level);
            let before = records.clone();
            arrange_for_kafka(&mut records, MetadataVersion(level), 0);
            assert!(records == before, "{count} records at {level}");
        }
    }

    #[test]
    fn a_write_that_ends_with_an_empty_piece_is_refused() {
        for (count, refused) in [
            (9_997, None),
            (9_998, Some(10_000)),
            (9_999, None),
            (10_000, None),
            (19_998, Some(20_000)),
            (20_000, None),
        ] {
            let mut records = vec![user(); count];
            records[0] = version_record(33);
            let expected = refused.map_or(Ok(()), |records| Err(KafkaLimit::EmptyPiece { records }));
            assert_eq!(check_kafka_limits(&records, VERSION), expected, "{count} records");
            assert_eq!(check_kafka_limits(&records, MetadataVersion(11)), Ok(()), "one atomic write");
        }
    }

    /// Expected: `QuorumController.appendRecords` with a `BatchAccumulator`, both of Kafka 4.4.0, accepts the first number of
    /// bytes, and reports a batch of 8388609 bytes for one more.
    #[test]
    fn the_limit_in_bytes_is_exactly_that_of_kafka() {
        for (short, long, bytes_max, first) in [(0, 9_996, 349_892, 1), (9_998, 9_998, 340_093, 10_001)] {
            let records = |mut more: usize| {
                let mut records = vec![version_record(33)];
                records.extend(std::iter::repeat_n(user(), short));
                for _ in 0..long {
                    let longer = more.min(20_000);
                    more -= longer;
                    records.push(user_named(&"x".repeat(780 + longer)));
                }
                records
            };
            assert_eq!(check_kafka_limits(&records(bytes_max), VERSION), Ok(()));
            let (last, bytes) = (short + long + 3, BATCH_BYTES_MAX + 1);
            let refused = Err(KafkaLimit::PieceTooLarge { first, last, bytes });
            assert_eq!(check_kafka_limits(&records(bytes_max + 1), VERSION), refused);
        }
    }
}
