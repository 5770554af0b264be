//! The identity of a node after crashes: format, start, and learning the cluster id.
//!
//! After a crash, a directory must be formatted completely or not at all. The same format completes the node, and a
//! format for another cluster is refused. An id that was returned once never changes. A cluster id that was learned
//! and acknowledged, or that a reader could see, is known.

use super::LATENCIES;
use super::check::{chain, guarded};
use super::exhaustive::{hash, images};
use super::mistakes;
use super::report::{Tally, Violation};
use crate::support::start_node;
use kraftlog::Offset;
use kraftlog::format::{FormatError, FormatPlan, FormatRequest, Layout, QuorumArgument};
use kraftlog::node::{ClusterId, IdentityError, LearnedClusterId, Node, NodeConfig, StartOptions};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::properties::Properties;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Disk;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk, Step};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const METADATA_DIR: &str = "/srv/metadata";
const DATA_DIR: &str = "/srv/data";
/// Data directories that are written together. Two have a parent that must be created first.
const DATA_DIRS: [&str; 3] = [DATA_DIR, "/srv/more/a", "/srv/more/b"];
pub(super) const CLUSTER_ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const OTHER_CLUSTER_ID: &str = "UxKV8_q9Td6gUtqlso_yHw";
const META_PROPERTIES: &str = "meta.properties";
/// The future `meta.properties` of a directory that is being formatted.
const FORMAT_MARKER: &str = "kraftlog.format";

/// What happens to the directories of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Story {
    /// Format as the first voter of a cluster.
    Format {
        /// In the layout before Kafka 4.4, which has a `bootstrap.checkpoint`.
        old_layout: bool,
    },
    /// Format, then start.
    FormatAndStart,
    /// Start with a directory whose `meta.properties` has no `directory.id`.
    Complete,
    /// Start without a cluster id, and learn it.
    Discover,
    /// Start with empty directories and a given cluster id.
    StartWithId,
}

/// All stories.
pub const STORIES: [Story; 6] = [
    Story::Format { old_layout: false },
    Story::Format { old_layout: true },
    Story::FormatAndStart,
    Story::Complete,
    Story::Discover,
    Story::StartWithId,
];

/// What the node returned to its user.
#[derive(Debug, Clone, Default)]
struct Promise {
    formatted: bool,
    ids: BTreeMap<PathBuf, Uuid>,
    cluster_id: Option<String>,
    /// What the readers of the cluster id use.
    reader: Option<ClusterId>,
    version: u64,
}

type Shared = Arc<Mutex<Arc<Promise>>>;

fn change(promise: &Shared, change: impl FnOnce(&mut Promise)) {
    let mut promise = promise.lock();
    let promise = Arc::make_mut(&mut promise);
    promise.version += 1;
    change(promise);
}

/// The promises at this moment. A cluster id that a reader can see is one of them.
fn promised(promise: &Shared) -> Arc<Promise> {
    let mut promise = Arc::clone(&promise.lock());
    let seen = promise.reader.as_ref().and_then(ClusterId::get);
    if let (None, Some(id)) = (&promise.cluster_id, seen) {
        let promise = Arc::make_mut(&mut promise);
        promise.cluster_id = Some(id.to_string());
        promise.version += 1 << 32;
    }
    promise
}

