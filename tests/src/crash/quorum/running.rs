//! The loop of the engine on the simulated network, and the check of its troubles.

use super::node::Node;
use super::{election, replication};
use futures_util::future::{Either, select};
use kraftlog::ErrorKind;
use kraftlog::quorum::{Peer, QuorumError, Request, Response};
use std::future::poll_fn;
use std::mem::discriminant;
use std::pin::pin;
use std::rc::Rc;

/// Sometimes stops or drops the loop, and runs it again.
pub(super) async fn run_always(node: &Rc<Node>) {
    loop {
        // No timer decides about safety, so some end late.
        let sleep = |time| node.delays.rt.sleep(if node.chance(6) { time * 4 } else { time });
        let send = async |to, request| send(node, to, request).await.ok_or("it is lost");
        let mut running = pin!(node.member.run(send, sleep, wait_for_fault(node, "loop stopped")));

        // The only voter of a quorum sends nothing, so the ledger has to see each step.
        let watched = poll_fn(|context| {
            node.show();
            let polled = running.as_mut().poll(context);
            check_obstacle(node);
            polled
        });

        if let Either::Left((ended, _)) = select(watched, pin!(wait_for_fault(node, "loop dropped"))).await
            && node.must_work("the loop", ended).is_none()
        {
            return;
        }
    }
}

async fn wait_for_fault(node: &Node, fault: &'static str) {
    loop {
        node.pause(100).await;
        if node.suffers(fault, 60) {
            return;
        }
    }
}

async fn send(node: &Rc<Node>, to: Peer, request: Request) -> Option<Response> {
    let to = to.id.unwrap_or_else(|| node.world.setup.any_other(node.id, &mut node.rng()));
    match request {
        Request::Vote(request) => election::ask_for_vote(node, request).await.ok().map(Response::Vote),
        Request::Fetch(request) => replication::fetch(node, to, request).await,
        request => {
            let response = node.ask(to, request).await;
            node.stray(|old| matches!(old, Response::BeginEpoch(_))).or(response)
        }
    }
}

/// The loop continues after most errors. Only those that a fault explains may happen.
fn check_obstacle(node: &Node) {
    use QuorumError as E;

    let obstacle = node.member.obstacle();
    let kind = obstacle.as_ref().map(discriminant);
    let is_new = node.memory.obstacle.replace(kind) != kind;
    let Some(obstacle) = obstacle else { return };

    let event = match &obstacle {
        E::NoMajority { .. } => "quorum check failed",
        E::LeaderCannotStore { .. } => "leader cannot store",
        E::StuckLoader { .. } => "leader with a stuck loader",
        E::MajorityCannotStore { .. } => "majority cannot store",
        E::NotElected { .. } | E::SlowDisk { .. } => "campaign lost",
        E::NoLeader | E::NotServed { .. } => "not served",
        E::AheadOfLeader { leader, .. } => {
            node.memory.ahead_of.set(Some(*leader));
            "not served"
        }
        refusal if election::is_usual(refusal) => "campaign refused",
        _ => {
            let excuses = [node.memory.transfer_excuses.get(), &[ErrorKind::LeadershipEnded]].concat();
            node.allow::<()>(&excuses, "a step of the loop", Err(obstacle.clone().into()));
            "step failed"
        }
    };
    if is_new {
        node.event(event, obstacle);
    }
}
