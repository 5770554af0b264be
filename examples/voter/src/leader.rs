//! The timers of a leader, which are Kafka's, and its resignation. The listener serves the followers meanwhile.

use crate::voter::Voter;
use crate::{rpc, work};
use anyhow::Result;
use futures_util::future::join_all;
use kraftlog::quorum::Leadership;
use std::rc::Rc;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// Returns when the work is done, or the leadership is over.
pub(crate) async fn lead(voter: &Rc<Voter>, leadership: &Leadership) {
    println!("leads epoch {}", leadership.epoch());

    let outcome = tokio::select! {
        outcome = work::run(voter, leadership) => outcome,
        outcome = keep_followers(voter, leadership) => outcome,
        reason = leadership.ended() => Err(reason.into()),
    };
    if let Err(error) = outcome {
        eprintln!("stops leading: {error:#}");
    }
}

/// Lets the last appends commit, and resigns. The task tells the other voters; one that does not hear it has its own timer.
pub(crate) async fn hand_over(voter: &Rc<Voter>, leadership: &Leadership) -> JoinHandle<()> {
    let request = leadership.hand_over(sleep(voter.config.request_timeout)).await;
    println!("resigned epoch {}", leadership.epoch());

    let voter = voter.clone();
    tokio_uring::spawn(async move {
        join_all(request.successors.iter().map(|to| rpc::end_epoch::tell(&voter, to.id, &request))).await;
    })
}

async fn keep_followers(voter: &Rc<Voter>, leadership: &Leadership) -> Result<()> {
    loop {
        for _ in 0..3 {
            announce(voter, leadership);
            sleep(voter.config.fetch_timeout / 2).await;
        }
        leadership.check_quorum()?;
    }
}

/// A failure needs no handling, because the next call repeats the announcement.
fn announce(voter: &Rc<Voter>, leadership: &Leadership) {
    for request in leadership.announcements() {
        let voter = voter.clone();
        tokio_uring::spawn(async move {
            let answer = rpc::begin_epoch::ask(&voter, request).await?;
            anyhow::Ok(voter.member.learn(&answer).await?)
        });
    }
}
