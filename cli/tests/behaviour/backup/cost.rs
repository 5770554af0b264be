//! The requests of an observer do not grow with its store.

use super::staged_s3::StagedS3;
use crate::observe::quorum::{Observing, quorum};
use crate::support::Place;
use kraftlog_backup::BackupName;
use kraftlog_core::{Epoch, Offset};

/// The requests of the first `count` backups, with the listing at the start. Each backup removes an old one.
fn requests(stored: i64, count: i64) -> usize {
    let (place, server) = (Place::empty(), StagedS3::start());
    let leader = quorum(&place, "leader");
    let first =
        server.command(&place, "backup leader --to s3://bucket/prod --no-encryption").output().unwrap();
    assert!(first.status.success());

    // Only the names of old backups are read. These come before the real one.
    let key = server.state().objects.keys().next().unwrap().clone();
    let (line, name) = key.rsplit_once('/').unwrap();
    let mut name = BackupName::parse(name).unwrap();
    (name.epoch, name.start, name.end) = (Epoch::ZERO, Offset::ZERO, Offset::ZERO);
    for _ in 1..stored {
        name.time_s -= 60;
        server
            .state()
            .objects
            .extend(["", ".json"].map(|suffix| (format!("{line}/{name}{suffix}"), Vec::new())));
    }
    server.state().requests.clear();

    let options = format!("--no-encryption --backup-every 1ms --keep 1ms --keep-at-least {stored}");
    let line = format!("observe -c F --dir copy --backup-to s3://bucket/prod {options}");
    leader.create_topic("first").unwrap();
    let mut observer = Observing::spawn(server.command(&place, &line));
    for number in 1..count {
        assert!(observer.wait_for("backed up").ends_with("removed 1 old backup(s)"));
        leader.create_topic(&format!("topic-{number}")).unwrap();
    }
    observer.wait_for("backed up");

    let state = server.state();
    assert_eq!(state.objects.len() as i64, 2 * stored);
    println!("{stored} backups in the store: {} requests for {count} new ones", state.requests.len());
    state.requests.len()
}

#[test]
fn a_small_backup_takes_at_most_ten_requests_in_a_store_of_500() {
    assert!(requests(500, 10) <= 10 * 10);
}

/// The next listing would come after these.
#[test]
#[ignore = "writes 500 backups; `.ci/long s3` runs it"]
fn a_small_backup_takes_at_most_ten_requests_in_a_store_of_50_000() {
    assert!(requests(50_000, 500) <= 10 * 500);
}
