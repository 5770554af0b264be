//! The command line of `repair`, and the commands that it prints.

use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::base::quoting::{program, quote, quote_absolute};
use crate::options::plan::{self, PlanArg};
use crate::options::source::PickArgs;
use crate::views::directory_failure::of_repair;
use crate::views::findings::line;
use clap::Args;
use kraftlog_io::IoErrorKind;
use kraftlog_tools::PlanId;
use kraftlog_tools::repair::{RepairError, RepairOptions};
use std::path::PathBuf;

#[derive(Args, Clone)]
pub(crate) struct RepairArgs {
    /// A log directory, its __cluster_metadata-0, or a copy.
    #[arg(value_name = "DIR", required_unless_present = "config", conflicts_with = "config")]
    pub(crate) dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Take damaged batches and snapshots from another node's directory, the copy of `observe`, a backup, or a store. Can be repeated.
    #[arg(long, value_name = "COPY")]
    pub(super) from: Vec<PathBuf>,
    /// If the log is damaged only before the end of its newest snapshot, set that part of the log aside.
    #[arg(long)]
    start_at_snapshot: bool,
    /// Write a new meta.properties for a damaged or missing one. Only if the directory has always belonged to this node.
    #[arg(long)]
    rebuild_identity: bool,
    /// The cluster id for --rebuild-identity, if neither another log directory nor a copy has it.
    #[arg(long, value_name = "ID", requires = "rebuild_identity", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// Repair although an index names records that the log does not have: the machine lost power, or there is no copy of them. It does not
    /// accept the finding LostRecords.
    #[arg(long, conflicts_with_all = ["undo", "discard"])]
    accept_loss: bool,
    /// Keep the old bytes in this directory, which is created if it is missing. On a full disk, files that no start needs move there, too.
    #[arg(long, value_name = "DIR")]
    pub(super) keep_in: Option<PathBuf>,
    /// Put back the bytes from before the repair. Refused after a node has run.
    #[arg(long, conflicts_with_all = ["from", "start_at_snapshot", "rebuild_identity", "discard"])]
    pub(super) undo: bool,
    /// Remove the old bytes that repairs have kept. The node may be running.
    #[arg(long, conflicts_with_all = ["from", "start_at_snapshot", "rebuild_identity"])]
    pub(super) discard: bool,
    #[command(flatten)]
    plan: PlanArg,
    /// Do it. Without this, only the plan is printed.
    #[arg(long)]
    pub(super) yes: bool,
    #[command(flatten)]
    pub(super) pick: PickArgs,
}

impl RepairArgs {
    pub(super) fn options(&self) -> RepairOptions {
        let mut options = RepairOptions::default();
        options.from = self.from.clone();
        options.keep_in = self.keep_in.clone();
        options.start_at_snapshot = self.start_at_snapshot;
        options.rebuild_identity = self.rebuild_identity;
        options.cluster_id = self.cluster_id.clone();
        options.accept_loss = self.accept_loss;
        options
    }

    /// The command line with the options that say where the files are.
    pub(super) fn command(&self) -> String {
        let paths = [("", &self.dir), ("-c ", &self.config), ("--keep-in ", &self.keep_in)];
        let words = paths
            .iter()
            .filter_map(|(option, path)| Some(format!(" {option}{}", quote_absolute(path.as_ref()?))));
        format!("{} repair{}", program(), String::from_iter(words))
    }

    /// The complete command line, without `--plan` and `--yes`.
    pub(super) fn full_command(&self) -> String {
        let copies = self.from.iter().map(|path| format!(" --from {}", quote_absolute(path)));
        let flags = [
            (self.start_at_snapshot, " --start-at-snapshot"),
            (self.rebuild_identity, " --rebuild-identity"),
            (self.accept_loss, " --accept-loss"),
            (self.undo, " --undo"),
            (self.discard, " --discard"),
        ];
        let cluster_id = self.cluster_id.iter().map(|id| format!(" --cluster-id={}", quote(id)));
        self.command()
            + &copies
                .chain(cluster_id)
                .chain(self.pick.read.words().iter().map(|word| format!(" {word}")))
                .collect::<String>()
            + &flags.iter().filter(|flag| flag.0).map(|flag| flag.1).collect::<String>()
    }

    pub(super) fn command_with_other_disk(&self) -> String {
        format!("{} --keep-in /PATH/ON/ANOTHER/DISK", self.full_command())
    }

    /// On a full disk, it has the command that needs less space there.
    pub(super) fn failure(&self, error: RepairError) -> Failure {
        let is_full = match &error {
            RepairError::NoSpace { .. } => true,
            RepairError::Io(cause) => cause.kind() == IoErrorKind::NoSpace,
            _ => false,
        };
        let way = format!("to put old files on another disk:  {}", self.command_with_other_disk());
        of_repair(error).with((is_full && self.keep_in.is_none()).then_some(way))
    }

    /// With `--plan`, refuses the plan `now` unless it is within the one that was read.
    pub(super) fn check_plan(
        &self,
        now: PlanId,
        is_within: impl FnOnce(PlanId) -> bool,
    ) -> Result<(), Failure> {
        if self.plan.id.is_some_and(is_within) {
            return Ok(());
        }
        self.plan.check(now, || self.full_command())
    }

    pub(super) fn print_outcome(&self, out: &mut Output, id: PlanId, done: &str) -> Result<(), Failure> {
        if self.yes {
            return out.line(format_args!("\n{done}"));
        }
        out.line("\nNothing was changed. To do this:")?;
        line(out, format_args!("  {} {} --yes", self.full_command(), plan::words(id)))
    }
}
