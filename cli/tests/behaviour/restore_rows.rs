//! The advice for the refusals and special cases of a restore is carried out on files: each test causes what the operator sees, follows
//! the advice, and restores.

use super::restore::{BROKER, OLD_CONTROLLER, json, log_of, lost_controller, restore, survivor, topics};
use super::support::{DYNAMIC, Place, STATIC};
use std::os::unix::fs::MetadataExt;

/// The end offset of the log of [`BROKER`], and that of [`OLD_CONTROLLER`].
const NEWEST_END: i64 = 1134;
const OLD_END: i64 = 438;
const LAST_SEGMENT: &str = "broker/__cluster_metadata-0/00000000000000001037.log";

/// The restore is refused, and changes nothing. Its message has `quote`, in which `...` is any text.
fn sees(place: &Place, more: &[&str], quote: &str) {
    let before = place.tree();
    let ran = place.run(&[&["restore", "-c", "F", "--yes"], more].concat());
    assert!(ran.code != 0 && place.tree() == before, "{quote}: {}{}", ran.out, ran.err);
    assert!(quote.split("...").all(|part| ran.err.contains(part)), "{quote}: {}", ran.err);
}

/// Runs commands of the operator.
fn does(place: &Place, commands: &str) {
    let ran = place.shell(commands);
    assert_eq!(ran.code, 0, "{commands}: {}", ran.err);
}

/// The restore succeeds, with the copy that ends at this offset.
fn restores(place: &Place, more: &[&str], end: i64) {
    let done = json(place, &[more, &["--yes"]].concat());
    let log = log_of(place, done["metadataDirectory"].as_str().unwrap());
    assert_eq!(log["endOffset"], end + 3, "the copy, the voter set, and the next producer id: {done}");
}

/// The newest log is in `d1`, the directory of the controller, and an older one in `old`.
fn newest_log_in_d1() -> Place {
    let place = Place::new(DYNAMIC);
    place.unpack(BROKER, "d1");
    place.unpack(OLD_CONTROLLER, "old");
    does(&place, "cp old/meta.properties d1/");
    place
}

#[test]
fn an_old_copy_brings_back_the_settings_of_its_time() {
    let place = lost_controller();
    place.unpack(OLD_CONTROLLER, "old");
    restores(&place, &["--from", "broker", "--older-copy", "old"], OLD_END);
    assert!(place.run(&["diff", "broker", "d1"]).out.contains("/image/configs/"));
    let changes = place.run(&["diff", "old", "d1"]).out;
    let paths = Vec::from_iter(changes.lines().filter(|line| line.contains(" /image/")));
    assert!(paths.len() == 1 && paths[0].contains("/image/producerIds"), "{changes}");
}

#[test]
fn the_log_decides_the_kind_of_quorum_and_without_nodes_the_configuration_does() {
    for capture in [BROKER, "lived-3.9.1/n1-stopped"] {
        let place = Place::new(STATIC);
        place.unpack(capture, "copy");
        assert_eq!(json(&place, &["--from", "copy", "--yes"])["quorum"], "dynamic", "{capture}");
    }
    for (config, kind) in [(STATIC, "static"), (DYNAMIC, "dynamic")] {
        let place = Place::new(config);
        place.unpack("lived-3.7.2/n1-stopped", "whole");
        // The log up to the first registration.
        let log = place.read("whole/__cluster_metadata-0/00000000000000000000.log");
        place.write("copy/__cluster_metadata-0/00000000000000000000.log", &log[..420]);
        place.write("copy/meta.properties", place.read("whole/meta.properties"));
        assert_eq!(json(&place, &["--from", "copy", "--yes"])["quorum"], kind);
    }
}

#[test]
fn a_controller_is_restored_after_it_has_stopped() {
    let place = survivor();
    let running = kraftlog_io::DirLock::acquire(&place.path("d1")).unwrap();
    sees(&place, &["--from", "broker"], "a running node uses ...");
    drop(running);
    restores(&place, &["--from", "broker"], NEWEST_END);
}

