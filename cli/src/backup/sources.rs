//! Makes a directory of what the user names: a directory stays one, and an archive or a backup of a store is unpacked.

use super::failure::failure;
use super::pick::pick;
use super::series::each_backup;
use super::unpacked::{temporary_dir, unpack_as};
use crate::exit::{Exit, Failure};
use crate::output::bytes_bar;
use crate::restore::shell::{absolute, quote_absolute};
use crate::state::point::Point;
use crate::temporary_dir::TemporaryDir;
use crate::verify::progress::with_bar;
use clap::Args;
use kraftlog::Offset;
use kraftlog_backup::{
    ArchiveFault, BackupError, BackupName, Identities, Location, Store, StoreOptions, has_archive_ending,
    is_archive, unpack,
};
use kraftlog_codecs::names::Name;
use kraftlog_io::{IoError, Op};
use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Read};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

pub(crate) const HEADING: &str = "Backups and stores";

#[derive(Args, Clone, Copy)]
pub(crate) struct StoreArgs {
    /// Without keys in the AWS_ variables, get credentials from the metadata service of this machine or container.
    #[arg(long, help_heading = HEADING)]
    aws_metadata_service: bool,
}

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
    pub(crate) at: Option<Point>,
    #[command(flatten)]
    pub(crate) read: ReadArgs,
}

/// Has the unpacked directories until it is dropped.
pub(crate) struct Sources {
    args: ReadArgs,
    /// The command changes something by what it reads, and prints a command that reads it again.
    needs_explicit_line: bool,
    /// A key can come from a pipe, so it is read once.
    keys: Option<Identities>,
    temporary: Option<TemporaryDir>,
    /// By the name of the archive.
    unpacked: HashMap<String, PathBuf>,
    /// By the name of the store and the point. A writer may add a backup between two arguments.
    picked: HashMap<(String, Option<String>), PathBuf>,
}

impl StoreArgs {
    pub(crate) fn open(self, location: Location) -> Result<Store, Failure> {
        if cfg!(target_feature = "crt-static") {
            kraftlog_replica::use_only_hosts_file_and_dns();
        }
        let mut options = StoreOptions::default();
        options.asks_metadata_service = self.aws_metadata_service;
        let location =
            if let Location::Local(path) = location { Location::Local(absolute(&path)) } else { location };
        Store::open(location, &options).map_err(failure)
    }
}

impl ReadArgs {
    /// These options, for a command that is printed.
    pub(crate) fn words(&self) -> Vec<String> {
        let keys = self.identity.iter().map(|path| format!("--identity {}", quote_absolute(path)));
        keys.chain(self.store.aws_metadata_service.then(|| "--aws-metadata-service".to_owned())).collect()
    }

    pub(super) fn keys(&self) -> Result<Identities, Failure> {
        let mut keys = Identities::default();
        for path in &self.identity {
            if path.to_string_lossy().contains("AGE-SECRET-KEY-") {
                return Err(Failure::new(
                    Exit::USAGE,
                    "UsageError",
                    "--identity takes a file, not the key itself",
                ));
            }
            keys.add_file(path).map_err(failure)?;
        }
        Ok(keys)
    }
}

impl PickArgs {
    /// A printed command names the backup that was picked, so it needs no point.
    pub(crate) fn words(&self) -> Vec<String> {
        self.read.words()
    }

    pub(crate) fn to_show(&self, paths: &[PathBuf]) -> Result<(Sources, Vec<PathBuf>), Failure> {
        self.dirs(Sources::to_show(&self.read), paths)
    }

    pub(crate) fn with_explicit_line(&self, paths: &[PathBuf]) -> Result<(Sources, Vec<PathBuf>), Failure> {
        self.dirs(Sources::with_explicit_line(&self.read), paths)
    }

    fn dirs(&self, mut sources: Sources, paths: &[PathBuf]) -> Result<(Sources, Vec<PathBuf>), Failure> {
        if self.at.is_some() && !paths.iter().any(|path| store_at(path).is_some()) {
            let sentence = "here --at picks a backup of a store, and no store is named; `kraftlog shell --at` shows an earlier state";
            return Err(Failure::new(Exit::USAGE, "UsageError", sentence));
        }
        let dirs = paths.iter().map(|path| sources.dir(path, self.at)).collect::<Result<_, _>>()?;
        Ok((sources, dirs))
    }
}

impl Sources {
    /// Of several lines, it takes the latest one that has the point, with a warning. `-` is an archive on standard input.
    pub(crate) fn to_show(args: &ReadArgs) -> Sources {
        let (keys, temporary, unpacked, picked) = Default::default();
        Sources { args: args.clone(), needs_explicit_line: false, keys, temporary, unpacked, picked }
    }

    /// It refuses a store with several lines.
    pub(crate) fn with_explicit_line(args: &ReadArgs) -> Sources {
        Sources { needs_explicit_line: true, ..Sources::to_show(args) }
    }

