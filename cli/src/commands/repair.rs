//! `repair`: prints the plan of `kraftlog::repair`, and applies it with `--yes`. Also `--undo` and `--discard`.

use super::{machine, read_config};
use crate::exit::{Exit, Failure};
use crate::output::Output;
use crate::restore::shell::{program, quote_absolute};
use crate::verify::failure::of_repair;
use crate::verify::findings::{line, node_object, print_findings, print_notes, print_summary};
use crate::verify::progress::with_bar;
use crate::verify::replace::{Way, ways};
use clap::Args;
use indicatif::HumanBytes;
use kraftlog::repair::{Action, Kept, RepairOptions, RepairPlan};
use kraftlog::verify::{Kind, Remedy, Target};
use kraftlog_io::{Disk, PortableDisk, rt};
use serde_json::json;
use std::path::PathBuf;

#[derive(Args)]
pub(crate) struct RepairArgs {
    /// A log directory, its __cluster_metadata-0, or a copy.
    #[arg(value_name = "DIR", required_unless_present = "config", conflicts_with = "config")]
    pub(crate) dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Take damaged batches and snapshots from another node's directory, or from the copy of `observe`. Can be repeated.
    #[arg(long, value_name = "COPY")]
    from: Vec<PathBuf>,
    /// If the log is damaged only before the end of its newest snapshot, set that part of the log aside.
    #[arg(long)]
    start_at_snapshot: bool,
    /// Write a new meta.properties for a damaged or missing one. Only if the directory has always belonged to this node.
    #[arg(long)]
    rebuild_identity: bool,
    /// Keep the old bytes in this directory. On a full disk, files that no start needs move there, too.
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
            (self.undo, " --undo"),
            (self.discard, " --discard"),
        ];
        self.command()
            + &String::from_iter(copies)
            + &String::from_iter(flags.iter().filter(|flag| flag.0).map(|flag| flag.1))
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
    let plan = with_bar(|bar| rt::block_on(RepairPlan::new(disk, &*machine, target, &options, bar)))
        .map_err(of_repair)?;
    if args.yes && plan.is_possible() {
        with_bar(|bar| rt::block_on(plan.apply(disk, &*machine, bar))).map_err(of_repair)?;
    }
    let exit = if !plan.is_possible() {
        Exit::REFUSED
    } else if plan.after.findings.is_empty() && (plan.removable_bytes == 0 || args.keep_in.is_some()) {
        Exit::SOUND
    } else {
        Exit::FINDINGS
    };
    exit.after(print(&plan, args, out).and_then(|()| out.flush()))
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
        "ways": ways,
    }))
}

fn print_refusal(plan: &RepairPlan, ways: &[Way], out: &mut Output) -> Result<(), Failure> {
    let has_a_way = |remedy| matches!(remedy, Remedy::Copy | Remedy::CopyOrSnapshot | Remedy::Replace);
    print_findings(out, &plan.after.findings, |finding| !has_a_way(finding.remedy))?;
    for copy in plan.copies.iter().filter(|_| !ways.is_empty()) {
        out.line("\nThis copy does not have what is needed:")?;
        print_summary(out, copy)?;
    }
    out.line("\nRefused: a repair removes no record that may be committed, and guesses no vote and no identity. Nothing was changed.")?;
    if !ways.is_empty() {
        out.line("Do not start the node on these files. Choose one of these ways.")?;
    }
    for (way, letter) in ways.iter().zip('A'..) {
        out.line(format_args!("\n{letter}. {}", way.text.join("\n   ")))?;
        way.commands.iter().try_for_each(|command| line(out, format_args!("     {command}")))?;
    }
    Ok(())
}

fn print_plan(plan: &RepairPlan, args: &RepairArgs, out: &mut Output) -> Result<(), Failure> {
    let mut repaired = plan.before.findings.clone();
    repaired.retain(|finding| !plan.after.findings.contains(finding));
    print_findings(out, &repaired, |_| false)?;
    let mut warnings = plan.before.notes.clone();
    warnings.retain(|note| matches!(note.kind, Kind::LogMayBeShort | Kind::SnapshotAhead));
    print_notes(out, &warnings)?;
    if repaired.iter().any(|finding| finding.kind == Kind::LostRecords) {
        out.line("\nWarning: the lost end may have been longer than the files show. The copy must be newer than the node's last run.")?;
    }
    if let Some((folder, bytes)) = plan.kept() {
        out.line(if args.yes { "\nChanges:" } else { "\nPlan:" })?;
        for change in plan.changes() {
            line(
                out,
                format_args!(
                    "  {:9} {} ({})",
                    change.action.name(),
                    change.path.display(),
                    change.reasons.join("; ")
                ),
            )?;
        }
        line(out, format_args!("  keep      the old bytes in {} ({})", folder.display(), HumanBytes(bytes)))?;
        args.print_outcome(out, &format!("Repaired. The directory is {}.", plan.after.verdict()))?;
        if args.yes {
            line(
                out,
                format_args!("  Before the node starts, you can undo this:  {} --undo --yes", args.command()),
            )?;
            line(
                out,
                format_args!(
                    "  When the node works, remove the old bytes:  {} --discard --yes",
                    args.command()
                ),
            )?;
        }
    } else {
        out.line("\nThere is nothing to repair. If the node does not start, run `kraftlog check-start`.")?;
        out.line("If the quorum has lost its majority, use `kraftlog restore`.")?;
        for copy in plan.copies.iter().filter(|copy| copy.position() > plan.before.position()) {
            line(
                out,
                format_args!(
                    "For that, note that the log of {} is newer than this one.",
                    copy.path.display()
                ),
            )?;
        }
    }
    if plan.removable_bytes > 0 && args.keep_in.is_none() {
        out.line(format_args!(
            "\nThe disk is nearly full. To move {} that no start needs to another disk:",
            HumanBytes(plan.removable_bytes)
        ))?;
        line(out, format_args!("  {} --keep-in /PATH/ON/ANOTHER/DISK", args.full_command()))?;
    } else if plan.removable_bytes == 0 && plan.before.notes.iter().any(|note| note.kind == Kind::LittleSpace)
    {
        out.line("\nThe disk is nearly full, and the metadata log has no file that can go. Free other space, or enlarge the disk.")?;
    }
    if !plan.after.findings.is_empty() {
        out.line("\nA repair does not change this:")?;
    }
    print_findings(out, &plan.after.findings, |_| true)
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
    if args.yes {
        rt::block_on(kept.discard(disk)).map_err(of_repair)?;
    }
    folders.iter().try_for_each(|folder| line(out, format_args!("remove {folder}")))?;
    if folders.is_empty() {
        out.line("No repair has kept anything here. If it had --keep-in, give the same option.")?;
    } else {
        args.print_outcome(out, "Discarded. These repairs cannot be undone any more.")?;
    }
    let changes = Vec::from_iter(folders.iter().map(|folder| json!({ "action": "remove", "file": folder })));
    out.object(&json!({ "applied": args.yes && !folders.is_empty(), "changes": changes }))
}
