//! A state that no files have as their end: that of an earlier point, of a new cluster, or after a fit. It is written as one snapshot.
//!
//! The changes of a fit must be in the newest snapshot, and not only in records after it. A broker may compare its partitions with the first
//! state that it loads, so that state must already be right.

use super::copy::LogCopy;
use super::error::RestoreError;
use super::fit::{Doubt, Fit};
use super::request::RestoreRequest;
use super::source::Rebuild;
use super::split_batch::refuse_half_request;
use crate::offline::{Point, State, state_at};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::names;
use kraftlog_core::format::{FormatRequest, QuorumArgument};
use kraftlog_core::internal::{
    Head, RECORDS_MODE, SNAPSHOT_MODE, SnapshotEncoder, first_records, records_of_leader,
};
use kraftlog_core::{Endpoint, Epoch, NodeId, Offset, SnapshotId};
use kraftlog_image::{Image, Listener, Replayer};
use kraftlog_io::{Disk, OpenHow};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

/// The state of a copy at a point, and the copy as if it ended there. The range is the batch of which that state has only a part.
pub(super) async fn at(
    disk: &dyn Disk,
    copy: &LogCopy,
    point: Point,
) -> Result<(LogCopy, Image, Option<Range<Offset>>), RestoreError> {
    let state = state_at(disk, &copy.path, point, &|_| {}).await;
    let State { image, split_batch, .. } = state
        .map_err(|cause| RestoreError::NoSuchPoint { dir: copy.path.clone(), cause: Box::new(cause) })?;
    let at = image.provenance();
    // The image ends before an open transaction, so it may have no record of that batch.
    let split_batch = split_batch.filter(|batch| batch.start < Offset(at.end_offset));
    if let Some(batch) = &split_batch {
        refuse_half_request(disk, &copy.path, &image, batch).await?;
    }

    let endpoints = |listeners: &BTreeMap<String, Listener>| {
        let endpoint = |(name, at): (&String, &Listener)| Endpoint {
            name: name.clone(),
            host: at.host.clone(),
            port: at.port,
            ..Endpoint::default()
        };
        listeners.iter().map(endpoint).collect()
    };
    let mut earlier = copy.without_files(
        Offset(at.end_offset),
        Epoch(at.epoch),
        image.metadata_version().map(|version| version.0),
    );
    earlier.newest_record_ms = Some(at.timestamp_ms).filter(|time| *time >= 0);
    // The nodes of today are those that the operator must look after.
    for (id, broker) in image.brokers().iter() {
        earlier.brokers.entry(NodeId(*id)).or_insert_with(|| endpoints(&broker.listeners));
    }
    Ok((earlier, image, split_batch))
}

/// The state that the first leader of a new cluster would write, and a copy that stands for it.
pub(super) fn rebuilt(
    request: &RestoreRequest,
    rebuild: &Rebuild,
    random: &mut dyn FnMut() -> u64,
) -> Result<(LogCopy, Image), RestoreError> {
    let config = &request.config;
    let first = request.surveys.first().ok_or(RestoreError::Fit(Doubt::NoSurveys.into()))?;
    // The problems of a survey say why it has no cluster id.
    if let Some(problem) = first.problems.first().filter(|_| first.cluster_id.is_empty()) {
        let doubt = Doubt::Incomplete { broker: first.node_id, problem: problem.clone() };
        return Err(RestoreError::Fit(doubt.into()));
    }

    let mut format = FormatRequest::new(config.clone(), &first.cluster_id);
    format.release_version = Some(rebuild.release_version.clone());
    (format.features, format.scram) = (rebuild.features.clone(), rebuild.scram.clone());
    format.quorum = if config.static_voters().is_empty() {
        QuorumArgument::NoInitialControllers
    } else {
        QuorumArgument::None
    };
    // With eligible leader replicas, the value in the log replaces that of the brokers.
    let min_insync_replicas = request
        .surveys
        .iter()
        .map(|survey| survey.settings.min_insync_replicas)
        .fold(config.min_insync_replicas(), i32::max);
    let records = first_records(&format, random).map_err(|cause| RestoreError::Rebuild(Box::new(cause)))?;
    let mut replayer = Replayer::default();
    for (offset, record) in (0..).zip(records_of_leader(&records, min_insync_replicas)) {
        replayer.apply_record(offset, &record).expect("the records of a format fit an empty cluster");
    }
    let image = replayer.image().clone();
    let mut copy = LogCopy::none().without_files(
        Offset(replayer.next_offset()),
        Epoch(1),
        image.metadata_version().map(|version| version.0),
    );
    copy.identity = Some(MetaProperties {
        version: MetaVersion::V1,
        cluster_id: Some(first.cluster_id.clone()),
        node_id: None,
        directory_id: None,
    });
    Ok((copy, image))
}

