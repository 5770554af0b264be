//! `dump` beside a running node, whose last segment ends with preallocated space.

use super::support::{Place, Ran, case_bytes};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_io::DirLock;
use std::io::Read;
use std::os::unix::fs::FileExt;
use std::process::Stdio;

const LOG: &str = "d/__cluster_metadata-0/00000000000000000000.log";

#[test]
fn only_the_end_of_the_last_segment_of_a_running_node_may_be_incomplete() {
    let (place, log) = (Place::empty(), case_bytes("fx-log.hex"));
    let dump = |bytes: &[&[u8]]| {
        place.write(LOG, bytes.concat());
        place.run(&["dump", "d"])
    };
    assert_eq!(dump(&[&log, &[0; 4096]]).code, 1);
    let _lock = DirLock::acquire(&place.path("d")).unwrap();
    let ran = dump(&[&log, &[0; 4096]]);
    assert_eq!((ran.code, ran.err.lines().count(), ran.out), (0, 1, dump(&[&log]).out), "{}", ran.err);
    let ran = dump(&[&log[..log.len() - 5]]);
    assert!(ran.code == 0 && ran.err.contains("may be writing it"), "{}", ran.err);
    let ran = dump(&[&log[..70], &[0x55; 4], &log[74..], &[0; 4096]]);
    assert!(ran.code == 1 && ran.err.contains("CorruptBatch"), "{}", ran.err);
    place.write("d/__cluster_metadata-0/00000000000000000007.log", "");
    let ran = dump(&[&log, &[0; 4096]]);
    assert!(ran.code == 1 && ran.err.contains("TornTail"), "{}", ran.err);
}

#[test]
fn batches_that_arrive_during_the_dump_are_no_damage() {
    let place = Place::empty();
    // The dump reads 256 KiB at once, and this output is larger than its buffer. So it waits for the pipe with zeros in memory.
    let mut dense = Vec::new();
    let mut batch = BatchBuilder::new(&mut dense, BatchOptions::data(0, 1, 0));
    (0..15_000).for_each(|_| batch.append(None, &[1, 20, 0, 0]).unwrap());
    batch.finish();
    let mut later = Vec::new();
    for offset in 15_000..20_000 {
        let mut batch = BatchBuilder::new(&mut later, BatchOptions::data(offset, 1, 0));
        batch.append(None, &[1, 20, 0, 0]).unwrap();
        batch.finish();
    }
    let path = place.write(LOG, [&dense[..], &vec![0; 1 << 20]].concat());
    let _lock = DirLock::acquire(&place.path("d")).unwrap();
    let mut dump =
        place.command(&["dump", "d"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    dump.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    std::fs::File::options()
        .write(true)
        .open(path)
        .unwrap()
        .write_all_at(&later, dense.len() as u64)
        .unwrap();
    let ran = Ran::from(dump.wait_with_output().unwrap());
    assert_eq!((ran.code, ran.out.matches("NO_OP_RECORD").count()), (0, 20_000), "{}", ran.err);
}
