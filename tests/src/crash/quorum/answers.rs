//! What the receiver of a request does, and what the ledger sees of that.

use super::node::{Node, Task};
use futures_util::future::poll_immediate;
use kraftlog::quorum::{Answer, FetchRequest, Request, Response, VoteRequest, Wanted};
use kraftlog::{EpochEnd, ErrorKind, NodeId};
use std::pin::pin;
use std::rc::Rc;

pub(super) fn task_for(request: &Request) -> Task {
    match request {
        Request::Vote(_) => Task::Vote,
        Request::Fetch(_) => Task::Answer,
        _ => Task::Follow,
    }
}

pub(super) async fn answer(node: &Rc<Node>, request: Request) -> Option<Response> {
    let mut wanted = None;
    match &request {
        Request::BeginEpoch(request, _) => node.check(|ledger| ledger.names(request.leader)),
        Request::EndEpoch(request) => node.check(|ledger| ledger.names(request.leader)),
        Request::Fetch(request) => {
            wanted = Some(request.wanted);
            may_observe_log(node, request);
        }
        _ => {}
    }

    let answered = node.member.answer(request, |_| node.pause(25)).await;
    let allowed = wanted.map(|wanted| excuses(node, node.id, wanted)).unwrap_or_default();
    let response = node.allow(allowed, "an answer", answered)?;

    match &response {
        Response::Vote(answer) => check_vote(node, answer),
        Response::Fetch(answer, _) => {
            node.check(|ledger| ledger.serves(node.id, answer).and(ledger.answers(answer)))
        }
        Response::BeginEpoch(answer) => node.check(|ledger| ledger.answers(answer)),
        Response::EndEpoch(answer) => node.check(|ledger| ledger.answers(answer)),
        other => panic!("the ledger cannot judge {other:?}"),
    }
    Some(response)
}

fn check_vote(node: &Node, answer: &Answer<VoteRequest, bool>) {
    let VoteRequest { candidate, epoch, position, is_pre_vote, .. } = answer.request;
    if answer.result == Ok(true) && !is_pre_vote {
        node.event("vote", format_args!("for {} in epoch {epoch} with {position:?}", candidate.id));
        node.check(|ledger| ledger.grants(node.id, &answer.request));
    }
    node.check(|ledger| ledger.answers(answer));
}

fn may_observe_log(node: &Rc<Node>, request: &FetchRequest) {
    if let Wanted::Records { position, .. } = request.wanted
        && node.leads()
        && node.slow.contains(&Task::Answer)
    {
        node.spawn(Task::Answer, async move |node| observe_log(node, position).await);
    }
}

/// A fetch may fail only if it asks for a snapshot that the history has damaged.
pub(super) fn excuses(node: &Node, leader: NodeId, wanted: Wanted) -> &'static [ErrorKind] {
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
