//! `backup`: writes one checked archive to each target: a store, a file, or standard output.

use crate::base::blocking::Blocking;
use crate::base::exit::{Exit, Failure};
use crate::base::machine::machine;
use crate::base::output::{Output, report, say};
use crate::base::progress::{with_bar, with_bar_at_hand};
use crate::base::quoting::{quote, quote_path};
use crate::base::temporary_dir::TemporaryDir;
use crate::base::threads;
use crate::options::backup_target::{TargetArgs, locations};
use crate::options::config::read_config;
use crate::options::keep::Keep;
use crate::options::source::{PickArgs, Purpose, Source};
use crate::options::store::failure;
use crate::views::backup::{
    BackupView, archive_warnings, finding_warnings, full_store_steps, missing_parent_warning, store_warnings,
};
use clap::Args;
use kraftlog_backup::{Archive, BackupOptions, Location, OnProgress, Store, Writer};
use serde::Serialize;
use std::fs::File;
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;

const HELP: &str = "\
Targets:
  All targets are written at the same time, so one that is down delays no other. A target that is
  refused at the start, such as a folder in a log directory, keeps all from being written.
  In `offsets 0 to 195`, the second number is the end offset: the last record is 194.

Exit codes:
  0  The backup is stored and sound, or the store has it already
  1  The backup is stored, but its check has findings, such as records of a newer Kafka, or damage
     in the directory that does not affect the newest state
  2  An argument, a key, or a setting for S3 is not valid
  3  An I/O error, also in only one of several targets, or a closed pipe with `--to -`. Or old
     backups could not be removed from the line of the new backup, which is then complete
  5  Refused: for example, the log is empty, is damaged after its newest snapshot, or has lost its
     end; or the file of --to exists. A torn write at the end of the log does not prevent a backup

JSON, one object for each target that was written:
  kind                    `backup`
  file, bytes, encrypted  The path or URL of the archive, its size, and whether it needs a key
  isNew                   False if the store had this backup already
  startOffset, endOffset  Its first offset, and the offset after its last record
  epoch                   The leader epoch of its last record
  warnings                The texts of the warnings
  removed                 Only for a store: the number of old backups that were removed. It is null
                          without --keep, and if the removal has failed";

#[derive(Args)]
#[command(after_long_help = HELP)]
pub(crate) struct BackupArgs {
    /// The metadata directory of a broker or a controller, or the copy of an observer. Its node may run.
    #[arg(value_name = "DIR", required_unless_present = "config", conflicts_with = "config")]
    dir: Option<PathBuf>,
    /// The server.properties file of the node.
    #[arg(long, short, value_name = "FILE")]
    config: Option<PathBuf>,
    /// A store: a folder or s3://BUCKET/PREFIX. Or one new file, whose name ends with .tar.gz or .age. Or `-` for standard output.
    /// Stores and files can be repeated, and each gets a backup.
    #[arg(long, value_name = "STORE|FILE", required = true)]
    to: Vec<PathBuf>,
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

/// A store, or a file in a place.
struct Target {
    place: Store,
    file: Option<String>,
}

/// What all targets get.
struct Job<'a> {
    source: &'a Source,
    options: &'a BackupOptions,
    args: &'a TargetArgs,
}

/// A backup that was written. The removal of old ones may have failed after it.
struct Done {
    view: WrittenView,
    /// It is the first backup in this folder, whose volume may not be mounted.
    new_store: Option<Location>,
    result: Result<Exit, Failure>,
}

