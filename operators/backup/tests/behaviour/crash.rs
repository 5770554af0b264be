//! A store in a folder, with a power cut before each step, and with each step failed. The source and the temporary files are on the real disk.

use crate::support::{self, Node, ONE_SECOND, store_on};
use kraftlog_backup::{Backup, BackupError, BackupName};
use kraftlog_core::io::sim::{Errno, Fault, FileSystem, SimDisk};
use std::sync::mpsc::channel;
use std::time::Duration;

/// Each backup that counts is complete, and there is no gap. Returns the newest one.
fn newest(disk: &SimDisk) -> Option<BackupName> {
    let store = store_on(disk);
    let line = store.lines().unwrap().pop()?;
    for backup in &line.backups {
        store.compare_hash(&line, &store.manifest(&line, backup).unwrap(), &|_| {}).unwrap();
    }
    assert_eq!(line.gaps(|_| true), []);
    line.backups.last().cloned()
}

fn back_up_and_remove(disk: &SimDisk, node: &Node) -> Result<Backup, BackupError> {
    support::back_up_and_remove(store_on(disk), node.path(), ONE_SECOND, Duration::MAX)
        .map(|written| written.backup)
}

#[test]
fn after_each_power_cut_and_each_failed_step_the_store_has_the_old_or_the_new_backup() {
    let (mut node, disk, mut before) = (Node::formatted(1), SimDisk::new(FileSystem::Weak, 0), None);
    for _ in 0..2 {
        let (start, (sender, copies)) = (disk.fork(0), channel());
        disk.on_step(move |disk, _| sender.send(disk.fork(0)).map(|()| None).unwrap());
        let after = Some(back_up_and_remove(&disk, &node).unwrap().name);
        disk.clear_hook();
        let copies = Vec::from_iter(copies.try_iter());
        assert!(copies.len() > 20, "{}", copies.len());
        for (step, copy) in copies.iter().enumerate() {
            for seed in 0..30 {
                assert!([&before, &after].contains(&&newest(&copy.crash(seed))), "step {step}, seed {seed}");
            }
            let (failing, mut left) = (start.fork(0), step + 1);
            failing.on_step(move |_, _| {
                left = left.wrapping_sub(1);
                (left == 0).then_some(Fault::Fails(Errno::IO))
            });
            let is_done = back_up_and_remove(&failing, &node).is_ok();
            failing.clear_hook();
            let found = newest(&failing.crash(0));
            assert!(found == after || (!is_done && found == before), "step {step}");
            // What the next run acknowledges is durable, also if it finds the backup of the failed one.
            back_up_and_remove(&failing, &node).unwrap();
            (0..10).for_each(|seed| assert_eq!(newest(&failing.crash(seed)), after, "step {step}"));
        }
        (0..30).for_each(|seed| assert_eq!(newest(&disk.crash(seed)), after));
        before = after;
        node.now_ms += 60_000;
        node.add_topics(2);
    }
}
