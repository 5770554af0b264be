//! What one broker gets from two images. `tests/src/image/broker_tests.rs` of the workspace has random histories.

use crate::support::*;
use kraftlog_image::{BrokerChange, Image, Replayer};

fn changes(before: &Image, after: &Image, broker: i32) -> Vec<String> {
    let lines = before.changes_for_broker(after, broker).map(|change| match change {
        BrokerChange::Lost(topic, partition) => format!("lost {}-{}", topic.name(), partition.id),
        BrokerChange::Leads(topic, partition) => format!("leads {}-{}", topic.name(), partition.id),
        BrokerChange::Follows(topic, partition) => format!("follows {}-{}", topic.name(), partition.id),
        other => panic!("{other:?}"),
    });
    lines.collect()
}

#[test]
fn a_broker_hears_what_it_has_lost_and_then_what_has_changed() {
    let before = loaded(
        [topic(1)].into_iter().chain((0..4).map(|id| partition(1, id))).chain([topic(2), partition(2, 0)]),
    );
    let mut replayer = Replayer::new(before.clone());
    let records = [
        new_leader(1, 0, 2),
        new_leader(1, 1, -1),
        placed(1, 2, &[1, 3], &[]),
        record!(RemoveTopicRecord, topic_id: id(2)),
    ];
    apply(&mut replayer, &records).unwrap();

    let after = replayer.image();
    assert_eq!(changes(&before, after, 1), ["lost t2-0", "follows t1-0", "follows t1-1", "leads t1-2"]);
    assert_eq!(changes(&before, after, 2), ["lost t1-2", "lost t2-0", "leads t1-0", "follows t1-1"]);
    assert_eq!(changes(&before, after, 4), [""; 0]);
}

#[test]
fn a_topic_with_another_id_or_name_is_lost_and_new_although_its_partitions_are_equal() {
    let image =
        |number, name| loaded([record!(TopicRecord, name, topic_id: id(number)), partition(number, 0)]);
    let before = image(2, "a");

    assert_eq!(changes(&Image::default(), &before, 1), ["leads a-0"]);
    assert_eq!(changes(&before, &image(2, "a"), 1), [""; 0]);
    assert_eq!(changes(&before, &image(1, "a"), 1), ["lost a-0", "leads a-0"]);
    assert_eq!(changes(&before, &image(3, "a"), 1), ["lost a-0", "leads a-0"]);
    assert_eq!(changes(&before, &image(2, "b"), 1), ["lost a-0", "leads b-0"]);
}

#[test]
fn a_broker_that_was_down_hears_which_of_its_stored_partitions_it_has_lost() {
    let named = |name, number| record!(TopicRecord, name, topic_id: id(number));
    let image = loaded([
        named("orders", 1),
        partition(1, 0),
        placed(1, 1, &[2, 3], &[]),
        named("created-again", 3),
        partition(3, 0),
    ]);
    let kept = ("orders", 0, id(1));
    let lost = [
        ("orders", 1, id(1)),
        ("orders", 2, id(1)),
        ("created-again", 0, id(2)),
        ("deleted", 0, id(4)),
        ("other-name", 0, id(1)),
    ];

    assert_eq!(image.lost_partitions(1, [kept].into_iter().chain(lost)), lost);
    assert_eq!(image.lost_partitions(2, [kept, lost[0]]), []);
}
