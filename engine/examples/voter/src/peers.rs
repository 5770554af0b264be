//! The connections to the other voters.
//!
//! A call owns its connection, and gives it back only after a complete response. So a call can be dropped at any time.

use crate::config::Config;
use crate::frame::{self, Connection};
use anyhow::{Result, ensure};
use kafka_protocol::messages::{RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request, StrBytes};
use kraftlog::node::Timers;
use kraftlog::quorum::Peer;
use std::cell::RefCell;
use std::collections::HashMap;
use std::io::ErrorKind;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// Kafka's largest batch has 8 MiB.
const RESPONSE_BYTES_MAX: u32 = 9 << 20;

pub(crate) struct Peers {
    pub(crate) timers: Timers,
    /// A response names the leader by its address for this listener.
    pub(crate) listener_name: String,
    client_id: StrBytes,
    idle: RefCell<HashMap<Peer, Connection>>,
}

impl Peers {
    pub(crate) fn new(config: &Config) -> Peers {
        let client_id = format!("raft-client-{}", config.node.node_id()).into();
        Peers {
            timers: config.timers,
            listener_name: config.listener_name.clone(),
            client_id,
            idle: RefCell::default(),
        }
    }

    /// The loop of the member limits the time.
    pub(crate) async fn call<R: Request>(&self, to: &Peer, request: R, version: i16) -> Result<R::Response> {
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_correlation_id(fastrand::i32(0..))
            .with_client_id(Some(self.client_id.clone()));

        let mut connection = self.connect(to).await?;
        connection.write_all(&frame::encode(&header, &request, version)?).await?;

        let mut bytes = frame::read(&mut connection, RESPONSE_BYTES_MAX).await?;
        let answered = ResponseHeader::decode(&mut bytes, R::Response::header_version(version))?;
        ensure!(answered.correlation_id == header.correlation_id, "the response is for another request");

        self.idle.borrow_mut().insert(to.clone(), connection);
        R::Response::decode(&mut bytes, version)
    }

    async fn connect(&self, to: &Peer) -> Result<Connection> {
        if let Some(connection) = self.idle.borrow_mut().remove(to).filter(is_open) {
            return Ok(connection);
        }
        frame::connection(TcpStream::connect(&to.address).await?)
    }
}

/// The peer may have restarted since the last call.
fn is_open(connection: &Connection) -> bool {
    connection.get_ref().try_read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}
