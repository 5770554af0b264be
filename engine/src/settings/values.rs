//! The keys of one file with their lines and values. Each value is resolved at most once, so all its readers agree.

use super::error::ConfigError;
use super::file::{FileFault, read_file};
use super::provider_files::ProviderFiles;
use super::providers::{self, Resolved};
use super::remark::{self, Location, Mistake, Remark};
use kraftlog_codecs::encoding::ForeignEncoding;
use kraftlog_codecs::properties::{self, Properties};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

/// The content of a typed properties file. See the [module](super).
#[derive(Clone, Default)]
pub struct Settings {
    path: Option<PathBuf>,
    encoding: Option<ForeignEncoding>,
    written: Properties,
    /// Has the same keys as `written`.
    entries: BTreeMap<String, Entry>,
    files: LockedFiles,
}

/// A clone resolves its remaining values by itself, so it has its own sum of bytes.
#[derive(Default)]
struct LockedFiles(Mutex<ProviderFiles>);

#[derive(Clone, Default)]
struct Entry {
    line: Option<usize>,
    /// The last line before `line` that gives the key another value.
    overridden_line: Option<usize>,
    resolved: OnceLock<Result<Resolved, ConfigError>>,
}

impl Settings {
    /// Reads a file or a pipe.
    ///
    /// # Errors
    /// It cannot be read, is larger than 16 MiB, or has an invalid `\u` escape.
    pub fn read(path: impl AsRef<Path>) -> Result<Settings, ConfigError> {
        let path = path.as_ref();
        Settings::parse(path, &read_file(path)?)
    }

    /// As [`read`](Settings::read), for the content of the file.
    #[doc(hidden)]
    pub fn parse(path: &Path, bytes: &[u8]) -> Result<Settings, ConfigError> {
        let mut settings =
            Settings { path: Some(path.into()), encoding: ForeignEncoding::of(bytes), ..Settings::default() };
        for found in properties::entries(bytes) {
            let found = found.map_err(|error| FileFault::Syntax(error).at(path))?;
            let entry = settings.entries.entry(found.key.clone()).or_default();
            if settings.written.get(&found.key) != Some(&found.value) {
                entry.overridden_line = entry.line;
            }
            entry.line = Some(found.line);
            settings.written.set(found.key, found.value);
        }
        Ok(settings)
    }

    /// Takes settings that have no file and no lines.
    pub fn from_properties(properties: &Properties) -> Settings {
        let entries = properties.iter().map(|(key, _)| (key.to_owned(), Entry::default())).collect();
        Settings { written: properties.clone(), entries, ..Settings::default() }
    }

    /// Returns the same settings, whose placeholders will be resolved again, for example after a secret was renewed.
    #[must_use]
    #[doc(hidden)]
    pub fn unresolved(&self) -> Settings {
        let mut settings = self.clone();
        settings.entries.values_mut().for_each(|entry| entry.resolved = OnceLock::new());
        settings.files = LockedFiles::default();
        settings
    }

    /// Returns the value of `key` with its placeholders replaced, not trimmed. It may be a secret: in messages, show the
    /// [`written`](Settings::written) value.
    ///
    /// # Errors
    /// The value depends on a provider that fails, or that does not come with Kafka.
    pub fn get(&self, key: &str) -> Result<Option<&str>, ConfigError> {
        Ok(self.resolved(key)?.map(|resolved| resolved.value.as_str()))
    }

