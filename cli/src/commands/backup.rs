//! `backup`: writes one checked archive to a store, to a file, or to standard output.

use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine;
use crate::base::output::{Output, say};
use crate::base::progress::with_bar;
use crate::base::temporary_dir::TemporaryDir;
use crate::options::backup_target::TargetArgs;
use crate::options::config::read_config;
use crate::options::keep::Keep;
use crate::options::source::{PickArgs, Purpose, Source};
use crate::options::store::failure;
use crate::views::backup::{BackupView, finding_warnings, warnings};
use clap::Args;
use kraftlog_backup::{Archive, BackupOptions, Location, Store};
use serde::Serialize;
use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};

#[derive(Args)]
pub(crate) struct BackupArgs {
    /// The metadata directory of a broker or a controller, or the copy of an observer. Its node may run.
    #[arg(value_name = "DIR", required_unless_present = "config", conflicts_with = "config")]
    dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE")]
    config: Option<PathBuf>,
    /// A store: a folder or s3://BUCKET/PREFIX. Or one new file, whose name ends with .tar.gz or .age. Or `-` for standard output.
    #[arg(long, value_name = "STORE|FILE")]
    to: PathBuf,
    #[command(flatten)]
    target: TargetArgs,
    #[command(flatten)]
    pick: PickArgs,
}

#[derive(Serialize)]
struct WrittenView {
    #[serde(flatten)]
    backup: BackupView,
    warnings: Vec<String>,
    /// Only a store has this key. It is null without `--keep`, and if the removal has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    removed: Option<Option<usize>>,
}

pub(crate) fn run(args: &BackupArgs, out: &mut Output) -> Result<Exit, Failure> {
    let to = Location::parse(&args.to).map_err(failure)?;
    let recipients = args.target.recipients(&to)?;
    let file = to.split_file();
    let is_stdout = args.to == Path::new("-");
    if args.target.keep.is_some() && (is_stdout || file.is_some()) {
        return Err(Failure::usage("--keep needs a store; name a folder or a prefix in --to"));
    }
    if is_stdout && io::stdout().is_terminal() {
        return Err(Failure::usage("standard output is a terminal; send it to a file or a program"));
    }

    let name = match &args.config {
        Some(path) => read_config(path)?.metadata_dir().to_path_buf(),
        None => args.dir.clone().unwrap_or_default(),
    };
    let opened = args.pick.open(&[name], Purpose::Change)?;
    let source = &opened.sources[0];

    let scratch = TemporaryDir::for_copies_in_tmp()?;
    let mut options = BackupOptions::new(scratch.path());
    options.recipients = recipients;

    let stores = args.pick.read.store;
    match file {
        _ if is_stdout => to_stdout(source, &options),
        Some((place, name)) => to_file(source, &stores.open(place)?, &name, &options, out),
        None => to_store(source, &stores.open(to)?, &options, args.target.keep, out),
    }
}

fn to_store(
    source: &Source,
    store: &Store,
    options: &BackupOptions,
    keep: Option<Keep>,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let backup = with_bar(|bar| store.back_up_source(source, options, bar)).map_err(failure)?;

    let now = machine()?.now();
    let remove =
        |keep: Keep| with_bar(|bar| store.remove_old_within(&backup, keep.ages_to_remove(), now, bar));
    let removed = keep.map(remove).transpose();

    let mut warnings = warnings(&backup);
    warnings.extend(keep.and_then(Keep::warning));
    let count = removed.as_ref().ok().copied().flatten();
    let printed = print(
        &WrittenView { backup: BackupView::in_store(store, &backup), warnings, removed: Some(count) },
        out,
    );
    removed.map_err(|error| failure(error).with(["the new backup is complete".to_owned()]))?;

    let exit = if backup.manifest.is_sound { Exit::SOUND } else { Exit::FINDINGS };
    exit.after(printed.and_then(|()| match count {
        Some(count @ 1..) => out.line(format_args!("removed {count} old backup(s)")),
        _ => Ok(()),
    }))
}

fn to_file(
    source: &Source,
    place: &Store,
    name: &str,
    options: &BackupOptions,
    out: &mut Output,
) -> Result<Exit, Failure> {
    place.location().refuse_as_target(source.local_path()).map_err(failure)?;
    let is_gzip = name.ends_with(".tar.gz") || name.ends_with(".tgz");
    let fits = if options.recipients.is_empty() { is_gzip } else { name.ends_with(".age") };
    if !fits {
        let sentence = format!(
            "{name} is no name for this backup; it ends with .tar.gz, or with .age if you add --recipient KEY"
        );
        return Err(Failure::usage(sentence));
    }

    let archive = with_bar(|bar| Archive::of_source(source, options, bar)).map_err(failure)?;
    with_bar(|bar| place.save(name, &archive, bar)).map_err(failure)?;

    let backup = BackupView::new(place.location().name_of(name), archive.name(), archive.bytes());
    let view = WrittenView { backup, warnings: finding_warnings(archive.findings()), removed: None };
    verdict(&archive).after(print(&view, out))
}

/// No byte is written before the check. A closed pipe is a failure.
fn to_stdout(source: &Source, options: &BackupOptions) -> Result<Exit, Failure> {
    let archive = with_bar(|bar| Archive::of_source(source, options, bar)).map_err(failure)?;
    let write = || {
        let mut stdout = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        io::copy(&mut File::open(archive.path())?, &mut stdout)?;
        if stdout.metadata()?.is_file() { stdout.sync_all() } else { Ok(()) }
    };
    write().map_err(|error: io::Error| {
        Failure::new(Exit::IO, "IoError", format!("the backup on standard output is not complete: {error}"))
    })?;
    finding_warnings(archive.findings()).iter().for_each(|text| say(format_args!("warning: {text}")));
    Ok(verdict(&archive))
}

fn verdict(archive: &Archive) -> Exit {
    if archive.findings().is_empty() { Exit::SOUND } else { Exit::FINDINGS }
}

fn print(view: &WrittenView, out: &mut Output) -> Result<(), Failure> {
    for text in &view.warnings {
        say(format_args!("warning: {text}"));
    }

    out.line(&view.backup)?;
    out.object(view)?;
    out.flush()
}
