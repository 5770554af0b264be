//! A controller's side of the requests of a revert. It checks only what a wrong order or a repeated request would break.

use kraftlog_codecs::cursor::{Put, Reader};
use kraftlog_codecs::metadata::*;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Image;
use std::error::Error;

/// Kafka's key of the request.
pub const CREATE_TOPICS: i16 = 19;
/// Kafka's key of the request.
pub const CREATE_ACLS: i16 = 30;
/// Kafka's key of the request.
pub const DELETE_ACLS: i16 = 31;
const CREATE_PARTITIONS: i16 = 37;
/// Kafka's key of the request.
pub const ALTER_CONFIGS: i16 = 44;
const ALTER_QUOTAS: i16 = 49;
pub(super) const VERSIONS: [(i16, i16); 6] = [
    (CREATE_TOPICS, 7),
    (CREATE_ACLS, 3),
    (DELETE_ACLS, 3),
    (CREATE_PARTITIONS, 3),
    (ALTER_CONFIGS, 1),
    (ALTER_QUOTAS, 1),
];

const TOPIC_ALREADY_EXISTS: i16 = 36;
const INVALID_PARTITIONS: i16 = 37;
/// Kafka's limit for one request.
const RECORDS_MAX: usize = 10_000;

type Fallible<T> = Result<T, Box<dyn Error>>;

/// What happens to one request.
#[derive(Debug, Clone, Default)]
pub struct Trouble {
    /// Another client commits these records first.
    pub earlier_records: Vec<Vec<u8>>,
    /// Each part gets this code and message, and nothing is applied.
    pub refusal: Option<(i16, String)>,
    /// The throttle time of the answer.
    pub throttle_ms: i32,
    /// The connection is closed in the place of the answer.
    pub loses_answer: bool,
    /// The leader answers no later request, until it gets new troubles.
    pub ends_leader: bool,
}

struct Answer<'a> {
    image: &'a Image,
    refusal: Option<&'a (i16, String)>,
    records: Vec<Vec<u8>>,
    out: &'a mut Vec<u8>,
}

/// Writes the body of the response, and returns the records that must be committed before it is sent.
pub(super) fn answer(
    key: i16,
    r: &mut Reader<'_>,
    image: &Image,
    trouble: &Trouble,
    out: &mut Vec<u8>,
) -> Fallible<Vec<Vec<u8>>> {
    let count = r.compact_len()?;
    out.put_i32(trouble.throttle_ms);
    out.put_compact_len(count)?;
    let mut answer = Answer { image, refusal: trouble.refusal.as_ref(), records: Vec::new(), out };
    for _ in 0..count.unwrap_or(0) {
        match key {
            CREATE_TOPICS => answer.topic(r)?,
            CREATE_PARTITIONS => answer.partitions(r)?,
            ALTER_CONFIGS => answer.configs(r)?,
            ALTER_QUOTAS => answer.quotas(r)?,
            _ => answer.acl(r, key == CREATE_ACLS)?,
        }
        answer.out.put_u8(r.u8()?); // no tags
    }
    answer.out.put_u8(0);
    if answer.records.len() > RECORDS_MAX {
        return Err("too many records for one request".into());
    }
    Ok(if trouble.refusal.is_some() { Vec::new() } else { answer.records })
}

