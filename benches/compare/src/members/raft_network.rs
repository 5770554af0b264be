//! The channels between the nodes of raft-rs, their writers, and their clients.

use raft::prelude::Message;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;

pub(crate) enum Input {
    /// The data of an entry. The answer comes when the leader has applied it.
    Proposal(Vec<u8>, oneshot::Sender<()>),
    Message(Message),
    /// The writes up to the `Ready` with this number are done.
    Persisted(u64),
    /// The leader tells its followers what is committed.
    Heartbeat,
    Stop,
}

/// The inbox of each node, and the last index that it has applied.
pub(crate) struct Network {
    inboxes: Vec<Sender<Input>>,
    applied: Vec<AtomicU64>,
}

impl Network {
    pub(crate) fn new(nodes: usize) -> (Arc<Network>, Vec<Receiver<Input>>) {
        let (inboxes, receivers) = (0..nodes).map(|_| channel()).unzip();
        let applied = (0..nodes).map(|_| AtomicU64::new(0)).collect();
        (Arc::new(Network { inboxes, applied }), receivers)
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = u64> {
        1..=self.inboxes.len() as u64
    }

    pub(crate) fn applied(&self) -> impl Iterator<Item = u64> {
        self.applied.iter().map(|index| index.load(Relaxed))
    }

    pub(crate) fn set_applied(&self, id: u64, index: u64) {
        self.applied[id as usize - 1].store(index, Relaxed);
    }

    /// A node that has stopped gets nothing.
    pub(crate) fn send(&self, to: u64, input: Input) {
        let _ = self.inboxes[to as usize - 1].send(input);
    }

    pub(crate) fn deliver(&self, messages: Vec<Message>) {
        messages.into_iter().for_each(|message| self.send(message.to, Input::Message(message)));
    }
}
