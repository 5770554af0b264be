//! Snapshot files that are truncated, damaged, or made by an attacker. Each reader returns an error that says
//! what is wrong, never panics, and accepts only complete files.

use kraftlog::internal::read_in_order;
use kraftlog::snapshot::{SnapshotError, SnapshotFault, SnapshotSummary, read_batches, verify};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion, SnapshotHeader};
use kraftlog_io::buf::PAGE_BYTES;
use kraftlog_io::rt::block_on;
use kraftlog_io::sim::Latency;
use kraftlog_io::{Op, OpenHow, PortableDisk};
use std::fs::File;
use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

/// `fx-snapshot-4-2` in `tests/cases`: header batch of 83 bytes, data batch of 91, footer of 75.
fn small() -> Vec<u8> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/cases/fx-snapshot-4-2.hex");
    let text = std::fs::read_to_string(path).unwrap();
    let digits: String = text.lines().filter(|line| !line.starts_with('#')).collect();
    let bytes = digits.as_bytes().chunks(2);
    bytes.map(|pair| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap()).collect()
}

struct Place {
    dir: tempfile::TempDir,
}

impl Place {
    fn new() -> Place {
        Place { dir: tempfile::tempdir().unwrap() }
    }

    fn write(&self, bytes: &[u8]) -> PathBuf {
        let path = self.dir.path().join("00000000000000000004-0000000002.checkpoint");
        let options = File::options().create(true).truncate(true).write(true).open(&path);
        options.unwrap().write_all(bytes).unwrap();
        path
    }

    /// The result of three readers, which must agree.
    fn read(&self, bytes: &[u8]) -> Result<SnapshotSummary, SnapshotFault> {
        let (disk, path) = (PortableDisk::new(), self.write(bytes));
        let verified = fault(block_on(verify(&*disk, &path)));
        let expected = verified.as_ref().err();

        let streamed = read_batches(&*disk, &path, |_, batch| {
            // Invalid records are errors, not panics.
            let _ = batch.records().map(|records| records.filter(Result::is_ok).count());
        });
        let streamed = fault(block_on(streamed));
        assert!(
            streamed.as_ref().err() == expected || expected.is_some_and(SnapshotFault::is_not_understood)
        );
        for threads in [1, 2] {
            assert_eq!(fault(count_records(&path, threads)).as_ref().err(), expected);
        }
        verified
    }
}

/// With the reader of the loader. Header and footer count, too.
fn count_records(path: &Path, threads: usize) -> Result<i32, SnapshotError> {
    let file = block_on(PortableDisk::new().open(path, OpenHow::Read))?;
    let (threads, mut sum) = (NonZeroUsize::new(threads).unwrap(), 0);
    block_on(read_in_order(
        &*file,
        threads,
        |batch| batch.header().records_count,
        |_, _, count| sum += count,
    ))?;
    Ok(sum)
}

fn fault<T>(read: Result<T, SnapshotError>) -> Result<T, SnapshotFault> {
    read.map_err(|error| match error {
        SnapshotError::Invalid { fault, .. } => fault,
        other => panic!("{other}"),
    })
}

#[test]
fn each_kind_of_incomplete_file_has_its_own_error() {
    let (place, complete) = (Place::new(), small());
    assert_eq!(complete.len(), 249);
    assert_eq!(
        place.read(&complete).map(|summary| (summary.bytes, summary.batches, summary.records)),
        Ok((249, 3, 3))
    );
    assert_eq!(place.read(&complete[..174]), Err(SnapshotFault::NoFooter { len: 174 }));
    let truncated = |size, left| Err(SnapshotFault::Truncated { position: 174, size, left });
    assert_eq!(place.read(&complete[..200]), truncated(61, 26));
    assert_eq!(place.read(&complete[..240]), truncated(75, 66));
    assert_eq!(place.read(&complete[..83]), Err(SnapshotFault::NoFooter { len: 83 }));
    assert_eq!(place.read(&complete[83..]), Err(SnapshotFault::NoHeader { len: 166 }));
    assert_eq!(place.read(&[]), Err(SnapshotFault::NoHeader { len: 0 }));
    let longer = [&complete[..], &[0]].concat();
    assert_eq!(place.read(&longer), Err(SnapshotFault::BytesAfterFooter { position: 249, bytes: 1 }));
    let footer_twice = [&complete[..], &complete[174..]].concat();
    assert_eq!(place.read(&footer_twice), Err(SnapshotFault::BytesAfterFooter { position: 249, bytes: 75 }));
    for len in [174, 200, 83] {
        assert!(place.read(&complete[..len]).unwrap_err().to_string().starts_with("no footer"));
    }
}

