//! Runs a static quorum and one more controller in this process. The leader makes the quorum dynamic, and
//! adds that controller to the voters.

use crate::activate::read_config;
use futures_util::future::{FutureExt, select_all, try_join_all};
use kraftlog::quorum::{Member, Peer};
use kraftlog::{EngineError, ErrorKind, Offset, Voter};
use serde_json::Value;
use std::collections::BTreeMap;
use std::error::Error;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::sleep;

const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The last configuration is that of the new voter. Returns the voters that it knows in the end.
pub(crate) fn grow(configs: &[PathBuf]) -> Result<Value, Box<dyn Error>> {
    tokio::runtime::Builder::new_current_thread().enable_time().build()?.block_on(run(configs))
}

async fn run(configs: &[PathBuf]) -> Result<Value, Box<dyn Error>> {
    let mut members = Vec::new();
    for config in configs {
        members.push(Member::start(read_config(config)?).await?);
    }
    let new = members.last().ok_or("no configuration")?;

    let network = BTreeMap::from_iter(members.iter().map(|member| (member.endpoints()[0].address(), member)));
    let send = |to: Peer, request| network[&to.address].answer(request, sleep);
    let work = grow_on_all(&members, new).map(|grown| grown.map_err(|error| format!("{error:#}"))).shared();
    try_join_all(members.iter().map(|member| member.run(send, sleep, work.clone()))).await?;
    work.await?;

    let voters = new.voters().iter().map(describe).collect();
    try_join_all(members.iter().map(Member::close)).await?;
    Ok(voters)
}

/// Returns when each member knows that both changes are committed.
async fn grow_on_all(members: &[Member], new: &Member) -> Result<(), EngineError> {
    let end = loop {
        match upgrade_and_add(members, new).await {
            Err(error) if matches!(error.kind(), ErrorKind::Retry | ErrorKind::LeadershipEnded) => {
                eprintln!("tries again: {error:#}");
                sleep(RETRY_PAUSE).await;
            }
            outcome => break outcome?,
        }
    };

    for member in members {
        member.loader().wait_for(end).await?;
    }
    Ok(())
}

async fn upgrade_and_add(members: &[Member], new: &Member) -> Result<Offset, EngineError> {
    let leaderships = members.iter().map(|member| Box::pin(member.wait_for_leadership()));
    let (leadership, leader, _) = select_all(leaderships).await;
    let leadership = leadership?;

    let end = leadership.upgrade_kraft_version().await?.committed().await?;

    // An earlier leader may have added it.
    if members[leader].voters().len() == members.len() {
        return Ok(end);
    }
    leadership.add_voter(new.key(), new.endpoints()).await?.committed().await
}

/// Such as `1 IV04_yBZQoWaNiqBq5Ryew CONTROLLER://127.0.0.1:9093`.
fn describe(voter: &Voter) -> String {
    let endpoints = voter.endpoints.iter().map(|one| format!("{}://{}", one.name, one.address()));
    format!("{} {} {}", voter.id, voter.directory_id, Vec::from_iter(endpoints).join(" "))
}
