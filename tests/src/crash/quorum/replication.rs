//! The tasks that append, commit, fetch, and transfer snapshots.

use super::node::{Node, Role, Task};
use super::records::{self, Value};
use kraftlog::snapshot::SnapshotReceiver;
use kraftlog::{Epoch, EpochEnd, FetchAnswer, FetchOutcome, Leader, Offset, Ticket};
use std::rc::Rc;

/// Appends data and voter sets while the node leads.
pub(super) async fn append(node: &Rc<Node>, epoch: Epoch) -> Option<()> {
    let mut rng = node.rng();
    // With a watch, followers can fetch what is not durable here.
    let _watch = rng.bool().then(|| node.log.watch());
    while node.leads(epoch) {
        node.pause(20).await;
        let values = if rng.u8(..12) == 0 {
            vec![Value::Version, Value::Voters(rng.u16(1..))]
        } else {
            (0..rng.u8(1..4)).map(|_| Value::Data(rng.u64(..))).collect()
        };
        let ticket = node.may_fail(node.log.append_as_leader(epoch, records::encode(epoch, &values)))?;
        queued(node, epoch, ticket, &values);
    }
    Some(())
}

/// Notes an append of the leader, which counts in the majority when it is durable. Returns its first offset.
pub(super) fn queued(node: &Rc<Node>, epoch: Epoch, ticket: Ticket, values: &[Value]) -> Offset {
    let first = Offset(*ticket.offsets().start());
    node.check(|ledger| ledger.appended(epoch, first, values));
    node.spawn(Task::Lead, async move |node| {
        node.may_fail(ticket.durable().await);
        commit(node, epoch, Offset::ZERO);
    });
    first
}

/// Commits what the leader and a follower have, once this includes a record of the epoch.
fn commit(node: &Node, epoch: Epoch, fetched: Offset) {
    let (Role::Leader { start, copied }, true) = (node.memory.role.get(), node.leads(epoch)) else { return };
    let copied = copied.max(fetched);
    node.memory.role.set(Role::Leader { start, copied });
    let end = copied.min(node.log.durable_end());
    if end > start.max(node.log.high_watermark()) {
        node.event("commit", end);
        node.check(|ledger| ledger.commit(epoch, end));
        node.log.update_high_watermark(end);
    }
}

async fn answer(node: &Node, epoch: Epoch, asked: EpochEnd) -> Option<FetchAnswer> {
    node.leads(epoch).then_some(())?;
    let answer =
        node.must_work("answer_fetch", node.log.answer_fetch(asked, node.rng().usize(1..1500)).await)?;
    node.check(|ledger| ledger.answered(asked, &answer));
    if matches!(answer, FetchAnswer::Records { .. }) {
        commit(node, epoch, asked.end_offset);
    }
    node.leads(epoch).then_some(answer)
}

/// Fetches whenever the node follows a leader.
pub(super) async fn fetch_always(node: &Rc<Node>) {
    while node.runs() {
        node.pause(8).await;
        // Rarely during a transfer, so that most transfers have no second one beside them.
        let waits = node.memory.tasks.borrow().contains(&Task::Transfer) && node.rng().u8(..16) > 0;
        if let (Role::Follower(leader), false) = (node.memory.role.get(), waits) {
            fetch(node, leader).await;
        }
    }
}

async fn fetch(node: &Rc<Node>, leader: Leader) -> Option<()> {
    let asked = node.log.durable_position();
    let answer = node
        .ask(leader.node, Task::Answer, async move |peer| answer(peer, leader.epoch, asked).await)
        .await?;
    node.reset_election_timer();
    if let FetchAnswer::Records { high_watermark, .. } = answer {
        node.check(|ledger| ledger.told(node.id, leader.epoch, high_watermark));
    }
    if node.rng().u8(..8) == 0 {
        // The network delivers the answer a second time.
        let answer = answer.clone();
        node.spawn(Task::Fetch, async move |node| {
            node.pause(50).await;
            apply(node, leader, asked, answer).await
        });
    }
    apply(node, leader, asked, answer).await
}

async fn apply(node: &Rc<Node>, leader: Leader, asked: EpochEnd, answer: FetchAnswer) -> Option<()> {
    match node.may_fail(node.log.apply_fetch(leader, asked, answer).await)? {
        FetchOutcome::Queued(ticket) => {
            let appended = node.may_fail(ticket.durable().await)?;
            node.world.trace(node.id, format_args!("{appended:?} from {leader}"));
        }
        FetchOutcome::Truncated(end) => node.event("truncation", format_args!("of {asked:?} to {end}")),
        FetchOutcome::Snapshot(receiver) => {
            node.spawn(Task::Transfer, async |node| transfer(node, receiver).await)
        }
        FetchOutcome::Nothing => {}
    }
    Some(())
}

async fn transfer(node: &Node, mut receiver: SnapshotReceiver) -> Option<()> {
    let (id, leader) = (receiver.id(), receiver.leader());
    while !receiver.is_complete() {
        let position = receiver.position();
        let part = node.ask(leader.node, Task::Answer, async move |peer| {
            peer.leads(leader.epoch).then_some(())?;
            peer.may_fail(peer.log.snapshot_bytes(id, position, peer.rng().usize(1..3000)).await)
        });
        node.may_fail(receiver.write(leader, part.await?).await)?;
        node.reset_election_timer();
    }
    node.may_fail(receiver.finish().await)?;
    node.event("snapshot received", id);
    Some(())
}
