//! The backups of each release are read whole, and a restore, a revert, or an observer that it began can be continued.
//!
//! `tests/fixtures/earlier-versions/ORIGIN.md` describes the files.

use super::backup::{RECIPIENT, SECRET, back_up, run};
use super::earlier_versions::{files, unpacked};
use super::observe::quorum::resume;
use super::support::{Place, STATIC, binary, control_batch};
use super::typed_files::utf16;
use kraftlog_backup::Manifest;
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_image::ConfigResource;
use kraftlog_io::{PortableDisk, rt};
use kraftlog_tests::fixtures::PART_DIR;
use kraftlog_tools::offline::{Point, state_at};
use kraftlog_tools::restore::{FitSummary, GUARD_BROKER};
use serde_json::Value;
use std::path::Path;

const BROKERS: [i32; 3] = [11, 12, 13];
/// In the batch of a marker, the last byte of the key: 0 aborts, and 1 commits.
const MARKER_TYPE_AT: usize = 69;

/// Makes a module for each beginning of the names of fixtures, with one test for each function.
macro_rules! on_fixtures {
    ($($module:ident = $prefix:literal),*; $tests:tt) => {
        $(on_fixtures!(@one $module, $prefix, $tests);)*
    };
    (@one $module:ident, $prefix:literal, [$($test:ident),* $(,)?]) => {
        mod $module {
            $(#[test]
            fn $test() {
                super::$test($prefix);
            })*
        }
    };
}

on_fixtures!(of_0_1_1 = "461a6c0", of_0_1_2 = "44077b0", of_0_1_3 = "3c8d9fc", of_0_1_4 = "22257f0"; [
    each_backup_has_all_records_of_its_directory,
    a_new_backup_continues_the_line_of_each_store,
    a_restore_takes_the_surveys_and_gives_the_brokers_the_same_tasks,
    the_sums_of_compared_surveys_are_those_of_today,
    brokers_join_a_restored_log_with_the_same_result,
    a_restored_log_is_whole_and_knows_its_surveys,
    a_join_is_recognized_and_undone_byte_for_byte,
    the_copy_of_a_revert_undoes_it,
    an_observer_continues_after_what_it_has_printed_and_backed_up,
]);

on_fixtures!(with_markers = "44077b0-markers", with_copies = "44077b0-copies",
    with_markers_of_0_1_3 = "3c8d9fc-markers", with_copies_of_0_1_3 = "3c8d9fc-copies",
    with_markers_of_0_1_4 = "22257f0-markers", with_copies_of_0_1_4 = "22257f0-copies"; [
    brokers_join_a_restored_log_with_the_same_result,
    a_join_is_recognized_and_undone_byte_for_byte,
]);

on_fixtures!(guarded_0_1_2 = "44077b0", guarded_0_1_3 = "3c8d9fc", guarded_0_1_4 = "22257f0"; [
    a_join_ends_the_transactions_and_passes_the_guard,
    a_settings_script_ends_its_suspension_with_this_program,
    a_store_with_records_that_are_not_understood_is_restored_and_continued,
]);

on_fixtures!(fit_of_0_1_3 = "3c8d9fc", fit_of_0_1_4 = "22257f0"; [
    the_fixtures_have_a_fit_and_a_join_of_version_3,
    a_restored_log_knows_the_copies_that_its_restore_has_seen,
]);

on_fixtures!(with_doubts_of_0_1_4 = "22257f0"; [
    a_backup_of_a_damaged_directory_has_its_state_and_each_reader_repeats_its_findings,
    an_unseen_leader_with_an_open_transaction_does_not_join,
]);

fn each_backup_has_all_records_of_its_directory(prefix: &str) {
    let place = stores(prefix);

    // Each backup with its directory and its first offset.
    let mut pairs = vec![("one.tar.gz".to_owned(), ("three-runs", 0))];

    for store in ["plain", "encrypted"] {
        let found = backups(&place, store);
        assert_eq!(found.len(), 2, "{found:?}");
        pairs.extend(found.into_iter().zip([("two-runs", 0), ("three-runs", 115)]));

        run(&place, &format!("verify {store} --deep --identity key"), 0, "Verdict: sound");
    }

    for (backup, (dir, start)) in pairs {
        run(&place, &format!("verify {backup} --deep --identity key"), 0, "Verdict: sound");
        run(&place, &format!("diff {backup} {dir} --identity key"), 0, "");

        let [stored, original] = [&backup, dir].map(|source| {
            run(&place, &format!("history {source} --since {start} --identity key"), 0, " created").out
        });
        assert_eq!(stored, original, "{backup}");
    }
}

