//! One request and one answer at a time, over TCP. It has no authentication, and a message has at most 8 MiB, also a snapshot.

use crate::state_machine::{Pairs, Set, StateMachine};
use crate::{Raft, Types, Vote};
use futures_util::{SinkExt, TryStreamExt};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::impls::EmptyNode;
use openraft::network::{RPCOption, RaftNetworkFactory, v2::RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, StreamAppendResult, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::{SnapshotMetaOf, SnapshotOf};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::io::{self, Error, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::bytes::Bytes;
use tokio_util::codec::{Framed, LengthDelimitedCodec};

/// How long [`Client::set`] and [`Client::pairs`] wait for their answer.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Serialize, Deserialize)]
enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Snapshot(Vote, SnapshotMetaOf<Types>, Pairs),
    Set(Set),
    Pairs,
}

type Connection = Framed<TcpStream, LengthDelimitedCodec>;

fn framed(stream: TcpStream) -> io::Result<Connection> {
    stream.set_nodelay(true)?;
    Ok(Framed::new(stream, LengthDelimitedCodec::new()))
}

fn encode(message: &impl Serialize) -> io::Result<Bytes> {
    postcard::to_stdvec(message).map(Bytes::from).map_err(Error::other)
}

/// Answers the other nodes and the clients.
pub async fn serve(listener: TcpListener, raft: Raft, state: StateMachine) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tokio::spawn(answer(stream, raft.clone(), state.clone()))),
            Err(error) => tracing::warn!(%error, "cannot accept a connection"),
        }
    }
}

/// An error closes the connection, which is how the other side learns of it.
async fn answer(stream: TcpStream, raft: Raft, state: StateMachine) -> io::Result<()> {
    let mut connection = framed(stream)?;
    while let Some(request) = connection.try_next().await? {
        let answer = match postcard::from_bytes(&request).map_err(Error::other)? {
            Request::Append(request) => {
                let result = raft.append_entries(request).await.map_err(Error::other)?;
                let result: StreamAppendResult<Types> = result.map_err(Into::into);
                encode(&result)
            }
            Request::Vote(request) => encode(&raft.vote(request).await.map_err(Error::other)?),
            Request::Snapshot(vote, meta, snapshot) => {
                let snapshot = SnapshotOf::<Types, Pairs> { meta, snapshot };
                encode(&raft.install_full_snapshot(vote, snapshot).await.map_err(Error::other)?)
            }
            Request::Set(set) => encode(&raft.client_write(set).await.map_err(Error::other)?.data),
            Request::Pairs => encode(&state.pairs().await),
        };
        connection.send(answer?).await?;
    }
    Ok(())
}

/// Calls one node, for another node or for a user.
pub struct Client {
    address: SocketAddr,
    connection: Option<Connection>,
}

impl Client {
    /// The first call connects.
    pub fn new(address: SocketAddr) -> Client {
        Client { address, connection: None }
    }

    /// Returns the previous value when the write is committed. Only the leader accepts it. After an error, it may be committed anyway.
    pub async fn set(&mut self, set: Set) -> io::Result<Option<String>> {
        self.call(Request::Set(set), CLIENT_TIMEOUT).await
    }

    /// What the node has applied.
    pub async fn pairs(&mut self) -> io::Result<Pairs> {
        self.call(Request::Pairs, CLIENT_TIMEOUT).await
    }

    async fn call<T: DeserializeOwned>(&mut self, request: Request, timeout: Duration) -> io::Result<T> {
        let call = async {
            // A call that fails or is dropped closes the connection, so that the next one cannot get its answer.
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => framed(TcpStream::connect(self.address).await?)?,
            };
            connection.send(encode(&request)?).await?;
            let answer = connection.try_next().await?.ok_or(ErrorKind::UnexpectedEof)?;
            self.connection = Some(connection);
            postcard::from_bytes(&answer).map_err(Error::other)
        };
        tokio::time::timeout(timeout, call).await?
    }

    async fn rpc<T: DeserializeOwned>(
        &mut self,
        request: Request,
        option: RPCOption,
    ) -> Result<T, Unreachable<Types>> {
        self.call(request, option.soft_ttl()).await.map_err(|error| Unreachable::new(&error))
    }
}

impl RaftNetworkV2<Types> for Client {
    type SnapshotData = Pairs;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let result: StreamAppendResult<Types> = self.rpc(Request::Append(request), option).await?;
        Ok(result.map_err(Into::into))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.rpc(Request::Vote(request), option).await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<Types, Pairs>,
        cancel: impl Future<Output = ReplicationClosed>,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            answer = self.rpc(Request::Snapshot(vote, snapshot.meta, snapshot.snapshot), option) => Ok(answer?),
            closed = cancel => Err(closed.into()),
        }
    }
}

/// The address of each node, by its id. The log has only ids, so addresses may change with a restart of all nodes.
pub struct Network(pub Vec<SocketAddr>);

impl RaftNetworkFactory<Types> for Network {
    type Network = Client;

    async fn new_client(&mut self, id: u64, _node: &EmptyNode) -> Client {
        Client::new(self.0[id as usize])
    }
}
