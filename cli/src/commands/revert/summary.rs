//! The lines around the items of a revert: the two states, the counts, and the next steps.

use super::args::{RevertArgs, missing_options};
use super::items::Items;
use crate::base::clock::local_time;
use crate::base::exit::{Failure, chain};
use crate::base::output::Output;
use crate::base::quoting::printable;
use crate::views::sentences::values::Count;
use kraftlog_image::Image;
use kraftlog_replica::revert::{Item, Outcome, Plan, Remark, Revert, Risks, Standing};
use serde::Serialize;

/// A line of the JSON output that is no item.
#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
enum SummaryView<'a> {
    States { notes: Vec<String>, offset: i64, timestamp: i64, cluster_offset: i64 },
    Plan { planned: usize, held: usize, needs: Vec<&'a str>, apply: Option<String> },
    Kept { path: &'a str, undo: &'a str, r#continue: &'a str },
    Result { done: usize, not_done: usize, held: usize, needs: Vec<&'a str>, read_error: Option<String> },
    Undo { command: &'a str, path: &'a str, may_delete_records: usize },
}

pub(crate) fn print_states(
    args: &RevertArgs,
    earlier: &Image,
    live: &Image,
    out: &mut Output,
) -> Result<(), Failure> {
    let to = earlier.provenance();
    let from = live.provenance();
    let offset = to.end_offset - 1;
    let live_offset = from.end_offset - 1;
    out.line(format_args!(
        "Back to the state at offset {offset}, {}. The cluster is at offset {live_offset}.",
        local_time(to.timestamp_ms)
    ))?;
    let notes = args.unknown_names(earlier);
    notes.iter().try_for_each(|note| out.line(note))?;
    out.object(&SummaryView::States {
        notes,
        offset,
        timestamp: to.timestamp_ms,
        cluster_offset: live_offset,
    })
}

pub(crate) fn print_plan(
    args: &RevertArgs,
    revert: &Revert<'_>,
    plan: &Plan,
    items: &Items<'_>,
    out: &mut Output,
) -> Result<(), Failure> {
    plan.items.iter().try_for_each(|item| items.print_planned(item, out))?;

    let held: Vec<_> = plan.items.iter().filter(|item| item.is_held).collect();
    let planned = plan.items.len() - held.len();
    if plan.items.is_empty() {
        let hint = if args.at.is_none() {
            " For an earlier state than the end of the source, add --at."
        } else {
            ""
        };
        out.line(format_args!("Nothing to do: no selected difference can be reverted.{hint}"))?;
    } else {
        out.line(format_args!(
            "\nNothing was changed. {} planned, {} held.",
            Count(planned, "change"),
            held.len()
        ))?;
    }

    let needs = print_needs(&held, revert.accepted, out)?;
    if !args.other_cluster
        && plan
            .remarks
            .iter()
            .any(|remark| matches!(remark, Remark::DeletedTopic(_) | Remark::ReplacedTopic(_)))
        && planned > 0
    {
        out.line("The records of deleted topics do not return: read the beginning of this plan first.")?;
    }

    let command = (!plan.items.is_empty()).then(|| args.apply_command(revert.earlier));
    command
        .iter()
        .filter(|_| !args.yes && planned > 0)
        .try_for_each(|command| out.line(format_args!("To apply the plan:\n  {command}")))?;

    out.object(&SummaryView::Plan { planned, held: held.len(), needs, apply: command })?;
    out.flush()
}

/// Comes before the first change. `again` continues the revert, and `undo` leads back to the state in `kept`.
pub(crate) fn print_kept(kept: &str, again: &str, undo: &str, out: &mut Output) -> Result<(), Failure> {
    out.line(format_args!("If this command is interrupted, continue with:\n  {again}"))?;
    out.line("The state before it is kept, and this leads back to it:")?;
    out.line(format_args!("  {undo}\n"))?;

    out.object(&SummaryView::Kept { path: kept, undo, r#continue: again })?;
    out.flush()
}

pub(crate) fn print_outcome(
    outcome: &Outcome,
    items: &Items<'_>,
    accepted: Risks,
    again: &str,
    out: &mut Output,
) -> Result<(), Failure> {
    // What is left comes last, where it is seen.
    let (done, left): (Vec<_>, Vec<_>) =
        outcome.items.iter().partition(|(_, standing)| matches!(standing, Standing::Done));
    done.iter().chain(&left).try_for_each(|(item, standing)| items.print_result(item, standing, out))?;
    out.line(format_args!("\n{} done and read back, {} not done.", Count(done.len(), "change"), left.len()))?;

    let unread = outcome.read_back.as_ref().err().map(|error| printable(&chain(error)));
    unread
        .iter()
        .try_for_each(|error| out.line(format_args!("The cluster could not be read again: {error}")))?;

    let held: Vec<_> = left
        .iter()
        .filter(|(_, standing)| matches!(standing, Standing::Held))
        .map(|(item, _)| item)
        .collect();
    if held.len() < left.len() {
        out.line(format_args!("When the cause is gone, this sends what still differs:\n  {again}"))?;
    }
    let needs = print_needs(&held, accepted, out)?;

    out.object(&SummaryView::Result {
        done: done.len(),
        not_done: left.len(),
        held: held.len(),
        needs,
        read_error: unread,
    })
}

/// Also returns the options.
fn print_needs(held: &[&Item], accepted: Risks, out: &mut Output) -> Result<Vec<&'static str>, Failure> {
    let all = held.iter().fold(Risks::default(), |risks, item| risks.union(item.risks));
    let needs = Vec::from_iter(missing_options(all, accepted));
    if !needs.is_empty() {
        out.line(format_args!("To include what is held, add: {}", needs.join(" ")))?;
    }
    Ok(needs)
}

/// `plan` is that of the undo.
pub(crate) fn print_undo(plan: &Plan, command: &str, kept: &str, out: &mut Output) -> Result<(), Failure> {
    let deleting = plan.items.iter().filter(|item| item.risks.deletes_records).count();
    out.line(format_args!("To undo this revert, except for its new topics and partitions:\n  {command}"))?;
    if deleting > 0 {
        out.line(format_args!(
            "That command skips {} that may delete records. With --allow-record-loss, it skips none.",
            Count(deleting, "change")
        ))?;
    }
    out.line(format_args!(
        "{} has the secrets of the cluster. Delete it when you need no undo.",
        printable(kept)
    ))?;
    out.object(&SummaryView::Undo { command, path: kept, may_delete_records: deleting })?;
    out.flush()
}