#[test]
fn a_truncated_file_is_never_accepted() {
    let (place, complete) = (Place::new(), small());
    for len in 0..complete.len() {
        assert!(place.read(&complete[..len]).is_err(), "the first {len} bytes");
    }
    for from in 1..complete.len() {
        assert!(place.read(&complete[from..]).is_err(), "the bytes from {from}");
    }
}

#[test]
fn every_wrong_bit_that_a_checksum_covers_is_found() {
    let (place, complete) = (Place::new(), small());
    for at in 0..complete.len() {
        for bit in 0..8 {
            let mut bad = complete.clone();
            bad[at] ^= 1 << bit;
            let in_batch = [174, 83, 0].iter().map(|start| at.checked_sub(*start)).find_map(|at| at).unwrap();
            // The checksum does not cover base offset and epoch. Kafka does not check them either.
            let covered = !(0..8).contains(&in_batch) && !(12..16).contains(&in_batch);
            let read = place.read(&bad);
            assert!(read.is_err() || !covered, "byte {at} bit {bit}: {read:?}");
        }
    }
    let mut bad = complete.clone();
    bad[150] ^= 1;
    assert!(matches!(
        place.read(&bad),
        Err(SnapshotFault::BadCrc { position: 83, expected: 0xddc1_9b9f, .. })
    ));
}

#[test]
fn a_wrong_batch_length_is_found() {
    let (place, complete) = (Place::new(), small());
    for length in [i32::MAX, 1 << 30, 0, -1, i32::MIN, 48] {
        let mut bad = complete.clone();
        bad[83 + 8..83 + 12].copy_from_slice(&length.to_be_bytes());
        assert!(place.read(&bad).is_err(), "length {length}");
    }
}

#[test]
fn threads_share_the_batches_of_a_file_and_report_its_first_fault() {
    const BATCHES: usize = 50;
    let (place, small) = (Place::new(), small());
    let mut bytes = [&small[..83], &small[83..174].repeat(BATCHES), &small[174..]].concat();
    for threads in 1..=4 {
        assert_eq!(count_records(&place.write(&bytes), threads).unwrap(), BATCHES as i32 + 2);
    }
    let second = 83 + 91 * 20;
    for batch in [83 + 91 * 40, second] {
        bytes[batch + 70] ^= 1;
    }
    for _ in 0..100 {
        let fault = fault(count_records(&place.write(&bytes), 4)).unwrap_err();
        assert!(
            matches!(fault, SnapshotFault::BadCrc { position, .. } if position == second as u64),
            "{fault}"
        );
    }
}

#[test]
fn a_wrong_length_is_found_before_a_reader_takes_memory_for_it() {
    let (place, size) = (Place::new(), (8 << 20) + 1);
    let with_length_at = |position: usize| {
        let mut bytes = small();
        bytes[position + 8..position + 12].copy_from_slice(&(size - 12_i32).to_be_bytes());
        bytes.resize(9 << 20, 0);
        bytes
    };
    let too_large = SnapshotFault::BatchTooLarge { position: 0, size: size as u64 };
    assert_eq!(place.read(&with_length_at(0)), Err(too_large));
    assert!(matches!(place.read(&with_length_at(83)), Err(SnapshotFault::BadCrc { position: 83, .. })));

    let path = place.write(&with_length_at(83));
    let allocated = allocation_counter::measure(|| {
        assert!(block_on(read_batches(&*PortableDisk::new(), &path, |_, _| ())).is_err());
        assert!(count_records(&path, 1).is_err());
    });
    assert!(allocated.bytes_max < 4 << 20, "{} bytes", allocated.bytes_max);
}