    /// The directory for a path or a URL. Every other file is returned as it is.
    pub(crate) fn dir(&mut self, path: &Path, at: Option<Point>) -> Result<PathBuf, Failure> {
        let location = Location::parse(path).map_err(failure)?;
        let is_stdin = path == Path::new("-") && !self.needs_explicit_line && !path.exists();
        if !is_stdin && !is_backup(path) {
            return Ok(path.to_path_buf());
        }
        self.prepare()?;
        if is_stdin {
            return self
                .unpack("standard input", |keys, into| unpack(io::stdin(), "standard input", keys, into))
                .map_err(failure);
        }
        let is_ours = |(place, name): &(Location, String)| {
            !matches!(place, Location::Local(_)) || BackupName::parse(name).is_some()
        };
        let unpacked = match (location.is_store(), location.split_file().filter(is_ours)) {
            (true, _) => return self.of_store(&self.args.store.open(location)?, at),
            (false, Some((place, name))) => self.download(&self.args.store.open(place)?, &name, None),
            (false, None) => self.of_file(path),
        };
        match unpacked {
            // Another compressed file, such as a segment, is left to the command.
            Err(BackupError::Archive { source: ArchiveFault::OtherFormat, .. })
                if !has_name_of_archive(path) =>
            {
                Ok(path.to_path_buf())
            }
            unpacked => unpacked.map_err(failure),
        }
    }

    /// Visits the directory of [`dir`](Sources::dir), or each backup of a store from `since` on, with the offset at which the next one begins.
    pub(crate) fn each_dir(
        &mut self,
        path: &Path,
        since: Option<Point>,
        mut visit: impl FnMut(&Path, Option<Offset>) -> Result<ControlFlow<()>, Failure>,
    ) -> Result<(), Failure> {
        match store_at(path) {
            Some(location) => each_backup(&self.args.store.open(location)?, &self.args.keys()?, since, visit),
            None => visit(&self.dir(path, None)?, None).map(drop),
        }
    }

    fn prepare(&mut self) -> Result<(), Failure> {
        if self.keys.is_none() {
            (self.keys, self.temporary) = (Some(self.args.keys()?), Some(temporary_dir()?));
        }
        Ok(())
    }

    fn of_store(&mut self, store: &Store, at: Option<Point>) -> Result<PathBuf, Failure> {
        let asked = (store.location().to_string(), at.map(Point::argument));
        if !self.picked.contains_key(&asked) {
            let dir = pick(store, at, self.needs_explicit_line, |key, manifest| {
                self.download(store, key, manifest)
            })?;
            self.picked.insert(asked.clone(), dir);
        }
        Ok(self.picked[&asked].clone())
    }

    fn download(
        &mut self,
        store: &Store,
        key: &str,
        manifest: Option<&kraftlog_backup::Manifest>,
    ) -> Result<PathBuf, BackupError> {
        self.unpack(&store.location().name_of(key), |keys, into| {
            with_bar(|bar| store.unpack(key, manifest, keys, into, bar))
        })
    }

    fn of_file(&mut self, path: &Path) -> Result<PathBuf, BackupError> {
        let name = absolute(path).display().to_string();
        let file = File::open(path).map_err(|error| IoError::new(Op::Open, path, error))?;
        let bar = bytes_bar(file.metadata().map_or(0, |about| about.len()));
        let unpacked = self.unpack(&name, |keys, into| unpack(bar.wrap_read(file), &name, keys, into));
        bar.finish_and_clear();
        unpacked
    }

    fn unpack(
        &mut self,
        name: &str,
        unpack: impl FnOnce(&Identities, &Path) -> Result<PathBuf, BackupError>,
    ) -> Result<PathBuf, BackupError> {
        let (Some(keys), Some(temporary)) = (&self.keys, &self.temporary) else {
            unreachable!("`dir` prepares both")
        };
        if !self.unpacked.contains_key(name) {
            let dir = temporary.path().join(format!("{:06}", self.unpacked.len()));
            unpack_as(&dir, name, |into| unpack(keys, into))?;
            self.unpacked.insert(name.to_owned(), dir);
        }
        Ok(self.unpacked[name].clone())
    }
}

pub(crate) fn store_at(path: &Path) -> Option<Location> {
    Location::parse(path).ok().filter(Location::is_store)
}

/// True for a store, an object in S3, and an archive.
pub(crate) fn is_backup(path: &Path) -> bool {
    if !path.is_file() {
        return Location::parse(path)
            .is_ok_and(|location| location.is_store() || !matches!(location, Location::Local(_)));
    }
    // A damaged file of a log can begin with any bytes.
    let is_of_log = Name::parse(&path.file_name().unwrap_or_default().to_string_lossy()) != Name::Foreign;
    let mut head = Vec::new();
    let _ = File::open(path).and_then(|file| file.take(512).read_to_end(&mut head));
    has_name_of_archive(path) || (!is_of_log && is_archive(&head))
}

fn has_name_of_archive(path: &Path) -> bool {
    has_archive_ending(&path.to_string_lossy())
}
