//! The log of a program with a consensus of its own, or without one: `verify` and `backup` ask no more of it than an open does.

use crate::support::{ID, Place, election_batch};
use crate::verify::{names, unchanged_json};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_core::bare_log::{Isolation, MetadataDir, MetadataLog};
use kraftlog_core::internal::{Head, SnapshotEncoder};
use kraftlog_core::{Epoch, LogConfig, NodeId, Offset, SnapshotId};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;

const PART: &str = "d/__cluster_metadata-0";
const OWN_STATE: &str = "d/__cluster_metadata-0/kraftlog.own-state";
const CONFIG: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:9093\nlog.dirs=d\n";

/// Writes a log.
type Story = fn(&MetadataLog);

const STORIES: [(&str, Story); 8] = [
    ("entries", entries),
    ("a vote", |log| {
        entries(log);
        block_on(log.store_own_state(b"vote")).unwrap();
    }),
    ("a vote, and entries that look like Kafka's", |log| {
        // A NoOpRecord, an unfinished migration, and a type of a newer Kafka.
        append(log, 1, [(1, &[1, 20, 0, 0]), (1, &[1, 21, 0, 1, 0]), (1, &[1, 99, 0])]);
        block_on(log.store_own_state(b"vote")).unwrap();
    }),
    ("a purge", |log| {
        entries(log);
        block_on(log.start_at(SnapshotId::new(3, 2))).unwrap();
    }),
    ("a snapshot that is kept elsewhere", |log| {
        block_on(log.start_at(SnapshotId::new(100, 3))).unwrap();
    }),
    ("a snapshot of own bytes", |log| {
        entries(log);
        snapshot(log, 4);
    }),
    ("a large batch in a snapshot of another writer", |log| {
        receive(log, 0, 0, &[&vec![b'x'; 9 << 20]]);
        append(log, 100, [(1, b"next")]);
    }),
    ("the time 0", |log| {
        for _ in 0..10 {
            let bytes = batch(0, 0, &[&[b'x'; 1000]]);
            log.append_at(log.end_offset(), Epoch(0), bytes).unwrap().durable_blocking().unwrap();
        }
    }),
];

fn open(place: &Place, dir: &str) -> MetadataLog {
    let dir = block_on(MetadataDir::open(&place.path(dir), BackendChoice::Auto)).unwrap();
    block_on(MetadataLog::open(dir, LogConfig::for_own_records())).unwrap().0
}

/// The directory `d`.
fn written(has_identity: bool, story: Story) -> Place {
    let place = Place::new(CONFIG);
    std::fs::create_dir(place.path("d")).unwrap();
    if has_identity {
        let dir = block_on(MetadataDir::open(&place.path("d"), BackendChoice::Auto)).unwrap();
        block_on(dir.write_identity(ID, NodeId(1))).unwrap();
    }

    let log = open(&place, "d");
    story(&log);
    log.close_blocking().unwrap();
    place
}

fn append<const N: usize>(log: &MetadataLog, first: i64, entries: [(i32, &[u8]); N]) {
    let entries = entries.map(|(term, entry)| (Epoch(term), entry));
    block_on(log.append_entries(Offset(first), entries)).unwrap().durable_blocking().unwrap();
}

/// From index 1 to 5.
fn entries(log: &MetadataLog) {
    append(log, 1, [(0, b"members"), (2, b""), (2, b"set a"), (5, b""), (5, b"set b")]);
}

fn snapshot(log: &MetadataLog, end: i64) {
    log.update_high_watermark(Offset(end));
    let mut writer = log.create_snapshot_blocking(Offset(end)).unwrap();
    block_on(writer.write_all(&[7; 5000])).unwrap();
    writer.freeze_blocking().unwrap();
}

fn batch(base: i64, epoch: i32, records: &[&[u8]]) -> Vec<u8> {
    let (mut bytes, mut options) = (Vec::new(), BatchOptions::data(base, epoch, 0));
    options.bytes_max = 16 << 20;
    let mut builder = BatchBuilder::new(&mut bytes, options);
    records.iter().for_each(|record| builder.append(None, record).unwrap());
    builder.finish();
    bytes
}

