//! A node whose history is known, and a store in a temporary directory.

use kraftlog_backup::{
    Backup, BackupError, BackupOptions, Identities, Line, Retention, Store, Writer, Written,
};
use kraftlog_core::bare_log::{MetadataDir, RetentionHold};
use kraftlog_core::codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_core::codecs::metadata::{FeatureLevelRecord, MetadataRecord, TopicRecord};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::sim::{Latency, Machine, SimDisk};
use kraftlog_core::io::{BackendChoice, PortableDisk};
use kraftlog_core::{Epoch, LogConfig, MetadataLog, Offset, Preallocation, SnapshotId};
use kraftlog_tools::offline::{Point, state_at};
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;
use std::time::Duration;
use tempfile::TempDir;

pub(crate) const SIMULATED_STORE: &str = "/backups/prod";
pub(crate) const START_MS: i64 = 1_790_000_000_000;

/// One batch with one record.
#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) time_ms: i64,
    pub(crate) topic: Option<String>,
    epoch: Epoch,
    record: Vec<u8>,
}

pub(crate) struct Node {
    dir: TempDir,
    pub(crate) log: MetadataLog,
    pub(crate) epoch: Epoch,
    /// By offset.
    pub(crate) entries: Vec<Entry>,
    pub(crate) snapshots: Vec<SnapshotId>,
    pub(crate) now_ms: i64,
    random: fastrand::Rng,
}

impl Node {
    /// All clusters have one id.
    pub(crate) fn formatted(seed: u64) -> Node {
        Node::with_hold(seed, None)
    }

    /// The retention keeps only the newest snapshot, and runs only on request.
    pub(crate) fn with_hold(seed: u64, hold: Option<RetentionHold>) -> Node {
        let mut node = Node::empty(seed, hold);
        node.elect(1);
        node.append(
            FeatureLevelRecord { name: "metadata.version", feature_level: 25, ..Default::default() }.into(),
            None,
        );
        node.add_topics(1);
        node
    }

    fn empty(seed: u64, hold: Option<RetentionHold>) -> Node {
        let (dir, mut config) = (tempfile::tempdir().unwrap(), LogConfig::default());
        let identity =
            "version=1\nnode.id=7\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\ndirectory.id=Y0_TxaqAQb2tTuW2MXphaA\n";
        std::fs::write(dir.path().join("meta.properties"), identity).unwrap();
        (config.segment_bytes_max, config.batch_bytes_max, config.preallocation) =
            (1024, 512, Preallocation::None);
        (config.clean_every_ms, config.retention_bytes, config.retention_hold) = (0, Some(1), hold);
        let opened = block_on(MetadataDir::open(dir.path(), BackendChoice::Portable)).unwrap();
        let (log, _) = MetadataLog::open_blocking(opened, config).unwrap();
        let (entries, snapshots, random) = (Vec::new(), Vec::new(), fastrand::Rng::with_seed(seed));
        Node {
            dir,
            log,
            epoch: Epoch::ZERO,
            entries,
            snapshots,
            now_ms: START_MS + seed as i64 % 1000,
            random,
        }
    }

    /// Another node with the first records of this one.
    pub(crate) fn copy_until(&self, end: usize) -> Node {
        let mut copy = Node::empty(self.random.clone().u64(..), None);
        for entry in &self.entries[..end] {
            if entry.epoch > copy.epoch {
                copy.elect(entry.epoch.0 - copy.epoch.0);
            }
            copy.add(entry.clone());
        }
        copy.now_ms = self.now_ms;
        copy
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }

    pub(crate) fn end(&self) -> Offset {
        Offset(self.entries.len() as i64)
    }

    pub(crate) fn elect(&mut self, epochs: i32) {
        self.epoch = Epoch(self.epoch.0 + epochs);
        block_on(self.log.initialize_leader_epoch(self.epoch)).unwrap();
    }

    pub(crate) fn add_topics(&mut self, count: usize) {
        for _ in 0..count {
            let topic_id = Uuid::random(|| self.random.u64(..));
            let name = format!("topic-{}", self.random.u64(..));
            self.append(
                TopicRecord { name: &name, topic_id, ..TopicRecord::default() }.into(),
                Some(name.clone()),
            );
        }
    }

    pub(crate) fn append(&mut self, value: MetadataRecord<'_>, topic: Option<String>) {
        let mut record = Vec::new();
        value.encode(0, &mut record).unwrap();
        self.now_ms += 400;
        self.add(Entry { time_ms: self.now_ms, topic, epoch: self.epoch, record });
    }

