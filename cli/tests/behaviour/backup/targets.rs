//! Several targets, a store that has vanished, and faults that must not hide the state of the current line.

use super::staged_s3::StagedS3;
use super::{RECIPIENT, back_up, place, run};
use crate::observe::quorum::{Observing, get, listen, once, quorum, until};
use crate::support::{Place, Ran};
use std::io::{BufRead, BufReader};
use std::process::Stdio;

fn in_s3(server: &StagedS3, place: &Place, line: &str) -> Ran {
    server.command(place, line).output().unwrap().into()
}

#[test]
fn each_target_gets_a_backup_although_another_one_fails() {
    let place = place();
    place.write("file", "");

    let ran = run(&place, "backup late --to a --to b.tar.gz --to ./a --output json", 0, "");
    assert_eq!(ran.lines("backup").len(), 2);
    run(&place, "backup late --to file/store --to c", 3, "file/store");
    for name in ["a", "b.tar.gz", "c"] {
        run(&place, &format!("verify {name}"), 0, "Verdict: sound");
    }

    run(&place, "backup late --to d --to late/e", 2, "in a log directory");
    run(&place, "backup late --to d --to -", 2, "the only target");
    place.shell("mkfifo pipe").expect(0, "");
    run(&place, "backup pipe --to d", 3, "is a pipe; save its archive");
    assert!(!place.path("d").exists());
}

#[test]
fn a_bucket_that_never_answers_holds_up_no_folder() {
    let (place, server) = (Place::empty(), StagedS3::start());
    let leader = quorum(&place, "leader");
    let (_silent, address) = listen();
    let silent = |line: &str| {
        let mut command = server.command(&place, line);
        command.env("AWS_ENDPOINT_URL", format!("http://{address}"));
        command
    };

    let targets = "--backup-to s3://bucket/prod --backup-to a --backup-every 10ms --no-encryption";
    let mut observer =
        Observing::spawn(silent(&format!("observe -c F --dir copy --status-listener 127.0.0.1:0 {targets}")));
    let status = observer.wait_for("serving /metrics and /ready on ");
    observer.wait_for("backed up");
    leader.create_topic("orders").unwrap();
    until(|| place.run(&["shell", "a", "ls", "/image/topics/byName"]).out.contains("orders"));

    // The folder must not hide that the bucket has nothing, and the copy keeps all for the bucket.
    assert!(get(&status, "/metrics").contains("\nkraftlog_observer_last_backup_age_seconds inf\n"));
    assert_eq!(place.read("copy/.backup/end"), b"0\n");

    let mut backup = silent("backup copy --to s3://bucket/prod --to b --no-encryption")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let first = BufReader::new(backup.stdout.take().unwrap()).lines().next();
    let is_waiting = backup.try_wait().unwrap().is_none();
    backup.kill().and_then(|()| backup.wait()).unwrap();
    assert!(is_waiting && first.unwrap().unwrap().contains("/b/line-"));
}

#[test]
fn a_store_without_its_parent_or_without_its_backups_gets_a_warning() {
    let place = Place::empty();
    let _leader = quorum(&place, "leader");

    once(&place, &["--backup-to", "mount/store", "--quiet"]).expect(0, "mount did not exist");
    assert_eq!(once(&place, &["--backup-to", "mount/store", "--quiet"]).err, "");
    std::fs::remove_dir_all(place.path("mount/store")).unwrap();
    once(&place, &["--backup-to", "mount/store", "--quiet"]).expect(0, "had no backup, although");

    run(&place, "backup copy --to other/store", 0, "other did not exist");
    run(&place, "backup copy --to third/one.tar.gz", 0, "third did not exist");
    assert!(
        !run(&place, "backup copy --to other/second", 0, "note: this is the first backup in")
            .err
            .contains("warning")
    );
    assert_eq!(run(&place, "backup copy --to other/second", 0, "").err, "");
}

#[test]
fn an_observer_goes_on_in_a_store_whose_folder_was_replaced() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let (mut observer, _) =
        Observing::start(&place, &["-c", "F", "--backup-to", "store", "--backup-every", "10ms"]);
    observer.wait_for("backed up");

    place.shell("mv store old && cp -a old store").expect(0, "");
    leader.create_topic("orders").unwrap();
    until(|| place.run(&["shell", "store", "ls", "/image/topics/byName"]).out.contains("orders"));
}

#[test]
fn a_plain_backup_beside_encrypted_ones_gets_a_warning_unless_it_is_wanted() {
    for (option, warns) in [("", true), (" --no-encryption", false)] {
        let place = place();
        back_up(&place, &format!("early --to store --recipient {RECIPIENT}"));

        let ran = run(&place, &format!("backup late --to store{option}"), 0, "");
        assert_eq!(ran.err.contains("is not encrypted, but others"), warns);
    }
}

#[test]
fn a_line_in_cold_storage_is_reported_and_stops_nothing() {
    let (place, server) = (Place::empty(), StagedS3::start());
    let _first = quorum(&place, "first");
    let to = "--to s3://bucket/prod --no-encryption --keep 1s --keep-at-least 1";
    in_s3(&server, &place, &format!("backup first {to}")).expect(0, "");
    let key = server.state().objects.keys().next().unwrap().clone();
    let line = key.rsplit_once('/').unwrap().0;

    let start = String::leak(format!("GET /bucket/{line}/"));
    server.refuse(start, 403, "InvalidObjectState", "archived");
    in_s3(&server, &place, "verify s3://bucket/prod").expect(1, "RestoreObject");

    // Names have only seconds, and the later line is the current one.
    std::thread::sleep(std::time::Duration::from_secs(1));
    let _second = quorum(&place, "second");
    in_s3(&server, &place, &format!("backup second {to}"))
        .expect(0, "a new line begins")
        .expect(0, "RestoreObject");
    let ran = in_s3(&server, &place, "verify s3://bucket/prod --max-age 1h").expect(6, "RestoreObject");
    in_s3(&server, &place, "verify s3://bucket/prod --accept-not-replayed").expect(0, "RestoreObject");
    assert!(ran.out.contains(": sound\n") && !ran.out.contains("--identity"), "{}", ran.out);
}

#[test]
fn the_printed_option_accepts_only_its_gap() {
    let place = Place::empty();
    let leader = quorum(&place, "leader");
    let files = ["a", "b", "c", "d", "e"].map(|topic| {
        leader.create_topic(topic).unwrap();
        let file = back_up(&place, "leader --to store");
        leader.clean().unwrap();
        file
    });
    let make_gap =
        |file: &str| ["", ".json"].map(|suffix| std::fs::remove_file(format!("{file}{suffix}")).unwrap());

    make_gap(&files[1]);
    let advice = run(&place, "verify store", 1, "Verdict: incomplete").out;
    let option = advice.lines().find_map(|line| line.split_once("after you add: ")).unwrap().1.to_owned();
    run(&place, &format!("verify store {option}"), 0, "accepted gap");

    make_gap(&files[3]);
    run(&place, &format!("verify store {option}"), 1, "Verdict: incomplete");
}
