//! The tasks that fetch records and snapshots, and that answer fetches.

use super::election;
use super::network::{AnswerTo, Request};
use super::node::{Node, Task};
use futures_util::future::poll_immediate;
use kraftlog::quorum::{FetchReply, FetchRequest, Follower, QuorumError, Wanted};
use kraftlog::{EpochEnd, ErrorKind, NodeId};
use std::pin::pin;
use std::rc::Rc;

/// Fetches whenever the node does not lead: also during its campaigns, and after it was removed from the voters.
pub(super) async fn fetch_always(node: &Rc<Node>) {
    let mut follower = node.member.follower();
    let mut is_served = false;

    while node.runs() {
        if !is_served || node.rng().bool() {
            node.pause(12).await;
        }
        is_served = fetch(node, &mut follower).await == Some(true);

        if let Some(answer) = node.stray::<FetchRequest>() {
            if node.chance(3) {
                node.spawn(Task::Fetch, async |node| follow_beside(node, answer).await);
            } else {
                apply(node, &mut follower, answer).await;
            }
        }
        if node.suffers("follower dropped", 200) {
            follower = node.member.follower();
        }
    }
}

/// A second follower, whose calls run at the same time as those of the first one.
async fn follow_beside(node: &Node, answer: AnswerTo<FetchRequest>) {
    apply(node, &mut node.member.follower(), answer).await;
}

async fn fetch(node: &Node, follower: &mut Follower) -> Option<bool> {
    if node.leads() {
        return None;
    }
    let mut request = node.must_work("the request of a follower", follower.request())?;
    node.check(|ledger| ledger.fetches(&request));

    // Small answers end inside of transactions and snapshots.
    let mut rng = node.rng();
    let bytes_max = if matches!(request.wanted, Wanted::Snapshot { .. }) { 6000 } else { 200 << rng.u8(..5) };
    request.bytes_max = rng.usize(1..bytes_max);

    let is_silent = node.now_ms() > node.memory.served_ms.get() + election::TIMEOUT_MS;
    let leader = request.leader.filter(|_| !is_silent || rng.bool());
    let to = leader.unwrap_or_else(|| node.world.setup.any_other(node.id, &mut rng));

    let answer = node.ask(to, request).await?;
    node.check(|ledger| ledger.is_told(&answer));
    apply(node, follower, answer).await
}

async fn apply(node: &Node, follower: &mut Follower, answer: AnswerTo<FetchRequest>) -> Option<bool> {
    if answer.result.is_ok() {
        node.world.ledger.borrow_mut().hears_leader(node.id, answer.epoch);
    }

    let (leader, wanted) = (answer.leader, answer.request.wanted);
    let is_transfer = matches!(answer.result, Ok(FetchReply::Snapshot(_)));
    let applying = node.may_drop(follower.apply(answer));
    let is_served = if is_transfer {
        let applied = node.run_as(Task::Transfer, applying).await?;
        node.allow(excuses(node, leader?, wanted), "a transfer", applied)?
    } else {
        let applied = applying.await?;
        if let Some(QuorumError::AheadOfLeader { leader, .. }) =
            applied.as_ref().err().and_then(|error| error.downcast_ref())
        {
            node.memory.ahead_of.set(Some(*leader));
            return Some(false);
        }
        node.must_work("a follower", applied)?
    };

    if is_served {
        node.memory.served_ms.set(node.now_ms());
        election::reset_timer(node);
    }
    Some(is_served)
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
