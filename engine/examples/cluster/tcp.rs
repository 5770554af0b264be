//! Requests and responses of any type over TCP. A copy needs tokio, serde, postcard, and tracing.
//!
//! A frame is a length of four bytes, and a message in the format of postcard. A connection carries one
//! request at a time, so a small request never waits behind a large response.
//!
//! The client keeps its connections. A closed one occupies its port for a minute, so with one connection for
//! each request, a busy follower would run out of ports. `Member::run` drops a request only after a timeout,
//! in an election, or when it has searched for the leader, so it closes few connections.
//!
//! There is no authentication and no encryption. Let only your own nodes and clients reach the server.

use serde::{Serialize, de::DeserializeOwned};
use std::collections::HashMap;
use std::io::{Error, ErrorKind, Result};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout};

const REQUEST_BYTES_MAX: u32 = 64 << 10;
/// The response to a fetch has up to 8 MiB of records.
const RESPONSE_BYTES_MAX: u32 = 9 << 20;
/// For each address. Raise it if you often have more requests at once.
const IDLE_CONNECTIONS_MAX: usize = 16;
/// After this time without a request, the server closes a connection. Its client may have lost power.
const IDLE_TIME_MAX: Duration = Duration::from_secs(600);

/// Sends requests. Several calls can run at once, each on its own connection.
#[derive(Default)]
pub(crate) struct Pool {
    idle: Mutex<Idle>,
}

/// The connections to each address, with the times of their last responses.
type Idle = HashMap<String, Vec<(TcpStream, Instant)>>;

/// A call that has no response yet. If it gets none, the machine of the server may be gone, and each idle connection to
/// it would cost another timeout. So its drop closes them, except those that have had a response meanwhile.
struct Unanswered<'a> {
    pool: &'a Pool,
    address: &'a str,
    since: Instant,
}

impl Pool {
    /// Sends the request at most once, and waits for the response without a timeout.
    ///
    /// After `ConnectionRefused`, nothing was sent. After any other error, the server may have the request.
    /// An error, or a drop of this future, closes the connection, so no later call gets this response.
    pub(crate) async fn call<R: DeserializeOwned>(&self, to: &str, request: &impl Serialize) -> Result<R> {
        let unanswered = Unanswered { pool: self, address: to, since: Instant::now() };
        let mut stream = self.connection(to).await?;
        write_frame(&mut stream, request).await?;
        let response = read_frame(&mut stream, RESPONSE_BYTES_MAX).await?;
        std::mem::forget(unanswered);

        let mut idle = self.idle();
        let streams = idle.entry(to.to_owned()).or_default();
        if streams.len() < IDLE_CONNECTIONS_MAX {
            streams.push((stream, Instant::now()));
        }
        Ok(response)
    }

    async fn connection(&self, address: &str) -> Result<TcpStream> {
        while let Some((stream, _)) = self.idle().get_mut(address).and_then(Vec::pop) {
            // An idle connection has nothing to read, unless the server has closed it.
            if stream.try_read(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
                return Ok(stream);
            }
        }

        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    fn idle(&self) -> MutexGuard<'_, Idle> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(streams) = self.pool.idle().get_mut(self.address) {
            streams.retain(|(_, answered)| *answered > self.since);
        }
    }
}

/// Answers requests for ever, with one task for each connection. A bad frame closes its connection.
pub(crate) async fn serve<Q, F>(listener: TcpListener, answer: impl Fn(Q) -> F + Clone + Send + 'static) -> !
where
    Q: DeserializeOwned + Send + 'static,
    F: Future<Output: Serialize + Send + Sync> + Send + 'static,
{
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tokio::spawn(serve_connection(stream, answer.clone()))),
            // Such an error passes. For example, the process has too many open files.
            Err(error) => {
                tracing::warn!("cannot accept a connection, and will try again: {error}");
                sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

async fn serve_connection<Q: DeserializeOwned, F: Future<Output: Serialize>>(
    mut stream: TcpStream,
    answer: impl Fn(Q) -> F,
) -> Result<()> {
    stream.set_nodelay(true)?;
    loop {
        let request = timeout(IDLE_TIME_MAX, read_frame(&mut stream, REQUEST_BYTES_MAX)).await??;
        write_frame(&mut stream, &answer(request).await).await?;
    }
}

async fn write_frame(stream: &mut TcpStream, message: &impl Serialize) -> Result<()> {
    let mut frame = postcard::to_extend(message, vec![0; 4]).map_err(Error::other)?;
    let length = u32::try_from(frame.len() - 4).map_err(Error::other)?;
    frame[..4].copy_from_slice(&length.to_be_bytes());
    stream.write_all(&frame).await
}

async fn read_frame<T: DeserializeOwned>(stream: &mut TcpStream, bytes_max: u32) -> Result<T> {
    let length = stream.read_u32().await?;
    if length > bytes_max {
        return Err(bad_frame(format!("a message has {length} bytes, but the limit is {bytes_max}")));
    }

    let mut bytes = vec![0; length as usize];
    stream.read_exact(&mut bytes).await?;
    postcard::from_bytes(&bytes).map_err(bad_frame)
}

/// The other side only sees that its connection closes.
fn bad_frame(reason: impl std::fmt::Display) -> Error {
    tracing::warn!("closing a connection after a message that cannot be read: {reason}");
    Error::other(reason.to_string())
}
