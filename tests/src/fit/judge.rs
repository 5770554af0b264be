//! What must hold for the metadata after a fit.

use super::case::Case;
use super::log::Key;
use super::metadata::{OFFSETS_PARTITIONS, OFFSETS_TOPIC};
use kraftlog_image::{ConfigResource, Partition, Topic};
use std::collections::BTreeSet;

/// The first rule that is broken.
pub(super) type Verdict = Result<(), String>;

macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if $condition {} else { return Err(format!($($message)+)) }
    };
}
pub(super) use ensure;

pub(super) fn metadata(case: &Case) -> Verdict {
    let (cluster, copy) = (&case.history.cluster, &case.history.copy);
    let producers = cluster.logs().flat_map(|(_, log)| &log.records).map(|record| record.producer);
    let known = producers.chain([copy.next_producer_id]).max();
    ensure!(Some(case.fit.next_producer_id()) > known, "a producer id is used twice: {known:?}");
    for id in &case.choices.lost_brokers {
        ensure!(case.image.brokers().get(id).is_none(), "a lost broker is registered: {id}");
    }
    let of_disks = cluster.logs().flat_map(|(_, log)| &log.epochs).map(|entry| entry.epoch);
    let all = copy.partitions.values().chain(cluster.metadata.partitions.values());
    let epoch = all.map(|one| one.leader_epoch.max(one.partition_epoch)).chain(of_disks).max().unwrap_or(0);
    for topic in case.image.topics().iter() {
        settings(case, topic)?;
        let keys = Vec::from_iter(
            cluster
                .logs()
                .map(|(_, log)| log.key)
                .chain(copy.partitions.keys().copied())
                .filter(|key| key.topic == topic.id()),
        );
        let (name, last) = (topic.name(), keys.iter().max().ok_or("a topic is new")?);
        ensure!(last.name == name, "a topic has another name: {name}");
        let count = if name == OFFSETS_TOPIC { OFFSETS_PARTITIONS } else { last.partition + 1 };
        ensure!(topic.partitions().map(|one| one.id).eq(0..count), "partitions are missing or new: {name}");
        for partition in topic.partitions() {
            let key = Key { partition: partition.id, ..*last };
            ensure!(
                partition.leader_epoch.min(partition.partition_epoch) > epoch,
                "an epoch is old: {key:?}"
            );
            leader(case, key, &partition)?;
            replicas(case, key, &partition)?;
        }
    }
    Ok(())
}

fn settings(case: &Case, topic: &Topic) -> Verdict {
    let name = topic.name();
    let configs = case.image.configs().get(&ConfigResource::topic(name));
    let is_known = case.history.copy.topics.get(name).is_some_and(|old| old.id == topic.id());
    let number = topic.id().lsb().to_string();
    let mut expected =
        vec![("unclean.leader.election.enable", Some("false")), ("segment.ms", is_known.then_some(&*number))];
    if name == OFFSETS_TOPIC {
        expected.push(("cleanup.policy", Some("compact")));
    } else {
        expected.extend([
            ("cleanup.policy", Some("delete")),
            ("retention.ms", Some("-1")),
            ("retention.bytes", Some("-1")),
        ]);
    }
    for (key, value) in expected {
        let found = configs.and_then(|configs| configs.get(key)).map(|value| value.as_str());
        ensure!(found == value, "a setting is wrong: {name} has {key}={found:?}");
    }
    Ok(())
}

fn leader(case: &Case, key: Key, partition: &Partition<'_>) -> Verdict {
    let [leader] = Vec::from_iter(partition.isr.iter())[..] else {
        return Err(format!("the leader is not alone in the ISR: {key:?}"));
    };
    ensure!(partition.replicas.iter().any(|id| id == leader), "the leader is no replica: {key:?}");
    ensure!(!case.history.cluster.brokers[&leader].is_lost, "the leader is lost: {key:?}");
    // With eligible leader replicas, a partition without a leader would never get one.
    let may_wait = !case.version.has_elr() && partition.leader == -1;
    ensure!(partition.leader == leader || may_wait, "another broker leads: {key:?}");
    let lists = [
        partition.adding_replicas,
        partition.removing_replicas,
        partition.eligible_leader_replicas,
        partition.last_known_elr,
    ];
    ensure!(
        lists.iter().all(|list| list.iter().next().is_none()),
        "an old list of brokers has stayed: {key:?}"
    );
    Ok(())
}

fn replicas(case: &Case, key: Key, partition: &Partition<'_>) -> Verdict {
    let cluster = &case.history.cluster;
    let new = Vec::from_iter(partition.replicas.iter());
    ensure!(BTreeSet::from_iter(&new).len() == new.len(), "a broker has two replicas: {key:?}");
    let left = cluster.brokers.values().filter(|broker| !broker.is_lost).count();
    let has_lost = new.iter().any(|id| cluster.brokers[id].is_lost);
    ensure!(!has_lost || new.len() > left, "a lost broker is not replaced: {key:?}");
    let Some(old) = case.history.copy.partitions.get(&key).map(|old| old.target()) else { return Ok(()) };
    let logs = || cluster.logs().filter(|(_, log)| log.key == key);
    let users = BTreeSet::from_iter(logs().filter(|(_, log)| log.is_in_use()).map(|(id, _)| id));
    let most =
        old.len().max(users.iter().copied().chain(partition.isr.iter()).collect::<BTreeSet<_>>().len());
    ensure!((old.len()..=most).contains(&new.len()), "the number of replicas has changed: {key:?}");
    let is_in_order = new.iter().filter(|id| old.contains(id)).eq(old.iter().filter(|id| new.contains(id)));
    ensure!(is_in_order, "the order of replicas has changed: {key:?}");
    let has_moved =
        logs().any(|(id, _)| !old.contains(&id)) || old.iter().any(|id| cluster.brokers[id].is_lost);
    ensure!(has_moved || new == old, "a replica has moved without a reason: {key:?}");
    Ok(())
}
