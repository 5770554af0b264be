//! The records that the strict and the general iterator accept and refuse.

use super::super::{Attributes, Batch, BatchHeader, CRC_FROM, HEADER_BYTES, golden};
use super::*;
use crate::crc;
use crate::cursor::Put as _;

/// A data or control batch with these bytes as records and a correct CRC.
fn batch(attributes: Attributes, records_count: i32, records: &[u8]) -> Vec<u8> {
    let mut header = BatchHeader {
        base_offset: 100,
        batch_length: i32::try_from(HEADER_BYTES - 12 + records.len()).unwrap(),
        leader_epoch: 4,
        crc: 0,
        attributes,
        last_offset_delta: (records_count - 1).max(0),
        base_timestamp: 1000,
        max_timestamp: 2000,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        records_count,
    };
    let mut bytes = header.encode().to_vec();
    bytes.extend_from_slice(records);
    header.crc = crc::crc32c(&bytes[CRC_FROM..]);
    bytes[..HEADER_BYTES].copy_from_slice(&header.encode());
    bytes
}

/// A record with this body.
fn record(body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.put_varint(i32::try_from(body.len()).unwrap());
    bytes.extend_from_slice(body);
    bytes
}

fn strict(attributes: Attributes, count: i32, records: &[u8]) -> Result<Vec<(i64, Vec<u8>)>, DecodeError> {
    let bytes = batch(attributes, count, records);
    let mut walk = Batch::check(&bytes)?.records()?;
    let mut found = Vec::new();
    while let Some(record) = walk.next() {
        match record {
            Ok(record) => found.push((record.offset, record.payload().to_vec())),
            Err(error) => {
                assert!(walk.next().is_none(), "an error is the last item");
                return Err(error);
            }
        }
    }
    assert!(walk.next().is_none());
    Ok(found)
}

#[test]
fn the_records_of_kafkas_batches_are_read() {
    let bytes = golden::two_records();
    let records: Vec<Record<'_>> =
        Batch::check(&bytes).unwrap().records().unwrap().collect::<Result<_, _>>().unwrap();
    assert_eq!(records.len(), 2);
    assert_eq!((records[0].offset, records[1].offset), (2, 3));
    assert_eq!((records[0].timestamp, records[0].key), (1_700_000_000_000, None));
    assert_eq!(records[1].payload(), &bytes[bytes.len() - 25..bytes.len() - 1]);

    let bytes = golden::leader_change();
    let record = Batch::check(&bytes).unwrap().records().unwrap().next().unwrap().unwrap();
    assert_eq!(record.key, Some(&[0, 0, 0, 2][..]));
    assert_eq!(record.payload().len(), 19);
}

#[test]
fn every_strict_rule_is_checked() {
    use DecodeError::*;
    let good = [0, 0, 0, 1, 2, 9, 0];
    assert_eq!(strict(Attributes::DATA, 1, &record(&good)), Ok(vec![(100, vec![9])]));
    let cases: &[(&str, Vec<u8>, DecodeError)] = &[
        ("negative length", vec![1, 0, 0, 0, 1, 2, 9, 0], BadRecordLength),
        ("zero length", vec![0, 0, 0, 0, 0, 0, 0, 0], BadRecordLength),
        ("length beyond the batch", vec![0x20, 0, 0, 0, 1, 2, 9, 0], Truncated),
        ("timestamp delta", record(&[0, 2, 0, 1, 2, 9, 0]), BadTimestampDelta),
        ("offset delta", record(&[0, 0, 2, 1, 2, 9, 0]), BadOffsetDelta),
        ("a key", record(&[0, 0, 0, 2, 7, 2, 9, 0]), BadKey),
        ("an empty key", record(&[0, 0, 0, 0, 2, 9, 0]), BadKey),
        ("null value", record(&[0, 0, 0, 1, 1, 0, 0]), BadValue),
        ("value beyond the record", record(&[0, 0, 0, 1, 20, 9, 0]), Truncated),
        ("headers", record(&[0, 0, 0, 1, 2, 9, 2, 2, 7, 1]), HasHeaders),
        ("headers that end in zero", record(&[0, 0, 0, 1, 2, 9, 2, 2, 7, 0]), HasHeaders),
        ("extra bytes that end in zero", record(&[0, 0, 0, 1, 2, 9, 0, 7, 0]), BadRecordLength),
        ("no header count", record(&[0, 0, 0, 1, 4, 9, 9]), BadVarint),
        ("varint without end", record(&[0, 0, 0, 1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]), BadVarint),
    ];
    for (name, bytes, error) in cases {
        assert_eq!(strict(Attributes::DATA, 1, bytes), Err(*error), "{name}");
    }
}

