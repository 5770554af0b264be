//! The listener and its limits. A request that cannot be answered ends its connection, as in Kafka.

use crate::voter::Voter;
use crate::{frame, rpc};
use anyhow::{Context, Result};
use std::rc::Rc;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

/// A request of Raft has about 150 bytes.
const REQUEST_BYTES_MAX: u32 = 16 << 10;

pub(crate) async fn accept(voter: Rc<Voter>, listener: TcpListener) {
    let places = Rc::new(Semaphore::new(voter.config.connections_max));
    loop {
        let accepted = listener.accept().await.inspect_err(|error| eprintln!("cannot accept: {error}"));
        let Ok((stream, address)) = accepted else {
            sleep(voter.config.retry_pause).await;
            continue;
        };

        let (voter, places) = (voter.clone(), places.clone());
        tokio_uring::spawn(async move {
            if let Err(error) = serve(&voter, &places, stream).await {
                eprintln!("closed the connection from {address}: {error:#}");
            }
        });
    }
}

async fn serve(voter: &Voter, places: &Semaphore, stream: TcpStream) -> Result<()> {
    let _place = places.try_acquire().context("max.connections is reached")?;
    let mut connection = frame::connection(stream)?;
    let patience = voter.config.request_timeout;

    while !timeout(voter.config.idle_timeout, connection.fill_buf()).await??.is_empty() {
        let request = timeout(patience, frame::read(&mut connection, REQUEST_BYTES_MAX)).await??;
        let response = rpc::respond(voter, request).await?;
        timeout(patience, connection.write_all(&response)).await??;
    }
    Ok(())
}
