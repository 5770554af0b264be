//! The timers of a node that does not lead: it fetches, and campaigns when the leader is silent or has resigned.

use crate::rpc;
use crate::voter::Voter;
use anyhow::Result;
use kraftlog::quorum::{Leadership, QuorumError};
use kraftlog::{Epoch, ErrorKind};
use std::time::Duration;
use tokio::sync::watch::Receiver;
use tokio::time::{Instant, sleep, timeout_at};

pub(crate) async fn follow_until_elected(voter: &Voter) -> Result<Leadership> {
    let mut resignations = voter.resignation.subscribe();
    let mut last_lost = None;
    loop {
        let election = voter.member.election();
        let mut patience = random_election_timeout(voter);
        if let Some(leader) = election.leader.filter(|_| last_lost != Some(election)) {
            println!("follows node {leader} in epoch {}", election.epoch);
            patience = voter.config.fetch_timeout;
        }

        tokio::select! {
            // A vote or a new leader restarts the timers.
            changed = voter.member.election_changed(election) => {
                changed?;
                continue;
            }
            silence = fetch_until_silence(voter, patience) => silence?,
            turn = turn_after_resignation(&mut resignations, election.epoch) => turn?,
        }

        // If another node leads by now, the answers name it.
        match voter.member.campaign(|request| rpc::vote::ask(voter, request)).await {
            Ok(Some(leadership)) => return Ok(leadership),
            Ok(None) => {
                if let Some(reason) =
                    voter.member.obstacle().filter(|_| voter.member.election().leader == election.leader)
                {
                    eprintln!("{reason}");
                }
            }
            Err(error) if error.kind() == ErrorKind::Retry => eprintln!("cannot campaign: {error:#}"),
            Err(error) => return Err(error.into()),
        }
        last_lost = Some(election);
    }
}

async fn fetch_until_silence(voter: &Voter, patience: Duration) -> Result<()> {
    let voters = voter.config.node.static_voters().iter().map(|one| one.id);
    let others: Vec<_> = voters.filter(|id| *id != voter.member.id()).collect();
    let mut follower = voter.member.follower();
    let mut deadline = Instant::now() + patience;
    let mut last_error = None;

    while Instant::now() < deadline {
        // Any voter that knows the leader names it in its answer.
        let request = follower.request()?;
        let Some(to) = request.leader.or_else(|| fastrand::choice(&others).copied()) else { break };
        let Ok(answer) = timeout_at(deadline, rpc::fetch(voter, to, request)).await else { break };

        match async { anyhow::Ok(follower.apply(answer?).await?) }.await {
            Ok(true) => {
                deadline = Instant::now() + voter.config.fetch_timeout;
                last_error = None;
                continue;
            }
            Ok(false) => {
                if let Some(refusal @ QuorumError::NotServed { .. }) = voter.member.obstacle() {
                    last_error = Some(refusal.into());
                }
            }
            Err(error) => last_error = Some(error),
        }
        sleep(voter.config.retry_pause).await;
    }

    if let Some(error) = last_error {
        eprintln!("cannot fetch: {error:#}");
    }
    Ok(())
}

/// Each resignation gives one turn. If that campaign is lost, the next one comes after the usual time.
async fn turn_after_resignation(resignations: &mut Receiver<(Epoch, Duration)>, epoch: Epoch) -> Result<()> {
    // If this future is dropped, the resignation stays unread.
    let mut unread = resignations.clone();
    unread.changed().await?;
    let (_, pause) = *unread.wait_for(|(ended, _)| *ended == epoch).await?;

    sleep(pause).await;
    *resignations = unread;
    Ok(())
}

/// Two candidates that have split the votes try again at different times.
fn random_election_timeout(voter: &Voter) -> Duration {
    voter.config.election_timeout.mul_f64(1.0 + fastrand::f64())
}
