//! The examples in `codecs/format.md` are bytes that a real Kafka wrote, and decode to the values in its tables.
//! `docs/format.md` describes each line of `kraftlog.state`.

use kraftlog::bare_log::MetadataDir;
use kraftlog::{LogConfig, MetadataLog};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::control::{ControlRecord, ControlType};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::epochs;
use kraftlog_codecs::index::{OffsetIndex, TimeIndex};
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use kraftlog_tests::fixtures::{PART_DIR, capture};
use std::collections::BTreeMap;

const KAFKA_FORMATS: &str = include_str!("../../../codecs/format.md");
const OWN_FORMATS: &str = include_str!("../../../docs/format.md");

/// A fenced block of the kind `hex`.
struct Hex<'a> {
    capture: &'a str,
    file: &'a str,
    position: usize,
    /// The bytes of each line, and the text after them.
    lines: Vec<(Vec<u8>, &'a str)>,
}

impl Hex<'_> {
    fn bytes(&self) -> Vec<u8> {
        self.lines.iter().flat_map(|(bytes, _)| bytes.clone()).collect()
    }
}

/// All blocks of the kind `hex` in `text`.
fn hex_blocks(text: &str) -> Vec<Hex<'_>> {
    let blocks = text.split("```hex\n# ").skip(1);
    blocks.map(|block| parse_hex(block.split("\n```").next().expect("a split has a first part"))).collect()
}

fn parse_hex(block: &str) -> Hex<'_> {
    let mut lines = block.lines();
    let origin: Vec<&str> = lines.next().expect("the first line names the origin").split(' ').collect();
    let [capture, file, position] = origin[..] else {
        panic!("not a capture, a file, and a position: {origin:?}")
    };
    let lines = lines.map(|line| {
        let (hex, text) = line.split_once('|').unwrap_or_else(|| panic!("no text after the bytes: {line}"));
        (parse_bytes(hex), text.trim())
    });
    Hex { capture, file, position: position.parse().expect("a position is a number"), lines: lines.collect() }
}

fn parse_bytes(hex: &str) -> Vec<u8> {
    let byte = |text| u8::from_str_radix(text, 16).unwrap_or_else(|error| panic!("{text}: {error}"));
    hex.split_whitespace().map(byte).collect()
}

