//! A broker follows the log without a vote, and keeps the partitions that the controllers give it.

use crate::tcp;
use kraftlog::image::BrokerChange::{self, Follows, Leads, Lost};
use kraftlog::image::Image;
use kraftlog::prelude::*;
use std::collections::BTreeMap;
use tokio::net::TcpListener;

/// The leader of each partition, or -1. The key is a name such as `orders-0`, as for Kafka's directories.
pub(crate) type Partitions = BTreeMap<String, i32>;

pub(crate) async fn run(node: &Member, listener: TcpListener) -> Result<(), EngineError> {
    // A real broker serves the records of its partitions. This one only lists them.
    let (partitions, listed) = tokio::sync::watch::channel(Partitions::new());
    tokio::spawn(tcp::serve(listener, move |()| std::future::ready(listed.borrow().clone())));

    // Until it has caught up, the loader has only an old state.
    let mut loader = node.loader().clone();
    loader.caught_up().await?;

    let mut old = Image::default();
    while let Some(new) = loader.next().await? {
        for change in old.changes_for_broker(&new, node.id().0) {
            partitions.send_modify(|partitions| apply(partitions, change));
        }
        old = new;
    }
    Ok(())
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
