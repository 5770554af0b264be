//! The encoder of snapshots, with batches of the real size.

use crate::support::fixtures;
use kraftlog::Epoch;
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::snapshot::read_batches;
use kraftlog_io::PortableDisk;
use kraftlog_io::rt::block_on;

#[test]
fn a_large_snapshot_has_the_same_bytes_as_that_of_a_running_kafka() {
    let packed = fixtures().join("large-checkpoint-4.4.0/00000000000000055949-0000000003.checkpoint.gz");
    let mut kafkas = tempfile::NamedTempFile::new().unwrap();
    std::io::copy(&mut flate2::read::GzDecoder::new(std::fs::File::open(packed).unwrap()), &mut kafkas)
        .unwrap();
    let (disk, mut times, mut values) = (PortableDisk::new(), Vec::new(), Vec::new());
    let reading = read_batches(&*disk, kafkas.path(), |_, batch| {
        times.push(batch.header().base_timestamp);
        if !batch.header().is_control() {
            values.extend(batch.records().unwrap().map(|record| record.unwrap().payload().to_vec()));
        }
    });
    let found = block_on(reading).unwrap();
    let (kraft_version, voters) = (found.kraft_version.unwrap_or(0), found.voters);
    let head =
        Head { last_contained_log_timestamp: found.last_contained_log_timestamp, kraft_version, voters };

    let (mut ours, times) = (Vec::new(), std::cell::RefCell::new(times.into_iter()));
    let now = || times.borrow_mut().next().unwrap();
    let mut encoder = SnapshotEncoder::new(Epoch(3), &head, now(), &mut ours);
    // Kafka's image writer passes lists of 1024 records.
    for records in values.chunks(1024) {
        let completes = encoder.completes_batch(records);
        let complete = encoder.append(records, now).unwrap();
        assert_eq!(complete.is_some(), completes);
        ours.extend(complete.unwrap_or_default());
    }
    ours.extend(encoder.finish(now()));
    assert!(ours == std::fs::read(kafkas.path()).unwrap());
}