impl Story {
    fn data_dirs(self) -> &'static [&'static str] {
        if matches!(self, Story::Discover | Story::StartWithId) { &DATA_DIRS } else { &[DATA_DIR] }
    }

    fn config(self) -> NodeConfig {
        let (roles, listeners) = match self {
            Story::Discover | Story::StartWithId => ("broker", "PLAINTEXT://h:9092"),
            _ => ("broker,controller", "PLAINTEXT://h:9092,CONTROLLER://h:9093"),
        };
        let data_dirs = self.data_dirs().join(",");
        let properties: Properties = [
            ("process.roles", roles),
            ("node.id", "1"),
            ("listeners", listeners),
            ("controller.listener.names", "CONTROLLER"),
            ("controller.quorum.bootstrap.servers", "h:9093"),
            ("log.dirs", &data_dirs),
            ("metadata.log.dir", METADATA_DIR),
        ]
        .into_iter()
        .collect();
        NodeConfig::from_properties(&properties).expect("the configuration is valid")
    }

    fn request(self, cluster_id: &str) -> FormatRequest {
        let mut request = FormatRequest::new(self.config(), cluster_id);
        request.quorum = QuorumArgument::Standalone;
        if self == (Story::Format { old_layout: true }) {
            request.layout = Some(Layout::V4_3);
        }
        request
    }

    fn disk(self, file_system: FileSystem) -> SimDisk {
        let disk = SimDisk::new(file_system, 1);
        disk.make_dir(Path::new("/srv")).expect("the disk is empty");
        let put = |dir: &str, text: &str| {
            disk.write(&Path::new(dir).join("meta.properties"), text.as_bytes()).expect("the disk is empty");
        };
        match self {
            Story::Complete => {
                let props = format!("version=1\ncluster.id={CLUSTER_ID}\nnode.id=1\n");
                put(METADATA_DIR, &props);
                put(DATA_DIR, &format!("{props}directory.id=FNu1jmuxSF2vc8q95hCkCQ\n"));
            }
            Story::Discover | Story::StartWithId => {
                disk.make_dir(Path::new(METADATA_DIR)).expect("the disk is empty");
            }
            Story::Format { .. } | Story::FormatAndStart => {}
        }
        disk
    }

    async fn run(self, machine: &Machine, promise: &Shared) -> Result<(), String> {
        if let Story::Format { .. } | Story::FormatAndStart = self {
            let ids = format(machine, self.request(CLUSTER_ID)).await.map_err(|error| chain(&error))?;
            change(promise, |promise| {
                // Like Kafka, format leaves out a directory that cannot be read.
                promise.formatted = ids.len() == 2;
                promise.ids = ids;
                promise.cluster_id = Some(CLUSTER_ID.to_owned());
            });
        }
        if let Story::Format { .. } = self {
            return Ok(());
        }
        let node = start(machine, self).await?;
        let ids = node.identity().directories().map(|(path, id)| (path.to_path_buf(), id)).collect();
        let cluster_id = node.cluster_id().get().map(|id| id.to_string());
        change(promise, |promise| {
            promise.formatted = true;
            promise.ids = ids;
            promise.cluster_id = cluster_id;
            promise.reader = Some(node.cluster_id().clone());
        });
        if self == Story::Discover {
            node.learn_cluster_id(&learned()).await.map_err(|error| chain(&error))?;
            change(promise, |promise| promise.cluster_id = Some(CLUSTER_ID.to_owned()));
        }
        Ok(())
    }
}

/// Formats the directories that are not formatted yet, and returns their ids.
pub(super) async fn format(
    machine: &Machine,
    request: FormatRequest,
) -> Result<BTreeMap<PathBuf, Uuid>, FormatError> {
    let rt = machine.rt();
    in_lane(machine, async move |disk| {
        let plan = FormatPlan::make(&*disk, &request, &mut || rt.random()).await?;
        plan.execute(&*disk, &*rt, |_| {}).await.map_err(|failure| failure.error)?;
        Ok(plan.dirs().iter().map(|dir| (dir.path.clone(), dir.directory_id)).collect())
    })
    .await
}

/// Runs an interrupted format again. `lost_names` allows that the last renamed file has neither of its names.
async fn format_again(machine: &Machine, story: Story, lost_names: bool) -> Result<(), String> {
    let files = machine.disk().files();
    if files.keys().any(|path| path.ends_with(META_PROPERTIES) || path.ends_with(FORMAT_MARKER)) {
        let before = machine.disk().fingerprint();
        let other = format(machine, story.request(OTHER_CLUSTER_ID)).await;
        if !matches!(other, Err(FormatError::Identity(IdentityError::ClusterIdMismatch { .. }))) {
            return Err(format!("a format for another cluster returned {other:?}"));
        }
        if machine.disk().fingerprint() != before {
            return Err("a format that was refused changed the disk".to_owned());
        }
    }
    let mut request = story.request(CLUSTER_ID);
    let again = match format(machine, request.clone()).await {
        Err(FormatError::AlreadyFormatted { blank, .. }) if blank.is_empty() => return Ok(()),
        Err(FormatError::AlreadyFormatted { .. }) if lost_names => {
            // The directory looks like one on a new disk.
            request.ignore_formatted = true;
            format(machine, request).await
        }
        again => again,
    };
    again.map(drop).map_err(|error| format!("formatting again: {}", chain(&error)))
}

