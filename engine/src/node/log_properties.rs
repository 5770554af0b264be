//! The options of the log from Kafka's `server.properties`.

use crate::settings::{ConfigError, Settings};
use crate::values::config::LogConfig;
use kraftlog_codecs::properties::{Properties, trim};
use std::str::FromStr;

/// Keys of Kafka that begin like those of the log and have no effect on it. The last one is a limit for the tests of Kafka 4.0.
const NOT_OF_THE_LOG: [&str; 3] =
    ["metadata.log.dir", "metadata.max.idle.interval.ms", "metadata.log.segment.min.bytes"];

pub(crate) const NOT_AN_INT: &str = "Not a number of type INT";
const NOT_A_LONG: &str = "Not a number of type LONG";

macro_rules! at_least {
    ($value:literal) => {
        Lowest { value: $value, refusal: concat!("Value must be at least ", $value) }
    };
}

impl LogConfig {
    /// The keys that [`from_properties`](LogConfig::from_properties) reads. Those that begin with `internal.` are Kafka's
    /// own, for tests.
    pub const KEYS: &[&str] = &[
        "metadata.log.segment.bytes",
        "internal.metadata.log.segment.bytes",
        "metadata.log.segment.ms",
        "metadata.log.max.record.bytes.between.snapshots",
        "metadata.log.max.snapshot.interval.ms",
        "metadata.max.retention.bytes",
        "metadata.max.retention.ms",
        "internal.metadata.max.batch.size.in.bytes",
    ];

    /// Reads the options that Kafka has too, with its default values and limits. All others have their default values.
    /// [`NodeConfig`](crate::node::NodeConfig) also knows role, node id, and voters.
    ///
    /// Also returns the keys that begin with `metadata.` and that no Kafka has: they are probably misspelled.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`] for a value that Kafka refuses, [`ConfigError::Provider`] if its
    /// [config provider](crate::settings) fails.
    pub fn from_properties(properties: &Properties) -> Result<(LogConfig, Vec<String>), ConfigError> {
        let settings = Settings::from_properties(properties);
        let resolved = settings.resolve(LogConfig::KEYS.iter().copied())?;
        let config = LogConfig::from_resolved(&resolved).map_err(|error| error.without_secrets(&settings))?;
        let keys = properties.iter().map(|(key, _)| key).filter(|key| key.starts_with("metadata."));
        let unknown = keys.filter(|key| !LogConfig::KEYS.contains(key) && !NOT_OF_THE_LOG.contains(key));
        Ok((config, unknown.map(str::to_owned).collect()))
    }

    pub(crate) fn from_resolved(properties: &Properties) -> Result<LogConfig, ConfigError> {
        let default = LogConfig::default();
        let segment_bytes = long(properties, "metadata.log.segment.bytes", Limit::Int(at_least!(8388608)))?;
        let segment_bytes_in_tests =
            long(properties, "internal.metadata.log.segment.bytes", Limit::Int(at_least!(1)))?;
        let batch_bytes =
            long(properties, "internal.metadata.max.batch.size.in.bytes", Limit::Int(at_least!(1)))?;
        let snapshot_bytes =
            long(properties, "metadata.log.max.record.bytes.between.snapshots", Limit::Long(at_least!(1)))?;
        let snapshot_ms =
            long(properties, "metadata.log.max.snapshot.interval.ms", Limit::Long(at_least!(0)))?;
        Ok(LogConfig {
            segment_bytes_max: segment_bytes_in_tests
                .or(segment_bytes)
                .map_or(default.segment_bytes_max, i64::unsigned_abs),
            segment_ms: long(properties, "metadata.log.segment.ms", Limit::None)?
                .unwrap_or(default.segment_ms),
            snapshot_every_bytes: snapshot_bytes.map_or(default.snapshot_every_bytes, i64::unsigned_abs),
            snapshot_every_ms: snapshot_ms.map_or(default.snapshot_every_ms, i64::unsigned_abs),
            retention_bytes: retention(properties, "metadata.max.retention.bytes", default.retention_bytes)?,
            retention_ms: retention(properties, "metadata.max.retention.ms", default.retention_ms)?,
            batch_bytes_max: batch_bytes
                .and_then(|bytes| usize::try_from(bytes).ok())
                .unwrap_or(default.batch_bytes_max),
            ..default
        })
    }
}

/// Which values Kafka accepts.
#[derive(Clone, Copy)]
enum Limit {
    None,
    Long(Lowest),
    Int(Lowest),
}

/// The lowest value that Kafka accepts, and its text for a lower one.
#[derive(Clone, Copy)]
struct Lowest {
    value: i64,
    refusal: &'static str,
}

fn long(properties: &Properties, key: &'static str, limit: Limit) -> Result<Option<i64>, ConfigError> {
    let Some(text) = properties.get(key) else { return Ok(None) };
    let (value, lowest) = match limit {
        Limit::None => return number(key, text, NOT_A_LONG).map(Some),
        Limit::Long(lowest) => (number(key, text, NOT_A_LONG)?, lowest),
        Limit::Int(lowest) => (i64::from(number::<i32>(key, text, NOT_AN_INT)?), lowest),
    };
    if value < lowest.value {
        return Err(ConfigError::Invalid { key, value: value.to_string(), reason: lowest.refusal });
    }
    Ok(Some(value))
}

/// A negative value means: no limit.
fn retention(
    properties: &Properties,
    key: &'static str,
    default: Option<u64>,
) -> Result<Option<u64>, ConfigError> {
    Ok(long(properties, key, Limit::None)?.map_or(default, |value| u64::try_from(value).ok()))
}

/// Reads a number. `not_a_number` is Kafka's text for any other value.
pub(crate) fn number<T: FromStr>(
    key: &'static str,
    text: &str,
    not_a_number: &'static str,
) -> Result<T, ConfigError> {
    let invalid = |_| ConfigError::Invalid { key, value: text.to_owned(), reason: not_a_number };
    trim(text).parse().map_err(invalid)
}
