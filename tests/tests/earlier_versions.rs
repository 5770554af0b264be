//! Directories that earlier versions wrote open with everything that was acknowledged, and the log continues.
//!
//! `fixtures/earlier-versions/ORIGIN.md` describes the directories and the lines that their writer printed.

#[path = "earlier_versions/kinds.rs"]
mod kinds;
#[path = "earlier_versions/stores.rs"]
mod stores;
mod support;

use kraftlog::bare_log::{Isolation, MetadataDir, Role, Scanned};
use kraftlog::codecs::batch::Batches;
use kraftlog::codecs::metadata::{MetadataRecord, TopicRecord};
use kraftlog::codecs::properties::Properties;
use kraftlog::codecs::uuid::Uuid;
use kraftlog::io::BackendChoice;
use kraftlog::io::rt::block_on;
use kraftlog::node::{Node, NodeConfig, StartOptions};
use kraftlog::{Epoch, LogConfig, MetadataLog, NodeId, Offset, SnapshotId, VoterSet};
use kraftlog_tests::fixtures::{self, Unpacked};
use std::collections::BTreeMap;
use std::path::Path;
use stores::{entry, wal_record};

const FIXTURES: [&str; 23] = [
    "5798dd5-closed",
    "5798dd5-killed",
    "20c419b-closed",
    "20c419b-killed",
    "d5ff223-closed",
    "d5ff223-killed",
    "d5ff223-damaged",
    "461a6c0-killed",
    "44077b0-closed",
    "44077b0-killed",
    "44077b0-damaged",
    "3c8d9fc-closed",
    "3c8d9fc-killed",
    "3c8d9fc-damaged",
    "22257f0-closed",
    "22257f0-killed",
    "22257f0-damaged",
    "982bdb9-closed",
    "982bdb9-killed",
    "982bdb9-damaged",
    "fd06cba-closed",
    "fd06cba-killed",
    "fd06cba-damaged",
];

/// Epoch and value of records, by offset.
type Records = BTreeMap<i64, (i32, Vec<u8>)>;

/// What a directory must contain.
#[derive(Default)]
struct Acknowledged {
    identity: String,
    vote: String,
    start: i64,
    end: i64,
    records: Records,
    /// Each epoch with its end offset.
    epochs: Vec<(i32, i64)>,
    /// Each voter set with its offset.
    voters: Vec<(i64, String)>,
    /// Each snapshot with its number of topics.
    snapshots: Vec<(SnapshotId, i64)>,
    /// The hard state of a Raft store, or the state of a WAL.
    hard_state: Option<Vec<u8>>,
    /// The offset after the commit index of a Raft store.
    committed: i64,
    /// The term of the entry before its start.
    term_before_start: i32,
    /// The newest snapshot of a WAL or a Raft store, with its bytes.
    store_snapshot: Option<(SnapshotId, Vec<u8>)>,
}

impl Acknowledged {
    fn purge_before(&mut self, start: i64) {
        self.start = start;
        self.records.retain(|offset, _| *offset >= start);
        self.epochs.retain(|(_, end)| *end > start);
        self.snapshots.retain(|(id, _)| id.end_offset.0 >= start);
    }
}

#[test]
fn directories_of_earlier_versions_open_and_continue_on_the_portable_back_end() {
    open_and_continue(support::Way::Portable);
}

#[test]
fn directories_of_earlier_versions_open_and_continue_on_io_uring() {
    open_and_continue(support::Way::Uring);
}

#[test]
fn an_observer_reads_everything_only_if_an_earlier_version_has_recorded_damage() {
    for (name, scanned) in [
        ("d5ff223-closed", Scanned::Tail),
        ("d5ff223-damaged", Scanned::All),
        ("44077b0-closed", Scanned::Tail),
        ("44077b0-damaged", Scanned::All),
        ("3c8d9fc-closed", Scanned::Tail),
        ("3c8d9fc-damaged", Scanned::All),
        ("22257f0-closed", Scanned::Tail),
        ("22257f0-damaged", Scanned::All),
        ("982bdb9-closed", Scanned::Tail),
        ("982bdb9-damaged", Scanned::All),
        ("fd06cba-closed", Scanned::Tail),
        ("fd06cba-damaged", Scanned::All),
    ] {
        let dir = unpack(name);
        let mut config = LogConfig::default();
        config.role = Role::Observer;
        let locked = block_on(MetadataDir::open(dir.dir(), BackendChoice::Portable)).expect("it is free");
        let (log, report) = MetadataLog::open_blocking(locked, config).expect("the log opens");
        assert_eq!(report.scanned, scanned, "{name}: {report}");
        check_log(&log, &acknowledged(name));
        log.close_blocking().expect("the log closes");
    }
}

