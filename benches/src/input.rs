//! Creates records, batches, and snapshots for the benches. Each run creates the same data.

use kraftlog_codecs::batch::{BATCH_BYTES_MAX, BatchBuilder, BatchOptions};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{ArrayBuf, Element, MetadataRecord, PartitionRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;

/// Environment variable with the size of the snapshot that is written, verified, and loaded, in MiB.
pub const CHECKPOINT_MIB_ENV: &str = "KRAFTLOG_BENCH_CHECKPOINT_MIB";
/// The default size: small enough for a short run, and much larger than the cache of any CPU.
const CHECKPOINT_MIB: u64 = 128;
/// Number of partitions of each topic.
const PARTITIONS: u64 = 10;
/// Number of topics in one of the [pieces](Records::pieces).
const PIECE_TOPICS: usize = 1000;
/// About the median size of the batches in the log of a real cluster.
pub const SMALL_BATCH_BYTES: usize = 100;
/// The timestamp of all batches. It is constant, so that the input does not depend on the clock.
pub const TIMESTAMP: i64 = 1_700_000_000_000;

/// Size of the metadata records in the snapshot.
///
/// # Panics
/// If the environment variable is not a number of MiB.
pub fn checkpoint_bytes() -> u64 {
    let mib = match std::env::var(CHECKPOINT_MIB_ENV) {
        Ok(text) => match text.parse::<u64>() {
            Ok(mib @ 1..=1_048_576) => mib,
            _ => panic!("{CHECKPOINT_MIB_ENV} is `{text}`, expected a number of MiB"),
        },
        Err(_) => CHECKPOINT_MIB,
    };
    mib << 20
}

/// Encoded metadata records in one buffer.
#[derive(Debug, Default, Clone)]
pub struct Records {
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Records {
    /// Creates topics with ten partitions and three replicas for each, until there are `bytes` bytes.
    pub fn topics(bytes: u64) -> Records {
        let mut records = Records::default();
        let mut topic = 0;
        while (records.bytes.len() as u64) < bytes {
            records.add_topic(topic);
            topic += 1;
        }
        records
    }

    /// Creates `partitions` partitions, rounded up to complete topics, piece by piece. So the number of partitions
    /// does not change the memory that the input needs.
    pub fn pieces(partitions: u64) -> impl Iterator<Item = Records> {
        let topics = partitions.div_ceil(PARTITIONS);
        (0..topics).step_by(PIECE_TOPICS).map(move |first| {
            let mut records = Records::default();
            (first..topics.min(first + PIECE_TOPICS as u64)).for_each(|topic| records.add_topic(topic));
            records
        })
    }

    fn add_topic(&mut self, topic: u64) {
        let topic_id = Uuid::from_halves(0x6b72_6166_746c_6f67, topic);
        let name = format!("bench-topic-{topic:08}");
        self.add(0, TopicRecord { name: &name, topic_id, ..Default::default() }.into());
        for partition in 0..PARTITIONS {
            let leader = 1000 + ((topic + partition) % 5) as i32;
            let nodes = [leader, leader + 1, leader + 2];
            let replicas = array(nodes);
            let directories = array(nodes.map(|node| Uuid::from_halves(0x6469_7265_6374_6f72, node as u64)));
            let record = PartitionRecord {
                partition_id: partition as i32,
                topic_id,
                replicas: replicas.array(),
                isr: replicas.array(),
                leader,
                leader_epoch: 3,
                partition_epoch: 7,
                directories: directories.array(),
                ..Default::default()
            };
            self.add(MetadataVersion::LATEST_PRODUCTION.partition_version(), record.into());
        }
    }

    /// Adds a record that can be encoded at this version.
    pub fn add(&mut self, version: i16, record: MetadataRecord<'_>) {
        if let Err(error) = record.encode(version, &mut self.bytes) {
            unreachable!("a record of the input cannot be encoded: {error}");
        }
        self.ends.push(self.bytes.len());
    }

    /// Number of records.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// The bytes of each record, in order.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        starts.zip(&self.ends).map(|(start, end)| &self.bytes[start..*end])
    }

    /// The records in consecutive data batches of at most 8 MiB.
    pub fn batches(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.bytes.len() + self.bytes.len() / 4);
        let mut rest = self.iter().peekable();
        let mut offset = 0;
        while rest.peek().is_some() {
            let mut builder = BatchBuilder::new(&mut out, BatchOptions::data(offset, 1, TIMESTAMP));
            while let Some(record) = rest.peek() {
                if builder.append(None, record).is_err() {
                    break;
                }
                rest.next();
            }
            offset = builder.finish().next_offset();
        }
        out
    }
}

