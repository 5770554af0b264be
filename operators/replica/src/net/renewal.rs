//! Keeps certificates, passwords, and tokens current: their files are read again before a login.
//!
//! If they cannot be read, for example in the middle of a renewal, the last good ones stay in use.
//!
//! The config providers are asked again, too. If one file or provider fails, the old values of all stay. A provider without a value is no
//! failure: its placeholder becomes the new value. A new password that the controller rejects does not bring the old one back.

use crate::security::{ConnectionConfig, Credentials, SettingError, Source};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, timeout};

/// The passwords of a key store take time, and a quorum without a leader is asked twice a second.
const READ_EVERY: Duration = Duration::from_secs(1);
/// A pipe or a network file system may never answer.
const WAIT_MAX: Duration = Duration::from_secs(2);

pub(super) struct Renewal {
    source: Option<Arc<Source>>,
    credentials: Credentials,
    read_at: Instant,
    reading: Option<JoinHandle<Result<Credentials, SettingError>>>,
    has_failed: bool,
    /// The first failure since the last good reading, until it is reported.
    pub(super) failure: Option<SettingError>,
}

impl Renewal {
    pub(super) fn new(config: &ConnectionConfig) -> Renewal {
        let (source, credentials) = (config.source.clone(), config.credentials.clone());
        Renewal {
            source,
            credentials,
            read_at: Instant::now(),
            reading: None,
            failure: None,
            has_failed: false,
        }
    }

    pub(super) async fn current(&mut self) -> Credentials {
        if let Some(source) = self.source.clone().filter(|_| self.read_at.elapsed() >= READ_EVERY) {
            let wait = if self.reading.is_some() { Duration::ZERO } else { WAIT_MAX };
            let reading = self.reading.get_or_insert_with(|| spawn_blocking(move || source.read_again()));
            if let Ok(read) = timeout(wait, reading).await {
                (self.reading, self.read_at) = (None, Instant::now());
                match read {
                    Ok(Ok(credentials)) => (self.credentials, self.has_failed) = (credentials, false),
                    Ok(Err(failure)) if !self.has_failed => {
                        (self.failure, self.has_failed) = (Some(failure), true)
                    }
                    _ => {}
                }
            }
        }
        self.credentials.clone()
    }
}
