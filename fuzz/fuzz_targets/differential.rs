//! Valid batches of any kind, written by the crate `kafka-protocol`: both codecs read the same records.
#![no_main]

use arbitrary::{Arbitrary, Result, Unstructured};
use kraftlog_tests::differential::{
    Input, InputRecord, kraft_input, read_by_them, read_by_us, written_by_us,
};
use libfuzzer_sys::fuzz_target;
use std::collections::BTreeMap;

#[derive(Debug)]
struct Valid(Input);

impl<'a> Arbitrary<'a> for Valid {
    fn arbitrary(u: &mut Unstructured<'a>) -> Result<Valid> {
        let mut records = Vec::new();
        for _ in 0..u.int_in_range(1..=6)? {
            let headers: BTreeMap<String, Option<Vec<u8>>> = u.arbitrary()?;
            records.push(InputRecord {
                gap: u.arbitrary()?,
                // The difference of two timestamps must fit into 64 bits.
                timestamp: u.arbitrary::<i64>()? >> 2,
                key: u.arbitrary()?,
                value: u.arbitrary()?,
                headers: headers.into_iter().collect(),
            });
        }
        Ok(Valid(Input {
            compression: u.int_in_range(0..=4)?,
            base_offset: u.int_in_range(0..=i64::MAX - (1 << 32))?,
            epoch: u.int_in_range(-1..=i32::MAX)?,
            producer_id: u.arbitrary()?,
            producer_epoch: u.arbitrary()?,
            base_sequence: u.int_in_range(-1..=i32::MAX)?,
            transactional: u.arbitrary()?,
            control: u.arbitrary()?,
            records,
        }))
    }
}

fuzz_target!(|input: Valid| {
    let Valid(input) = input;
    let (bytes, flat) = (input.written_by_them(), input.flat());
    assert_eq!(read_by_us(&bytes), flat);
    assert_eq!(read_by_them(&bytes), flat);

    // The same values in a KRaft batch: both codecs write the same bytes.
    let values: Vec<Vec<u8>> = input
        .records
        .into_iter()
        .filter_map(|record| record.value)
        .filter(|value| !value.is_empty())
        .collect();
    if values.is_empty() {
        return;
    }
    let (base_offset, epoch, timestamp) = (input.base_offset, input.epoch.max(0), flat[0].timestamp);
    let ours = written_by_us(base_offset, epoch, timestamp, &values);
    assert_eq!(ours, kraft_input(base_offset, epoch, timestamp, &values).written_by_them());
});
