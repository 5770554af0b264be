//! `format` writes the same bytes as `kafka-storage format` of Kafka 4.4.0 and 4.3.1.
//!
//! The tests take the times and random numbers from Kafka's files and pass them to this crate.

use crate::support::{Place, fixtures};
use kraftlog::Offset;
use kraftlog::format::{FormatError, FormatPlan, FormatRequest, Layout, QuorumArgument, format_blocking};
use kraftlog::node::{Node, NodeConfig};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::rt::{LaneFn, Rt, block_on};
use kraftlog_io::{BoxFuture, DirId, HeldLock, LockError};
use std::collections::VecDeque;
use std::future::Future;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// A runtime whose clock returns the times of Kafka's files.
struct Script {
    machine: Arc<dyn Rt>,
    now_ms: Mutex<VecDeque<i64>>,
}

impl Rt for Script {
    fn spawn_lane(&self, _: &str, _: &Path, _: LaneFn) -> kraftlog_io::error::Result<()> {
        unreachable!("format needs no lane")
    }
    fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
        unreachable!("format does not sleep")
    }
    fn now(&self) -> Duration {
        let ms = self.now_ms.lock().unwrap().pop_front().expect("Kafka did not read its clock here");
        Duration::from_millis(u64::try_from(ms).unwrap())
    }
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
    fn random(&self) -> u64 {
        7
    }
    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        block_on(future);
    }
    fn dir_id(&self, dir: &Path) -> kraftlog_io::error::Result<DirId> {
        self.machine.dir_id(dir)
    }
    fn lock_dir(&self, dir: &Path) -> Result<Box<dyn HeldLock>, LockError> {
        self.machine.lock_dir(dir)
    }
}

/// Splits a command line at blanks outside single quotes.
fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    for (i, part) in line.trim().split('\'').enumerate() {
        match i % 2 {
            1 => words.push(part.to_owned()),
            _ => words.extend(part.split_whitespace().map(str::to_owned)),
        }
    }
    words
}

fn read_request(case: &Path, root: &Path) -> FormatRequest {
    let text = std::fs::read(case.join("config.properties")).unwrap();
    let mut properties = Properties::parse(&text).unwrap();
    let dirs = properties.get("log.dirs").unwrap();
    let dirs: Vec<String> = dirs.split(',').map(|dir| root.join(dir).to_str().unwrap().to_owned()).collect();
    properties.set("log.dirs", dirs.join(","));
    let config = NodeConfig::from_properties(&properties).unwrap();
    let mut args = words(&std::fs::read_to_string(case.join("args.txt")).unwrap()).into_iter().skip(1);
    let mut request = FormatRequest::new(config, "");
    while let Some(option) = args.next() {
        let mut value = || args.next().unwrap();
        match option.as_str() {
            "-c" => drop(value()),
            "-t" => request.cluster_id = value(),
            "-r" => request.release_version = Some(value()),
            "-f" => request.features.push(value()),
            "-S" => request.scram.push(value()),
            "--standalone" => request.quorum = QuorumArgument::Standalone,
            "--no-initial-controllers" => request.quorum = QuorumArgument::NoInitialControllers,
            "--initial-controllers" => request.quorum = QuorumArgument::InitialControllers(value()),
            other => panic!("{other}"),
        }
    }
    request
}

/// Finds the time of a date line, by trying every second of two days.
fn date_ms(line: &str) -> i64 {
    let noon = 1_796_000_000_000;
    (0..200_000)
        .map(|second| noon + second * 1000)
        .find(|&ms| format!("#{}", kraftlog_codecs::properties::java_date_utc(ms)) == line)
        .unwrap_or_else(|| panic!("no second has the date {line}"))
}

fn checkpoint_of(dir: &Path) -> PathBuf {
    dir.join("__cluster_metadata-0/00000000000000000000-0000000000.checkpoint")
}

fn files_below(root: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(root).unwrap() {
        let path = entry.unwrap().path();
        match path.is_dir() {
            true => files.extend(files_below(&path)),
            false => files.push(path),
        }
    }
    files.sort();
    files
}

