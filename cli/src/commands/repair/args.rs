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

const AFTER_LONG_HELP: &str = "\
Without an option, repair rebuilds indexes, leader-epoch-checkpoint, and partition.metadata, and cuts a torn write off the end of the log. \
It sets aside the ._* files of macOS on which Kafka fails, a damaged kraftlog.state, and a broker's damaged files of offsets. It sets aside \
a damaged snapshot or bootstrap.checkpoint if other files have the same state. As root, it keeps the owner of a changed file, and gives a \
new file the owner of its directory.

If a command with --plan is interrupted, run the same command again, and it does the rest. After it has completed, it changes nothing \
more. A repeated --undo exits with 5.

With --output json, the result has `possible`, `applied`, `changes`, `keptIn`, `removableBytes`, and, if the plan changes something, \
`planId`. `before`, `after`, and `copies` describe directories as `kraftlog verify` does. A refusal has `refusedBecause` and `ways`. Each \
way has `text`, `commands`, and one of these values in `name`:
  copy         take damaged or missing batches and snapshots from a copy
  snapshot     start the log at its newest snapshot, if all damage is before it
  accept-loss  continue without records that only an index or leader-epoch-checkpoint names
  replace      move the log away, and let the node fetch it from the leader
  forget-vote  move a damaged quorum-state away, on an only voter or a node that is no voter
  observe      move the directory of an observer away, and let it fetch the log again
  restore      restore a quorum that has lost its majority
The result of --undo and --discard has `planId`, `applied`, and `changes`.";

#[derive(Args, Clone)]
#[command(after_long_help = AFTER_LONG_HELP)]
pub(crate) struct RepairArgs {
    /// A log directory, its __cluster_metadata-0, or a copy.
    #[arg(value_name = "DIR", required_unless_present = "config", conflicts_with = "config")]
    pub(crate) dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Take damaged batches and snapshots from another node's directory, the copy of `observe`, a backup, or a store. Can be repeated.
    ///
    /// Damaged, torn, or missing batches are replaced by those of the copy with the same offsets and epochs. The zero checkpoint comes only
    /// from a backup with the same directory.id. The copy may belong to a running node.
    #[arg(long, value_name = "COPY")]
    pub(super) from: Vec<PathBuf>,
    /// If the log is damaged only before the end of its newest snapshot, set that part of the log aside.
    ///
    /// The older snapshots go with it. The state of the cluster stays the same, but `history` and --at cannot go back before that snapshot.
    #[arg(long)]
    start_at_snapshot: bool,
    /// Write a new meta.properties for a damaged or missing one. Only if the directory has always belonged to this node.
    ///
    /// The ids that the old file still has are kept, and the repair is refused if they belong to another node or cluster. A missing node id
    /// comes from the configuration, and a missing cluster id from another log directory or from --from. A missing directory.id comes from
    /// the log. If the log has none for this directory, a new one is generated.
    #[arg(long)]
    rebuild_identity: bool,
    /// The cluster id for --rebuild-identity, if neither another log directory nor a copy has it.
    ///
    /// An id that contradicts a file is refused.
    #[arg(long, value_name = "ID", requires = "rebuild_identity", allow_hyphen_values = true)]
    cluster_id: Option<String>,
    /// Repair although an index names records that the log does not have: the machine lost power, or there is no copy of them. It does not
    /// accept the finding LostRecords.
    ///
    /// The same holds for a leader-epoch-checkpoint that names such records, if a crash can explain it.
    #[arg(long, conflicts_with_all = ["undo", "discard"])]
    accept_loss: bool,
    /// Keep the old bytes in this directory, which is created if it is missing. On a full disk, files that no start needs move there, too.
    ///
    /// DIR must be outside the log directories, and its parent must exist. Several nodes may share it. The disk of the node counts as full if
    /// less than 64 MiB are free. No start needs leftover temporary files, older snapshots, and segments whose records are all in the newest
    /// snapshot.
    ///
    /// --undo and --discard look in only one place: in __cluster_metadata-0, or with this option only in DIR. If your repairs used both, run
    /// the command for each place, and undo the newest repair first.
    #[arg(long, value_name = "DIR")]
    pub(super) keep_in: Option<PathBuf>,
    /// Put back the bytes from before the repair. Refused after a node has run.
    ///
    /// Owners and permissions come back, too. One undo takes back several repairs if nothing else has changed the files between them. It is
    /// refused once anybody has changed meta.properties or a file of the metadata log.
    #[arg(long, conflicts_with_all = ["from", "start_at_snapshot", "rebuild_identity", "discard"])]
    pub(super) undo: bool,
    /// Remove the old bytes that repairs have kept. The node may be running.
    ///
    /// This concerns all repairs of the node, also older ones.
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