/// Writes the snapshot and an empty segment after it, durably. The voters come with the records of the restore.
pub(super) async fn write(
    disk: &dyn Disk,
    copy: &LogCopy,
    image: &Image,
    to: &Path,
    now_ms: i64,
) -> Result<(), RestoreError> {
    let head = Head {
        last_contained_log_timestamp: copy.newest_record_ms.unwrap_or(now_ms),
        kraft_version: 0,
        voters: None,
    };
    disk.open(&to.join(names::segment_name(copy.end.0)), OpenHow::CreateNew { mode: RECORDS_MODE }).await?;
    write_snapshot(disk, SnapshotId { end_offset: copy.end, epoch: copy.last_epoch }, &head, image, to).await
}

/// Writes a snapshot into a directory that no node uses yet, durably.
pub(super) async fn write_snapshot(
    disk: &dyn Disk,
    id: SnapshotId,
    head: &Head,
    image: &Image,
    to: &Path,
) -> Result<(), RestoreError> {
    let unwritable =
        |cause: &dyn std::error::Error| RestoreError::StateNotWritable { cause: cause.to_string() };
    let (mut bytes, time_ms) = (Vec::new(), head.last_contained_log_timestamp);
    let mut encoder = SnapshotEncoder::new(id.epoch, head, time_ms, &mut bytes);
    let (mut records, mut record) =
        (image.snapshot_records().map_err(|cause| unwritable(&cause))?, Vec::new());
    while records.append_next(&mut record) {
        bytes.extend(
            encoder.append(&[&record], || time_ms).map_err(|cause| unwritable(&cause))?.unwrap_or_default(),
        );
        record.clear();
    }
    bytes.extend(encoder.finish(time_ms));
    let file = disk
        .open(
            &to.join(names::checkpoint_name(id.end_offset.0, id.epoch.0)),
            OpenHow::CreateNew { mode: SNAPSHOT_MODE },
        )
        .await?;
    file.write_at(0, vec![bytes.into()]).await?;
    file.sync_all().await?;
    Ok(disk.sync_dir(to).await?)
}

/// The state after the records of a fit. It is checked that a snapshot can have it.
pub(super) fn with_fit(image: &Image, fit: &Fit) -> Result<Image, RestoreError> {
    let unwritable =
        |cause: &dyn std::error::Error| RestoreError::StateNotWritable { cause: cause.to_string() };
    let mut replayer = Replayer::new(image.clone());
    let mut records = fit.records().peekable();
    while records.peek().is_some() {
        let mut bytes = Vec::new();
        let mut batch = BatchBuilder::new(
            &mut bytes,
            BatchOptions::data(replayer.next_offset(), image.provenance().epoch, 0),
        );
        while records.next_if(|record| batch.append(None, record).is_ok()).is_some() {}
        assert!(!batch.is_empty(), "a record of a fit is smaller than a batch");
        batch.finish();
        replayer
            .apply_batch(&Batch::parse(&bytes).map_err(|cause| unwritable(&cause))?)
            .map_err(|cause| unwritable(&cause))?;
    }
    replayer.image().snapshot_records().map_err(|cause| unwritable(&cause))?;
    Ok(replayer.image().clone())
}
