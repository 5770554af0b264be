//! `repair`: prints the plan of `kraftlog::repair`, and applies it with `--yes`. Also `--undo` and `--discard`.

use super::{machine, read_config};
use crate::backup::sources::{PickArgs, is_backup};
use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::restore::shell::{program, quote, quote_absolute};
use crate::verify::failure::{of_repair, refusal_reasons};
use crate::verify::findings::{line, node_object, print_findings, print_notes, print_summary};
use crate::verify::progress::with_bar;
use crate::verify::replace::{Way, is_zero_checkpoint, ways};
use clap::Args;
use indicatif::HumanBytes;
use kraftlog::Epoch;
use kraftlog::repair::{Action, Change, Kept, RepairError, RepairOptions, RepairPlan};
use kraftlog::verify::{Finding, Kind, NodeReport, Remedy, Target};
use kraftlog_io::{Disk, IoErrorKind, PortableDisk, rt};
use serde_json::json;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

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
    from: Vec<PathBuf>,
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
    keep_in: Option<PathBuf>,
    /// Put back the bytes from before the repair. Refused after a node has run.
    #[arg(long, conflicts_with_all = ["from", "start_at_snapshot", "rebuild_identity", "discard"])]
    undo: bool,
    /// Remove the old bytes that repairs have kept. The node may be running.
    #[arg(long, conflicts_with_all = ["from", "start_at_snapshot", "rebuild_identity"])]
    discard: bool,
    /// Do it. Without this, only the plan is printed.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    pick: PickArgs,
}

impl RepairArgs {
    /// The command line with the options that say where the files are.
    fn command(&self) -> String {
        let paths = [("", &self.dir), ("-c ", &self.config), ("--keep-in ", &self.keep_in)];
        let words = paths
            .iter()
            .filter_map(|(option, path)| Some(format!(" {option}{}", quote_absolute(path.as_ref()?))));
        format!("{} repair{}", program(), String::from_iter(words))
    }

    /// The complete command line, without `--yes`.
    fn full_command(&self) -> String {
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
            + &String::from_iter(
                copies.chain(cluster_id).chain(self.pick.words().iter().map(|word| format!(" {word}"))),
            )
            + &String::from_iter(flags.iter().filter(|flag| flag.0).map(|flag| flag.1))
    }

    fn command_with_other_disk(&self) -> String {
        format!("{} --keep-in /PATH/ON/ANOTHER/DISK", self.full_command())
    }

    /// On a full disk, it has the command that needs less space there.
    fn failure(&self, error: RepairError) -> Failure {
        let is_full = match &error {
            RepairError::NoSpace { .. } => true,
            RepairError::Io(cause) => cause.kind() == IoErrorKind::NoSpace,
            _ => false,
        };
        let way = format!("to put old files on another disk:  {}", self.command_with_other_disk());
        of_repair(error).with((is_full && self.keep_in.is_none()).then_some(way))
    }

    fn print_outcome(&self, out: &mut Output, done: &str) -> Result<(), Failure> {
        if self.yes {
            return out.line(format_args!("\n{done}"));
        }
        out.line("\nNothing was changed. To do this:")?;
        line(out, format_args!("  {} --yes", self.full_command()))
    }
}

pub(crate) fn run(args: &RepairArgs, out: &mut Output) -> Result<Exit, Failure> {
    if let Some(backup) = args.dir.as_ref().filter(|dir| is_backup(dir)) {
        let sentence = format!(
            "{} is not a directory; unpack a backup with `tar`, and repair the result",
            backup.display()
        );
        return Err(Failure::new(Exit::USAGE, "UsageError", sentence));
    }
    let (_sources, from) = args.pick.with_explicit_line(&args.from)?;
    let args = &RepairArgs { from, ..args.clone() };
    let target = match &args.config {
        Some(path) => Target::node(read_config(path)?),
        None => Target::dir(args.dir.clone().unwrap_or_default()),
    };
    let disk = &*PortableDisk::new();
    if !args.undo && !args.discard {
        return repair(disk, &target, args, out);
    }
    let kept = rt::block_on(Kept::find(disk, &target, args.keep_in.as_deref())).map_err(of_repair)?;
    if args.undo { undo(disk, kept, args, out) } else { discard(disk, kept, args, out) }.map(|()| Exit::SOUND)
}

fn repair(disk: &dyn Disk, target: &Target, args: &RepairArgs, out: &mut Output) -> Result<Exit, Failure> {
    let (mut options, machine) = (RepairOptions::default(), machine()?);
    (options.from, options.keep_in) = (args.from.clone(), args.keep_in.clone());
    (options.start_at_snapshot, options.rebuild_identity) = (args.start_at_snapshot, args.rebuild_identity);
    (options.cluster_id, options.accept_loss) = (args.cluster_id.clone(), args.accept_loss);
    let plan = with_bar(|bar| rt::block_on(RepairPlan::new(disk, &*machine, target, &options, bar)))
        .map_err(|error| args.failure(error))?;
    if args.yes && plan.is_possible() {
        with_bar(|bar| rt::block_on(plan.apply(disk, &*machine, bar)))
            .map_err(|error| args.failure(error))?;
    }
    let exit = if !plan.is_possible() {
        Exit::REFUSED
    } else if plan.after.findings.is_empty() && (little_space(&plan).is_none() || frees_space(&plan, args)) {
        Exit::SOUND
    } else {
        Exit::FINDINGS
    };
    let done = (args.yes && plan.kept().is_some()).then(|| "the repair was completed".to_owned());
    exit.after(print(&plan, args, out).and_then(|()| out.flush()).map_err(|failure| failure.with(done)))
}

