//! A damaged directory is saved if its state can be read, and that backup does not pass for a sound one.

use super::{RECIPIENT, back_up, place, run};
use crate::observe::quorum::{once, quorum};
use crate::support::{OTHER_ID, Place};

const SAVED: &str = "its directory is not sound";
const READ: &str = "a directory that was not sound";
const LOG: &str = "node/__cluster_metadata-0";
const FIRST_SEGMENT: &str = "node/__cluster_metadata-0/00000000000000000000.log";

/// `node` and `sound` have the same log of an only voter, and `older` its first part.
fn nodes() -> Place {
    let place = place();
    place.unpack("single-node-4.4.0/two-runs", "older");
    place.unpack("single-node-4.4.0/three-runs", "node");
    place.unpack("single-node-4.4.0/three-runs", "sound");
    place
}

fn empty_the_vote(place: &Place) {
    place.write(&format!("{LOG}/quorum-state"), "");
}

fn flip(place: &Place, file: &str, position: usize) {
    let mut bytes = place.read(file);
    bytes[position] ^= 1;
    place.write(file, bytes);
}

fn add_foreign_partition(place: &Place) {
    place.write("node/foreign-0/partition.metadata", format!("version: 0\ntopic_id: {OTHER_ID}"));
    place.write("node/foreign-0/00000000000000000000.log", place.read(FIRST_SEGMENT));
}

/// An operator wanted a backup before a repair, and saw "cannot be backed up", although `shell` showed the whole state.
#[test]
fn the_state_is_saved_and_each_reader_repeats_the_findings() {
    for (kind, damage) in [
        ("QuorumStateInvalid", empty_the_vote as fn(&Place)),
        ("CorruptBatch", |place| flip(place, FIRST_SEGMENT, 70)),
        ("PartitionMetadataInvalid", |place| drop(place.write(&format!("{LOG}/partition.metadata"), "x"))),
        ("LostRecords", add_foreign_partition),
    ] {
        let place = nodes();
        back_up(&place, "older --to store");
        damage(&place);

        for target in ["store", "one.tar.gz"] {
            run(&place, &format!("backup node --to {target}"), 1, SAVED).expect(1, kind);
            run(&place, &format!("verify {target}"), 1, "Verdict: not sound").expect(1, kind);
            for command in ["diff sound", "history", "restore -c F --from"] {
                run(&place, &format!("{command} {target}"), 0, READ).expect(0, kind);
            }
        }

        run(&place, &format!("backup one.tar.gz --to second --recipient {RECIPIENT}"), 1, SAVED);
        run(&place, "verify second", 1, "Verdict: not sound");
        run(&place, "verify second --identity key", 1, kind);
    }
}

#[test]
fn a_log_without_its_whole_state_is_refused() {
    for damage in
        ["rm $(ls *.log | tail -1)", "rm -f *.checkpoint 00000000000000000000.*", ": >../meta.properties"]
    {
        let place = nodes();
        empty_the_vote(&place);
        place.shell(&format!("cd {LOG} && {damage}")).expect(0, "");

        let refusal = run(&place, "backup node --to store", 5, "cannot be backed up").err;
        assert!(
            refusal.lines().all(|line| line.split(' ').count() <= 60 && !line.contains("\\n")),
            "{refusal}"
        );
    }
}

#[test]
fn a_sound_backup_of_the_same_state_is_kept_and_preferred() {
    let place = nodes();
    flip(&place, FIRST_SEGMENT, 70);
    let sound = back_up(&place, "sound --to store");
    run(&place, "backup node --to store", 1, SAVED).expect(1, "the store already has");

    // It begins later, so it is the last one of the line.
    run(&place, &format!("backup node --to store --recipient {RECIPIENT}"), 1, "backed up");
    let ran = run(&place, "restore -c F --from store --identity key", 0, &sound);
    assert!(!ran.err.contains(READ), "{}", ran.err);

    run(&place, "verify store --identity key", 0, "Verdict: sound");
    run(&place, "verify store --identity key --deep", 1, READ);
}

#[test]
fn such_backups_push_no_sound_one_out_of_the_store() {
    let place = place();
    let leader = quorum(&place, "leader");

    // Whether the directory is sound, the least number of backups, and how many are removed.
    let steps = [(true, 2, 0), (true, 2, 0), (false, 1, 0), (true, 2, 1), (true, 2, 2)];
    for (number, (is_sound, at_least, removed)) in steps.into_iter().enumerate() {
        std::thread::sleep(std::time::Duration::from_millis(1100));
        leader.create_topic(&format!("topic-{number}")).unwrap();
        once(&place, &[]).expect(0, "");
        place.shell("rm -rf node && cp -r copy node").expect(0, "");
        if !is_sound {
            empty_the_vote(&place);
        }

        let line = format!("backup node --to store --keep 1ms --keep-at-least {at_least} --output json");
        run(&place, &line, i32::from(!is_sound), &format!("\"removed\":{removed}"));
    }
}
