//! A process that has no free file handles for a moment keeps its log. This is a separate binary, because the limit applies to
//! the process.

#![cfg(target_os = "linux")]
#![expect(clippy::unwrap_used, reason = "a test fails with a panic")]

use kraftlog::bare_log::{AppendError, MetadataDir};
use kraftlog::io::rt::block_on;
use kraftlog::io::{BackendChoice, ThreadRt};
use kraftlog::node::{Node, NodeConfig, StartOptions};
use kraftlog::wal::WalOptions;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fs::File;
use std::path::PathBuf;
use std::sync::Mutex;

/// A `NoOpRecord`.
const RECORD: [u8; 4] = [1, 20, 0, 0];
/// More than any operation needs.
const FREE_MAX: usize = 9;

/// The tests change the same limit.
static LIMIT: Mutex<()> = Mutex::new(());

/// Calls `operation` with each small number of free handles. It may refuse, but only until there are more of them.
fn with_few_handles(operation: impl Fn(&MetadataLog) -> Result<(), ErrorKind>) {
    let _one_by_one = LIMIT.lock().unwrap();
    let limits = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(256), ..limits }).unwrap();
    for choice in [BackendChoice::Portable, BackendChoice::Auto] {
        let dir = tempfile::tempdir().unwrap();
        // Every append needs a new segment.
        let mut config = LogConfig::default();
        config.segment_bytes_max = 100;
        let opened = block_on(MetadataDir::open(dir.path(), choice)).unwrap();
        let (log, _) = MetadataLog::open_blocking(opened, config).unwrap();
        operation(&log).unwrap();
        let mut refused = 0;
        for free in 0..=FREE_MAX {
            let mut handles: Vec<File> = std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
            handles.truncate(handles.len() - free);
            if let Err(kind) = operation(&log) {
                assert_eq!(kind, ErrorKind::Retry, "{free} free handles");
                refused += 1;
            }
            drop(handles);
            operation(&log).unwrap();
        }
        assert!((1..FREE_MAX).contains(&refused), "{refused} were refused");
        log.close_blocking().unwrap();
    }
    setrlimit(Resource::Nofile, limits).unwrap();
}

fn append(log: &MetadataLog) -> Result<(), AppendError> {
    let mut batch = Vec::new();
    let mut builder = BatchBuilder::new(&mut batch, BatchOptions::data(0, 1, 0));
    builder.append(None, &RECORD).unwrap();
    builder.finish();
    log.append_at(log.end_offset(), Epoch(1), batch)?.durable_blocking().map(drop)
}

fn broker(dirs: &[String]) -> NodeConfig {
    let properties = [
        ("process.roles", "broker"),
        ("node.id", "1"),
        ("listeners", "PLAINTEXT://h:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "h:9093"),
        ("log.dirs", &dirs.join(",")),
    ];
    NodeConfig::from_properties(&properties.into_iter().collect()).unwrap()
}

#[test]
fn an_append_can_be_tried_again() {
    with_few_handles(|log| append(log).map_err(|error| error.kind()));
}

#[test]
fn a_truncation_can_be_tried_again() {
    with_few_handles(|log| {
        while log.end_offset() < Offset(3) {
            append(log).map_err(|error| error.kind())?;
        }
        block_on(log.truncate_to(Offset(1))).map(drop).map_err(|error| error.kind())
    });
}

/// Work that ran together used up the handles: healthy directories were offline, and the log did not open.
#[test]
fn a_start_and_an_open_need_few_handles_although_their_work_runs_together() {
    const DIRS: usize = 24;
    let _one_by_one = LIMIT.lock().unwrap();
    let root = tempfile::tempdir().unwrap();
    if let Err(error) = ThreadRt::open(root.path(), BackendChoice::Uring) {
        return kraftlog_not_run::not_run!("{error}");
    }
    let dirs: Vec<String> = (0..DIRS).map(|dir| format!("{}/{dir}", root.path().display())).collect();
    let start = || {
        let (mut options, mut config) = (StartOptions::default(), LogConfig::default());
        (options.backend, config.segment_bytes_max) = (BackendChoice::Uring, 100);
        let node = block_on(Node::start_with(broker(&dirs), options)).unwrap();
        assert!(node.offline_dirs().is_empty(), "{:?}", node.offline_dirs());
        MetadataLog::open_blocking(node.metadata_dir().clone(), config).unwrap().0
    };
    let log = start();
    (0..60).for_each(|_| append(&log).unwrap());
    log.close_blocking().unwrap();

    let limits = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(256), ..limits }).unwrap();
    let mut handles: Vec<File> = std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
    // One for the lock of each directory.
    handles.truncate(handles.len() - DIRS - FREE_MAX);
    let log = start();
    assert_eq!(log.end_offset(), Offset(60));
    handles.extend(std::iter::from_fn(|| File::open("/dev/null").ok()));
    handles.truncate(handles.len() - FREE_MAX);
    let reads = (0..59).map(|from| log.read(Offset(from), kraftlog::bare_log::Isolation::Uncommitted, 1));
    for (from, read) in (0..).zip(kraftlog::io::rt::block_on(kraftlog::io::together(reads.collect()))) {
        assert_eq!(read.unwrap().start, Offset(from));
    }
    log.close_blocking().unwrap();
    setrlimit(Resource::Nofile, limits).unwrap();
}

