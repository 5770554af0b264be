//! Prints the content of the files of a log directory, as text like kafka-dump-log or as JSON.
//!
//! It only reads, and it does not compare files with each other, except an index with its segment. Memory
//! is constant: a read buffer that can hold the largest batch, and an output buffer of 1 MiB. Damage is
//! reported on standard error; the dump continues after it, and the exit status is 1. If a file cannot be
//! read, the dump continues with the next one, and the exit status is 3.
//!
//! This file finds the files, and `kind` decides what each contains. `batches`, `index`, and `small` give its lines to the
//! `printer`. `source` reads batches, `content` decodes a record, and `text` and `json` format it.

mod batches;
mod content;
mod fields;
mod index;
mod input;
mod json;
mod kind;
mod options;
mod printer;
mod small;
mod source;
mod text;

pub(crate) use input::io_failure;
pub(crate) use kind::Kind;
pub(crate) use options::{IndexWork, Options, Records};
pub(crate) use source::{Source, Step};

use crate::exit::{Exit, Failure};
use crate::output::say;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::DirLock;
use printer::Printer;
use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

/// A dump in progress.
pub(crate) struct Dump<'o> {
    printer: Printer<'o>,
    /// Directories for which the warning about a running node was printed.
    warned: BTreeSet<PathBuf>,
}

impl<'o> Dump<'o> {
    /// A dump to standard output.
    pub(crate) fn new(options: &'o Options) -> Result<Dump<'o>, Failure> {
        Ok(Dump { printer: Printer::new(options)?, warned: BTreeSet::new() })
    }

    /// Dumps a file, or all files of a log directory or of its metadata partition. Reports those that cannot be
    /// read.
    ///
    /// # Errors
    /// Standard output cannot be written.
    pub(crate) fn path(&mut self, path: &Path) -> Result<(), Failure> {
        self.try_path(path).or_else(|failure| self.printer.skip(failure))
    }

    /// Writes the rest of the output and returns the exit status.
    pub(crate) fn finish(self) -> Result<Exit, Failure> {
        self.printer.finish()
    }

    fn try_path(&mut self, path: &Path) -> Result<(), Failure> {
        if path == Path::new("-") {
            return self.pipe(path, io::stdin());
        }
        let about = std::fs::metadata(path).map_err(|error| io_failure(path, "open", &error))?;
        if about.is_dir() {
            self.directory(path)
        } else if about.file_type().is_fifo() {
            self.pipe(path, input::open(path)?)
        } else if about.is_file() {
            self.warn_if_running(path.parent());
            self.file(path, about.len())
        } else {
            let text = format!("{} is not a regular file; copy its content to a file first", path.display());
            Err(Failure::new(Exit::IO, "IoError", text))
        }
    }

    fn pipe(&mut self, path: &Path, pipe: impl io::Read) -> Result<(), Failure> {
        batches::dump(&mut self.printer, path, Kind::Stream, input::store(path, pipe)?)
    }

    fn directory(&mut self, path: &Path) -> Result<(), Failure> {
        let mut files = self.list(path)?;
        let partition = path.join(METADATA_PARTITION_DIR);
        if partition.is_dir() {
            files.extend(self.list(&partition)?);
        }
        if files.is_empty() && Kind::of(path) == Kind::Internal {
            self.printer.ignore(path);
        } else if files.is_empty() {
            self.printer
                .finding(format_args!("{}: the directory has no segment and no snapshot", path.display()));
        }
        files.iter().try_for_each(|file| self.path(file))
    }

    fn file(&mut self, path: &Path, size: u64) -> Result<(), Failure> {
        let (printer, kind) = (&mut self.printer, Kind::of(path));
        if kind == Kind::Internal || (printer.options.like_kafka && kind.is_ignored_by_kafka(path)) {
            printer.begin_file(path, size, Kind::Foreign)?;
            printer.ignore(path);
            return printer.end_entries(0);
        }
        if kind.has_records() || kind == Kind::Foreign {
            return batches::dump(printer, path, kind, input::open(path)?);
        }
        let bytes = input::read_whole(path)?;
        printer.begin_file(path, size, kind)?;
        match kind {
            Kind::Index | Kind::TimeIndex => index::dump(printer, path, kind, &bytes),
            Kind::Producers => small::producers(printer, path, &bytes),
            Kind::TransactionIndex => small::aborted_transactions(printer, path, &bytes),
            _ => small::text(printer, &bytes),
        }
    }

    /// The files of a directory to dump, sorted by name.
    fn list(&self, dir: &Path) -> Result<Vec<PathBuf>, Failure> {
        let fail = |error: io::Error| io_failure(dir, "list", &error);
        let mut files = Vec::new();
        for entry in std::fs::read_dir(dir).map_err(fail)? {
            let path = entry.map_err(fail)?.path();
            let kind = Kind::of(&path);
            if (kind.has_records() || (self.printer.options.index && kind.is_index())) && path.is_file() {
                files.push(path);
            }
        }
        files.sort();
        Ok(files)
    }

    /// Warns once per directory if a node uses it, because the files may change during the dump.
    fn warn_if_running(&mut self, dir: Option<&Path>) {
        let dir = match dir {
            Some(dir) if dir.as_os_str().is_empty() => Path::new("."),
            Some(dir) => dir,
            None => return,
        };
        for dir in [dir.to_path_buf(), dir.join("..")] {
            let Ok(dir) = dir.canonicalize() else { continue };
            if !dir.join(".lock").exists() || !self.warned.insert(dir.clone()) {
                continue;
            }
            if let Ok(Some(holder)) = DirLock::probe(&dir) {
                let who = holder.pid.map_or_else(String::new, |pid| format!(" (process {pid})"));
                say(format_args!(
                    "warning: {} is in use by a running node{who}; files may change during the dump, and the last batch may be incomplete",
                    dir.display()
                ));
            }
        }
    }
}
