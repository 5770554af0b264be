//! `restore`: brings back a lost quorum from a copy of the metadata log.
//!
//! Without `--yes` it prints the plan and writes nothing. The engine decides and writes; `crate::restore` has the texts.

use super::read_config;
use crate::exit::{Exit, Failure};
use crate::output::{Output, say};
use crate::restore::args::RestoreArgs;
use crate::restore::broker::{self, Broker};
use crate::restore::copies::Copies;
use crate::restore::ends;
use crate::restore::failure::failure;
use crate::restore::loss::{lost_by_join, missing_json};
use crate::restore::new_dir;
use crate::restore::owner::Owner;
use crate::restore::progress::Watch;
use crate::restore::report::{Report, print_copies, print_steps};
use crate::restore::shell::{absolute, quote_absolute};
use crate::restore::situation::{Situation, controller_endpoint, own_address};
use crate::restore::sources::find;
use crate::restore::steps::{steps, steps_after_join};
use crate::verify::findings::{fact, first_ones, sentence as sentence_of};
use crate::verify::progress::with_bar;
use kraftlog::node::NodeConfig;
use kraftlog::restore::{
    FitSummary, LogCopy, QuorumKind, RestoreError, RestorePlan, RestoreRequest, discard_old_files,
    finish_interrupted, is_interrupted, old_files,
};
use kraftlog_io::{BackendReport, Disk, Rt, rt};
use serde_json::json;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

/// The machine on which the command runs.
struct Machine {
    disk: Arc<dyn Disk>,
    rt: Arc<dyn Rt>,
    backend: BackendReport,
}

pub(crate) fn run(args: &RestoreArgs, out: &mut Output) -> Result<Exit, Failure> {
    let config = read_config(&args.config)?;
    crate::input::require_resolved_dir(&config)?;
    let (rt, backend) = super::machine_for(&config, Exit::IO)?;
    let machine = Machine { disk: rt.disk(), rt, backend };
    if args.discard_old {
        return discard(&machine, &config, out);
    }
    if let Some(input) = &args.compare_ends {
        return ends::compare(&*machine.disk, config.metadata_dir(), input, out);
    }
    let broker = Broker { disk: &*machine.disk, rt: &*machine.rt, config: &config, args };
    if args.undo {
        return broker.undo(out);
    } else if let ControlFlow::Break(exit) = broker.resume_join(out)? {
        return Ok(exit);
    }
    let interrupted = rt::block_on(is_interrupted(&*machine.disk, config.metadata_dir()));
    if interrupted.map_err(|error| failure(&error.into()))? {
        return finish(&machine, &config, args, out);
    }
    let (_sources, args) = &args.unpacked()?;
    let broker = Broker { args, ..broker };
    if broker.joins_as_broker()? { broker.join(out) } else { restore(&machine, config, args, out) }
}

