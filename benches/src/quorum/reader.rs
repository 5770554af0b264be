//! The loop of a broker in `docs/embedding.md`. It finds each change of its partitions, and does nothing with it.

use kraftlog::image::Image;
use kraftlog::loader::Loader;
use kraftlog::prelude::*;
use std::hint::black_box;
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The broker for which each reader asks, on any node. It has replicas in the generated clusters.
pub(super) const BROKER: NodeId = NodeId(0);

/// The state of the loop between two images.
pub struct Reader {
    loader: Loader,
    old: Image,
    changes: usize,
}

/// Shows how far a reader has come that runs as a task.
pub(super) struct Progress(watch::Receiver<Seen>);

#[derive(Clone, Copy, Default)]
struct Seen {
    end_offset: i64,
    changes: usize,
}

impl Reader {
    /// Waits until the loader has caught up, and reads the first image.
    pub async fn start(member: &Member) -> Reader {
        let mut reader = Reader { loader: member.loader().clone(), old: Image::default(), changes: 0 };
        reader.loader.caught_up().await.expect("the loader runs");
        reader.read_next().await;
        reader
    }

    /// Reads images until it has seen all records below `end`.
    pub async fn read_until(&mut self, end: Offset) {
        while self.seen().end_offset < end.0 {
            self.read_next().await;
        }
    }

    /// Continues the loop as a task. End that before the node closes.
    pub(super) fn spawn(mut self, tasks: &mut JoinSet<()>) -> Progress {
        let (progress, receiver) = watch::channel(self.seen());
        tasks.spawn_local(async move {
            loop {
                self.read_next().await;
                progress.send_replace(self.seen());
            }
        });
        Progress(receiver)
    }

    async fn read_next(&mut self) {
        let new = self.loader.next().await.expect("the loader runs").expect("the log is open");
        for change in self.old.changes_for_broker(&new, BROKER.0) {
            black_box(change);
            self.changes += 1;
        }
        self.old = new;
    }

    fn seen(&self) -> Seen {
        Seen { end_offset: self.old.provenance().end_offset, changes: self.changes }
    }
}

impl Progress {
    /// Waits until the reader has seen all records below `end`. Returns the number of its changes so far.
    pub(super) async fn wait_for(&self, end: Offset) -> usize {
        let mut receiver = self.0.clone();
        let seen = receiver.wait_for(|seen| seen.end_offset >= end.0).await;
        seen.expect("the reader runs").changes
    }
}
