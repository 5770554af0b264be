//! WALs and Raft stores: `dump`, `info`, `verify`, and `backup` read them, and the other commands refuse them.

use crate::support::{ID, Place, as_user, binary};
use crate::verify::{findings, unchanged_json};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_core::bare_log::{LogKind, MetadataDir, MetadataLog, OpenError};
use kraftlog_core::internal::{DAMAGED_RAFT_STORE, DAMAGED_WAL};
use kraftlog_core::node::Node;
use kraftlog_core::raft_store::{EntryId, RaftStoreOptions};
use kraftlog_core::wal::WalOptions;
use kraftlog_core::{Bytes, Epoch, ErrorKind, LogConfig, Member, NodeConfig, NodeId, RaftStore, Wal};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use serde_json::json;
use std::net::TcpListener;
use std::ops::Range;
use std::path::Path;
use std::sync::mpsc::{TryRecvError, channel};

const PART: &str = "d/__cluster_metadata-0";
const RECORD: &str = "d/__cluster_metadata-0/kraftlog.own-state";
const CONFIG: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:9093\nlog.dirs=d\n";
const SEGMENT_BYTES: u64 = 4096;

/// What an application finds in a store.
#[derive(Debug, PartialEq)]
struct Content {
    offsets: Range<u64>,
    records: Vec<Bytes>,
    /// In a Raft store, those of the last purged entry and of all later ones.
    terms: Vec<Option<u64>>,
    commit_index: Option<u64>,
    state: Option<Bytes>,
    /// Its end offset, metadata, and bytes.
    snapshot: Option<(u64, Bytes, Vec<u8>)>,
}

async fn open_wal(dir: &Path) -> Wal {
    let mut options = WalOptions::default();
    options.segment_bytes_max = SEGMENT_BYTES;
    options.open(dir).await.unwrap()
}

async fn open_raft_store(dir: &Path, has_identity: bool) -> RaftStore {
    std::fs::create_dir_all(dir).unwrap();
    let dir = MetadataDir::open(dir, BackendChoice::Auto).await.unwrap();
    if has_identity {
        dir.write_identity(ID, NodeId(1)).await.unwrap();
    }

    let mut options = RaftStoreOptions::default();
    options.segment_bytes_max = SEGMENT_BYTES;
    options.open_in(dir).await.unwrap().0
}

/// Offsets 0 to 29, in batches of three, and in several segments.
async fn fill_wal(wal: &Wal) {
    for batch in 0..10 {
        wal.append([0, 1, 2].map(|record| format!("job {:<400}", 3 * batch + record))).await.unwrap();
    }
    wal.save_state("position").await.unwrap();
}

/// Indexes 1 to 29 in the terms 1 to 3, and in several segments.
async fn fill_raft_store(store: &RaftStore) {
    store.save_hard_state("vote").await.unwrap();
    for index in 1..30 {
        let entry = (id(index).term, format!("set {index:<400}"));
        store.append_entries(index, [entry]).await.unwrap().durable().await.unwrap();
    }
    store.set_commit_index(25);
    store.save_hard_state("another vote").await.unwrap();
}

fn id(index: u64) -> EntryId {
    EntryId { index, term: 1 + index / 10 }
}

async fn wal_snapshot(wal: &Wal, end: u64, state: &[u8]) {
    let mut writer = wal.create_snapshot(end).await.unwrap();
    writer.write_all(state).await.unwrap();
    writer.freeze().await.unwrap();
}

async fn raft_snapshot(store: &RaftStore, last: EntryId) {
    let mut writer = store.create_snapshot(last, "members").await.unwrap();
    writer.write_all(&[7; 5000]).await.unwrap();
    writer.freeze().await.unwrap();
}

/// The closed store `d`, with a snapshot that ends at offset 20. Its log starts at offset 10.
fn written(kind: LogKind) -> Place {
    let place = Place::new(CONFIG);
    block_on(async {
        if kind == LogKind::Wal {
            let wal = open_wal(&place.path("d")).await;
            fill_wal(&wal).await;
            wal_snapshot(&wal, 20, &[7; 5000]).await;
            wal.purge_before(10).await.unwrap();
            wal.close().await.unwrap();
        } else {
            let store = open_raft_store(&place.path("d"), false).await;
            fill_raft_store(&store).await;
            raft_snapshot(&store, id(19)).await;
            store.purge(id(9)).await.unwrap();
            store.close().await.unwrap();
        }
    });
    place
}

