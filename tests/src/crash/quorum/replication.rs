//! Fetches of records and snapshots.

use super::answers::excuses;
use super::node::{Node, Task};
use kraftlog::NodeId;
use kraftlog::quorum::{Answer, FetchReply, FetchRequest, QuorumError, Request, Response, Wanted};
use std::rc::Rc;

/// Carries a fetch of the loop. Sometimes, the loop or a second follower gets the answer to an earlier one.
pub(super) async fn fetch(node: &Rc<Node>, to: NodeId, mut request: FetchRequest) -> Option<Response> {
    node.check(|ledger| ledger.fetches(&request));
    if let Some(Response::Fetch(answer, endpoints)) = node.stray(|old| matches!(old, Response::Fetch(..))) {
        prepare_for(node, &answer);
        if !node.chance(3) {
            return Some(Response::Fetch(answer, endpoints));
        }
        node.spawn(Task::Follow, async |node| follow_beside(node, answer).await);
    }

    // The loop never asks for so little that it would get around a black hole.
    if !node.world.has_black_hole(node.id, to) {
        request.bytes_max = bytes_max(node, &request);
    }
    if node.chance(2) {
        node.pause(12).await;
    }

    let told = node.world.ledger.borrow().told(node.id);
    let Response::Fetch(answer, endpoints) = node.ask(to, Request::Fetch(request)).await? else {
        return None;
    };
    node.check(|ledger| ledger.is_told(told, &answer));
    prepare_for(node, &answer);
    if node.chance(12) {
        let answer = answer.clone();
        node.spawn(Task::Follow, async |node| follow_beside(node, answer).await);
    }
    Some(Response::Fetch(answer, endpoints))
}

/// Never more than the loop has asked for.
fn bytes_max(node: &Node, request: &FetchRequest) -> usize {
    let is_snapshot = matches!(request.wanted, Wanted::Snapshot { .. });
    if let Some(catch_up) = node.world.catch_up.get() {
        return catch_up.bytes_max(request.bytes_max, is_snapshot);
    }

    // Small answers end inside of transactions and snapshots.
    let mut rng = node.rng();
    let bytes_max = if is_snapshot { 6000 } else { 200 << rng.u8(..5) };
    rng.usize(1..bytes_max).min(request.bytes_max)
}

/// A follower is about to get this answer.
fn prepare_for(node: &Rc<Node>, answer: &Answer<FetchRequest, FetchReply>) {
    let Ok(reply) = &answer.result else { return };
    node.world.ledger.borrow_mut().hears_leader(node.id, answer.epoch);
    node.memory.served_ms.set(node.now_ms());

    if node.world.setup.is_broker(node.id) {
        node.world.count("broker served");
    }
    if let FetchReply::Snapshot(part) = reply {
        if part.position > 0 {
            node.world.count("later part of a snapshot");
        }
        if let excuses @ [_, ..] = excuses(node, answer.from, answer.request.wanted) {
            node.memory.transfer_excuses.set(excuses);
        }
        // The node may be one that stops during such a task.
        node.spawn(Task::Transfer, async |node| node.pause(4).await);
    }
}

/// A second follower, whose calls run at the same time as those of the loop.
async fn follow_beside(node: &Node, answer: Answer<FetchRequest, FetchReply>) -> Option<()> {
    let mut follower = node.member.follower();
    if let Some(applied) = node.may_drop(follower.apply(answer)).await {
        let refusal = applied.as_ref().err().and_then(|error| error.downcast_ref());
        if !matches!(refusal, Some(QuorumError::AheadOfLeader { .. })) {
            node.must_work("a follower", applied)?;
        }
    }

    let request = node.may_fail(follower.request())?;
    node.check(|ledger| ledger.fetches(&request));
    Some(())
}
