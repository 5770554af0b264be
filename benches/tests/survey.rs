//! How much a survey reads. The kernel counts for the whole process, so this file has only one test.
#![cfg(target_os = "linux")]

use kraftlog_benches::broker::{Broker, READ_BYTES_MAX, SHAPES};
use kraftlog_benches::process;

#[test]
fn after_a_clean_stop_a_survey_reads_at_most_1_mib_of_a_replica_with_small_or_large_batches() {
    for shape in SHAPES {
        let dir = tempfile::tempdir().unwrap();
        let broker = Broker::create(dir.path(), 1, shape);
        let ((), read) = process::bytes_read(|| broker.survey());
        println!("{shape:?}: {read} bytes");
        // The producer snapshot must be read, so less would mean that the reads are not counted.
        let least = 46 * u64::from(shape.producers.unsigned_abs());
        assert!((least..=READ_BYTES_MAX).contains(&read), "{shape:?}: {read} bytes");
    }
}
