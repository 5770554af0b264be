//! The timers of a node that does not lead: it fetches, and campaigns when the leader is silent or has resigned.

use crate::rpc;
use crate::voter::Voter;
use anyhow::Result;
use kraftlog::Epoch;
use kraftlog::quorum::Leadership;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};

pub(crate) async fn follow_until_elected(voter: &Voter) -> Result<Leadership> {
    loop {
        let election = voter.member.election();
        let mut patience = random_election_timeout(voter);
        if let Some(leader) = election.leader {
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
            turn = turn_after_resignation(voter, election.epoch) => turn?,
        }

        // If another node leads by now, the answers name it.
        if let Some(leadership) = voter.member.campaign(|request| rpc::vote::ask(voter, request)).await? {
            return Ok(leadership);
        }
    }
}

async fn fetch_until_silence(voter: &Voter, patience: Duration) -> Result<()> {
    let voters = voter.config.node.static_voters();
    let mut follower = voter.member.follower();
    let mut deadline = Instant::now() + patience;
    let mut last_error = None;

    while Instant::now() < deadline {
        // Any voter that knows the leader names it in its answer.
        let request = follower.request()?;
        let to = request.leader.unwrap_or_else(|| voters[fastrand::usize(..voters.len())].id);
        let Ok(answer) = timeout_at(deadline, rpc::fetch(voter, to, request)).await else { break };

        match async { anyhow::Ok(follower.apply(answer?).await?) }.await {
            Ok(true) => {
                deadline = Instant::now() + voter.config.fetch_timeout;
                last_error = None;
                continue;
            }
            Ok(false) => {}
            Err(error) => last_error = Some(error),
        }
        sleep(voter.config.retry_pause).await;
    }

    if let Some(error) = last_error {
        eprintln!("cannot fetch: {error:#}");
    }
    Ok(())
}

async fn turn_after_resignation(voter: &Voter, epoch: Epoch) -> Result<()> {
    let (_, pause) = *voter.resignation.subscribe().wait_for(|(ended, _)| *ended == epoch).await?;

    // If this campaign is lost, the next one comes after the usual time.
    voter.resignation.send_replace((epoch, random_election_timeout(voter)));
    sleep(pause).await;
    Ok(())
}

/// Two candidates that have split the votes try again at different times.
fn random_election_timeout(voter: &Voter) -> Duration {
    voter.config.election_timeout.mul_f64(1.0 + fastrand::f64())
}