async fn of_wal(wal: &Wal) -> Content {
    let (offsets, mut records) = (wal.offsets(), Vec::new());
    let mut stream = wal.records_from(offsets.start).until(offsets.end);
    while let Some(record) = stream.next().await {
        records.push(record.unwrap().bytes);
    }

    let snapshot = match wal.open_snapshot().await.unwrap() {
        Some(snapshot) => Some((snapshot.end, Bytes::new(), snapshot.reader.read_to_end().await.unwrap())),
        None => None,
    };
    let commit_index = offsets.end.checked_sub(1);
    Content { offsets, records, terms: Vec::new(), commit_index, state: wal.state(), snapshot }
}

async fn of_raft_store(store: &RaftStore) -> Content {
    let offsets = store.indexes();
    let records = store.entries(.., usize::MAX).await.unwrap().into_iter().map(|entry| entry.bytes).collect();
    let terms = (offsets.start.saturating_sub(1)..offsets.end).map(|index| store.term(index)).collect();

    let snapshot = match store.open_snapshot().await.unwrap() {
        Some(found) => Some((found.id.index + 1, found.metadata, found.reader.read_to_end().await.unwrap())),
        None => None,
    };
    Content {
        offsets,
        records,
        terms,
        commit_index: store.commit_index(),
        state: store.hard_state(),
        snapshot,
    }
}

fn content(place: &Place, dir: &str, kind: LogKind) -> Content {
    block_on(async {
        if kind == LogKind::Wal {
            let wal = open_wal(&place.path(dir)).await;
            (of_wal(&wal).await, wal.close().await.unwrap()).0
        } else {
            let store = open_raft_store(&place.path(dir), false).await;
            (of_raft_store(&store).await, store.close().await.unwrap()).0
        }
    })
}

/// Copies the log of the idle store `running`, as a kill would leave it. Its background work can still remove files.
fn copy_running(place: &Place, to: &str) {
    for entry in place.path("running/__cluster_metadata-0").read_dir().unwrap().map(Result::unwrap) {
        if let Ok(bytes) = std::fs::read(entry.path()) {
            place.write(&format!("{to}/__cluster_metadata-0/{}", entry.file_name().display()), bytes);
        }
    }
}

/// Runs the four commands on `d`, and compares what they say with `expected`. Returns what its unpacked backup contains.
#[track_caller]
fn check_commands(place: &Place, kind: LogKind, expected: &Content) -> Content {
    let verified = place.run(&["verify", "d", "--live", "--deep"]).expect(0, "Verdict: sound");
    assert!(verified.out.contains(&kind.to_string()) && !verified.out.contains("repair"), "{}", verified.out);

    let info: serde_json::Value =
        serde_json::from_str(&place.run(&["info", "d", "--output", "json"]).expect(0, "").out).unwrap();
    let store = &info["store"];
    let is_of_earlier_release = place.path(PART).join("partition.metadata").exists();
    let fits_both = is_of_earlier_release && store["kind"] == "wal-or-raft-store";
    assert!(store["kind"] == kind.name() || fits_both, "{store}");
    assert_eq!([&store["startOffset"], &store["endOffset"]], [expected.offsets.start, expected.offsets.end]);
    assert_eq!(store["snapshot"]["endOffset"].as_u64(), expected.snapshot.as_ref().map(|found| found.0));
    assert_eq!(store["hardStateBytes"], json!(expected.state.as_ref().map(Bytes::len)));
    if !fits_both {
        assert_eq!(store["commitIndex"].as_u64(), expected.commit_index);
    }

    let dumped = place.run(&["dump", "d", "--show-secrets", "--output", "json"]).expect(0, "");
    let (mut is_segment, mut records) = (false, Vec::new());
    for line in dumped.out.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()) {
        if line["kind"] == "file" {
            is_segment = line["type"] == "log";
        } else if line["kind"] == "record" && is_segment {
            records.push((line["offset"].as_u64().unwrap(), line["value"].as_str().unwrap().to_owned()));
        }
    }
    let hex = |bytes: &Bytes| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    assert!(records.into_iter().eq(expected.offsets.clone().zip(expected.records.iter().map(hex))));

    place.shell("rm -rf store back").expect(0, "");
    place.run(&["backup", "d", "--to", "store"]).expect(0, "");
    place.run(&["verify", "store", "--deep"]).expect(0, "");
    place.shell("mkdir back && tar xzf store/*/*.tar.gz -C back").expect(0, "");
    place.run(&["verify", "back"]).expect(0, "Verdict: sound");

    let dir = block_on(MetadataDir::open(&place.path("back"), BackendChoice::Auto)).unwrap();
    let mut unchecked = LogConfig::default();
    unchecked.check_records = false;
    let refusal = block_on(MetadataLog::open(dir, unchecked)).unwrap_err();
    assert!(matches!(refusal, OpenError::WrongKind { .. }), "{refusal}");
    content(place, "back", kind)
}

