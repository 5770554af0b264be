//! The appends of the demo, and the check that all acknowledged ones are in the log.
//!
//! One append creates one topic with ten records: the topic, eight partitions, and one configuration. It can
//! share its batch with other appends. All bytes follow from (epoch, task, number), so the check can create
//! the records of every acknowledged append again and compare them.

use super::error::Result;
use super::node;
use futures_util::future::try_join_all;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::{ArrayBuf, ConfigRecord, MetadataRecord, PartitionRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::quorum::{Leadership, Member};
use kraftlog_io::Rt;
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

/// The topic that one append creates.
struct Topic {
    name: String,
    id: Uuid,
    replicas: ArrayBuf<i32>,
    directories: ArrayBuf<Uuid>,
}

impl Topic {
    fn new(epoch: i32, task: u64, number: u64) -> Result<Topic> {
        Ok(Topic {
            name: format!("demo-{epoch}-{task}-{number}"),
            // No reserved id begins with these bits.
            id: Uuid::from_halves((1 << 62) | u64::from(epoch.cast_unsigned()) << 32 | task, number),
            replicas: ArrayBuf::<i32>::of([1])?,
            directories: ArrayBuf::<Uuid>::of([Uuid::from_halves(1, 1 << 32)])?,
        })
    }

    fn records(&self) -> Vec<MetadataRecord<'_>> {
        let topic = TopicRecord { name: &self.name, topic_id: self.id, ..TopicRecord::default() };
        let mut records = vec![topic.into()];

        for partition_id in 0..PARTITIONS {
            let partition = PartitionRecord {
                partition_id,
                topic_id: self.id,
                replicas: self.replicas.array(),
                isr: self.replicas.array(),
                leader: 1,
                leader_epoch: 0,
                partition_epoch: 0,
                directories: self.directories.array(),
                ..PartitionRecord::default()
            };
            records.push(partition.into());
        }

        let config = ConfigRecord {
            resource_type: TOPIC_RESOURCE,
            resource_name: &self.name,
            name: "retention.ms",
            value: Some("86400000"),
            ..ConfigRecord::default()
        };
        records.push(config.into());
        records
    }

    /// The bytes that the log must have for each record.
    fn encoded(&self) -> Result<Vec<Vec<u8>>> {
        let mut values = Vec::new();
        for record in self.records() {
            let version = match record {
                MetadataRecord::Partition(_) => MetadataVersion::LATEST_PRODUCTION.partition_version(),
                _ => 0,
            };

            let mut value = Vec::new();
            record.encode(version, &mut value)?;
            values.push(value);
        }
        Ok(values)
    }
}

/// How many tasks append, and how many appends they make together.
pub(crate) struct Load {
    pub(crate) tasks: u64,
    pub(crate) appends: u64,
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
    /// Number of syncs in that time.
    pub(crate) syncs: u64,
    /// Number of batches that have the appends.
    pub(crate) batches: u64,
}

/// Divides `appends` among `tasks` async tasks, which run at once on the caller's thread. Each waits for a
/// commit before its next append.
pub(crate) async fn append(
    member: &Member,
    leadership: &Leadership,
    Load { tasks, appends }: Load,
    on_ack: &dyn Fn(Ack) -> Result<()>,
) -> Result<Appended> {
    let rt = &**member.unchecked_log().rt();
    let begun = rt.monotonic();
    let before = count_writes(member).await?;

    let share = |task| appends / tasks + u64::from(task < appends % tasks);
    let clients = (0..tasks).map(|task| run_task(leadership, rt, task, share(task), on_ack));
    let results = try_join_all(clients).await?;

    let took = rt.monotonic().saturating_sub(begun);
    let after = count_writes(member).await?;

    let mut appended = Appended {
        took,
        syncs: after.syncs - before.syncs,
        batches: after.batches - before.batches,
        ..Appended::default()
    };
    for (acks, waits) in results {
        appended.acks.extend(acks);
        appended.waits.extend(waits);
    }

    appended.acks.sort_unstable();
    appended.waits.sort_unstable();
    Ok(appended)
}

/// What the log has written since its open.
struct Writes {
    syncs: u64,
    batches: u64,
}

async fn count_writes(member: &Member) -> Result<Writes> {
    // A client can learn of its commit before the log has counted that sync.
    member.unchecked_log().flush().await?;

    let metrics = member.metrics();
    Ok(Writes { syncs: metrics.groups_committed(), batches: metrics.batches_appended() })
}

async fn run_task(
    leadership: &Leadership,
    rt: &dyn Rt,
    task: u64,
    appends: u64,
    on_ack: &dyn Fn(Ack) -> Result<()>,
) -> Result<(Vec<Ack>, Vec<Duration>)> {
    let epoch = leadership.epoch().0;
    let mut acks = Vec::new();
    let mut waits = Vec::new();

    for number in 0..appends {
        let topic = Topic::new(epoch, task, number)?;

        let begun = rt.monotonic();
        let end = leadership.append(topic.records())?.committed().await?;
        waits.push(rt.monotonic().saturating_sub(begun));

        let ack = Ack { offset: end.0 - RECORDS_PER_APPEND.cast_signed(), epoch, task, number };
        acks.push(ack);
        on_ack(ack)?;
    }
    Ok((acks, waits))
}

/// Reads the log and compares every acknowledged append byte by byte. Returns how many are missing or
/// different. `acks` must be sorted.
pub(crate) fn missing(member: &Member, acks: &[Ack]) -> Result<u64> {
    let mut open = acks.iter().peekable();
    let mut found = 0u64;

    node::for_each_batch(member, |batch| {
        let header = batch.header();
        let values = batch.records()?.map(|record| Ok(record?.payload())).collect::<Result<Vec<_>>>()?;

        while let Some(ack) = open.next_if(|ack| ack.offset < header.next_offset()) {
            let expected = Topic::new(ack.epoch, ack.task, ack.number)?.encoded()?;
            let first = usize::try_from(ack.offset - header.base_offset).ok();
            let stored = first.and_then(|first| values.get(first..first + expected.len()));

            let is_equal = stored.is_some_and(|stored| stored == expected);
            found += u64::from(is_equal && header.leader_epoch == ack.epoch);
        }
        Ok(())
    })?;
    Ok(acks.len() as u64 - found)
}