pub(crate) fn run(args: &BackupArgs, out: &mut Output) -> Result<Exit, Failure> {
    let locations = locations(&args.to)?;
    let recipients = args.target.recipients(&locations)?;
    let is_stdout = args.to.iter().any(|to| to == Path::new("-"));
    if args.target.keep.is_some() && (is_stdout || locations.iter().any(|to| to.split_file().is_some())) {
        return Err(Failure::usage("--keep needs a store; name only folders or prefixes in --to"));
    } else if is_stdout && locations.len() > 1 {
        return Err(Failure::usage(
            "standard output must be the only target; run a second command for the others",
        ));
    } else if is_stdout && io::stdout().is_terminal() {
        return Err(Failure::usage("standard output is a terminal; send it to a file or a program"));
    }

    let name = match &args.config {
        Some(path) => read_config(path)?.metadata_dir().to_path_buf(),
        None => args.dir.clone().unwrap_or_default(),
    };
    if name.metadata().is_ok_and(|about| about.file_type().is_fifo()) {
        return Err(Failure::new(
            Exit::IO,
            "IoError",
            format!("{} is a pipe; save its archive in a file, and name that", quote_path(&name)),
        ));
    }
    let opened = args.pick.open(&[name], Purpose::Change)?;
    let source = &opened.sources[0];

    let scratch = TemporaryDir::for_copies_in_tmp()?;
    let mut options = BackupOptions::new(scratch.path());
    options.recipients = recipients;
    if is_stdout {
        return to_stdout(source, &options);
    }

    let job = Job { source, options: &options, args: &args.target };
    let targets = locations.into_iter().map(|to| job.open(to, args));
    job.write_all(targets.collect::<Result<_, _>>()?, out)
}

impl Job<'_> {
    /// Refuses a target before any is written.
    fn open(&self, to: Location, args: &BackupArgs) -> Result<Target, Failure> {
        let (place, file) = to.split_file().map_or((to, None), |(place, name)| (place, Some(name)));
        let place = args.pick.read.store.open(place)?;
        place.location().refuse_as_target(self.source.local_path()).map_err(failure)?;

        if let Some(name) = &file {
            let is_gzip = name.ends_with(".tar.gz") || name.ends_with(".tgz");
            let fits = if self.options.recipients.is_empty() { is_gzip } else { name.ends_with(".age") };
            if !fits {
                return Err(Failure::usage(format!(
                    "{name} is no name for this backup; it ends with .tar.gz, or with .age if you add --recipient KEY"
                )));
            }
        }
        Ok(Target { place, file })
    }

    /// Each target has a thread, so that one that is down holds up no other. The bar is that of the first one.
    fn write_all(&self, targets: Vec<Target>, out: &mut Output) -> Result<Exit, Failure> {
        let results: Vec<Result<Exit, Failure>> = with_bar_at_hand(|bar, progress| {
            std::thread::scope(|scope| {
                let (sender, ended) = channel();
                for (number, target) in targets.into_iter().enumerate() {
                    let own_sender = sender.clone();
                    let progress: OnProgress<'_> = if number == 0 { progress } else { &|_| {} };
                    let write = move || drop(own_sender.send(self.write(target, progress)));
                    if let Err(error) = threads::spawn(scope, write) {
                        drop(sender.send(Err(Failure::of(Exit::IO, "IoError", &error))));
                    }
                }
                drop(sender);

                ended.into_iter().map(|done| bar.suspend(|| done?.print(out))).collect()
            })
        });

        let has_findings = results.iter().any(|result| matches!(result, Ok(Exit::FINDINGS)));
        let mut failures: Vec<Failure> = results.into_iter().filter_map(Result::err).collect();
        // The status must not depend on which thread ends last. An error of a store counts more than a refusal.
        failures.sort_by_key(|failure| failure.exit == Exit::IO);
        let Some(last) = failures.pop() else {
            return Ok(if has_findings { Exit::FINDINGS } else { Exit::SOUND });
        };
        failures.iter().for_each(|failure| report(failure, out.is_json()));
        Err(last)
    }

    fn write(&self, Target { place, file }: Target, progress: OnProgress<'_>) -> Result<Done, Failure> {
        let location = match (place.location(), &file) {
            (Location::Local(folder), Some(name)) => Location::Local(folder.join(name)),
            (location, _) => location.clone(),
        };
        let created = missing_parent_warning(&location);

        let done = match file {
            Some(name) => self.to_file(&place, &name, progress),
            None => self.to_store(place, progress),
        };
        match done {
            Ok(mut done) => {
                done.view.warnings.extend(created);
                Ok(done)
            }
            Err(failure) => {
                Err(failure.with(created.filter(|_| missing_parent_warning(&location).is_none())))
            }
        }
    }

    fn to_store(&self, store: Store, progress: OnProgress<'_>) -> Result<Done, Failure> {
        let keep = self.args.keep;
        let mut writer = Writer::new(store, self.args.retention());
        let written = writer.back_up_source(self.source, self.options, machine()?.now(), progress).map_err(
            |error| {
                let steps = full_store_steps(&error, &writer, keep.is_some());
                failure(error).with(steps)
            },
        )?;

        let mut warnings = store_warnings(&written, self.args.no_encryption);
        warnings.extend(finding_warnings(
            &written.backup.origin_findings,
            &written.backup.findings,
            &written.backup.not_understood,
        ));
        warnings.extend(keep.and_then(Keep::warning));

        let view = WrittenView {
            backup: BackupView::in_store(writer.store(), &written.backup),
            warnings,
            removed: Some((keep.is_some() && written.removal_error.is_none()).then_some(written.removed)),
        };
        let result = match written.removal_error {
            Some(error) => Err(failure(error).with(["the new backup is complete".to_owned()])),
            None if written.backup.is_sound() => Ok(Exit::SOUND),
            None => Ok(Exit::FINDINGS),
        };
        let location = writer.store().location();
        let new_store =
            (written.backup.is_first && matches!(location, Location::Local(_))).then(|| location.clone());
        Ok(Done { view, new_store, result })
    }

    fn to_file(&self, place: &Store, name: &str, progress: OnProgress<'_>) -> Result<Done, Failure> {
        let archive = Archive::of_source(self.source, self.options, progress).map_err(failure)?;
        place.save(name, &archive, progress).map_err(failure)?;

        let backup = BackupView::new(place.location().name_of(name), archive.name(), archive.bytes());
        let warnings = archive_warnings(&archive);
        Ok(Done {
            view: WrittenView { backup, warnings, removed: None },
            new_store: None,
            result: Ok(verdict(&archive)),
        })
    }
}

