//! The memory that a process keeps after it has read a large snapshot several times. Each measurement has a process of its own.

use super::images::{commit, topic};
use crate::support::records::version;
use crate::support::{lead, wait};
use kraftlog::bare_log::MetadataDir;
use kraftlog::image::Image;
use kraftlog::loader::Loader;
use kraftlog::offline::snapshot_image;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::metadata::{ArrayBuf, MetadataRecord, PartitionRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, PortableDisk};
use kraftlog_not_run::not_run;
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::Command;

const ID: SnapshotId = SnapshotId { end_offset: Offset(1), epoch: Epoch(1) };
const TOPICS: u64 = 50_000;
const PARTITIONS_PER_TOPIC: i32 = 10;

const TEST: &str = "loader::memory::eight_loads_on_16_threads_leave_little_more_memory_than_on_one";
/// Set in a child process: the reader and the number of threads. The log is in its working directory.
const CHILD: &str = "KRAFTLOG_TEST_LOADS";
const RESIDENT: &str = "RssAnon:";

// A process that had loaded a snapshot of 64 MB eight times had 238 MB with 16 threads, and 101 MB with one.
#[test]
#[ignore = "takes 11 s of CPU; `.ci/long` runs it"]
fn eight_loads_on_16_threads_leave_little_more_memory_than_on_one() {
    if !cfg!(all(target_os = "linux", target_env = "gnu")) {
        return not_run!("measures the allocator of glibc on Linux");
    }
    if let Ok(task) = std::env::var(CHILD) {
        let (reader, threads) = task.split_once(' ').unwrap();
        return read_eight_times(reader, threads.parse().unwrap());
    }

    let dir = tempfile::tempdir().unwrap();
    write_snapshot(dir.path());

    let mut too_large = Vec::new();
    for reader in ["loader", "offline"] {
        let [one, many] = [1, 16].map(|threads| resident_kib(dir.path(), reader, threads));
        println!("{reader}: {one} KiB with one thread, {many} KiB with 16");
        if many * 10 > one * 12 {
            too_large.push(reader);
        }
    }
    assert!(too_large.is_empty(), "more than 1.2 times the memory of one thread: {too_large:?}");
}

fn open(dir: &Path, threads: NonZeroUsize) -> MetadataLog {
    let mut config = LogConfig::default();
    config.load_threads = Some(threads);

    let dir = wait(MetadataDir::open(dir, BackendChoice::Auto)).unwrap();
    MetadataLog::open_blocking(dir, config).unwrap().0
}

fn write_snapshot(dir: &Path) {
    let log = open(dir, NonZeroUsize::MIN);
    lead(&log, 1, 0);
    commit(&log, &[version(33)]);

    let nodes = ArrayBuf::of([1, 2, 3]).unwrap();
    let directories = ArrayBuf::of([1, 2, 3].map(|node| Uuid::from_halves(5, node))).unwrap();
    let partition = |number, partition_id| {
        let record = MetadataRecord::from(PartitionRecord {
            topic_id: Uuid::from_halves(7, number),
            partition_id,
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            replicas: nodes.array(),
            isr: nodes.array(),
            directories: directories.array(),
            ..Default::default()
        });
        let mut bytes = Vec::new();
        record.encode(record.highest_version(), &mut bytes).unwrap();
        bytes
    };

    let mut writer = log.create_snapshot_blocking(ID).unwrap();
    writer.append_blocking(&[version(33)]).unwrap();
    for number in 0..TOPICS {
        let mut records = vec![topic(number)];
        records.extend((0..PARTITIONS_PER_TOPIC).map(|id| partition(number, id)));
        writer.append_blocking(&records).unwrap();
    }
    writer.freeze_blocking().unwrap();
    log.close_blocking().unwrap();
}

fn resident_kib(dir: &Path, reader: &str, threads: usize) -> u64 {
    // The environment may have settings for the allocator.
    let output = Command::new(std::env::current_exe().unwrap())
        .args([TEST, "--exact", "--include-ignored", "--nocapture"])
        .env_clear()
        .env(CHILD, format!("{reader} {threads}"))
        .current_dir(dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");

    let status = String::from_utf8(output.stdout).unwrap();
    status.split_whitespace().skip_while(|word| *word != RESIDENT).nth(1).unwrap().parse().unwrap()
}

/// The work of a child process. Prints its status while it has the last image.
fn read_eight_times(reader: &str, threads: NonZeroUsize) {
    let dir = std::env::current_dir().unwrap();
    let mut last: Option<Image> = None;

    for _ in 0..8 {
        let log = open(&dir, threads);
        let path = log.snapshot_path(ID);
        let loader = (reader == "loader").then(|| Loader::start_without_node(&log).unwrap());

        if let Some(loader) = &loader {
            last = Some(block_on(loader.wait_for(ID.end_offset)).unwrap());
        } else {
            last = Some(block_on(snapshot_image(&*PortableDisk::new(), &path, ID, threads)).unwrap());
        }

        log.close_blocking().unwrap();
        if let Some(loader) = loader {
            // Waits for the end of the loader, which still works after it has published the image.
            assert!(block_on(loader.wait_for(Offset(2))).is_err());
        }
    }

    println!("{}", std::fs::read_to_string("/proc/self/status").unwrap());
    assert!(last.is_none_or(|image| image.topics().len() as u64 == TOPICS));
}
