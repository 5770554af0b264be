//! An open connection, and the versions of the requests on it.

use super::frames::{Stream, exchange};
use crate::error::ControllerFault;
use crate::wire::{self, ALTER_WAIT_MS, Api, FETCH_WAIT_MS, Header, Request, Response};
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::time::Instant;

/// Largest response with records. A batch of Kafka has at most 8 MiB.
const RECORDS_BYTES_MAX: usize = 32 << 20;
/// Largest other response.
const OTHER_BYTES_MAX: usize = 1 << 20;
/// Only brokers have the request with this key.
const PRODUCE: i16 = 0;

pub(super) struct Connection {
    stream: Box<dyn Stream>,
    /// The versions of the controller, by key.
    ranges: Vec<(i16, RangeInclusive<i16>)>,
    correlation_id: i32,
    /// The controller had not loaded its metadata yet when the connection was opened.
    pub(super) is_loading: bool,
    /// Set if the SASL session ends.
    pub(super) next_login: Option<Instant>,
}

impl Connection {
    /// Asks the controller for its versions.
    pub(super) async fn open(
        stream: Box<dyn Stream>,
        timeout: Duration,
    ) -> Result<Connection, ControllerFault> {
        let ranges = vec![(Api::Versions as i16, Api::Versions.versions())];
        let mut connection =
            Connection { stream, ranges, correlation_id: 0, is_loading: false, next_login: None };
        let request = Request::ApiVersions { software: "kraftlog", version: env!("CARGO_PKG_VERSION") };
        // An older controller refuses the first request, and says which version it has.
        for _ in 0..2 {
            let Response::ApiVersions { is_refused, ranges, is_loading } =
                connection.ask(&request, timeout).await?
            else {
                break;
            };
            if ranges.iter().any(|(key, _)| *key == PRODUCE) {
                return Err(ControllerFault::Broker);
            }
            (connection.ranges, connection.is_loading) = (ranges, is_loading);
            if !is_refused {
                return Ok(connection);
            }
        }
        Err(ControllerFault::Version(Api::Versions.name()))
    }

    pub(super) async fn ask(
        &mut self,
        request: &Request,
        timeout: Duration,
    ) -> Result<Response, ControllerFault> {
        let api = request.api();
        let is_common = |version: &i16| {
            self.ranges.iter().any(|(key, range)| *key == api as i16 && range.contains(version))
        };
        let version = api.versions().rfind(is_common).ok_or(ControllerFault::Version(api.name()))?;
        self.correlation_id = self.correlation_id.wrapping_add(1);
        let header = Header { version, correlation_id: self.correlation_id, client_id: "kraftlog-observer" };
        let request = wire::encode(header, request).map_err(ControllerFault::invalid)?;
        let (bytes_max, timeout) = match api {
            Api::Fetch => (RECORDS_BYTES_MAX, timeout + Duration::from_millis(FETCH_WAIT_MS.into())),
            Api::FetchSnapshot => (RECORDS_BYTES_MAX, timeout),
            // The answer for a new topic has all its configs.
            _ if Api::ALTERING.contains(&api) => {
                (RECORDS_BYTES_MAX, timeout + Duration::from_millis(ALTER_WAIT_MS.into()))
            }
            _ => (OTHER_BYTES_MAX, timeout),
        };
        let frame = exchange(&mut *self.stream, &request, bytes_max, timeout).await?;
        wire::decode(api, header.correlation_id, &frame).map_err(ControllerFault::invalid)
    }
}