/// The text below a heading of the third level.
fn section(page: &'static str, heading: &str) -> &'static str {
    let start = format!("\n### {heading}\n");
    let (_, text) = page.split_once(&start).unwrap_or_else(|| panic!("no section {heading}"));
    text.split("\n##").next().expect("a split has a first part")
}

/// The cells of the first table in `text`, without its heading.
fn table(text: &str) -> Vec<Vec<&str>> {
    let lines =
        text.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    lines.skip(2).map(cells).collect()
}

fn cells(line: &str) -> Vec<&str> {
    line.trim_matches('|').split('|').map(|cell| cell.trim().trim_matches('`')).collect()
}

/// The bytes of a section's example, and the last column of its table.
fn example(heading: &str) -> (Vec<u8>, Vec<&'static str>) {
    let text = section(KAFKA_FORMATS, heading);
    let [hex] = &hex_blocks(text)[..] else { panic!("{heading} does not have one example") };
    let values = table(text).iter().map(|row| *row.last().expect("a row has cells")).collect();
    (hex.bytes(), values)
}

macro_rules! texts {
    ($($value:expr),* $(,)?) => { [$($value.to_string()),*] };
}

#[test]
fn every_example_has_the_bytes_of_the_capture_that_it_names() {
    let mut by_capture: BTreeMap<&str, Vec<Hex<'_>>> = BTreeMap::new();
    for hex in hex_blocks(KAFKA_FORMATS) {
        by_capture.entry(hex.capture).or_default().push(hex);
    }
    assert_eq!(by_capture.values().map(Vec::len).sum::<usize>(), 15, "examples in the document");
    for (name, examples) in by_capture {
        let unpacked = capture(name).unpack();
        for hex in examples {
            let (file, bytes) = (unpacked.read(hex.file), hex.bytes());
            assert_eq!(file[hex.position..][..bytes.len()], bytes, "{name} {} at {}", hex.file, hex.position);
        }
    }
}

#[test]
fn positions_and_sizes_in_the_tables_are_those_of_the_examples() {
    let mut tables = 0;
    for text in KAFKA_FORMATS.split("\n### ").filter(|text| text.contains("| byte | size |")) {
        let (rows, hex) = (table(text), &hex_blocks(text)[0]);
        let mut position: usize = rows[0][0].parse().expect("a position is a number");
        assert_eq!(rows.len(), hex.lines.len(), "{text}");
        for (row, (bytes, field)) in rows.iter().zip(&hex.lines) {
            let expected = texts![position, bytes.len(), field];
            assert_eq!([row[0], row[1], row[3]], expected, "{text}");
            position += bytes.len();
        }
        tables += 1;
    }
    assert_eq!(tables, 11);
}

#[test]
fn varints_decode_to_the_values_beside_them() {
    for row in table(section(KAFKA_FORMATS, "Varint examples")) {
        let bytes = parse_bytes(row[1]);
        let mut reader = Reader::new(&bytes);
        assert_eq!(reader.varint().expect("a varint").to_string(), row[0]);
        assert!(reader.is_empty(), "{row:?}");
    }
}

#[test]
fn the_batch_and_its_record_decode_to_the_values_in_the_tables() {
    let ((header, header_values), (record, record_values)) = (example("Batch header"), example("Record"));
    let bytes = [header, record.clone()].concat();
    let batch = Batch::check(&bytes).expect("the CRC is right");
    batch.check_strict().expect("a batch of the metadata log");
    let h = batch.header();
    let crc = format!("{:08x}", h.crc);
    let expected = texts![
        h.base_offset,
        h.batch_length,
        h.leader_epoch,
        2,
        crc,
        h.attributes.0,
        h.last_offset_delta,
        h.base_timestamp,
        h.max_timestamp,
        h.producer_id,
        h.producer_epoch,
        h.base_sequence,
        h.records_count,
    ];
    assert_eq!(header_values, expected);

    let mut r = Reader::new(&record);
    let mut varint = || r.varint().expect("a varint");
    // Attributes and timestamp delta are 0, which is the same byte in every encoding.
    let start = [varint(), varint(), varint(), varint(), varint(), varint()].map(|value| value.to_string());
    let value = batch.records().expect("has records").next().expect("has one").expect("decodes").payload();
    let value: String = value.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(record_values[..6], start);
    assert_eq!(record_values[6..], [&value, "0"]);
}

#[test]
fn the_metadata_record_decodes_to_the_values_in_the_table() {
    let (bytes, values) = example("Metadata record");
    let framed = MetadataRecord::decode(&bytes).expect("decodes");
    let MetadataRecord::FeatureLevel(feature) = &framed.record else { panic!("{:?}", framed.record) };
    let expected = texts![1, framed.record.api_key(), framed.version, feature.name, feature.feature_level, 0];
    assert_eq!(values, expected);
}

#[test]
fn control_records_decode_to_the_values_in_the_tables() {
    for (heading, kind) in [
        ("LeaderChange", ControlType::LeaderChange),
        ("SnapshotHeader", ControlType::SnapshotHeader),
        ("KRaftVersion", ControlType::KRaftVersion),
        ("KRaftVoters", ControlType::KRaftVoters),
        ("SnapshotFooter", ControlType::SnapshotFooter),
    ] {
        let (bytes, values) = example(heading);
        let [high, low] = kind.id().to_be_bytes();
        let key = [0, 0, high, low];
        let record = ControlRecord::decode(&key, &bytes).unwrap_or_else(|e| panic!("{heading}: {e}"));
        assert_eq!(values, control_values(&record), "{heading}");
    }
}

/// The values in the order of the bytes. No example has tagged fields, so their number is 0.
fn control_values(record: &ControlRecord<'_>) -> Vec<String> {
    match record {
        ControlRecord::LeaderChange(change) => {
            let mut values = texts![change.version, change.leader_id].to_vec();
            for voters in [change.voters, change.granting_voters] {
                values.push(format!("{} voters", voters.len()));
                values.extend(voters.ids().map(|id| id.to_string()));
            }
            values.push("0".to_owned());
            values
        }
        ControlRecord::SnapshotHeader(header) => {
            texts![header.version, header.last_contained_log_timestamp, 0].to_vec()
        }
        ControlRecord::KRaftVersion(version) => texts![version.version, version.kraft_version, 0].to_vec(),
        ControlRecord::Voters(voters) => {
            let [voter] = &voters.voters[..] else { panic!("{voters:?}") };
            let [endpoint] = &voter.endpoints[..] else { panic!("{voter:?}") };
            let start = texts![voters.version, "1 voter", voter.id, voter.directory_id, "1 endpoint"];
            let endpoint = texts![endpoint.name, endpoint.host, endpoint.port, 0];
            let end = texts![voter.kraft_version_min, voter.kraft_version_max, 0, 0, 0];
            [&start[..], &endpoint, &end].concat()
        }
        ControlRecord::SnapshotFooter(footer) => texts![footer.version, 0].to_vec(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn index_entries_decode_to_the_values_in_the_tables() {
    let (bytes, values) = example("Offset index");
    let entry = OffsetIndex::check(&bytes).expect("an index").entries().next().expect("an entry");
    assert_eq!(values, texts![entry.relative_offset, entry.position]);
    let (bytes, values) = example("Time index");
    let entry = TimeIndex::check(&bytes).expect("an index").entries().next().expect("an entry");
    assert_eq!(values, texts![entry.timestamp, entry.relative_offset]);
    let (bytes, values) = example("Producer state");
    assert_eq!(values, texts![1, format!("{:08x}", crc32c(&bytes[6..])), 0]);
}

#[test]
fn text_files_decode_to_the_values_in_the_tables() {
    let (bytes, values) = example("meta.properties");
    let meta = MetaProperties::parse(&bytes).expect("meta.properties");
    let (node, directory) = (meta.node_id.expect("a node id"), meta.directory_id.expect("a directory id"));
    let cluster = meta.cluster_id.expect("a cluster id");
    assert_eq!(values, texts![node, directory, meta.version.number(), cluster]);

    let (bytes, values) = example("quorum-state");
    let state = QuorumState::parse(&bytes).expect("quorum-state");
    let (leader, vote) = (state.leader_id.expect("a leader"), state.voted.expect("a vote"));
    let version = state.version_data.version();
    assert_eq!(values, texts![leader, state.leader_epoch, vote.id, vote.directory_id, version]);

    let (bytes, values) = example("leader-epoch-checkpoint");
    let entries = epochs::parse(&bytes).expect("leader-epoch-checkpoint");
    let lines: Vec<String> =
        entries.iter().map(|entry| format!("{} {}", entry.epoch, entry.start_offset)).collect();
    assert_eq!(values, texts![0, entries.len(), lines.join(", ")]);

    let (bytes, values) = example("partition.metadata");
    let partition = PartitionMetadata::parse(&bytes).expect("partition.metadata");
    assert_eq!(values, texts![partition.version, partition.topic_id]);
}

#[test]
fn every_line_of_the_state_file_is_described() {
    let text = section(OWN_FORMATS, "kraftlog.state");
    let documented: Vec<&str> = table(text).iter().map(|row| row[0]).collect();
    let (_, example) = text.split_once("```text\n").expect("an example");
    let example = example.split("```").next().expect("a split has a first part");

    let dir = capture("quorum-4.4.0/c1-killed-with-uncommitted-tail").unpack();
    let opened =
        block_on(MetadataDir::open(dir.dir(), BackendChoice::Portable)).expect("the directory opens");
    let (log, _report) = MetadataLog::open_blocking(opened, LogConfig::default()).expect("the log opens");
    log.close_blocking().expect("the log closes");
    let written =
        std::fs::read_to_string(dir.dir().join(PART_DIR).join("kraftlog.state")).expect("a state file");

    for file in [example, &written] {
        for line in file.lines() {
            let key = line.split(' ').next().unwrap_or_default();
            assert!(documented.contains(&key), "`{key}` is missing in docs/format.md");
        }
        let (body, crc) = file.trim_end().rsplit_once("crc ").expect("the last line has the CRC");
        assert_eq!(crc, format!("{:08x}", crc32c(body.as_bytes())));
    }
}
