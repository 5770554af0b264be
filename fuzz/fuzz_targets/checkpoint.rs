//! A snapshot file: the readers of a node agree on whether it is complete and what it contains. One returns its
//! batches, one reads them on two threads, one only checks them, and that of open reads only both ends.
#![no_main]

use kraftlog_core::internal::{inspect_snapshot, read_in_order};
use kraftlog_core::snapshot::{SnapshotError, SnapshotFault, read_batches, verify};
use kraftlog_fuzz::{checksums, scratch};
use kraftlog_io::rt::block_on;
use kraftlog_io::{OpenHow, PortableDisk};
use libfuzzer_sys::fuzz_target;
use std::num::NonZeroUsize;
use std::os::fd::AsRawFd;
use std::path::PathBuf;

fn fault(error: SnapshotError) -> SnapshotFault {
    match error {
        SnapshotError::Invalid { fault, .. } => fault,
        other => panic!("a file that can be read: {other}"),
    }
}

fn check(bytes: &[u8]) {
    let (disk, scratch) = (PortableDisk::new(), scratch::file(bytes));
    let path = PathBuf::from(format!("/proc/self/fd/{}", scratch.as_raw_fd()));
    let verified = block_on(verify(&*disk, &path)).map_err(fault);

    let (mut batches, mut end) = (0, 0);
    let walking = read_batches(&*disk, &path, |position, batch| {
        assert_eq!(position, end);
        batch.check_crc().expect("the reader checks the batches");
        (batches, end) = (batches + 1, end + batch.bytes().len() as u64);
    });
    match (block_on(walking).map_err(fault), &verified) {
        (Ok(_), Ok(summary)) => assert_eq!((summary.batches, summary.bytes), (batches, end)),
        // Only the others judge the control records of the first batch.
        (Ok(_), Err(fault)) => assert_eq!(fault.position(), 0, "{fault}"),
        (Err(fault), _) => assert!(verified.is_err(), "{fault}"),
    }

    let file = block_on(disk.open(&path, OpenHow::Read)).expect("the file exists");
    let two = NonZeroUsize::new(2).expect("two is not zero");
    let in_order = block_on(read_in_order(&*file, two, |_| (), |_, _, ()| {})).map_err(fault);
    assert_eq!(in_order.is_ok(), verified.is_ok(), "{in_order:?} or {verified:?}");

    // Open does not read the middle, which may be damaged. What `verify` accepts, it accepts too.
    let head = block_on(inspect_snapshot(&*disk, &path, bytes.len() as u64)).expect("the file can be read");
    assert!(verified.is_err() || head.is_ok(), "the file is complete, but: {head:?}");
}

fuzz_target!(|bytes: &[u8]| {
    check(bytes);
    check(&checksums::batches(bytes));
});
