//! A reader keeps all parts of an image in plain maps, and applies the differences to another image.

use super::broker_tests::random_images;
use super::history::History;
use crate::seeds::each_seed;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::*;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::Range;

const DEFAULT_SEEDS: Range<u64> = 0..30;

#[derive(Debug, PartialEq)]
struct Plain<'a> {
    version: Option<MetadataVersion>,
    migration: Option<i8>,
    cluster_id: Option<&'a str>,
    next_producer_id: Option<i64>,
    features: BTreeMap<&'a str, i16>,
    brokers: BTreeMap<i32, &'a Broker>,
    controllers: BTreeMap<i32, &'a Controller>,
    topics: BTreeMap<Uuid, &'a str>,
    partitions: BTreeMap<(Uuid, i32), Partition<'a>>,
    configs: BTreeMap<(&'a ConfigResource, &'a str), &'a ConfigValue>,
    quotas: BTreeMap<(&'a QuotaEntity, &'a str), Quota>,
    acls: BTreeMap<Uuid, &'a Acl>,
    credentials: BTreeMap<&'a ScramUser, &'a ScramCredential>,
    tokens: BTreeMap<&'a str, &'a DelegationToken>,
}

impl<'a> Plain<'a> {
    fn of(image: &'a Image) -> Plain<'a> {
        let partitions = |topic: &'a Topic| topic.partitions().map(|one| ((topic.id(), one.id), one));
        Plain {
            version: image.metadata_version(),
            migration: image.zk_migration_state(),
            cluster_id: image.cluster_id(),
            next_producer_id: image.next_producer_id(),
            features: image.features().iter().map(|(name, level)| (&**name, *level)).collect(),
            brokers: image.brokers().iter().map(|(id, broker)| (*id, broker)).collect(),
            controllers: image.controllers().iter().map(|(id, controller)| (*id, controller)).collect(),
            topics: image.topics().iter().map(|topic| (topic.id(), topic.name())).collect(),
            partitions: image.topics().iter().flat_map(partitions).collect(),
            configs: settings(image.configs()).collect(),
            quotas: settings(image.quotas()).map(|(key, quota)| (key, *quota)).collect(),
            acls: image.acls().iter().map(|(id, acl)| (*id, acl)).collect(),
            credentials: image.scram_credentials().iter().collect(),
            tokens: image.delegation_tokens().iter().map(|(id, token)| (&**id, token)).collect(),
        }
    }

    fn apply(&mut self, difference: Difference<'a>) {
        use Difference as D;
        match difference {
            D::MetadataVersion(change) => replace(&mut self.version, change),
            D::ZkMigrationState(change) => replace(&mut self.migration, change),
            D::ClusterId(change) => replace(&mut self.cluster_id, change),
            D::NextProducerId(change) => replace(&mut self.next_producer_id, change),
            D::Feature(name, change) => set(&mut self.features, name, change),
            D::Broker(id, change) => set(&mut self.brokers, id, change),
            D::Controller(id, change) => set(&mut self.controllers, id, change),
            D::Topic(id, change) => set(&mut self.topics, id, change.map(Topic::name)),
            D::Partition(topic, id, change) => set(&mut self.partitions, (topic.id(), id), *change),
            D::Config(resource, name, change) => set(&mut self.configs, (resource, name), change),
            D::Quota(entity, name, change) => set(&mut self.quotas, (entity, name), change),
            D::Acl(id, change) => set(&mut self.acls, id, change),
            D::ScramCredential(user, change) => set(&mut self.credentials, user, change),
            D::DelegationToken(id, change) => set(&mut self.tokens, id, change),
            other => panic!("{other:?}"),
        }
    }
}

fn settings<K: Ord, V>(all: &Map<K, Settings<V>>) -> impl Iterator<Item = ((&K, &str), &V)> {
    all.iter()
        .flat_map(|(owner, settings)| settings.iter().map(move |(name, value)| ((owner, &**name), value)))
}

fn replace<V: PartialEq + Debug>(value: &mut Option<V>, change: Change<V>) {
    assert_ne!(change.before, change.after);
    assert_eq!(std::mem::replace(value, change.after), change.before);
}

fn set<K: Ord, V: PartialEq + Debug>(map: &mut BTreeMap<K, V>, key: K, change: Change<V>) {
    let mut value = map.remove(&key);
    replace(&mut value, change);
    map.extend(value.map(|value| (key, value)));
}

#[test]
fn the_differences_of_any_two_images_applied_to_the_first_give_the_second() {
    for images in each_seed(DEFAULT_SEEDS).map(random_images) {
        for (before, after) in images.iter().zip(&images[1..]) {
            let mut plain = Plain::of(before);
            before.differences(after).for_each(|difference| plain.apply(difference));
            assert_eq!(plain, Plain::of(after));
        }
    }
}

#[test]
fn a_kept_image_never_changes() {
    let records = |image: &Image| image.snapshot_records().map(Vec::from_iter);
    for history in each_seed(DEFAULT_SEEDS).map(History::new) {
        let (mut replayer, mut kept) = (Replayer::default(), Vec::new());
        for bytes in &history.batches {
            replayer.apply_batch(&Batch::check(bytes).unwrap()).unwrap();
            kept.push((replayer.image().clone(), records(replayer.image())));
        }

        for (image, at_first) in kept {
            assert_eq!(records(&image), at_first);
        }
    }
}
