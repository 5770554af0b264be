//! An only voter with the partition of a topic beside its log.

use super::nodes::{CLUSTER, compact, refusal, topic};
use kraftlog::codecs::metadata::{ArrayBuf, MetadataRecord, PartitionRecord, RemoveTopicRecord};
use kraftlog::codecs::uuid::Uuid;
use kraftlog::io::rt::block_on;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use std::fs;
use std::future::ready;
use std::path::Path;
use std::time::Duration;

/// "The metadata log of my only controller was deleted. It began a cluster without topics, and the broker set all partitions aside."
#[test]
fn an_only_voter_without_records_does_not_lead_beside_a_partition_in_use() -> Result<(), EngineError> {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path().join("node");
    let config = NodeConfig::builder(NodeId(1), &dir).voter(NodeId(1), "host", 9093).build()?;
    let (in_use, stray) = (dir.join("orders-0"), dir.join(format!("orders-0.{:032}-stray", 1)));

    block_on(async {
        let request = FormatRequest::new(config.clone(), CLUSTER);
        format(&request).await?;
        fs::remove_dir_all(dir.join("__cluster_metadata-0")).unwrap();
        add_partition(&dir, "orders");

        let member = Member::start(config).await?;
        let refused = refusal(member.lead_alone().await);
        assert!(matches!(refused, QuorumError::LostLog { partition, .. } if partition.ends_with("orders-0")));
        let sleep = |time| member.unchecked_log().rt().sleep(time);
        let running = member.run(|_, _| ready(Err("no network")), sleep, sleep(Duration::from_secs(60)));
        assert!(matches!(refusal(running.await), QuorumError::LostLog { .. }));
        assert_eq!((member.election().epoch, member.ends().end), (Epoch::ZERO, Offset::ZERO));

        // Neither a partition that was set aside nor a directory without a topic id proves a loss.
        fs::rename(&in_use, &stray).unwrap();
        fs::create_dir(dir.join("notes-1")).unwrap();
        fs::create_dir(dir.join("notes-2")).unwrap();
        fs::write(dir.join("notes-2/partition.metadata"), "").unwrap();
        let leadership = member.lead_alone().await?;
        leadership.activate().await?;
        drop(leadership);
        member.close().await
    })
}

fn add_partition(dir: &Path, name: &str) {
    let partition = dir.join(format!("{name}-0"));
    fs::create_dir(&partition).unwrap();
    fs::write(partition.join("00000000000000000000.log"), "records").unwrap();
    fs::write(
        partition.join("partition.metadata"),
        format!("version: 0\ntopic_id: {}", topic(name).topic_id),
    )
    .unwrap();
}

/// Creates a topic with one partition on node 1.
async fn create(leadership: &Leadership, name: &str) -> Result<Offset, EngineError> {
    let (brokers, directories) =
        (ArrayBuf::of([1]).unwrap(), ArrayBuf::of([Uuid::from_halves(9, 9)]).unwrap());
    let partition = PartitionRecord {
        topic_id: topic(name).topic_id,
        partition_id: 0,
        replicas: brokers.array(),
        isr: brokers.array(),
        directories: directories.array(),
        ..Default::default()
    };
    leadership.append([MetadataRecord::from(topic(name)), partition.into()])?.committed().await
}

/// The log has the topics `in-snapshot` and `in-log`. It has the deletion of `deleted`, but not its creation. Each has a partition.
async fn stopped_node(dir: &Path) -> Result<NodeConfig, EngineError> {
    let config = NodeConfig::builder(NodeId(1), dir).voter(NodeId(1), "host", 9093).build()?;
    format(&FormatRequest::new(config.clone(), CLUSTER)).await?;
    let member = Member::start(config.clone()).await?;
    let leadership = member.lead_alone().await?;
    leadership.activate().await?;

    create(&leadership, "in-snapshot").await?;
    create(&leadership, "deleted").await?;
    compact(&member).await;

    let removal = RemoveTopicRecord { topic_id: topic("deleted").topic_id, ..Default::default() };
    let end = leadership.append([removal])?.committed().await?;
    member.loader().wait_for(end).await?;
    member.loader().write_snapshot().await?;

    create(&leadership, "in-log").await?;
    member.close().await?;

    for name in ["in-snapshot", "deleted", "in-log"] {
        add_partition(dir, name);
    }
    Ok(config)
}

/// Follows the advice of the refusal.
async fn assert_leads_only_without(member: &Member, partition: &Path) -> Result<(), EngineError> {
    let before = (member.election(), member.ends().end);
    let refused = refusal(member.lead_alone().await);
    assert!(
        matches!(&refused, QuorumError::LostLog { partition: named, .. } if named == partition),
        "{refused}"
    );
    assert_eq!((member.election(), member.ends().end), before);

    let outside = tempfile::tempdir().unwrap();
    fs::rename(partition, outside.path().join("partition")).unwrap();
    member.lead_alone().await?.activate().await?;
    member.close().await
}

/// "I copied yesterday's metadata log back. The controller led, and the broker set the partitions of today's topic aside."
#[test]
fn an_only_voter_does_not_lead_a_log_that_is_older_than_a_partition() -> Result<(), EngineError> {
    let dir = tempfile::tempdir().unwrap();

    block_on(async {
        let config = stopped_node(dir.path()).await?;
        add_partition(dir.path(), "newer");

        assert_leads_only_without(&Member::start(config).await?, &dir.path().join("newer-0")).await
    })
}

#[test]
fn the_partition_of_a_deleted_topic_is_accepted_as_long_as_the_log_has_the_deletion()
-> Result<(), EngineError> {
    let dir = tempfile::tempdir().unwrap();

    block_on(async {
        let config = stopped_node(dir.path()).await?;
        let member = Member::start(config.clone()).await?;
        member.lead_alone().await?.activate().await?;
        compact(&member).await;
        member.close().await?;

        assert_leads_only_without(&Member::start(config).await?, &dir.path().join("deleted-0")).await
    })
}
