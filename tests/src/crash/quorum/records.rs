//! The records of a history, as the ledger knows them.

use crate::crash::exhaustive::hash;
use kraftlog::image::Image;
use kraftlog::{Epoch, NodeId, Offset, Voter};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord, TopicRecord};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;
use std::rc::Rc;

const REGISTER: &str = "register";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Value {
    Voters(Voters),
    OtherControl,
    Begin,
    End,
    Abort,
    /// What the clients append. Each has another name, of which this is the hash.
    Topic(u64),
    /// A new value of the config that the clients compare and set.
    Register(u64),
    /// The hash of a record that the engine has added, such as one of the bootstrap.
    Other(u64),
}

/// The voters with their ports. A voter that is added gets a new port, so that an old set differs from a new one with the same nodes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Voters(Rc<BTreeMap<NodeId, u16>>);

/// The records of one batch.
pub(super) struct Decoded {
    pub(super) epoch: Epoch,
    pub(super) first: Offset,
    pub(super) values: Vec<Value>,
}

impl Value {
    pub(super) fn of(record: &MetadataRecord<'_>) -> Value {
        match record {
            MetadataRecord::BeginTransaction(_) => Value::Begin,
            MetadataRecord::EndTransaction(_) => Value::End,
            MetadataRecord::AbortTransaction(_) => Value::Abort,
            MetadataRecord::Topic(topic) => Value::topic(topic.name),
            MetadataRecord::Config(ConfigRecord { name: REGISTER, value: Some(value), .. }) => {
                Value::Register(value.parse().expect("a number"))
            }
            other => Value::Other(hash(&format!("{other:?}"))),
        }
    }

    pub(super) fn topic(name: &str) -> Value {
        Value::Topic(hash(name))
    }
}

impl Voters {
    pub(super) fn of(voters: &[Voter]) -> Voters {
        voters.iter().map(|voter| (NodeId(voter.id), voter.endpoints[0].port)).collect()
    }

    pub(super) fn ids(&self) -> impl ExactSizeIterator<Item = NodeId> {
        self.0.keys().copied()
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.0.contains_key(&node)
    }

    /// True if more than half of the voters meet the condition.
    pub(super) fn most(&self, condition: impl Fn(NodeId) -> bool) -> bool {
        2 * self.ids().filter(|id| condition(*id)).count() > self.0.len()
    }
}

impl FromIterator<(NodeId, u16)> for Voters {
    fn from_iter<I: IntoIterator<Item = (NodeId, u16)>>(ports: I) -> Voters {
        Voters(Rc::new(ports.into_iter().collect()))
    }
}

pub(super) fn topic(name: &str) -> TopicRecord<'_> {
    TopicRecord { name, topic_id: Uuid::from_halves(7, hash(name)), ..TopicRecord::default() }
}

/// A config of all brokers.
pub(super) fn register(value: &str) -> ConfigRecord<'_> {
    let resource_type = ConfigRecord::BROKER;
    ConfigRecord { resource_type, name: REGISTER, value: Some(value), ..ConfigRecord::default() }
}

pub(super) fn register_in(image: &Image) -> Option<u64> {
    let value = image.configs().values().find_map(|configs| configs.get(REGISTER))?;
    Some(value.as_str().parse().expect("a number"))
}

/// The topics among the values, sorted: an image and a snapshot do not keep the order of the log.
pub(super) fn topics(values: &[Value]) -> Vec<u64> {
    let topic = |value: &Value| if let Value::Topic(topic) = value { Some(*topic) } else { None };
    let mut topics: Vec<u64> = values.iter().filter_map(topic).collect();

    topics.sort_unstable();
    topics
}

pub(super) fn decode(batch: &Batch<'_>) -> Decoded {
    let header = batch.header();
    let values = batch.records().expect("a valid batch").map(|record| {
        let record = record.expect("a valid record");
        if !header.is_control() {
            return Value::of(&MetadataRecord::decode(record.payload()).expect("a metadata record").record);
        }

        match ControlRecord::decode(record.key.unwrap_or_default(), record.payload()) {
            Ok(ControlRecord::LeaderChange(_) | ControlRecord::KRaftVersion(_)) => Value::OtherControl,
            Ok(ControlRecord::Voters(set)) => Value::Voters(Voters::of(&set.voters)),
            other => panic!("no leader should append {other:?}"),
        }
    });

    Decoded { epoch: Epoch(header.leader_epoch), first: Offset(header.base_offset), values: values.collect() }
}
