//! Runs an observer, and compares its disk with the quorum.

use super::quorum::{Model, address};
use crate::directory::Directory;
use crate::driver::Driver;
use crate::net::Network;
use crate::wire::{Address, Request, Response};
use crate::{ConnectionConfig, ControllerFault, Ended, Notice, ObserveError, ObserverConfig};
use futures_util::future::{Either, select};
use kraftlog_core::bare_log::{Isolation, MetadataDir};
use kraftlog_core::codecs::batch::Batches;
use kraftlog_core::io::BoxFuture;
use kraftlog_core::io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog_core::{FetchAnswer, MetadataLog, Offset, Preallocation};
use kraftlog_tools::restore::{CopyError, LogCopy};
use std::future::pending;
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

const DIR: &str = "/copy";
pub(super) const MINUTE: Duration = Duration::from_secs(60);

pub(super) type Answer = Result<Response, ControllerFault>;

pub(super) struct World {
    pub(super) quorum: Model,
    pub(super) config: ObserverConfig,
    pub(super) disk: SimDisk,
    /// The notices that tests look for.
    pub(super) notices: Vec<&'static str>,
    /// The end of the last image that a notice had.
    pub(super) reported_end: i64,
    /// When the program stops the observer.
    pub(super) stop_after: Option<Duration>,
    /// Each host name has a second address, which accepts no connection.
    pub(super) has_dead_addresses: bool,
    rng: fastrand::Rng,
}

/// One request, and what a test may change before it answers.
pub(super) struct Asked<'a> {
    pub(super) quorum: &'a mut Model,
    pub(super) disk: &'a SimDisk,
    pub(super) to: &'a Address,
    pub(super) request: &'a Request,
}

pub(super) fn honest(asked: Asked<'_>) -> Answer {
    Ok(asked.quorum.answer(asked.to, asked.request))
}

struct Wire<'a, F> {
    machine: &'a Machine,
    quorum: &'a mut Model,
    answer: F,
    has_dead_addresses: bool,
}

