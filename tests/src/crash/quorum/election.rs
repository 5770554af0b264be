//! The tasks that vote, begin an epoch, and follow its leader.

use super::node::{Node, Role, Task};
use super::records::Value;
use super::replication;
use kraftlog::{Epoch, EpochEnd, Leader, NodeId, VoteOutcome};
use kraftlog_codecs::{quorum::Vote, uuid::Uuid};
use std::rc::Rc;

/// Begins an election whenever the node has not heard of a leader for some time.
pub(super) async fn watch_leader(node: &Rc<Node>) {
    node.reset_election_timer();
    while node.runs() {
        node.pause(60).await;
        let silent_ms = node.world.now_ms() - node.memory.heard_ms.get();
        if silent_ms > 60 && !node.leads(node.memory.epoch.get()) {
            node.reset_election_timer();
            node.spawn(Task::Vote, campaign);
        }
    }
}

pub(super) async fn campaign(node: &Rc<Node>) -> Option<()> {
    let (me, epoch, position) = (node.id, Epoch(node.memory.epoch.get().0 + 1), node.log.position());
    node.enter(epoch);
    node.memory.role.set(Role::Candidate);
    vote(node, epoch, me, position).await?;
    // A truncation that began before the vote may have made the log shorter.
    let position = node.log.position();
    is_candidate(node, epoch).then_some(())?;
    for voter in node.peers() {
        node.spawn(Task::Vote, async move |node| {
            node.ask(voter, Task::Vote, async move |voter| vote(voter, epoch, me, position).await).await?;
            if is_candidate(node, epoch) {
                node.memory.role.set(Role::Unattached);
                node.check(|ledger| ledger.elected(me, epoch, position));
                node.spawn(Task::Lead, async move |node| lead(node, epoch, voter).await);
            }
            Some(())
        });
    }
    Some(())
}

fn is_candidate(node: &Node, epoch: Epoch) -> bool {
    node.memory.epoch.get() == epoch && node.memory.role.get() == Role::Candidate
}

/// `Some` if the vote is granted.
async fn vote(node: &Node, epoch: Epoch, candidate: NodeId, position: EpochEnd) -> Option<()> {
    node.enter(epoch);
    let request = Vote { id: candidate.0, directory_id: Uuid::ZERO };
    let outcome = node.must_work("a vote", node.log.vote(epoch, request, position).await)?;
    (outcome == VoteOutcome::Granted).then_some(())?;
    node.event("vote", format_args!("for {candidate} in epoch {epoch} with {position:?}"));
    node.check(|ledger| ledger.voted(node.id, epoch, candidate, position));
    node.reset_election_timer();
    Some(())
}

async fn lead(node: &Rc<Node>, epoch: Epoch, voter: NodeId) -> Option<()> {
    let me = node.log.voters()?.voters.into_iter().find(|voter| voter.id == node.id.0)?;
    let ticket = node.may_fail(node.log.become_leader(epoch, &me, &[node.id, voter]).await)?;
    let start = replication::queued(node, epoch, ticket, &[Value::LeaderChange]);
    node.event("leader", format_args!("of epoch {epoch} from offset {start}"));
    node.enter(epoch).then_some(())?;
    node.memory.role.set(Role::Leader { start, copied: start });
    let leader = Leader { node: node.id, epoch };
    for peer in node.peers() {
        node.spawn(Task::Lead, async move |node| {
            while node.leads(epoch) {
                let known = node.ask(peer, Task::Follow, async move |peer| follow(peer, leader).await).await;
                node.enter(known.unwrap_or(epoch));
                node.pause(30).await;
            }
        });
    }
    replication::append(node, epoch).await
}

/// Returns the newest epoch that this node knows.
async fn follow(node: &Node, leader: Leader) -> Option<Epoch> {
    if node.enter(leader.epoch) && node.memory.role.get() != Role::Follower(leader) {
        node.reset_election_timer();
        node.world.ledger.borrow_mut().knows_leader(node.id, leader.epoch);
        node.may_fail(node.log.follow(leader.epoch, leader.node).await)?;
        node.world.ledger.borrow_mut().recorded(node.id, leader.epoch);
        node.world.trace(node.id, format_args!("follows {leader}"));
        if node.enter(leader.epoch) {
            node.memory.role.set(Role::Follower(leader));
        }
    }
    Some(node.memory.epoch.get())
}
