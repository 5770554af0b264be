//! The listener and its limits. A request that cannot be answered ends its connection, as in Kafka.

use crate::config::Config;
use crate::{frame, rpc};
use anyhow::{Context, Result};
use kraftlog::quorum::Member;
use std::rc::Rc;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

/// A request of Raft has about 150 bytes.
const REQUEST_BYTES_MAX: u32 = 16 << 10;

pub(crate) async fn accept(member: Member, config: Rc<Config>, listener: TcpListener) {
    let places = Rc::new(Semaphore::new(config.connections_max));
    loop {
        let accepted = listener.accept().await.inspect_err(|error| eprintln!("cannot accept: {error}"));
        let Ok((stream, address)) = accepted else {
            sleep(crate::POLL_PAUSE).await;
            continue;
        };

        let (member, config, places) = (member.clone(), config.clone(), places.clone());
        tokio_uring::spawn(async move {
            if let Err(error) = serve(&member, &config, &places, stream).await {
                eprintln!("closed the connection from {address}: {error:#}");
            }
        });
    }
}

async fn serve(member: &Member, config: &Config, places: &Semaphore, stream: TcpStream) -> Result<()> {
    let _place = places.try_acquire().context("max.connections is reached")?;
    let mut connection = frame::connection(stream)?;
    let patience = config.timers.request_timeout;

    while !timeout(config.idle_timeout, connection.fill_buf()).await??.is_empty() {
        let request = timeout(patience, frame::read(&mut connection, REQUEST_BYTES_MAX)).await??;
        let response = rpc::respond(member, request).await?;
        timeout(patience, connection.write_all(&response)).await??;
    }
    Ok(())
}