/// Plans the restore, and does it if the operator wants that.
fn restore(
    machine: &Machine,
    config: NodeConfig,
    args: &RestoreArgs,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let (request, copies) = find(&*machine.disk, config, args)?;
    let now_ms = i64::try_from(machine.rt.now().as_millis()).unwrap_or(i64::MAX);
    let random = || machine.rt.random();
    let made =
        with_bar(|bar| rt::block_on(RestorePlan::make_with_progress(&*machine.disk, &request, random, bar)));
    let plan = match made {
        Ok(plan) => plan,
        Err(RestoreError::NotNeeded { node_id, dir }) => {
            let is_static = request.own_copy().is_some_and(|own| own.kraft_version == 0);
            let state = if is_static {
                "already has the restored log"
            } else {
                "is already the only controller of the newest log"
            };
            let sentence = format!("Nothing to restore: node {node_id} {state}, in {}.", dir.display());
            return steps_left(machine, &request.config, args, &copies, &sentence, out);
        }
        Err(error) => {
            print_refused_copies(&copies, now_ms, out)?;
            return Err(refusal(&error, request.config.metadata_dir(), args, out.is_json()));
        }
    };
    if args.join {
        return join(machine, &request, &plan, args, out);
    }
    let is_static = plan.quorum() == QuorumKind::Static;
    let config_path = absolute(&args.config);
    let about = Situation {
        config: &request.config,
        config_path: &config_path,
        cluster_id: plan.cluster_id(),
        address: own_address(
            &request.config,
            controller_endpoint(&request.config, &plan.voter().endpoints).filter(|_| !is_static),
        ),
        is_static,
        copy: plan.chosen(),
        fit: plan.fit_summary(),
        end: plan.chosen().end,
        epoch: plan.chosen().last_epoch,
        copies: &copies.good,
        accepts_loss: args.accepts_older_state(),
        secrets: args.add_scram.len(),
        has_old_files: plan.is_in_place(),
        belongs_to_root: Owner::new_files_belong_to_root(plan.metadata_dir()),
        command: args.command(out.is_json(), &["--yes"]),
    };
    let report = Report::new(&plan, &copies, &about, args, now_ms);
    if args.yes { execute(machine, &report, out) } else { print_plan(&report, out) }
}

fn print_plan(report: &Report<'_>, out: &mut Output) -> Result<Exit, Failure> {
    report.print_choice(false, out)?;
    report.print_steps(false, out)?;
    out.line("Nothing was changed. To restore, do the steps in their order. The command of the restore is:")?;
    out.line(&report.about.command)?;
    out.object(&report.json(false))?;
    Ok(Exit::SOUND)
}

fn execute(machine: &Machine, report: &Report<'_>, out: &mut Output) -> Result<Exit, Failure> {
    // A closed pipe does not stop the restore; it is reported at the end.
    let _ = report.print_choice(true, out);
    let _ = out.flush();
    write(machine, report.plan)?;
    print_restored(report, out).map_err(|failure| {
        failure.with([
            "the restore is complete; run the command again to see the steps that are left".to_owned()
        ])
    })
}

fn write(machine: &Machine, plan: &RestorePlan) -> Result<(), Failure> {
    let mut watch = Watch::new(plan.metadata_dir());
    let done =
        rt::block_on(plan.execute(&*machine.disk, &machine.rt, machine.backend.clone(), &mut |event| {
            watch.event(&event);
        }));
    watch.finish();
    done.map_err(|error| failure(&error))
}

/// Gives this controller the restored log of its static quorum, if the operator wants that.
fn join(
    machine: &Machine,
    request: &RestoreRequest,
    plan: &RestorePlan,
    args: &RestoreArgs,
    out: &mut Output,
) -> Result<Exit, Failure> {
    for warning in [lost_by_join(request, plan), new_dir::warning(plan)].into_iter().flatten() {
        say(format_args!("warning: {warning}"));
    }
    first_ones(plan.doubts().iter().map(fact)).iter().for_each(|doubt| say(format_args!("warning: {doubt}")));
    for line in plan.broker_join().iter().flat_map(|join| broker::lines(join)) {
        out.line(format_args!("As a broker: {line}"))?;
    }
    let (id, dir) = (plan.voter().id, plan.metadata_dir().display());
    let log = format!("the restored log of cluster {}, epoch {}, in {dir}", plan.cluster_id(), plan.epoch());
    if args.yes {
        write(machine, plan)?;
        let sentence = format!("Node {id} has {log}.");
        return steps_left(machine, &request.config, args, &Copies::default(), &sentence, out);
    }
    let command = args.command(out.is_json(), &["--yes"]);
    out.line(format_args!("Nothing was changed. This command gives node {id} {log}:"))?;
    out.line(&command)?;
    out.object(
        &json!({ "restored": false, "command": command, "missing": plan.missing().map(missing_json) }),
    )?;
    Ok(Exit::SOUND)
}