    fn add(&mut self, entry: Entry) {
        let mut bytes = Vec::new();
        let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(0, entry.epoch.0, entry.time_ms));
        batch.append(None, &entry.record).unwrap();
        batch.finish();
        self.log.append_and_wait(entry.epoch, bytes).unwrap();
        self.entries.push(entry);
    }

    /// A new leader replaces the last records.
    pub(crate) fn lose(&mut self, records: usize) {
        self.entries.truncate(self.entries.len() - records);
        block_on(self.log.follow(Epoch(self.epoch.0 + 1), kraftlog_core::NodeId(8))).unwrap();
        block_on(self.log.truncate_to(self.end())).unwrap();
        self.elect(2);
        self.add_topics(1);
    }

    /// It leaves out the records that are no part of the state.
    pub(crate) fn snapshot(&mut self) -> SnapshotId {
        let id = SnapshotId { end_offset: self.end(), epoch: self.entries.last().unwrap().epoch };
        self.log.update_high_watermark(id.end_offset);
        let mut writer = self.log.create_snapshot_blocking(id).unwrap();
        let state =
            self.entries.iter().enumerate().filter(|(offset, entry)| *offset == 0 || entry.topic.is_some());
        writer.append_blocking(&Vec::from_iter(state.map(|(_, entry)| &entry.record))).unwrap();
        writer.freeze_blocking().unwrap();
        self.snapshots.push(id);
        id
    }

    pub(crate) fn topics_up_to(&self, offset: usize) -> BTreeSet<String> {
        self.entries[..=offset].iter().filter_map(|entry| entry.topic.clone()).collect()
    }
}

pub(crate) struct Folder {
    dir: TempDir,
    pub(crate) store: Store,
}

impl Folder {
    pub(crate) fn new() -> Folder {
        let dir = tempfile::tempdir().unwrap();
        Folder { store: Store::on_disk(PortableDisk::new(), dir.path()), dir }
    }

    pub(crate) fn open_again(&self) -> Store {
        Store::on_disk(PortableDisk::new(), self.dir.path())
    }

    pub(crate) fn path(&self, key: &str) -> PathBuf {
        self.dir.path().join(key)
    }

    pub(crate) fn back_up(&self, dir: &Path) -> Backup {
        self.store.back_up(dir, &options(), &|_| {}).unwrap()
    }

    pub(crate) fn only_line(&self) -> Line {
        let mut lines = self.store.lines().unwrap();
        assert_eq!(lines.len(), 1, "{lines:#?}");
        lines.remove(0)
    }

    /// `None` if no backup has the point.
    pub(crate) fn topics_at(&self, line: &Line, point: Point) -> Option<BTreeSet<String>> {
        let ((name, manifest), into) =
            (self.store.backups_at(line, point).next()?, tempfile::tempdir().unwrap());
        let dir = self.store.unpack(
            &line.key(name),
            Some(&manifest.unwrap()),
            &Identities::default(),
            into.path(),
            &|_| {},
        );
        let state = block_on(state_at(&*PortableDisk::new(), &dir.unwrap(), point, &|_| {})).unwrap();
        Some(state.image.topics().iter().map(|topic| topic.name().to_owned()).collect())
    }
}

pub(crate) fn options() -> BackupOptions {
    BackupOptions::new(std::env::temp_dir())
}

/// Without latency, the disk of a lane works on any thread.
pub(crate) fn store_on(disk: &SimDisk) -> Store {
    let (machine, (sender, of_lane)) = (Machine::with_disk(disk.clone(), Latency::None, 0), channel());
    let lane = Box::new(move |disk| Box::pin(async move { sender.send(disk).unwrap() }) as _);
    machine.rt().spawn_lane("store", Path::new("/"), lane).unwrap();
    machine.run_until_idle();
    Store::on_disk(of_lane.recv().unwrap(), Path::new(SIMULATED_STORE))
}

/// Backs up `dir` with a retention of this range of ages, which may leave a single backup.
pub(crate) fn back_up_and_remove(
    store: Store,
    dir: &Path,
    ages: RangeInclusive<Duration>,
    now: Duration,
) -> Result<Written, BackupError> {
    let mut retention = Retention::new(*ages.start());
    (retention.at_least, retention.age_max) = (NonZeroUsize::MIN, *ages.end());

    let mut written = Writer::new(store, Some(retention)).back_up(dir, &options(), now, &|_| {})?;
    written.removal_error.take().map_or(Ok(written), Err)
}

/// Each earlier backup is too old.
pub(crate) const ONE_SECOND: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::MAX;
