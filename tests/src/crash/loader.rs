//! A node with a loader: it starts empty, gets its cluster id from the log, writes snapshots, and removes old records.
//!
//! The power fails before each step, and each step fails once. Afterwards, a cluster id that an image has shown is known, no
//! acknowledged batch is missing, and the image has exactly the topics of the records that the node has had.

use super::check::{chain, guarded};
use super::exhaustive::images;
use super::identity::{CLUSTER_ID, faults_of};
use super::report::{Tally, Violation};
use super::{LATENCIES, NODE_DIR, mistakes};
use crate::support::start_node;
use kraftlog::loader::Loader;
use kraftlog::node::{Node, NodeConfig, StartOptions};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, Preallocation};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{ClusterIdRecord, FeatureLevelRecord, MetadataRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::sim::{Fault, FileSystem, Latency, Machine, SimDisk, Step};
use parking_lot::Mutex;
use std::error::Error;
use std::sync::Arc;

/// The batches, and the topics after each. `(`, `)`, and `!` begin, end, and abort a transaction. `V` is the metadata.version, `I`
/// the cluster id, and a small letter a topic.
const BATCHES: [(&str, &str); 9] = [
    ("(V", ""),
    ("Ia)", "a"),
    ("b", "ab"),
    ("(c", "ab"),
    ("!", "ab"),
    ("d(e", "abd"),
    ("f)", "abdef"),
    ("g", "abdefg"),
    ("h", "abdefgh"),
];

/// What the node has told its user.
#[derive(Debug, Clone, Copy, Default)]
struct Promise {
    batches: usize,
    has_cluster_id: bool,
}

#[derive(Default)]
struct Run {
    loader: Option<Loader>,
    batches: usize,
    moments: Moments,
}

impl Run {
    fn promise(&self) -> Promise {
        let has_cluster_id = self.loader.as_ref().is_some_and(|loader| loader.image().cluster_id().is_some());
        Promise { batches: self.batches, has_cluster_id }
    }
}

/// Cuts the power at every moment, and fails each step.
pub fn explore(tally: &mut Tally) -> Option<Violation> {
    LATENCIES.into_iter().try_for_each(|latency| explore_with(latency, tally)).err()
}

fn explore_with(latency: Latency, tally: &mut Tally) -> Result<(), Violation> {
    let (moments, disk, _, ended) = run(latency, None);
    ended.map_err(|what| violation(what, "no power cut", &disk))?;
    for (step, disk, promise) in moments {
        check_crashes(&disk, promise, &format!("before {step}"), tally)?;
        for fault in faults_of(step.op) {
            let (at, (_, disk, promise, ended)) =
                (format!("{fault:?} in {step}"), run(latency, Some((step.number, *fault))));
            tally.runs += 1;
            match ended {
                Err(what) if what.starts_with("panic") => return Err(violation(what, &at, &disk)),
                _ => check_crashes(&disk, promise, &at, tally)?,
            }
        }
    }
    Ok(())
}

type Moments = Vec<(Step, SimDisk, Promise)>;

fn run(latency: Latency, fault: Option<(u64, Fault)>) -> (Moments, SimDisk, Promise, Result<(), String>) {
    let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, 1), latency, 1);
    let run = Arc::new(Mutex::new(Run::default()));
    let watched = Arc::clone(&run);
    machine.disk().on_step(move |disk, step| {
        if fault.is_none() && step.changes() {
            let promise = watched.lock().promise();
            watched.lock().moments.push((step.clone(), disk.fork(0), promise));
        }
        fault.filter(|(number, _)| *number == step.number).map(|(_, fault)| fault)
    });
    let ended = on(&machine, async {
        let (node, log) = start(&machine).await?;
        let loader = Loader::start(&node, &log)?;
        run.lock().loader = Some(loader.clone());
        log.initialize_leader_epoch(Epoch(1)).await?;
        for (records, _) in BATCHES {
            let end = log
                .append_records(Epoch(1), records.chars().map(record).collect::<Vec<_>>())?
                .durable()
                .await?
                .end();
            run.lock().batches += 1;
            loader.replayed(log.update_high_watermark(end)).await?;
            log.clean().await?;
        }
        loader.write_snapshot().await?;
        let start = log.clean().await?;
        log.close().await?;
        if start == Offset::ZERO { Err("no records were removed".into()) } else { Ok(()) }
    });
    machine.disk().clear_hook();
    let run = std::mem::take(&mut *run.lock());
    let promise = run.promise();
    (run.moments, machine.disk().fork(0), promise, ended)
}

