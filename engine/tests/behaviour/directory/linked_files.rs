//! Files that an operator has moved to another disk and linked back. Kafka follows such links.

use crate::support::follower::id;
use crate::support::snapshots::{commit_and_snapshot, lived};
use crate::support::{chain, lead, wait};
use kraftlog::Offset;
use kraftlog::bare_log::Isolation;

on_every_backend! {
    #[not_on_sim = "the simulated disk has no links"]
    fn linked_files_are_used_and_a_link_without_a_target_is_named(place: &Place) {
        let log = lived(place, 5);
        place.run(commit_and_snapshot(&log, id(4, 1)));
        let snapshots = log.snapshots();
        log.close_blocking().unwrap();
        let (records, other) = (place.read_segment(0), place.another());
        for name in place.names(&place.part()) {
            let (link, target) = (place.part().join(&name), other.path().join(&name));
            std::fs::rename(&link, &target).unwrap();
            std::os::unix::fs::symlink(target, link).unwrap();
        }
        let (log, _) = place.open();
        assert_eq!(log.snapshots(), snapshots);
        assert_eq!(wait(log.read(Offset(0), Isolation::Uncommitted, 1 << 20)).unwrap().bytes, records);
        lead(&log, 2, 1);
        log.close_blocking().unwrap();
        let target = std::fs::read_link(place.segment(0)).unwrap();
        assert!(place.read(&target).len() > records.len());

        place.remove(&target);
        let error = chain(&place.try_open(kraftlog::LogConfig::default()).unwrap_err());
        assert!(error.contains("00000000000000000000.log") && error.contains("its target exists"), "{error}");
    }
}
