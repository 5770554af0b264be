//! The metadata image. The input is records, each after one byte with its length.
//!
//! Any records give the same image whether they are applied one by one, as one batch, or as a snapshot. A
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
    let (mut replayer, mut loader) = (Replayer::default(), SnapshotLoader::new(1, 1));
    let (mut rest, mut log) = (bytes, Vec::new());
    let mut accepted = BatchBuilder::new(&mut log, BatchOptions::data(0, 1, 0));
    while let Some((length, after)) = rest.split_first()
        && let Some((record, after)) = after.split_at_checked(usize::from(*length))
    {
        rest = after;
        let _ = loader.apply_record(record);
        let before = replayer.image().clone();
        match replayer.apply_record(replayer.next_offset(), record) {
            Ok(()) => accepted.append(None, record).expect("inputs are smaller than a batch"),
            Err(_) => assert_eq!(*replayer.image(), before),
        }
        assert_eq!(before.differences(replayer.image()).count() == 0, before == *replayer.image());
    }
    if let Ok(loaded) = loader.finish() {
        assert_eq!(loaded, *replayer.image());
    }
    if !accepted.is_empty() {
        accepted.finish();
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