fn check_crashes(disk: &SimDisk, promise: Promise, at: &str, tally: &mut Tally) -> Result<(), Violation> {
    tally.moments += 1;
    for image in images(disk, 8, 1).into_iter().chain([disk.fork(0)]) {
        tally.images += 1;
        if tally
            .seen
            .insert((image.fingerprint(), promise.batches as u64 * 2 + u64::from(promise.has_cluster_id)))
        {
            let machine = Machine::with_disk(image.fork(1), Latency::None, 3);
            on(&machine, check(&machine, promise)).map_err(|what| violation(what, at, &image))?;
        }
    }
    Ok(())
}

async fn check(machine: &Machine, promise: Promise) -> Result<(), Box<dyn Error>> {
    let (node, log) = start(machine).await?;
    if promise.has_cluster_id && node.cluster_id().get().as_deref() != Some(CLUSTER_ID) {
        return Err("an image has shown the cluster id, but the node does not know it".into());
    }
    let end = log.update_high_watermark(log.end_offset());
    let end_after =
        |count: usize| Offset(BATCHES[..count].iter().map(|(records, _)| records.len() as i64).sum());
    let count = (promise.batches..=BATCHES.len()).find(|count| end_after(*count) == end);
    let count = count.ok_or(format!("the log ends at {end} after {promise:?}"))?;
    let loader = Loader::start(&node, &log)?;
    loader.replayed(end).await?;
    log.close().await?;
    let found: String = loader.image().topics().iter_by_name().map(|topic| topic.name()).collect();
    let expected = BATCHES[..count].last().map_or("", |(_, topics)| topics);
    if found == expected {
        Ok(())
    } else {
        Err(format!("the topics at {end} are {found:?}, not {expected:?}").into())
    }
}

async fn start(machine: &Machine) -> Result<(Node, MetadataLog), Box<dyn Error>> {
    let properties = [
        ("process.roles", "broker"),
        ("node.id", "1"),
        ("listeners", "PLAINTEXT://h:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "h:9093"),
        ("log.dirs", NODE_DIR),
    ];
    let config = NodeConfig::from_properties(&properties.into_iter().collect())?;
    let node = start_node(config, StartOptions::default(), mistakes::rt(machine), machine.backend()).await?;
    let mut config = LogConfig::default();
    (config.segment_bytes_max, config.preallocation) = (400, Preallocation::None);
    (config.snapshot_every_bytes, config.retention_bytes, config.clean_every_ms) = (1, Some(0), 0);
    let (log, _) = MetadataLog::open(node.metadata_dir(), config).await?;
    Ok((node, log))
}

fn record(letter: char) -> Vec<u8> {
    let (name, mut value) = (&letter.to_string(), Vec::new());
    let feature_level = MetadataVersion::WITH_CLUSTER_ID.0;
    let record = match letter {
        '(' => MetadataRecord::BeginTransaction(Default::default()),
        ')' => MetadataRecord::EndTransaction(Default::default()),
        '!' => MetadataRecord::AbortTransaction(Default::default()),
        'V' => FeatureLevelRecord { name: METADATA_VERSION, feature_level, ..Default::default() }.into(),
        'I' => ClusterIdRecord { cluster_id: CLUSTER_ID, ..Default::default() }.into(),
        _ => TopicRecord { name, topic_id: Uuid::from_halves(7, letter.into()), ..Default::default() }.into(),
    };
    record.encode(0, &mut value).expect("each record has version 0");
    value
}

fn on(machine: &Machine, work: impl Future<Output = Result<(), Box<dyn Error>>>) -> Result<(), String> {
    guarded(|| machine.block_on(work))?.map_err(|error| chain(&*error))
}

fn violation(what: String, at: &str, disk: &SimDisk) -> Violation {
    Violation {
        what,
        replay: "--loader".to_owned(),
        history: format!("{BATCHES:?}"),
        at: at.to_owned(),
        disk: disk.fork(0),
    }
}