impl Answer<'_> {
    fn topic(&mut self, r: &mut Reader<'_>) -> Fallible<()> {
        let (name, count, factor, topic_id) =
            (r.string()?, r.i32()?, r.i16()?, Uuid::random(|| fastrand::u64(..)));
        let mut assignment = structs(r, |r| r.i32().map_err(Into::into).and_then(|_| ids(r)))?;
        assignment.extend((0..count).map(|_| self.place(factor as usize)));
        let configs = structs(r, |r| Ok((r.string()?, r.nullable_string()?)))?;
        let exists = self.image.topics().by_name(name).is_some();
        if !exists {
            self.add(TopicRecord { name, topic_id, ..Default::default() })?;
            for (key, value) in configs {
                self.add(ConfigRecord {
                    resource_type: 2,
                    resource_name: name,
                    name: key,
                    value,
                    ..Default::default()
                })?;
            }
            self.add_partitions(topic_id, 0, assignment)?;
        }
        self.out.put_string(name)?;
        self.out.put_uuid(topic_id);
        self.verdict(if exists { TOPIC_ALREADY_EXISTS } else { 0 })?;
        self.out.put(&[0; 7]); // partitions, replicas, configs
        Ok(())
    }

    fn partitions(&mut self, r: &mut Reader<'_>) -> Fallible<()> {
        let (name, count, mut assignment) = (r.string()?, r.i32()?, structs(r, ids)?);
        let topic =
            self.image.topics().by_name(name).filter(|topic| topic.partition_count() < count as usize);
        if let Some(topic) = topic {
            assignment
                .resize(count as usize - topic.partition_count(), self.place(topic.replication_factor()));
            self.add_partitions(topic.id(), topic.partition_count() as i32, assignment)?;
        }
        self.out.put_string(name)?;
        self.verdict(if topic.is_some() { 0 } else { INVALID_PARTITIONS })
    }

    fn configs(&mut self, r: &mut Reader<'_>) -> Fallible<()> {
        let (resource_type, resource_name) = (r.i8()?, r.string()?);
        for (name, _operation, value) in structs(r, |r| Ok((r.string()?, r.i8()?, r.nullable_string()?)))? {
            self.add(ConfigRecord { resource_type, resource_name, name, value, ..Default::default() })?;
        }
        self.verdict(0)?;
        self.out.put_i8(resource_type);
        Ok(self.out.put_string(resource_name)?)
    }

    fn quotas(&mut self, r: &mut Reader<'_>) -> Fallible<()> {
        let start = r.rest();
        let parts = structs(r, |r| {
            Ok(EntityData {
                entity_type: r.string()?,
                entity_name: r.nullable_string()?,
                ..Default::default()
            })
        })?;
        let (entity, encoded) = (ArrayBuf::of(parts)?, &start[..start.len() - r.rest().len()]);
        for (key, value, remove) in structs(r, |r| Ok((r.string()?, r.f64()?, r.bool()?)))? {
            self.add(ClientQuotaRecord { entity: entity.array(), key, value, remove, ..Default::default() })?;
        }
        self.verdict(0).map(|()| self.out.put(encoded))
    }

    fn acl(&mut self, r: &mut Reader<'_>, is_new: bool) -> Fallible<()> {
        let (resource_type, resource_name, pattern_type) = (r.i8()?, r.string()?, r.i8()?);
        let (principal, host, operation, permission_type) = (r.string()?, r.string()?, r.i8()?, r.i8()?);
        let same = self.image.acls().iter().find(|(_, acl)| {
            (acl.resource_type, &*acl.resource_name, acl.pattern_type)
                == (resource_type, resource_name, pattern_type)
                && (&*acl.principal, &*acl.host, acl.operation, acl.permission_type)
                    == (principal, host, operation, permission_type)
        });
        match (same, is_new) {
            (None, true) => self.add(AccessControlEntryRecord {
                id: Uuid::random(|| fastrand::u64(..)),
                resource_type,
                resource_name,
                pattern_type,
                principal,
                host,
                operation,
                permission_type,
                ..Default::default()
            })?,
            (Some((id, _)), false) => {
                self.add(RemoveAccessControlEntryRecord { id: *id, ..Default::default() })?
            }
            _ => {}
        }
        self.verdict(0).map(|()| self.out.put(if is_new { &[] } else { &[1] }))
    }

    fn place(&self, factor: usize) -> Vec<i32> {
        self.image.brokers().keys().copied().take(factor).collect()
    }

    fn add_partitions(&mut self, topic_id: Uuid, first: i32, assignment: Vec<Vec<i32>>) -> Fallible<()> {
        (first..).zip(assignment).try_for_each(|(partition_id, brokers)| {
            let (leader, brokers) = (brokers[0], ArrayBuf::of(brokers)?);
            self.add(PartitionRecord {
                topic_id,
                partition_id,
                leader,
                replicas: brokers.array(),
                isr: brokers.array(),
                ..Default::default()
            })
        })
    }

    fn add<'r>(&mut self, record: impl Into<MetadataRecord<'r>>) -> Fallible<()> {
        let mut bytes = Vec::new();
        record.into().encode(0, &mut bytes)?;
        self.records.push(bytes);
        Ok(())
    }

    fn verdict(&mut self, code: i16) -> Fallible<()> {
        self.out.put_i16(self.refusal.map_or(code, |(code, _)| *code));
        Ok(self.out.put_nullable_string(self.refusal.map(|(_, message)| message.as_str()))?)
    }
}

fn structs<'a, T>(r: &mut Reader<'a>, fields: impl Fn(&mut Reader<'a>) -> Fallible<T>) -> Fallible<Vec<T>> {
    (0..r.compact_len()?.unwrap_or(0)).map(|_| Ok((fields(r)?, r.u8()?).0)).collect()
}

fn ids(r: &mut Reader<'_>) -> Fallible<Vec<i32>> {
    (0..r.compact_len()?.unwrap_or(0)).map(|_| Ok(r.i32()?)).collect()
}
