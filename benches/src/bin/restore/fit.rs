//! The fit of one million partitions with three replicas each.
//!
//! The cluster has 100 brokers with two log directories, and topics of 20 partitions. Each replica has four epochs. In every tenth
//! partition, one replica is behind. The copy lacks every tenth topic.

use kraftlog::image::{Image, Replayer};
use kraftlog::offline::{Replica, ReplicaEpoch, Survey, SurveyPool, SurveyedDir};
use kraftlog::restore::{FitInput, fit};
use kraftlog_benches::input::TIMESTAMP;
use kraftlog_benches::{clock, process};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{
    ArrayBuf, ConfigRecord, FeatureLevelRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord,
    TopicRecord,
};
use kraftlog_codecs::uuid::Uuid;

const MEMORY_BYTES_MAX: u64 = 1 << 30;
const BROKERS: i32 = 100;
const DIRECTORIES: i32 = 2;
const TOPICS: i32 = 50_000;
const TOPIC_PARTITIONS: i32 = 20;
const EPOCHS: i32 = 4;
const EPOCH_RECORDS: i64 = 1_000_000;
const VERSION: MetadataVersion = MetadataVersion::LATEST_PRODUCTION;

/// False if the limit of the memory is exceeded.
pub(crate) fn measure() -> bool {
    let ((image, surveys), inputs) = process::peak_memory(|| (image(), surveys()));
    let (spent, peak) = process::peak_memory(|| {
        clock::each(|| {
            let fit = fit(&FitInput::new(&image, &surveys)).expect("the disks leave no doubt");
            let ends = fit.report().topics.iter().flat_map(|topic| &topic.ends);
            let complete = ends.filter(|end| **end == i64::from(EPOCHS) * EPOCH_RECORDS).count();
            assert_eq!(complete, (TOPICS * TOPIC_PARTITIONS) as usize);
            1
        })
    });
    let peak = peak.max(inputs);
    println!(
        "fit of {} partitions: {:.2} s, {:.2} s of CPU time; memory: {} MiB (limit {}), of which the inputs have {} MiB",
        TOPICS * TOPIC_PARTITIONS,
        spent.wall.as_secs_f64(),
        spent.cpu.as_secs_f64(),
        peak >> 20,
        MEMORY_BYTES_MAX >> 20,
        inputs >> 20,
    );
    peak < MEMORY_BYTES_MAX
}

fn name(topic: i32) -> String {
    format!("team.service.events.{topic:05}")
}

fn id(high: i32, low: i32) -> Uuid {
    Uuid::from_halves(
        (u64::from(high.unsigned_abs()) + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15),
        low.unsigned_abs().into(),
    )
}

/// Each broker with its directory.
fn places(topic: i32, partition: i32) -> [(i32, i32); 3] {
    [0, 33, 67].map(|step| ((topic * 7 + partition + step) % BROKERS, partition % DIRECTORIES))
}

fn image() -> Image {
    let (mut replayer, mut bytes) = (Replayer::default(), Vec::new());
    let mut add = |version: i16, record: MetadataRecord<'_>| {
        bytes.clear();
        record.encode(version, &mut bytes).expect("the version has these fields");
        replayer.apply_record(replayer.next_offset(), &bytes).expect("no record has a conflict");
    };
    add(
        0,
        FeatureLevelRecord { name: METADATA_VERSION, feature_level: VERSION.0, ..Default::default() }.into(),
    );
    for broker_id in 0..BROKERS {
        add(0, RegisterBrokerRecord { broker_id, ..Default::default() }.into());
    }
    for topic in (0..TOPICS).filter(|topic| topic % 10 != 0) {
        let (resource_name, topic_id) = (&*name(topic), id(topic, 9));
        add(0, TopicRecord { name: resource_name, topic_id, ..Default::default() }.into());
        let (name, value) = ("retention.ms", Some("86400000"));
        add(0, ConfigRecord { resource_type: 2, resource_name, name, value, ..Default::default() }.into());
        for partition_id in 0..TOPIC_PARTITIONS {
            let places = places(topic, partition_id);
            let replicas = ArrayBuf::of(places.map(|(broker, _)| broker)).expect("a short list");
            let directories = ArrayBuf::of(places.map(|(broker, at)| id(broker, at))).expect("a short list");
            let record = PartitionRecord {
                partition_id,
                topic_id,
                replicas: replicas.array(),
                isr: replicas.array(),
                leader: places[0].0,
                directories: directories.array(),
                ..Default::default()
            };
            add(VERSION.partition_version(), record.into());
        }
    }
    replayer.image().clone()
}

/// One after the other, and with lists that grow, as `kraftlog restore` reads them from reports.
fn surveys() -> Vec<Survey> {
    let survey = |broker: i32| {
        let mut survey = Survey::default();
        (survey.version, survey.node_id) = (Survey::VERSION, broker);
        survey.directories.extend((0..DIRECTORIES).map(|at| {
            let mut dir = SurveyedDir::default();
            (dir.directory_id, dir.clean_stop) = (id(broker, at), true);
            dir
        }));
        for (topic, partition) in
            (0..TOPICS).flat_map(|topic| (0..TOPIC_PARTITIONS).map(move |id| (topic, id)))
        {
            let places = places(topic, partition);
            if let Some(at) = places.iter().position(|place| place.0 == broker) {
                let is_behind = at == 0 && partition % 10 == 0;
                survey.directories[places[at].1 as usize].replicas.push(replica(topic, partition, is_behind));
            }
        }
        survey
            .directories
            .iter_mut()
            .for_each(|dir| dir.replicas.sort_unstable_by(|a, b| a.name.cmp(&b.name)));
        survey
    };
    let mut pool = SurveyPool::default();
    let shared = |mut survey| {
        pool.share(&mut survey);
        survey
    };
    (0..BROKERS).map(survey).map(shared).collect()
}

fn replica(topic: i32, partition: i32, is_behind: bool) -> Replica {
    let epoch = |number: i32| {
        let mut epoch = ReplicaEpoch::default();
        (epoch.epoch, epoch.offset) = (number, i64::from(number) * EPOCH_RECORDS);
        (epoch.crc, epoch.is_first) = (Some(number.unsigned_abs()), number > 0);
        epoch.crc_before = (number > 0).then_some(!number.unsigned_abs());
        epoch
    };
    let mut replica = Replica::default();
    (replica.name, replica.topic_id) = (format!("{}-{partition}", name(topic)).as_str().into(), id(topic, 9));
    replica.epochs = (0..EPOCHS).map(epoch).collect();
    replica.end = i64::from(EPOCHS) * EPOCH_RECORDS - if is_behind { 500 } else { 0 };
    (replica.high_watermark, replica.gap, replica.bytes) = (replica.end, -1, 1 << 30);
    (replica.last_batch_ms, replica.last_batch_crc) = (TIMESTAMP, Some(replica.end as u32));
    replica
}
