//! A format that is interrupted, finds no space, or runs twice at the same time.
//!
//! These tests check what a user sees. The crash exploration also cuts the power at every step of a format, and runs it again.

use crate::support::sim_node::{both, disks_during, in_lane};
use crate::support::start_node;
use kraftlog::format::{FormatError, FormatPlan, FormatRequest, Layout, QuorumArgument};
use kraftlog::node::{NodeConfig, StartError, StartOptions};
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use kraftlog_io::{IoErrorKind, Op};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const OTHER_ID: &str = "UxKV8_q9Td6gUtqlso_yHw";
const DIRS: [&str; 2] = ["/srv/data", "/srv/metadata"];

fn config(roles: &str) -> NodeConfig {
    let listeners = match roles {
        "broker" => "PLAINTEXT://h:9092",
        _ => "PLAINTEXT://h:9092,CONTROLLER://h:9093",
    };
    let properties: Properties = [
        ("process.roles", roles),
        ("node.id", "1"),
        ("listeners", listeners),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "h:9093"),
        ("log.dirs", DIRS[0]),
        ("metadata.log.dir", DIRS[1]),
    ]
    .into_iter()
    .collect();
    NodeConfig::from_properties(&properties).unwrap()
}

fn controller(cluster_id: &str) -> FormatRequest {
    let mut request = FormatRequest::new(config("broker,controller"), cluster_id);
    request.quorum = QuorumArgument::Standalone;
    request
}

fn machine(latency: Latency, seed: u64) -> Machine {
    let disk = SimDisk::new(FileSystem::Ext4, seed);
    disk.make_dir(Path::new("/srv")).unwrap();
    Machine::with_disk(disk, latency, seed)
}

async fn format(machine: &Machine, request: FormatRequest) -> Result<FormatPlan, FormatError> {
    let rt = machine.rt();
    in_lane(machine, async move |disk| {
        let plan = FormatPlan::make(&*disk, &request, &mut || rt.random()).await?;
        plan.execute(&*disk, &*rt, |_| {}).await.map_err(|failure| failure.error)?;
        Ok(plan)
    })
    .await
}

fn identity(disk: &SimDisk, dir: &str) -> Option<MetaProperties> {
    let bytes = disk.read(&Path::new(dir).join("meta.properties"))?;
    Some(MetaProperties::parse(&bytes).unwrap())
}

#[test]
fn the_same_format_continues_and_gives_the_same_ids() {
    let first = machine(Latency::None, 1);
    let disks = disks_during(&first, || drop(first.block_on(format(&first, controller(ID))).unwrap()));
    let mut continued = 0;
    for disk in disks {
        let marked = |dir: &str| disk.read(&Path::new(dir).join("kraftlog.format"));
        let promised = DIRS.map(|dir| match marked(dir) {
            Some(bytes) => Some(MetaProperties::parse(&bytes).unwrap()),
            None => identity(&disk, dir),
        });
        if promised.iter().all(Option::is_none) {
            continue;
        }
        let again = Machine::with_disk(disk.fork(1), Latency::None, 2);
        match again.block_on(format(&again, controller(ID))) {
            Ok(_) => continued += 1,
            Err(FormatError::AlreadyFormatted { blank, .. }) => assert_eq!(blank, [] as [PathBuf; 0]),
            Err(error) => panic!("{error}"),
        }
        for (dir, promised) in DIRS.into_iter().zip(promised) {
            let identity = identity(again.disk(), dir);
            assert!(identity.is_some(), "{dir} is not formatted");
            assert!(promised.is_none() || identity == promised, "{dir} has another identity");
            assert_eq!(again.disk().read(&Path::new(dir).join("kraftlog.format")), None, "a file is left");
        }
    }
    assert!(continued > 10, "{continued}");
}

#[test]
fn no_node_starts_on_a_directory_whose_format_was_interrupted() {
    let first = machine(Latency::None, 1);
    let request = FormatRequest::new(config("broker"), ID);
    let disks = disks_during(&first, || drop(first.block_on(format(&first, request)).unwrap()));
    let mut refused = 0;
    for disk in disks {
        let is_marked = DIRS.iter().any(|dir| disk.read(&Path::new(dir).join("kraftlog.format")).is_some());
        let again = Machine::with_disk(disk.fork(1), Latency::None, 2);
        // A broker may start in new directories, and would then ask any cluster for its id.
        let options = StartOptions::default();
        let started = again.block_on(start_node(config("broker"), options, again.rt(), again.backend()));
        match started {
            Err(StartError::FormatInterrupted { .. }) if is_marked => refused += 1,
            Ok(node) if !is_marked => {
                let is_formatted = DIRS.iter().all(|dir| identity(&disk, dir).is_some());
                assert_eq!(node.cluster_id().get().as_deref(), is_formatted.then_some(ID));
            }
            other => panic!("marked: {is_marked}, {other:?}"),
        }
    }
    assert!(refused > 5, "{refused}");
}