fn open_and_continue(way: support::Way) {
    let backend = way.choice();
    if !way.is_available() {
        return;
    }
    for name in FIXTURES {
        println!("{name}");
        let dir = unpack(name);
        let mut expected = acknowledged(name);
        // The second round finds what the first one appended.
        for epoch in [9, 10] {
            let node = start(dir.dir(), backend);
            let (log, report) = node.open_log_blocking().expect("the log opens");
            assert!(report.torn_tail.is_none(), "{report}");
            assert!(report.state_fault.is_none(), "{report}");
            assert!(report.set_aside.is_empty(), "{report}");
            assert!(report.is_quiet() || name.ends_with("killed"), "{report}");
            assert!(report.segments > 2, "{report}");
            assert_eq!(identity(&node, dir.dir()), expected.identity);
            assert_eq!(vote(&log), expected.vote);
            check_log(&log, &expected);
            check_snapshots(&log, &expected);
            lead_and_append(&log, epoch, &mut expected);
            log.close_blocking().expect("the log closes");
        }
    }
}

fn unpack(name: &str) -> Unpacked {
    fixtures::capture(&format!("earlier-versions/{name}")).unpack()
}

fn acknowledged(name: &str) -> Acknowledged {
    let path = fixtures::root().join(format!("earlier-versions/{name}.acknowledged.txt"));
    let mut all = Acknowledged::default();
    for line in std::fs::read_to_string(path).expect("the lines of the writer").lines() {
        let (kind, rest) = line.split_once(' ').expect("a kind and values");
        let words: Vec<&str> = rest.split(' ').collect();
        let number = |at: usize| words[at].parse::<i64>().expect("a number");
        let epoch = |at: usize| words[at].parse::<i32>().expect("an epoch");
        match kind {
            "identity" => {
                all.identity = rest.to_owned();
                all.voters.push((-1, words[1..].join(":")));
            }
            "vote" => all.vote = rest.to_owned(),
            "offsets" => (all.start, all.end) = (number(0), number(1)),
            "topics" => {
                all.records.extend((0..number(3)).map(|n| (number(0) + n, (epoch(1), topic(number(2) + n)))))
            }
            "records" => {
                let offsets = number(0)..number(0) + number(2);
                all.records.extend(offsets.map(|offset| (offset, (epoch(1), wal_record(offset)))));
            }
            "own-state" => all.hard_state = Some(rest.into()),
            "empty" => all.records.extend([(number(0), (epoch(1), Vec::new()))]),
            "entries" => {
                let indexes = number(0)..number(0) + number(2);
                all.records.extend(indexes.map(|index| (index, (epoch(1), entry(index, epoch(1))))));
            }
            "truncated" => all.records.retain(|index, _| *index < number(0)),
            "committed" => all.committed = number(0),
            "state" | "bytes" => {
                all.store_snapshot = Some((SnapshotId::new(number(0), epoch(1)), words[2..].join(" ").into()))
            }
            "start" => (all.start, all.term_before_start) = (number(0), epoch(1)),
            "epoch" => all.epochs.push((epoch(0), number(1))),
            "voters" => all.voters.push((number(0), words[1].to_owned())),
            "snapshot" => all.snapshots.push((SnapshotId::new(number(0), epoch(1)), number(2))),
            _ => panic!("unknown line: {line}"),
        }
    }
    // The writer has deleted what is below the log start.
    all.purge_before(all.start);
    all
}

/// The record that the writer makes for this number.
fn topic(number: i64) -> Vec<u8> {
    let (name, mut record) = (format!("{number:t>240}"), Vec::new());
    let topic =
        TopicRecord { name: &name, topic_id: Uuid::from_halves(9, number as _), ..TopicRecord::default() };
    MetadataRecord::Topic(topic).encode(0, &mut record).expect("a valid record");
    record
}

fn start(dir: &Path, backend: BackendChoice) -> Node {
    let properties = Properties::from_iter([
        ("process.roles", "controller"),
        ("node.id", "1"),
        ("listeners", "CONTROLLER://localhost:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", dir.to_str().expect("a path in UTF-8")),
        // The fixtures get older, and retention must not delete them.
        ("metadata.max.retention.ms", "-1"),
    ]);
    let config = NodeConfig::from_properties(&properties).expect("a valid configuration");
    let mut options = StartOptions::default();
    options.backend = backend;
    block_on(Node::start_with(config, options)).expect("the node starts")
}

