//! The options for backups and stores, and the [`Reader`] that they describe.

pub(crate) use kraftlog_backup::{Source, is_archive_or_store};

use super::events::with_events;
use super::failure::failure;
use super::purpose::Purpose;
use crate::base::exit::{Exit, Failure};
use crate::base::output::say;
use crate::base::quoting::{printable, quote_absolute};
use crate::base::temporary_dir::TemporaryDir;
use crate::options::point::{Point, or_end};
use crate::options::store::{self, HEADING, StoreArgs};
use clap::Args;
use kraftlog_backup::{Identities, Location, ReadOptions, Reader, has_archive_ending};
use kraftlog_core::Offset;
use std::ops::ControlFlow;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

/// For a command that has its own option for a point.
#[derive(Args, Clone)]
pub(crate) struct ReadArgs {
    /// The secret key of encrypted backups, as `age-keygen` writes it. Can be repeated.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    identity: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) store: StoreArgs,
}

/// For a command that reads a complete directory.
#[derive(Args, Clone)]
pub(crate) struct PickArgs {
    /// Of a store, take the backup that has this offset or time instead of the newest one. All of that backup is read.
    #[arg(long, value_name = "OFFSET|TIME", help_heading = HEADING)]
    at: Option<Point>,
    #[command(flatten)]
    pub(crate) read: ReadArgs,
}

/// It must live as long as its sources are read.
pub(crate) struct Sources {
    pub(crate) reader: Reader,
    /// The backups are unpacked in it, so that a signal removes them.
    _temporary: Option<TemporaryDir>,
}

impl ReadArgs {
    /// These options, for a command that is printed.
    pub(crate) fn words(&self) -> Vec<String> {
        let keys = self.identity.iter().map(|path| format!("--identity {}", quote_absolute(path)));
        keys.chain(self.store.aws_metadata_service.then(|| "--aws-metadata-service".to_owned())).collect()
    }

    /// For these names. Without a backup among them, it reads no key and creates no directory.
    pub(crate) fn sources(&self, names: &[impl AsRef<Path>], purpose: Purpose) -> Result<Sources, Failure> {
        for name in names {
            look_at(name.as_ref(), purpose)?;
        }

        let mut options = ReadOptions::new(std::env::temp_dir());
        options.store = self.store.options();
        options.takes_latest_line = purpose == Purpose::Show;
        options.reads_standard_input = purpose == Purpose::Show;

        let mut temporary = None;
        if names.iter().any(|name| options.unpacks(name.as_ref())) {
            options.keys = self.keys()?;
            options.scratch = temporary.insert(TemporaryDir::for_copies_in_tmp()?).path().to_path_buf();
        }
        Ok(Sources { reader: Reader::new(options), _temporary: temporary })
    }

    fn keys(&self) -> Result<Identities, Failure> {
        let mut keys = Identities::default();

        for path in &self.identity {
            if path.to_string_lossy().contains("AGE-SECRET-KEY-") {
                return Err(Failure::usage("--identity takes a file, not the key itself"));
            }
            if path == Path::new("-") && !path.exists() {
                return Err(Failure::usage(
                    "--identity takes a file; for standard input, write --identity /dev/stdin",
                ));
            }
            keys.add_file(path).map_err(store::failure)?;
        }
        Ok(keys)
    }
}

impl PickArgs {
    /// The point for these names. It needs a store among them.
    pub(crate) fn point(&self, names: &[PathBuf]) -> Result<Option<Point>, Failure> {
        let is_store = |name: &PathBuf| Location::parse(name).is_ok_and(|location| location.is_store());
        if self.at.is_some() && !names.iter().any(is_store) {
            return Err(Failure::usage(
                "here --at picks a backup of a store, and no store is named; `kraftlog shell --at` shows an earlier state",
            ));
        }
        Ok(self.at)
    }
}

impl Sources {
    /// See [`Reader::open`].
    pub(crate) fn open(&mut self, name: &Path, at: Option<Point>) -> Result<Source, Failure> {
        with_events(|on| self.reader.open(name, or_end(at), on)).map_err(|error| failure(error, at))
    }

    /// Visits the parts of [`Reader::series`], each with the offset at which the next one begins.
    pub(crate) fn each_part(
        &mut self,
        name: &Path,
        since: Option<Point>,
        mut visit: impl FnMut(&Source, Option<Offset>) -> Result<ControlFlow<()>, Failure>,
    ) -> Result<(), Failure> {
        let failed = |error| failure(error, since);
        let reader = &mut self.reader;
        let mut series = with_events(|on| reader.series(name, since.map(Into::into), on)).map_err(failed)?;

        while let Some(part) = with_events(|on| series.next_part(on)).map_err(failed)? {
            if visit(&part.source, part.end)?.is_break() {
                break;
            }
        }
        Ok(())
    }
}

/// Says what the reader would report only as "not a directory" or as damage, or not at all.
fn look_at(name: &Path, purpose: Purpose) -> Result<(), Failure> {
    let text = printable(&name.to_string_lossy());

    // A command that changes something can read a report from a pipe.
    if purpose == Purpose::Show && name.metadata().is_ok_and(|about| about.file_type().is_fifo()) {
        let next = "to read an archive from a pipe, send it to standard input, and name `-`. Save a segment or a snapshot in a file";
        return Err(Failure::new(Exit::IO, "IoError", format!("{text} is a pipe")).with([next.to_owned()]));
    }

    let is_compressed = [".zst", ".xz", ".bz2", ".lz4"].iter().any(|ending| text.ends_with(ending));
    if is_compressed && name.is_file() && !has_archive_ending(&text) {
        say(format_args!("note: {text} seems to be compressed, and not with gzip; unpack it first"));
    }

    if let Ok(location) = Location::parse(name) {
        store::warn_of_unused_settings(&location);
    }
    Ok(())
}
