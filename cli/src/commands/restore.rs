//! `restore`: brings back a lost quorum from a copy of the metadata log.
//!
//! Without `--yes` it prints the plan and writes nothing. The engine decides and writes; `crate::restore` has the texts.

use super::{host_name, read_config};
use crate::exit::{Exit, Failure};
use crate::log_report::LogReport;
use crate::output::{Output, say};
use crate::restore::copies::{Copies, KnownCopy};
use crate::restore::failure::failure;
use crate::restore::loss::{lost_by_join, missing_json};
use crate::restore::owner::Owner;
use crate::restore::progress::Watch;
use crate::restore::report::{Report, print_copies, print_steps};
use crate::restore::shell::{absolute, program, quote, quote_absolute};
use crate::restore::situation::{Situation, controller_endpoint, own_address};
use crate::restore::steps::{steps, steps_after_join};
use crate::verify::findings::{fact, first_ones, sentence as sentence_of};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser, ValueParser};
use kraftlog::Offset;
use kraftlog::node::NodeConfig;
use kraftlog::restore::{
    LogCopy, QuorumKind, RestoreError, RestorePlan, RestoreRequest, discard_old_files, finish_interrupted,
    is_interrupted, old_files,
};
use kraftlog_io::{BackendReport, Disk, Rt, rt};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[derive(Args)]
pub(crate) struct RestoreArgs {
    /// The server.properties file of the controller that becomes the first member of the restored quorum.
    #[arg(long, short, value_name = "FILE", value_parser = ValueParser::path_buf())]
    pub(crate) config: PathBuf,
    /// A copy: the log directory of a broker or controller, or a saved __cluster_metadata-0. Or the output of `kraftlog
    /// info DIR --output json` from another machine, which is only compared. Can be repeated.
    #[arg(long, value_name = "DIR|FILE", value_parser = ValueParser::path_buf())]
    pub(crate) from: Vec<PathBuf>,
    /// Use this copy, although a newer one is known, or although it is not complete. The plan lists what is missing in it.
    #[arg(long, value_name = "DIR", value_parser = ValueParser::path_buf())]
    pub(crate) older_copy: Option<PathBuf>,
    /// The cluster id, if no copy has a meta.properties.
    #[arg(long, value_name = "ID")]
    pub(crate) cluster_id: Option<String>,
    /// The kind of the restored quorum. Without this option it is dynamic, unless the log shows a Kafka before 3.9.
    #[arg(long, value_name = "KIND", value_parser = quorum_kind())]
    pub(crate) quorum: Option<QuorumKind>,
    /// For the other controllers of a static quorum: take the log of the restored controller from --from, unchanged.
    #[arg(long, requires = "from", conflicts_with_all = ["older_copy", "quorum"])]
    pub(crate) join: bool,
    /// Join, although the log of this node is newer than the copy that was restored. What is lost is listed.
    #[arg(long, requires = "join")]
    pub(crate) accept_loss: bool,
    /// Restore. Without this option, the plan is printed and nothing is changed.
    #[arg(long)]
    pub(crate) yes: bool,
    /// Delete the old files that a restore has kept. The node may be running.
    #[arg(long, conflicts_with_all = ["from", "older_copy", "cluster_id", "quorum", "join", "yes"])]
    pub(crate) discard_old: bool,
}

fn quorum_kind() -> impl TypedValueParser<Value = QuorumKind> {
    PossibleValuesParser::new([QuorumKind::Dynamic, QuorumKind::Static].map(QuorumKind::name))
        .map(|name| if name == QuorumKind::Static.name() { QuorumKind::Static } else { QuorumKind::Dynamic })
}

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
    let interrupted = rt::block_on(is_interrupted(&*machine.disk, config.metadata_dir()));
    if interrupted.map_err(|error| failure(&error.into()))? {
        return finish(&machine, &config, args, out);
    }
    restore(&machine, config, args, out)
}

