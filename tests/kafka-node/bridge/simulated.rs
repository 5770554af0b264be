//! Logs on simulated machines, which can lose power. A machine stays on the thread that has made it.

use crate::exception::{Result, call};
use crate::open::{LOGS, config_of, open_log};
use jni::objects::{JClass, JObject, JString};
use jni::{EnvUnowned, jni_mangle};
use kraftlog_core::LogConfig;
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::io::Op;
use kraftlog_core::io::sim::{Fault, FileSystem, Latency, Machine, SimDisk};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;

const DIR: &str = "/node";
/// Without a latency, each sync would end before its append returns.
const LATENCY: Latency = Latency::Between(1, 100);

thread_local! {
    /// By the handle of their log.
    static NODES: RefCell<BTreeMap<i64, Node>> = const { RefCell::new(BTreeMap::new()) };
}

struct Node {
    machine: Machine,
    setup: Setup,
}

/// What stays the same after a power cut.
struct Setup {
    config: LogConfig,
    /// A planted mistake: files with this ending are never synced.
    never_synced: Option<String>,
}

#[jni_mangle("kraftlog.Bridge")]
pub fn open_simulated(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    seed: i64,
    never_synced: JString<'_>,
    options: JObject<'_>,
) -> i64 {
    call(env, |env| {
        let never_synced = Some(never_synced.try_to_string(env)?).filter(|ending| !ending.is_empty());
        let setup = Setup { config: config_of(env, &options)?, never_synced };

        let disk = SimDisk::new(FileSystem::Weak, seed.cast_unsigned());
        disk.make_dir(Path::new(DIR))?;
        start(disk, seed.cast_unsigned(), setup)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn restart_after_power_cut(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i64 {
    call(env, |_| {
        let Node { machine, setup } = take_node(log);
        let seed = machine.rt().random();
        let disk = machine.disk().crash(seed);

        start(disk, seed, setup)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn release_simulated(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) {
    call(env, |_| {
        drop(take_node(log));
        Ok(())
    });
}

fn start(disk: SimDisk, seed: u64, setup: Setup) -> Result<i64> {
    if let Some(ending) = setup.never_synced.clone() {
        disk.on_step(move |_, step| {
            let is_left_out = step.op == Op::Sync && step.path.to_string_lossy().ends_with(&ending);
            is_left_out.then_some(Fault::Skipped)
        });
    }

    let machine = Machine::with_disk(disk, LATENCY, seed);
    let dir = machine.block_on(MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()))?;
    let log = open_log(dir, setup.config.clone())?;

    NODES.with_borrow_mut(|nodes| nodes.insert(log, Node { machine, setup }));
    Ok(log)
}

/// The machine does not run again, so the dropped log writes nothing more.
fn take_node(log: i64) -> Node {
    drop(LOGS.take(log));
    NODES.with_borrow_mut(|nodes| nodes.remove(&log)).expect("this thread has made the machine")
}
