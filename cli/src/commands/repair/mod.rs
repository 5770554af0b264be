//! `repair`: prints the plan of `kraftlog_tools::repair`, and applies it with `--yes`. Also `--undo` and `--discard`.

mod args;
mod plan;
mod reasons;
mod replace;

pub(crate) use args::RepairArgs;

use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine;
use crate::base::output::Output;
use crate::base::progress::with_bar;
use crate::options::config::read_config;
use crate::options::source::{Purpose, is_archive_or_store};
use crate::views::directory_failure::of_repair;
use crate::views::findings::line;
use kraftlog_io::{Disk, PortableDisk, rt};
use kraftlog_tools::PlanId;
use kraftlog_tools::repair::{Action, Kept, RepairPlan};
use kraftlog_tools::verify::Target;
use serde::Serialize;

/// The JSON output of `--undo` and `--discard`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct KeptView {
    plan_id: PlanId,
    applied: bool,
    changes: Vec<ChangeView>,
}

#[derive(Serialize)]
struct ChangeView {
    action: &'static str,
    file: String,
}

pub(crate) fn run(args: &RepairArgs, out: &mut Output) -> Result<Exit, Failure> {
    if let Some(backup) = args.dir.as_ref().filter(|dir| is_archive_or_store(dir)) {
        let path = backup.display();
        return Err(Failure::usage(format_args!(
            "{path} is not a directory; unpack a backup with `tar`, and repair the result"
        )));
    }

    // A printed command names the backup that was picked.
    let opened = args.pick.open(&args.from, Purpose::Change)?;
    let mut args = args.clone();
    args.from = opened.paths();

    let disk = &*opened.on(PortableDisk::new());
    let target = match &args.config {
        Some(path) => Target::node(read_config(path)?),
        None => Target::dir(args.dir.clone().unwrap_or_default()),
    };
    if !args.undo && !args.discard {
        return repair(disk, &target, &args, out);
    }

    let kept = rt::block_on(Kept::find(disk, &target, args.keep_in.as_deref())).map_err(of_repair)?;
    let view = if args.undo { undo(disk, kept, &args, out)? } else { discard(disk, kept, &args, out)? };
    out.object(&view)?;
    Ok(Exit::SOUND)
}

fn repair(disk: &dyn Disk, target: &Target, args: &RepairArgs, out: &mut Output) -> Result<Exit, Failure> {
    let machine = machine()?;
    let plan = with_bar(|bar| rt::block_on(RepairPlan::new(disk, &*machine, target, &args.options(), bar)))
        .map_err(|error| args.failure(error))?;
    args.check_plan(plan.id(), |read| plan.is_within(read))?;

    if args.yes && plan.is_possible() {
        with_bar(|bar| rt::block_on(plan.apply(disk, &*machine, bar)))
            .map_err(|error| args.failure(error))?;
    }

    let done = (args.yes && plan.kept().is_some()).then(|| "the repair was completed".to_owned());
    plan::exit(&plan, args).after(plan::print(&plan, args, out).map_err(|failure| failure.with(done)))
}

fn undo(disk: &dyn Disk, kept: Kept, args: &RepairArgs, out: &mut Output) -> Result<KeptView, Failure> {
    let plan = with_bar(|bar| rt::block_on(kept.plan_undo(disk, bar))).map_err(of_repair)?;
    args.check_plan(plan.id(), |read| plan.is_within(read))?;

    let machine = machine()?;
    if args.yes {
        with_bar(|bar| rt::block_on(plan.apply(disk, &*machine, bar))).map_err(of_repair)?;
    }

    let mut changes = Vec::new();
    for (path, done) in plan.files() {
        let action = if done == Action::Create { "remove" } else { "put back" };
        line(out, format_args!("{action:8} {}", path.display()))?;
        changes.push(ChangeView { action, file: path.display().to_string() });
    }

    args.print_outcome(out, plan.id(), "Undone. The files have the bytes from before the repair.")?;
    Ok(KeptView { plan_id: plan.id(), applied: args.yes, changes })
}

fn discard(disk: &dyn Disk, kept: Kept, args: &RepairArgs, out: &mut Output) -> Result<KeptView, Failure> {
    let plan_id = kept.id();
    args.check_plan(plan_id, |read| kept.is_within(read))?;

    let folders = kept.folders().iter().map(|folder| folder.display().to_string());
    let changes: Vec<_> = folders.map(|file| ChangeView { action: "remove", file }).collect();
    for folder in kept.other_folders() {
        line(out, format_args!("leave  {} (nothing shows that it belongs to this node)", folder.display()))?;
    }

    if args.yes {
        rt::block_on(kept.discard(disk)).map_err(of_repair)?;
    }

    for change in &changes {
        line(out, format_args!("remove {}", change.file))?;
    }
    if changes.is_empty() {
        out.line(
            "No repair of this node has kept anything here. If it had --keep-in, give the same option.",
        )?;
    } else {
        args.print_outcome(out, plan_id, "Discarded. These repairs cannot be undone any more.")?;
    }
    Ok(KeptView { plan_id, applied: args.yes && !changes.is_empty(), changes })
}