impl Done {
    fn print(self, out: &mut Output) -> Result<Exit, Failure> {
        if let Some(store) = self.new_store.filter(|_| !out.is_json()) {
            say(format_args!("note: this is the first backup in {}", quote(&store.to_string())));
        }
        let printed = print(&self.view, out);
        self.result?.after(printed)
    }
}

/// No byte is written before the check. A closed pipe is a failure.
fn to_stdout(source: &Source, options: &BackupOptions) -> Result<Exit, Failure> {
    let archive = with_bar(|bar| Archive::of_source(source, options, bar)).map_err(failure)?;
    let write = || {
        let stdout = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        io::copy(&mut File::open(archive.path())?, &mut Blocking(&stdout))?;
        if stdout.metadata()?.is_file() { stdout.sync_all() } else { Ok(()) }
    };
    write().map_err(|error: io::Error| {
        Failure::new(Exit::IO, "IoError", format!("the backup on standard output is not complete: {error}"))
    })?;

    for text in archive_warnings(&archive) {
        say(format_args!("warning: {text}"));
    }
    Ok(verdict(&archive))
}

fn verdict(archive: &Archive) -> Exit {
    if archive.is_sound() { Exit::SOUND } else { Exit::FINDINGS }
}

fn print(view: &WrittenView, out: &mut Output) -> Result<(), Failure> {
    for text in &view.warnings {
        say(format_args!("warning: {text}"));
    }

    out.line(&view.backup)?;
    if let Some(Some(count @ 1..)) = view.removed {
        out.line(format_args!("removed {count} old backup(s)"))?;
    }
    out.object(view)?;
    out.flush()
}
