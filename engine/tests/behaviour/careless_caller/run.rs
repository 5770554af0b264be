//! The course of one seed: the node is opened several times. Each time it has a few rounds of calls, and then it stops in some way.

use super::audit::check_loader;
use super::caller::{Caller, Ground, World, until};
use super::ledger::Election;
use super::quorum::{ME, voters};
use super::trace::Trace;
use crate::support::sim_node::{Work, part, together, try_open};
use crate::support::{NO_OP, chain};
use fastrand::Rng;
use kraftlog::{LogConfig, Preallocation, SnapshotId};
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::time::Duration;

const OPENS: usize = 6;

/// The actions of all tasks in one round.
const ACTIONS: usize = 48;

pub(super) fn run(seed: u64, trace: &Trace) {
    let mut rng = Rng::with_seed(seed);
    let world = World::new(&mut rng);
    let mut disk = format(&world, &mut rng);
    // The file `quorum-state` at each audit.
    let mut copies = Vec::new();

    for open in 0..=OPENS {
        if rng.u8(..3) == 0 {
            outdate_quorum_state(&world, trace, &disk, rng.choice(&copies).cloned().flatten());
        }
        let config = config(&world, &mut rng);
        let machine = Machine::with_disk(disk, Latency::Between(1, 100), rng.u64(..));
        let caller = open_log(&world, trace, &machine, &config);

        // The last open only shows what the one before it has left.
        assert!(audit(&caller, &config, &mut copies), "the log is fenced directly after its open");
        if open == OPENS {
            return;
        }

        // Requests that have waited for the node arrive before it stores a newer epoch.
        if rng.bool() {
            machine.block_on(caller.obey_deposed_leader());
            machine.block_on(caller.settle());
        }
        for _ in 0..rng.usize(..3) {
            machine.block_on(round(&caller));
            if !audit(&caller, &config, &mut copies) {
                break;
            }
        }

        disk = stop(caller, &machine, &mut rng);
        disk.set_capacity(None);
    }
}

/// A disk with a zero checkpoint.
fn format(world: &World, rng: &mut Rng) -> SimDisk {
    let disk = SimDisk::new(FileSystem::Weak, rng.u64(..));
    let records = vec![NO_OP.to_vec(); rng.usize(..20)];
    let file = world.quorum.borrow().snapshot_file(SnapshotId::ZERO, &records);

    disk.write(&part(&names::checkpoint_name(0, 0)), &file).unwrap();
    disk
}

/// Small limits, so that segments roll, the queue fills, and a bootstrap has several batches.
pub(super) fn config(world: &World, rng: &mut Rng) -> LogConfig {
    let mut config = LogConfig::default();
    config.node_id = (rng.u8(..3) > 0).then_some(ME);
    config.static_voters = (!world.quorum.borrow().is_dynamic).then(voters);

    config.segment_bytes_max = if rng.bool() { 4000 } else { 1 << 20 };
    config.queue_bytes_max = if rng.bool() { 1500 } else { 1 << 20 };
    config.tail_cache_bytes_max = if rng.bool() { 500 } else { 1 << 20 };
    config.group_batches_max = if rng.bool() { 2 } else { 1024 };
    config.batch_records_max = if rng.bool() { 8 } else { 1000 };
    config.preallocation =
        [Preallocation::None, Preallocation::Extend(2048), Preallocation::Zeroed(2048)][rng.usize(..3)];

    config.snapshot_every_bytes = if rng.bool() { 1000 } else { 1 << 20 };
    // Only calls remove records, so that each change belongs to one of them.
    config.clean_every_ms = 0;
    config.retention_bytes = Some(0);
    config.disk_free_bytes_min = 0;
    config
}

/// Puts an older `quorum-state` into the directory, or none, as a restore from a copy does. What the node has stored since is lost.
fn outdate_quorum_state(world: &World, trace: &Trace, disk: &SimDisk, older: Option<Vec<u8>>) {
    let path = part(names::QUORUM_STATE);
    let state = older.as_ref().map(|bytes| QuorumState::parse(bytes).unwrap());
    world.ledger.borrow_mut().election = state.as_ref().map(Election::of).unwrap_or_default();

    if let Some(bytes) = older {
        trace.event("quorum-state is outdated");
        disk.write(&path, &bytes).unwrap();
    } else if disk.remove_file(&path).is_ok() {
        trace.event("quorum-state is missing");
    }
}

fn open_log<'a>(world: &'a World, trace: &'a Trace, machine: &'a Machine, config: &LogConfig) -> Caller<'a> {
    let has_node_id = config.node_id.is_some();
    trace.event(if has_node_id { "open with node_id" } else { "open without node_id" });

    let opened = machine.block_on(try_open(machine, config.clone()));
    let (log, _) = opened.unwrap_or_else(|error| panic!("the log does not open: {}", chain(&error)));
    Caller::new(world, trace, Ground::Sim(machine), log, has_node_id)
}

/// False if the log is fenced.
fn audit(caller: &Caller<'_>, config: &LogConfig, copies: &mut Vec<Option<Vec<u8>>>) -> bool {
    let is_audited = caller.machine().block_on(caller.audit());
    if is_audited {
        check_loader(caller.machine().disk(), config.clone());
        copies.push(caller.machine().disk().read(&part(names::QUORUM_STATE)));
    }
    is_audited
}

async fn round(caller: &Caller<'_>) {
    if caller.one_in(3) {
        caller.trace.step("one task".to_owned());
        caller.is_alone.set(true);
        caller.act(ACTIONS).await;
        caller.is_alone.set(false);
    } else {
        several_tasks(caller).await;
    }
}

pub(super) async fn several_tasks(caller: &Caller<'_>) {
    let count = 2 + caller.below(3);
    caller.trace.step(format!("{count} tasks"));
    together((0..count).map(|_| Box::pin(caller.act(ACTIONS / count)) as Work<'_>).collect()).await;
}

pub(super) async fn close_during_round(caller: &Caller<'_>, moment: impl Future<Output = ()>) {
    let closing = async {
        moment.await;
        caller.close().await;
        caller.act(ACTIONS / 3).await;
        caller.close().await;
    };
    together(vec![Box::pin(several_tasks(caller)), Box::pin(closing)]).await;
}

/// The last round, during which the node stops. Returns the disk that the next open finds.
fn stop(caller: Caller<'_>, machine: &Machine, rng: &mut Rng) -> SimDisk {
    let (trace, rt) = (caller.trace, machine.rt());
    let moment = rt.sleep(Duration::from_micros(rng.u64(..20_000)));

    match rng.u8(..5) {
        0 | 1 => machine.block_on(close_during_round(&caller, moment)),
        2 => {
            machine.block_on(several_tasks(&caller));
            trace.event("the handles are dropped");
            drop(caller);
            machine.block_on(rt.sleep(Duration::from_micros(rng.u64(..3000))));
        }
        _ => drop(machine.block_on(until(several_tasks(&caller), moment))),
    }

    if rng.u8(..4) == 0 {
        trace.event("the process ends");
        machine.disk().fork(rng.u64(..))
    } else {
        trace.event("the power is cut");
        machine.disk().crash(rng.u64(..))
    }
}
