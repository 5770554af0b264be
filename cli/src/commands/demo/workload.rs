//! The appends of the demo, and the check that all acknowledged ones are in the log.
//!
//! One append creates one topic with ten records in one batch: the topic, eight partitions, and one
//! configuration. All bytes follow from (epoch, task, number), so the check can create the records of
//! every acknowledged append again and compare them.

use super::error::Result;
use super::node;
use crate::base::threads::{self, NoThread};
use kraftlog_codecs::error::EncodeError;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{ArrayBuf, ConfigRecord, MetadataRecord, PartitionRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::{Epoch, MetadataLog};
use kraftlog_io::Rt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// Number of records of one append.
pub(crate) const RECORDS_PER_APPEND: u64 = 10;
const PARTITIONS: i32 = 8;
/// `ConfigResource.Type.TOPIC`.
const TOPIC_RESOURCE: i8 = 2;

/// One acknowledged append.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ack {
    /// Offset of its first record.
    pub(crate) offset: i64,
    pub(crate) epoch: i32,
    pub(crate) task: u64,
    pub(crate) number: u64,
}

/// The encoded records of one append.
pub(crate) fn records(epoch: i32, task: u64, number: u64) -> Result<Vec<Vec<u8>>> {
    let version = MetadataVersion::LATEST_PRODUCTION.partition_version();
    let name = format!("demo-{epoch}-{task}-{number}");
    // No reserved id begins with these bits.
    let topic_id = Uuid::from_halves((1 << 62) | u64::from(epoch.cast_unsigned()) << 32 | task, number);
    let replicas = ArrayBuf::<i32>::of([1])?;
    let directories = ArrayBuf::<Uuid>::of([Uuid::from_halves(1, 1 << 32)])?;

    let mut out = Vec::with_capacity(RECORDS_PER_APPEND as usize);
    let mut push = |record: MetadataRecord<'_>, version| -> std::result::Result<(), EncodeError> {
        let mut value = Vec::new();
        record.encode(version, &mut value)?;
        out.push(value);
        Ok(())
    };

    push(TopicRecord { name: &name, topic_id, ..TopicRecord::default() }.into(), 0)?;
    for partition_id in 0..PARTITIONS {
        let record = PartitionRecord {
            partition_id,
            topic_id,
            replicas: replicas.array(),
            isr: replicas.array(),
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            directories: directories.array(),
            ..PartitionRecord::default()
        };
        push(record.into(), version)?;
    }

    let config = ConfigRecord {
        resource_type: TOPIC_RESOURCE,
        resource_name: &name,
        name: "retention.ms",
        value: Some("86400000"),
        ..ConfigRecord::default()
    };
    push(config.into(), 0)?;
    Ok(out)
}

/// The result of the appends of all tasks.
#[derive(Debug, Default)]
pub(crate) struct Appended {
    /// The acknowledged appends, sorted by offset.
    pub(crate) acks: Vec<Ack>,
    /// The latency of each append, sorted.
    pub(crate) waits: Vec<Duration>,
    /// Time from the first append to the last acknowledgement.
    pub(crate) took: Duration,
}

/// Appends from `tasks` threads at once. Each waits for an acknowledgement before its next append, and
/// stops after `appends(task)` appends, after an error in any thread, or when `on_ack` returns false.
pub(crate) fn append(
    log: &MetadataLog,
    epoch: Epoch,
    tasks: u64,
    appends: impl Fn(u64) -> u64 + Sync,
    on_ack: &(dyn Fn(Ack) -> bool + Sync),
) -> Result<Appended> {
    let rt = log.rt();
    let begun = rt.monotonic();
    let stop = AtomicBool::new(false);

    let results = std::thread::scope(|scope| -> std::result::Result<Vec<_>, NoThread> {
        let task = |task| {
            let appends = &appends;
            let stop = &stop;
            threads::spawn(scope, move || {
                let done = run_task(log, &**rt, epoch, task, appends(task), stop, on_ack);
                if done.is_err() {
                    stop.store(true, Ordering::Relaxed);
                }
                done
            })
        };
        let started: std::result::Result<Vec<_>, _> = (0..tasks).map(task).collect();
        let started = started.inspect_err(|_| stop.store(true, Ordering::Relaxed))?;
        Ok(started.into_iter().map(std::thread::ScopedJoinHandle::join).collect())
    })?;

    let mut appended = Appended { took: rt.monotonic().saturating_sub(begun), ..Appended::default() };
    for result in results {
        let (acks, waits) = result.map_err(|_| "a task panicked")??;
        appended.acks.extend(acks);
        appended.waits.extend(waits);
    }

    appended.acks.sort_unstable();
    appended.waits.sort_unstable();
    Ok(appended)
}

fn run_task(
    log: &MetadataLog,
    rt: &dyn Rt,
    epoch: Epoch,
    task: u64,
    appends: u64,
    stop: &AtomicBool,
    on_ack: &(dyn Fn(Ack) -> bool + Sync),
) -> Result<(Vec<Ack>, Vec<Duration>)> {
    let mut acks = Vec::new();
    let mut waits = Vec::new();
    for number in 0..appends {
        let records = records(epoch.0, task, number)?;
        let begun = rt.monotonic();
        let appended = log.append_records_and_wait(epoch, &records)?;
        waits.push(rt.monotonic().saturating_sub(begun));
        // This node is the only voter, so a durable record is committed.
        log.update_high_watermark(appended.end());
        let ack = Ack { offset: appended.first.0, epoch: epoch.0, task, number };
        acks.push(ack);
        if !on_ack(ack) || stop.load(Ordering::Relaxed) {
            break;
        }
    }
    Ok((acks, waits))
}

/// Reads the log and compares every acknowledged append byte by byte. Returns how many are missing or
/// different. `acks` must be sorted.
pub(crate) fn missing(log: &MetadataLog, acks: &[Ack]) -> Result<u64> {
    let mut open = acks.iter().peekable();
    let mut found = 0u64;

    node::for_each_batch(log, log.start_offset(), |batch| {
        let base = batch.header().base_offset;
        while open.next_if(|ack| ack.offset < base).is_some() {}
        let Some(ack) = open.next_if(|ack| ack.offset == base) else { return Ok(()) };

        let expected = records(ack.epoch, ack.task, ack.number)?;
        let mut same = batch.header().records_count as usize == expected.len();
        for (record, expected) in batch.records()?.zip(&expected) {
            same &= record?.value == Some(expected.as_slice());
        }
        found += u64::from(same && batch.header().leader_epoch == ack.epoch);
        Ok(())
    })?;
    Ok(acks.len() as u64 - found)
}
