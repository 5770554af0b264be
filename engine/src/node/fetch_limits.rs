//! The limits of a fetch, from Kafka's settings. A value that Kafka refuses counts as not set.

use super::log_properties::{NOT_AN_INT, number};
use crate::settings::{ConfigError, Settings};

pub(super) const RECORDS: &str = "controller.quorum.fetch.max.bytes";
pub(super) const SNAPSHOT: &str = "controller.quorum.fetch.snapshot.max.bytes";
pub(super) const KEYS: [&str; 2] = [RECORDS, SNAPSHOT];

/// The most bytes that one request asks for. `None` if the key is not set.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FetchLimits {
    /// `controller.quorum.fetch.max.bytes`.
    records: Option<usize>,
    /// `controller.quorum.fetch.snapshot.max.bytes`.
    snapshot: Option<usize>,
}

impl FetchLimits {
    pub(super) fn from_settings(settings: &Settings) -> FetchLimits {
        let limit = |key| read(settings, key).unwrap_or_default();
        FetchLimits { records: limit(RECORDS), snapshot: limit(SNAPSHOT) }
    }

    pub(crate) fn of(self, is_snapshot: bool) -> Option<usize> {
        if is_snapshot { self.snapshot } else { self.records }
    }
}

/// Why some of the limits count as not set.
pub(super) fn ignored(settings: &Settings) -> impl Iterator<Item = ConfigError> {
    KEYS.into_iter().filter_map(|key| read(settings, key).err()).map(|error| error.without_secrets(settings))
}

fn read(settings: &Settings, key: &'static str) -> Result<Option<usize>, ConfigError> {
    let Some(text) = settings.get(key)? else { return Ok(None) };

    let bytes: i32 = number(key, text, NOT_AN_INT)?;
    if bytes < 1 {
        let reason = "Value must be at least 1";
        return Err(ConfigError::Invalid { key, value: bytes.to_string(), reason });
    }
    Ok(usize::try_from(bytes).ok())
}
