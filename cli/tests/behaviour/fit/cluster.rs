//! Controller 1 with the directory `d1`, and brokers 11 to 13 with two log directories each: `11a`, `11b`, and so on.

use crate::support::{DYNAMIC, ID, Place, Ran, control_batch};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::names::segment_name;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{ConfigResource, Image};
use kraftlog_io::{PortableDisk, rt};
use kraftlog_tools::offline::{Point, state_at};
use serde_json::Value;
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;

pub(super) const STRAY: &str = ".0123456789abcdef0123456789abcdef-stray";
pub(super) const DELETE: &str = ".0123456789abcdef0123456789abcdef-delete";
pub(super) const FUTURE: &str = ".0123456789abcdef0123456789abcdef-future";
pub(super) const BROKERS: [i32; 3] = [11, 12, 13];
/// The time of the backup.
pub(super) const TIME_MS: i64 = 1_700_000_000_000;

pub(super) struct Cluster {
    pub(super) place: Place,
    /// The metadata records of the backup, each in a batch of its own.
    records: Vec<Vec<u8>>,
}

/// `count` batches of one record in `epoch`. Those with the same offset and `writer` are equal.
#[derive(Clone, Copy)]
pub(super) struct Run {
    epoch: i32,
    count: i64,
    writer: u8,
}

pub(super) fn run(epoch: i32, count: i64) -> Run {
    Run { epoch, count, writer: epoch as u8 }
}

/// Other records in the same epoch.
pub(super) fn again(epoch: i32, count: i64) -> Run {
    Run { epoch, count, writer: 200 }
}

pub(super) fn topic_id(number: u8) -> Uuid {
    Uuid([number; 16])
}

/// For a name such as `11a`.
pub(super) fn directory_id(dir: &str) -> Uuid {
    Uuid::from_halves(7, dir.bytes().fold(0, |id, byte| id << 8 | u64::from(byte)))
}

pub(super) fn batch(offset: i64, epoch: i32, value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(offset, epoch, TIME_MS + offset));
    builder.append(None, value).unwrap();
    builder.finish();
    bytes
}

impl Cluster {
    /// The backup has the three brokers, and no topics yet.
    pub(super) fn new() -> Cluster {
        Cluster::with_version(25)
    }

    /// The same with this metadata.version.
    pub(super) fn with_version(feature_level: i16) -> Cluster {
        let mut cluster = Cluster { place: Place::new(DYNAMIC), records: Vec::new() };
        cluster
            .record(0, FeatureLevelRecord { name: "metadata.version", feature_level, ..Default::default() });
        cluster.identity("backup", 99);
        for id in BROKERS {
            cluster.configure(id, "");
            cluster.identity(&format!("{id}a"), id);
            cluster.identity(&format!("{id}b"), id);
            cluster.record(
                3,
                RegisterBrokerRecord {
                    broker_id: id,
                    broker_epoch: id.into(),
                    fenced: false,
                    rack: None,
                    ..Default::default()
                },
            );
        }
        cluster
    }

    pub(super) fn configure(&self, id: i32, more: &str) {
        let text = format!(
            "process.roles=broker\nnode.id={id}\nlisteners=PLAINTEXT://broker-{id}.example:9092\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers=ctrl-1.example:9093\nlog.dirs={id}a,{id}b\n{more}"
        );
        self.place.write(&format!("{id}.properties"), text);
    }

    fn identity(&self, dir: &str, node: i32) {
        let text =
            format!("version=1\ncluster.id={ID}\nnode.id={node}\ndirectory.id={}\n", directory_id(dir));
        self.place.write(&format!("{dir}/meta.properties"), text);
    }