fn little_space(plan: &RepairPlan) -> Option<&Finding> {
    plan.before.notes.iter().find(|note| note.kind == Kind::LittleSpace)
}

fn frees_space(plan: &RepairPlan, args: &RepairArgs) -> bool {
    plan.removable_bytes > 0 && args.keep_in.is_some()
}

fn print(plan: &RepairPlan, args: &RepairArgs, out: &mut Output) -> Result<(), Failure> {
    let ways = ways(&plan.after, args.config.as_deref(), &args.full_command());
    print_summary(out, &plan.before)?;
    if plan.is_possible() { print_plan(plan, args, out) } else { print_refusal(plan, &ways, out) }?;
    let changes = plan.changes().into_iter();
    let changes = changes.map(|one| json!({ "action": one.action.name(), "file": one.path.to_string_lossy(), "reasons": one.reasons }));
    out.object(&json!({
        "possible": plan.is_possible(),
        "applied": args.yes && plan.kept().is_some(),
        "changes": Vec::from_iter(changes),
        "keptIn": plan.kept().map(|(folder, _)| folder.to_string_lossy()),
        "removableBytes": plan.removable_bytes,
        "before": node_object(&plan.before),
        "after": node_object(&plan.after),
        "copies": Vec::from_iter(plan.copies.iter().map(node_object)),
        "refusedBecause": refusal_reasons(&plan.after),
        "ways": ways,
    }))
}

fn print_refusal(plan: &RepairPlan, ways: &[Way], out: &mut Output) -> Result<(), Failure> {
    let has_a_way = |remedy| {
        matches!(remedy, Remedy::Copy | Remedy::CopyOrSnapshot | Remedy::CopyOrLoss | Remedy::Replace)
    };
    print_findings(out, &plan.after.findings, |finding| !has_a_way(finding.remedy))?;
    print_notes(out, &Vec::from_iter(plan.after.doubts().filter(|doubt| doubt.is_note()).cloned()))?;
    let wanted = plan.after.findings.iter().filter(|finding| {
        matches!(finding.remedy, Remedy::Copy | Remedy::CopyOrSnapshot | Remedy::CopyOrLoss)
    });
    let (zero, others): (Vec<_>, Vec<_>) = wanted.partition(|finding| is_zero_checkpoint(finding));
    for copy in plan.copies.iter().filter(|_| !zero.is_empty() || !others.is_empty()) {
        out.line("")?;
        if !others.is_empty() {
            out.line("This copy lacks what these findings need, or has it in another epoch:")?;
        }
        if !zero.is_empty() {
            out.line(if copy.directory_id.is_some() && copy.directory_id == plan.after.directory_id {
                "This backup has no sound zero checkpoint:"
            } else {
                "This copy does not have the directory.id of the node, so its zero checkpoint may have other voters and bootstrap records.\n\
                 It has no later snapshot either that this log continues:"
            })?;
        }
        print_summary(out, copy)?;
    }
    out.line(format_args!("\nRefused: {}. Nothing was changed.", refusal_reasons(&plan.after).join("; ")))?;
    if !ways.is_empty() && !plan.after.findings.iter().any(Finding::forbids_start) {
        out.line("Choose one of these ways.")?;
    } else if !ways.is_empty() {
        out.line("Do not start the node on these files. Choose one of these ways.")?;
    }
    for (way, letter) in ways.iter().zip('A'..) {
        out.line(format_args!("\n{letter}. {}", way.text.join("\n   ")))?;
        way.commands.iter().try_for_each(|command| line(out, format_args!("     {command}")))?;
    }
    Ok(())
}