fn identity(node: &Node, dir: &Path) -> String {
    let cluster_id = node.cluster_id().get().expect("a cluster id");
    let directory_id = node.identity().directory_id(dir).expect("a directory id");
    format!("{cluster_id} {} {directory_id}", node.identity().node_id())
}

fn vote(log: &MetadataLog) -> String {
    let state = block_on(log.quorum_state().read()).expect("the file is valid").expect("the file exists");
    match (state.leader_id, state.voted) {
        (None, Some(voted)) => format!("{} {} {}", state.leader_epoch, voted.id, voted.directory_id),
        (leader, _) => format!("{} led by {leader:?}", state.leader_epoch),
    }
}

fn check_log(log: &MetadataLog, expected: &Acknowledged) {
    assert_eq!((log.start_offset().0, log.durable_end().0), (expected.start, expected.end));
    let mut found = Records::new();
    // A read at each offset uses each entry of the indexes.
    for offset in expected.start..expected.end {
        let fetched = block_on(log.read(Offset(offset), Isolation::Uncommitted, 1)).expect("a batch");
        found.insert(offset, records(&fetched.bytes).remove(&offset).expect("the batch has the offset"));
    }
    for (offset, record) in &expected.records {
        assert_eq!(found.get(offset), Some(record), "offset {offset}");
    }
    for &(epoch, end) in &expected.epochs {
        let found = log.end_offset_for_epoch(Epoch(epoch));
        assert_eq!((found.epoch.0, found.end_offset.0), (epoch, end));
    }
    assert_eq!(log.kraft_version(), 1);
    check_voters(log.voters().as_ref(), expected.end, expected);
}

fn check_snapshots(log: &MetadataLog, expected: &Acknowledged) {
    let ids: Vec<_> =
        log.snapshots().iter().map(|(id, _)| *id).filter(|id| *id != SnapshotId::ZERO).collect();
    assert_eq!(ids, expected.snapshots.iter().map(|(id, _)| *id).collect::<Vec<_>>());
    for &(id, count) in &expected.snapshots {
        let mut reader = block_on(log.open_snapshot(id)).expect("the snapshot opens");
        check_voters(reader.head().voters.as_ref(), id.end_offset.0, expected);
        let mut values = Vec::new();
        while let Some(batch) = block_on(reader.next_batch()).expect("a valid batch") {
            if !batch.is_control() {
                values.extend(records(batch.bytes()).into_values().map(|(_, value)| value));
            }
        }
        values.retain(|value| {
            !matches!(
                MetadataRecord::decode(value).expect("a record").record,
                MetadataRecord::FeatureLevel(_)
            )
        });
        assert!(values.into_iter().eq((0..count).map(topic)), "snapshot {id} has other records");
    }
}

/// Compares with the last voter set below `end`.
fn check_voters(found: Option<&VoterSet>, end: i64, expected: &Acknowledged) {
    let found = found.expect("a voter set").voters.iter();
    let found: Vec<_> = found.map(|voter| format!("{}:{}", voter.id, voter.directory_id)).collect();
    let (_, voters) = expected.voters.iter().rfind(|(offset, _)| *offset < end).expect("a first set");
    assert_eq!(&found.join(","), voters, "below offset {end}");
}

fn records(bytes: &[u8]) -> Records {
    let mut found = Records::new();
    for (_, batch) in Batches::new(bytes) {
        let batch = batch.expect("a valid batch");
        for record in batch.records().expect("a KRaft batch") {
            let record = record.expect("a valid record");
            found.insert(record.offset, (batch.header().leader_epoch, record.payload().to_vec()));
        }
    }
    found
}

fn lead_and_append(log: &MetadataLog, epoch: i32, expected: &mut Acknowledged) {
    let me = &log.voters().expect("a voter set").voters[0];
    let change = log.become_leader_blocking(Epoch(epoch), me, &[1, 2, 5].map(NodeId)).expect("a new epoch");
    assert_eq!(change.durable_blocking().expect("it becomes durable").first.0, expected.end);
    let appended = log.append_records_and_wait(Epoch(epoch), [topic(1000)]).expect("it becomes durable");
    expected.records.insert(appended.first.0, (epoch, topic(1000)));
    expected.end = appended.end().0;
    expected.epochs.push((epoch, expected.end));
    expected.vote = format!("{epoch} led by Some(1)");
}
