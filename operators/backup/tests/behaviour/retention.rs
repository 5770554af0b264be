//! What the retention removes.

use crate::support::{Folder, Node, ONE_SECOND, back_up_and_remove};
use kraftlog_backup::Backup;
use kraftlog_core::codecs::metadata::RemoveTopicRecord;
use kraftlog_core::codecs::uuid::Uuid;
use std::ops::RangeInclusive;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

fn daily(node: &mut Node, folder: &Folder, days: usize) -> Vec<Backup> {
    let one = |_| {
        node.now_ms += 86_400_000;
        node.add_topics(1);
        folder.back_up(node.path())
    };
    (0..days).map(one).collect()
}

/// Repeats the last backup of the node with a retention, and returns how many backups that has removed.
fn remove(folder: &Folder, node: &Node, ages: RangeInclusive<Duration>, now: Duration) -> usize {
    back_up_and_remove(folder.open_again(), node.path(), ages, now).unwrap().removed
}

fn keys(folder: &Folder) -> Vec<String> {
    let lines = folder.store.lines().unwrap();
    lines.iter().rev().flat_map(|line| line.backups.iter().map(|backup| line.key(backup))).collect()
}

fn keys_of<'a>(backups: impl IntoIterator<Item = &'a Backup>) -> Vec<String> {
    backups.into_iter().map(|backup| backup.key.clone()).collect()
}

#[test]
fn only_what_is_old_by_the_clock_and_by_the_newest_backup_is_removed() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    let backups = daily(&mut node, &folder, 5);
    assert_eq!(remove(&folder, &node, DAY * 5 / 2..=Duration::MAX, Duration::ZERO), 0);
    assert_eq!(remove(&folder, &node, DAY * 5 / 2..=Duration::MAX, Duration::MAX), 2);
    assert_eq!(keys(&folder), keys_of(&backups[2..]));
    assert_eq!(folder.only_line().unfinished, [""; 0]);
}

#[test]
fn each_line_keeps_its_newest_backup_that_was_sound_and_is_not_damaged() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    let old = daily(&mut node, &folder, 3);
    let mut bytes = std::fs::read(folder.path(&old[2].key)).unwrap();
    bytes[100] ^= 1;
    std::fs::write(folder.path(&old[2].key), bytes).unwrap();

    let mut other = Node::formatted(2);
    other.now_ms = node.now_ms;
    let sound = daily(&mut other, &folder, 2);
    other.append(RemoveTopicRecord { topic_id: Uuid::random(|| 77), ..Default::default() }.into(), None);
    let unsound = daily(&mut other, &folder, 2);
    assert_eq!(remove(&folder, &other, ONE_SECOND, Duration::MAX), 2);
    assert_eq!(keys(&folder), keys_of(old[1..].iter().chain(&sound[1..]).chain(&unsound)));
}

#[test]
fn a_backup_that_is_older_than_the_range_of_ages_stays_with_all_after_it() {
    let mut node = Node::formatted(1);
    let folder = Folder::new();
    let backups = daily(&mut node, &folder, 5);
    let remove = |ages| remove(&folder, &node, ages, Duration::MAX);

    assert_eq!(remove(DAY * 3 / 2..=DAY * 7 / 2), 0);
    assert_eq!(keys(&folder), keys_of(&backups));

    assert_eq!(remove(DAY * 3 / 2..=DAY * 9 / 2), 3);
    assert_eq!(keys(&folder), keys_of(&backups[3..]));
}