pub(crate) fn array<'a, T, I, const N: usize>(elements: [I; N]) -> ArrayBuf<T>
where
    T: Element<'static>,
    I: Element<'a, At<'static> = T>,
{
    match ArrayBuf::of(elements) {
        Ok(array) => array,
        Err(error) => unreachable!("{N} elements cannot be encoded: {error}"),
    }
}

/// A batch of `bytes` bytes, or a few bytes less. It contains TopicRecords with long names; the last one is
/// shorter.
///
/// # Panics
/// If `bytes` is below [`SMALL_BATCH_BYTES`] or above 8 MiB.
pub fn batch_of(bytes: usize) -> Vec<u8> {
    assert!((SMALL_BATCH_BYTES..=BATCH_BYTES_MAX).contains(&bytes), "a batch cannot have {bytes} bytes");
    // The names are so long that the largest batch has fewer records than Kafka's limit of 10,000.
    let name = "x".repeat((bytes / 4096).max(249));
    let mut out = Vec::with_capacity(bytes);
    let mut builder =
        BatchBuilder::new(&mut out, BatchOptions { bytes_max: bytes, ..BatchOptions::data(0, 1, TIMESTAMP) });
    let mut name_bytes = name.len();
    while name_bytes > 0 {
        let topic = TopicRecord {
            name: &name[..name_bytes],
            topic_id: Uuid::from_halves(1, 1),
            ..Default::default()
        };
        if builder.append_with(None, |out| MetadataRecord::from(topic).encode(0, out)).is_err() {
            name_bytes -= 1;
        }
    }
    builder.finish();
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::batch::Batch;

    #[test]
    fn batches_have_the_size_asked_for_and_are_valid() {
        for bytes in [SMALL_BATCH_BYTES, 128, 512, 4096, 1 << 20, BATCH_BYTES_MAX] {
            let batch = batch_of(bytes);
            assert!(batch.len() <= bytes && batch.len() + 40 > bytes, "{} for {bytes}", batch.len());
            assert!(Batch::check(&batch).is_ok_and(|batch| batch.check_strict().is_ok()));
        }
    }

    #[test]
    fn records_come_back_out_of_their_batches() {
        let records = Records::topics(20 << 20);
        let bytes = records.batches();
        let mut count = 0;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let Ok(batch) = Batch::check(rest) else { panic!("batch at {}", bytes.len() - rest.len()) };
            let Ok(walk) = batch.records() else { panic!("records at {}", bytes.len() - rest.len()) };
            count += walk
                .filter(|record| record.is_ok_and(|record| MetadataRecord::decode(record.payload()).is_ok()))
                .count();
            rest = &rest[batch.header().size()..];
        }
        assert_eq!(count, records.len());
        assert_eq!(records.iter().map(<[u8]>::len).sum::<usize>(), records.bytes.len());
    }

    #[test]
    fn pieces_contain_the_same_records_as_one_buffer() {
        let records = Records::topics(3 << 20);
        let partitions = records.len() as u64 / (PARTITIONS + 1) * PARTITIONS;
        let pieces: Vec<Records> = Records::pieces(partitions).collect();
        assert!(pieces.len() > 1 && pieces.iter().flat_map(Records::iter).eq(records.iter()));
    }
}
