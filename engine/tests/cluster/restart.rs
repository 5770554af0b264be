//! The file `broker.rs` of the example, on a node that is its own only voter.

use crate::broker::{self, Partitions, Stored};
use crate::tcp::Pool;
use kraftlog::codecs::metadata::{ArrayBuf, PartitionRecord, RemoveTopicRecord, TopicRecord};
use kraftlog::codecs::uuid::Uuid;
use kraftlog::prelude::*;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

#[tokio::test]
async fn a_broker_sets_aside_what_it_has_lost_while_it_was_down() {
    let folder = tempfile::tempdir().unwrap();
    let (directory, file) = (folder.path().join("node"), folder.path().join("stored"));
    let config =
        NodeConfig::builder(NodeId(1), directory).voter(NodeId(1), "127.0.0.1", 9093).build().unwrap();
    format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await.unwrap();
    let [old, gone, stays, new] = [1, 2, 3, 4].map(|number| Uuid::from_halves(1, number));
    let set = |all: &[(&str, i32, Uuid)]| {
        BTreeSet::from_iter(all.iter().map(|one| (one.0.to_owned(), one.1, one.2)))
    };

    let node = Member::start(config).await.unwrap();
    let leadership = node.lead_alone().await.unwrap();
    leadership.activate().await.unwrap();
    for (name, id, partitions) in [("orders", old, 2), ("gone", gone, 1), ("stays", stays, 1)] {
        create(&node, &leadership, name, id, partitions).await;
    }
    run_until_it_lists(&node, &file, &["orders-0", "orders-1", "gone-0", "stays-0"]).await;

    let removals = [old, gone].map(|topic_id| RemoveTopicRecord { topic_id, ..Default::default() });
    leadership.append(removals).unwrap().committed().await.unwrap();
    create(&node, &leadership, "orders", new, 1).await;
    run_until_it_lists(&node, &file, &["orders-0", "stays-0"]).await;

    let stored = Stored::read(&file).unwrap();
    assert_eq!(stored.kept, set(&[("orders", 0, new), ("stays", 0, stays)]));
    assert_eq!(stored.set_aside, set(&[("orders", 0, old), ("orders", 1, old), ("gone", 0, gone)]));

    // As if the image of that start had been too old.
    create(&node, &leadership, "gone", gone, 1).await;
    run_until_it_lists(&node, &file, &["orders-0", "stays-0", "gone-0"]).await;
    assert_eq!(Stored::read(&file).unwrap().set_aside, set(&[("orders", 0, old), ("orders", 1, old)]));
    node.close().await.unwrap();
}

async fn create(node: &Member, leadership: &Leadership, name: &str, topic_id: Uuid, partitions: i32) {
    let replicas = ArrayBuf::of([1]).unwrap();
    let topic = MetadataRecord::from(TopicRecord { name, topic_id, ..Default::default() });
    let partitions =
        (0..partitions).map(|id| PartitionRecord::created(topic_id, id, replicas.array()).into());

    let end = leadership.append([topic].into_iter().chain(partitions)).unwrap().committed().await.unwrap();
    node.loader().wait_for(end).await.unwrap();
}

async fn run_until_it_lists(node: &Member, file: &Path, names: &[&str]) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, pool) = (listener.local_addr().unwrap().to_string(), Pool::default());
    let expected = Partitions::from_iter(names.iter().map(|name| (name.to_string(), 1)));

    let listed = async {
        while pool.call::<Partitions>(&address, &()).await.unwrap() != expected {
            sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::select! {
        ended = broker::run(node, file, listener) => panic!("{ended:?}"),
        listed = timeout(Duration::from_secs(60), listed) => listed.unwrap(),
    }
}
