//! The timers of a quorum, from Kafka's settings.

use super::log_properties::{NOT_AN_INT, number};
use crate::settings::{ConfigError, Settings};
use std::time::Duration;

const FETCH_TIMEOUT: &str = "controller.quorum.fetch.timeout.ms";
const ELECTION_TIMEOUT: &str = "controller.quorum.election.timeout.ms";
const ELECTION_BACKOFF_MAX: &str = "controller.quorum.election.backoff.max.ms";
const REQUEST_TIMEOUT: &str = "controller.quorum.request.timeout.ms";
const RETRY_BACKOFF: &str = "controller.quorum.retry.backoff.ms";
pub(super) const KEYS: [&str; 5] =
    [FETCH_TIMEOUT, ELECTION_TIMEOUT, ELECTION_BACKOFF_MAX, REQUEST_TIMEOUT, RETRY_BACKOFF];

/// The timers of `Member::run`, with Kafka's defaults. Give each node the same ones.
///
/// With wrong times, a quorum is only slow, or finds no leader. One time matters for safety: a voter that may replace a
/// lost disk waits until older messages are gone. That wait is the request timeout, plus the smaller of 8 s and four timeouts: 10 s by default.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Timers {
    /// `controller.quorum.fetch.timeout.ms`, 2 s. A voter campaigns if its leader is silent for this long. A
    /// leader announces itself after half of it, and
    /// one and a half are the first *period*, after which a leader without progress is replaced.
    pub fetch_timeout: Duration,
    /// `controller.quorum.election.timeout.ms`, 1 s. Without a leader, a voter campaigns after a random time
    /// between once and twice this.
    pub election_timeout: Duration,
    /// `controller.quorum.election.backoff.max.ms`, 1 s. After a hand-over, the first successor campaigns at
    /// once, and the others within this time.
    pub election_backoff_max: Duration,
    /// `controller.quorum.request.timeout.ms`, 2 s. The wait for an answer, and for the last commit of a
    /// leader that stops. A slow fetch continues, and the node also sends smaller ones.
    pub request_timeout: Duration,
    /// `controller.quorum.retry.backoff.ms`, 20 ms. The pause after a failed request. It doubles with each
    /// failure in a row, up to 500 ms, or up to 8 s after large answers that could not be stored.
    pub retry_backoff: Duration,
}

impl Default for Timers {
    fn default() -> Timers {
        Timers {
            fetch_timeout: Duration::from_secs(2),
            election_timeout: Duration::from_secs(1),
            election_backoff_max: Duration::from_secs(1),
            request_timeout: Duration::from_secs(2),
            retry_backoff: Duration::from_millis(20),
        }
    }
}

impl Timers {
    pub(super) fn from_settings(settings: &Settings) -> Result<Timers, ConfigError> {
        let mut timers = Timers::default();
        for (key, time) in timers.by_key() {
            *time = read(settings, key)?.unwrap_or(*time);
        }
        Ok(timers)
    }

    pub(super) fn by_key(&mut self) -> [(&'static str, &mut Duration); 5] {
        [
            (FETCH_TIMEOUT, &mut self.fetch_timeout),
            (ELECTION_TIMEOUT, &mut self.election_timeout),
            (ELECTION_BACKOFF_MAX, &mut self.election_backoff_max),
            (REQUEST_TIMEOUT, &mut self.request_timeout),
            (RETRY_BACKOFF, &mut self.retry_backoff),
        ]
    }

    /// How long a leader holds a fetch without new records: Kafka's 500 ms, or less with shorter timeouts.
    pub fn fetch_wait(&self) -> Duration {
        Duration::from_millis(500).min(self.fetch_timeout / 4).min(self.request_timeout / 4)
    }

    /// The first period of a wait for progress. As in Kafka, a leader needs a fetch of a majority within this time.
    pub(crate) fn check_period(&self) -> Duration {
        self.fetch_timeout * 3 / 2
    }

    /// No message is expected to arrive later than this. A request can still arrive after its sender has given up.
    pub(crate) fn message_lifetime(&self) -> Duration {
        self.request_timeout + Duration::from_secs(8).min(self.request_timeout * 4)
    }
}

/// Each timer that `Member::run` refuses, with its key.
pub fn refused_timers(settings: &Settings) -> impl Iterator<Item = (&'static str, ConfigError)> {
    KEYS.into_iter().filter_map(|key| Some((key, read(settings, key).err()?)))
}

fn read(settings: &Settings, key: &'static str) -> Result<Option<Duration>, ConfigError> {
    let time = settings.get(key)?.map(|text| parse(key, text)).transpose();
    time.map_err(|error| error.without_secrets(settings))
}

fn parse(key: &'static str, text: &str) -> Result<Duration, ConfigError> {
    let (lowest, reason) = match key {
        ELECTION_BACKOFF_MAX | RETRY_BACKOFF => (0, "Value must be at least 0"),
        _ => (1, "Value must be at least 1"),
    };

    let ms: i32 = number(key, text, NOT_AN_INT)?;
    if ms < lowest {
        return Err(ConfigError::Invalid { key, value: ms.to_string(), reason });
    }
    Ok(Duration::from_millis(ms.unsigned_abs().into()))
}
