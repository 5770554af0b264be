//! What an operator does with a simulated disk. Each call is a process of its own.

use crate::crash::NODE_DIR;
use crate::crash::check::{chain, guarded};
use crate::crash::identity::in_lane;
use kraftlog::bare_log::MetadataDir;
use kraftlog::node::NodeConfig;
use kraftlog::{LogConfig, MetadataLog, Offset};
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use kraftlog_io::{Disk, Rt};
use kraftlog_tools::repair::{Kept, RepairError, RepairOptions, RepairPlan};
use kraftlog_tools::verify::Target;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Command {
    Repair,
    Undo,
}

/// An undo that finds nothing to do is a success.
pub(super) fn run(disk: &SimDisk, command: Command, options: RepairOptions) -> Result<(), String> {
    let ended = process(disk, move |disk, rt| async move {
        let (disk, rt) = (&*disk, &*rt);
        if command == Command::Repair {
            return RepairPlan::new(disk, rt, &target(), &options, &|_| {})
                .await?
                .apply(disk, rt, &|_| {})
                .await;
        }
        let kept = Kept::find(disk, &target(), options.keep_in.as_deref()).await?;
        match kept.plan_undo(disk, &|_| {}).await {
            Err(RepairError::NothingToUndo { .. }) => Ok(()),
            plan => plan?.apply(disk, rt, &|_| {}).await,
        }
    });
    ended?.map_err(|error| chain(&error))
}

/// The end of the log. `None` if the open is refused.
pub(super) fn start_node(disk: &SimDisk) -> Result<Option<Offset>, String> {
    let machine = Machine::with_disk(disk.clone(), Latency::None, 1);
    guarded(|| {
        machine.block_on(async {
            let dir =
                MetadataDir::with_rt(Path::new(NODE_DIR), machine.rt(), machine.backend()).await.ok()?;
            let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.ok()?;
            Some(log.end_offset())
        })
    })
}

/// The files of the node, without those that only a repair uses.
pub(super) fn node_files(disk: &SimDisk) -> Files {
    let mut files = disk.files();
    let is_of_node = |path: &str| !path.contains("kraftlog.repair") && !path.ends_with(".lock");
    files.retain(|path, _| path.starts_with(NODE_DIR) && is_of_node(&path.to_string_lossy()));
    files
}

pub(super) fn target() -> Target {
    let properties = [
        ("process.roles", "controller"),
        ("node.id", "1"),
        ("listeners", "CONTROLLER://h:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.voters", "1@h:9093"),
        ("log.dirs", NODE_DIR),
    ];
    Target::node(
        NodeConfig::from_properties(&properties.into_iter().collect()).expect("the settings are valid"),
    )
}

/// The error is a panic.
pub(super) fn process<T: Send + 'static, F: Future<Output = T>>(
    disk: &SimDisk,
    work: impl FnOnce(Arc<dyn Disk>, Arc<dyn Rt>) -> F + Send + 'static,
) -> Result<T, String> {
    let machine = Machine::with_disk(disk.clone(), Latency::None, 1);
    let rt = machine.rt();
    guarded(|| machine.block_on(in_lane(&machine, move |disk| work(disk, rt))))
}
