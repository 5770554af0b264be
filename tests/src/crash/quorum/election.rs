//! Campaigns beside those of the loop, and the requests of all candidates.

use super::node::{Node, Task};
use kraftlog::quorum::{Answer, QuorumError, Request, Response, VoteRequest};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;

/// Any node may try this at any time. The engine refuses those that must not.
pub(super) async fn campaign(node: &Rc<Node>) -> Option<()> {
    let mut campaign = pin!(node.member.campaign(|request| ask_for_vote(node, request)));

    // The only voter of a quorum sends nothing, so the ledger has to see each step.
    let watched = poll_fn(|context| {
        node.show();
        campaign.as_mut().poll(context)
    });
    let result = node.may_drop(watched).await?;

    if result.as_ref().err().and_then(|error| error.downcast_ref()).is_some_and(is_usual) {
        node.event("campaign refused", "");
        return None;
    }

    match node.must_work("a campaign", result)? {
        // The loop takes this leadership, unless it is dropped first.
        Some(leadership) => node.spawn(Task::Lead, async |node| {
            node.pause(20).await;
            drop(leadership);
        }),
        None => node.event("campaign lost", ""),
    }
    Some(())
}

/// True for the refusals of a campaign that need no fault.
pub(super) fn is_usual(refusal: &QuorumError) -> bool {
    use QuorumError::{Campaigning, IsLeader, NeedsAllVoters, NewVoter, NotAVoter};
    matches!(
        refusal,
        Campaigning | IsLeader { .. } | NeedsAllVoters { .. } | NewVoter { .. } | NotAVoter { .. }
    )
}

pub(super) async fn ask_for_vote(node: &Node, request: VoteRequest) -> Result<Answer<VoteRequest, bool>, ()> {
    node.check(|ledger| ledger.asks_for_vote(&request));
    node.memory.campaign_ms.set(node.now_ms());
    if node.world.only_pre_votes_of.get().is_some_and(|only| only != node.id || !request.is_pre_vote) {
        return Err(());
    }

    let response = node.ask(request.voter.id, Request::Vote(request.clone())).await;
    let response = response.or_else(|| node.stray(|old| matches!(old, Response::Vote(_))));
    let Some(Response::Vote(answer)) = response else { return Err(()) };

    if request.is_pre_vote && answer.request == request && answer.result == Ok(true) {
        node.check(|ledger| ledger.gets_pre_vote(&request));
    }
    Ok(answer)
}
