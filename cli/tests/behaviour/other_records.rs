//! The log of a program with records of its own: no command calls it damaged, or advises to give it up.

use crate::support::{DIR_A, ID, Place};
use kraftlog_core::bare_log::MetadataLog;
use kraftlog_core::{LogConfig, Offset, SnapshotId};
use kraftlog_io::rt::block_on;

const LOG: &str = "d/__cluster_metadata-0/00000000000000000000.log";
const CONFIG: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@127.0.0.1:9093\nlog.dirs=d\n";
const NOT_KAFKAS: &str = "the records are not Kafka's";

/// Text, a value that looks like a type of a newer Kafka, and one that looks like its frame.
const VALUES: [&[u8]; 3] = [b"hello", &[1, 99, 0], &[2, 0]];

fn open(place: &Place, dir: &str) -> MetadataLog {
    block_on(MetadataLog::open_alone(&place.path(dir), LogConfig::for_own_records())).unwrap().0
}

/// The directory `d`, with five records, and a snapshot after the third.
fn own_log(value: &[u8]) -> Place {
    let place = Place::new(CONFIG);
    let log = open(&place, "d");

    // By chance, one of them is a NoOpRecord.
    for value in [value, &[1, 20, 0, 0], value, value, value] {
        log.append_records_and_wait(log.last_epoch(), [value]).unwrap();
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
    log.append_records_and_wait(log.last_epoch(), [VALUES[0]]).unwrap();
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