/// Stores the snapshot 100-1. Its batches have this epoch, and its one record has this offset, for which Kafka has 1.
fn receive(log: &MetadataLog, epoch: i32, offset: i64, record: &[&[u8]; 1]) {
    let head = Head { last_contained_log_timestamp: 0, kraft_version: 0, voters: None };
    let mut file = Vec::new();
    let footer = SnapshotEncoder::new(Epoch(epoch), &head, 0, &mut file).finish(0);
    file.extend([&batch(offset, epoch, record), &(offset + 1).to_be_bytes()[..], &footer[8..]].concat());

    let mut receiver = block_on(log.store_snapshot(SnapshotId::new(100, 1), None)).unwrap();
    block_on(receiver.write_at(None, 0, file.into())).unwrap();
    block_on(receiver.finish()).unwrap();
}

fn metadata_version() -> Vec<u8> {
    let record = FeatureLevelRecord { name: "metadata.version", feature_level: 25, ..Default::default() };
    let mut bytes = Vec::new();
    MetadataRecord::from(record).encode(0, &mut bytes).unwrap();
    bytes
}

/// What its program finds in a directory: the vote, the newest snapshot, and the log after that.
fn content(place: &Place, dir: &str) -> impl PartialEq + use<> {
    let log = open(place, dir);
    let newest = log.latest_snapshot();
    let snapshot = newest.map(|id| place.read(&format!("{dir}/__cluster_metadata-0/{id}.checkpoint")));
    let from = newest.map_or(Offset(0), |id| id.end_offset);
    let batches = block_on(log.read(from, Isolation::Uncommitted, 1 << 20)).unwrap().bytes;

    let content = (log.own_state(), snapshot, batches, log.end_offset(), log.last_epoch());
    log.close_blocking().unwrap();
    content
}

#[track_caller]
fn findings(place: &Place, args: &[&str]) -> Vec<String> {
    let (code, report) = unchanged_json(place, &[&["verify"], args].concat());
    let findings = Vec::from_iter(names(&report, "findings").into_iter().map(str::to_owned));
    assert_eq!(code, i32::from(!findings.is_empty()), "{report:#}");
    findings
}

fn flip(place: &Place, file: &str, position: usize) {
    let mut bytes = place.read(file);
    bytes[position] ^= 1;
    place.write(file, bytes);
}

#[test]
fn it_is_sound_and_comes_back_from_a_backup() {
    for (name, story) in STORIES {
        for has_identity in [false, true] {
            println!("{name}, identity: {has_identity}");
            let place = written(has_identity, story);
            let ran = place.run(&["verify", "d", "--deep"]).expect(0, "the records are not Kafka's");
            assert_eq!(ran.out.contains("meta.properties: no file"), !has_identity, "{}", ran.out);

            place.run(&["backup", "d", "--to", "store"]).expect(0, "");
            place.run(&["verify", "store", "d", "--deep"]).expect(0, "");
            place.shell("mkdir back && tar xzf store/*/*.tar.gz -C back").expect(0, "");
            assert!(content(&place, "back") == content(&place, "d"));
            place.run(&["verify", "back"]).expect(0, "");
        }
    }
}

#[test]
fn a_new_log_without_records_is_sound() {
    assert_eq!(findings(&written(false, |_| {}), &["d"]), [""; 0]);
}