#[test]
fn a_running_wal_is_read_and_backed_up_after_each_step() {
    let place = Place::empty();
    let wal = block_on(open_wal(&place.path("d")));

    for step in 0..6 {
        let expected = block_on(async {
            match step {
                0 => {}
                1 => fill_wal(&wal).await,
                // The start is inside a batch.
                2 => assert_eq!(wal.purge_before(13).await.unwrap(), 13),
                3 => wal_snapshot(&wal, 20, b"state").await,
                4 => wal_snapshot(&wal, 30, b"").await,
                _ => assert_eq!(wal.purge_to_snapshot().await.unwrap(), 30),
            }
            of_wal(&wal).await
        });

        println!("step {step}");
        assert_eq!(check_commands(&place, LogKind::Wal, &expected), expected);
    }
}

#[test]
fn a_running_raft_store_is_read_and_backed_up_after_each_step() {
    let place = Place::empty();
    let store = block_on(open_raft_store(&place.path("d"), true));

    for step in 0..7 {
        let expected = block_on(async {
            match step {
                0 => store.save_hard_state("first vote").await.unwrap(),
                1 => fill_raft_store(&store).await,
                2 => assert_eq!(store.purge(id(14)).await.unwrap(), 15),
                3 => store.truncate_to(27).await.unwrap(),
                // Both reset the log.
                4 => assert_eq!(store.purge(id(100)).await.unwrap(), 101),
                5 => raft_snapshot(&store, id(200)).await,
                _ => store
                    .append_entries(201, [(30, vec![1; 9 << 20])])
                    .await
                    .unwrap()
                    .durable()
                    .await
                    .unwrap(),
            }
            of_raft_store(&store).await
        });

        println!("step {step}");
        if step < 6 {
            assert_eq!(check_commands(&place, LogKind::RaftStore, &expected), expected);
        } else {
            place.run(&["dump", "d"]).expect(0, "| offset: 201 term: 30 valueSize: 9437184\n");
            place.run(&["backup", "d", "--to", "large.tar.gz"]).expect(0, "offsets 201 to 202");
        }
    }
}

#[test]
fn the_backup_of_a_busy_wal_has_every_record_that_its_state_names() {
    let place = Place::empty();
    let wal = block_on(Wal::open(place.path("d"))).unwrap();
    let step = || {
        let offset = wal.append_blocking(["job"]).unwrap();
        block_on(wal.save_state(offset.to_string())).unwrap();
    };
    step();

    std::thread::scope(|scope| {
        let (_running, stop) = channel::<()>();
        scope.spawn(move || {
            while stop.try_recv() == Err(TryRecvError::Empty) {
                step();
            }
        });

        for round in 0..3 {
            place.run(&["verify", "d", "--live"]).expect(0, "");
            place.run(&["backup", "d", "--to", &format!("{round}.tar.gz")]).expect(0, "");
        }
    });

    for round in 0..3 {
        place.shell(&format!("mkdir {round} && tar xzf {round}.tar.gz -C {round}")).expect(0, "");
        let Content { offsets, state, .. } = content(&place, &round.to_string(), LogKind::Wal);
        assert!(offsets.contains(&str::from_utf8(&state.unwrap()).unwrap().parse().unwrap()));
    }
}

#[test]
fn the_stores_of_earlier_releases_are_read_and_come_back_from_a_backup() {
    let wals = ["closed", "killed", "freed", "emptied", "snapshot"];
    let wals = ["982bdb9", "fd06cba"]
        .map(|commit| wals.map(|state| (format!("{commit}-alone-{state}"), LogKind::Wal)));
    let raft_stores = ["closed", "killed", "purged", "snapshot", "restarted", "identity", "no-vote"]
        .map(|state| (format!("fd06cba-raft-{state}"), LogKind::RaftStore));

    for (name, kind) in wals.into_iter().flatten().chain(raft_stores) {
        println!("{name}");
        let place = Place::empty();
        place.unpack(&format!("earlier-versions/{name}"), "d");
        place.shell("cp -r d opened").expect(0, "");

        let expected = content(&place, "opened", kind);
        assert_eq!(check_commands(&place, kind, &expected), expected);
    }
}

