//! `--join` on a controller of a static quorum: it gets the restored log of another one.

use super::broker;
use super::copies::Copies;
use super::loss::{MissingView, lost_by_join};
use super::new_dir;
use super::node::Node;
use super::planning::{self, Planned};
use super::steps_left::print_steps_left;
use crate::base::exit::{Exit, Failure};
use crate::base::output::{Output, say};
use crate::views::findings::{fact, first_ones};
use crate::views::sentences::values::Name;
use kraftlog_io::rt;
use kraftlog_tools::restore::FitSummary;
use serde::Serialize;

#[derive(Serialize)]
struct PlanView<'a> {
    restored: bool,
    command: String,
    missing: Option<MissingView<'a>>,
}

pub(super) fn join(node: &Node, out: &mut Output) -> Result<Exit, Failure> {
    let (request, files) = planning::request(node)?;
    let copies = Copies::new(&request, &files);
    let plan = match planning::plan(node, &request, &copies, out)? {
        Planned::Plan(plan) => plan,
        Planned::NotNeeded(sentence) => return print_steps_left(node, &copies, &sentence, out),
    };

    // The command of a step names the plan of the restore, and that of this command its own.
    let fit = rt::block_on(FitSummary::read(&*node.disk, &plan.chosen().path))?;
    let restored = fit.and_then(|fit| fit.plan);
    if node.args.plan.id.is_some() && node.args.plan.id != restored {
        node.check_plan(&plan, out)?;
    }

    let warnings = lost_by_join(&request, &plan).into_iter().chain(new_dir::warning(&plan));
    for warning in warnings.chain(first_ones(plan.doubts().iter().map(fact))) {
        say(format_args!("warning: {warning}"));
    }
    plan.broker_join().into_iter().for_each(broker::warn_of_torn);
    for line in plan.broker_join().into_iter().flat_map(broker::lines) {
        out.line(format_args!("As a broker: {line}"))?;
    }

    let id = plan.voter().id;
    let dir = plan.metadata_dir().display();
    let log =
        format!("the restored log of cluster {}, epoch {}, in {dir}", Name(plan.cluster_id()), plan.epoch());
    if node.args.yes {
        node.execute(&plan)?;
        return print_steps_left(node, &Copies::default(), &format!("Node {id} has {log}."), out);
    }

    let command = node.command_of(Some(plan.id()), out);
    out.line(format_args!("Nothing was changed. This command gives node {id} {log}:"))?;
    out.line(&command)?;
    out.object(&PlanView { restored: false, command, missing: plan.missing().map(MissingView::of) })?;
    Ok(Exit::SOUND)
}
