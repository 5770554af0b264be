//! `revert`: brings topics, configs, ACLs, and quotas of a running cluster back to an earlier state.
//!
//! `kraftlog_replica::revert` decides. `goal` reads SOURCE, `copy` keeps the state before the revert, and `commands` makes the commands that
//! apply, continue, and undo it. `summary`, `items`, `effects`, `suspension`, and `remarks` print.

mod args;
mod commands;
mod copy;
mod effects;
mod failure;
mod goal;
mod help;
mod items;
mod remarks;
mod summary;
mod suspension;

pub(crate) use args::RevertArgs;

use crate::base::exit::{Exit, Failure, chain};
use crate::base::output::{Output, say};
use crate::base::quoting::printable;
use crate::options::plan;
use commands::Command;
use copy::{ClusterCopy, kept_states};
use goal::{Goal, Wanted};
use indicatif::{ProgressBar, ProgressFinish};
use kraftlog_core::ErrorKind;
use kraftlog_image::Image;
use kraftlog_io::{PortableDisk, rt};
use kraftlog_replica::revert::{Outcome, Plan, Revert, Standing, Subject, live_state};
use kraftlog_replica::{ConnectionConfig, Notice, ObserverConfig};
use kraftlog_tools::PlanId;
use kraftlog_tools::restore::settings_script::SettingsScript;
use std::path::{Path, PathBuf};
use std::time::Duration;
use summary::{Summary, print_states, print_undo};
use tokio::runtime::Runtime;

/// The cluster, as it was when the plan was made.
struct Cluster {
    runtime: Runtime,
    config: ObserverConfig,
    patience: Duration,
    copy: ClusterCopy,
    image: Image,
}

pub(crate) fn run(args: &RevertArgs, out: &mut Output) -> Result<Exit, Failure> {
    args.check()?;
    if !args.end_suspension {
        let (connection, _) = args.connection.read()?;
        return revert(args, connection, &Goal::read(args)?, out);
    }

    let goal = Goal::read(args)?;
    let result = args.connection.read().and_then(|(connection, _)| revert(args, connection, &goal, out));
    if goal.has_unchecked_fallback() && args.is_call_before_fallback() {
        return failure::without_fallback(result, args);
    }
    result
}

fn revert(
    args: &RevertArgs,
    connection: ConnectionConfig,
    goal: &Goal,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let mut config = ObserverConfig::new("", connection);
    config.cluster_id = goal.cluster_id(args)?.map(str::to_owned);
    config.log.load_threads = args.threads.limit;
    let cluster = Cluster::read(args, config)?;

    let wanted = goal.wanted(&cluster.image, args)?;
    let selects = |subject: Subject<'_>| wanted.selects(subject, args);
    let revert = wanted.revert(args, &selects);
    let command = Command::same(args, revert.earlier);

    let mut plan = revert.plan(&cluster.image);
    if let Goal::Script(script) = goal {
        check_restore(script, &cluster.image, args, &command)?;
    }

    let present_id = plan_id(&revert, &plan, &cluster.copy.dir())?;
    let id = args.plan.id.unwrap_or(present_id);
    if id != present_id {
        let next = ["read the new plan:".to_owned(), command.to_plan().to_owned()];
        let shown = cluster.begun_plan(id, goal, args).ok_or_else(|| plan::changed(id).with(next))?;
        plan = revert.plan_within(&cluster.image, &shown);
    }

    let printed = match &wanted {
        Wanted::Earlier(_) => remarks::print(&plan, &revert, &cluster.image, args, out),
        Wanted::Ending(ending) => remarks::print_ending(ending, out),
    };
    let printed = printed.and_then(|()| print_states(args, revert.earlier, &cluster.image, out));
    let summary = Summary::new(args, &plan, id, command);

    if !args.yes || plan.items.iter().all(|item| item.is_held) {
        let is_done = plan.items.is_empty() && wanted.is_complete();
        let exit = if args.yes && !is_done { Exit::FINDINGS } else { Exit::SOUND };
        return exit.after(printed.and_then(|()| summary.print_plan(&wanted, out)));
    }

    // A closed pipe is no success here.
    Exit::FINDINGS.after(printed.and_then(|()| out.flush()))?;
    let exit = cluster.apply(args, &revert, &plan, &summary, out)?;

    if exit == Exit::SOUND && !wanted.is_complete() {
        let sentence = "the changes were made, but the script does not end the suspension of the topics that are named above them";
        return Err(Failure::new(Exit::FINDINGS, "StillSuspended", sentence));
    }
    Ok(exit)
}

impl Cluster {
    fn read(args: &RevertArgs, mut config: ObserverConfig) -> Result<Cluster, Failure> {
        let copy = ClusterCopy::create(args.yes.then_some(&args.keep_in))?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Failure::of(Exit::IO, "IoError", &error))?;

        config.dir = copy.dir();
        let patience = Duration::from_secs(args.timeout.into());
        let mut warned = 0;
        let bar = ProgressBar::no_length().with_finish(ProgressFinish::AndClear);

