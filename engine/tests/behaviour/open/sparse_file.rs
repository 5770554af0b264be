//! Segment files with large holes: open does work for the bytes that were written, not for the length.

use crate::support::{Place, batch, lead};
use kraftlog::{LogConfig, Offset};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering::SeqCst;

const GIB: u64 = 1 << 30;

/// Makes the segment longer without writing anything.
fn extend(place: &Place, len: u64) {
    let file = std::fs::File::options().write(true).open(place.segment(0)).unwrap();
    file.set_len(len).unwrap();
}

on_every_backend! {
    // "The disk has 20 GB free, but the log is a file of 1 TB, and the node has been starting for an hour."
    #[not_on_sim = "a simulated disk has no holes"]
    fn a_huge_hole_after_the_log_is_not_read(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 10);
        drop(log);
        place.settle();
        let good = place.read_segment(0);
        place.remove(&place.part().join("kraftlog.state"));
        extend(&place, 1024 * GIB);
        faults.bytes_read.store(0, SeqCst);
        let (log, report) = place.open();
        assert_eq!(log.end_offset(), Offset(10), "{report}");
        let read = faults.bytes_read.load(SeqCst);
        assert!(read < 256 << 20, "{read} bytes read");
        drop(log);
        place.settle();
        assert_eq!(place.read_segment(0), good);
    }

    // After `cp --sparse=always`, open removed an acknowledged batch.
    #[not_on_sim = "a simulated disk has no holes"]
    fn a_valid_batch_whose_zeros_are_holes_is_kept(place: &Place) {
        let mut value = vec![0; 28 << 20];
        value[20 << 20] = 1;
        let mut large = Vec::new();
        let options = BatchOptions { bytes_max: 32 << 20, ..BatchOptions::data(1, 1, 1_700_000_000_000) };
        let mut builder = BatchBuilder::new(&mut large, options);
        builder.append(None, &value).unwrap();
        builder.finish();
        let bytes = [batch(0, 1, 1), large].concat();
        place.put_segment(0, &[]);
        extend(place, bytes.len() as u64);
        let file = std::fs::File::options().write(true).open(place.segment(0)).unwrap();
        for (number, block) in bytes.chunks(4096).enumerate() {
            if block != &[0; 4096][..block.len()] {
                file.write_all_at(block, number as u64 * 4096).unwrap();
            }
        }
        let mut config = LogConfig::default();
        config.check_records = false;
        let (log, report) = place.open_with(config);
        assert_eq!(log.end_offset(), Offset(2), "{report}");
    }

    // The length field of a batch promised 2 GiB, and the file was long enough for it.
    #[not_on_sim = "a simulated disk has no holes"]
    fn a_batch_that_is_mostly_a_hole_is_not_read(place: &Place) {
        let (place, faults) = place.faulty();
        let mut huge = batch(1, 1, 1);
        huge.truncate(huge.len() - 11);
        huge[8..12].copy_from_slice(&i32::MAX.to_be_bytes());
        place.put_segment(0, &[batch(0, 1, 1), huge].concat());
        extend(&place, 3 * GIB);
        let (log, report) = place.open();
        assert_eq!(log.end_offset(), Offset(1), "{report}");
        let read = faults.bytes_read.load(SeqCst);
        assert!(read < 256 << 20, "{read} bytes read");
    }
}
