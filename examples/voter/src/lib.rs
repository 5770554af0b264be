//! A voter for a static quorum of Kafka's controllers: its start, the change of its roles, and its stop.
//!
//! This crate has timers, the network, and the translation of messages. Each rule of safety is in `kraftlog::quorum`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![forbid(unsafe_code)]

mod config;
mod follower;
mod frame;
mod leader;
mod peers;
mod rpc;
mod server;
mod voter;
mod work;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use config::{Config, Options};
use kraftlog::io::{BackendChoice, BackendReport, LocalExecutor};
use kraftlog::node::{Node, StartOptions};
use kraftlog::quorum::Member;
use signal_hook::consts::{SIGINT, SIGTERM};
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::net::TcpListener;
use voter::Voter;

/// Reads the command line, and runs the voter until a signal or a failure stops it.
pub fn run() -> Result<()> {
    let options = Options::parse();
    let runtime = tokio_uring::Runtime::new(&tokio_uring::builder())
        .context("io_uring is not available; check kernel.io_uring_disabled and the seccomp profile")?;

    runtime.block_on(run_node(Config::read(options)?))
}

async fn run_node(config: Config) -> Result<()> {
    let listener = TcpListener::bind(&config.listen_address)
        .await
        .with_context(|| format!("cannot listen on '{}'; check host and port", config.listen_address))?;

    // The log appends as a task of this runtime, through its ring. That suits a program without other file
    // calls, behind which an append would wait.
    let mut start = StartOptions::default();
    start.executor = Some(LocalExecutor::tokio_uring());
    // A sandbox can allow the runtime, and deny what `Uring` needs. A helper thread then writes.
    if BackendReport::expected(".".as_ref(), BackendChoice::Uring).is_ok() {
        start.backend = BackendChoice::Uring;
    }

    let node = Node::start_with(config.node.clone(), start).await?;
    let member = Member::open(&node, node.log_config()).await?;
    println!("listens on {}; back end: {}", config.listen_address, member.open_report().backend);
    if !member.open_report().is_quiet() {
        eprintln!("{}", member.open_report());
    }
    tokio_uring::spawn(report_new_voter(member.clone()));

    let voter = Rc::new(Voter::new(member, config));
    tokio_uring::spawn(server::accept(voter.clone(), listener));
    let outcome = take_part(&voter).await;

    // Close the log before its runtime ends.
    let closed = voter.member.close().await;
    outcome?;
    closed?;
    println!("closed the log");
    Ok(())
}

async fn report_new_voter(member: Member) {
    if member.is_new_voter() {
        println!("is a new voter; stop no other voter until it is up to date");
        while member.is_new_voter() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        println!("is up to date");
    }
}

/// Follows and leads in turn.
async fn take_part(voter: &Rc<Voter>) -> Result<()> {
    let mut stop = pin!(reason_to_stop(&voter.member));
    loop {
        let leadership = tokio::select! {
            outcome = &mut stop => return outcome,
            elected = follower::follow_until_elected(voter) => elected?,
        };

        let stopped = tokio::select! {
            outcome = &mut stop => Some(outcome),
            () = leader::lead(voter, &leadership) => None,
        };

        // The next leader needs our fetches, so only a node that stops waits until the others have heard it.
        let telling = leader::hand_over(voter, &leadership).await;
        if let Some(outcome) = stopped {
            telling.await?;
            return outcome;
        }
    }
}

/// Returns `Ok` after a signal, and an error if this voter cannot continue.
async fn reason_to_stop(member: &Member) -> Result<()> {
    let has_signal = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, has_signal.clone())?;
    }

    while !has_signal.load(Ordering::Relaxed) {
        let is_static = member.kraft_version() == 0;
        ensure!(is_static, "the log belongs to a dynamic quorum; start a Kafka controller on it instead");

        if let Some(error) = member.loader().status().stopped {
            return Err(error.into());
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}