/// Returns the clock readings of a format, from the files that Kafka wrote. The `meta.properties` come first.
fn times(dirs: &[PathBuf], layout: Layout) -> VecDeque<i64> {
    let date = |dir: &PathBuf| {
        let meta = std::fs::read_to_string(dir.join("meta.properties")).unwrap();
        date_ms(meta.lines().nth(1).unwrap())
    };
    let mut all: VecDeque<i64> = dirs.iter().map(date).collect();
    for dir in dirs {
        for path in [dir.join("bootstrap.checkpoint"), checkpoint_of(dir)] {
            let Ok(bytes) = std::fs::read(&path) else { continue };
            let is_zero_checkpoint = !path.ends_with("bootstrap.checkpoint");
            let mut times = Vec::new();
            for (_, batch) in Batches::new(&bytes) {
                let batch = batch.unwrap();
                if batch.header().base_offset == 0 && is_zero_checkpoint {
                    let header = batch.records().unwrap().next().unwrap().unwrap();
                    let value = header.value.unwrap();
                    times.push(i64::from_be_bytes(value[2..10].try_into().unwrap()));
                }
                times.push(batch.header().base_timestamp);
            }
            // A checkpoint without records has no data batch, but the clock is read for it.
            if layout == Layout::V4_3 && times.len() == 3 && is_zero_checkpoint {
                times.insert(2, 0);
            }
            all.extend(times);
        }
    }
    all
}

/// Returns the random numbers of a format: the ids of the directories, in the order in which the plan generates
/// them.
fn random_numbers(dirs: &[PathBuf], metadata_dir: &Path, quorum: &QuorumArgument) -> VecDeque<u64> {
    if matches!(quorum, QuorumArgument::InitialControllers(_)) {
        return VecDeque::new();
    }
    let mut dirs = dirs.to_vec();
    if *quorum == QuorumArgument::Standalone {
        dirs.sort_by_key(|dir| dir != metadata_dir);
    }
    let id_of = |dir: &PathBuf| {
        let bytes = std::fs::read(dir.join("meta.properties")).unwrap();
        MetaProperties::parse(&bytes).unwrap().directory_id.unwrap()
    };
    dirs.iter().map(id_of).flat_map(|id| [id.msb(), id.lsb()]).collect()
}

fn assert_same_files(name: &str, ours: &Place, theirs: &Path) {
    let files: Vec<_> =
        files_below(theirs).iter().map(|file| file.strip_prefix(theirs).unwrap().to_owned()).collect();
    let all = ours.everything();
    let found: Vec<_> =
        all.iter().map(|(file, _)| file.strip_prefix(ours.path()).unwrap().to_owned()).collect();
    assert_eq!(found, files, "{name}");
    for (file, (path, bytes)) in files.iter().zip(&all) {
        assert_eq!(bytes, &std::fs::read(theirs.join(file)).unwrap(), "{name}: {}", file.display());
        let is_zero_checkpoint = file.ends_with(checkpoint_of(Path::new("")).file_name().unwrap());
        let mode = if is_zero_checkpoint {
            0o440
        } else if file.ends_with("bootstrap.checkpoint") {
            0o640
        } else {
            0o644
        };
        // The simulated disk has no modes.
        assert_eq!(place_mode(ours, path, mode), mode, "{name}: {}", file.display());
    }
    assert_eq!(place_mode(ours, ours.path(), 0o755), 0o755, "{name}");
}

fn place_mode(place: &Place, path: &Path, without_modes: u32) -> u32 {
    place.mode(path).unwrap_or(without_modes)
}

