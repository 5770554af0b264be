//! What an image allocates.

use crate::support::*;
use allocation_counter::measure;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::{ArrayBuf, EntityData};
use kraftlog_image::internal::Editor;
use kraftlog_image::{Image, Replayer, SnapshotLoader};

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
fn a_partition_with_its_own_placement_needs_less_than_40_bytes_too() {
    let own = |number, id| placed(number, id, &[number as i32, id, 1], &[1, 2, 3]);
    let records = |number| [topic(number)].into_iter().chain((0..50).map(move |id| own(number, id)));
    let mut image = Image::default();
    let bytes = measure(|| image = loaded((0..400).flat_map(records))).bytes_current;
    assert_eq!(image.topics().partition_count(), 20_000);
    assert!(bytes < 40 * 20_000, "{bytes}");
}

#[test]
fn a_partition_with_its_own_directories_needs_less_than_100_bytes() {
    let own =
        |number, id| placed(number, id, &[1, 2, 3], &[1, 2, 3].map(|n| n << 40 | number << 20 | id as u64));
    let records = |number| [topic(number)].into_iter().chain((0..50).map(move |id| own(number, id)));
    let mut image = Image::default();
    let bytes = measure(|| image = loaded((0..4000).flat_map(records))).bytes_current;
    assert_eq!(image.topics().partition_count(), 200_000);
    assert!(bytes < 100 * 200_000, "{bytes}");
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

#[test]
fn reading_partitions_allocates_nothing() {
    let image = with_partitions(1, 500);
    let (topic, mut directories) = (image.topics().by_id(id(0)).unwrap(), 0);
    let reading =
        measure(|| directories = topic.partitions().flat_map(|partition| partition.directories).count());
    assert_eq!((directories, reading.count_total), (1500, 0));
}

#[test]
fn resources_share_equal_configs_with_each_other() {
    let config = |number, name, value| record!(ConfigRecord, resource_type: 2, resource_name: &format!("t{number}"), name, value: Some(value));
    let configs = [config(1, "a", "x"), config(2, "a", "x"), config(3, "a", "x"), config(3, "b", "y")];
    let mut loader = SnapshotLoader::new(100, EPOCH);
    loader.apply_batch(&Batch::check(&batch(0, &configs)).unwrap()).unwrap();
    let image = loader.finish().unwrap();
    let [first, second, third] = Vec::from_iter(image.configs().iter())[..] else { panic!("{image:?}") };
    assert!(std::ptr::eq(first.1, second.1));
    assert!(std::ptr::eq(first.1.get("a").unwrap(), third.1.get("a").unwrap()));
}

#[test]
fn snapshot_records_of_every_kind_need_no_allocation_each() {
    let allocations = |count: u64| {
        let records = |number: u64| {
            let (name, dirs) = (&*format!("t{number}"), ArrayBuf::of([id(number)]).unwrap());
            let entity = ArrayBuf::of([EntityData {
                entity_type: "user",
                entity_name: Some(name),
                ..Default::default()
            }])
            .unwrap();
            let renewers = ArrayBuf::of([name]).unwrap();
            [
                record!(RegisterBrokerRecord, broker_id: number as i32, log_dirs: dirs.array()),
                record!(RegisterControllerRecord, controller_id: number as i32),
                topic(number),
                partition(number, 0),
                partition(number, 70),
                record!(ConfigRecord, resource_type: 2, resource_name: name, name: "k", value: Some("v")),
                record!(ClientQuotaRecord, entity: entity.array(), key: "k"),
                record!(AccessControlEntryRecord, id: id(number), resource_name: name),
                record!(UserScramCredentialRecord, name),
                record!(DelegationTokenRecord, token_id: name, renewers: renewers.array()),
            ]
        };
        let image = loaded([version(27)].into_iter().chain((0..count).flat_map(records)));
        let (mut out, mut written) = (Vec::with_capacity(1 << 20), 0);
        let writing = measure(|| {
            let mut records = image.snapshot_records().unwrap();
            while records.append_next(&mut out) {
                written += 1;
            }
        });
        assert_eq!(
            (written, out),
            (1 + 10 * count, Vec::from_iter(image.snapshot_records().unwrap().flatten()))
        );
        writing.count_total
    };
    assert_eq!(allocations(1000), allocations(200));
}

#[test]
fn a_new_topic_copies_nothing_that_only_the_editor_has() {
    let mut editor = Editor::new(with_partitions(5000, 1));
    let mut create = |number| {
        let records = [topic(number), partition(number, 0)];
        measure(|| editor.apply(records.iter().map(Vec::as_slice), |_, _| Ok(())).unwrap()).count_total
    };
    // Some of them split a bucket of names.
    let fewest = (5000..5020).map(&mut create).min().unwrap();
    assert!(fewest <= 7, "{fewest}");
}

#[test]
fn staged_changes_of_one_page_copy_it_once() {
    let before = with_partitions(1, 64);
    let mut replayer = Replayer::new(before.clone());
    let batches =
        Vec::from_iter((0..1000).map(|index| batch(100 + index, &[new_leader(0, index as i32 % 64, 2)])));
    let replay = measure(|| {
        batches.iter().for_each(|bytes| replayer.stage_batch(&Batch::check(bytes).unwrap()).unwrap());
        replayer.publish_staged().unwrap();
    });
    assert_eq!(before.differences(replayer.image()).count(), 64);
    assert!(replay.count_total < 150, "{replay:?}");
}

#[test]
fn a_packer_does_not_remember_all_configs() {
    let config = |number: u32| record!(ConfigRecord, resource_name: &number.to_string(), value: Some(&number.to_string()));
    let records = Vec::from_iter((0..20_000).map(config));
    let (batches, mut packer) =
        (Vec::from_iter(records.chunks(1000).map(|part| batch(0, part))), SnapshotLoader::new(1, 1).packer());
    let pack = |bytes: &Vec<u8>| drop(packer.pack(&Batch::check(bytes).unwrap()));
    let kept = measure(|| batches.iter().for_each(pack)).bytes_current;
    assert!(kept < 1 << 20, "{kept}");
}
