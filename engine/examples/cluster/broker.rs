//! A broker follows the log without a vote, and keeps the partitions that the controllers give it.

use crate::{Result, tcp};
use kraftlog::codecs::uuid::Uuid;
use kraftlog::image::BrokerChange::{self, Follows, Leads, Lost};
use kraftlog::image::Image;
use kraftlog::prelude::*;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use tokio::net::TcpListener;

/// The leader of each partition, or -1. The key is a name such as `orders-0`, as for Kafka's directories.
pub(crate) type Partitions = BTreeMap<String, i32>;

/// A real broker has a directory with the records of each partition. This one has a file with their topics, numbers, and topic ids.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Stored {
    pub(crate) kept: BTreeSet<(String, i32, Uuid)>,
    /// Only an operator deletes these. They may come back.
    pub(crate) set_aside: BTreeSet<(String, i32, Uuid)>,
}

pub(crate) async fn run(node: &Member, file: &Path, listener: TcpListener) -> Result {
    // Until it has caught up, the loader has only an old state.
    let (mut loader, id) = (node.loader().clone(), node.id().0);
    let (mut old, mut new) = (Image::default(), loader.caught_up().await?);

    // While the broker was down, topics may have been deleted, and partitions moved.
    let mut stored = Stored::read(file)?;
    for lost in new.lost_partitions(id, stored.kept.clone()) {
        tracing::warn!("{}-{} with the topic id {} is set aside", lost.0, lost.1, lost.2);
        stored.kept.remove(&lost);
        stored.set_aside.insert(lost);
    }
    stored.write(file).await?;

    // A real broker serves the records of its partitions. This one only lists them.
    let (partitions, listed) = tokio::sync::watch::channel(Partitions::new());
    let mut server = Some(tcp::serve(listener, move |()| std::future::ready(listed.borrow().clone())));

    loop {
        let changes = Vec::from_iter(old.changes_for_broker(&new, id));
        if stored.apply(&changes) {
            stored.write(file).await?;
        }
        for change in changes {
            partitions.send_modify(|partitions| apply(partitions, change));
        }
        // It answers only when it has its first list.
        server.take().map(tokio::spawn);

        let Some(next) = loader.next().await? else { return Ok(()) };
        (old, new) = (new, next);
    }
}

/// The loader can skip images, so a topic may have been deleted and created again. The lost partitions come
/// first, so the new ones with the same names stay.
fn apply(partitions: &mut Partitions, change: BrokerChange<'_>) {
    match change {
        Lost(topic, partition) => partitions.remove(&format!("{}-{}", topic.name(), partition.id)),
        // A real broker would now accept writes, or fetch from the leader.
        Leads(topic, partition) | Follows(topic, partition) => {
            partitions.insert(format!("{}-{}", topic.name(), partition.id), partition.leader)
        }
        _ => None,
    };
}

impl Stored {
    /// True if a partition has come or gone.
    fn apply(&mut self, changes: &[BrokerChange<'_>]) -> bool {
        let mut has_changed = false;
        for change in changes {
            has_changed |= match change {
                Lost(topic, partition) => self.kept.remove(&(topic.name().into(), partition.id, topic.id())),
                Leads(topic, partition) | Follows(topic, partition) => {
                    // If the image was too old at a start, the partition comes back with its records.
                    let key = (topic.name().into(), partition.id, topic.id());
                    self.set_aside.remove(&key);
                    self.kept.insert(key)
                }
                _ => false,
            };
        }
        has_changed
    }

    pub(crate) fn read(file: &Path) -> Result<Stored> {
        match fs::read(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Stored::default()),
            bytes => {
                Ok(postcard::from_bytes(&bytes?).map_err(|error| format!("{}: {error}", file.display()))?)
            }
        }
    }

    /// A crash leaves the old file or the new one. The next start corrects an old one.
    #[allow(clippy::disallowed_methods, reason = "this file is the program's own")]
    async fn write(&self, file: &Path) -> Result {
        let (bytes, file) = (postcard::to_allocvec(self).map_err(io::Error::other)?, file.to_owned());
        let replace = move || {
            let next = file.with_extension("next");
            let mut out = File::create(&next)?;
            out.write_all(&bytes)?;
            out.sync_all()?;
            fs::rename(next, file)
        };
        Ok(tokio::task::spawn_blocking(replace).await??)
    }
}