#[test]
fn only_a_data_record_may_be_empty() {
    assert_eq!(strict(Attributes::DATA, 1, &record(&[0, 0, 0, 1, 0, 0])), Ok(vec![(100, vec![])]));
    let control = record(&[0, 0, 0, 8, 0, 0, 0, 4, 0, 0]);
    assert_eq!(strict(Attributes::CONTROL, 1, &control), Err(DecodeError::BadValue));
}

#[test]
fn control_records_need_a_key_of_four_bytes() {
    let good = [0, 0, 0, 8, 0, 0, 0, 4, 2, 9, 0];
    assert_eq!(strict(Attributes::CONTROL, 1, &record(&good)), Ok(vec![(100, vec![9])]));
    for bad in [&[0, 0, 0, 1, 2, 9, 0][..], &[0, 0, 0, 6, 0, 0, 0, 2, 9, 0], &[0, 0, 0, 0, 2, 9, 0]] {
        assert_eq!(strict(Attributes::CONTROL, 1, &record(bad)), Err(DecodeError::BadKey), "{bad:?}");
    }
}

#[test]
fn counts_that_do_not_match_the_bytes_are_refused() {
    let one = record(&[0, 0, 0, 1, 2, 9, 0]);
    let two = [one.clone(), record(&[0, 0, 2, 1, 2, 8, 0])].concat();
    assert_eq!(strict(Attributes::DATA, 2, &two), Ok(vec![(100, vec![9]), (101, vec![8])]));
    assert_eq!(strict(Attributes::DATA, 1, &two), Err(DecodeError::TrailingBytes));
    let padded = [one.clone(), vec![0; 8]].concat();
    assert_eq!(strict(Attributes::DATA, 2, &padded), Err(DecodeError::BadRecordLength));
    assert_eq!(strict(Attributes::DATA, 2, &one), Err(DecodeError::BadRecordCount));
    assert_eq!(strict(Attributes::DATA, 0, &one), Err(DecodeError::BadRecordCount));
}

#[test]
fn a_count_of_200_million_records_in_90_bytes_is_refused_before_any_work() {
    let bytes = batch(Attributes::DATA, 200_000_000, &[0; 29]);
    assert_eq!(bytes.len(), 90);
    let batch = Batch::check(&bytes).unwrap();
    assert_eq!(batch.records().map(|_| ()), Err(DecodeError::BadRecordCount));
    let mut walk = batch.records_general(batch.records_bytes());
    assert!(matches!(walk.next(), Some(Err(_))));
    assert!(walk.next().is_none());
}

#[test]
fn the_short_way_to_read_a_record_finds_the_same_as_the_complete_rules() {
    let (mut usual, mut other) = (0, 0);
    for index in [0, 1, 63, 64, 8191, 8192, (1 << 20) - 1, 1 << 20] {
        for value_len in [0, 1, 2, 62, 63, 64, 65, 127, 128, 200, 8000, 8191, 8192, 9000] {
            let mut body = vec![0, 0];
            body.put_varint(index);
            body.put_varint(-1);
            body.put_varint(value_len);
            body.extend((0..value_len).map(|byte| byte as u8));
            body.push(0);
            let right = [record(&body), vec![7; 3]].concat();
            let is_usual = index < 1 << 20 && (1..8192).contains(&value_len) && body.len() < 8192;
            assert_eq!(
                data_record(&right, Front::of(index)).is_some(),
                is_usual,
                "index {index}, {value_len} bytes"
            );
            // Also with one other byte, or without the end. The bytes of the value have no meaning here.
            for at in (0..right.len()).filter(|at| *at < 16 || right.len() - at < 8) {
                let mut changed = right.clone();
                for byte in 0..=255 {
                    changed[at] = byte;
                    for bytes in [&changed[..], &changed[..at]] {
                        let complete = strict_record(Reader::new(bytes), index, false);
                        match data_record(bytes, Front::of(index)) {
                            Some((value, rest)) => {
                                let complete = complete.map(|(key, value, rest)| (key, value, rest.rest()));
                                assert_eq!(complete, Ok((None, value, rest)), "byte {at} is {byte}");
                                usual += 1;
                            }
                            None => other += 1,
                        }
                    }
                }
            }
        }
    }
    assert!(usual > 10_000 && other > 10_000, "{usual} and {other}");
}

#[test]
fn the_front_of_a_record_follows_from_the_one_before() {
    let (mut front, mut of_control) = (Front::of(0), Front::NONE);
    for index in 1..(1 << 20) + 200 {
        (front, of_control) = (front.next(index), of_control.next(index));
        assert!(of_control.mask == 0 && of_control.bytes != 0, "index {index}: {of_control:?}");
        assert_eq!(front, if index < 1 << 20 { Front::of(index) } else { of_control }, "index {index}");
    }
}