#[test]
fn the_backup_of_an_earlier_store_that_fits_both_kinds_still_fits_both() {
    let place = Place::empty();
    // Only these two files show that it is a Raft store.
    place.unpack("earlier-versions/fd06cba-raft-purged", "d");
    place.shell(&format!("rm {RECORD} {PART}/kraftlog.state")).expect(0, "");
    place.run(&["info", "d"]).expect(0, "Found WAL or Raft store:");

    for kind in [LogKind::Wal, LogKind::RaftStore] {
        place.shell("rm -rf opened && cp -r d opened").expect(0, "");
        let expected = content(&place, "opened", kind);
        assert_eq!(check_commands(&place, kind, &expected), expected);
    }
}

#[test]
fn what_a_crash_leaves_is_sound_and_purged_files_are_not_taken_for_live_ones() {
    let place = Place::empty();
    let wal = block_on(open_wal(&place.path("running")));
    block_on(fill_wal(&wal));
    block_on(wal_snapshot(&wal, 10, b"old"));
    copy_running(&place, "before");

    block_on(wal_snapshot(&wal, 25, b"new"));
    block_on(wal.purge_to_snapshot()).unwrap();
    block_on(wal.append(["last"])).unwrap();
    let expected = block_on(of_wal(&wal));
    copy_running(&place, "d");

    // Only a part of the next write has arrived, and the deletion has removed only some files.
    block_on(wal.append(["torn"])).unwrap();
    let last = place.shell("cd d && ls */*.log | tail -1").out;
    let [old, new] = ["d", "running"].map(|dir| place.read(&format!("{dir}/{}", last.trim())));
    let common = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    place.write(&format!("d/{}", last.trim()), &new[..common + 20]);
    place.shell(&format!("cp before/*/*00000.log before/*/*.checkpoint {PART}")).expect(0, "");

    place.run(&["verify", "d"]).expect(0, "Note (TornTail)");
    assert_eq!(findings(&place, &["d"]), [""; 0]);
    assert_eq!(check_commands(&place, LogKind::Wal, &expected), expected);

    let dumped = place.run(&["dump", "d", "--show-secrets"]).expect(0, "payload: \"new\"");
    assert!(!dumped.out.contains("\"old\""), "{}", dumped.out);
    let first = format!("{PART}/00000000000000000000.log");
    place.run(&["dump", &first]).expect(0, "| offset: 0 (purged) epoch: 1 valueSize: 404\n");
    let records = place.run(&["dump", &first, "--output", "json"]).lines("record");
    assert!(!records.is_empty() && records.iter().all(|record| record["purged"] == true));
}

