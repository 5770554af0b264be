//! Tries the backups of a line until one can be read. This is the rule for manifests, keys, and damage in the table of `mod.rs`.

use super::event::{OnRead, ReadEvent, progress_to};
use super::options::ReadOptions;
use crate::error::{BackupError, Obstacle};
use crate::line::Line;
use crate::manifest::Manifest;
use crate::name::{BackupName, MANIFEST_SUFFIX};
use crate::source::Source;
use crate::store::Store;

/// What the attempts so far have shown.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    /// The backup of the last attempt, if it cannot be read. It is not reported yet, because it is the error if no other backup works.
    pub(super) failure: Option<(BackupName, BackupError)>,
    pub(super) lacks_key: bool,
}

/// A backup in its store.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) store: &'a Store,
    pub(super) line: &'a Line,
    pub(super) backup: &'a BackupName,
}

impl Attempts {
    /// Returns `None` if the caller may try another backup. `manifest` is the result of reading that of the candidate.
    pub(super) fn unpack(
        &mut self,
        candidate: Candidate<'_>,
        manifest: Result<Manifest, BackupError>,
        options: &ReadOptions,
        on: OnRead<'_>,
    ) -> Result<Option<Source>, BackupError> {
        let manifest = match manifest {
            Err(error) if error.obstacle() == Some(Obstacle::Damage) => {
                on(ReadEvent::PassedOver(&error));
                None
            }
            read => Some(read?),
        };

        // Without a key, no further encrypted backup is downloaded.
        if self.lacks_key && candidate.backup.is_encrypted {
            return Ok(None);
        }
        if let Some((_, earlier)) = self.failure.take() {
            on(ReadEvent::PassedOver(&earlier));
        }

        let error = match candidate.unpack_despite_manifest(manifest.as_ref(), options, on) {
            Ok(source) => return Ok(Some(source)),
            Err(error) => error,
        };
        match error.obstacle() {
            None | Some(Obstacle::NewerFormat) => return Err(error),
            Some(Obstacle::NoKey) => self.lacks_key = true,
            Some(Obstacle::Damage | Obstacle::WrongKey) => {}
        }

        self.failure = Some((candidate.backup.clone(), error));
        Ok(None)
    }
}

impl Candidate<'_> {
    /// Its path or URL.
    pub(super) fn name(self) -> String {
        self.store.location().name_of(&self.line.key(self.backup))
    }

    pub(super) fn manifest(self) -> Result<Manifest, BackupError> {
        self.store.manifest(self.line, self.backup)
    }

    pub(super) fn unpack(
        self,
        manifest: Option<&Manifest>,
        options: &ReadOptions,
        on: OnRead<'_>,
    ) -> Result<Source, BackupError> {
        download(self.store, &self.line.key(self.backup), manifest, options, on)
    }

    /// If the archive fits the hash in its name, but not its manifest, then the manifest is damaged.
    fn unpack_despite_manifest(
        self,
        manifest: Option<&Manifest>,
        options: &ReadOptions,
        on: OnRead<'_>,
    ) -> Result<Source, BackupError> {
        let error = match self.unpack(manifest, options, on) {
            Err(error @ BackupError::Damaged { .. }) if manifest.is_some() => error,
            other => return other,
        };

        match self.unpack(None, options, on) {
            Err(BackupError::Damaged { .. }) => Err(error),
            Err(other) => Err(other),
            Ok(source) => {
                let name = format!("{}{MANIFEST_SUFFIX}", self.name());
                let why = "it has another size or hash than its archive".to_owned();
                on(ReadEvent::PassedOver(&BackupError::Damaged { name, why }));
                Ok(source)
            }
        }
    }
}

/// Downloads an archive, compares its hash, and unpacks it.
pub(super) fn download(
    store: &Store,
    key: &str,
    manifest: Option<&Manifest>,
    options: &ReadOptions,
    on: OnRead<'_>,
) -> Result<Source, BackupError> {
    Source::unpacked(&store.location().name_of(key), &options.scratch, |into| {
        store.unpack(key, manifest, &options.keys, into, &progress_to(on))
    })
}
