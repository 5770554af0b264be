//! An only voter with the partition of a topic beside its log.

use super::nodes::{CLUSTER, refusal};
use kraftlog::io::rt::block_on;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use std::fs;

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
        fs::create_dir(&in_use).unwrap();
        fs::write(in_use.join("partition.metadata"), format!("version: 0\ntopic_id: {CLUSTER}")).unwrap();

        let member = Member::start(config.clone()).await?;
        let refused = refusal(member.lead_alone().await);
        assert!(matches!(refused, QuorumError::LostLog { partition, .. } if partition.ends_with("orders-0")));
        assert_eq!((member.election().epoch, member.ends().end), (Epoch::ZERO, Offset::ZERO));

        // Neither a partition that was set aside nor a directory without a topic id proves a loss.
        fs::rename(&in_use, &stray).unwrap();
        fs::create_dir(dir.join("notes-1")).unwrap();
        fs::create_dir(dir.join("notes-2")).unwrap();
        fs::write(dir.join("notes-2/partition.metadata"), "").unwrap();
        let leadership = member.lead_alone().await?;
        leadership.activate().await?;
        drop(leadership);
        member.close().await?;

        // A log with records is not compared with the partitions.
        fs::rename(&stray, &in_use).unwrap();
        let member = Member::start(config).await?;
        let _leadership = member.lead_alone().await?;
        member.close().await
    })
}