fn a_new_backup_continues_the_line_of_each_store(prefix: &str) {
    let place = stores(prefix);

    for (store, options) in
        [("plain", "--no-encryption".to_owned()), ("encrypted", format!("--recipient {RECIPIENT}"))]
    {
        // Without the second backup, the store lacks the third run.
        let old = backups(&place, store);
        let second = old[1].split_once(".tar.gz").unwrap().0;
        place.shell(&format!("rm {second}.*")).expect(0, "");
        run(&place, &format!("diff {store} three-runs --identity key"), 1, "topic-3");

        let new = back_up(&place, &format!("three-runs --to {store} {options}"));

        let line = Path::new(&old[0]).parent().unwrap();
        assert!(Path::new(&new).parent().unwrap().ends_with(line), "{new} is not in {line:?}");
        run(&place, &format!("verify {store} --deep --identity key"), 0, "Verdict: sound");
        run(&place, &format!("diff {store} three-runs --identity key"), 0, "");
    }
}

fn a_restore_takes_the_surveys_and_gives_the_brokers_the_same_tasks(prefix: &str) {
    let place = unpacked(&format!("{prefix}-surveys"));
    let released = unpacked(&format!("{prefix}-restored"));

    run(
        &place,
        "restore -c F --from backup --from 11.json --from 12.json --from 13.json --yes",
        0,
        "Restored",
    );

    for id in BROKERS {
        let [new, old] = [&place, &released].map(|place| {
            serde_json::from_slice::<Value>(&place.read(&format!("d1/{PART_DIR}/kraftlog.fit-{id}"))).unwrap()
        });
        assert_has(&new["tasks"], &old["tasks"]);
        assert_has(&new["survey"], &old["survey"]);

        run(&place, &format!("restore -c {id}.properties --join --from d1 --yes"), 0, "");
    }
}