async fn start(machine: &Machine, story: Story) -> Result<Node, String> {
    let mut options = StartOptions::default();
    options.cluster_id = (story == Story::StartWithId).then(|| CLUSTER_ID.to_owned());
    let started = start_node(story.config(), options, mistakes::rt(machine), machine.backend()).await;
    started.map_err(|error| format!("start: {}", chain(&error)))
}

fn learned() -> LearnedClusterId {
    LearnedClusterId::Record { cluster_id: CLUSTER_ID.to_owned(), offset: Offset(3) }
}

/// Runs work that needs a `Disk`.
pub(super) async fn in_lane<T: Send + 'static, F: Future<Output = T>>(
    machine: &Machine,
    work: impl FnOnce(Arc<dyn Disk>) -> F + Send + 'static,
) -> T {
    let (answer, answered) = std::sync::mpsc::channel();
    let lane = Box::new(move |disk| {
        Box::pin(async move { drop(answer.send(work(disk).await)) }) as kraftlog_io::LocalFuture<'static, ()>
    });
    mistakes::rt(machine)
        .spawn_lane("format", Path::new("/"), lane)
        .expect("starting a lane never fails here");
    loop {
        match answered.try_recv() {
            Ok(answer) => return answer,
            Err(std::sync::mpsc::TryRecvError::Empty) => machine.rt().sleep(Duration::from_micros(5)).await,
            Err(error) => panic!("the format panicked: {error}"),
        }
    }
}

/// True if a power cut now can leave a renamed `meta.properties` without any name, although every directory is formatted
/// for programs. No journal allows this.
fn can_lose_names(disk: &SimDisk, file_system: FileSystem) -> bool {
    let is_formatted = |dir: &str| disk.read(&Path::new(dir).join(META_PROPERTIES)).is_some();
    file_system == FileSystem::Weak && [METADATA_DIR, DATA_DIR].into_iter().all(is_formatted)
}

/// If no step fails, the metadata directory is the last one that gets the cluster id.
fn check_order(disk: &SimDisk, story: Story) -> Result<(), String> {
    let has_id = |dir: &str| {
        let bytes = disk.read(&Path::new(dir).join(META_PROPERTIES)).unwrap_or_default();
        String::from_utf8_lossy(&bytes).contains(CLUSTER_ID)
    };
    match story.data_dirs().iter().find(|dir| !has_id(dir)) {
        Some(dir) if has_id(METADATA_DIR) => {
            Err(format!("the metadata directory has the cluster id before {dir}"))
        }
        _ => Ok(()),
    }
}