#[test]
fn small_reads_of_many_logs_keep_few_handles_and_give_them_back_for_an_append() {
    const LOGS: usize = 4;
    const SEGMENTS: i64 = 20;
    let _one_by_one = LIMIT.lock().unwrap();
    let limits = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(256), ..limits }).unwrap();
    let all_handles = || Vec::from_iter(std::iter::from_fn(|| File::open("/dev/null").ok()));
    let read = |log: &MetadataLog, from| {
        block_on(log.read(Offset(from), kraftlog::bare_log::Isolation::Uncommitted, 1))
    };

    let dirs = [(); LOGS].map(|()| tempfile::tempdir().unwrap());
    let logs = dirs.each_ref().map(|dir| {
        let mut config = LogConfig::default();
        (config.segment_bytes_max, config.tail_cache_bytes_max) = (100, 0);
        let dir = block_on(MetadataDir::open(dir.path(), BackendChoice::Portable)).unwrap();
        let (log, _) = MetadataLog::open_blocking(dir, config).unwrap();
        (0..=SEGMENTS).for_each(|_| append(&log).unwrap());
        log
    });

    let free_before = all_handles().len();
    for log in &logs {
        (0..SEGMENTS).for_each(|from| drop(read(log, from).unwrap()));
    }
    let handles = all_handles();
    let kept = free_before - handles.len();
    assert!(kept <= 4 * LOGS + 256 / 16, "{kept} handles");

    // The first log has all that are kept, and without `RWF_NOWAIT` there are none.
    if kept > 4 * LOGS {
        append(&logs[LOGS - 1]).unwrap();
        assert_eq!(read(&logs[0], SEGMENTS).unwrap().start, Offset(SEGMENTS));
    }
    drop(handles);
    for log in logs {
        log.close_blocking().unwrap();
    }
    setrlimit(Resource::Nofile, limits).unwrap();
}

// On a full disk, the append directly after a purge could find no space.
#[test]
fn no_purged_segment_is_open_when_the_purge_returns() {
    let _one_by_one = LIMIT.lock().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut options = WalOptions::default();
    (options.segment_bytes_max, options.tail_cache_bytes_max) = (100, 0);
    let wal = block_on(options.open(dir.path())).unwrap();

    for offset in 0..40 {
        wal.append_blocking(["record"]).unwrap();
        block_on(wal.records_from(offset).next()).unwrap().unwrap();
    }
    block_on(wal.purge_before(39)).unwrap();

    let open = std::fs::read_dir("/proc/self/fd").unwrap().filter_map(|fd| fd.ok()?.path().read_link().ok());
    let is_purged = |file: &PathBuf| {
        let name = file.file_name().unwrap().to_string_lossy();
        name.split_once(".log").is_some_and(|(base, _)| base.parse::<u64>().unwrap() < 39)
    };
    let purged = open.filter(|file| file.starts_with(dir.path()) && is_purged(file));
    assert_eq!(Vec::from_iter(purged), Vec::<PathBuf>::new());
    block_on(wal.close()).unwrap();
}

/// With `uring`, the kind was `Unsupported`. And each directory that a start could not read or lock was offline.
#[test]
fn a_start_with_any_number_of_handles_is_complete_or_can_be_tried_again() {
    let _one_by_one = LIMIT.lock().unwrap();
    let root = tempfile::tempdir().unwrap();
    let dirs: Vec<String> = (0..4).map(|dir| format!("{}/{dir}", root.path().display())).collect();
    let start = |backend| {
        let mut options = StartOptions::default();
        options.backend = backend;
        block_on(Node::start_with(broker(&dirs), options)).map(|node| node.offline_dirs().len())
    };
    start(BackendChoice::Portable).unwrap();

    let limits = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(256), ..limits }).unwrap();
    for backend in [BackendChoice::Portable, BackendChoice::Uring] {
        let mut handles: Vec<File> = std::iter::from_fn(|| File::open("/dev/null").ok()).collect();
        let started = loop {
            match start(backend) {
                Err(error) if error.kind() == ErrorKind::Retry => drop(handles.pop().expect("a handle")),
                other => break other,
            }
        };
        drop(handles);

        match started {
            Ok(offline) => assert_eq!(offline, 0),
            Err(error) => {
                let lasting = ThreadRt::open(root.path(), backend).err();
                kraftlog_not_run::not_run!("{}", lasting.unwrap_or_else(|| panic!("{error:?}")));
            }
        }
    }
    setrlimit(Resource::Nofile, limits).unwrap();
}
