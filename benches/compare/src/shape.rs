//! The load of an async row, written as `TASKSxRECORDSxBYTES`.

use kraftlog_codecs::metadata::{MetadataRecord, TopicRecord};
use std::fmt;

const DEFAULTS: [&str; 10] = [
    "1x1x64",
    "1x1x4096",
    "2x1x64",
    "2x1x512",
    "8x1x64",
    "8x1x512",
    "64x1x64",
    "64x1x4096",
    "2048x1x64",
    "1x10000x64",
];

#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) tasks: usize,
    /// The records in one append.
    pub(crate) records: usize,
    record_bytes: usize,
}

impl Shape {
    pub(crate) fn parse(text: &str) -> Option<Shape> {
        let numbers: Vec<usize> = text.split('x').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        let [tasks @ (1..), records @ 1..=10_000, record_bytes @ 32..=32_000] = numbers[..] else {
            return None;
        };
        Some(Shape { tasks, records, record_bytes })
    }

    pub(crate) fn defaults() -> Vec<Shape> {
        DEFAULTS.map(|text| Shape::parse(text).expect("a valid shape")).to_vec()
    }

    /// The encoded records of one append.
    pub(crate) fn payload(&self) -> Vec<Vec<u8>> {
        let mut shorter = (0..self.record_bytes).rev().map(topic);
        let record = shorter.find(|record| record.len() <= self.record_bytes).expect("an empty name fits");
        vec![record; self.records]
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}x{}x{}", self.tasks, self.records, self.record_bytes)
    }
}

fn topic(name_bytes: usize) -> Vec<u8> {
    let record = TopicRecord { name: &"t".repeat(name_bytes), ..TopicRecord::default() };
    let mut bytes = Vec::new();
    MetadataRecord::from(record).encode(0, &mut bytes).expect("a valid record");
    bytes
}
