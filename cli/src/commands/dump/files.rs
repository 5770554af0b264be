//! Finds the files of a dump, and gives each to the part that prints its kind.

use super::kind::Kind;
use super::options::Options;
use super::path::DumpPath;
use super::printer::Printer;
use super::store::{StoreDir, StoreFile};
use super::{batches, index, input, small};
use crate::base::exit::{Exit, Failure, io_failure};
use crate::base::output::say;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::DirLock;
use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

/// A dump in progress.
pub(super) struct Dump<'o> {
    printer: Printer<'o>,
    /// For each directory with a lock file: whether a node runs there.
    is_locked: BTreeMap<PathBuf, bool>,
    /// For each directory with dumped files: the store, if it has one.
    stores: BTreeMap<PathBuf, Option<StoreDir>>,
}

impl<'o> Dump<'o> {
    /// A dump to standard output.
    pub(super) fn new(options: &'o Options) -> Result<Dump<'o>, Failure> {
        Ok(Dump { printer: Printer::new(options)?, is_locked: BTreeMap::new(), stores: BTreeMap::new() })
    }

    /// Dumps a file, or all files of a log directory or of its metadata partition. Reports those that cannot be
    /// read.
    ///
    /// # Errors
    /// Standard output cannot be written.
    pub(super) fn path(&mut self, path: &DumpPath) -> Result<(), Failure> {
        self.printer.omits_purged = false;
        self.try_path(path).or_else(|failure| self.printer.skip(failure))
    }

    /// Writes the rest of the output and returns the exit status.
    pub(super) fn finish(self) -> Result<Exit, Failure> {
        self.printer.finish()
    }

    fn try_path(&mut self, path: &DumpPath) -> Result<(), Failure> {
        if path.local == Path::new("-") {
            return self.pipe(path, io::stdin());
        }
        let about = std::fs::metadata(&path.local).map_err(|error| io_failure(&path.name, "open", &error))?;
        if about.is_dir() {
            self.directory(path)
        } else if about.file_type().is_fifo() {
            self.pipe(path, input::open(path)?)
        } else if about.is_file() {
            let dir = kraftlog_io::disk::parent(&path.local);
            let is_active = self.warn_if_running(&dir) && is_last_segment(&dir, &path.local);
            self.file(path, about.len(), is_active)
        } else {
            let text = format!("{} is not a regular file; copy its content to a file first", path.display());
            Err(Failure::new(Exit::IO, "IoError", text))
        }
    }

    fn pipe(&mut self, path: &DumpPath, pipe: impl io::Read) -> Result<(), Failure> {
        batches::dump(&mut self.printer, path, Kind::Stream, input::store(path, pipe)?, false, None)
    }

    fn directory(&mut self, path: &DumpPath) -> Result<(), Failure> {
        let mut files = self.list(path)?;
        let partition = path.join(METADATA_PARTITION_DIR);
        if partition.local.is_dir() {
            files.extend(self.list(&partition)?);
        }
        if files.is_empty() && Kind::of(&path.local) == Kind::Internal {
            self.printer.ignore(path);
        } else if files.is_empty() {
            self.printer
                .finding(format_args!("{}: the directory has no segment and no snapshot", path.display()));
        }

        self.printer.omits_purged = true;
        for file in &files {
            if self.store_file(file).is_none_or(|store| store.live_from < i64::MAX) {
                self.try_path(file).or_else(|failure| self.printer.skip(failure))?;
            }
        }
        Ok(())
    }

    /// `None` unless the file belongs to a WAL or a Raft store.
    fn store_file(&mut self, path: &DumpPath) -> Option<StoreFile> {
        let dir = kraftlog_io::disk::parent(&path.local);
        let store = self.stores.entry(dir).or_insert_with_key(|dir| {
            let store = StoreDir::read(&dir.canonicalize().ok()?)?;
            if !store.knows_start() {
                say("warning: damage hides the log start, so purged records are not marked; `kraftlog verify` shows the damage");
            }
            Some(store)
        });
        Some(store.as_ref()?.file(&path.local))
    }

    fn file(&mut self, path: &DumpPath, size: u64, is_active: bool) -> Result<(), Failure> {
        let kind = Kind::of(&path.local);
        let store = if kind.has_records() { self.store_file(path) } else { None };
        let printer = &mut self.printer;
        if kind == Kind::Internal || (printer.options.like_kafka && kind.is_ignored_by_kafka(&path.local)) {
            printer.begin_file(path, size, Kind::Foreign)?;
            printer.ignore(path);
            return printer.end_entries(0);
        }

        if kind.has_records() || kind == Kind::Foreign {
            return batches::dump(printer, path, kind, input::open(path)?, is_active, store);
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
    fn list(&self, dir: &DumpPath) -> Result<Vec<DumpPath>, Failure> {
        let fail = |error: io::Error| io_failure(&dir.name, "list", &error);
        let mut files = Vec::new();
        for entry in std::fs::read_dir(&dir.local).map_err(fail)? {
            let path = dir.join(entry.map_err(fail)?.file_name());
            let kind = Kind::of(&path.local);
            if (kind.has_records() || (self.printer.options.index && kind.is_index())) && path.local.is_file()
            {
                files.push(path);
            }
        }

        files.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(files)
    }

    /// True if a node uses the directory. Warns once about that, because the files may change during the dump.
    fn warn_if_running(&mut self, dir: &Path) -> bool {
        let dirs = [dir.to_path_buf(), dir.join("..")].into_iter().flat_map(|dir| dir.canonicalize());
        dirs.filter(|dir| dir.join(".lock").exists()).any(|dir| {
            *self.is_locked.entry(dir).or_insert_with_key(|dir| {
                let Ok(Some(holder)) = DirLock::probe(dir) else { return false };
                let who = holder.pid.map_or_else(String::new, |pid| format!(" (process {pid})"));
                say(format_args!(
                    "warning: {} is in use by a running node{who}; files may change during the dump, and the last batch may be incomplete",
                    dir.display()
                ));
                true
            })
        })
    }
}

fn is_last_segment(dir: &Path, path: &Path) -> bool {
    let Kind::Log(Some(base)) = Kind::of(path) else { return false };
    let is_later =
        |entry: std::fs::DirEntry| matches!(Kind::of(&entry.path()), Kind::Log(Some(other)) if other > base);
    std::fs::read_dir(dir).is_ok_and(|entries| !entries.flatten().any(is_later))
}
