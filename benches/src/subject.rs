//! The log, its snapshots, and its small files, used through the public API.

use crate::input::Records;
use crate::place::must;
use crate::runtime::Runtime;
use kraftlog::bare_log::{Isolation, MetadataDir, Ticket};
use kraftlog::image::{Image, Replayer};
use kraftlog::internal::read_in_order;
use kraftlog::offline::snapshot_image;
use kraftlog::snapshot::{self, read_batches};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, OpenHow, PortableDisk, ThreadRt, atomic};
use std::borrow::Borrow;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::JoinHandle;

/// The choices of a back end.
pub const BACKENDS: [(&str, BackendChoice); 3] =
    [("portable", BackendChoice::Portable), ("auto", BackendChoice::Auto), ("uring", BackendChoice::Uring)];

/// Why a back end is not available on this machine, or `None` if it is.
pub fn refusal(dir: &Path, choice: BackendChoice) -> Option<String> {
    if !BackendChoice::from_env_or(choice).is_ok_and(|chosen| chosen == choice) {
        return Some("KRAFTLOG_IO requires another one".to_owned());
    }
    ThreadRt::open(dir, choice).err().map(|error| {
        let cause = std::error::Error::source(&error).map(|cause| format!(": {cause}"));
        format!("{error}{}", cause.unwrap_or_default())
    })
}

/// The back ends of this machine. It prints why another one is skipped.
pub fn available_backends(dir: &Path) -> Vec<(&'static str, BackendChoice)> {
    let mut available = Vec::new();
    for (name, choice) in BACKENDS {
        match refusal(dir, choice) {
            None => available.push((name, choice)),
            Some(reason) => println!("{name}: skipped, {reason}"),
        }
    }
    available
}

/// Number of records in one call of a snapshot writer, as in Kafka.
const RECORDS_AT_ONCE: usize = 1024;
/// Size of one read of the log, as in a fetch of a follower.
const READ_BYTES: usize = 1 << 20;

/// A log in its own directory, with this process as leader. Clones share it.
#[derive(Clone)]
pub struct Subject {
    path: PathBuf,
    log: MetadataLog,
    /// The epoch of this leader; that of the log if it is only read.
    epoch: Epoch,
}

impl Subject {
    /// Opens a new log with default options in `base`, and starts an epoch.
    ///
    /// # Panics
    /// On any error, like all functions of this module.
    pub fn create(base: &Path, name: &str, choice: BackendChoice) -> Subject {
        let path = base.join(name);
        must(std::fs::create_dir(&path), &path);
        Subject::lead(&path, choice, LogConfig::default())
    }

    /// Gives `work` a new log in the empty directory `path`, whose lane is a task of `runtime`. Then it closes the log.
    pub fn with_task<T>(runtime: &Runtime, path: &Path, work: impl FnOnce(&Subject) -> T) -> T {
        let dir =
            must(runtime.block_on(MetadataDir::open_on(&runtime.executor(), path, runtime.choice())), path);
        let (log, _report) = must(runtime.block_on(MetadataLog::open(dir, LogConfig::default())), path);
        let subject = Subject { path: path.to_path_buf(), epoch: Epoch(1), log };
        must(runtime.block_on(subject.log.initialize_leader_epoch(subject.epoch)), path);

        let result = work(&subject);
        must(runtime.block_on(subject.log.close()), path);
        result
    }

    /// Opens the log in the directory `path`, and starts the next epoch.
    pub fn lead(path: &Path, choice: BackendChoice, config: LogConfig) -> Subject {
        let mut subject = Subject::open_with(path, choice, config);
        subject.epoch = Epoch(subject.epoch.0 + 1);
        must(block_on(subject.log.initialize_leader_epoch(subject.epoch)), path);
        subject
    }

    /// Opens the log in the directory `path` with default options, to read it.
    pub fn open(path: &Path, choice: BackendChoice) -> Subject {
        Subject::open_with(path, choice, LogConfig::default())
    }

    /// Opens the log in the directory `path`, to read it.
    pub fn open_with(path: &Path, choice: BackendChoice, config: LogConfig) -> Subject {
        let dir = must(block_on(MetadataDir::open(path, choice)), path);
        let (log, _report) = must(MetadataLog::open_blocking(dir, config), path);
        Subject { path: path.to_path_buf(), epoch: log.last_epoch(), log }
    }

    /// Reads the log from start to end, which checks the CRC of each batch. Returns the number of bytes.
    pub fn read_all(&self) -> u64 {
        let (mut next, mut bytes) = (self.log.start_offset(), 0);
        while next < self.log.end_offset() {
            let read = must(block_on(self.log.read(next, Isolation::Uncommitted, READ_BYTES)), &self.path);
            next = read.next;
            bytes += read.bytes.len() as u64;
        }
        bytes
    }