#[test]
fn the_content_of_a_directory_without_identity_is_moved_away() {
    let quote = "has no meta.properties, but contains ...";
    for advice in ["mkdir away && mv d1/data away/", "sed -i s/=d1/=d2/ F"] {
        let place = lost_controller();
        place.write("d1/data", "x");
        sees(&place, &["--from", "broker"], quote);
        does(&place, advice);
        restores(&place, &["--from", "broker"], NEWEST_END);
    }
    let place = newest_log_in_d1();
    does(&place, "rm d1/meta.properties");
    sees(&place, &["--from", "old"], quote);
    does(&place, "mv d1 away && mkdir d1");
    let id = place.meta("old", "cluster.id").unwrap();
    restores(&place, &["--from", "old", "--from", "away", "--cluster-id", &id], NEWEST_END);
}

#[test]
fn a_missing_disk_is_mounted_or_taken_out_of_the_configuration() {
    for advice in ["cp disk/meta.properties d2/", "sed -i s/=d1,d2/=d1/ F"] {
        let place = survivor();
        place.write("F", DYNAMIC.replace("=d1", "=d1,d2"));
        does(&place, "mkdir d2 disk && grep -v directory.id d1/meta.properties >disk/meta.properties");
        sees(
            &place,
            &["--from", "broker"],
            "has no meta.properties, but another log directory of this node has one",
        );
        does(&place, advice);
        restores(&place, &["--from", "broker"], NEWEST_END);
    }
}

#[test]
fn a_log_in_another_log_directory_is_moved_away_and_compared() {
    let quote = "Kafka would not start: ... is a metadata log";
    let place = newest_log_in_d1();
    place.write("F", DYNAMIC.replace("=d1", "=d0,d1"));
    sees(&place, &["--from", "old"], quote);
    does(&place, "mkdir away && mv d1/__cluster_metadata-0 away/ && cp d1/meta.properties away/");
    restores(&place, &["--from", "old", "--from", "away"], NEWEST_END);

    // One without records is only moved away.
    let place = survivor();
    place.write("F", DYNAMIC.replace("=d1", "=d0,d1"));
    does(&place, "cd d1/__cluster_metadata-0 && rm *.log *.checkpoint");
    sees(&place, &["--from", "broker"], quote);
    does(&place, "mkdir away && mv d1/__cluster_metadata-0 away/");
    restores(&place, &["--from", "broker"], NEWEST_END);
}

#[test]
fn a_link_to_another_file_system_is_replaced_by_a_directory() {
    for has_identity in [true, false] {
        let place = newest_log_in_d1();
        let device = |path: &std::path::Path| path.metadata().unwrap().dev();
        let mut others = ["/dev/shm", env!("CARGO_TARGET_TMPDIR")].into_iter().flat_map(tempfile::tempdir_in);
        let Some(other) = others.find(|other| device(other.path()) != device(place.root.path())) else {
            return kraftlog_not_run::not_run!("this test needs two file systems");
        };
        let (log, other) = ("d1/__cluster_metadata-0", other.path().display());
        does(&place, &format!("mv {log} '{other}/log' && ln -s '{other}/log' {log}"));
        if !has_identity {
            does(&place, "rm d1/meta.properties");
        }
        sees(
            &place,
            &["--from", "old"],
            "... is a mount point, a subvolume, or a link to another file system",
        );
        does(&place, &format!("mkdir files && cp -rp {log}/. files/ && mv {log} link"));
        if has_identity {
            does(&place, &format!("cp -rp files {log}"));
            restores(&place, &["--from", "old"], NEWEST_END);
        } else {
            does(&place, "mv d1 rest && mkdir d1");
            let id = place.meta("old", "cluster.id").unwrap();
            restores(&place, &["--from", "old", "--from", "files", "--cluster-id", &id], NEWEST_END);
        }
    }
}