/// Plans the restore, and does it if the operator wants that.
fn restore(
    machine: &Machine,
    config: NodeConfig,
    args: &RestoreArgs,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let (request, copies) = find(machine, config, args)?;
    let now_ms = i64::try_from(machine.rt.now().as_millis()).unwrap_or(i64::MAX);
    let made = rt::block_on(RestorePlan::make(&*machine.disk, &request, &mut || machine.rt.random()));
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
        end: plan.chosen().end,
        epoch: plan.chosen().last_epoch,
        copies: &copies.good,
        accepts_loss: args.older_copy.is_some(),
        has_old_files: plan.is_in_place(),
        belongs_to_root: Owner::new_files_belong_to_root(plan.metadata_dir()),
        command: command(args, out.is_json(), &["--yes".to_owned()]),
    };
    let steps = steps(&about);
    let report = Report { plan: &plan, copies: &copies, about: &about, steps: &steps, now_ms };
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
    if let Some(warning) = lost_by_join(request, plan) {
        say(format_args!("warning: {warning}"));
    }
    first_ones(plan.doubts().iter().map(fact)).iter().for_each(|doubt| say(format_args!("warning: {doubt}")));
    let (id, dir) = (plan.voter().id, plan.metadata_dir().display());
    let log = format!("the restored log of cluster {}, epoch {}, in {dir}", plan.cluster_id(), plan.epoch());
    if args.yes {
        write(machine, plan)?;
        let sentence = format!("Node {id} has {log}.");
        return steps_left(machine, &request.config, args, &Copies::default(), &sentence, out);
    }
    let command = command(args, out.is_json(), &["--yes".to_owned()]);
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

/// Reads all copies.
fn find(
    machine: &Machine,
    config: NodeConfig,
    args: &RestoreArgs,
) -> Result<(RestoreRequest, Copies), Failure> {
    let own = config.metadata_dir().to_path_buf();
    // The same directory may be named in two ways.
    let is_same =
        |a: &Path, b: &Path| matches!((a.canonicalize(), b.canonicalize()), (Ok(a), Ok(b)) if a == b);
    // What is inside the directory of the node gets its name in the configuration, by which the engine recognizes it.
    let named = |path: &Path| {
        let (real, own_real) = (path.canonicalize().ok()?, own.canonicalize().ok()?);
        let inside = real.strip_prefix(own_real).ok()?;
        Some(if inside.as_os_str().is_empty() { own.clone() } else { own.join(inside) })
    };
    let named = |path: &Path| named(path).unwrap_or_else(|| path.to_path_buf());
    let (mut dirs, mut elsewhere) = (Vec::new(), Vec::new());
    for path in &args.from {
        let unusable = |exit, name, text: String| {
            Failure::new(exit, name, format!("--from {} cannot be used: {text}", path.display()))
        };
        let about =
            std::fs::metadata(path).map_err(|error| unusable(Exit::IO, "IoError", error.to_string()))?;
        if about.is_dir() {
            dirs.push(named(path));
            continue;
        }
        let report = LogReport::from_info(path).map_err(|text| unusable(Exit::USAGE, "UsageError", text))?;
        elsewhere.push(KnownCopy { name: path.display().to_string(), is_here: false, is_used: true, report });
    }
    let older = args.older_copy.as_ref().map(|path| {
        let known = dirs.iter().chain([&own]).find(|other| is_same(path, other)).cloned();
        known.unwrap_or_else(|| {
            dirs.push(named(path));
            named(path)
        })
    });
    let found = rt::block_on(RestoreRequest::find(&*machine.disk, config, &dirs, host_name()));
    let mut request = found.map_err(|error| failure(&error))?;
    request.advertised_host = known_host(&request);
    request.elsewhere = elsewhere.iter().map(KnownCopy::to_position).collect();
    request.histories =
        elsewhere.iter().filter_map(|copy| Some((copy.name.clone(), copy.report.history()?))).collect();
    request.lost_ends = elsewhere
        .iter()
        .filter_map(|copy| Some((copy.name.clone(), Offset(copy.report.lost_end_offset?))))
        .collect();
    request.older_copy = older;
    request.quorum = args.quorum;
    request.join = args.join;
    request.accept_loss = args.accept_loss;
    request.cluster_id = args.cluster_id.clone();
    let copies = Copies::new(&request, elsewhere);
    Ok((request, copies))
}

