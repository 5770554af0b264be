//! `demo`: runs the storage of one controller from `format` to a recovery after SIGKILL. Then it shows a start without a
//! format, a large bootstrap, the load of a checkpoint, and appends through each back end.
//!
//! Every step checks its result and is printed when it ends; `--output json` prints one object at the
//! end instead. The exit status is 0 only if every check passed. The steps are in `steps`, and those of the
//! other nodes in `identity`, `large_cluster`, and `as_task`.

mod args;
mod as_task;
mod error;
mod identity;
mod kill;
mod large_cluster;
mod node;
mod report;
mod steps;
mod workload;

pub(crate) use args::{DemoArgs, DemoChildArgs};

use crate::base::exit::{Exit, Failure, chain, next_step};
use crate::base::output::Output;
use crate::base::temporary_dir::TemporaryDir;
use kraftlog_core::{EngineError, Epoch};
use report::{Report, StepView};
use serde::Serialize;
use std::error::Error;
use std::path::{Path, PathBuf};

#[derive(Serialize)]
struct DemoView {
    ok: bool,
    directory: String,
    kept: bool,
    steps: Vec<StepView>,
}

pub(crate) fn run(args: &DemoArgs, out: &mut Output) -> Result<Exit, Failure> {
    let io = |text: String| Failure::new(Exit::IO, "IoError", text);
    let temporary;
    let mut created = false;
    let dir: PathBuf = match &args.dir {
        Some(dir) => {
            created = use_empty_dir(dir)?;
            dir.clone()
        }
        None => {
            temporary = TemporaryDir::create_in(&std::env::temp_dir())
                .map_err(|e| io(format!("could not create a temporary directory: {e}")))?;
            temporary.path().to_path_buf()
        }
    };
    let mut report = Report::new(out);
    let ran = steps::run(args, &dir, &mut report);
    let steps = report.steps;
    let failed = report.failed;
    if let Err(error) = ran {
        let failure = Failure::new(exit_of(&*error), "DemoFailed", chain(&*error)).with(next_step(&*error));
        if args.dir.is_none() {
            return Err(failure);
        }
        // If even `format` failed, it has removed its files. Another program may use the directory.
        if steps.is_empty() {
            if created {
                // This removes the directory only if it is empty.
                let _ = std::fs::remove_dir(&dir);
            }
            return Err(failure);
        }
        return Err(failure.with([format!("the files are in {}", dir.display())]));
    }

    out.object(&DemoView {
        ok: failed == 0,
        directory: dir.display().to_string(),
        kept: args.dir.is_some(),
        steps,
    })?;
    if failed > 0 {
        return Err(Failure::new(Exit::FINDINGS, "ChecksFailed", format!("{failed} check(s) failed")));
    }
    if cfg!(debug_assertions) {
        out.line(
            "This is a debug build, so these figures show no real speed. Build with --release for that.",
        )?;
    }
    out.line("")?;
    out.line("All checks passed.")?;
    if args.dir.is_some() {
        out.line(format_args!(
            "The files are kept. To see their content, run `kraftlog dump {}`.",
            dir.display()
        ))?;
    }
    Ok(Exit::SOUND)
}

/// The child process that is killed; see `demo/kill.rs`.
pub(crate) fn run_child(args: &DemoChildArgs) -> Result<Exit, Failure> {
    let directory_id = args.directory_id.parse().map_err(Failure::usage)?;
    match kill::append_until_killed(&args.dir, Epoch(args.epoch), directory_id, args.tasks) {
        Ok(()) => Ok(Exit::SOUND),
        Err(error) => Err(Failure::new(exit_of(&*error), "DemoFailed", chain(&*error))),
    }
}

/// Creates the directory if it is missing, and returns whether it did. Refuses one that is not empty.
fn use_empty_dir(dir: &Path) -> Result<bool, Failure> {
    let io = |e: std::io::Error| {
        Failure::new(Exit::IO, "IoError", format!("could not use the directory {}: {e}", dir.display()))
            .with(next_step(&e))
    };
    match std::fs::read_dir(dir) {
        Ok(mut entries) => match entries.next() {
            None => Ok(false),
            Some(_) => Err(Failure::new(
                Exit::REFUSED,
                "DirectoryHasData",
                format!("{} is not empty; name an empty or a new directory", dir.display()),
            )),
        },
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => {
            std::fs::create_dir_all(dir).map(|()| true).map_err(io)
        }
        Err(e) => Err(io(e)),
    }
}

/// 4 if a node uses the directory, 5 if the engine refuses it, 3 for every other error.
fn exit_of(error: &(dyn Error + 'static)) -> Exit {
    use kraftlog_core::ErrorKind as Kind;
    match error.downcast_ref().map(EngineError::kind) {
        Some(Kind::Locked) => Exit::LOCKED,
        Some(Kind::Refused | Kind::Corrupt) => Exit::REFUSED,
        _ => Exit::IO,
    }
}
