use super::*;
use crate::values::ids::Offset;
use kraftlog_codecs::epochs::EpochEntry;

fn record(number: u64, hard_state: &[u8]) -> StateRecord {
    let state = State {
        kind: Some(LogKind::RaftStore),
        record_number: number,
        committed: Offset(number.cast_signed()),
        ..State::blank()
    };
    StateRecord { state, hard_state: Some(Bytes::copy_from_slice(hard_state)) }
}

fn overwrite(mut file: Vec<u8>, record: &StateRecord) -> Vec<u8> {
    let encoded = record.clone().encode(file.len() / COPIES);
    assert_eq!(encoded.file_len(), file.len(), "it fits");
    for at in encoded.positions() {
        file[at..at + encoded.copy.len()].copy_from_slice(&encoded.copy);
    }
    file
}

/// A file after the records 1 and 2.
fn two_records(hard_state_len: usize) -> Vec<u8> {
    let first = record(1, &vec![1; hard_state_len]).encode(0).to_file();
    overwrite(first, &record(2, &vec![2; hard_state_len]))
}

fn read(file: &[u8]) -> Option<StateRecord> {
    newest_record(file).map(|newest| newest.record)
}

#[test]
fn a_missing_hard_state_differs_from_an_empty_one() {
    for written in [record(1, b""), StateRecord { hard_state: None, ..record(1, b"") }] {
        assert_eq!(read(&written.clone().encode(0).to_file()), Some(written));
    }
}

#[test]
fn no_flipped_bit_brings_back_the_older_record() {
    let mut file = two_records(4);
    for at in (0..COPIES).flat_map(|copy| copy * COPY_BYTES_MIN..copy * COPY_BYTES_MIN + 300) {
        for bit in 0..8 {
            file[at] ^= 1 << bit;
            assert_eq!(read(&file), Some(record(2, &[2; 4])), "bit {bit} of byte {at}");
            file[at] ^= 1 << bit;
        }
    }
}

#[test]
fn a_write_that_is_torn_in_any_sectors_leaves_the_old_record_or_the_new_one() {
    let (old, new) = (record(2, &[2; 1200]), record(3, &[3; 1200]));
    let before = two_records(1200);
    let after = overwrite(before.clone(), &new);
    let sectors = (0..before.len()).step_by(512).map(|at| at..at + 512);
    let changed = Vec::from_iter(sectors.filter(|sector| before[sector.clone()] != after[sector.clone()]));
    assert_eq!(changed.len(), 6);

    for written in 0..1_u32 << changed.len() {
        let mut torn = before.clone();
        for (_, sector) in changed.iter().enumerate().filter(|(at, _)| written & (1 << at) != 0) {
            torn[sector.clone()].copy_from_slice(&after[sector.clone()]);
        }

        let has_complete_copy = written & 0b111 == 0b111 || written >> 3 == 0b111;
        assert_eq!(read(&torn).as_ref(), Some(if has_complete_copy { &new } else { &old }), "{written:06b}");
    }
}

#[test]
fn a_file_that_has_lost_its_end_has_no_record() {
    let file = overwrite(two_records(5000), &record(3, b"vote"));
    for len in [0, 4096, file.len() / 2, file.len() - 4, file.len() - 1] {
        assert!(DecodedFile::decode(&file[..len]).is_none(), "{len} bytes");
    }
}

#[test]
fn the_largest_record_fits_the_limit_of_the_reader() {
    let mut largest = record(1, &vec![7; HARD_STATE_BYTES_MAX]);
    let entries =
        (0..100_000).map(|n| EpochEntry { epoch: 2_000_000_000 + n, start_offset: (1 << 62) + i64::from(n) });
    largest.state.epochs = entries.clone().collect();
    largest.state.next_epochs = Some(entries.take(LIST_ENTRIES_MAX).collect());

    let found = read(&largest.clone().encode(0).to_file()).expect("a record");
    assert_eq!(found.hard_state, largest.hard_state);
    assert_eq!(found.state.epochs.len(), LIST_ENTRIES_MAX);
    assert!(largest.state.epochs.ends_with(&found.state.epochs));
}

#[test]
fn version_1_is_read_and_each_flipped_bit_in_it_is_noticed() {
    const FILE: &[u8] = b"kraftlog.own-state 1\n\0\0\0\0\0\0\0\x03vote\x20\x76\x9f\x92";
    let decoded = DecodedFile::decode(FILE).expect("valid");
    assert_eq!((decoded.number(), decoded.hard_state()), (3, Some(&Bytes::from_static(b"vote"))));

    for bit in 0..FILE.len() * 8 {
        let mut bad = FILE.to_vec();
        bad[bit / 8] ^= 1 << (bit % 8);
        assert!(DecodedFile::decode(&bad).is_none(), "bit {bit}");
        assert!(DecodedFile::decode(&FILE[..bit / 8]).is_none(), "{} bytes", bit / 8);
    }
}
