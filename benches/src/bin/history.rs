//! `history KRAFTLOG`: measures the command `history` of that program beside `shell`, on three logs of 1 GiB. It needs GNU time.

use kraftlog::image::{Image, Replayer};
use kraftlog_benches::cluster;
use kraftlog_benches::input::TIMESTAMP;
use kraftlog_benches::pairs::median;
use kraftlog_benches::place::{self, must};
use kraftlog_benches::process::run_timed;
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions, Batches};
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::names::segment_name;
use kraftlog_codecs::uuid::Uuid;
use std::path::Path;

const ROUNDS: usize = 3;
const LOG_BYTES: usize = 1 << 30;
const PARTITIONS: i32 = 100_000;

struct Log {
    bytes: Vec<u8>,
    next: i64,
    time_ms: i64,
    random: fastrand::Rng,
    /// The state after the first records.
    image: Image,
    topics: Vec<String>,
}

fn main() {
    let program = std::env::args().nth(1).expect("name the program, as in target/release/kraftlog");
    let program = must(Path::new(&program).canonicalize(), Path::new(&program)).display().to_string();
    let dir = place::fresh(place::beside_program());
    let rows = [
        row(&program, dir.path(), "two empty records a second, and a change each minute", |log| {
            log.add_changes(120)
        }),
        row(&program, dir.path(), "brokers fail and return", Log::add_failures),
        row(&program, dir.path(), "nothing but changes of topics, configs, and ACLs", |log| {
            log.add_changes(0)
        }),
    ];
    println!(
        "Generated logs of 1 GiB without a snapshot, of the mixed cluster with 100,000 partitions, in the page cache. The text goes to `/dev/null`. \
        Medians of {ROUNDS} runs of each process. The memory is the peak of `history` for the first quarter of the log, and for all of it; the difference is the index of its one segment.\n\n\
        | log | `shell` | `history` | ratio | with `--topic` | memory |\n| --- | ---: | ---: | ---: | ---: | ---: |\n{}",
        rows.concat()
    );
}

fn row(program: &str, base: &Path, name: &str, fill: impl Fn(&mut Log)) -> String {
    let mut log = Log::new();
    fill(&mut log);
    log.write(&base.join("all"), LOG_BYTES);
    log.write(&base.join("quarter"), LOG_BYTES / 4);
    let commands: [&[&str]; 4] = [
        &["shell", "all", "ls"],
        &["history", "all"],
        &["history", "all", "--topic", "team-7.*"],
        &["history", "quarter"],
    ];
    let rounds =
        [(); ROUNDS].map(|()| commands.map(|command| run_timed(base, &[&[program], command].concat())));
    let seconds = |at: usize| median(rounds.iter().map(|round| round[at].0).collect());
    let mib = |at: usize| median(rounds.iter().map(|round| round[at].1 / 1024.0).collect());
    let (shell, history, filtered) = (seconds(0), seconds(1), seconds(2));
    let ratio = history / shell;
    format!(
        "| {name} | {shell:.2} s | {history:.2} s | {ratio:.2} | {filtered:.2} s | {:.0} and {:.0} MiB |\n",
        mib(3),
        mib(1)
    )
}

impl Log {
    fn new() -> Log {
        let random = fastrand::Rng::with_seed(1);
        let mut log = Log {
            bytes: Vec::new(),
            next: 0,
            time_ms: TIMESTAMP,
            random,
            image: Image::default(),
            topics: Vec::new(),
        };
        for records in cluster::mixed(PARTITIONS) {
            Vec::from_iter(records.iter()).chunks(10_000).for_each(|records| log.add_batch(records));
        }
        let mut replayer = Replayer::default();
        let apply = |(_, batch): (_, Result<Batch<'_>, _>)| {
            replayer.apply_batch(&batch.expect("a batch")).expect("the records fit")
        };
        Batches::new(&log.bytes).for_each(apply);
        log.image = replayer.image().clone();
        log.topics = log.image.topics().iter().map(|topic| topic.name().to_owned()).collect();
        log
    }

    fn add_failures(&mut self) {
        // No such record is smaller.
        let failures = cluster::failing_brokers(&self.image, LOG_BYTES / 42);
        self.bytes.extend_from_slice(&failures);
    }

    /// Each change is a batch of its own, after this many empty records. What is created is removed ten changes later.
    fn add_changes(&mut self, empty_records: usize) {
        let replicas = ArrayBuf::of([1, 2, 3]).expect("a short list");
        for turn in 0_u64.. {
            if self.bytes.len() > LOG_BYTES {
                return;
            }
            (0..empty_records).for_each(|_| self.add(&[NoOpRecord::default().into()]));
            let (id, name) = (
                Uuid::from_halves((turn / 20).wrapping_mul(0x9e37_79b9_7f4a_7c15), 1),
                format!("team-7.job-{turn}"),
            );
            let (topic, days) =
                (self.topics[self.random.usize(..self.topics.len())].clone(), self.random.i64(1..90));
            let (retention, replicas) = ((days * 86_400_000).to_string(), replicas.array());
            let config = |resource_name| ConfigRecord {
                resource_type: 2,
                resource_name,
                name: "retention.ms",
                value: Some(&retention),
                ..Default::default()
            };
            let partition = |partition_id| PartitionRecord {
                topic_id: id,
                partition_id,
                replicas,
                isr: replicas,
                leader: 1,
                ..Default::default()
            };
            let acl = AccessControlEntryRecord {
                id,
                resource_type: 2,
                resource_name: &topic,
                pattern_type: 3,
                principal: "User:job",
                host: "*",
                operation: 3,
                permission_type: 3,
                ..Default::default()
            };
            self.add(&match turn % 20 {
                0 => {
                    let start = [
                        TopicRecord { name: &name, topic_id: id, ..Default::default() }.into(),
                        config(&name).into(),
                    ];
                    start.into_iter().chain((0..6).map(|number| partition(number).into())).collect()
                }
                1 => vec![acl.into()],
                10 => vec![RemoveTopicRecord { topic_id: id, ..Default::default() }.into()],
                11 => vec![RemoveAccessControlEntryRecord { id, ..Default::default() }.into()],
                _ => vec![config(&topic).into()],
            });
        }
    }

    fn add(&mut self, records: &[MetadataRecord<'_>]) {
        let encoded = Vec::from_iter(records.iter().map(|record| {
            let mut bytes = Vec::new();
            record.encode(0, &mut bytes).map(|()| bytes).expect("version 0 has these fields")
        }));
        self.time_ms += 500;
        self.add_batch(&encoded);
    }

    fn add_batch(&mut self, records: &[impl AsRef<[u8]>]) {
        let mut batch = BatchBuilder::new(&mut self.bytes, BatchOptions::data(self.next, 1, self.time_ms));
        records.iter().for_each(|record| batch.append(None, record.as_ref()).expect("a small batch"));
        self.next = batch.finish().next_offset();
    }

    /// The batches that begin in these first bytes.
    #[expect(clippy::disallowed_methods, reason = "this file need not survive a power cut")]
    fn write(&self, dir: &Path, bytes: usize) {
        assert!(self.bytes.len() >= bytes, "the log is too short");
        let end = Batches::new(&self.bytes).map(|(position, _)| position).find(|position| *position >= bytes);
        must(std::fs::create_dir_all(dir), dir);
        must(std::fs::write(dir.join(segment_name(0)), &self.bytes[..end.unwrap_or(self.bytes.len())]), dir);
    }
}