        let read = runtime.block_on(live_state(config.clone(), patience, |notice| match notice {
            Notice::Retrying(error)
                if error.kind() == ErrorKind::Retry && warned < config.connection.controllers.len() =>
            {
                warned += 1;
                say(format_args!(
                    "warning: {}; trying for {} seconds",
                    printable(&chain(error)),
                    args.timeout
                ));
            }
            // The changes must go to the cluster of the plan, also if any cluster was allowed.
            Notice::Opened { cluster_id, .. } => config.cluster_id = Some(cluster_id.to_owned()),
            Notice::Status(status) => status.transfer.into_iter().for_each(|transfer| {
                bar.set_length(transfer.bytes);
                bar.set_position(transfer.bytes_received);
            }),
            _ => {}
        }));
        drop(bar);

        let image = read.map_err(|error| failure::of_cluster(&error, args))?;
        if let Some(incomplete) = image.incomplete() {
            say(format_args!("warning: the cluster: {incomplete}"));
        }
        Ok(Cluster { runtime, config, patience, copy, image })
    }

    /// The plan with this id, if an earlier run has begun to apply it. That run has kept the state for which the plan was made.
    fn begun_plan(&self, id: PlanId, goal: &Goal, args: &RevertArgs) -> Option<Plan> {
        let plan_for = |(dir, before): (PathBuf, Image)| {
            let wanted = goal.wanted(&before, args).ok()?;
            let selects = |subject: Subject<'_>| wanted.selects(subject, args);
            let revert = wanted.revert(args, &selects);

            let plan = revert.plan(&before);
            (plan_id(&revert, &plan, &dir).ok()? == id).then_some(plan)
        };

        kept_states(&args.keep_in, self.config.cluster_id.as_deref()).find_map(plan_for)
    }

    fn apply(
        self,
        args: &RevertArgs,
        revert: &Revert<'_>,
        plan: &Plan,
        summary: &Summary<'_>,
        out: &mut Output,
    ) -> Result<Exit, Failure> {
        let Cluster { runtime, config, patience, copy, image: before } = self;
        let dir = copy.keep()?;
        let kept = dir.to_string_lossy();

        let selects = |subject: Subject<'_>| args.selects(subject);
        let mut undo = Revert::new(&before, &selects);
        undo.accepted = plan.risks_of_undo();
        let command = Command::undo(args, &dir, &before, undo.accepted);
        Exit::FINDINGS.after(summary.print_kept(&kept, &command, out))?;

        let count = plan.items.iter().filter(|item| !item.is_held).count();
        let bar = ProgressBar::new(count as u64).with_finish(ProgressFinish::AndClear);
        let outcome =
            runtime.block_on(revert.apply(plan, config, patience, |accepted| bar.inc(accepted as u64)));
        drop(bar);
        // The lookup of a host name may still run.
        runtime.shutdown_background();

        let undo = outcome.read_back.as_ref().ok().map(|after| undo.plan(after));
        let printed = summary.print_outcome(&outcome, out);
        exit_of(&outcome, args).after(printed.and_then(|()| print_undo(undo.as_ref(), &command, &kept, out)))
    }
}

/// `copy` has the state for which the plan was made.
fn plan_id(revert: &Revert<'_>, plan: &Plan, copy: &Path) -> Result<PlanId, Failure> {
    let id = rt::block_on(revert.plan_id(plan, &*PortableDisk::new(), copy));
    id.map_err(|error| Failure::of(Exit::IO, "IoError", &error).with(["nothing was changed".to_owned()]))
}

/// If a script may be of another restore, only the operator can know that its values are the right ones.
fn check_restore(
    script: &SettingsScript,
    live: &Image,
    args: &RevertArgs,
    command: &Command,
) -> Result<(), Failure> {
    if rt::block_on(script.is_proven_of_last_restore(&*PortableDisk::new(), &args.source, live)) {
        return Ok(());
    }

    let doubt = format!(
        "nothing proves that {} is of the last restore, so it may be of an abandoned one, whose retentions can be too short",
        printable(&args.source.to_string_lossy())
    );

    match (args.yes, args.plan.id) {
        (true, Some(_)) => Ok(()),
        (true, None) if !script.is_likely_of_last_restore(live) => {
            let next = [
                "nothing was changed; check each value in this plan, and run the command that it prints:",
                command.to_plan(),
            ];
            Err(Failure::new(Exit::REFUSED, "OtherRestore", doubt).with(next.map(str::to_owned)))
        }
        _ => {
            say(format_args!("warning: {doubt}; check each value in this plan"));
            Ok(())
        }
    }
}

fn exit_of(outcome: &Outcome, args: &RevertArgs) -> Exit {
    let mut standings = outcome.items.iter().map(|(_, standing)| standing);
    let lacks_acl =
        |standing: &Standing| matches!(standing, Standing::Refused(refusal) if refusal.lacks_acl());

    if standings.clone().all(|standing| matches!(standing, Standing::Done)) {
        Exit::SOUND
    } else if args.end_suspension && standings.all(lacks_acl) {
        // As for a principal that may not read the log. The script then tries the principal of its other options.
        Exit::USAGE
    } else {
        Exit::FINDINGS
    }
}