    /// Reads the batch that has this offset, which checks its CRC. Returns the number of bytes.
    pub fn read_one(&self, offset: Offset) -> u64 {
        must(block_on(self.log.read(offset, Isolation::Uncommitted, 1)), &self.path).bytes.len() as u64
    }

    /// Starts a thread that reads each batch as soon as it can be read, as a fetch of a follower does. It ends when the log
    /// is closed, and returns the number of bytes.
    pub fn start_follower(&self) -> JoinHandle<usize> {
        let (log, mut watch, path) = (self.log.clone(), self.log.watch(), self.path.clone());
        let mut next = log.end_offset();
        std::thread::spawn(move || {
            let mut bytes = 0;
            while kraftlog_io::rt::block_on(watch.wait_for(|ends| ends.end > next)).is_some() {
                let Ok(read) = block_on(log.read(next, Isolation::Uncommitted, 1 << 20)) else { break };
                assert!(read.next > next, "{}: nothing to read at {next}", path.display());
                next = read.next;
                bytes += read.bytes.len();
            }
            bytes
        })
    }

    /// The log itself.
    pub fn log(&self) -> &MetadataLog {
        &self.log
    }

    /// The epoch of this leader.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Queues a batch.
    pub fn append(&self, batch: Vec<u8>) -> Ticket {
        must(self.log.append_as_leader(self.epoch, batch), &self.path)
    }

    /// Appends a batch and blocks this thread until it is durable.
    pub fn append_durably(&self, batch: Vec<u8>) {
        must(self.log.append_and_wait(self.epoch, batch), &self.path);
    }

    /// Appends a batch and waits until it is durable.
    pub async fn append_durably_as_task(&self, batch: Vec<u8>) {
        must(self.append(batch).durable().await, &self.path);
    }

    /// Appends one batch after the other from a task of tokio.
    pub fn append_from_tokio(&self, batches: Vec<Vec<u8>>) {
        thread_local! {
            static TOKIO: tokio::runtime::Runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        }
        TOKIO.with(|tokio| {
            tokio.block_on(async {
                for batch in batches {
                    self.append_durably_as_task(batch).await;
                }
            });
        });
    }

    /// Writes a snapshot of the complete log. Returns its path and length.
    pub fn write_checkpoint(&self, records: &Records) -> Checkpoint {
        self.write_checkpoint_of(std::iter::once(records))
    }

    /// As [`write_checkpoint`](Subject::write_checkpoint), for records that do not fit into the memory.
    pub fn write_checkpoint_of<R: Borrow<Records>>(&self, pieces: impl Iterator<Item = R>) -> Checkpoint {
        let end_offset = self.log.durable_end();
        self.log.update_high_watermark(end_offset);
        let id = SnapshotId { end_offset, epoch: self.epoch };
        let mut writer = must(self.log.create_snapshot_blocking(id), &self.path);
        for records in pieces {
            let mut list = Vec::with_capacity(RECORDS_AT_ONCE);
            for record in records.borrow().iter() {
                list.push(record);
                if list.len() == RECORDS_AT_ONCE {
                    must(writer.append_blocking(&list), &self.path);
                    list.clear();
                }
            }
            must(writer.append_blocking(&list), &self.path);
        }
        let frozen = must(writer.freeze_blocking(), &self.path);
        let part_dir = self.path.join(kraftlog_codecs::names::METADATA_PARTITION_DIR);
        Checkpoint { id, path: kraftlog::internal::checkpoint_path(&part_dir, id), bytes: frozen.bytes }
    }

    /// Reads a snapshot as a stream, with a lane that reads ahead, and decodes every record. Returns the
    /// number of records.
    pub fn load_ahead(&self, checkpoint: &Checkpoint) -> u64 {
        let mut reader = must(block_on(self.log.open_snapshot(checkpoint.id)), &checkpoint.path);
        let mut records = 0;
        while let Some(batch) = must(block_on(reader.next_batch()), &checkpoint.path) {
            if !batch.is_control() {
                records += decode(&must(Batch::parse(batch.bytes()), &checkpoint.path), &checkpoint.path);
            }
        }
        records
    }

    /// The log end offset.
    pub fn end_offset(&self) -> Offset {
        self.log.end_offset()
    }

    /// Closes the log.
    pub fn close(self) {
        must(self.log.close_blocking(), &self.path);
    }
}

const TWO: NonZeroUsize = NonZeroUsize::new(2).expect("two is not zero");