    /// Appends to the backup, and returns the offset.
    pub(super) fn record<'a>(&mut self, version: i16, record: impl Into<MetadataRecord<'a>>) -> i64 {
        let mut value = Vec::new();
        record.into().encode(version, &mut value).unwrap();
        self.records.push(value);
        let batches = Vec::from_iter((0..).zip(&self.records).map(|(offset, value)| batch(offset, 1, value)));
        self.place.write("backup/__cluster_metadata-0/00000000000000000000.log", batches.concat());
        self.records.len() as i64 - 1
    }

    /// Writes a snapshot at the end of the backup. It has all records of the log.
    pub(super) fn snapshot(&self) {
        let end = self.records.len() as i64;
        let mut bytes = control_batch(0, 1, TIME_MS, ControlRecord::SnapshotHeader(Default::default()));
        bytes.extend((1..).zip(&self.records).flat_map(|(offset, value)| batch(offset, 1, value)));
        bytes.extend(control_batch(end + 1, 1, TIME_MS, ControlRecord::SnapshotFooter(Default::default())));
        self.place.write(&format!("backup/__cluster_metadata-0/{end:020}-0000000001.checkpoint"), bytes);
    }

    /// A topic of the backup, with the replicas of each partition. They are in the first log directory.
    pub(super) fn topic(&mut self, name: &str, id: u8, partitions: &[&[i32]]) -> i64 {
        let mut offset = self.record(0, TopicRecord { name, topic_id: topic_id(id), ..Default::default() });
        for (partition_id, brokers) in (0..).zip(partitions) {
            let replicas = ArrayBuf::of(brokers.iter().copied()).unwrap();
            let directories = ArrayBuf::of(brokers.iter().map(|id| directory_id(&format!("{id}a")))).unwrap();
            let (replicas, directories) = (replicas.array(), directories.array());
            let record = PartitionRecord {
                partition_id,
                topic_id: topic_id(id),
                replicas,
                isr: replicas,
                directories,
                leader: brokers[0],
                leader_epoch: 0,
                partition_epoch: 0,
                ..Default::default()
            };
            offset = self.record(1, record);
        }
        offset
    }

    pub(super) fn config(&mut self, topic: &str, name: &str, value: &str) {
        self.record(
            0,
            ConfigRecord {
                resource_type: 2,
                resource_name: topic,
                name,
                value: Some(value),
                ..Default::default()
            },
        );
    }

    /// Writes a replica that begins at offset 0. `path` is such as `11a/orders-0`.
    pub(super) fn replica(&self, path: &str, id: u8, runs: &[Run]) {
        self.replica_from(path, id, 0, runs);
    }

    pub(super) fn replica_from(&self, path: &str, id: u8, start: i64, runs: &[Run]) {
        let (mut bytes, mut epochs, mut end) = (Vec::new(), BTreeMap::new(), start);
        for Run { epoch, count, writer } in runs {
            epochs.entry(epoch).or_insert(end);
            bytes.extend((end..end + count).flat_map(|offset| batch(offset, *epoch, &[*writer; 40])));
            end += count;
        }
        self.place.write(&format!("{path}/{}", segment_name(start)), bytes);
        let lines = String::from_iter(epochs.iter().map(|(epoch, offset)| format!("{epoch} {offset}\n")));
        self.place.write(&format!("{path}/leader-epoch-checkpoint"), format!("0\n{}\n{lines}", epochs.len()));
        self.place.write(
            &format!("{path}/partition.metadata"),
            format!("version: 0\ntopic_id: {}\n", topic_id(id)),
        );
    }

    /// Each entry is such as `orders 0 100`.
    pub(super) fn offsets(&self, dir: &str, file: &str, entries: &[&str]) {
        self.place.write(
            &format!("{dir}/{file}-offset-checkpoint"),
            format!("0\n{}\n{}\n", entries.len(), entries.join("\n")),
        );
    }

    pub(super) fn info(&self, id: i32) -> Ran {
        self.place.run(&["info", "-c", &format!("{id}.properties"), "--partitions", "--output", "json"])
    }

    /// Writes `ID.json`, and returns the survey in it.
    pub(super) fn survey(&self, id: i32) -> Value {
        let report = self.info(id).out;
        self.place.write(&format!("{id}.json"), &report);
        serde_json::from_str::<Value>(&report).unwrap()["survey"].take()
    }

    pub(super) fn survey_all(&self) {
        BROKERS.iter().for_each(|id| drop(self.survey(*id)));
    }

    /// `restore` with the surveys that were written, and these words.
    pub(super) fn run(&self, words: &str) -> Ran {
        let surveys =
            BROKERS.iter().map(|id| format!("{id}.json")).filter(|name| self.place.path(name).exists());
        let line = format!(
            "restore -c F {} {words}",
            Vec::from_iter(surveys.map(|name| format!("--from {name}"))).join(" ")
        );
        self.place.run(&Vec::from_iter(line.split_whitespace()))
    }

    /// Restores the backup, and returns the report.
    pub(super) fn restore(&self, words: &str) -> Value {
        serde_json::from_str(&succeeded(self.run(&format!("--from backup --yes --output json {words}"))))
            .unwrap()
    }

    /// The message of a restore that is refused, and has changed nothing.
    pub(super) fn refusal(&self, words: &str) -> String {
        let before = self.place.tree();
        let ran = self.run(&format!("--from backup --yes {words}"));
        assert_eq!(ran.code, 5, "{}{}", ran.out, ran.err);
        assert!(self.place.tree() == before, "the refusal has changed something");
        ran.err
    }

    pub(super) fn join(&self, id: i32, words: &str) -> Ran {
        self.place
            .run(&Vec::from_iter(format!("restore -c {id}.properties --join {words}").split_whitespace()))
    }

    /// Surveys, restores, and joins.
    pub(super) fn rescue(&self, words: &str) -> Value {
        self.survey_all();
        let report = self.restore(words);
        BROKERS.iter().for_each(|id| drop(succeeded(self.join(*id, "--from d1 --yes"))));
        report
    }

    /// The restored controller has run, and has elected itself.
    pub(super) fn elect(&self) {
        let (at, part) = (self.image().provenance(), "d1/__cluster_metadata-0");
        let segment = self
            .place
            .tree()
            .into_keys()
            .rfind(|path| path.starts_with(&format!("{part}/0")) && path.ends_with(".log"))
            .unwrap();
        let change = ControlRecord::LeaderChange(Default::default());
        let elected = control_batch(at.end_offset, at.epoch + 1, TIME_MS, change);
        self.place.write(&segment, [self.place.read(&segment), elected].concat());

        let path = format!("{part}/quorum-state");
        let mut vote: Value = serde_json::from_slice(&self.place.read(&path)).unwrap();
        vote["leaderEpoch"] = (at.epoch + 1).into();
        self.place.write(&path, vote.to_string());

        for name in ["kraftlog.state", "leader-epoch-checkpoint"] {
            std::fs::remove_file(self.place.path(part).join(name)).unwrap();
        }
    }

    pub(super) fn image_of(&self, dir: &str) -> Image {
        rt::block_on(state_at(&*PortableDisk::new(), &self.place.path(dir), Point::End, &|_| {}))
            .unwrap()
            .image
    }

    pub(super) fn image(&self) -> Image {
        self.image_of("d1")
    }

    /// The leader and the replicas after the restore. The leader is alone in the ISR.
    pub(super) fn partition(&self, topic: &str, id: i32) -> (i32, Vec<i32>) {
        let image = self.image();
        let partition = image.topics().by_name(topic).unwrap().partition(id).unwrap();
        assert_eq!(Vec::from_iter(partition.isr), [partition.leader]);
        (partition.leader, Vec::from_iter(partition.replicas))
    }

    pub(super) fn topic_config(&self, topic: &str, key: &str) -> Option<String> {
        Some(self.image().configs().get(&ConfigResource::topic(topic))?.get(key)?.as_str().to_owned())
    }

    /// The content of the one file that a join has kept with this end of its path.
    pub(super) fn kept(&self, end: &str) -> Vec<u8> {
        let mut found = self
            .place
            .tree()
            .into_iter()
            .filter(|(path, _)| path.contains("/kraftlog-kept-0.") && path.ends_with(end));
        let (Some((_, (_, Some(bytes)))), None) = (found.next(), found.next()) else {
            panic!("not one kept file {end}")
        };
        bytes
    }
}

