//! The election timer, the campaign, and the answers to candidates and to leaders that begin or end.

use super::leader;
use super::network::{AnswerTo, Request};
use super::node::{Node, Task};
use kraftlog::quorum::{BeginEpochRequest, EndEpochRequest, QuorumError, VoteRequest};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;

/// A node campaigns if it has heard of no leader for once to twice this time.
pub(super) const TIMEOUT_MS: u64 = 60;

pub(super) fn reset_timer(node: &Node) {
    node.memory.campaign_ms.set(node.now_ms() + node.rng().u64(TIMEOUT_MS..2 * TIMEOUT_MS));
}

pub(super) async fn run_timer(node: &Rc<Node>) {
    reset_timer(node);
    while node.runs() {
        node.pause(20).await;
        if node.now_ms() < node.memory.campaign_ms.get() {
            continue;
        }

        reset_timer(node);
        if !node.leads() {
            node.spawn(Task::Vote, campaign);
        }
    }
}

/// Any node may try this at any time. The engine refuses those that must not.
pub(super) async fn campaign(node: &Rc<Node>) -> Option<()> {
    let mut campaign = pin!(node.member.campaign(|request| {
        node.check(|ledger| ledger.asks_for_vote(&request));
        ask_for_vote(node, request)
    }));

    // The only voter of a quorum sends nothing, so the ledger has to see each step.
    let watched = poll_fn(|context| {
        node.show();
        campaign.as_mut().poll(context)
    });
    let result = node.may_drop(watched).await?;

    use QuorumError::{Campaigning, IsLeader, NeedsAllVoters, NewVoter, NotAVoter};
    let refusal = result.as_ref().err().and_then(|error| error.downcast_ref());
    if matches!(
        refusal,
        Some(Campaigning | IsLeader { .. } | NeedsAllVoters { .. } | NewVoter { .. } | NotAVoter { .. })
    ) {
        node.event("campaign refused", "");
        return None;
    }

    match node.must_work("a campaign", result)? {
        Some(leadership) => node.spawn(Task::Lead, async |node| leader::lead(node, leadership).await),
        None => node.event("campaign lost", ""),
    }
    Some(())
}

async fn ask_for_vote(node: &Node, request: VoteRequest) -> Result<AnswerTo<VoteRequest>, ()> {
    if node.world.only_pre_votes_of.get().is_some_and(|only| only != node.id || !request.is_pre_vote) {
        return Err(());
    }

    let answer = node.ask(request.voter.id, request.clone()).await;
    let answer = answer.or_else(|| node.stray::<VoteRequest>()).ok_or(())?;

    if request.is_pre_vote && answer.request == request && answer.result == Ok(true) {
        node.check(|ledger| ledger.gets_pre_vote(&request));
    }
    Ok(answer)
}

impl Request for VoteRequest {
    type Reply = bool;
    const TASK: Task = Task::Vote;

    async fn answer(self, node: &Rc<Node>) -> Option<AnswerTo<Self>> {
        let answer = node.must_work("a vote", node.member.answer_vote(self).await)?;

        let VoteRequest { candidate, epoch, position, is_pre_vote, .. } = answer.request;
        if answer.result == Ok(true) && !is_pre_vote {
            node.event("vote", format_args!("for {} in epoch {epoch} with {position:?}", candidate.id));
            node.check(|ledger| ledger.grants(node.id, &answer.request));
            reset_timer(node);
        }
        Some(answer)
    }
}

impl Request for BeginEpochRequest {
    type Reply = ();
    const TASK: Task = Task::Follow;

    async fn answer(self, node: &Rc<Node>) -> Option<AnswerTo<Self>> {
        node.check(|ledger| ledger.names(self.leader));
        let answer = node.must_work("the begin of an epoch", node.member.answer_begin_epoch(self).await)?;

        if answer.result.is_ok() {
            reset_timer(node);
        }
        Some(answer)
    }
}

impl Request for EndEpochRequest {
    type Reply = ();
    const TASK: Task = Task::Follow;

    async fn answer(self, node: &Rc<Node>) -> Option<AnswerTo<Self>> {
        node.check(|ledger| ledger.names(self.leader));
        let place = self.place_of(node.id).expect("only the successors get the request");
        let answer = node.must_work("the end of an epoch", node.member.answer_end_epoch(self).await)?;

        if answer.result.is_ok() {
            node.memory.campaign_ms.set(node.now_ms() + 15 * place as u64);
        }
        Some(answer)
    }
}