/// A published snapshot.
#[derive(Debug, Clone)]
pub struct Checkpoint {
    /// Its id.
    pub id: SnapshotId,
    /// Its file.
    pub path: PathBuf,
    /// Its length.
    pub bytes: u64,
}

/// Checks CRCs, header, and footer of a snapshot. Returns its length.
pub fn verify(path: &Path) -> u64 {
    must(block_on(snapshot::verify(&*PortableDisk::new(), path)), path).bytes
}

/// Reads a snapshot on this thread and decodes every record. Returns the number of records.
pub fn load(path: &Path) -> u64 {
    let mut records = 0;
    must(
        block_on(read_batches(&*PortableDisk::new(), path, |_, batch| records += decode(batch, path))),
        path,
    );
    records
}

/// As [`load`], on two threads.
pub fn load_on_two_threads(path: &Path) -> u64 {
    let file = must(block_on(PortableDisk::new().open(path, OpenHow::Read)), path);
    let mut records = 0;
    must(
        block_on(read_in_order(&*file, TWO, |batch| decode(batch, path), |_, _, count| records += count)),
        path,
    );
    records
}

/// Reads a snapshot into an image, which gets the offset 1.
pub fn load_image(path: &Path, threads: NonZeroUsize) -> Image {
    let disk = PortableDisk::new();
    must(kraftlog_io::rt::block_on(snapshot_image(&*disk, path, SnapshotId::new(1, 1), threads)), path)
}

/// The number of threads that a loader uses by default.
pub fn processors() -> NonZeroUsize {
    std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}

/// Encodes the snapshot records of an image, each in the memory of the one before it. Returns their bytes.
///
/// # Panics
/// If the image cannot be written.
pub fn write_records(image: &Image) -> usize {
    let (mut records, mut record, mut bytes) =
        (image.snapshot_records().expect("a complete image"), Vec::new(), 0);
    while records.append_next(&mut record) {
        bytes += std::hint::black_box(&record).len();
        record.clear();
    }
    bytes
}

/// Checks and applies the batches of a log, as a loader that catches up.
///
/// # Panics
/// If they do not continue the image.
pub fn replay(image: &Image, log: &[u8]) -> Image {
    let mut replayer = Replayer::new(image.clone());
    for (_, batch) in Batches::new(log) {
        replayer.stage_batch(&batch.expect("a sound batch")).expect("a batch that fits");
    }
    replayer.publish_staged().expect("batches that fit");
    replayer.image().clone()
}

/// Decodes the metadata records of a batch, and returns their number.
fn decode(batch: &Batch<'_>, path: &Path) -> u64 {
    if batch.header().is_control() {
        return 0;
    }

    let (mut records, mut sum) = (0, 0);
    for record in must(batch.records(), path) {
        let record = must(record, path);
        sum += match must(MetadataRecord::decode(record.payload()), path).record {
            MetadataRecord::Partition(partition) => {
                u64::from(partition.leader.cast_unsigned()) + partition.replicas.len() as u64
            }
            MetadataRecord::Topic(topic) => topic.name.len() as u64,
            _ => 1,
        };
        records += 1;
    }
    std::hint::black_box(sum);
    records
}

/// Replaces one small file repeatedly on a lane.
pub struct Swapper {
    ask: Option<SyncSender<usize>>,
    done: Receiver<()>,
}

impl Swapper {
    /// Starts the lane. It replaces `path` with `bytes`.
    pub fn start(path: &Path, bytes: &'static [u8], choice: BackendChoice) -> Swapper {
        let dir = path.parent().unwrap_or(Path::new(".")).to_path_buf();
        let (rt, _report) = must(ThreadRt::open(&dir, choice), path);
        let (ask, asked) = sync_channel::<usize>(1);
        let (tell_done, done) = sync_channel(1);
        let path = path.to_path_buf();
        let lane_path = path.clone();
        let lane = rt.spawn_busy_lane(
            "bench-replace",
            &dir,
            Box::new(move |disk| {
                Box::pin(async move {
                    while let Ok(times) = asked.recv() {
                        for _ in 0..times {
                            must(atomic::replace(&*disk, &lane_path, bytes, 0o644).await, &lane_path);
                        }
                        let _ = tell_done.send(());
                    }
                })
            }),
        );
        must(lane, &path);
        Swapper { ask: Some(ask), done }
    }

    /// Replaces the file `times` times and waits.
    pub fn replace(&self, times: usize) {
        let asked = self.ask.as_ref().is_some_and(|ask| ask.send(times).is_ok());
        assert!(asked && self.done.recv().is_ok(), "the lane has ended");
    }
}

impl Drop for Swapper {
    fn drop(&mut self) {
        self.ask = None;
        // The lane ends when the sender is dropped.
        let _ = self.done.recv();
    }
}
