//! What a node does with a leadership: the appends and reads of its clients, and changes of the voters.

use super::node::{Node, Task};
use super::records::{self, Value};
use super::register::compare_and_set;
use super::setup::{self, BATCH_RECORDS_MAX};
use super::world::Acknowledged;
use futures_util::FutureExt;
use kraftlog::ErrorKind::{LeadershipEnded, Refused, Retry};
use kraftlog::bare_log::Isolation;
use kraftlog::quorum::{Commit, Leadership};
use kraftlog::{Epoch, Leader, Offset, ReplicaKey};
use std::rc::Rc;
use std::time::Duration;

const VOTER_CHANGE_TIMEOUT: Duration = Duration::from_millis(30);

pub(super) async fn lead_always(node: &Rc<Node>) -> Option<()> {
    loop {
        let leadership =
            node.must_work("the wait for a leadership", node.member.wait_for_leadership().await)?;
        node.check(|ledger| ledger.activated(node.id, leadership.epoch()));

        let clone = leadership.clone();
        node.spawn(Task::Lead, async move |node| serve_clients(node, &clone).await);
        leadership.ended().await;
        node.world.trace(node.id, format_args!("leaves epoch {}", leadership.epoch()));
    }
}

/// It does not wait for the end of the leadership, so its next call must be refused.
async fn serve_clients(node: &Rc<Node>, leadership: &Leadership) -> Option<()> {
    // A leader whose records are all committed has the fewest signs of a successor.
    let only_reads = node.chance(4);

    loop {
        node.pause(if node.world.catch_up.get().is_some() { 96 } else { 24 }).await;
        let clone = leadership.clone();
        if node.chance(3) {
            node.spawn(Task::Lead, async move |node| read(node, &clone).await);
        }

        let clone = leadership.clone();
        let is_quiet = !node.world.has_clients.get() || (only_reads && !node.world.clock.is_calm());
        if node.chance(3) {
            node.spawn(Task::Lead, async move |node| compare_and_set(node, &clone, !is_quiet).await);
        }

        let clone = leadership.clone();
        if is_quiet {
            node.allow(&[LeadershipEnded], "the wait for room", leadership.room().await)?;
        } else if node.chance(4) && node.world.setup.changes_voters {
            node.spawn(Task::Lead, async move |node| change_voters(node, &clone).await);
        } else {
            // Appends that wait together can share a batch.
            let count = if node.chance(4) { 2 } else { 1 };
            (0..count).try_for_each(|_| append(node, leadership))?;
        }

        if node.suffers("resignation", 120) {
            let _ = leadership.resign();
        }
        if node.suffers("hand-over", 120) {
            let _ = leadership.hand_over(node.pause(20)).await;
        }
    }
}

pub(super) async fn read(node: &Node, leadership: &Leadership) -> Option<()> {
    node.show();
    let committed = node.world.ledger.borrow().committed_end();
    if leadership.image().is_ok_and(|image| Offset(image.provenance().end_offset) < committed) {
        node.event("read on a deposed leader", "");
    }

    let image = node.allow(&[LeadershipEnded], "a read", node.may_drop(leadership.read()).await?)?;
    node.check(|ledger| ledger.answers_read(committed, &image));
    node.event("read answered", committed);
    Some(())
}

fn append(node: &Rc<Node>, leadership: &Leadership) -> Option<()> {
    let mut rng = node.rng();
    let count = if rng.u8(..5) == 0 { BATCH_RECORDS_MAX + rng.i32(1..5) } else { rng.i32(1..3) };
    let names: Vec<String> = (0..count).map(|_| format!("{:x}", rng.u64(..))).collect();
    append_topics(node, leadership, &names)
}

/// Appends one batch of about this size, if the node leads.
pub(super) fn append_large(node: &Rc<Node>, bytes: usize) -> Option<()> {
    let (mut rng, padding) = (node.rng(), "x".repeat(bytes / BATCH_RECORDS_MAX as usize));
    let names: Vec<String> = (0..BATCH_RECORDS_MAX).map(|_| format!("{:x}{padding}", rng.u64(..))).collect();
    append_topics(node, &node.member.leadership()?, &names)
}

fn append_topics(node: &Rc<Node>, leadership: &Leadership, names: &[String]) -> Option<()> {
    let queued = leadership.append(names.iter().map(|name| records::topic(name)));
    let commit = node.allow(&[LeadershipEnded], "an append", queued)?;

    let (epoch, called_ms) = (leadership.epoch(), node.now_ms());
    let values: Vec<Value> = names.iter().map(|name| Value::topic(name)).collect();
    node.spawn(Task::Lead, async move |node| {
        if let Some(end) = wait_for(node, epoch, &commit, &values).await {
            node.event("append acknowledged", end);
            if is_inside_batch(node, end) {
                node.event("append in a shared batch acknowledged", end);
            }

            let leader = Leader { node: node.id, epoch };
            node.world.acknowledged.set(Some(Acknowledged { called_ms, leader, end }));
        }
    });
    Some(())
}

/// False also if the batch is not in memory.
fn is_inside_batch(node: &Node, end: Offset) -> bool {
    let read = node.member.unchecked_log().read(end - 1, Isolation::Committed, 1).now_or_never();
    matches!(read, Some(Ok(batch)) if batch.next > end)
}

/// Upgrades a static quorum. In a dynamic one, it adds a controller that has fetched, or moves or removes any
/// controller. The engine refuses a change that is not safe now.
async fn change_voters(node: &Rc<Node>, leadership: &Leadership) -> Option<()> {
    let mut rng = node.rng();
    let endpoints = vec![setup::endpoint(rng.u16(1..))];

    let (event, queued) = match rng.u8(..7) {
        _ if node.member.kraft_version() == 0 => {
            ("quorum upgraded", node.may_drop(leadership.upgrade_kraft_version()).await?)
        }
        0 => {
            let key = ReplicaKey::from(&rng.choice(node.member.voters())?);
            ("address updated", leadership.update_voter(key, endpoints))
        }
        1..3 => {
            let removing = leadership.remove_voter(node.world.setup.any_other(node.id, &mut rng));
            ("voter removed", node.timeout(VOTER_CHANGE_TIMEOUT, removing).await?)
        }
        _ => {
            let mut observers = leadership.replicas();
            observers.retain(|replica| !replica.is_voter && !node.world.setup.is_broker(replica.key.id));

            let adding = leadership.add_voter(rng.choice(observers)?.key, endpoints);
            ("voter added", node.timeout(VOTER_CHANGE_TIMEOUT, adding).await?)
        }
    };
    let commit = node.allow(&[LeadershipEnded, Refused, Retry], "a change of the voters", queued)?;
    node.show();

    let epoch = leadership.epoch();
    node.spawn(Task::ChangeVoters, async move |node| {
        wait_for(node, epoch, &commit, &[]).await.map(|end| node.event(event, end))
    });
    Some(())
}

async fn wait_for(node: &Node, epoch: Epoch, commit: &Commit, values: &[Value]) -> Option<Offset> {
    let result = node.may_drop(commit.committed()).await?;
    let Some(end) = node.allow(&[LeadershipEnded], "the wait for a commit", result) else {
        node.event("outcome unknown", "");
        return None;
    };

    node.check(|ledger| ledger.acknowledges(epoch, end, values));
    Some(end)
}
