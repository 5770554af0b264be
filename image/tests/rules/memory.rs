//! What an image allocates.

use crate::support::*;
use allocation_counter::measure;
use kraftlog_image::{Image, Replayer};

fn with_partitions(topics: u64, partitions: i32) -> Image {
    let records =
        |number| [topic(number)].into_iter().chain((0..partitions).map(move |id| partition(number, id)));
    loaded((0..topics).flat_map(records))
}

#[test]
fn a_partition_with_a_common_placement_needs_less_than_40_bytes() {
    let mut image = Image::default();
    let bytes = measure(|| image = with_partitions(200, 50)).bytes_current;
    assert_eq!(image.topics().partition_count(), 10_000);
    assert!(bytes < 40 * 10_000, "{bytes}");
}

#[test]
fn a_partition_with_its_own_placement_needs_less_than_100_bytes() {
    let own = |number, id| placed(number, id, &[number as i32, id, 1], &[1, 2, 3]);
    let records = |number| [topic(number)].into_iter().chain((0..50).map(move |id| own(number, id)));
    let mut image = Image::default();
    let bytes = measure(|| image = loaded((0..400).flat_map(records))).bytes_current;
    assert_eq!(image.topics().partition_count(), 20_000);
    assert!(bytes < 100 * 20_000, "{bytes}");
}

#[test]
fn a_change_in_a_topic_of_100_000_partitions_does_not_copy_the_topic() {
    let before = with_partitions(1, 100_000);
    let mut replayer = Replayer::new(before.clone());
    let bytes = measure(|| apply(&mut replayer, &[new_leader(0, 54_321, 2)]).unwrap()).bytes_total;
    assert!(bytes < 32 << 10, "{bytes}");
    let leader = |image: &Image| image.topics().by_name("t0").unwrap().partition(54_321).unwrap().leader;
    assert_eq!((leader(&before), leader(replayer.image())), (1, 2));
}

#[test]
fn a_partition_id_of_two_billion_allocates_nothing_large() {
    let (mut replayer, ids) = (replayed(&[topic(1)]), [2_000_000_000, i32::MAX]);
    let bytes = measure(|| apply(&mut replayer, &ids.map(|id| partition(1, id))).unwrap()).bytes_total;
    assert!(bytes < 8 << 10, "{bytes}");
    let topic = replayer.image().topics().by_id(id(1)).unwrap();
    assert!(topic.partitions().map(|partition| partition.id).eq(ids));
    assert_eq!([-1, 0, 2_000_000_001].map(|id| topic.partition(id)), [None; 3]);
}