/// `verify` accepted this file, and open refused it.
#[test]
fn each_reader_of_a_log_refuses_a_kraft_version_that_only_a_newer_build_knows() {
    let (place, complete) = (Place::new(), small());
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(0, 2, 1_700_000_000_000));
    builder.append_control(&ControlRecord::SnapshotHeader(SnapshotHeader::default())).unwrap();
    let version = KRaftVersion { kraft_version: 2, ..KRaftVersion::default() };
    builder.append_control(&ControlRecord::KRaftVersion(version)).unwrap();
    builder.finish();
    bytes.extend(&complete[83..]);
    assert_eq!(place.read(&bytes), Err(SnapshotFault::UnsupportedKRaftVersion { found: 2 }));
}

/// Up to three random bytes are changed, or a random piece is repeated, many times.
#[test]
fn random_changes_are_errors_or_harmless_and_both_readers_agree() {
    let seed = crate::support::seed();
    let mut state = seed;
    let mut random = move |below: usize| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as usize % below
    };
    let (place, complete) = (Place::new(), small());
    for _ in 0..2000 {
        let mut bad = complete.clone();
        for _ in 0..=random(3) {
            let at = random(bad.len());
            bad[at] = random(256) as u8;
        }
        if random(4) == 0 {
            let (from, to) = (random(bad.len()), random(bad.len()));
            let piece = bad[from.min(to)..from.max(to)].to_vec();
            let at = random(bad.len());
            bad.splice(at..at, piece);
        }
        let _ = place.read(&bad);
    }
}

#[test]
fn a_read_may_end_anywhere_in_a_batch() {
    let (place, complete) = (Place::new(), small());
    let (header, data, footer) = (&complete[..83], &complete[83..174], &complete[174..]);
    // 20,000 batches are 1.8 MB: seven reads of 256 KiB, which end at different places in a batch.
    let mut bytes = header.to_vec();
    for _ in 0..20_000 {
        bytes.extend(data);
    }
    assert_eq!(place.read(&bytes), Err(SnapshotFault::NoFooter { len: bytes.len() as u64 }));
    bytes.extend(footer);
    assert_eq!(place.read(&bytes).map(|summary| (summary.batches, summary.records)), Ok((20_002, 20_002)));
    // Without the last byte.
    bytes.pop();
    assert!(matches!(place.read(&bytes), Err(SnapshotFault::Truncated { .. })));
}

/// Two buffers that take turns would need twice the CPU cache.
#[test]
fn large_batches_that_are_not_kept_are_read_into_the_same_memory() {
    let (place, small) = (Place::new(), small());
    let mut large = Vec::new();
    let mut builder = BatchBuilder::new(&mut large, BatchOptions::data(1, 2, 1_700_000_000_000));
    builder.append(None, &vec![7; 3 << 20]).unwrap();
    builder.finish();
    let path = place.write(&[&small[..83], &large.repeat(4), &small[174..]].concat());

    let mut addresses = Vec::new();
    block_on(read_batches(&*PortableDisk::new(), &path, |_, batch| {
        if !batch.header().is_control() {
            assert!(batch.bytes() == large);
            addresses.push(batch.bytes().as_ptr().addr());
        }
    }))
    .unwrap();

    assert_eq!(addresses.len(), 4);
    assert!(addresses.iter().all(|address| address.abs_diff(addresses[0]) < PAGE_BYTES), "{addresses:x?}");
}

/// A program that removes damaged files must not remove one that is only being copied over.
#[test]
fn a_file_that_becomes_shorter_while_it_is_read_is_not_called_damaged() {
    for reads_batches in [false, true] {
        let place = crate::support::Place::simulated(1, Latency::None);
        let path = place.path().join("snapshot");
        place.write(&path, small());

        let shortened = path.clone();
        place.sim_disk().on_step(move |disk, step| {
            (step.op == Op::Read).then(|| disk.write(&shortened, &small()[..100]).unwrap());
            None
        });
        let error = place.on_disk(async move |disk| match reads_batches {
            true => read_batches(&*disk, &path, |_, _| {}).await.unwrap_err(),
            false => verify(&*disk, &path).await.unwrap_err(),
        });
        assert!(matches!(error, SnapshotError::Io(_)), "{error}");
    }
}