/// Compares the disk that a crash left with what the node returned.
fn check(disk: &SimDisk, story: Story, promise: &Promise, lost_names: bool) -> Result<(), String> {
    for dir in [METADATA_DIR, DATA_DIR].map(PathBuf::from) {
        let meta = disk.read(&dir.join(META_PROPERTIES));
        if let (Some(_), true, Story::Format { .. } | Story::FormatAndStart) =
            (&meta, dir == Path::new(METADATA_DIR), story)
        {
            // The file is the commit point: if it exists, everything else does.
            let zero = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint";
            let bytes = disk
                .read(&dir.join(zero))
                .ok_or("the directory is formatted, but the zero checkpoint is missing")?;
            let batches: Vec<_> = Batches::new(&bytes).map(|(_, batch)| batch).collect();
            let is_valid = |batch: &Result<kraftlog_codecs::batch::Batch<'_>, _>| batch.is_ok();
            let last_is_control =
                batches.last().is_some_and(|last| last.as_ref().is_ok_and(|b| b.header().is_control()));
            if batches.len() < 2 || !batches.iter().all(is_valid) || !last_is_control {
                return Err("the directory is formatted, but the zero checkpoint is not complete".to_owned());
            }
            if story == (Story::Format { old_layout: true })
                && disk.read(&dir.join("bootstrap.checkpoint")).is_none()
            {
                return Err(
                    "the directory is formatted in the old layout, but bootstrap.checkpoint is missing"
                        .to_owned(),
                );
            }
        }
    }
    // The next start need not have the cluster id again.
    let story = if story == Story::StartWithId { Story::Discover } else { story };
    let machine = Machine::with_disk(disk.fork(1), Latency::None, 3);
    guarded(|| {
        machine.block_on(async {
            if !promise.formatted && matches!(story, Story::Format { .. } | Story::FormatAndStart) {
                format_again(&machine, story, lost_names).await?;
            }
            let node = start(&machine, story).await?;
            let ids: BTreeMap<PathBuf, Uuid> =
                node.identity().directories().map(|(path, id)| (path.to_path_buf(), id)).collect();
            for (path, id) in &promise.ids {
                if ids.get(path) != Some(id) {
                    return Err(format!("the id of {} was {id}, but is {:?}", path.display(), ids.get(path)));
                }
            }
            let cluster_id = node.cluster_id().get().map(|id| id.to_string());
            if cluster_id != promise.cluster_id
                && (promise.cluster_id.is_some() || cluster_id.as_deref() != Some(CLUSTER_ID))
            {
                return Err(format!("the cluster id was {:?}, but is {cluster_id:?}", promise.cluster_id));
            }
            if story == Story::Discover {
                node.learn_cluster_id(&learned())
                    .await
                    .map_err(|error| format!("learning the cluster id again: {}", chain(&error)))?;
            }
            drop(node);
            let again = start(&machine, story).await.map_err(|error| format!("second {error}"))?;
            let same: BTreeMap<PathBuf, Uuid> =
                again.identity().directories().map(|(path, id)| (path.to_path_buf(), id)).collect();
            if same != ids {
                return Err(format!("the ids changed between two starts: {ids:?}, {same:?}"));
            }
            match again.cluster_id().get().as_deref() {
                Some(CLUSTER_ID) => Ok(()),
                other => Err(format!("after the second start the cluster id is {other:?}")),
            }
        })
    })?
}

/// A moment at which the power can fail.
struct Moment {
    at: String,
    disk: SimDisk,
    promise: Arc<Promise>,
}

/// One run of a story.
struct Run {
    moments: Vec<Moment>,
    steps: Vec<Step>,
    disk: SimDisk,
    promise: Arc<Promise>,
    ended: Result<(), String>,
}

/// Runs a story until it ends or a fault stops it.
fn run(story: Story, file_system: FileSystem, latency: Latency, fault: Option<(u64, Fault)>) -> Run {
    let machine = Machine::with_disk(story.disk(file_system), latency, 2);
    let promise = Shared::default();
    let (moments, steps) = (Arc::new(Mutex::new(Vec::new())), Arc::new(Mutex::new(Vec::new())));
    let record = {
        let (moments, promise) = (Arc::clone(&moments), Arc::clone(&promise));
        move |at: String, disk: &SimDisk| {
            let promise = promised(&promise);
            moments.lock().push(Moment { at, disk: disk.fork(0), promise });
        }
    };
    let (record_end, taken) = (record.clone(), Arc::clone(&steps));
    machine.disk().on_step(move |disk, step| {
        super::trace_event(&step);
        // A directory that cannot be read is offline, and the node starts without it. So reads never fail here.
        if step.changes() {
            record(format!("before {step}"), disk);
            taken.lock().push(step.clone());
        }
        fault.filter(|(number, _)| *number == step.number).map(|(_, fault)| fault)
    });
    if latency != Latency::None {
        machine.disk().on_sync_end(move |disk, step| record_end(format!("at the end of {step}"), disk));
    }
    let ended = guarded(|| machine.block_on(story.run(&machine, &promise)));
    let disk = machine.disk().clone();
    disk.clear_hook();
    let promise = promised(&promise);
    let moments = std::mem::take(&mut *moments.lock());
    let steps = std::mem::take(&mut *steps.lock());
    Run { moments, steps, disk, promise, ended: ended.and_then(|ended| ended) }
}