#[test]
fn a_log_that_is_alone_is_backed_up_while_it_runs() {
    let place = Place::empty();
    let open =
        |dir| block_on(MetadataLog::open_alone(&place.path(dir), LogConfig::for_own_records())).unwrap().0;
    let log = open("d");

    for _ in 0..3 {
        for value in ["a", "b", "c"] {
            log.append_records_and_wait(log.last_epoch(), [value]).unwrap();
        }
        place.run(&["backup", "d", "--to", "store"]).expect(0, "");
        snapshot(&log, log.end_offset().0 - 1);
        block_on(log.free_before(log.end_offset())).unwrap();
    }
    place.run(&["verify", "store", "--deep"]).expect(0, "");
    assert_eq!(
        std::fs::read_dir(place.path("store")).unwrap().count(),
        1,
        "the backups are in several lines"
    );

    place.run(&["backup", "store", "--to", "newest.tar.gz"]).expect(0, "");
    place.shell("mkdir back && tar xzf newest.tar.gz -C back").expect(0, "");
    let back = open("back");
    assert_eq!((back.latest_snapshot().unwrap().end_offset, back.end_offset()), (Offset(5), Offset(9)));
}

#[test]
fn the_backups_of_one_log_without_identity_do_not_age_those_of_another() {
    let place = Place::empty();
    let now_ms = i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let back_up_daily = |dir: &str, days_ago: std::ops::Range<i64>| {
        std::fs::create_dir(place.path(dir)).unwrap();
        let log = open(&place, dir);
        for days in days_ago.rev() {
            let mut batch = Vec::new();
            let mut builder =
                BatchBuilder::new(&mut batch, BatchOptions::data(0, 1, now_ms - days * 86_400_000));
            builder.append(None, dir.as_bytes()).unwrap();
            builder.finish();
            log.append_at(log.end_offset(), Epoch(1), batch).unwrap().durable_blocking().unwrap();

            let keep: &[&str] = if days == 0 { &["--keep", "60h", "--keep-at-least", "1"] } else { &[] };
            place.run(&[&["backup", dir, "--to", "store"], keep].concat()).expect(0, "");
        }
    };
    back_up_daily("quiet", 6..10);
    back_up_daily("busy", 0..6);

    let files = |line: std::io::Result<std::fs::DirEntry>| line.unwrap().path().read_dir().unwrap().count();
    let mut backups = Vec::from_iter(place.path("store").read_dir().unwrap().map(|line| files(line) / 2));
    backups.sort();
    assert_eq!(backups, [3, 4]);
}

