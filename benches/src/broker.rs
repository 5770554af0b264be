//! The log directory of a broker after a clean stop, with replicas as Kafka writes them. Their segments are hard links to the same files.

use crate::input::TIMESTAMP;
use crate::place::must;
use kraftlog::node::NodeConfig;
use kraftlog::offline::Survey;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::epochs::{self, EpochEntry};
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::properties::Properties;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_codecs::{index, names, offsets_file};
use kraftlog_io::{PortableDisk, rt};
use std::fs;
use std::path::Path;

/// After a clean stop, a survey may read this much of each replica.
pub const READ_BYTES_MAX: u64 = 1 << 20;
const SEGMENTS: usize = 3;
const SEGMENT_BYTES: usize = 4 << 20;
const EPOCHS_PER_SEGMENT: usize = 2;
const TOPIC_PARTITIONS: usize = 10;
const IDENTITY: &str =
    "version=1\nnode.id=1\ncluster.id=Q3Bu0TqZTxKyZfXkL9b2Hg\ndirectory.id=R3Bu0TqZTxKyZfXkL9b2Hg\n";

/// What each replica has.
#[derive(Debug, Clone, Copy)]
pub struct Shape {
    /// The size of the value of the one record in a batch.
    pub value_bytes: usize,
    /// The number of producers in a snapshot.
    pub producers: i32,
}

/// Small batches need the most headers to be read. Large ones must not be read.
pub const SHAPES: [Shape; 3] = [
    Shape { value_bytes: 10, producers: 1000 },
    Shape { value_bytes: 16_000, producers: 100 },
    Shape { value_bytes: 1_000_000, producers: 1 },
];

/// A stopped broker.
#[derive(Debug)]
pub struct Broker {
    config: NodeConfig,
    replicas: usize,
    end: i64,
    producer_id_max: i64,
}

impl Broker {
    /// Fills an empty directory.
    ///
    /// # Panics
    /// On any error.
    pub fn create(base: &Path, replicas: usize, shape: Shape) -> Broker {
        let (linked, log_dir) = (base.join("linked"), base.join("logs"));
        [&linked, &log_dir].iter().for_each(|dir| must(fs::create_dir(dir), dir));
        let end = write_segments(&linked, shape);
        let files = Vec::from_iter(
            must(fs::read_dir(&linked), &linked).map(|entry| must(entry, &linked).file_name()),
        );
        let mut offsets = format!("0\n{replicas}\n");
        for number in 0..replicas {
            let (topic, partition) = (number / TOPIC_PARTITIONS, number % TOPIC_PARTITIONS);
            let dir = log_dir.join(format!("topic-{topic}-{partition}"));
            must(fs::create_dir(&dir), &dir);
            files.iter().for_each(|name| must(fs::hard_link(linked.join(name), dir.join(name)), &dir));
            let id = PartitionMetadata { version: 0, topic_id: Uuid::from_halves(1, topic as u64) };
            write(&dir, names::PARTITION_METADATA, id.format());
            offsets += &format!("topic-{topic} {partition} {end}\n");
        }
        write(&log_dir, offsets_file::RECOVERY_POINTS, &offsets);
        write(&log_dir, offsets_file::HIGH_WATERMARKS, &offsets);
        write(&log_dir, names::META_PROPERTIES, IDENTITY);
        write(&log_dir, names::CLEAN_SHUTDOWN, r#"{"version":0,"brokerEpoch":5}"#);
        let text = "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\n\
                    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=9@127.0.0.1:9093\n";
        let mut properties = must(Properties::parse_text(text), base);
        properties.set("log.dirs", log_dir.display().to_string());
        let config = must(NodeConfig::from_properties(&properties), base);
        Broker { config, replicas, end, producer_id_max: i64::from(shape.producers) - 1 }
    }

    /// Surveys it on the portable back end.
    ///
    /// # Panics
    /// If the survey does not have what was written.
    pub fn survey(&self) {
        let survey = rt::block_on(Survey::read(&*PortableDisk::new(), &self.config, &|_| {}));
        assert_eq!(survey.problems, [""; 0]);
        assert_eq!(survey.replicas().count(), self.replicas);
        for replica in survey.replicas() {
            assert_eq!((replica.end, replica.high_watermark), (self.end, self.end));
            assert_eq!(replica.producer_id_max, self.producer_id_max);
            assert!(
                replica.epochs.last().is_some_and(|last| last.is_first && last.crc.is_some()),
                "{replica:?}"
            );
        }
    }
}

/// Writes the files that all replicas share, and returns the end offset.
fn write_segments(dir: &Path, shape: Shape) -> i64 {
    let (value, mut offset, mut epochs) = (vec![7; shape.value_bytes], 0, Vec::new());
    for segment in 0..SEGMENTS {
        let (base, mut log, mut entries, mut indexed) = (offset, Vec::new(), Vec::new(), 0);
        while log.len() < SEGMENT_BYTES {
            let epoch =
                (segment * EPOCHS_PER_SEGMENT + log.len() * EPOCHS_PER_SEGMENT / SEGMENT_BYTES) as i32;
            if epochs.len() == epoch as usize {
                epochs.push(EpochEntry { epoch, start_offset: offset });
            }
            if log.len() - indexed > index::INTERVAL {
                indexed = log.len();
                entries.extend([(offset - base) as u32, indexed as u32].map(u32::to_be_bytes).concat());
            }
            let mut builder = BatchBuilder::new(&mut log, BatchOptions::data(offset, epoch, TIMESTAMP));
            must(builder.append(None, &value), dir);
            offset = builder.finish().next_offset();
        }
        write(dir, &names::segment_name(base), log);
        write(dir, &names::offset_index_name(base), entries);
        write(dir, &names::time_index_name(base), [&TIMESTAMP.to_be_bytes()[..], &[0; 4]].concat());
        write(dir, &names::producer_snapshot_name(offset), producer_snapshot(shape.producers));
    }
    write(dir, names::LEADER_EPOCH_CHECKPOINT, epochs::format(&epochs));
    offset
}

fn producer_snapshot(producers: i32) -> Vec<u8> {
    let mut body = producers.to_be_bytes().to_vec();
    for id in 0..i64::from(producers) {
        // Epoch, sequence, offset, offset delta, and time; then no coordinator and no transaction.
        body.extend([&id.to_be_bytes()[..], &[0; 26], &[0xff; 12]].concat());
    }
    [&1i16.to_be_bytes()[..], &crc32c(&body).to_be_bytes(), &body].concat()
}

#[expect(clippy::disallowed_methods, reason = "these files need not survive a power cut")]
fn write(dir: &Path, name: &str, content: impl AsRef<[u8]>) {
    must(fs::write(dir.join(name), content), dir);
}