fn print_restored(report: &Report<'_>, out: &mut Output) -> Result<Exit, Failure> {
    let plan = report.plan;
    let others = report.about.joining_voters();
    let state = if others.is_empty() { "is the only controller" } else { "has the restored log" };
    out.line(format_args!(
        "Restored: node {} {state} of cluster {}, in {}. These steps are left:",
        plan.voter().id,
        plan.cluster_id(),
        plan.metadata_dir().display()
    ))?;
    out.line("")?;
    report.print_steps(true, out)?;
    out.object(&report.json(true))?;
    out.flush()?;
    Ok(Exit::SOUND)
}

/// Prints what was found before a refusal.
fn print_refused_copies(copies: &Copies, now_ms: i64, out: &mut Output) -> Result<(), Failure> {
    if !copies.good.is_empty() || !copies.bad.is_empty() {
        print_copies(copies, None, now_ms, out)?;
    }
    out.object(&json!({ "restored": false, "copies": copies.good, "unusableCopies": copies.bad }))?;
    out.flush()
}

/// Finishes a restore that was interrupted while it moved files.
fn finish(
    machine: &Machine,
    config: &NodeConfig,
    args: &RestoreArgs,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let dir = config.metadata_dir();
    if !args.yes {
        let command = args.command(out.is_json(), &["--yes"]);
        out.line(format_args!(
            "An earlier restore of {} was interrupted. Its new log is complete.",
            dir.display()
        ))?;
        out.line(
            "To restore another copy, finish this restore first; then run the command with --older-copy.",
        )?;
        out.line("Nothing was changed now. This command finishes the restore:")?;
        out.line(&command)?;
        out.object(&json!({ "restored": false, "interrupted": true, "command": command }))?;
        return Ok(Exit::SOUND);
    }
    let mut watch = Watch::new(dir);
    let finished = rt::block_on(finish_interrupted(&*machine.disk, &*machine.rt, config, &mut |event| {
        watch.event(&event);
    }));
    watch.finish();
    finished.map_err(|error| failure(&error))?;
    // The restore is complete, also if a copy is gone by now.
    let copies =
        match args.unpacked().and_then(|(_sources, args)| find(&*machine.disk, config.clone(), &args)) {
            Ok((_, copies)) => copies,
            Err(failure) => {
                say(format_args!(
                    "warning: {}; steps for the node of that copy may be missing",
                    failure.sentence
                ));
                Copies::default()
            }
        };
    let sentence = format!("The interrupted restore of {} is finished.", dir.display());
    steps_left(machine, config, args, &copies, &sentence, out)
}

/// Prints what the operator still has to do for a log that is already restored.
fn steps_left(
    machine: &Machine,
    config: &NodeConfig,
    args: &RestoreArgs,
    copies: &Copies,
    sentence: &str,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let dir = config.metadata_dir();
    let copy = rt::block_on(LogCopy::read(&*machine.disk, dir)).map_err(|error| failure(&error.into()))?;
    let old = rt::block_on(old_files(&*machine.disk, dir)).map_err(|error| failure(&error))?;
    let fit = rt::block_on(FitSummary::read(&*machine.disk, dir)).map_err(|error| failure(&error))?;
    let endpoints = copy.voters.iter().flat_map(|set| &set.voters).flat_map(|voter| &voter.endpoints);
    let endpoint = controller_endpoint(config, endpoints);
    let config_path = absolute(&args.config);
    copy.report.doubts().for_each(|doubt| say(format_args!("warning: {}", sentence_of(doubt))));
    let restore = copy.last_restore();
    // Brokers that follow the restored controller need no step.
    let copies = restore.map_or_else(Vec::new, |restore| copies.before(restore.epoch));
    let about = Situation {
        config,
        config_path: &config_path,
        cluster_id: copy.identity.as_ref().and_then(|props| props.cluster_id.as_deref()).unwrap_or_default(),
        address: own_address(config, endpoint),
        is_static: copy.kraft_version == 0,
        copy: &copy,
        fit: fit.as_ref(),
        end: restore.map_or(copy.end, |restore| restore.copy_end),
        epoch: restore.map_or(copy.last_epoch, |restore| restore.copy_epoch),
        copies: &copies,
        accepts_loss: args.accepts_older_state(),
        secrets: args.add_scram.len(),
        has_old_files: !old.is_empty(),
        belongs_to_root: Owner::new_files_belong_to_root(dir),
        command: args.command(out.is_json(), &["--yes"]),
    };
    let steps = if args.join { steps_after_join(&about) } else { steps(&about) };
    out.line(format_args!("{sentence} These steps are left:"))?;
    out.line("")?;
    print_steps(&steps, true, out)?;
    let (later, steps): (Vec<_>, Vec<_>) = steps.iter().partition(|step| step.is_later);
    out.object(&json!({ "restored": true, "text": sentence, "steps": steps, "laterSteps": later }))?;
    Ok(Exit::SOUND)
}

