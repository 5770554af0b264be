//! The lines around the items of a revert: the two states, the counts, and the next steps.

use super::args::{RevertArgs, missing_options};
use super::commands::Command;
use super::goal::Wanted;
use super::items::{Items, Row};
use super::suspension::print_grouped;
use crate::base::clock::local_time;
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::base::quoting::printable;
use crate::views::sentences::values::Count;
use kraftlog_image::Image;
use kraftlog_replica::revert::{Item, Outcome, Plan, Remark, Risks, Standing};
use kraftlog_tools::PlanId;
use serde::Serialize;

pub(super) struct Summary<'a> {
    args: &'a RevertArgs,
    plan: &'a Plan,
    /// That of the plan that was read. A continuation keeps it.
    id: PlanId,
    command: Command,
    items: Items<'a>,
}

/// A line of the JSON output that is no item.
#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
enum SummaryView<'a> {
    States { notes: Vec<String>, offset: i64, timestamp: i64, cluster_offset: i64 },
    Plan { planned: usize, held: usize, needs: Vec<&'a str>, apply: Option<String>, plan_id: PlanId },
    Kept { path: &'a str, undo: &'a str, r#continue: &'a str, undo_plan: &'a str },
    Result { done: usize, not_done: usize, held: usize, needs: Vec<&'a str>, read_error: Option<String> },
    Undo { command: &'a str, path: &'a str, may_delete_records: usize, undo_plan: &'a str },
}

pub(super) fn print_states(
    args: &RevertArgs,
    earlier: &Image,
    live: &Image,
    out: &mut Output,
) -> Result<(), Failure> {
    // The state of a script is the present one with its settings.
    let to = if args.end_suspension { live.provenance() } else { earlier.provenance() };
    let offset = to.end_offset - 1;
    let cluster_offset = live.provenance().end_offset - 1;

    let goal = if args.end_suspension {
        "The suspension ends with the settings of the script".to_owned()
    } else {
        format!("Back to the state at offset {offset}, {}", local_time(to.timestamp_ms))
    };
    out.line(format_args!("{goal}. The cluster is at offset {cluster_offset}."))?;

    if args.end_suspension {
        out.line("Unless you have edited it, these are the settings from before the restore. Retention and compaction then remove records again.")?;
    }

    let notes = args.unknown_names(earlier);
    notes.iter().try_for_each(|note| out.line(note))?;
    out.object(&SummaryView::States { notes, offset, timestamp: to.timestamp_ms, cluster_offset })
}

impl<'a> Summary<'a> {
    pub(super) fn new(args: &'a RevertArgs, plan: &'a Plan, id: PlanId, command: Command) -> Summary<'a> {
        Summary { args, plan, id, command, items: Items::new(plan, args.secrets.get(), args.accepted()) }
    }

    pub(super) fn print_plan(&self, wanted: &Wanted<'_>, out: &mut Output) -> Result<(), Failure> {
        let Summary { args, plan, .. } = self;
        self.print_rows(&Vec::from_iter(plan.items.iter().map(Row::planned)), out)?;

        let held = Vec::from_iter(plan.items.iter().filter(|item| item.is_held && !item.is_unplanned));
        let planned = plan.items.iter().filter(|item| !item.is_held).count();
        if plan.items.is_empty() {
            out.line(self.without_items(wanted))?;
        } else {
            let planned = Count(planned, "change");
            out.line(format_args!("\nNothing was changed. {planned} planned, {} held.", held.len()))?;
        }

        let needs = self.print_needs(&held, out)?;
        if plan.items.iter().any(|item| item.is_unplanned) {
            self.print_new_plan(out)?;
        }
        let loses_records = |remark| matches!(remark, &Remark::DeletedTopic(_) | &Remark::ReplacedTopic(_));
        if !args.other_cluster && planned > 0 && plan.remarks.iter().any(loses_records) {
            out.line("The records of deleted topics do not return: read the beginning of this plan first.")?;
        }

        let apply = (!plan.items.is_empty()).then(|| self.command.to_apply(Some(self.id)));
        if let Some(command) = apply.as_ref().filter(|_| !args.yes && planned > 0) {
            out.line(format_args!("To apply the plan:\n  {command}"))?;
        }

        out.object(&SummaryView::Plan { planned, held: held.len(), needs, apply, plan_id: self.id })?;
        out.flush()
    }

    /// Comes before the first change. `undo` leads back to the state in `kept`.
    pub(super) fn print_kept(&self, kept: &str, undo: &Command, out: &mut Output) -> Result<(), Failure> {
        let again = self.command.to_continue(self.id);
        out.line(format_args!("If this command is interrupted, continue with:\n  {again}"))?;
        out.line("The state before it is kept, and this leads back to it, with a plan first:")?;
        out.line(format_args!("  {}\n", undo.to_plan()))?;

        out.object(&SummaryView::Kept {
            path: kept,
            undo: &undo.to_apply(None),
            r#continue: &again,
            undo_plan: undo.to_plan(),
        })?;
        out.flush()
    }

    pub(super) fn print_outcome(&self, outcome: &Outcome, out: &mut Output) -> Result<(), Failure> {
        // What is left comes last, where it is seen.
        let (done, left): (Vec<_>, Vec<_>) =
            outcome.items.iter().partition(|(_, standing)| matches!(standing, Standing::Done));
        let rows = done.iter().chain(&left).map(|(item, standing)| self.items.result(item, standing));
        self.print_rows(&Vec::from_iter(rows), out)?;
        out.line(format_args!(
            "\n{} done and read back, {} not done.",
            Count(done.len(), "change"),
            left.len()
        ))?;

        let read_error = outcome.read_back.as_ref().err().map(|error| printable(&chain(error)));
        if let Some(error) = &read_error {
            out.line(format_args!("The cluster could not be read again: {error}"))?;
        }

        let has_failed =
            |standing| !matches!(standing, &Standing::Held | &Standing::NotPlanned | &Standing::Unconfirmed);
        if left.iter().any(|(_, standing)| has_failed(standing)) {
            let again = self.command.to_continue(self.id);
            out.line(format_args!("When the cause is gone, this sends the rest of the plan:\n  {again}"))?;
        }
        if left.iter().any(|(_, standing)| matches!(standing, Standing::NotPlanned)) {
            self.print_new_plan(out)?;
        }

        let held = left.iter().filter(|(_, standing)| matches!(standing, Standing::Held));
        let held = Vec::from_iter(held.map(|(item, _)| item));
        let needs = self.print_needs(&held, out)?;

        out.object(&SummaryView::Result {
            done: done.len(),
            not_done: left.len(),
            held: held.len(),
            needs,
            read_error,
        })
    }

    fn print_rows(&self, rows: &[Row<'_>], out: &mut Output) -> Result<(), Failure> {
        if self.args.end_suspension && !out.is_json() {
            return print_grouped(rows, &self.items, out);
        }
        rows.iter().try_for_each(|row| self.items.print(row, out))
    }

    fn without_items(&self, wanted: &Wanted<'_>) -> &'static str {
        match wanted {
            Wanted::Ending(ending) if ending.is_complete() => {
                "Nothing to do: no setting of the script is still suspended."
            }
            Wanted::Ending(_) => {
                "Nothing was changed: the script does not end the suspension of the topics above."
            }
            Wanted::Earlier(_) if self.args.at.is_none() => {
                "Nothing to do: no selected difference can be reverted. For an earlier state than the end of the source, add --at."
            }
            Wanted::Earlier(_) => "Nothing to do: no selected difference can be reverted.",
        }
    }

    fn print_new_plan(&self, out: &mut Output) -> Result<(), Failure> {
        out.line(format_args!(
            "To read a new plan, with what has changed since:\n  {}",
            self.command.to_plan()
        ))
    }

    /// Also returns the options.
    fn print_needs(&self, held: &[&Item], out: &mut Output) -> Result<Vec<&'static str>, Failure> {
        let all = held.iter().fold(Risks::default(), |risks, item| risks.union(item.risks));
        let needs = Vec::from_iter(missing_options(all, self.args.accepted()));
        if !needs.is_empty() {
            out.line(format_args!("To include what is held, add: {}", needs.join(" ")))?;
        }
        Ok(needs)
    }
}

/// `plan` is that of the undo. It is not known if the cluster could not be read again.
pub(super) fn print_undo(
    plan: Option<&Plan>,
    undo: &Command,
    kept: &str,
    out: &mut Output,
) -> Result<(), Failure> {
    let items = plan.iter().flat_map(|plan| &plan.items);
    let deleting = items.filter(|item| item.risks.deletes_records).count();
    out.line("To undo this revert, except for its new topics and partitions, read this plan:")?;
    out.line(format_args!("  {}", undo.to_plan()))?;
    if deleting > 0 {
        out.line(format_args!(
            "That command skips {} that may delete records, unless you add --allow-record-loss.",
            Count(deleting, "change")
        ))?;
    }
    out.line(format_args!(
        "{} has the secrets of the cluster. Delete it when you need no undo.",
        printable(kept)
    ))?;

    out.object(&SummaryView::Undo {
        command: &undo.to_apply(plan.map(Plan::id)),
        path: kept,
        may_delete_records: deleting,
        undo_plan: undo.to_plan(),
    })?;
    out.flush()
}
