//! A plan of a repair, or its refusal, as text and as JSON.

use super::args::RepairArgs;
use super::reasons::refusal_reasons;
use super::replace::{Way, is_zero_checkpoint, ways};
use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::base::quoting::{program, quote_absolute};
use crate::views::findings::{NodeView, line, print_findings, print_notes, print_summary};
use indicatif::HumanBytes;
use kraftlog_core::Epoch;
use kraftlog_tools::PlanId;
use kraftlog_tools::repair::{Change, RepairPlan};
use kraftlog_tools::verify::{Finding, Kind, NodeReport, Remedy};
use serde::Serialize;
use std::collections::BTreeSet;
use std::path::Path;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PlanView {
    /// Only for a plan with changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    plan_id: Option<PlanId>,
    possible: bool,
    applied: bool,
    changes: Vec<ChangeView>,
    kept_in: Option<String>,
    removable_bytes: u64,
    before: NodeView,
    after: NodeView,
    copies: Vec<NodeView>,
    refused_because: Vec<&'static str>,
    ways: Vec<Way>,
}

#[derive(Serialize)]
struct ChangeView {
    action: &'static str,
    file: String,
    reasons: Vec<String>,
}

pub(super) fn exit(plan: &RepairPlan, args: &RepairArgs) -> Exit {
    if !plan.is_possible() {
        Exit::REFUSED
    } else if plan.after.findings.is_empty() && (little_space(plan).is_none() || frees_space(plan, args)) {
        Exit::SOUND
    } else {
        Exit::FINDINGS
    }
}

pub(super) fn print(plan: &RepairPlan, args: &RepairArgs, out: &mut Output) -> Result<(), Failure> {
    let ways = ways(&plan.after, args.config.as_deref(), &args.full_command());
    print_summary(out, &plan.before)?;
    if plan.is_possible() {
        print_plan(plan, args, out)?;
    } else {
        print_refusal(plan, &ways, out)?;
    }

    let changes = plan.changes().into_iter().map(|change| ChangeView {
        action: change.action.name(),
        file: change.path.display().to_string(),
        reasons: change.reasons.to_vec(),
    });
    out.object(&PlanView {
        plan_id: plan.kept().map(|_| plan.id()),
        possible: plan.is_possible(),
        applied: args.yes && plan.kept().is_some(),
        changes: changes.collect(),
        kept_in: plan.kept().map(|(folder, _)| folder.display().to_string()),
        removable_bytes: plan.removable_bytes,
        before: NodeView::of(&plan.before),
        after: NodeView::of(&plan.after),
        copies: plan.copies.iter().map(NodeView::of).collect(),
        refused_because: if plan.is_possible() { Vec::new() } else { refusal_reasons(&plan.after) },
        ways,
    })?;
    out.flush()
}

fn little_space(plan: &RepairPlan) -> Option<&Finding> {
    plan.before.notes.iter().find(|note| note.kind == Kind::LittleSpace)
}

fn frees_space(plan: &RepairPlan, args: &RepairArgs) -> bool {
    plan.removable_bytes > 0 && args.keep_in.is_some()
}

fn print_refusal(plan: &RepairPlan, ways: &[Way], out: &mut Output) -> Result<(), Failure> {
    let has_a_way = |remedy| {
        matches!(
            remedy,
            Remedy::Copy | Remedy::CopyOrSnapshot | Remedy::CopyOrLoss | Remedy::Replace | Remedy::Restore
        )
    };
    print_findings(out, &plan.after.findings, |finding| !has_a_way(finding.remedy))?;
    print_notes(out, &plan.after.doubts().filter(|doubt| doubt.is_note()).cloned().collect::<Vec<_>>())?;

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
    warnings.extend(plan.after.notes.iter().filter(|note| note.kind == Kind::LostRecords).cloned());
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

    args.print_outcome(out, plan.id(), &format!("Repaired. The directory is {}.", plan.after.verdict()))?;
    if args.yes {
        // Both also concern other repairs, so they show their plans first.
        let command = args.command();
        line(out, format_args!("  Before the node starts, you can undo this:  {command} --undo"))?;
        line(out, format_args!("  When the node works, remove the old bytes:  {command} --discard"))?;
    }
    Ok(())
}

fn print_space(
    plan: &RepairPlan,
    note: &Finding,
    args: &RepairArgs,
    out: &mut Output,
) -> Result<(), Failure> {
    let found = &note.found;
    let size = HumanBytes(plan.removable_bytes);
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
