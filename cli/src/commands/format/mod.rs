//! `format`: prepares the directories of a node for its first start.
//!
//! Texts and exit statuses are those of `kafka-storage format` 4.4. `kraftlog_core::format` does the work.
//!
//! These texts differ on purpose:
//! - An unexpected error has no class name and no stack trace, and a usage error has the layout of clap.
//! - A wrong `node.id` is not called `broker.id`, and a directory id is not printed as `Optional[<id>]`.
//! - Two ids that should be equal are in quotes, with a hint if only spaces or the last character differ.
//! - "already formatted" also lists which directories are formatted.
//! - The line `Bootstrap metadata: ...` is printed for every `--release-version`, although Kafka 4.1.2 does not have it.

mod args;
mod kafka_text;
mod view;

pub(crate) use args::FormatArgs;

use crate::base::exit::{Exit, Failure, chain, next_step};
use crate::base::machine::machine_for;
use crate::base::output::{Output, say};
use crate::options::config::read_config;
use args::LayoutArg;
use kraftlog_core::format::{
    FormatError, FormatEvent, FormatFailure, FormatPlan, FormatRequest, Layout, QuorumArgument,
};
use kraftlog_core::node::LogDirError;
use kraftlog_io::{IoErrorKind, LockError, Rt, rt};
use std::path::{Path, PathBuf};
use view::FormatView;

pub(crate) fn run(args: &FormatArgs, out: &mut Output) -> Result<Exit, Failure> {
    let request = request(args)?;
    let (machine, _) = machine_for(&request.config, Exit::FINDINGS)?;
    let disk = machine.disk();
    let plan = rt::block_on(FormatPlan::make(&*disk, &request, &mut || machine.random()));
    let plan = match plan {
        Ok(plan) => plan,
        Err(error) => {
            if let FormatError::NoDirAvailable { skipped } = &error {
                // A closed pipe must not hide the refusal.
                let _ = print_skipped(skipped, out).and_then(|()| out.flush());
            }
            return Err(Failure { value: refused_value(&error, args).cloned(), ..refused(&error) });
        }
    };
    // If printing fails (for example, the pipe is closed), formatting continues, because a node that is not or
    // only partly formatted cannot start.
    let mut printed = print_skipped(plan.skipped(), out);
    for warning in plan.warnings() {
        say(format_args!("{}: {warning}", if warning.is_info() { "note" } else { "warning" }));
    }
    if plan.dirs().is_empty() {
        printed?;
        out.line("All of the log directories are already formatted.")?;
        out.object(&FormatView::of(&plan, &[], args.dry_run))?;
        return Ok(Exit::SOUND);
    }
    printed = printed.and_then(|()| out.line(kafka_text::bootstrap_metadata(&plan)));
    if args.dry_run {
        printed?;
        for dir in plan.dirs() {
            out.line(format_args!(
                "Would format {} {} with metadata.version {}.",
                dir.kind,
                dir.path.display(),
                plan.metadata_version()
            ))?;
        }
        out.object(&FormatView::of(&plan, &[], true))?;
        return Ok(Exit::SOUND);
    }

    let mut done: Vec<PathBuf> = Vec::new();
    let result = rt::block_on(plan.execute(&*disk, &*machine, |event| match event {
        FormatEvent::Begin(dir) => {
            let line = format!(
                "Formatting {} {} with metadata.version {}.",
                dir.kind,
                dir.path.display(),
                plan.metadata_version()
            );
            printed = std::mem::replace(&mut printed, Ok(())).and_then(|()| out.line(line));
        }
        FormatEvent::Done(dir) => done.push(dir.path.clone()),
        FormatEvent::LegacyRemoved(path) => {
            say(format_args!("note: removed {}, a file of older releases", path.display()));
        }
    }));
    if let Err(failure) = result {
        let failure = failed(&plan, &failure);
        // Print everything else before the error.
        let _ = out.flush();
        return Err(failure);
    }
    printed?;
    out.object(&FormatView::of(&plan, &done, false))?;
    Ok(Exit::SOUND)
}

fn print_skipped(skipped: &[(PathBuf, LogDirError)], out: &mut Output) -> Result<(), Failure> {
    for (dir, _) in skipped {
        out.line(format_args!("I/O error trying to read log directory {}. Ignoring...", dir.display()))?;
    }
    Ok(())
}

fn request(args: &FormatArgs) -> Result<FormatRequest, Failure> {
    let config = read_config(&args.config).map_err(Failure::with_kafka_status)?;
    let mut request = FormatRequest::new(config, &args.cluster_id);
    request.release_version = args.release_version.clone();
    request.features = args.feature.clone();
    request.scram = args.add_scram.clone();
    request.ignore_formatted = args.ignore_formatted;
    request.allow_kraftlog_only = args.allow_kraftlog_only;
    request.experimental_cluster_id_record = args.experimental_cluster_id_record;

    request.layout = args.layout.map(|layout| match layout {
        LayoutArg::V4_3 => Layout::V4_3,
        LayoutArg::V4_4 => Layout::V4_4,
    });
    request.quorum = match (&args.initial_controllers, args.standalone, args.no_initial_controllers) {
        (Some(list), ..) => QuorumArgument::InitialControllers(list.clone()),
        (None, true, _) => QuorumArgument::Standalone,
        (None, false, true) => QuorumArgument::NoInitialControllers,
        (None, false, false) => QuorumArgument::None,
    };
    Ok(request)
}

/// The failure of a check before the first write.
fn refused(error: &FormatError) -> Failure {
    let text = match error {
        // These are texts of Kafka. Print them without causes.
        FormatError::Scram { .. } | FormatError::InitialControllers { .. } | FormatError::Identity(_) => {
            error.to_string()
        }
        _ => chain(error),
    };
    Failure::new(Exit::FINDINGS, error.name(), text).with(error.details())
}

fn refused_value<'a>(error: &FormatError, args: &'a FormatArgs) -> Option<&'a String> {
    match error {
        FormatError::Scram { argument, .. } => args.add_scram.get(argument - 1),
        FormatError::InvalidClusterId { .. } => Some(&args.cluster_id),
        FormatError::UnknownReleaseVersion { .. } => args.release_version.as_ref(),
        FormatError::InitialControllers { .. } => args.initial_controllers.as_ref(),
        _ => None,
    }
}

/// The failure of a write. Reports which directories are formatted.
fn failed(plan: &FormatPlan, failure: &FormatFailure) -> Failure {
    let mut report = refused(&failure.error);
    if let FormatError::Io(error) | FormatError::Locked(LockError::Io(error)) = &failure.error
        && error.kind() == IoErrorKind::PermissionDenied
    {
        report.details.push(format!("tried as user {}", rustix::process::geteuid().as_raw()));
    }
    report.details.extend(next_step(&failure.error));

    let list = |dirs: Vec<&Path>| match dirs.is_empty() {
        true => "none".to_owned(),
        false => dirs.iter().map(|dir| dir.display().to_string()).collect::<Vec<_>>().join(", "),
    };
    let is_done = |dir: &Path| failure.done.iter().any(|done| done == dir);
    let (done, open): (Vec<_>, Vec<_>) =
        plan.dirs().iter().map(|dir| dir.path.as_path()).partition(|dir| is_done(dir));
    report.details.push(format!("formatted: {}; not formatted: {}", list(done), list(open)));

    if !failure.done.is_empty() {
        report.details.push("remove the cause, then run the same command again".to_owned());
    }
    report
}