#[test]
fn a_full_disk_stops_a_format_before_a_directory_is_formatted_and_leaves_nothing() {
    for room in 0.. {
        let machine = machine(Latency::None, 1);
        let was_full = Arc::new(AtomicBool::new(false));
        let (is_full, mut used) = (Arc::clone(&was_full), 0);
        machine.disk().on_step(move |_, step| {
            let needs_space = matches!(step.op, Op::Create | Op::CreateDir | Op::Write);
            used += u32::from(needs_space);
            let fails = needs_space && used > room;
            is_full.fetch_or(fails, Ordering::Relaxed);
            fails.then_some(Fault::Fails(Errno::NOSPC))
        });
        let formatted = machine.block_on(format(&machine, controller(ID)));
        machine.disk().clear_hook();
        if !was_full.load(Ordering::Relaxed) {
            formatted.unwrap();
            assert!(room > 8, "a format has only {room} steps that need space");
            return;
        }
        let error = formatted.unwrap_err();
        assert!(
            matches!(&error, FormatError::Io(cause) if cause.kind() == IoErrorKind::NoSpace),
            "{error:?}"
        );
        assert_eq!(machine.disk().files(), BTreeMap::new(), "with room for {room} steps");
        let listed = machine.block_on(in_lane(&machine, async |disk| disk.list(Path::new("/srv")).await));
        assert_eq!(listed.unwrap(), [], "with room for {room} steps");
    }
}

#[test]
fn of_two_formats_at_the_same_time_one_formats_all_directories() {
    for seed in 0..100 {
        let machine = machine(Latency::Between(1, 300), seed);
        let (one, other) =
            machine.block_on(both(format(&machine, controller(ID)), format(&machine, controller(OTHER_ID))));
        let winner = match (&one, &other) {
            (Ok(_), Err(_)) => ID,
            (Err(_), Ok(_)) => OTHER_ID,
            _ => panic!("seed {seed}: {one:?}, {other:?}"),
        };
        for dir in DIRS {
            let identity = identity(machine.disk(), dir).unwrap();
            assert_eq!(identity.cluster_id.as_deref(), Some(winner), "seed {seed}: {dir}");
        }
    }
}

#[test]
fn a_plan_is_refused_after_another_format_has_finished() {
    let machine = machine(Latency::None, 1);
    let rt = machine.rt();
    let plan = machine.block_on(in_lane(&machine, async move |disk| {
        FormatPlan::make(&*disk, &controller(ID), &mut || rt.random()).await
    }));
    machine.block_on(format(&machine, controller(OTHER_ID))).unwrap();
    let (plan, rt, before) = (plan.unwrap(), machine.rt(), machine.disk().files());
    let executed =
        machine.block_on(in_lane(&machine, async move |disk| plan.execute(&*disk, &*rt, |_| {}).await));
    let failure = executed.unwrap_err();
    let FormatError::Changed { path } = &failure.error else { panic!("{failure:?}") };
    assert!(path.ends_with("meta.properties") && failure.done.is_empty(), "{failure:?}");
    assert!(machine.disk().files() == before, "a file has changed");
}

/// Otherwise the node would start with the voters of the interrupted format.
#[test]
fn a_format_with_other_options_removes_the_zero_checkpoint_of_an_interrupted_one() {
    let request = |quorum| FormatRequest { quorum, layout: Some(Layout::V4_3), ..controller(ID) };
    let zero = Path::new(DIRS[1]).join("__cluster_metadata-0/00000000000000000000-0000000000.checkpoint");
    let first = machine(Latency::None, 1);
    let standalone = request(QuorumArgument::Standalone);
    let disks = disks_during(&first, || drop(first.block_on(format(&first, standalone)).unwrap()));
    let mut removed = 0;
    let is_interrupted = |disk: &SimDisk| disk.read(&zero).is_some() && identity(disk, DIRS[1]).is_none();
    for disk in disks.into_iter().filter(is_interrupted) {
        let again = Machine::with_disk(disk, Latency::None, 2);
        again.block_on(format(&again, request(QuorumArgument::NoInitialControllers))).unwrap();
        assert_eq!(again.disk().read(&zero), None);
        removed += 1;
    }
    assert!(removed > 0, "no format was interrupted after the zero checkpoint");
}