/// Returns the output.
pub(super) fn succeeded(ran: Ran) -> String {
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    ran.out
}

/// The option at the beginning of the line of a refusal that contains `text`.
pub(super) fn option_with(refusal: &str, text: &str) -> String {
    let line = refusal
        .lines()
        .find(|line| line.contains(text) && line.contains("--"))
        .unwrap_or_else(|| panic!("{text}: {refusal}"));
    line[line.find("--").unwrap()..].split('#').next().unwrap().to_owned()
}

/// The text on one line, as if no plan had wrapped it.
pub(super) fn flat(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// The commands of the step of a report whose title begins like this.
pub(super) fn commands(report: &Value, title: &str) -> Vec<String> {
    let mut steps = ["steps", "laterSteps"].into_iter().flat_map(|key| report[key].as_array().unwrap());
    let step = steps.find(|step| step["title"].as_str().unwrap().starts_with(title));
    let step = step.unwrap_or_else(|| panic!("no step {title}: {report:#}"));

    step["commands"].as_array().unwrap().iter().map(|command| command.as_str().unwrap().to_owned()).collect()
}

/// Runs a printed line, with this body in the place of one of Kafka's scripts.
pub(super) fn with_script(cluster: &Cluster, name: &str, body: &str, line: &str) -> Ran {
    let path = cluster.place.write(&format!("bin/{name}"), format!("#!/bin/sh\n{body}\n"));
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    cluster.place.shell(&format!("PATH=$PWD/bin:$PATH; {line}"))
}