fn format_like_kafka(place: &Place, case: &Path, layout: Layout) {
    let name = case.file_name().unwrap().to_str().unwrap().to_owned();
    let place = place.another();
    let root = place.path().to_path_buf();
    let mut request = read_request(case, &root);
    match layout {
        Layout::V4_4 => request.layout = Some(layout),
        // The default of Kafka 4.3 was its own latest level. The layout follows from it.
        Layout::V4_3 => drop(request.release_version.get_or_insert_with(|| "4.3".to_owned())),
    }
    if name == "scram" {
        // Kafka generated a salt with 25 characters for alice. Pass it, because this crate always generates 26.
        let salt = match layout {
            Layout::V4_4 => "OWhhYm9hcHV0djlzbHZicGtvOTY2d3ptcw==",
            Layout::V4_3 => "ejJ6YnpkcHNxZmN2Nm14cHJlbjF0eGFydQ==",
        };
        request.scram[0] = request.scram[0].replace(']', &format!(",salt={salt}]"));
    }

    let in_case = |dir: &Path| case.join(dir.file_name().unwrap());
    let metadata_dir = in_case(request.config.metadata_dir());
    let mut dirs: Vec<PathBuf> = request.config.all_dirs().iter().map(|dir| in_case(dir)).collect();
    let mut random_numbers = random_numbers(&dirs, &metadata_dir, &request.quorum);
    dirs.sort_by_key(|dir| *dir == metadata_dir);
    let script = Script { machine: Arc::clone(&place.rt), now_ms: Mutex::new(times(&dirs, layout)) };
    let script = place.on_disk(|disk| async move {
        let mut random = || random_numbers.pop_front().expect("the plan needs too many random numbers");
        let plan = FormatPlan::make(&*disk, &request, &mut random).await.unwrap();
        plan.execute(&*disk, &script, |_| {}).await.unwrap();
        script
    });
    assert!(script.now_ms.lock().unwrap().is_empty(), "{name}: Kafka read its clock more often");
    for dir in &dirs {
        assert_same_files(&name, &place.at(root.join(dir.file_name().unwrap())), dir);
    }
}

on_every_backend! {
    fn every_kind_of_node_gets_the_bytes_of_kafka_4_4(place: &Place) {
        let mut count = 0;
        for entry in std::fs::read_dir(fixtures().join("formatted-4.4.0")).unwrap() {
            let case = entry.unwrap().path();
            if case.is_dir() {
                format_like_kafka(place, &case, Layout::V4_4);
                count += 1;
            }
        }
        assert_eq!(count, 11, "fixtures are missing");
    }

    fn the_older_layout_has_the_bytes_of_kafka_4_3(place: &Place) {
        let mut count = 0;
        for entry in std::fs::read_dir(fixtures().join("formatted-4.3.1")).unwrap() {
            let case = entry.unwrap().path();
            if case.is_dir() {
                format_like_kafka(place, &case, Layout::V4_3);
                count += 1;
            }
        }
        assert_eq!(count, 9, "fixtures are missing");
    }

    #[not_on_sim = "uses the default runtime"]
    fn one_call_formats_a_node_that_then_starts(place: &Place) {
        let place = place.another();
        let text = std::fs::read(fixtures().join("formatted-4.4.0/standalone/config.properties")).unwrap();
        let mut properties = Properties::parse(&text).unwrap();
        properties.set("log.dirs", place.path().join("data").to_str().unwrap());
        let config = NodeConfig::from_properties(&properties).unwrap();
        let id = "Jk01gj4RQRegVl2GLqYuTg";
        let mut request = FormatRequest::new(config.clone(), id);
        let error = format_blocking(&request).unwrap_err();
        assert!(matches!(error, FormatError::NoQuorumFlag), "{error}");
        assert!(place.names(place.path()).is_empty(), "a refused format changed something");

        request.quorum = QuorumArgument::Standalone;
        let plan = format_blocking(&request).unwrap();
        let node = Node::start_blocking(config).unwrap();
        assert_eq!(node.cluster_id().get().as_deref(), Some(id));
        assert_eq!(node.identity().directory_id(&plan.dirs()[0].path), Some(plan.dirs()[0].directory_id));
        let (log, _) = node.open_log_blocking().unwrap();
        assert_eq!(log.voters_at(Offset(-1)).unwrap().as_ref(), plan.voters());
    }
}