#[test]
fn dump_prints_the_bytes_only_on_request_and_escapes_them() {
    let place = Place::empty();
    let wal = block_on(open_wal(&place.path("d")));
    block_on(wal.append([&b"hunter2 \xc3\xa9"[..], b"\x1b[2J\n\"\xff\xc2\x9b", b""])).unwrap();
    block_on(wal.save_state("hunter2")).unwrap();
    block_on(wal.close()).unwrap();

    for line in ["dump d", "dump d --output json", "info d", "info d --output json", "verify d --output json"]
    {
        let ran = place.run(&Vec::from_iter(line.split(' '))).expect(0, "");
        assert!(!ran.out.contains("hunter2") && !ran.out.contains("68756e74"), "{line}: {}", ran.out);
    }
    place
        .run(&["dump", "d"])
        .expect(0, "| offset: 0 epoch: 1 valueSize: 10\n")
        .expect(0, "--show-secrets prints them");

    let shown = place.run(&["dump", "d", "--show-secrets"]).expect(0, "payload: \"hunter2 é\"\n");
    let shown =
        shown.expect(0, r#"payload: "\x1b[2J\n\"\xff\u{9b}""#).expect(0, "valueSize: 0 payload: \"\"\n");
    assert_eq!(shown.err, "");

    let records = place.run(&["dump", "d", "--show-secrets", "--output", "json"]).lines("record");
    assert_eq!([&records[0]["valueText"], &records[1]["valueText"]], [&json!("hunter2 é"), &json!(null)]);
}

#[test]
fn info_shows_the_state_of_a_raft_store() {
    let ran = written(LogKind::RaftStore).run(&["info", "d"]);

    let text = "Found Raft store:\n  start offset: 10\n  end offset: 30, term 3\n  commit index: 25\n  \
        snapshot: end offset 20, term 2\n  hard state: 12 bytes\n";
    assert_eq!(ran.expect(0, text).err, "");
}

#[test]
fn info_shows_no_term_and_no_commit_index_for_a_wal() {
    let text = "Found WAL:\n  start offset: 10\n  end offset: 30\n  snapshot: end offset 20\n  saved state: 8 bytes\n";
    written(LogKind::Wal).run(&["info", "d"]).expect(0, text);
}

#[test]
fn info_does_not_call_a_wal_unformatted_that_it_may_not_read() {
    let place = written(LogKind::Wal);
    let prefix = as_user();

    let line = format!("chmod 0 {PART}; {prefix} {} info d; chmod 700 {PART}", binary().display());
    let ran = place.shell(&line).expect(0, "Permission denied");
    assert!(!ran.out.contains("not formatted"), "{}", ran.out);
}

#[test]
fn damage_that_an_open_refuses_is_a_finding_and_its_advice_helps() {
    let flip = |place: &Place, pattern: &str| {
        let file = place.shell(&format!("ls {PART}/{pattern} | tail -1")).out;
        let mut bytes = place.read(file.trim());
        let position = bytes.len() - 3;
        bytes[position] ^= 1;
        place.write(file.trim(), bytes);
    };
    let run = |place: &Place, line: String| drop(place.shell(&line).expect(0, ""));
    type Damage<'a> = &'a dyn Fn(&Place);
    let damages: [(&str, Damage<'_>); 8] = [
        ("CorruptBatch", &|place| flip(place, "*.log")),
        ("LostRecords", &|place| run(place, format!(": > $(ls {PART}/*.log | tail -1)"))),
        ("SegmentGap", &|place| run(place, format!("rm $(ls {PART}/*.log | head -1)"))),
        ("SnapshotInvalid", &|place| flip(place, "*.checkpoint")),
        ("MissingSnapshot", &|place| run(place, format!("rm {PART}/*.checkpoint"))),
        ("OwnStateLost", &|place| run(place, format!("rm {RECORD}"))),
        ("OwnStateLost", &|place| run(place, format!("rm {RECORD} {PART}/kraftlog.state"))),
        ("OwnStateLost", &|place| run(place, format!("cp older {RECORD}"))),
    ];

    for (kind, advice) in [(LogKind::Wal, DAMAGED_WAL), (LogKind::RaftStore, DAMAGED_RAFT_STORE)] {
        let place = written(kind);
        run(&place, format!("cp {RECORD} older"));
        block_on(async {
            if kind == LogKind::Wal {
                let wal = open_wal(&place.path("d")).await;
                wal.save_state("later").await.and(wal.close().await).unwrap();
            } else {
                let store = open_raft_store(&place.path("d"), false).await;
                store.save_hard_state("later").await.and(store.close().await).unwrap();
            }
        });
        let expected = content(&place, "d", kind);
        place.run(&["backup", "d", "--to", "sound.tar.gz"]).expect(0, "");
        run(&place, "mv d sound".to_owned());

        for (name, damage) in damages {
            println!("{kind}: {name}");
            run(&place, "rm -rf d && cp -r sound d".to_owned());
            damage(&place);

            assert_eq!(findings(&place, &["d"]), [name]);
            let ran = place.run(&["verify", "d"]).expect(1, advice);
            assert!(!ran.out.contains("kraftlog repair"), "{}", ran.out);
            place.run(&["info", "d"]).expect(1, advice);
            place.run(&["backup", "d", "--to", "damaged.tar.gz"]).expect(5, advice);

            if kind == LogKind::Wal {
                assert_eq!(block_on(Wal::open(place.path("d"))).unwrap_err().kind(), ErrorKind::Corrupt);
                let mut options = WalOptions::default();
                options.salvage = true;
                block_on(async { options.open(place.path("d")).await?.close().await }).unwrap();
                assert_eq!(findings(&place, &["d"]), [""; 0]);
            } else {
                assert_eq!(
                    block_on(RaftStore::open(place.path("d"))).unwrap_err().kind(),
                    ErrorKind::Corrupt
                );
            }
        }

        run(&place, "rm -r d && mkdir d && tar xzf sound.tar.gz -C d".to_owned());
        assert_eq!(content(&place, "d", kind), expected);
    }
}

#[test]
fn the_advice_for_a_wrong_index_and_for_a_vanished_log_helps() {
    let place = written(LogKind::Wal);
    let expected = content(&place, "d", LogKind::Wal);

    let index = place.shell(&format!("ls {PART}/*.index | head -1")).out;
    place.write(index.trim(), [1; 8]);
    place.run(&["verify", "d"]).expect(0, "remove this file while the store is closed");
    std::fs::remove_file(place.path(index.trim())).unwrap();
    assert_eq!(content(&place, "d", LogKind::Wal), expected);
    assert_eq!(unchanged_json(&place, &["verify", "d"]).1["directories"][0]["notes"], json!([]));

    place.shell(&format!("rm -r {PART}")).expect(0, "");
    assert_eq!(findings(&place, &["d"]), ["LostRecords"]);
    place.run(&["verify", "d"]).expect(1, "a WAL").expect(1, "remove kraftlog.has-log");
    std::fs::remove_file(place.path("d/kraftlog.has-log")).unwrap();
    assert_eq!(content(&place, "d", LogKind::Wal).offsets, 0..0);
}

#[test]
fn a_new_state_without_a_new_record_gets_a_newer_backup() {
    let place = Place::empty();
    let wal = block_on(open_wal(&place.path("d")));
    block_on(wal.append(["job"])).unwrap();

    for state in ["1", "2", "3", "4"] {
        block_on(wal.save_state(state)).unwrap();
        place.run(&["backup", "d", "--to", "store"]).expect(0, "backed up");
        place.run(&["backup", "d", "--to", "store"]).expect(0, "already has");

        place.run(&["backup", "store", "--to", "newest.tar.gz"]).expect(0, "");
        place
            .shell("rm -rf back && mkdir back && tar xzf newest.tar.gz -C back && rm newest.tar.gz")
            .expect(0, "");
        assert_eq!(content(&place, "back", LogKind::Wal).state.unwrap(), state);
    }
    place.run(&["verify", "store", "d", "--live", "--deep", "--max-age", "1h"]).expect(0, "");
    assert_eq!(place.path("store").read_dir().unwrap().count(), 1, "the backups are in several lines");
}

#[test]
fn a_backup_says_if_the_state_of_the_purged_records_is_elsewhere() {
    let place = Place::empty();
    let wal = block_on(open_wal(&place.path("d")));
    block_on(fill_wal(&wal));
    block_on(wal.purge_before(4)).unwrap();
    let warning = "the state before offset 4 is not in this backup";

    place.run(&["backup", "d", "--to", "store"]).expect(0, warning);
    place.run(&["backup", "d", "--to", "a.tar.gz"]).expect(0, warning);

    block_on(wal_snapshot(&wal, 4, b""));
    assert!(!place.run(&["backup", "d", "--to", "b.tar.gz"]).expect(0, "").err.contains(warning));
}

#[test]
fn the_backups_of_one_log_without_identity_do_not_age_those_of_another() {
    let place = Place::empty();
    let now_ms = i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let back_up_daily = |dir: &str, days_ago: std::ops::Range<i64>| {
        std::fs::create_dir(place.path(dir)).unwrap();
        let mut config = LogConfig::default();
        config.check_records = false;
        let locked = block_on(MetadataDir::open(&place.path(dir), BackendChoice::Auto)).unwrap();
        let (log, _) = block_on(MetadataLog::open(locked, config)).unwrap();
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

/// Each backup began a new line, and `--keep` removed none.
#[test]
fn the_backups_of_a_queue_that_purges_all_its_records_are_one_line() {
    let place = Place::empty();
    for days_ago in (0..6).rev() {
        block_on(async {
            let wal = open_wal(&place.path("d")).await;
            let offset = wal.append(["job"]).await.unwrap();
            wal.purge_before(offset + 1).await.unwrap();
            wal.close().await.unwrap();
        });
        // Without a record, a backup has the time of this file.
        place.shell(&format!("touch -d '{days_ago} days ago' {RECORD}")).expect(0, "");

        let keep: &[&str] = if days_ago == 0 { &["--keep", "60h", "--keep-at-least", "1"] } else { &[] };
        let ran = place.run(&[&["backup", "d", "--to", "store"], keep].concat()).expect(0, "backed up");
        assert!(!ran.err.contains("no backup has") && !ran.err.contains("new line"), "{}", ran.err);
    }
    assert_eq!(place.shell("ls store/*/*.tar.gz").out.lines().count(), 3);
    place.run(&["verify", "store", "--deep"]).expect(0, "");

    // Another queue does not continue that line, although its offsets would.
    block_on(async {
        let wal = open_wal(&place.path("other")).await;
        wal.append(["job"; 10]).await.unwrap();
        wal.purge_before(10).await.unwrap();
        wal.close().await.unwrap();
    });
    place.run(&["backup", "other", "--to", "store"]).expect(0, "");
    assert_eq!(place.path("store").read_dir().unwrap().count(), 2);
}

#[test]
fn the_other_commands_and_a_node_name_its_kind_and_change_nothing() {
    let silent_controller = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent_controller.local_addr().unwrap();

    let with_identity = Place::new(CONFIG);
    block_on(async {
        let store = open_raft_store(&with_identity.path("d"), true).await;
        fill_raft_store(&store).await;
        store.close().await.unwrap();
    });
    let earlier = Place::new(CONFIG);
    earlier.unpack("earlier-versions/982bdb9-alone-closed", "d");

    for (place, name, opener) in [
        (written(LogKind::Wal), "WAL", "`Wal`"),
        (with_identity, "Raft store", "`RaftStore`"),
        (earlier, "WAL", "`Wal`"),
    ] {
        place.unpack("quorum-4.4.0/c1-stopped", "node");
        place.write("G", CONFIG.replace("log.dirs=d", "log.dirs=new"));
        let segment = place.shell(&format!("ls {PART}/*.log | head -1")).out;
        let before = place.tree();

        for line in [
            "shell d ls",
            &format!("shell {} ls", segment.trim()),
            "diff d node",
            "history d",
            "check-start -c F",
            "verify -c F",
            "info -c F",
            "repair d --yes",
            "repair node --from d --yes",
            "restore -c F --from node --older-copy node --yes",
            "restore -c G --from d --yes",
            &format!("format -c F -t {ID} --ignore-formatted"),
            &format!("observe --bootstrap-controller {address} --dir d --once --timeout 10"),
        ] {
            let ran = place.run(&Vec::from_iter(line.split(' ')));
            let text = ran.out + &ran.err;
            assert!(ran.code != 0 && text.contains(&format!("a {name}")), "{line}: {}: {text}", ran.code);
        }

        let config = NodeConfig::builder(NodeId(1), place.path("d"))
            .voter(NodeId(1), "127.0.0.1", 9093)
            .build()
            .unwrap();
        let of_node = block_on(Node::start(config.clone())).unwrap_err().to_string();
        let of_member = block_on(Member::start(config)).unwrap_err().to_string();
        assert!(of_node.contains(opener) && of_member.contains(opener), "{of_node}\n{of_member}");
        assert!(place.tree() == before);
    }
}

/// `verify` advised to give up the store, and `backup` refused it.
#[test]
fn damage_in_a_purged_record_is_no_finding() {
    for kind in [LogKind::Wal, LogKind::RaftStore] {
        let place = written(kind);
        if kind == LogKind::Wal {
            // Its first batch ends there.
            let wal = block_on(open_wal(&place.path("d")));
            block_on(wal.purge_before(12)).unwrap();
            block_on(wal.close()).unwrap();
        }
        let expected = content(&place, "d", kind);

        let files = place.path(PART).read_dir().unwrap().map(|entry| entry.unwrap().path());
        let first = files.filter(|path| path.extension() == Some("log".as_ref())).min().unwrap();
        let mut bytes = std::fs::read(&first).unwrap();
        bytes[100] ^= 1;
        std::fs::write(&first, bytes).unwrap();

        place.run(&["verify", "d", "--deep"]).expect(0, "Verdict: sound");
        place.run(&["backup", "d", "--to", "store"]).expect(0, "");
        place.shell("mkdir back && tar xzf store/*/*.tar.gz -C back").expect(0, "");
        assert_eq!(content(&place, "back", kind), expected);
    }
}

#[test]
fn verify_says_that_it_does_not_compare_two_stores() {
    let place = written(LogKind::RaftStore);
    place.shell("cp -r d other").expect(0, "");
    place.run(&["verify", "d", "other"]).expect(0, "are not compared");
}
