//! What a node does with a leadership: its timers, the appends of its clients, and changes of the voters.

use super::node::{Node, Task};
use super::records::{self, Value, Voters};
use super::setup::{self, BATCH_RECORDS_MAX};
use super::world::Acknowledged;
use futures_util::future::{join, select};
use kraftlog::ErrorKind::{LeadershipEnded, Refused, Retry};
use kraftlog::quorum::{BeginEpochRequest, Commit, EndEpochRequest, Leadership, QuorumError};
use kraftlog::{Epoch, Leader, Offset};
use std::future::pending;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

/// Longer than an election takes, so that an old leader and a new one can work at the same time.
const CHECK_QUORUM_MS: u64 = 150;
const VOTER_CHANGE_TIMEOUT: Duration = Duration::from_millis(30);

/// The leadership ends with this task, or with a change of the voters that still has a clone.
pub(super) async fn lead(node: &Rc<Node>, leadership: Leadership) {
    // A hand-over refuses the clients, and must go on after that.
    let clients = pin!(join(serve_clients(node, &leadership), pending::<()>()));
    let timers = pin!(run_timers(node, &leadership));
    let work = select(timers, clients);

    // A program that does not wait for the end must be refused in its next call.
    if node.chance(2) {
        work.await;
    } else {
        select(pin!(leadership.ended()), work).await;
    }
    node.world.trace(node.id, format_args!("leaves epoch {}", leadership.epoch()));
}

async fn run_timers(node: &Rc<Node>, leadership: &Leadership) {
    let mut checked_ms = node.now_ms();
    loop {
        for request in leadership.announcements() {
            node.spawn(Task::Lead, async |node| announce(node, request).await);
        }
        node.pause(50).await;

        if node.now_ms() >= checked_ms + CHECK_QUORUM_MS {
            checked_ms = node.now_ms();
            if !check_quorum(node, leadership) {
                return;
            }
        }
        if node.suffers("leadership dropped", 60) {
            return;
        }
        if node.suffers("resignation", 60) {
            tell_successors(node, &leadership.resign());
        }
        if node.suffers("hand-over", 60) {
            tell_successors(node, &leadership.hand_over(node.pause(20)).await);
        }
    }
}

fn check_quorum(node: &Node, leadership: &Leadership) -> bool {
    let checked = leadership.check_quorum();
    match checked.as_ref().err().and_then(|error| error.downcast_ref()) {
        Some(QuorumError::NoMajority { .. }) => node.event("quorum check failed", ""),
        Some(QuorumError::LeaderCannotStore { .. }) => node.event("leader cannot store", ""),
        Some(QuorumError::MajorityCannotStore { .. }) => node.event("majority cannot store", ""),
        _ => {}
    }
    node.allow(&[LeadershipEnded], "check_quorum", checked).is_some()
}

async fn announce(node: &Node, request: BeginEpochRequest) -> Option<()> {
    let answer = node.ask(request.voter.id, request).await;
    let answer = node.stray::<BeginEpochRequest>().or(answer)?;

    node.must_work("learn", node.may_drop(node.member.learn(&answer)).await?)
}

fn tell_successors(node: &Rc<Node>, request: &EndEpochRequest) {
    for successor in &request.successors {
        let (to, request) = (successor.id, request.clone());
        node.spawn(Task::Lead, async move |node| node.ask(to, request).await);
    }
}

async fn serve_clients(node: &Rc<Node>, leadership: &Leadership) -> Option<()> {
    let activated = loop {
        if let Some(result) = node.may_drop(leadership.activate()).await {
            break result;
        }
    };
    node.allow(&[LeadershipEnded], "the activation", activated)?;
    node.check(|ledger| ledger.activated(node.id, leadership.epoch()));

    loop {
        node.pause(24).await;
        if node.chance(4) && node.world.setup.is_dynamic {
            let leadership = leadership.clone();
            node.spawn(Task::Lead, async move |node| change_voters(node, &leadership).await);
        } else if node.world.has_clients.get() {
            append(node, leadership)?;
        }
    }
}

fn append(node: &Rc<Node>, leadership: &Leadership) -> Option<()> {
    let mut rng = node.rng();
    let count = if rng.u8(..5) == 0 { BATCH_RECORDS_MAX + rng.i32(1..5) } else { rng.i32(1..3) };
    let names: Vec<String> = (0..count).map(|_| format!("{:x}", rng.u64(..))).collect();

    let queued = leadership.append(names.iter().map(|name| records::topic(name)));
    let commit = node.allow(&[LeadershipEnded], "an append", queued)?;

    let (epoch, called_ms) = (leadership.epoch(), node.now_ms());
    let values: Vec<Value> = names.iter().map(|name| Value::topic(name)).collect();
    node.spawn(Task::Lead, async move |node| {
        if let Some(end) = wait_for(node, epoch, &commit, &values).await {
            node.event("append acknowledged", end);
            let leader = Leader { node: node.id, epoch };
            node.world.acknowledged.set(Some(Acknowledged { called_ms, leader, end }));
        }
    });
    Some(())
}

/// Adds an observer that has fetched, or removes any node. The engine refuses a change that is not safe now.
async fn change_voters(node: &Rc<Node>, leadership: &Leadership) -> Option<()> {
    let mut rng = node.rng();
    let (event, queued) = if rng.u8(..3) == 0 {
        let removing = leadership.remove_voter(node.world.setup.any_other(node.id, &mut rng));
        ("voter removed", node.timeout(VOTER_CHANGE_TIMEOUT, removing).await?)
    } else {
        let voters = Voters::of(&node.member.voters());
        let mut observers = leadership.replicas();
        observers.retain(|replica| !voters.contains(replica.key.id));

        let key = rng.choice(observers)?.key;
        let adding = leadership.add_voter(key, vec![setup::endpoint(rng.u16(1..))]);
        ("voter added", node.timeout(VOTER_CHANGE_TIMEOUT, adding).await?)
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
