//! A KRaft log that is opened without `check_records`: no command calls it damaged, or advises to give it up.

use crate::support::{DIR_A, ID, Place, election_batch};
use crate::verify::findings;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_core::bare_log::{MetadataDir, MetadataLog};
use kraftlog_core::internal::{Head, SnapshotEncoder};
use kraftlog_core::{Epoch, LogConfig, NodeId, Offset, SnapshotId};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;

const PART: &str = "d/__cluster_metadata-0";
const LOG: &str = "d/__cluster_metadata-0/00000000000000000000.log";
const CONFIG: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:9093\nlog.dirs=d\n";
const NOT_KAFKAS: &str = "the records are not Kafka's";

/// Text, a value that looks like a type of a newer Kafka, and one that looks like its frame.
const VALUES: [&[u8]; 3] = [b"hello", &[1, 99, 0], &[2, 0]];

fn open(place: &Place, dir: &str) -> MetadataLog {
    std::fs::create_dir_all(place.path(dir)).unwrap();
    let dir = block_on(MetadataDir::open(&place.path(dir), BackendChoice::Auto)).unwrap();
    let mut config = LogConfig::default();
    config.check_records = false;
    block_on(MetadataLog::open(dir, config)).unwrap().0
}

fn append(log: &MetadataLog, value: &[u8]) {
    let end = log.end_offset();
    log.append_at(end, Epoch(1), batch(end.0, 1, &[value])).unwrap().durable_blocking().unwrap();
    log.update_high_watermark(log.end_offset());
}

