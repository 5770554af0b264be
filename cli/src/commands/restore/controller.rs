//! Restores this controller: prints the plan, or carries it out.

use super::copies::Copies;
use super::node::Node;
use super::planning::{self, Planned};
use super::report::Report;
use super::steps::{Situation, own_address};
use super::steps_left::print_steps_left;
use crate::base::clock::now_ms;
use crate::base::exit::{Exit, Failure};
use crate::base::output::Output;
use crate::base::quoting::absolute;
use crate::views::sentences::values::Name;
use kraftlog_tools::restore::{QuorumKind, RestorePlan};

pub(super) fn restore(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let (request, files) = planning::request(node)?;
    let copies = Copies::new(&request, &files);
    // The plan can take minutes, and the copies do not become older by that.
    let now_ms = now_ms();
    let plan = match planning::plan(node, &request, &copies, out)? {
        Planned::Plan(plan) => plan,
        Planned::NotNeeded(sentence) => return print_steps_left(node, &copies, &sentence, out),
    };

    node.check_plan(&plan, out)?;

    let about = situation(node, &plan, &copies, out);
    let risks = plan.risks(&request, &files, now_ms);
    let report = Report::new(&plan, risks, &copies, &about, now_ms);
    if node.args.yes { execute(node, &report, out) } else { print_plan(&report, out) }
}

fn situation<'a>(node: &'a Node, plan: &'a RestorePlan, copies: &'a Copies, out: &Output) -> Situation<'a> {
    let Node { args, config, .. } = node;
    let is_static = plan.quorum() == QuorumKind::Static;
    let endpoint = config.controller_endpoint(&plan.voter().endpoints).filter(|_| !is_static);

    Situation {
        args,
        config,
        config_path: absolute(&args.config),
        cluster_id: plan.cluster_id(),
        address: own_address(config, endpoint),
        is_static,
        copy: plan.chosen(),
        fit: plan.fit_summary(),
        end: plan.chosen().end,
        epoch: plan.chosen().last_epoch,
        copies: &copies.good,
        has_old_files: plan.is_in_place(),
        command: node.command_of(Some(plan.id()), out),
    }
}

fn print_plan(report: &Report<'_>, out: &mut Output) -> Result<Exit, Failure> {
    report.print_choice(false, out)?;
    report.print_steps(false, out)?;

    out.line("Nothing was changed. To restore, do the steps in their order. The command of the restore is:")?;
    out.line(&report.about.command)?;
    out.object(&report.view(false))?;
    Ok(Exit::SOUND)
}

fn execute(node: &Node, report: &Report<'_>, out: &mut Output) -> Result<Exit, Failure> {
    // A closed pipe does not stop the restore; it is reported at the end.
    let _ = report.print_choice(true, out);
    let _ = out.flush();
    node.execute(report.plan)?;

    let next = "the restore is complete; run the command again to see the steps that are left";
    print_restored(report, out).map_err(|failure| failure.with([next.to_owned()]))
}

fn print_restored(report: &Report<'_>, out: &mut Output) -> Result<Exit, Failure> {
    let plan = report.plan;
    let others = report.about.joining_voters();
    let state = if others.is_empty() { "is the only controller" } else { "has the restored log" };
    out.line(format_args!(
        "Restored: node {} {state} of cluster {}, in {}. These steps are left:",
        plan.voter().id,
        Name(plan.cluster_id()),
        plan.metadata_dir().display()
    ))?;
    out.line("")?;

    report.print_steps(true, out)?;
    out.object(&report.view(true))?;
    out.flush()?;
    Ok(Exit::SOUND)
}
