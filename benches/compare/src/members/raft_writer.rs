//! The durable log of a node of raft-rs: a raft-engine of its own, without compression.

use crate::raft_network::{Input, Network};
use kraftlog_benches::place::must;
use raft::prelude::{Entry, HardState, Message};
use raft_engine::{Config, Engine, LogBatch, MessageExt, ReadableSize};
use std::path::Path;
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

struct Writer<'a> {
    id: u64,
    engine: Engine,
    batch: LogBatch,
    network: &'a Network,
}

struct Entries;

impl MessageExt for Entries {
    type Entry = Entry;

    fn index(entry: &Entry) -> u64 {
        entry.index
    }
}

/// Opens the log of node `id`. Returns the function that takes its jobs.
pub(crate) fn start<'a>(
    scope: &'a Scope<'a, '_>,
    dir: &Path,
    id: u64,
    network: &'a Network,
    writes: Writes,
) -> Box<dyn FnMut(Job) + Send + 'a> {
    let config = Config {
        dir: dir.display().to_string(),
        batch_compression_threshold: ReadableSize(0),
        ..Config::default()
    };
    let engine = must(Engine::open(config), dir);
    let mut writer = Writer { id, engine, batch: LogBatch::default(), network };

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

impl Writer<'_> {
    /// The jobs share one write and one `fdatasync`.
    fn write(&mut self, jobs: Vec<Job>) {
        for job in &jobs {
            self.batch.add_entries::<Entries>(self.id, &job.entries).expect("the batch has space");
        }
        if let Some(state) = jobs.iter().rev().find_map(|job| job.hard_state.as_ref()) {
            self.batch.put_message(self.id, b"state".to_vec(), state).expect("a valid key");
        }
        if !self.batch.is_empty() {
            self.engine.write(&mut self.batch, true).expect("a durable write");
        }

        let number = jobs.last().expect("a job").number;
        jobs.into_iter().for_each(|job| self.network.deliver(job.messages));
        self.network.send(self.id, Input::Persisted(number));
    }
}