#[test]
fn a_record_with_the_offset_of_the_one_before_is_refused() {
    let record_at = |index: i32| {
        let mut body = vec![0, 0];
        body.put_varint(index);
        body.extend([1, 2, 9, 0]);
        record(&body)
    };
    for wrong in [1, 2, 63, 64, 65, 128] {
        let records: Vec<u8> =
            (0..130).flat_map(|index| record_at(index - i32::from(index == wrong))).collect();
        let bytes = batch(Attributes::DATA, 130, &records);
        let mut read = Batch::check(&bytes).unwrap().records().unwrap();
        assert_eq!(read.by_ref().take_while(Result::is_ok).count(), wrong as usize);
        assert!(read.next().is_none());
    }
}

#[test]
fn the_general_iterator_accepts_what_producers_write() {
    // Deltas, a gap in the offsets, a key, two headers (one without a value), and a null value.
    let first = record(&[7, 20, 0, 4, b'k', b'1', 2, b'v', 4, 2, b'h', 2, b'x', 2, b'g', 1]);
    let second = record(&[0, 3, 10, 1, 1, 0]);
    let bytes = batch(Attributes::DATA, 2, &[first, second].concat());
    let batch = Batch::check(&bytes).unwrap();
    let records: Vec<GeneralRecord<'_>> =
        batch.records_general(batch.records_bytes()).collect::<Result<_, _>>().unwrap();
    assert_eq!(records.len(), 2);
    assert_eq!(records[0].attributes, 7);
    let expected = Record { offset: 100, timestamp: 1010, key: Some(b"k1"), value: Some(b"v") };
    assert_eq!(records[0].record, expected);
    assert_eq!(records[0].headers.len(), 2);
    assert_eq!(records[0].headers.collect::<Vec<_>>(), [(&b"h"[..], Some(&b"x"[..])), (&b"g"[..], None)]);
    let expected = Record { offset: 105, timestamp: 998, key: None, value: None };
    assert_eq!(records[1].record, expected);
}

#[test]
fn every_record_has_the_log_append_time_of_the_batch() {
    let bytes = batch(Attributes(0x08), 1, &record(&[0, 0, 0, 1, 2, 9, 0]));
    let batch = Batch::check(&bytes).unwrap();
    assert_eq!(batch.records().unwrap().next().unwrap().unwrap().timestamp, 2000);
    let general = batch.records_general(batch.records_bytes()).next().unwrap().unwrap();
    assert_eq!(general.record.timestamp, 2000);
}

#[test]
fn the_general_iterator_refuses_what_kafkas_general_reader_refuses() {
    use DecodeError::*;
    for (name, count, bytes, error) in [
        ("negative header count", 1, record(&[0, 0, 0, 1, 1, 1]), NegativeLength),
        ("more headers than bytes", 1, record(&[0, 0, 0, 1, 1, 0x7e]), NegativeLength),
        ("negative header key", 1, record(&[0, 0, 0, 1, 1, 2, 1, 1]), NegativeLength),
        ("extra bytes in a record", 1, record(&[0, 0, 0, 1, 1, 0, 0]), BadRecordLength),
        ("extra bytes after the records", 1, [record(&[0, 0, 0, 1, 1, 0]), vec![0]].concat(), TrailingBytes),
        ("more records than there are", 2, record(&[0, 0, 0, 1, 1, 0]), BadVarint),
        ("negative count", -1, record(&[0, 0, 0, 1, 1, 0]), BadRecordCount),
    ] {
        let bytes = batch(Attributes::DATA, count, &bytes);
        let batch = Batch::check(&bytes).unwrap();
        let last = batch.records_general(batch.records_bytes()).last().unwrap();
        assert_eq!(last.map(|_| ()), Err(error), "{name}");
    }
    let bytes = batch(Attributes::DATA, 0, &[]);
    let batch = Batch::check(&bytes).unwrap();
    assert!(batch.records_general(batch.records_bytes()).next().is_none(), "compaction leaves such");
}

#[test]
fn an_iterator_continues_at_the_position_of_another_one() {
    let mut bytes = Vec::new();
    let mut builder = super::super::BatchBuilder::new(&mut bytes, super::super::BatchOptions::data(7, 1, 0));
    for length in 1..200 {
        builder.append(None, &vec![1; length]).unwrap();
    }
    builder.finish();

    let batch = Batch::check(&bytes).unwrap();
    let mut first = batch.records().unwrap();
    loop {
        let mut second = batch.records().unwrap();
        second.skip_to(first.position());
        assert!(second.eq(first.clone()), "{:?}", first.position());

        if first.next().is_none() {
            break;
        }
    }
}
