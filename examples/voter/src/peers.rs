//! The connections to the other voters.
//!
//! A call owns its connection, and gives it back only after a complete response. So a call can be dropped at any time.

use crate::config::Config;
use crate::frame::{self, Connection};
use anyhow::{Context, Result, ensure};
use kafka_protocol::messages::{RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request, StrBytes};
use kraftlog::NodeId;
use kraftlog::node::StaticVoter;
use std::cell::RefCell;
use std::collections::HashMap;
use std::io::ErrorKind;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

/// Kafka's largest batch has 8 MiB.
const RESPONSE_BYTES_MAX: u32 = 9 << 20;

pub(crate) struct Peers {
    voters: Vec<StaticVoter>,
    client_id: StrBytes,
    timeout: Duration,
    idle: RefCell<HashMap<NodeId, Connection>>,
}

impl Peers {
    pub(crate) fn new(config: &Config) -> Peers {
        Peers {
            voters: config.node.static_voters().to_vec(),
            client_id: format!("raft-client-{}", config.node.node_id()).into(),
            timeout: config.request_timeout,
            idle: RefCell::default(),
        }
    }

    pub(crate) fn find(&self, id: Option<NodeId>) -> Option<&StaticVoter> {
        self.voters.iter().find(|voter| Some(voter.id) == id)
    }

    pub(crate) async fn call<R: Request>(&self, to: NodeId, request: R, version: i16) -> Result<R::Response> {
        let exchanged = tokio::time::timeout(self.timeout, self.exchange(to, request, version)).await;
        exchanged?.with_context(|| format!("no answer from node {to}"))
    }

    async fn exchange<R: Request>(&self, to: NodeId, request: R, version: i16) -> Result<R::Response> {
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

        self.idle.borrow_mut().insert(to, connection);
        R::Response::decode(&mut bytes, version)
    }

    async fn connect(&self, to: NodeId) -> Result<Connection> {
        if let Some(connection) = self.idle.borrow_mut().remove(&to).filter(is_open) {
            return Ok(connection);
        }

        let peer = self.find(Some(to)).context("it is not in controller.quorum.voters")?;
        frame::connection(TcpStream::connect(peer.address()).await?)
    }
}

/// The peer may have restarted since the last call.
fn is_open(connection: &Connection) -> bool {
    connection.get_ref().try_read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}
