//! Gives the writes of a node of raft-rs to its durable log.

use crate::raft_log::Log;
use crate::raft_network::{Input, Network};
use raft::prelude::{Entry, HardState, Message};
use std::sync::mpsc::channel;
use std::thread::Scope;

/// Which thread writes and syncs.
#[derive(Clone, Copy)]
pub(crate) enum Writes {
    /// That of the node, which saves two wake-ups.
    InNode,
    /// Another one, so that the node continues meanwhile. raft-rs calls this "async ready".
    OnThread,
}

/// What one `Ready` asks for.
pub(crate) struct Job {
    pub(crate) number: u64,
    pub(crate) hard_state: Option<HardState>,
    pub(crate) entries: Vec<Entry>,
    /// These are sent after the sync.
    pub(crate) messages: Vec<Message>,
}

struct Writer<'a, L> {
    id: u64,
    log: L,
    network: &'a Network,
}

/// Returns the function that takes the jobs of node `id`.
pub(crate) fn start<'a>(
    scope: &'a Scope<'a, '_>,
    log: impl Log,
    id: u64,
    network: &'a Network,
    writes: Writes,
) -> Box<dyn FnMut(Job) + Send + 'a> {
    let mut writer = Writer { id, log, network };

    match writes {
        Writes::InNode => Box::new(move |job| writer.write(vec![job])),
        Writes::OnThread => {
            let (queue, jobs) = channel();
            scope.spawn(move || {
                for first in &jobs {
                    writer.write(std::iter::once(first).chain(jobs.try_iter()).collect());
                }
            });
            Box::new(move |job| queue.send(job).expect("the writer runs"))
        }
    }
}

impl<L: Log> Writer<'_, L> {
    /// The jobs share one write and one sync.
    fn write(&mut self, mut jobs: Vec<Job>) {
        let entries = Vec::from_iter(jobs.iter_mut().flat_map(|job| std::mem::take(&mut job.entries)));
        if let Some(state) = jobs.iter().rev().find_map(|job| job.hard_state.as_ref()) {
            self.log.write(state, &entries);
        }

        let number = jobs.last().expect("a job").number;
        jobs.into_iter().for_each(|job| self.network.deliver(job.messages));
        self.network.send(self.id, Input::Persisted(number));
    }
}