/// The brokers of one cluster may have different releases.
fn the_sums_of_compared_surveys_are_those_of_today(prefix: &str) {
    let place = unpacked(&format!("{prefix}-surveys"));
    let survey = "info -c 11.properties --partitions --output json --compare-with 11.json 12.json 13.json";
    place.write("new-11.json", run(&place, survey, 0, "sums").out);

    let [new, old] = ["new-11.json", "compared-11.json"].map(|name| {
        let mut report: Value = serde_json::from_slice(&place.read(name)).unwrap();
        report["survey"]["directories"][0]["replicas"].take()
    });
    assert!(old.to_string().contains("sums"), "{old}");
    assert_has(&new, &old);

    let surveys = "--from new-11.json --from compared-12.json --from compared-13.json";
    let restore = format!("restore -c F --from backup {surveys} --choose-replica 12 --yes --output json");
    run(&place, &restore, 0, r#""isCompared":true"#);
}

fn brokers_join_a_restored_log_with_the_same_result(prefix: &str) {
    let place = unpacked(&format!("{prefix}-surveys"));
    place.unpack(&format!("earlier-versions/{prefix}-restored"), "restored");

    for id in BROKERS {
        run(&place, &format!("restore -c {id}.properties --join --from restored/d1 --yes"), 0, "");
    }

    let joined = unpacked(&format!("{prefix}-joined"));
    for place in [&place, &joined] {
        // A later release may write more into its journal.
        place.shell("rm 1?a/kraftlog.join").expect(0, "");

        // These releases have not completed the time indexes, and added an empty producer snapshot in fewer cases.
        if prefix.starts_with("461a6c0") || prefix.starts_with("44077b0") {
            place
                .shell("rm -rf 1??/*/*.timeindex 1??/pay-0/*.snapshot 1??/kraftlog-kept-*/closed")
                .expect(0, "");
        }
    }
    assert_same_brokers(&place, &joined);
}

fn a_restored_log_is_whole_and_knows_its_surveys(prefix: &str) {
    let place = unpacked(&format!("{prefix}-surveys"));
    place.unpack(&format!("earlier-versions/{prefix}-restored"), "restored");
    std::fs::rename(place.path("restored/d1"), place.path("d1")).unwrap();

    run(&place, "verify d1 --deep", 0, "Verdict: sound");
    run(&place, "check-start -c F", 0, "would start");
    assert_eq!(run(&place, "shell d1 ls /image/topics/byName", 0, "").out, "late\norders\npayments\n");

    let again = "restore -c F --from backup --from 11.json --from 12.json --from 13.json --yes";
    run(&place, again, 0, "Nothing to restore");

    for (end, code, text) in [(15, 0, "3 partitions"), (14, 1, "payments-0")] {
        let ends = format!("late:0:6\r\norders:0:10\rpayments:0:{end}\n");
        for bytes in [utf16(&ends), format!("\u{feff}{ends}").into_bytes(), ends.into_bytes()] {
            place.write("ends", bytes);
            run(&place, "restore -c F --compare-ends ends", code, text);
        }
    }

    place.write("ends", [b"late:0:6\n", &utf16("orders:0:10\npayments:0:15\n")[2..]].concat());
    run(&place, "restore -c F --compare-ends ends", 3, "save it as UTF-8");
}

fn a_join_is_recognized_and_undone_byte_for_byte(prefix: &str) {
    let place = unpacked(&format!("{prefix}-joined"));
    place.unpack(&format!("earlier-versions/{prefix}-restored"), "restored");

    for id in BROKERS {
        run(
            &place,
            &format!("restore -c {id}.properties --join --from restored/d1 --yes"),
            0,
            "already joined",
        );
        run(&place, &format!("restore -c {id}.properties --join --undo --yes"), 0, "");
    }

    assert_same_brokers(&place, &unpacked(&format!("{prefix}-surveys")));
}

fn the_copy_of_a_revert_undoes_it(prefix: &str) {
    let place = unpacked(&format!("{prefix}-revert"));
    let copy = place.tree().into_keys().find(|name| name.starts_with("kraftlog.before-revert-")).unwrap();
    let _leader = resume(&place, "leader");

    run(&place, &format!("verify {copy} --deep"), 0, "Verdict: sound");
    run(&place, &format!("diff {copy} copy"), 0, "");

    let undo = format!("revert {copy} -c F --all --remove-acls --allow-record-loss --yes");
    run(&place, &undo, 0, "3 changes done and read back, 0 not done");

    // A revert never deletes a topic.
    let left = run(&place, &format!("diff {copy} leader"), 1, "t2").out;
    assert!(left.lines().all(|line| line.starts_with("+ /image/topics/") && line.contains("t2")), "{left}");
}

fn an_observer_continues_after_what_it_has_printed_and_backed_up(prefix: &str) {
    let place = unpacked(&format!("{prefix}-revert"));
    let _leader = resume(&place, "leader");
    let observe = "observe -c F --dir copy --once --print-changes --sentences";

    let printed = run(&place, &format!("{observe} --backup-to store"), 0, "topic t2 created").out;

    // The stored copy has the mistakes already, so only `kraftlog.printed` tells that they come next.
    assert!(printed.lines().next().unwrap().contains("offsets 23 to 26   topic t2 deleted"), "{printed}");
    assert_eq!(run(&place, observe, 0, "").out, "");

    let [old, new] = backups(&place, "store").try_into().unwrap();
    assert_eq!(Path::new(&old).parent(), Path::new(&new).parent());
    run(&place, "diff store leader", 0, "");
}

fn a_join_ends_the_transactions_and_passes_the_guard(prefix: &str) {
    let place = unpacked(&format!("{prefix}-markers-surveys"));
    place.unpack(&format!("earlier-versions/{prefix}-markers-restored"), "restored");

    let image =
        rt::block_on(state_at(&*PortableDisk::new(), &place.path("restored/d1"), Point::End, &|_| {}));
    let barred = image.unwrap().image.brokers().get(&GUARD_BROKER).unwrap().log_dirs.clone();
    let is_barred = || barred.contains(&place.meta("11a", "directory.id").unwrap().parse().unwrap());
    assert!(is_barred());

    run(&place, "restore -c 11.properties --join --from restored/d1 --yes", 0, "");
    assert!(!is_barred());

    // The producer, and whether its marker commits.
    let added = place.read("11a/pay-0/00000000000000000002.log");
    let markers = Batches::new(&added).map(|(_, batch)| {
        let batch = batch.unwrap();
        (batch.header().producer_id, batch.bytes()[MARKER_TYPE_AT] == 1)
    });
    assert_eq!(Vec::from_iter(markers), [(7, true), (8, false)]);
}

fn a_settings_script_ends_its_suspension_with_this_program(prefix: &str) {
    let place = unpacked(&format!("{prefix}-markers-restored"));
    let leader = resume(&place, "d1");
    let retention = || {
        let configs = leader.image().unwrap().configs().get(&ConfigResource::topic("pay")).cloned();
        configs.unwrap().get("retention.ms").unwrap().as_str().to_owned()
    };
    assert_eq!(retention(), "-1");

    let script = format!("KRAFTLOG='{}' sh d1/{PART_DIR}/kraftlog.settings.sh -c F", binary().display());
    place.shell(&script).expect(0, "done and read back, 0 not done");

    assert_eq!(retention(), "2592000000");
    place.shell(&script).expect(0, "Nothing to do");
}

fn a_store_with_records_that_are_not_understood_is_restored_and_continued(prefix: &str) {
    let place = unpacked(&format!("{prefix}-not-understood"));
    place.write("F", STATIC);

    run(&place, "verify store --deep", 1, "type 516").expect(1, "Verdict: newer");

    // Only an intact backup counts for the retention.
    for archive in backups(&place, "store") {
        let manifest: Manifest = serde_json::from_slice(&place.read(&format!("{archive}.json"))).unwrap();
        assert!(manifest.is_intact() && manifest.has_unknown_parts, "{manifest:?}");
    }

    // The newest backup has the snapshot, and the last three batches.
    run(&place, "restore -c F --from store --yes", 0, "Restored");
    let snapshot = format!("{PART_DIR}/00000000000000000004-0000000001.checkpoint");
    assert!(place.read(&format!("d1/{snapshot}")) == place.read(&format!("node/{snapshot}")));

    let segment = format!("node/{PART_DIR}/00000000000000000000.log");
    let mut log = place.read(&segment);
    let restored = files(&place, "d1").into_iter().filter(|(name, ..)| name.ends_with(".log"));
    let restored = Vec::from_iter(restored.flat_map(|(_, _, bytes)| bytes.unwrap()));
    let after_snapshot = Batches::new(&log).skip(4).flat_map(|(_, batch)| batch.unwrap().bytes().to_vec());
    assert!(restored.starts_with(&Vec::from_iter(after_snapshot)));

    log.extend(control_batch(7, 2, 1_700_000_001_000, ControlRecord::LeaderChange(Default::default())));
    place.write(&segment, log);
    run(&place, "backup node --to store", 1, "type 516");

    let [first, _, new] = backups(&place, "store").try_into().unwrap();
    assert_eq!(Path::new(&first).parent(), Path::new(&new).parent());
}

fn the_fixtures_have_a_fit_and_a_join_of_version_3(prefix: &str) {
    let instructions = format!("d1/{PART_DIR}/kraftlog.fit-11");

    for (step, path) in [("restored", &*instructions), ("joined", "11a/kraftlog.join")] {
        let place = unpacked(&format!("{prefix}-{step}"));
        let stored: Value = serde_json::from_slice(&place.read(path)).unwrap();
        assert_eq!(stored["version"], 3, "{path}");
    }
}

fn a_restored_log_knows_the_copies_that_its_restore_has_seen(prefix: &str) {
    let place = unpacked(&format!("{prefix}-sources"));

    let stored: Value = serde_json::from_slice(&place.read(&format!("d1/{PART_DIR}/kraftlog.fit"))).unwrap();
    let summary = rt::block_on(FitSummary::read(&*PortableDisk::new(), &place.path("d1"))).unwrap();
    assert!(stored["unusableCopyHashes"][0].is_u64() && stored["logEnds"][1].is_object(), "{stored}");
    assert_has(&serde_json::to_value(summary).unwrap(), &stored);

    let without_backup = "restore -c F --older-copy older --from 11.json --from 12.json --from 13.json";
    run(&place, &format!("{without_backup} --output json"), 0, "backup (a copy of the earlier restore)");
}

fn a_backup_of_a_damaged_directory_has_its_state_and_each_reader_repeats_its_findings(prefix: &str) {
    let place = unpacked(&format!("{prefix}-findings"));
    place.unpack("single-node-4.4.0/three-runs", "sound");
    place.write("F", STATIC);

    let findings = place.shell("tar -xzOf one.tar.gz kraftlog.findings").expect(0, "CorruptBatch").out;
    assert!(findings.contains("QuorumStateInvalid"), "{findings}");

    for backup in ["store", "one.tar.gz"] {
        for (command, code) in [("verify", 1), ("diff sound", 0), ("restore -c F --from", 0)] {
            let ran = run(&place, &format!("{command} {backup}"), code, "a directory that was not sound");
            let text = ran.out + &ran.err;
            assert!(findings.lines().all(|finding| text.contains(finding)), "{command} {backup}: {text}");
        }
    }

    // Only an intact backup counts for the retention.
    let are_intact = backups(&place, "store").into_iter().map(|archive| {
        serde_json::from_slice::<Manifest>(&place.read(&format!("{archive}.json"))).unwrap().is_intact()
    });
    assert_eq!(Vec::from_iter(are_intact), [true, false]);

    run(&place, "restore -c F --from store --yes", 0, "Restored");
    let [restored, original] =
        ["d1", "sound"].map(|dir| run(&place, &format!("shell {dir} ls /image/topics/byName"), 0, "").out);
    assert_eq!(restored, original);
}

fn an_unseen_leader_with_an_open_transaction_does_not_join(prefix: &str) {
    let place = unpacked(&format!("{prefix}-unseen-leaders"));
    place.unpack("deleted-topic-4.4.0/cluster", "cluster");
    place.shell("mv cluster/1? .").expect(0, "");

    let stored: Value =
        serde_json::from_slice(&place.read(&format!("1/{PART_DIR}/kraftlog.fit-13"))).unwrap();
    let leader = stored["unseenLeaders"][0].as_str().unwrap();
    assert!(leader.starts_with("payments-0."), "{leader}");

    run(&place, "restore -c 11.properties --join --from 1 --yes", 0, "has joined");
    run(&place, "restore -c 13.properties --join --from 1 --yes", 5, "has an open transaction");
}

/// The stores, their key, and the directories of which they have backups.
fn stores(prefix: &str) -> Place {
    let place = unpacked(&format!("{prefix}-stores"));
    place.write("key", SECRET);

    for dir in ["two-runs", "three-runs"] {
        place.unpack(&format!("single-node-4.4.0/{dir}"), dir);
    }
    place
}

/// The archives of a store, in the order of their names.
fn backups(place: &Place, store: &str) -> Vec<String> {
    let is_archive = |path: &str| path.ends_with(".tar.gz") || path.ends_with(".age");

    place.tree().into_keys().filter(|path| Path::new(path).starts_with(store) && is_archive(path)).collect()
}

/// Compares names and bytes. The modes of new files depend on the umask.
#[track_caller]
fn assert_same_brokers(found: &Place, expected: &Place) {
    for dir in BROKERS.iter().flat_map(|id| [format!("{id}a"), format!("{id}b")]) {
        let [found, expected] = [found, expected].map(|place| files(place, &dir));

        let [found_names, expected_names] =
            [&found, &expected].map(|all| Vec::from_iter(all.iter().map(|(name, ..)| name)));
        assert_eq!(found_names, expected_names, "{dir}");

        for ((name, _, found), (_, _, expected)) in found.iter().zip(&expected) {
            assert!(found == expected, "{dir}/{name} has other bytes");
        }
    }
}

/// Asserts equality, except that the objects in `new` may have more keys.
fn assert_has(new: &Value, old: &Value) {
    match (new, old) {
        (Value::Object(_), Value::Object(old)) => {
            old.iter().for_each(|(key, old)| assert_has(&new[key], old))
        }
        (Value::Array(new), Value::Array(old)) if new.len() == old.len() => {
            new.iter().zip(old).for_each(|(new, old)| assert_has(new, old));
        }
        _ => assert_eq!(new, old),
    }
}