fn discard(machine: &Machine, config: &NodeConfig, out: &mut Output) -> Result<Exit, Failure> {
    let deleted = rt::block_on(discard_old_files(&*machine.disk, config.metadata_dir()));
    let deleted: Vec<String> = match deleted {
        Ok(deleted) => deleted.iter().map(|path| path.display().to_string()).collect(),
        Err(error) => return Err(failure(&error)),
    };
    for path in &deleted {
        out.line(format_args!("Deleted {path}."))?;
    }
    if deleted.is_empty() {
        out.line(format_args!("{} has no old files of a restore.", config.metadata_dir().display()))?;
    }
    out.object(&json!({ "deleted": deleted }))?;
    Ok(Exit::SOUND)
}

/// The failure for a restore that cannot be planned, with the command that can.
fn refusal(error: &RestoreError, own: &Path, args: &RestoreArgs, is_json: bool) -> Failure {
    let offered: Vec<(&str, &Path)> = match error {
        RestoreError::UnusableCopy { next: Some(next), .. } => {
            vec![("the newest good copy on this machine is", next)]
        }
        RestoreError::UnusableCopy { dir, .. } if dir == own || args.at.is_some() => {
            vec![("if there is no better copy, see what is left before the damage in", dir)]
        }
        RestoreError::NewerElsewhere { here, .. } => {
            vec![("to see what is missing in the newest copy on this machine, which is", here)]
        }
        RestoreError::Incomplete { dir, .. }
        | RestoreError::LostElsewhere { dir, .. }
        | RestoreError::Unsound { dir, lacks_records: true, .. } => {
            vec![("if there is no better copy, see what is missing in", dir)]
        }
        RestoreError::RestoredFromOlder { other: Some(other), .. } => {
            vec![("to keep them, stop the restored controller, and restore again from", other)]
        }
        RestoreError::AlreadyRestored { dir } if dir == own => {
            vec![(
                "only if no controller has started yet, and you give the new log to all of them again, you can correct the restore in",
                dir,
            )]
        }
        RestoreError::OtherHistory { here, other, own_topics, .. } => {
            let mut both = Vec::from_iter([here].into_iter().chain(other).zip(own_topics.iter()));
            both.sort_by_key(|(_, topics)| std::cmp::Reverse(topics.len()));
            both.into_iter().map(|(dir, _)| ("to see the plan that keeps", dir.as_path())).collect()
        }
        _ => Vec::new(),
    };
    let commands =
        offered.into_iter().filter(|_| !args.join && args.older_copy.is_none()).flat_map(|(what, dir)| {
            [
                format!("{what} {}:", dir.display()),
                args.command(is_json, &["--older-copy", &quote_absolute(dir)]),
            ]
        });
    if let (RestoreError::NothingLeft { dir }, Some(at)) = (error, args.at) {
        return Failure::new(
            Exit::USAGE,
            "UsageError",
            format!("{} has no metadata of a cluster at {at}; name a later point", dir.display()),
        );
    }
    failure(error).with(commands)
}