impl<F: FnMut(Asked<'_>) -> Answer> Network for Wire<'_, F> {
    async fn ask(&mut self, to: &Address, request: &Request) -> Answer {
        let answer = (self.answer)(Asked { quorum: self.quorum, disk: self.machine.disk(), to, request });
        let delay_ms_max = match &answer {
            Ok(Response::Fetched(_, FetchAnswer::Records { bytes, .. })) if bytes.is_empty() => 500,
            Ok(_) => 10,
            Err(_) => 1000,
        };
        let rt = self.machine.rt();
        rt.sleep(Duration::from_millis(1 + rt.random() % delay_ms_max)).await;
        answer
    }

    fn has_passed_address(&mut self) -> bool {
        self.has_dead_addresses
    }
}

impl World {
    pub(super) fn new(seed: u64) -> World {
        let mut config = ObserverConfig::new(
            DIR,
            ConnectionConfig { controllers: vec![address(1)], ..ConnectionConfig::default() },
        );
        config.once = true;
        config.log.segment_bytes_max = 2000;
        config.log.preallocation = Preallocation::None;
        config.log.disk_free_bytes_min = 0;
        let disk = SimDisk::new(FileSystem::Weak, seed);
        disk.make_dir(Path::new(DIR)).unwrap();
        World {
            quorum: Model::new(1),
            config,
            disk,
            notices: Vec::new(),
            reported_end: 0,
            stop_after: None,
            has_dead_addresses: false,
            rng: fastrand::Rng::with_seed(seed),
        }
    }

    /// The copy has all 22 batches of its quorum.
    pub(super) fn with_copy() -> World {
        let mut world = World::new(1);
        world.quorum.grow(20);
        world.catch_up();
        world
    }

    /// Runs an observer, and cuts the power when it ends, or after `time`. `None` if it did not end.
    pub(super) fn run(
        &mut self,
        time: Duration,
        answer: impl FnMut(Asked<'_>) -> Answer,
    ) -> Option<Result<Ended, ObserveError>> {
        let seed = self.rng.u64(..);
        let machine = Machine::with_disk(self.disk.fork(seed), Latency::Between(10, 1000), seed);
        let directory = Directory { path: DIR.into(), rt: machine.rt(), backend: machine.backend() };
        let has_dead_addresses = self.has_dead_addresses;
        let wire = Wire { machine: &machine, quorum: &mut self.quorum, answer, has_dead_addresses };
        let notify = |notice: Notice<'_>| {
            self.notices.extend(name(notice));
            if let Notice::ChangesBegin(image) | Notice::Changed { after: image, .. } = notice {
                self.reported_end = image.provenance().end_offset;
            }
        };
        let stop = self
            .stop_after
            .map_or_else(|| Box::pin(pending()) as BoxFuture<'_, ()>, |time| machine.rt().sleep(time));
        let run = pin!(Driver::new(self.config.clone(), directory, wire, notify).run(stop));
        let ended = machine.block_on(select(run, machine.rt().sleep(time)));
        self.disk = machine.disk().crash(seed);
        self.disk.set_capacity(None);
        if let Either::Left((ended, _)) = ended { Some(ended) } else { None }
    }

    pub(super) fn catch_up(&mut self) {
        self.catch_up_with(honest);
    }

    pub(super) fn catch_up_with(&mut self, answer: impl FnMut(Asked<'_>) -> Answer) {
        assert_eq!(self.run(MINUTE, answer).expect("the observer catches up").unwrap(), Ended::CaughtUp);
        assert!(
            check(&self.disk, &self.quorum).end.0 >= self.quorum.committed_end(),
            "the copy has not caught up"
        );
    }

    pub(super) fn count(&self, notice: &str) -> usize {
        self.notices.iter().filter(|name| **name == notice).count()
    }
}

fn name(notice: Notice<'_>) -> Option<&'static str> {
    match notice {
        Notice::Snapshot(_) => Some("snapshot"),
        Notice::Saved { .. } => Some("saved"),
        Notice::Removing { .. } => Some("removing"),
        Notice::NoSnapshots(_) => Some("no snapshots"),
        Notice::Resumed => Some("resumed"),
        Notice::OtherQuorum(_) => Some("other quorum"),
        Notice::Retrying(ObserveError::Controller { fault: ControllerFault::Newer(_), .. }) => Some("newer"),
        Notice::MetadataVersion(_) => Some("metadata.version"),
        Notice::Retrying(ObserveError::Storage { .. }) => Some("full disk"),
        _ => None,
    }
}

pub(super) fn read_for_restore(disk: &SimDisk, dir: &Path) -> Result<LogCopy, CopyError> {
    let machine = Machine::with_disk(disk.fork(0), Latency::None, 0);
    let directory = Directory { path: dir.into(), rt: machine.rt(), backend: machine.backend() };
    machine.block_on(directory.on_lane(async |disk, dir| Ok(LogCopy::read(disk, dir).await))).unwrap()
}

pub(super) struct Found {
    pub(super) start: Offset,
    pub(super) end: Offset,
    pub(super) committed: Offset,
    pub(super) snapshot_end: i64,
}

/// Opens the log on a copy of the disk. What it knows as committed must be committed in the quorum, with the same bytes.
pub(super) fn check(disk: &SimDisk, quorum: &Model) -> Found {
    let machine = Machine::with_disk(disk.fork(0), Latency::None, 0);
    machine.disk().set_capacity(None);
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
        let mut config = World::new(0).config.log;
        config.check_records = false;
        let (log, _) = MetadataLog::open(dir, config).await.unwrap();
        let (start, committed) = (log.start_offset(), log.committed_end());
        assert!(committed.0 <= quorum.committed_end(), "the copy takes {committed} as committed");
        let mut next = start;
        for entry in quorum.log.iter().filter(|entry| (start.0 + 1..=committed.0).contains(&entry.end)) {
            let read = log.read(next, Isolation::Uncommitted, 1).await.unwrap();
            assert!(read.bytes == entry.bytes, "the committed batch at {next} differs");
            next = read.next;
        }
        assert_eq!(next, committed, "the committed batches end elsewhere");
        if let Some(id) = log.latest_snapshot() {
            let file = machine.disk().read(&log.snapshot_path(id)).unwrap();
            let batches = Batches::new(&file)
                .map(|(_, batch)| batch.unwrap())
                .filter(|batch| !batch.header().is_control());
            let records = batches
                .flat_map(|batch| batch.records().unwrap())
                .map(|record| record.unwrap().payload().to_vec());
            let mut both = [records.collect(), quorum.records_before(id.end_offset)];
            both.iter_mut().for_each(|records| records.sort());
            assert!(both[0] == both[1], "snapshot {id} has other records");
        }
        Found {
            start,
            end: log.end_offset(),
            committed,
            snapshot_end: log.latest_snapshot().map_or(0, |id| id.end_offset.0),
        }
    })
}
