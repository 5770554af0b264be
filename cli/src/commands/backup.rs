//! `backup`: writes one checked archive to a store, to a file, or to standard output.

use super::machine;
use crate::backup::failure::failure;
use crate::backup::keep::Keep;
use crate::backup::sources::PickArgs;
use crate::backup::target::{TargetArgs, describe, finding_warnings, warnings};
use crate::backup::unpacked::temporary_dir;
use crate::exit::{Exit, Failure};
use crate::output::{Output, say};
use crate::verify::progress::with_bar;
use clap::Args;
use kraftlog_backup::{Archive, BackupOptions, Location, Store};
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

pub(crate) fn run(args: &BackupArgs, out: &mut Output) -> Result<Exit, Failure> {
    let to = Location::parse(&args.to).map_err(failure)?;
    let (recipients, file, is_stdout) =
        (args.target.recipients(&to)?, to.split_file(), args.to == Path::new("-"));
    let usage = |text: &str| Err(Failure::new(Exit::USAGE, "UsageError", text));
    if args.target.keep.is_some() && (is_stdout || file.is_some()) {
        return usage("--keep needs a store; name a folder or a prefix in --to");
    } else if is_stdout && io::stdout().is_terminal() {
        return usage("standard output is a terminal; send it to a file or a program");
    }
    let named = match &args.config {
        Some(path) => super::read_config(path)?.metadata_dir().to_path_buf(),
        None => args.dir.clone().unwrap_or_default(),
    };
    let (_sources, dirs) = args.pick.with_explicit_line(&[named])?;
    let (dir, scratch) = (&dirs[0], temporary_dir()?);
    let mut options = BackupOptions::new(scratch.path());
    options.recipients = recipients;
    match file {
        _ if is_stdout => to_stdout(dir, &options),
        Some((place, name)) => to_file(dir, &args.pick.read.store.open(place)?, &name, &options, out),
        None => to_store(dir, &args.pick.read.store.open(to)?, &options, args, out),
    }
}

fn to_store(
    dir: &Path,
    store: &Store,
    options: &BackupOptions,
    args: &BackupArgs,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let backup = with_bar(|bar| store.back_up(dir, options, bar)).map_err(failure)?;
    let file = store.location().name_of(&backup.key);
    let mut warnings = warnings(&backup);
    warnings.extend(args.target.keep.and_then(Keep::warning));

    let (text, mut object) = describe(&file, &backup.name, backup.manifest.bytes, backup.is_new);
    let now = machine()?.now();
    let ages = args.target.keep.map(Keep::ages_to_remove);
    let removed =
        ages.map(|ages| with_bar(|bar| store.remove_old_within(&backup, ages, now, bar))).transpose();
    object["removed"] = removed.as_ref().ok().copied().flatten().into();
    let exit = if backup.manifest.is_sound { Exit::SOUND } else { Exit::FINDINGS };
    let printed = print(text, object, warnings, out);
    let removed = removed.map_err(|error| failure(error).with(["the new backup is complete".to_owned()]))?;
    let line = removed.filter(|count| *count > 0).map(|count| format!("removed {count} old backup(s)"));
    exit.after(printed.and_then(|()| line.map_or(Ok(()), |line| out.line(line))))
}

fn to_file(
    dir: &Path,
    place: &Store,
    name: &str,
    options: &BackupOptions,
    out: &mut Output,
) -> Result<Exit, Failure> {
    place.location().refuse_as_target(dir).map_err(failure)?;
    let is_gzip = name.ends_with(".tar.gz") || name.ends_with(".tgz");
    let fits = if options.recipients.is_empty() { is_gzip } else { name.ends_with(".age") };
    if !fits {
        let sentence = format!(
            "{name} is no name for this backup; it ends with .tar.gz, or with .age if you add --recipient KEY"
        );
        return Err(Failure::new(Exit::USAGE, "UsageError", sentence));
    }
    let archive = with_bar(|bar| Archive::make(dir, options, bar)).map_err(failure)?;
    with_bar(|bar| place.save(name, &archive, bar)).map_err(failure)?;
    let (text, object) = describe(&place.location().name_of(name), archive.name(), archive.bytes(), true);
    verdict(&archive).after(print(text, object, finding_warnings(archive.findings()), out))
}

/// No byte is written before the check. A closed pipe is a failure.
fn to_stdout(dir: &Path, options: &BackupOptions) -> Result<Exit, Failure> {
    let archive = with_bar(|bar| Archive::make(dir, options, bar)).map_err(failure)?;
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

fn print(
    text: String,
    mut object: serde_json::Value,
    warnings: Vec<String>,
    out: &mut Output,
) -> Result<(), Failure> {
    warnings.iter().for_each(|text| say(format_args!("warning: {text}")));
    object["warnings"] = warnings.into();
    out.line(text)?;
    out.object(&object)?;
    out.flush()
}
