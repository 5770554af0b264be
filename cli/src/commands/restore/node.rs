//! The node on which the command runs, with the options of this run.

use super::args::RestoreArgs;
use super::owner::Owner;
use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine_for;
use crate::base::output::Output;
use crate::base::progress::bytes_bar;
use crate::options::config::{read_config, require_resolved_dir};
use crate::options::plan;
use crate::options::source::{Opened, Purpose};
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{BackendReport, Disk, Rt, rt};
use kraftlog_tools::PlanId;
use kraftlog_tools::restore::{RestoreError, RestoreEvent, RestorePlan};
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(super) struct Node {
    pub(super) args: RestoreArgs,
    pub(super) config: NodeConfig,
    pub(super) disk: Arc<dyn Disk>,
    pub(super) rt: Arc<dyn Rt>,
    backend: BackendReport,
    _opened: Option<Opened>,
}

impl Node {
    /// Reads the configuration, and no copy yet.
    pub(super) fn open(args: &RestoreArgs) -> Result<Node, Failure> {
        let config = read_config(&args.config)?;
        require_resolved_dir(&config)?;

        let (rt, backend) = machine_for(&config, Exit::IO)?;
        Ok(Node { args: args.clone(), config, disk: rt.disk(), rt, backend, _opened: None })
    }

    /// The same with a disk that has the backups among the copies. Printed commands then name the backup that was picked.
    pub(super) fn with_sources(&self) -> Result<Node, Failure> {
        let mut args = self.args.clone();
        let names: Vec<PathBuf> = args.from.iter().chain(&args.older_copy).cloned().collect();
        let opened = args.read.open(&names, args.at, Purpose::Change)?;
        for (name, path) in args.from.iter_mut().chain(&mut args.older_copy).zip(opened.paths()) {
            *name = path;
        }

        Ok(Node {
            args,
            config: self.config.clone(),
            disk: opened.on(Arc::clone(&self.disk)),
            rt: Arc::clone(&self.rt),
            backend: self.backend.clone(),
            _opened: Some(opened),
        })
    }

    pub(super) fn metadata_dir(&self) -> &Path {
        self.config.metadata_dir()
    }

    /// This command with `--yes`.
    pub(super) fn command(&self, out: &Output) -> String {
        self.args.command(out.is_json(), &["--yes"])
    }

    /// The same, and it does only what this plan has shown.
    pub(super) fn command_of(&self, plan: Option<PlanId>, out: &Output) -> String {
        match plan {
            Some(id) => self.args.command(out.is_json(), &[&plan::words(id), "--yes"]),
            None => self.command(out),
        }
    }

    /// Refuses a plan that is not the one of `--plan`.
    pub(super) fn check_plan(&self, plan: &RestorePlan, out: &Output) -> Result<(), Failure> {
        self.args.plan.check(plan.id(), || self.args.command(out.is_json(), &[]))
    }

    pub(super) fn execute(&self, plan: &RestorePlan) -> Result<(), Failure> {
        self.write(|event| rt::block_on(plan.execute(&*self.disk, &self.rt, self.backend.clone(), event)))
    }

    /// Shows the progress of `work`, and gives its new files to the user of the node.
    pub(super) fn write<T>(
        &self,
        work: impl FnOnce(&mut dyn FnMut(RestoreEvent<'_>)) -> Result<T, RestoreError>,
    ) -> Result<T, Failure> {
        let bar = bytes_bar(0);
        let owner = Owner::of(self.metadata_dir());

        let done = work(&mut |event| match (event, owner) {
            (RestoreEvent::Copied { bytes, total }, _) => {
                bar.set_length(total);
                bar.set_position(bytes);
            }
            (RestoreEvent::Created(path), Some(owner)) => owner.give(path),
            _ => {}
        });
        bar.finish_and_clear();

        Ok(done?)
    }
}
