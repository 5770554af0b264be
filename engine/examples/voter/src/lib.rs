//! A voter for a quorum of Kafka's controllers: its start and its stop.
//!
//! This crate has the network and the translation of messages. The timers of Raft and each rule of safety
//! are in `kraftlog::quorum`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![forbid(unsafe_code)]

mod config;
mod frame;
mod peers;
mod roles;
mod rpc;
mod server;
mod work;

use anyhow::{Context, Result};
use clap::Parser;
use config::{Config, Options};
use kraftlog::io::{BackendChoice, BackendReport, LocalExecutor};
use kraftlog::quorum::Member;
use peers::Peers;
use signal_hook::consts::{SIGINT, SIGTERM};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::time::sleep;
use tracing_subscriber::filter::LevelFilter;

/// The pause before the next look at something that wakes no task.
const POLL_PAUSE: Duration = Duration::from_millis(100);

/// Reads the command line, and runs the voter until a signal or a failure stops it.
pub fn run() -> Result<()> {
    let options = Options::parse();
    tracing_subscriber::fmt().with_max_level(LevelFilter::WARN).with_writer(std::io::stderr).init();

    let runtime = tokio_uring::Runtime::new(&tokio_uring::builder())
        .context("io_uring is not available; check kernel.io_uring_disabled and the seccomp profile")?;
    runtime.block_on(run_node(Rc::new(Config::read(options)?)))
}

async fn run_node(config: Rc<Config>) -> Result<()> {
    let listener = TcpListener::bind(&config.listen_address)
        .await
        .with_context(|| format!("cannot listen on '{}'; check host and port", config.listen_address))?;

    // The log appends as a task of this runtime, through its ring. That suits a program without other file
    // calls, behind which an append would wait.
    let mut builder =
        Member::builder(config.node.clone()).no_op_records().executor(LocalExecutor::tokio_uring());
    // A sandbox can allow the runtime, and deny what `Uring` needs. A helper thread then writes.
    if BackendReport::expected(".".as_ref(), BackendChoice::Uring).is_ok() {
        builder = builder.backend(BackendChoice::Uring);
    }
    let member = builder.start().await?;
    println!("listens on {}; back end: {}", config.listen_address, member.open_report().backend);

    tokio_uring::spawn(server::accept(member.clone(), config.clone(), listener));
    tokio_uring::spawn(roles::report_new_voter(member.clone()));
    let roles = tokio_uring::spawn(roles::watch(member.clone(), config.clone()));
    let outcome = take_part(&member, &Peers::new(&config)).await;

    // Close the log before its runtime ends.
    let closed = member.close().await;
    roles.await?;
    outcome?;
    closed?;
    println!("closed the log");
    Ok(())
}

/// Returns `Ok` after a signal, and an error if this voter cannot continue.
async fn take_part(member: &Member, peers: &Peers) -> Result<()> {
    let has_signal = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, has_signal.clone())?;
    }

    let stop = async {
        while !has_signal.load(Ordering::Relaxed) {
            sleep(POLL_PAUSE).await;
        }
    };
    Ok(member.run(|to, request| rpc::send(peers, to, request), sleep, stop).await?)
}
