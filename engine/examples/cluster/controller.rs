//! A controller answers the other nodes, and clients while it leads.
//!
//! Each change is a function that decides on the image, and adds records. `Leadership::write` runs one at a
//! time, and returns its reply when all that it has seen and added is committed. So a refusal is as
//! reliable as a success.
//!
//! To stay short, it gives each partition one replica, and does not check whether an id, a name, or a value
//! is legal. Its brokers register no listeners and no `features`, which `upgrade_kraft_version` would need.

use crate::messages::{Call, Key, Reply};
use kraftlog::codecs::metadata::*;
use kraftlog::image::Image;
use kraftlog::prelude::*;

pub(crate) const PARTITIONS: i32 = 2;
pub(crate) const NO_LEADER: i32 = -1;

type Result = std::result::Result<Reply, EngineError>;

pub(crate) async fn answer(node: Member, call: Call) -> Reply {
    execute(&node, call).await.unwrap_or_else(|error| match error.kind() {
        // After each other error, a `write` has changed nothing. That does not hold for the wait of a `Commit`.
        ErrorKind::OutcomeUnknown => Reply::Unknown(format!("{error:#}")),
        // The engine does not accept the records, such as the change of a partition that does not exist.
        ErrorKind::Refused | ErrorKind::Invalid => Reply::Refused(format!("{error:#}")),
        _ => Reply::TryAnother(format!("{error:#}")),
    })
}

async fn execute(node: &Member, call: Call) -> Result {
    let leader = node.leadership().ok_or_else(|| EngineError::new(ErrorKind::Retry, "not the leader"));
    match call {
        Call::Quorum(request) => Ok(Reply::Quorum(node.answer(request, tokio::time::sleep).await?)),
        Call::RegisterBroker(id) => leader?.write(|image, records| register(image, records, id)).await,
        Call::FenceBroker(id) => leader?.write(|image, records| fence(image, records, id)).await,
        Call::CreateTopic(name) => leader?.write(|image, records| create(image, records, node, &name)).await,
        Call::SetConfig(key, old, new) => {
            leader?.write(|image, records| set_config(image, records, &key, old.as_deref(), &new)).await
        }
        Call::ReadConfig(key) => {
            // `read` is linearizable. The image of `node.loader()` can be stale, even on a leader.
            let image = leader?.read().await?;
            Ok(Reply::Config(image.topic_config(&key.topic, &key.name).map(str::to_owned)))
        }
    }
}

/// A broker that was fenced can register again, and then leads its partitions again.
fn register(image: &Image, records: &mut NewRecords, broker_id: i32) -> Result {
    // Each registration needs a higher epoch. As in Kafka, it is an offset of the log.
    let broker_epoch = image.provenance().end_offset;
    records.push(RegisterBrokerRecord {
        broker_id,
        broker_epoch,
        fenced: false,
        rack: None,
        ..Default::default()
    });
    change_leaders(image, records, broker_id, broker_id)
}

fn fence(image: &Image, records: &mut NewRecords, id: i32) -> Result {
    let Some(broker) = image.brokers().get(&id) else {
        return Ok(Reply::Refused(format!("broker {id} is not registered")));
    };

    records.push(FenceBrokerRecord { id, epoch: broker.epoch, ..Default::default() });
    change_leaders(image, records, id, NO_LEADER)
}

fn change_leaders(image: &Image, records: &mut NewRecords, broker: i32, leader: i32) -> Result {
    // Without the last leader, a controller of Kafka would never elect one for these partitions again.
    let last = ArrayBuf::of((leader == NO_LEADER).then_some(broker))?;
    let change = PartitionChangeRecord { leader, last_known_elr: Some(last.array()), ..Default::default() };

    for (topic, partition) in image.partitions_of(broker) {
        records.push(PartitionChangeRecord { topic_id: topic.id(), partition_id: partition.id, ..change });
    }
    Ok(Reply::Done)
}

fn create(image: &Image, records: &mut NewRecords, node: &Member, name: &str) -> Result {
    if image.topics().by_name(name).is_some() {
        return Ok(Reply::Refused(format!("the topic {name} exists")));
    }
    let brokers = Vec::from_iter(image.brokers().values().filter(|broker| !broker.fenced));
    if brokers.is_empty() {
        return Ok(Reply::Refused("no broker is available; register one".to_owned()));
    }

    let topic_id = node.random_id();
    records.push(TopicRecord { name, topic_id, ..Default::default() });
    for (partition_id, broker) in (0..PARTITIONS).zip(brokers.iter().cycle()) {
        let replicas = ArrayBuf::of([broker.id])?;
        records.push(PartitionRecord::created(topic_id, partition_id, replicas.array()));
    }
    Ok(Reply::Done)
}

/// A compare-and-set. It needs no lock.
fn set_config(image: &Image, records: &mut NewRecords, key: &Key, old: Option<&str>, new: &str) -> Result {
    if image.topics().by_name(&key.topic).is_none() {
        return Ok(Reply::Refused(format!("the topic {} does not exist", key.topic)));
    }
    if image.topic_config(&key.topic, &key.name) != old {
        return Ok(Reply::Refused(format!("{} has another value", key.name)));
    }

    records.push(ConfigRecord::topic(&key.topic, &key.name, Some(new)));
    Ok(Reply::Done)
}