    /// Returns the values of several keys, like [`get`](Settings::get).
    ///
    /// # Errors
    /// The error of the first key that has one.
    #[doc(hidden)]
    pub fn resolve<'k>(&self, keys: impl IntoIterator<Item = &'k str>) -> Result<Properties, ConfigError> {
        keys.into_iter()
            .filter_map(|key| self.get(key).map(|value| Some((key, value?))).transpose())
            .collect()
    }

    /// Returns all keys and values as they are written, with their placeholders.
    pub fn written(&self) -> &Properties {
        &self.written
    }

    /// Returns true if a provider has given a part of the value of `key`. A message must not show such a value, even an invalid one:
    /// a wrong placeholder can lead to a password.
    #[doc(hidden)]
    pub fn is_from_provider(&self, key: &str) -> bool {
        self.get(key).is_ok_and(|resolved| resolved != self.written.get(key))
    }

    /// Returns the file and the last line that sets `key`.
    pub fn location(&self, key: &str) -> Location {
        Location { path: self.path.clone(), line: self.entries.get(key).and_then(|entry| entry.line) }
    }

    /// Returns the probable mistakes in the value of `key`, or those that hide the key.
    pub fn remarks(&self, key: &str) -> Vec<Remark> {
        let remark = |at: &str, mistake| Remark { location: self.location(at), key: key.to_owned(), mistake };
        let Some(written) = self.written.get(key) else {
            return self.hidden_by(key).map(|(other, mistake)| remark(other, mistake)).into_iter().collect();
        };
        let mut mistakes = Vec::from_iter(self.doubled(key).map(|remark| remark.mistake));
        if let Ok(Some(resolved)) = self.resolved(key) {
            mistakes.extend(resolved.unresolved.iter().cloned().map(Mistake::Unresolved));
            mistakes.extend(remark::in_value(written, &resolved.value));
        }
        mistakes.dedup();
        mistakes.into_iter().map(|mistake| remark(key, mistake)).collect()
    }

    /// Returns a remark for each placeholder without a result, in the values that were asked for so far.
    #[doc(hidden)]
    pub fn placeholders_left(&self) -> Vec<Remark> {
        let asked = self.entries.iter().filter(|(_, entry)| entry.resolved.get().is_some());
        let remarks = asked.flat_map(|(key, _)| self.remarks(key));
        remarks.filter(|remark| matches!(remark.mistake, Mistake::Unresolved(_))).collect()
    }

    /// Returns the remark that `key` has two values. No provider is asked.
    #[doc(hidden)]
    pub fn doubled(&self, key: &str) -> Option<Remark> {
        let mistake = Mistake::Doubled { earlier_line: self.entries.get(key)?.overridden_line? };
        Some(Remark { location: self.location(key), key: key.to_owned(), mistake })
    }

    /// Creates every provider and resolves every value, as Kafka does when it starts, and returns the errors.
    #[doc(hidden)]
    pub fn provider_errors(&self) -> Vec<ConfigError> {
        let of_values = self.entries.keys().filter_map(|key| self.get(key).err());
        let of_values = of_values.filter(|error| error.provider_key().is_none());
        providers::declaration_errors(&self.written).chain(of_values).collect()
    }

    fn resolved(&self, key: &str) -> Result<Option<&Resolved>, ConfigError> {
        let Some(entry) = self.entries.get(key) else { return Ok(None) };
        entry
            .resolved
            .get_or_init(|| providers::resolve(&self.written, key, &mut self.files.lock()))
            .as_ref()
            .map(Some)
            .map_err(Clone::clone)
    }

    /// Finds the entry that was meant to set a missing key.
    fn hidden_by(&self, key: &str) -> Option<(&str, Mistake)> {
        // A key can be the end of another one, as `listeners` is.
        let assigns = |value: &str| {
            value.match_indices(key).any(|(at, _)| {
                !value[..at].ends_with('.') && value[at + key.len()..].trim_start().starts_with('=')
            })
        };
        self.written.iter().find_map(|(other, value)| {
            // After a byte-order mark, a comment is a key.
            if other.contains('#') {
                return None;
            }
            if !remark::look_alike(key, other) {
                return assigns(value).then_some((other, Mistake::InOtherValue));
            }
            let is_first = self.location(other).line == Some(1);
            let encoding = self.encoding.filter(|&encoding| is_first || encoding == ForeignEncoding::Wide);
            Some((other, encoding.map_or(Mistake::Misspelled, Mistake::Encoding)))
        })
    }
}

impl LockedFiles {
    fn lock(&self) -> MutexGuard<'_, ProviderFiles> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Clone for LockedFiles {
    fn clone(&self) -> LockedFiles {
        LockedFiles(Mutex::new(self.lock().clone()))
    }
}

impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings").field("path", &self.path).finish_non_exhaustive()
    }
}