/// Crashes a story at every moment and fails each of its steps.
pub fn explore(number: usize, tally: &mut Tally) -> Option<Violation> {
    let story = *STORIES.get(number)?;
    for file_system in [FileSystem::Weak, FileSystem::Ext4] {
        for latency in LATENCIES {
            let steps = match crash_everywhere(number, story, file_system, latency, tally) {
                Ok(steps) => steps,
                Err(violation) => return Some(violation),
            };
            let failed = steps.iter().find_map(|step| {
                let mut with = |fault: &Fault| {
                    let done = run(story, file_system, latency, Some((step.number, *fault)));
                    let lost_names = can_lose_names(&done.disk, file_system);
                    after_a_fault(number, story, (step, *fault), &done, lost_names, tally)
                };
                faults_of(step.op).iter().find_map(&mut with)
            });
            if failed.is_some() {
                return failed;
            }
        }
    }
    None
}

fn violation(number: usize, what: String, at: &str, disk: &SimDisk) -> Violation {
    Violation {
        what,
        replay: format!("--identity {number}"),
        history: format!("{:?}", STORIES[number]),
        at: at.to_owned(),
        disk: disk.fork(0),
    }
}

/// Checks what a power cut can leave at each moment. Returns the steps that changed the disk.
fn crash_everywhere(
    number: usize,
    story: Story,
    file_system: FileSystem,
    latency: Latency,
    tally: &mut Tally,
) -> Result<Vec<Step>, Violation> {
    let Run { mut moments, steps, disk, promise, ended } = run(story, file_system, latency, None);
    tally.runs += 1;
    if let Err(what) = ended {
        return Err(violation(number, what, "no power cut", &disk));
    }
    moments.push(Moment { at: "at the end".to_owned(), disk: disk.fork(0), promise });
    for Moment { at, disk, promise } in moments {
        tally.moments += 1;
        let lost_names = can_lose_names(&disk, file_system);
        for image in images(&disk, 128, hash(&at)) {
            tally.images += 1;
            let key = hash(&format!("{story:?} {file_system:?} {lost_names} {}", promise.version));
            if tally.seen.insert((image.fingerprint(), key))
                && let Err(what) =
                    check_order(&image, story).and_then(|()| check(&image, story, &promise, lost_names))
            {
                return Err(violation(number, what, &at, &image));
            }
        }
    }
    Ok(steps)
}

/// Checks what a failed step leaves, without and with a power cut. The story itself may fail.
fn after_a_fault(
    number: usize,
    story: Story,
    (step, fault): (&Step, Fault),
    done: &Run,
    lost_names: bool,
    tally: &mut Tally,
) -> Option<Violation> {
    tally.runs += 1;
    let at = format!("{fault:?} in {step}");
    if let Err(what) = &done.ended
        && what.starts_with("panic")
    {
        return Some(violation(number, what.clone(), &at, &done.disk));
    }
    for image in std::iter::once(done.disk.fork(0)).chain((0..3).map(|seed| done.disk.crash(seed))) {
        tally.images += 1;
        if let Err(what) = check(&image, story, &done.promise, lost_names) {
            return Some(violation(number, what, &at, &image));
        }
    }
    None
}

pub(super) fn faults_of(op: Op) -> &'static [Fault] {
    match op {
        Op::Sync | Op::SyncDir => {
            &[Fault::LostSync { cache_keeps: true }, Fault::LostSync { cache_keeps: false }]
        }
        Op::Write => &[Fault::Fails(Errno::IO), Fault::Fails(Errno::NOSPC), Fault::ShortWrite],
        _ => &[Fault::Fails(Errno::IO)],
    }
}