fn batch(base: i64, epoch: i32, records: &[&[u8]]) -> Vec<u8> {
    let (mut bytes, options) = (Vec::new(), BatchOptions::data(base, epoch, 0));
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

/// The directory `d`, with five records, and a snapshot after the third.
fn own_log(value: &[u8]) -> Place {
    let place = Place::new(CONFIG);
    let log = open(&place, "d");

    // By chance, one of them is a NoOpRecord.
    for value in [value, &[1, 20, 0, 0], value, value, value] {
        append(&log, value);
    }
    let id = SnapshotId { end_offset: Offset(3), epoch: log.last_epoch() };
    let mut writer = log.create_snapshot_blocking(id).unwrap();
    writer.append_blocking(&[value]).unwrap();
    writer.freeze_blocking().unwrap();

    log.close_blocking().unwrap();
    place
}

/// Runs a command that must change nothing, and must not take the log for a damaged one of Kafka.
#[track_caller]
fn calm(place: &Place, line: &str) -> String {
    let before = place.tree();
    let ran = place.run(&Vec::from_iter(line.split(' ')));
    assert!(place.tree() == before, "{line} has changed a file");

    let text = format!("{} {}", ran.out, ran.err);
    for words in [
        "replace the",
        "corrupt",
        "damaged",
        "--rebuild-identity",
        "--from",
        "of another node",
        "contradict",
        "move it",
        "one of several voters",
    ] {
        assert!(!text.contains(words), "{line} says {words:?}: {text}");
    }
    text
}

/// `verify` said "BadRecord (corrupt): replace the directory of this node".
#[test]
fn each_command_advises_to_keep_the_files_for_their_program() {
    for value in VALUES {
        let place = own_log(value);

        for line in ["verify d", "verify d --deep", "repair d --yes", "info -c F"] {
            assert!(calm(&place, line).contains(NOT_KAFKAS), "{line}");
        }
        for line in ["check-start -c F", "dump d", "shell d ls", "history d"] {
            assert!(!calm(&place, line).contains("; use a newer build"), "{line}");
        }
        assert_eq!(open(&place, "d").end_offset(), Offset(5));
    }
}

#[test]
fn a_node_with_records_of_its_own_gets_the_same_advice() {
    let place = own_log(VALUES[0]);
    place
        .write("d/meta.properties", format!("version=1\nnode.id=1\ncluster.id={ID}\ndirectory.id={DIR_A}\n"));

    for line in ["verify d", "repair d --yes", "info -c F", "check-start -c F"] {
        assert!(calm(&place, line).contains(NOT_KAFKAS), "{line}");
    }
    place.run(&["verify", "d"]).expect(0, NOT_KAFKAS);
    place.run(&["verify", "-c", "F"]).expect(1, "BadRecord (foreign)");
}

#[test]
fn a_torn_write_is_left_to_the_program() {
    let place = own_log(VALUES[0]);
    let torn_len = place.read(LOG).len() + 30;

    // The files of an open log, in which only a part of the last write has arrived.
    let log = open(&place, "d");
    append(&log, VALUES[0]);
    place.shell("cp -r d crashed").expect(0, "");
    log.close_blocking().unwrap();
    place.shell("rm -r d && mv crashed d").expect(0, "");
    place.write(LOG, &place.read(LOG)[..torn_len]);

    let text = calm(&place, "verify d");
    assert!(text.contains("TornTail") && text.contains("open it with its program"), "{text}");
    calm(&place, "repair d --yes");
    #[cfg(feature = "observe")]
    place.run(&["backup", "d", "--to", "store"]).expect(0, "offsets 0 to 5");

    open(&place, "d").close_blocking().unwrap();
    assert!(!calm(&place, "verify d").contains("TornTail"));
}

#[test]
fn damage_in_such_a_log_needs_a_backup_of_its_program() {
    let place = own_log(VALUES[0]);
    place.shell("cp -r d backup").expect(0, "");
    let mut bytes = place.read(LOG);
    bytes[70] ^= 1;
    place.write(LOG, bytes);

    let advice = "a backup in a new directory";
    let verified = place.run(&["verify", "d"]).expect(1, "CorruptBatch (corrupt)").expect(1, advice);
    assert!(
        !verified.out.contains("foreign") && !verified.out.contains("checksums are right"),
        "{}",
        verified.out
    );

    let refused = place.run(&["repair", "d", "--yes"]).expect(5, advice);
    assert!(!refused.out.contains("kraftlog restore"), "{}", refused.out);

    place.shell("cp -r backup new").expect(0, "");
    assert_eq!(open(&place, "new").end_offset(), Offset(5));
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
    let received = |epoch, offset| {
        let place = Place::new(CONFIG);
        std::fs::create_dir(place.path("d")).unwrap();
        let dir = block_on(MetadataDir::open(&place.path("d"), BackendChoice::Auto)).unwrap();
        block_on(dir.write_identity(ID, NodeId(1))).unwrap();

        let (log, _) = block_on(MetadataLog::open(dir, LogConfig::default())).unwrap();
        receive(&log, epoch, offset, &[&metadata_version()]);
        log.close_blocking().unwrap();
        place
    };

    let place = received(0, 1);
    place.run(&["verify", "d", "--deep"]).expect(0, "base offset 0 and epoch 0");
    #[cfg(feature = "observe")]
    place.run(&["backup", "d", "--to", "store"]).expect(0, "");

    assert!(findings(&received(1, 5), &["d"]).contains(&"SnapshotInvalid".to_owned()));
}

/// 0.2.0 stored the log start as a snapshot without records, also in the directory of a node.
#[test]
fn the_log_of_a_node_that_a_wrong_open_has_emptied_is_not_sound() {
    let place = Place::empty();
    place.unpack("quorum-4.4.0/c1-stopped", "d");
    let log = crate::verify::unchanged_json(&place, &["verify", "d"]).1["directories"][0]["log"].clone();
    let id = SnapshotId::new(log["endOffset"].as_i64().unwrap(), log["lastEpoch"].as_i64().unwrap() as i32);

    let head = Head { last_contained_log_timestamp: 0, kraft_version: 0, voters: None };
    let mut file = Vec::new();
    let footer = SnapshotEncoder::new(id.epoch, &head, 0, &mut file).finish(0);
    place.shell(&format!("rm -f {PART}/*.checkpoint d/bootstrap.checkpoint")).expect(0, "");
    place.write(&format!("{PART}/{id}.checkpoint"), [&file[..], &footer[..]].concat());
    assert!(findings(&place, &["d"]).contains(&"SnapshotContent".to_owned()));

    // The purge has also deleted the segments.
    place.shell(&format!("rm {PART}/*.log {PART}/*index")).expect(0, "");
    place.write(&format!("{PART}/{:020}.log", id.end_offset.0), "");
    place.run(&["verify", "d"]).expect(1, "has opened this directory as its own log");
}
