//! A cluster of three controllers and a broker. Each node is a process, and they talk over TCP.
//!
//! `cargo run --example cluster` starts all four, kills the leader, and checks that nothing is lost; see
//! `demo.rs`. With arguments, this program is one node:
//!
//! ```text
//! cluster format ID DIRECTORY LISTEN VOTER...     once, before the first start
//! cluster run    ID DIRECTORY LISTEN VOTER...     until its standard input ends, as with Ctrl-D
//! ```
//!
//! The node listens at the address LISTEN, such as 127.0.0.1:9091. It reaches the controllers 1, 2, and so
//! on at the addresses VOTER. A node with a higher id is a broker.
//!
//! A copy needs kraftlog with the feature `serde`, tokio, serde with `derive`, postcard with `alloc`, tracing, and
//! tracing-subscriber. The demo also needs tempfile.
//!
//! To add a call, give it a variant in `messages.rs`, and a function in `controller.rs`.

mod broker;
mod client;
mod controller;
mod demo;
mod messages;
mod tcp;

use kraftlog::prelude::*;
use kraftlog::quorum::{Peer, Request, Response};
use messages::{Call, Reply};
use std::io;
use std::path::Path;
use tokio::net::TcpListener;
use tokio::time::sleep;

type Result<T = (), E = Box<dyn std::error::Error>> = std::result::Result<T, E>;

/// Each cluster needs an id of its own, such as one of `kraftlog random-uuid`.
const CLUSTER_ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const USAGE: &str = "give no arguments, or these: format|run ID DIRECTORY LISTEN VOTER...";

fn main() -> Result<(), String> {
    start(&Vec::from_iter(std::env::args().skip(1))).map_err(|error| format!("{error:#}"))
}

/// A large write occupies its worker for a while. The loop runs on this thread, and another worker answers the fetches.
#[tokio::main(worker_threads = 2)]
async fn start(args: &[String]) -> Result {
    // At the level INFO, a node also reports each change of its role.
    tracing_subscriber::fmt().with_max_level(tracing::Level::WARN).with_writer(io::stderr).init();
    if args.is_empty() {
        return demo::run().await;
    }

    let [action, id, directory, listen, voters @ ..] = args else { return Err(USAGE.into()) };
    let config = configure(id.parse()?, directory, voters)?;
    match action.as_str() {
        // Never format because a directory is empty. Its disk may be lost, with the votes of this node.
        "format" => Ok(format(&FormatRequest::new(config, CLUSTER_ID)).await.map(drop)?),
        "run" => run(config, directory.as_ref(), TcpListener::bind(listen).await?).await,
        _ => Err(USAGE.into()),
    }
}

fn configure(id: i32, directory: &str, voters: &[String]) -> Result<NodeConfig> {
    let mut config = NodeConfig::builder(NodeId(id), directory);
    for (voter, address) in (1..).zip(voters) {
        let (host, port) = address.rsplit_once(':').ok_or("each VOTER needs the form host:port")?;
        config = config.voter(NodeId(voter), host, port.parse()?);
    }

    if usize::try_from(id)? > voters.len() {
        config = config.broker();
    }
    Ok(config.build()?)
}

async fn run(config: NodeConfig, directory: &Path, listener: TcpListener) -> Result {
    let node = Member::builder(config).no_op_records().start().await?;

    let pool = tcp::Pool::default();
    let quorum = node.run(|to, request| send(&pool, to, request), sleep, end_of_input());
    tokio::select! {
        stopped = quorum => stopped?,
        failed = serve(node.clone(), directory, listener) => failed?,
    }
    Ok(node.close().await?)
}

async fn send(pool: &tcp::Pool, to: Peer, request: Request) -> io::Result<Response> {
    match pool.call(&to.address, &Call::Quorum(request)).await? {
        Reply::Quorum(response) => Ok(response),
        failure => Err(io::Error::other(format!("{failure:?}"))),
    }
}

async fn serve(node: Member, directory: &Path, listener: TcpListener) -> Result {
    if node.is_voter() {
        tcp::serve(listener, move |call| controller::answer(node.clone(), call)).await
    } else {
        broker::run(&node, &directory.join("stored-partitions"), listener).await
    }
}

/// The input of a node ends with the process that has started it, so no node is left behind. A service
/// must wait for SIGTERM instead, because its input is empty, and it would stop at once.
async fn end_of_input() {
    let (ended, wait) = tokio::sync::oneshot::channel();
    std::thread::spawn(|| ended.send(io::copy(&mut io::stdin(), &mut io::sink())));
    let _ = wait.await;
}

/// In a test, the program that the demo starts as a node is the test harness. It takes the argument `format`
/// or `run` as a filter, and so calls this test again, whose name must have both words.
#[test]
fn formats_and_runs() -> Result {
    let args = Vec::from_iter(std::env::args().skip(1));
    let is_node = args.iter().any(|arg| arg.starts_with("127.0.0.1:"));
    start(if is_node { &args } else { &[] })
}
