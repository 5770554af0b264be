//! A reader cannot tell which partitions share their replicas and directories.

use crate::support::*;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Image;

/// More than the table of placements has cells.
const COUNT: i32 = 10_000;

fn image_of(partitions: impl IntoIterator<Item = Vec<u8>>) -> Image {
    loaded([topic(1)].into_iter().chain(partitions))
}

#[test]
fn each_partition_keeps_its_placement_in_any_order_of_records() {
    let placement = |number: i32| match number % 3 {
        0 => (vec![1, 2, number], vec![1, 2, 3]),
        1 => (vec![1, 2, 3], vec![1, 2, number as u64]),
        _ => (vec![number; number as usize % 11], vec![]),
    };
    let records = (0..COUNT).map(|number| placed(1, number, &placement(number).0, &placement(number).1));
    let images = [image_of(records.clone()), image_of(records.rev())];
    for image in &images {
        for number in 0..COUNT {
            let partition = image.topics().by_id(id(1)).unwrap().partition(number).unwrap();
            let (replicas, directories) = placement(number);
            let mut directories = Vec::from_iter(directories.into_iter().map(id));
            directories.resize(replicas.len(), Uuid::ZERO);
            assert_eq!(Vec::from_iter(partition.replicas), replicas);
            assert_eq!(Vec::from_iter(partition.directories), directories);
        }
    }
    assert_eq!(images[0], images[1]);
    assert_eq!(images[0].differences(&images[1]).count(), 0);
}

#[test]
fn images_differ_also_if_their_placements_have_the_same_cell() {
    // Among the 45,000 pairs, about 11 have the same cell.
    let images =
        Vec::from_iter((0..300).map(|node: i32| image_of([placed(1, 0, &[node.pow(3), node], &[])])));
    for (index, image) in images.iter().enumerate() {
        assert!(images[..index].iter().all(|other| image != other && image.differences(other).count() > 0));
    }
}