#[test]
fn its_damage_is_found_and_a_backup_is_not_called_sound() {
    let segment = format!("{PART}/00000000000000000001.log");
    let snapshot_file = format!("{PART}/00000000000000000004-0000000002.checkpoint");
    let first_snapshot = format!("{PART}/00000000000000000001-0000000000.checkpoint");
    type Damage<'a> = &'a dyn Fn(&Place);
    let damages: [(&str, i32, Damage<'_>); 6] = [
        ("CorruptBatch", 5, &|place| flip(place, &segment, place.read(&segment).len() - 3)),
        ("LostRecords", 5, &|place| drop(place.write(&segment, &place.read(&segment)[..75]))),
        ("SnapshotInvalid", 1, &|place| flip(place, &snapshot_file, 2000)),
        ("MissingSnapshot", 5, &|place| drop(place.shell(&format!("rm {snapshot_file} {first_snapshot}")))),
        ("OwnStateLost", 1, &|place| flip(place, OWN_STATE, 22)),
        ("OwnStateLost", 1, &|place| drop(place.shell(&format!("rm {OWN_STATE}")))),
    ];

    for (kind, code, damage) in damages {
        let place = written(false, |log| {
            entries(log);
            snapshot(log, 4);
            block_on(log.store_own_state(b"vote")).unwrap();
        });
        damage(&place);

        assert_eq!(findings(&place, &["d"]), [kind]);
        place.run(&["backup", "d", "--to", "b.tar.gz"]).expect(code, "");

        if kind == "OwnStateLost" {
            place.shell("mkdir back && tar xzf b.tar.gz -C back").expect(0, "");
            assert_eq!(findings(&place, &["back"]), [kind]);
            place.shell("rm back/__cluster_metadata-0/kraftlog.own-state").expect(0, "");
            assert_eq!(open(&place, "back").own_state(), None);
        }
    }
}

#[test]
fn a_backup_says_if_the_state_of_the_freed_entries_is_elsewhere() {
    fn free(log: &MetadataLog) {
        block_on(log.free_before(log.update_high_watermark(Offset(4)))).unwrap();
    }
    let with_state_elsewhere: Story = |log| {
        entries(log);
        free(log);
    };
    let with_snapshot: Story = |log| {
        entries(log);
        snapshot(log, 4);
        free(log);
    };

    for (story, has_snapshot) in [(with_state_elsewhere, false), (with_snapshot, true)] {
        let place = written(false, story);
        for target in ["store", "b.tar.gz"] {
            let ran = place.run(&["backup", "d", "--to", target]).expect(0, "");
            let warns =
                [ran.out, ran.err].concat().contains("the state before offset 4 is not in this backup");
            assert_eq!(warns, !has_snapshot, "{target}");
        }
    }
}

#[test]
fn no_command_takes_it_for_the_metadata_of_a_cluster() {
    let place = written(true, STORIES[3].1);
    let before = place.tree();

    assert!(findings(&place, &["-c", "F"]).contains(&"BadRecord".to_owned()));
    place.run(&["check-start", "-c", "F"]).expect(1, "the records are not Kafka's");
    place.run(&["repair", "d", "--yes"]).expect(5, "the records are not Kafka's");
    assert_ne!(place.run(&["shell", "d", "ls"]).code, 0);
    assert!(place.tree() == before);

    place.shell("mv d copy").expect(0, "");
    place.run(&["restore", "-c", "F", "--from", "copy", "--yes"]).expect(5, "unpack the archive with `tar`");
}

#[test]
fn with_a_trace_of_a_node_the_same_records_and_the_lost_identity_are_findings() {
    let own = |base| [batch(base, 1, &[b"a"]), batch(base + 1, 1, &[b"b"])].concat();
    let node = |log: Vec<u8>, other_file: &str| {
        let place = Place::new(CONFIG);
        place.write(&format!("{PART}/00000000000000000000.log"), log);
        place.write(other_file, "");
        findings(&place, &["d"])
    };
    let has = |findings: &[String], kind: &str| findings.iter().any(|name| name == kind);

    assert_eq!(node(own(0), "d/notes"), [""; 0]);
    for findings in [
        node([election_batch(0, 1, 0, &[1]), own(1)].concat(), "d/notes"),
        node(own(0), "d/orders-0/00000000000000000000.log"),
        node([batch(0, 1, &[&metadata_version()]), own(1)].concat(), "d/notes"),
    ] {
        assert!(has(&findings, "DirectoryHasData") && has(&findings, "BadRecord"), "{findings:?}");
    }

    // A format alone is such a trace.
    let place = Place::new(CONFIG);
    place.format(&[]).expect(0, "");
    place.write(&format!("{PART}/00000000000000000000.log"), own(0));
    assert!(has(&findings(&place, &["d"]), "BadRecord"));
}

#[test]
fn a_snapshot_of_kafkas_records_may_lack_its_epochs_but_not_a_batch() {
    let place = written(true, |log| receive(log, 0, 1, &[&metadata_version()]));
    place.run(&["verify", "d", "--deep"]).expect(0, "base offset 0 and epoch 0");
    place.run(&["backup", "d", "--to", "store"]).expect(0, "");

    let place = written(true, |log| receive(log, 1, 5, &[&metadata_version()]));
    assert!(findings(&place, &["d"]).contains(&"SnapshotInvalid".to_owned()));
}

#[test]
fn kafkas_records_need_no_identity_beside_the_state_of_a_program() {
    let place = written(false, |log| append(log, 0, [(1, &metadata_version())]));
    assert_eq!(findings(&place, &["d"]), ["DirectoryHasData"]);

    let log = open(&place, "d");
    block_on(log.store_own_state(b"vote")).unwrap();
    log.close_blocking().unwrap();
    assert_eq!(findings(&place, &["d", "--deep"]), [""; 0]);
    place.run(&["backup", "d", "--to", "store"]).expect(0, "");
}