/// The host name under which the other nodes know this controller, for a listener without one.
fn known_host(request: &RestoreRequest) -> Option<String> {
    let node_id = request.config.node_id();
    let configured = request.config.static_voters().iter().find(|voter| voter.id == node_id);
    let copies = request.copies.iter().filter_map(|found| found.copy.as_ref().ok());
    let registered = copies
        .filter_map(|copy| controller_endpoint(&request.config, copy.controllers.get(&node_id)?))
        .next_back();
    configured.map(|voter| voter.host.clone()).or_else(|| registered.map(|endpoint| endpoint.host.clone()))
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
        let command = command(args, out.is_json(), &["--yes".to_owned()]);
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
    let copies = match find(machine, config.clone(), args) {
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
        end: restore.map_or(copy.end, |restore| restore.copy_end),
        epoch: restore.map_or(copy.last_epoch, |restore| restore.copy_epoch),
        copies: &copies,
        accepts_loss: args.older_copy.is_some(),
        has_old_files: !old.is_empty(),
        belongs_to_root: Owner::new_files_belong_to_root(dir),
        command: command(args, out.is_json(), &["--yes".to_owned()]),
    };
    let steps = if args.join { steps_after_join(&about) } else { steps(&about) };
    out.line(format_args!("{sentence} These steps are left:"))?;
    out.line("")?;
    print_steps(&steps, true, out)?;
    out.object(&json!({ "restored": true, "text": sentence, "steps": steps }))?;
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

/// This command without `--yes`, and with `more`. All paths are complete, so that it works in every directory.
fn command(args: &RestoreArgs, is_json: bool, more: &[String]) -> String {
    let mut words = vec![program(), "restore".to_owned(), "-c".to_owned(), quote_absolute(&args.config)];
    for path in &args.from {
        words.extend(["--from".to_owned(), quote_absolute(path)]);
    }
    if let Some(path) = &args.older_copy {
        words.extend(["--older-copy".to_owned(), quote_absolute(path)]);
    }
    if let Some(id) = &args.cluster_id {
        words.extend(["--cluster-id".to_owned(), quote(id)]);
    }
    if let Some(kind) = args.quorum {
        words.push(format!("--quorum {}", kind.name()));
    }
    if args.join {
        words.push("--join".to_owned());
    }
    if args.accept_loss {
        words.push("--accept-loss".to_owned());
    }
    if is_json {
        words.push("--output json".to_owned());
    }
    words.extend_from_slice(more);
    words.join(" ")
}

/// The failure for a restore that cannot be planned, with the command that can.
fn refusal(error: &RestoreError, own: &Path, args: &RestoreArgs, is_json: bool) -> Failure {
    let offered: Vec<(&str, &Path)> = match error {
        RestoreError::UnusableCopy { next: Some(next), .. } => {
            vec![("the newest good copy on this machine is", next)]
        }
        RestoreError::UnusableCopy { dir, .. } if dir == own => {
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
        RestoreError::OtherHistory { here, other, own_topics, .. } => {
            let mut both = Vec::from_iter([here].into_iter().chain(other).zip(own_topics.iter()));
            both.sort_by_key(|(_, topics)| std::cmp::Reverse(topics.len()));
            both.into_iter().map(|(dir, _)| ("to see the plan that keeps", dir.as_path())).collect()
        }
        _ => Vec::new(),
    };
    let commands =
        offered.into_iter().filter(|_| !args.join && args.older_copy.is_none()).flat_map(|(what, dir)| {
            let option = ["--older-copy".to_owned(), quote_absolute(dir)];
            [format!("{what} {}:", dir.display()), command(args, is_json, &option)]
        });
    failure(error).with(commands)
}
