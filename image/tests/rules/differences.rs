//! Random changes of many partitions, against a plain map. The first page of a topic, the later ones, and each packed form take part.

use crate::support::*;
use fastrand::Rng;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::ArrayBuf;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::internal::Editor;
use kraftlog_image::{Difference, Image, Partition, Replayer};
use std::collections::BTreeMap;

const TOPICS: u64 = 40;

#[derive(Debug, Clone, PartialEq)]
struct Plain {
    replicas: Vec<i32>,
    isr: Vec<i32>,
    leader: i32,
    leader_epoch: i32,
    partition_epoch: i32,
}

type Model = BTreeMap<(Uuid, i32), Plain>;

fn plain(partition: Partition<'_>) -> Plain {
    let Partition { leader, leader_epoch, partition_epoch, .. } = partition;
    let (replicas, isr) = (partition.replicas.iter().collect(), partition.isr.iter().collect());
    Plain { replicas, isr, leader, leader_epoch, partition_epoch }
}

fn model_of(image: &Image) -> Model {
    let topics = image.topics().iter();
    topics.flat_map(|topic| topic.partitions().map(|one| ((topic.id(), one.id), plain(one)))).collect()
}

/// Some lists are too long for the usual form, and some name a broker that is no replica.
fn brokers(rng: &mut Rng) -> Vec<i32> {
    let mut all = Vec::from_iter(0..if rng.u8(..20) == 0 { 20 } else { 4 });
    rng.shuffle(&mut all);
    all.split_off(rng.usize(..4))
}

fn set_partition(rng: &mut Rng, model: &mut Model, key @ (topic_id, partition_id): (Uuid, i32)) -> Vec<u8> {
    // The epochs soon need more than two bytes.
    let [leader_epoch, partition_epoch] = [(); 2].map(|()| if rng.u8(..8) == 0 { 65_534 } else { 0 });
    let (list, leader) = (brokers(rng), rng.i32(-1..4));
    let replicas = ArrayBuf::of(list.iter().copied()).unwrap();

    model.insert(key, Plain { replicas: list.clone(), isr: list, leader, leader_epoch, partition_epoch });
    let replicas = replicas.array();
    record!(PartitionRecord, topic_id, partition_id, replicas, isr: replicas, leader, leader_epoch, partition_epoch)
}

fn change_partition(rng: &mut Rng, old: &mut Plain, (topic_id, partition_id): (Uuid, i32)) -> Vec<u8> {
    let leader = rng.i32(-2..4);
    if leader != -2 {
        (old.leader, old.leader_epoch) = (leader, old.leader_epoch + 1);
    }
    old.partition_epoch += 1;

    let isr = rng.bool().then(|| {
        old.isr = brokers(rng);
        ArrayBuf::of(old.isr.iter().copied()).unwrap()
    });
    record!(PartitionChangeRecord, topic_id, partition_id, leader, isr: isr.as_ref().map(ArrayBuf::array))
}

fn next_records(rng: &mut Rng, model: &mut Model) -> Vec<Vec<u8>> {
    let number = rng.u64(..TOPICS);
    let topic_id = id(number);
    // One of ten topics has several pages.
    let key = (topic_id, rng.i32(..).rem_euclid(if number.is_multiple_of(10) { 150 } else { 6 }));

    if rng.u8(..100) == 0 {
        model.retain(|(topic, _), _| *topic != topic_id);
        return vec![record!(RemoveTopicRecord, topic_id), topic(number)];
    }
    match model.get_mut(&key).filter(|_| rng.u8(..20) > 0) {
        Some(old) => vec![change_partition(rng, old, key)],
        None => vec![set_partition(rng, model, key)],
    }
}

/// Images of a loader and of a leader, each with what it must contain.
fn kept_images(rng: &mut Rng) -> Vec<(Image, Model)> {
    let mut replayer = replayed(&Vec::from_iter((0..TOPICS).map(topic)));
    let mut editor = Editor::new(replayer.image().clone());
    let (mut model, mut kept) = (Model::new(), Vec::new());

    for _ in 0..60 {
        let count = [1, 5, 200][rng.usize(..3)];
        let records = Vec::from_iter((0..count).flat_map(|_| next_records(rng, &mut model)));

        let refused = [&records[..], &[new_leader(TOPICS, 0, 1)]].concat();
        assert!(editor.apply(refused.iter().map(Vec::as_slice), |_, _| Ok(())).is_err());
        editor.apply(records.iter().map(Vec::as_slice), |_, _| Ok(())).unwrap();
        replayer.stage_batch(&Batch::check(&batch(replayer.next_offset(), &records)).unwrap()).unwrap();

        if rng.bool() {
            replayer.publish_staged().unwrap();
            kept.push((replayer.image().clone(), model.clone()));
        }
        if rng.u8(..4) == 0 {
            kept.push((editor.image().clone(), model.clone()));
        }
    }

    // This image has its own table of replicas.
    let mut other = Replayer::default();
    let mut again = Model::new();
    apply(&mut other, &Vec::from_iter((0..TOPICS).map(topic))).unwrap();
    apply(&mut other, &Vec::from_iter((0..300).flat_map(|_| next_records(rng, &mut again)))).unwrap();
    kept.push((other.image().clone(), again));
    kept
}

#[test]
fn a_kept_image_never_changes_and_its_differences_lead_to_any_other() {
    for seed in 0..12 {
        let mut rng = Rng::with_seed(seed);
        let kept = kept_images(&mut rng);

        for (index, (before, model)) in kept.iter().enumerate() {
            assert_eq!(model_of(before), *model, "seed {seed}");

            for (after, expected) in [&kept[(index + 1) % kept.len()], &kept[rng.usize(..kept.len())]] {
                let mut model = model.clone();
                for difference in before.differences(after) {
                    let Difference::Partition(topic, id, change) = difference else {
                        panic!("{difference:?}")
                    };
                    assert_ne!(change.before, change.after, "seed {seed}");

                    assert_eq!(model.remove(&(topic.id(), id)), change.before.map(plain), "seed {seed}");
                    model.extend(change.after.map(|now| ((topic.id(), id), plain(now))));
                }
                assert_eq!(model, *expected, "seed {seed}");
            }
        }
    }
}
