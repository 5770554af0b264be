//! Which ends of a log are torn, so that `repair` cuts them, and which are corrupt.

use super::operator::{process, start_node, target};
use super::stories::{END, LAST, edit, sound_disk};
use crate::crash::part_dir;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::names::segment_name;
use kraftlog_io::sim::SimDisk;
use kraftlog_tools::verify::{Verdict, VerifyOptions, verify};

const SECTOR: usize = 512;
/// The length of the segment `LAST`.
const LAST_BYTES: usize = 4090;

/// Kafka's directory without the producer snapshots, which would prove where the log ended.
fn killed_disk() -> SimDisk {
    let disk = sound_disk();
    for path in disk.files().into_keys() {
        if path.starts_with(part_dir()) && path.extension().is_some_and(|extension| extension == "snapshot") {
            disk.remove_file(&path).unwrap();
        }
    }
    disk
}

fn verdict(disk: &SimDisk) -> Verdict {
    let report = process(disk, |disk, rt| async move {
        verify(&*disk, &*rt, &[target()], VerifyOptions::default(), &|_| {}).await
    });
    report.unwrap().unwrap().verdict()
}

/// Has one NoOpRecord with an unknown tagged field of 128 to 16,383 bytes.
fn batch(base: i64, field: &[u8]) -> Vec<u8> {
    let size = [u8::try_from(field.len() % 128).unwrap() | 0x80, u8::try_from(field.len() / 128).unwrap()];
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base, 3, 0));
    builder.append(None, &[&[1, 20, 0, 1, 100], &size[..], field].concat()).unwrap();
    builder.finish();
    bytes
}

/// Appends a batch that ends `left` bytes before the end of a sector, then `bytes`, then zeros to the end of a sector.
fn append(disk: &SimDisk, left: usize, bytes: &[u8]) {
    let mut fillers = (128..).map(|len| batch(END.0, &vec![7; len]));
    let filler = fillers.find(|filler| (LAST_BYTES + filler.len() + left).is_multiple_of(SECTOR)).unwrap();
    edit(disk, LAST, |segment| {
        segment.extend(filler.iter().chain(bytes));
        segment.resize(segment.len().next_multiple_of(SECTOR), 0);
    });
}

#[test]
fn a_last_batch_is_torn_whichever_of_its_sectors_are_lost() {
    let (killed, whole) = (killed_disk(), batch(END.0 + 1, &[7; 900]));
    for left in (1..=24).chain([57, 58, 61, 300, SECTOR]) {
        let sectors =
            [0..left, left..(left + SECTOR).min(whole.len()), (left + SECTOR).min(whole.len())..whole.len()];
        for lost in 1..8 {
            let (disk, mut torn) = (killed.fork(0), whole.clone());
            for (_, sector) in (0..).zip(&sectors).filter(|(number, _)| lost & (1 << number) != 0) {
                torn[sector.clone()].fill(0);
            }
            append(&disk, left, &torn);
            let is_torn = torn != whole && torn.iter().any(|byte| *byte != 0);
            let expected = if is_torn { Verdict::Torn } else { Verdict::Sound };
            assert_eq!(verdict(&disk), expected, "{left} bytes in the first sector, lost: {lost:03b}");
        }
    }
}

#[test]
fn one_changed_bit_in_a_last_batch_with_a_sector_of_zeros_is_corrupt() {
    let (killed, whole) = (killed_disk(), batch(END.0 + 1, &[&[0; 1200][..], &[7; 600]].concat()));
    // The length, the CRC, and bytes before and after the zeros.
    for at in [8, 10, 11, 17, 20, 30, 1700] {
        let (disk, mut bad) = (killed.fork(0), whole.clone());
        bad[at] ^= 1;
        append(&disk, 3, &bad);
        assert_eq!(verdict(&disk), Verdict::Corrupt, "byte {at}");
    }
}

#[test]
fn a_changed_length_is_corrupt_also_before_a_torn_batch() {
    let (disk, mut bad) = (killed_disk(), batch(END.0 + 1, &[7; 200]));
    bad[8] ^= 1;
    append(&disk, 3, &[&bad[..], &batch(END.0 + 2, &[7; 900])[..300]].concat());
    assert_eq!(verdict(&disk), Verdict::Corrupt);
}

/// "Two bits of the last batch had changed. `verify` called it a torn write, and `repair` removed the batch."
#[test]
fn a_changed_length_is_corrupt_also_with_a_second_changed_bit() {
    let (killed, whole) = (killed_disk(), batch(END.0 + 1, &[7; 200]));
    // The first change makes the length larger than the file, and the second one smaller than a header.
    for length_at in [9, 10] {
        // The CRC, the last offset, a timestamp, and the value of the record.
        for at in [17, 26, 30, 200] {
            let (disk, mut bad) = (killed.fork(0), whole.clone());
            bad[length_at] ^= 1;
            bad[at] ^= 1;
            append(&disk, 300, &bad);
            assert_eq!(verdict(&disk), Verdict::Corrupt, "bytes {length_at} and {at}");
        }
    }
}

#[test]
fn a_last_batch_is_torn_if_a_lost_sector_begins_inside_the_length_of_its_record() {
    let (disk, mut torn) = (killed_disk(), batch(END.0 + 1, &[7; 900]));
    torn[62..62 + SECTOR].fill(0);
    append(&disk, 62, &torn);
    assert_eq!(verdict(&disk), Verdict::Torn);
}

/// "Another program wrote over the end of the log. `verify` called it a torn write, and `repair` removed 30 batches."
#[test]
fn random_bytes_over_the_end_of_the_log_are_corrupt_wherever_they_begin() {
    const LAST_BATCH: usize = 3992;
    let (killed, mut random) = (killed_disk(), fastrand::Rng::with_seed(1));
    // The newest snapshot proves the records before byte 2261.
    for from in (2261..LAST_BYTES - 4).filter(|from| *from > 3400 || from % 16 == 0) {
        let disk = killed.fork(0);
        edit(&disk, LAST, |bytes| random.fill(&mut bytes[from..]));
        assert_eq!(verdict(&disk), Verdict::Corrupt, "from byte {from}");
        if from <= LAST_BATCH {
            assert_eq!(start_node(&disk), Ok(None), "from byte {from}");
        }
    }
}

#[test]
fn zeros_in_a_header_are_corrupt_if_the_rest_of_their_sector_has_data() {
    let (disk, mut bad) = (killed_disk(), batch(END.0 + 1, &[7; 200]));
    bad[..30].fill(0);
    append(&disk, 300, &bad);
    assert_eq!(verdict(&disk), Verdict::Corrupt);
}

/// "`verify` took minutes after a restore of my backup had filled all segments with zeros."
#[test]
fn the_steps_of_verify_grow_linearly_with_segments_of_zeros() {
    let steps = |segments: i64| {
        let disk = killed_disk();
        for base in END.0..END.0 + segments {
            edit(&disk, &segment_name(base), |bytes| bytes.resize(72, 0));
        }
        let before = disk.steps();
        assert_eq!(verdict(&disk), Verdict::Corrupt);
        disk.steps() - before
    };
    let (few, many) = (steps(50), steps(200));
    assert!(many <= 4 * few, "{few} steps for 50 segments, {many} for 200");
}
