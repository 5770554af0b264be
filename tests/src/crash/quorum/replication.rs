//! Fetches of records and snapshots, and their answers.

use super::network::{AnswerTo, Request};
use super::node::{Node, Task};
use futures_util::future::poll_immediate;
use kraftlog::quorum::{FetchReply, FetchRequest, QuorumError, Wanted};
use kraftlog::{EpochEnd, ErrorKind, NodeId};
use std::pin::pin;
use std::rc::Rc;

/// Carries a fetch of the loop. Sometimes, the loop or a second follower gets the answer to an earlier one.
pub(super) async fn fetch(
    node: &Rc<Node>,
    to: NodeId,
    mut request: FetchRequest,
) -> Option<AnswerTo<FetchRequest>> {
    node.check(|ledger| ledger.fetches(&request));
    if let Some(answer) = node.stray::<FetchRequest>() {
        prepare_for(node, &answer);
        if !node.chance(3) {
            return Some(answer);
        }
        node.spawn(Task::Follow, async |node| follow_beside(node, answer).await);
    }

    // Small answers end inside of transactions and snapshots.
    let mut rng = node.rng();
    let bytes_max = if matches!(request.wanted, Wanted::Snapshot { .. }) { 6000 } else { 200 << rng.u8(..5) };
    request.bytes_max = rng.usize(1..bytes_max);
    if node.chance(2) {
        node.pause(12).await;
    }

    let answer = node.ask(to, request).await?;
    node.check(|ledger| ledger.is_told(&answer));
    prepare_for(node, &answer);
    if node.chance(12) {
        let answer = answer.clone();
        node.spawn(Task::Follow, async |node| follow_beside(node, answer).await);
    }
    Some(answer)
}

/// A follower is about to get this answer.
fn prepare_for(node: &Rc<Node>, answer: &AnswerTo<FetchRequest>) {
    let Ok(reply) = &answer.result else { return };
    node.world.ledger.borrow_mut().hears_leader(node.id, answer.epoch);
    node.memory.served_ms.set(node.now_ms());

    if let FetchReply::Snapshot(_) = reply {
        if let excuses @ [_, ..] = excuses(node, answer.from, answer.request.wanted) {
            node.memory.transfer_excuses.set(excuses);
        }
        // The node may be one that stops during such a task.
        node.spawn(Task::Transfer, async |node| node.pause(4).await);
    }
}

/// A second follower, whose calls run at the same time as those of the loop.
async fn follow_beside(node: &Node, answer: AnswerTo<FetchRequest>) -> Option<()> {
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

impl Request for FetchRequest {
    type Reply = FetchReply;
    const TASK: Task = Task::Answer;

    async fn answer(self, node: &Rc<Node>) -> Option<AnswerTo<Self>> {
        if let Wanted::Records { position, .. } = self.wanted
            && node.leads()
            && node.slow.contains(&Task::Answer)
        {
            node.spawn(Task::Answer, async move |node| observe_log(node, position).await);
        }

        let wanted = self.wanted;
        let answered = node.member.answer_fetch(self, node.pause(25)).await;
        let answer = node.allow(excuses(node, node.id, wanted), "answer_fetch", answered)?;
        node.check(|ledger| ledger.serves(node.id, &answer));
        Some(answer)
    }
}

/// A fetch may fail only if it asks for a snapshot that the history has damaged.
fn excuses(node: &Node, leader: NodeId, wanted: Wanted) -> &'static [ErrorKind] {
    match wanted {
        Wanted::Snapshot { id, .. } if node.world.damaged.borrow().contains(&(leader, id)) => {
            &[ErrorKind::Corrupt]
        }
        _ => &[],
    }
}

/// Shows the ledger an answer of the log itself, which is sent to nobody. A member discards the answer if its leadership ends during the
/// read, but the log promises a consistent one also then.
async fn observe_log(node: &Node, asked: EpochEnd) {
    let mut answering = pin!(node.member.unchecked_log().answer_fetch(asked, 1500));
    let answered = match poll_immediate(&mut answering).await {
        Some(answered) => answered,
        None => {
            // Often long enough for another leader to replace the records that were read, and to commit its own.
            node.pause(400).await;
            answering.await
        }
    };

    if let Some(answer) = node.may_fail(answered) {
        node.check(|ledger| ledger.reads(asked, &answer));
    }
}
