//! Prints each role that the loop of the member takes, and gives each leadership to the work.

use crate::config::Config;
use crate::work;
use anyhow::Result;
use kraftlog::Election;
use kraftlog::quorum::Member;
use std::rc::Rc;
use tokio::time::sleep;

/// Returns when the log is closed or fenced.
pub(crate) async fn watch(member: Member, config: Rc<Config>) {
    let mut next = Ok(member.election());
    while let Ok(election) = next {
        if election.leader == Some(member.id()) {
            println!("leads epoch {}", election.epoch);
            if let Err(error) = lead(&member, &config, election).await {
                eprintln!("stops leading: {error:#}");
            }
            println!("resigned epoch {}", election.epoch);
        } else if let Some(leader) = election.leader {
            println!("follows node {leader} in epoch {}", election.epoch);
        }

        next = member.election_changed(election).await;
    }
}

pub(crate) async fn report_new_voter(member: Member) {
    if member.is_new_voter() {
        println!("is a new voter; stop no other voter until it is up to date");
        while member.is_new_voter() {
            sleep(crate::POLL_PAUSE).await;
        }
        println!("is up to date");
    }
}

async fn lead(member: &Member, config: &Config, election: Election) -> Result<()> {
    // A leadership can end before it is active.
    let leadership = tokio::select! {
        biased;
        _ = member.election_changed(election) => return Ok(()),
        leadership = member.wait_for_leadership() => leadership?,
    };
    println!("is active in epoch {}", leadership.epoch());

    let outcome = tokio::select! {
        outcome = work::run(member, &leadership, &config.options) => outcome,
        reason = leadership.ended() => Err(reason.into()),
    };

    // The loop of the member sends this request to the successors.
    let _ = leadership.hand_over(sleep(config.timers.request_timeout)).await;
    outcome
}