#[test]
fn a_report_that_is_older_than_its_copy_is_made_again() {
    let place = lost_controller();
    let report = || place.run(&["info", "broker", "--output", "json"]).out;
    place.write("broker.json", report().replace("\"endOffset\":1134", "\"endOffset\":1120"));
    let args = ["--from", "broker", "--from", "broker.json"];
    sees(&place, &args, "... a controller still leads this cluster, or the copy is not complete");
    place.write("broker.json", report());
    restores(&place, &args, NEWEST_END);
}

#[test]
fn an_incomplete_copy_is_copied_again_or_used_on_request() {
    for is_source_whole in [true, false] {
        let place = lost_controller();
        does(&place, &format!("rm {LAST_SEGMENT}"));
        sees(&place, &["--from", "broker"], "the copy ... is not complete");
        if is_source_whole {
            place.unpack(BROKER, "again");
            restores(&place, &["--from", "again"], NEWEST_END);
        } else {
            let shown = json(&place, &["--older-copy", "broker"]);
            assert!(shown["lost"].to_string().contains("1090 to 1133"), "{shown}");
            restores(&place, &["--older-copy", "broker"], 1090);
        }
    }
}

#[test]
fn the_newest_good_copy_is_used_in_the_place_of_a_damaged_one() {
    let place = survivor();
    let mut bytes = place.read(LAST_SEGMENT);
    bytes[200] ^= 1;
    place.write(LAST_SEGMENT, bytes);
    sees(&place, &["--from", "broker"], "the copy ... cannot be used");
    restores(&place, &["--from", "broker", "--older-copy", "d1"], OLD_END);
}

#[test]
fn a_vote_with_earlier_voters_is_moved_away() {
    let place = Place::new(&STATIC.replace("voters=1@", "voters=2@b:9093,3@c:9093,1@"));
    place.unpack("lived-3.7.2/n1-stopped", "copy");
    sees(
        &place,
        &["--from", "copy"],
        "controller.quorum.voters has the ids ..., but quorum-state of ... has ...",
    );
    does(&place, "mv copy/__cluster_metadata-0/quorum-state .");
    assert_eq!(json(&place, &["--from", "copy", "--yes"])["quorum"], "static");
}

/// The controller was restored from a backup, and the broker that has stopped was not named.
#[test]
fn the_longer_log_of_a_broker_replaces_a_restored_backup() {
    let place = lost_controller();
    place.unpack(OLD_CONTROLLER, "backup");
    restores(&place, &["--from", "backup"], OLD_END);
    let before = log_of(&place, "d1")["lastEpoch"].as_i64();
    let args = ["--from", "broker", "--older-copy", "broker"];
    assert!(!restore(&place, &args).out.contains("Empty __cluster_metadata-0"));
    restores(&place, &args, NEWEST_END);
    assert_eq!(topics(&place, "d1"), topics(&place, "broker"));
    assert!(log_of(&place, "d1")["lastEpoch"].as_i64() > before);
}

/// The command of the manual left `.lock` to root.
#[test]
fn the_command_of_the_manual_gives_every_new_file_to_the_user_of_kafka() {
    if !rustix::process::geteuid().is_root() {
        return kraftlog_not_run::not_run!("this test needs root");
    }
    let place = lost_controller();
    assert!(restore(&place, &["--from", "broker", "--yes"]).out.contains("belong to root"));
    let read = |page| std::fs::read_to_string(format!("{}/../{page}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    let manual = read("docs/restore.md") + &read("docs/restore-reference.md");
    let command = manual.split('`').find(|part| part.starts_with("chown ")).unwrap();
    does(&place, &command.replace("USER:GROUP", "12345:54321").replace("/var/lib/kafka", "d1"));
    for name in place.tree().keys().filter(|name| name.starts_with("d1")) {
        let about = place.path(name).metadata().unwrap();
        assert_eq!((about.uid(), about.gid()), (12345, 54321), "{name}");
    }
}
