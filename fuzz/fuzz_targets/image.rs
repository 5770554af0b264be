//! The metadata image. The input is records, each after one byte with its length.
//!
//! Any records give the same image whether they are applied one by one, as one batch, or as a snapshot in any batches. A
//! refused record changes nothing. The snapshot records of an image load to an equal image if, and only if, no
//! loss is reported.
#![no_main]

use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_image::{Difference, Image, Journal, Replayer, SnapshotLoader};
use libfuzzer_sys::fuzz_target;

const POST_MIGRATION: i8 = 3;
const FIRST_OF_KAFKA_4: MetadataVersion = MetadataVersion(22);

fuzz_target!(|bytes: &[u8]| {
    let (mut replayer, mut rest) = (Replayer::default(), bytes);
    let (mut all, mut accepted) = (Vec::new(), Vec::new());
    while let Some((length, after)) = rest.split_first()
        && let Some((record, after)) = after.split_at_checked(usize::from(*length))
    {
        rest = after;
        all.push(record);
        let before = replayer.image().clone();
        match replayer.apply_record(replayer.next_offset(), record) {
            Ok(()) => accepted.push(record),
            Err(_) => assert_eq!(*replayer.image(), before),
        }
        assert_eq!(before.differences(replayer.image()).count() == 0, before == *replayer.image());
    }

    // No batch can have an empty record.
    all.retain(|record| !record.is_empty());
    let without_refused = (accepted != all).then(|| load(&accepted)).flatten();
    for loaded in [load(&all), without_refused].into_iter().flatten() {
        assert_eq!(loaded, *replayer.image());
    }
    if !accepted.is_empty() {
        let log = batch_of(0, &accepted);
        let mut at_once = Replayer::default();
        at_once.apply_batch(&Batch::check(&log).expect("a batch")).expect("each record was accepted alone");
        assert_eq!(at_once.image(), replayer.image());
        let mut journal = Journal::new(Image::default());
        journal.tell(&Batch::check(&log).expect("a batch"), |_, _| {}).expect("the replayer has accepted it");
        assert_eq!(journal.image(), Ok(replayer.image()));
    }
    for level in [7, 17, 33, MetadataVersion::WITH_CLUSTER_ID.0] {
        write_and_load(replayer.image(), MetadataVersion(level));
    }
});

fn batch_of(base_offset: usize, records: &[&[u8]]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base_offset as i64, 1, 0));
    for record in records {
        builder.append(None, record).expect("inputs are smaller than a batch");
    }
    builder.finish();
    bytes
}

/// The image of a snapshot with these records. Only batches reach the packers, which must agree with the load of single records.
fn load(records: &[&[u8]]) -> Option<Image> {
    let mut loader = SnapshotLoader::new(1, 1);
    let _ = records.iter().try_for_each(|record| loader.apply_record(record));
    let expected = loader.finish().map_err(|error| error.offset);

    for count in [1, 3, usize::MAX] {
        let mut loader = SnapshotLoader::new(1, 1);
        let _ = records.chunks(count).enumerate().try_for_each(|(number, records)| {
            loader.apply_batch(&Batch::check(&batch_of(number * count, records)).expect("a batch"))
        });
        assert_eq!(loader.finish().map_err(|error| error.offset), expected, "in batches of {count}");
    }
    expected.ok()
}

fn write_and_load(image: &Image, version: MetadataVersion) {
    let Ok(records) = image.snapshot_records_for(version) else { return };
    assert_eq!(image.incomplete(), None);
    let mut loader = SnapshotLoader::new(1, 1);
    records.for_each(|record| loader.apply_record(&record).expect("what was written can be loaded"));
    let loaded = loader.finish().expect("no record was refused");

    // The state of a finished migration ends with Kafka 4.0, which is no loss.
    let ends_migration = image.zk_migration_state() == Some(POST_MIGRATION) && version >= FIRST_OF_KAFKA_4;
    let is_equal = image.differences(&loaded).all(|difference| match difference {
        Difference::MetadataVersion(_) => true,
        Difference::ZkMigrationState(change) => ends_migration && change.after.is_none(),
        _ => false,
    });
    assert_eq!(is_equal, image.losses(version).is_empty());
}