fn print_plan(plan: &RepairPlan, args: &RepairArgs, out: &mut Output) -> Result<(), Failure> {
    let place = |finding: &Finding| (finding.kind.name(), finding.path.clone(), finding.position);
    let remaining = BTreeSet::from_iter(plan.after.findings.iter().map(place));
    let mut repaired = plan.before.findings.clone();
    repaired.retain(|finding| !remaining.contains(&place(finding)));
    print_findings(out, &repaired, |_| false)?;
    let mut warnings = plan.before.notes.clone();
    warnings.retain(|note| matches!(note.kind, Kind::LogMayBeShort | Kind::SnapshotAhead));
    print_notes(out, &warnings)?;
    if repaired.iter().any(|finding| finding.kind == Kind::LostRecords) {
        out.line("\nWarning: the lost end may have been longer than the files show. The copy must be newer than the node's last run.")?;
        if plan.before.history.position().0 == Epoch::ZERO {
            out.line("Nothing of the old log is left, so only the cluster id ties the copy to this node. Look whether it has your topics:")?;
            for copy in &args.from {
                line(
                    out,
                    format_args!("  {} shell {} ls /image/topics/byName", program(), quote_absolute(copy)),
                )?;
            }
        }
    }
    if let Some(kept) = plan.kept() {
        print_changes(plan, kept, args, out)?;
    }
    if let Some(note) = little_space(plan) {
        print_space(plan, note, args, out)?;
    }
    let is_sound = plan.before.findings.is_empty() && little_space(plan).is_none();
    // A copy that has lost the end of its log may still have a snapshot with those records.
    let reach =
        |node: &NodeReport| node.position().max(node.history.snapshot.map(|id| (id.epoch, id.end_offset)));
    let newest = plan.copies.iter().max_by_key(|copy| reach(copy));
    let newer = newest.filter(|copy| reach(copy) > reach(&plan.after));
    if is_sound && plan.kept().is_none() {
        out.line("\nThere is nothing to repair. If the node does not start, run `kraftlog check-start`.")?;
    }
    if (is_sound && plan.kept().is_none()) || newer.is_some() {
        out.line("If the quorum has lost its majority, use `kraftlog restore`.")?;
        if let Some(copy) = newer {
            line(
                out,
                format_args!(
                    "For that, note that the log of {} is newer than this one.",
                    copy.path.display()
                ),
            )?;
        }
    }
    if !plan.after.findings.is_empty() {
        out.line("\nA repair does not change this:")?;
    }
    print_findings(out, &plan.after.findings, |_| true)
}

fn print_changes(
    plan: &RepairPlan,
    (folder, bytes): (&Path, u64),
    args: &RepairArgs,
    out: &mut Output,
) -> Result<(), Failure> {
    out.line(if args.yes { "\nChanges:" } else { "\nPlan:" })?;
    for Change { action, path, reasons, .. } in plan.changes() {
        line(out, format_args!("  {:9} {} ({})", action.name(), path.display(), reasons.join("; ")))?;
    }
    line(out, format_args!("  keep      the old bytes in {} ({})", folder.display(), HumanBytes(bytes)))?;
    args.print_outcome(out, &format!("Repaired. The directory is {}.", plan.after.verdict()))?;
    if args.yes {
        let command = args.command();
        line(out, format_args!("  Before the node starts, you can undo this:  {command} --undo --yes"))?;
        line(out, format_args!("  When the node works, remove the old bytes:  {command} --discard --yes"))?;
    }
    Ok(())
}

fn print_space(
    plan: &RepairPlan,
    note: &Finding,
    args: &RepairArgs,
    out: &mut Output,
) -> Result<(), Failure> {
    let (found, size) = (&note.found, HumanBytes(plan.removable_bytes));
    if frees_space(plan, args) {
        return out.line(format_args!("\nThe disk had {found}, and this frees {size}. `kraftlog check-start` says whether that is enough."));
    }
    out.line(format_args!("\nThe disk has only {found}. On a full disk, Kafka does not start."))?;
    if plan.removable_bytes == 0 {
        return out.line("The metadata log has no file that can go. Free other space, or enlarge the disk.");
    }
    out.line(format_args!("To move {size} that no start needs to another disk:"))?;
    line(out, format_args!("  {}", args.command_with_other_disk()))
}

fn undo(disk: &dyn Disk, kept: Kept, args: &RepairArgs, out: &mut Output) -> Result<(), Failure> {
    let (plan, machine) =
        (with_bar(|bar| rt::block_on(kept.plan_undo(disk, bar))).map_err(of_repair)?, machine()?);
    if args.yes {
        with_bar(|bar| rt::block_on(plan.apply(disk, &*machine, bar))).map_err(of_repair)?;
    }
    let mut changes = Vec::new();
    for (path, done) in plan.files() {
        let action = if done == Action::Create { "remove" } else { "put back" };
        line(out, format_args!("{action:8} {}", path.display()))?;
        changes.push(json!({ "action": action, "file": path.to_string_lossy() }));
    }
    args.print_outcome(out, "Undone. The files have the bytes from before the repair.")?;
    out.object(&json!({ "applied": args.yes, "changes": changes }))
}

fn discard(disk: &dyn Disk, kept: Kept, args: &RepairArgs, out: &mut Output) -> Result<(), Failure> {
    let folders = Vec::from_iter(kept.folders().iter().map(|folder| folder.display().to_string()));
    for folder in kept.other_folders() {
        line(out, format_args!("leave  {} (nothing shows that it belongs to this node)", folder.display()))?;
    }
    if args.yes {
        rt::block_on(kept.discard(disk)).map_err(of_repair)?;
    }
    folders.iter().try_for_each(|folder| line(out, format_args!("remove {folder}")))?;
    if folders.is_empty() {
        out.line(
            "No repair of this node has kept anything here. If it had --keep-in, give the same option.",
        )?;
    } else {
        args.print_outcome(out, "Discarded. These repairs cannot be undone any more.")?;
    }
    let changes = Vec::from_iter(folders.iter().map(|folder| json!({ "action": "remove", "file": folder })));
    out.object(&json!({ "applied": args.yes && !folders.is_empty(), "changes": changes }))
}
