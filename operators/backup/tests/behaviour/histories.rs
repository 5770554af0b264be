//! Lines have every offset of one history, and nothing of another one.

use crate::support::{Folder, Node};
use kraftlog_core::Offset;
use kraftlog_core::bare_log::RetentionHold;
use kraftlog_core::codecs::metadata::RemoveTopicRecord;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::io::rt::block_on;
use kraftlog_tests::fixtures::capture;
use kraftlog_tests::seeds::each_seed;
use kraftlog_tools::offline::Point;

/// Appends, snapshots, cleaning, and elections that replace records of a backup.
fn play(node: &mut Node, folder: &Folder, random: &mut fastrand::Rng) {
    let mut saved = folder.back_up(node.path()).name.end;
    for _ in 0..14 {
        node.add_topics(random.usize(3..7));
        match random.u8(..5) {
            0 => drop(node.snapshot()),
            1 => node.snapshots.iter().rfind(|id| id.end_offset <= saved).into_iter().for_each(|id| {
                block_on(node.log.delete_before(*id)).unwrap();
            }),
            2 => {
                saved = folder.back_up(node.path()).name.end - 2;
                node.lose(2);
            }
            3 => node.elect(1),
            _ => saved = folder.back_up(node.path()).name.end,
        }
    }
    node.add_topics(1);
    folder.back_up(node.path());
}

#[test]
fn a_line_has_the_state_at_each_offset_and_time_and_another_history_gets_another_line() {
    for seed in each_seed(0..8) {
        let (mut node, folder, mut random) =
            (Node::formatted(seed), Folder::new(), fastrand::Rng::with_seed(seed));
        play(&mut node, &folder, &mut random);
        let line = folder.only_line();
        assert_eq!(line.gaps(|_| true), []);
        for (offset, entry) in node.entries.iter().enumerate() {
            let point = if random.bool() {
                Point::Offset(Offset(offset as i64))
            } else {
                Point::TimeMs(entry.time_ms)
            };
            assert_eq!(folder.topics_at(&line, point), Some(node.topics_up_to(offset)), "{point:?}");
        }

        let kept = random.usize(2..node.entries.len() - 1);
        let (mut other, epochs) = match seed % 4 {
            0 => (Node::formatted(seed + 1), 1),
            1 => (node.copy_until(node.entries.len()), 1_000_123),
            2 => (node.copy_until(kept), 1_000_123),
            // Old disk images, from a time long before the last backup.
            _ => {
                node.now_ms += 3_600_000;
                node.add_topics(1);
                folder.back_up(node.path());
                (node.copy_until(kept), random.i32(1..20))
            }
        };
        let line = folder.only_line();
        other.elect(epochs);
        other.add_topics(1);
        assert_eq!(folder.back_up(other.path()).other_lines, [&*line.name]);
        play(&mut other, &folder, &mut random);
        let (old, new): (Vec<_>, Vec<_>) =
            folder.store.lines().unwrap().into_iter().partition(|one| one.name == line.name);
        assert_eq!((old, new.len()), (vec![line], 1));
        assert_eq!(folder.topics_at(&new[0], Point::End), Some(other.topics_up_to(other.entries.len() - 1)));
    }
}

#[test]
fn the_nodes_of_a_real_quorum_write_one_line_in_any_order() {
    let names = [
        "c1-killed-with-uncommitted-tail",
        "c3-killed",
        "c4-observer-after-snapshot-fetch",
        "b9-broker-stopped",
        "c2-stopped",
    ];
    let mut dirs = names.map(|name| capture(&format!("quorum-4.4.0/{name}")).unpack());
    for seed in 0..3 {
        let folder = Folder::new();
        dirs.iter().for_each(|dir| assert!(folder.back_up(dir.dir()).manifest.is_sound));
        assert_eq!(folder.only_line().backups.last().unwrap().epoch.0, 11);
        fastrand::Rng::with_seed(seed).shuffle(&mut dirs);
    }
}

#[test]
fn writers_that_begin_together_choose_one_line() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    node.add_topics(5);
    let (copy, id) = (node.copy_until(node.entries.len()), node.snapshot());
    block_on(node.log.delete_before(id)).unwrap();
    std::thread::scope(|scope| {
        for dir in [node.path(), copy.path(), node.path(), copy.path()] {
            scope.spawn(|| folder.back_up(dir));
        }
    });
    let line = folder.only_line();
    assert_eq!((line.unfinished.len(), folder.topics_at(&line, Point::End)), (0, Some(node.topics_up_to(6))));
}

#[test]
fn a_gap_is_reported_and_a_node_with_a_longer_log_fills_it() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    folder.back_up(node.path());
    node.add_topics(30);
    let id = node.snapshot();
    block_on(node.log.delete_before(id)).unwrap();
    assert_eq!(folder.back_up(node.path()).gap, Some(Offset(2)..Offset(32)));
    assert_eq!(folder.only_line().gaps(|_| true), [Offset(2)..Offset(32)]);
    assert_eq!(folder.topics_at(&folder.only_line(), Point::Offset(Offset(9))), None);
    assert_eq!(folder.topics_at(&folder.only_line(), Point::TimeMs(node.entries[9].time_ms)), None);
    assert!(!folder.back_up(node.path()).is_new);

    folder.back_up(node.copy_until(32).path());
    assert_eq!(folder.topics_at(&folder.only_line(), Point::Offset(Offset(9))), Some(node.topics_up_to(9)));
}

#[test]
fn a_hold_keeps_what_no_backup_has_up_to_its_limit() {
    for (extra_bytes_max, start) in [(1 << 20, 22), (100, 32)] {
        let hold = RetentionHold::new(extra_bytes_max);
        let mut node = Node::with_hold(1, Some(hold.clone()));
        for _ in 0..3 {
            node.add_topics(10);
            node.snapshot();
        }
        hold.keep_from(Offset(31));
        assert_eq!(block_on(node.log.clean()).unwrap(), Offset(start));
    }
}

#[test]
fn a_record_that_does_not_fit_is_backed_up_with_the_snapshot_that_replaces_it() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    node.append(RemoveTopicRecord { topic_id: Uuid::random(|| 77), ..Default::default() }.into(), None);
    node.add_topics(1);
    node.snapshot();
    let backup = folder.back_up(node.path());
    assert_eq!((backup.name.start, backup.manifest.is_sound), (Offset::ZERO, false));
    assert_eq!(folder.topics_at(&folder.only_line(), Point::End), Some(node.topics_up_to(3)));
    node.add_topics(1);
    assert!(folder.back_up(node.path()).manifest.is_sound);
}

/// The log has only a snapshot, so it shares no batch with a backup.
fn after_a_gap(mut node: Node, epochs: i32, records: usize) -> Node {
    node.elect(epochs);
    node.add_topics(records);
    let id = node.snapshot();
    block_on(node.log.delete_before(id)).unwrap();
    node
}

#[test]
fn after_a_gap_and_an_election_only_a_log_with_all_topics_continues_the_line() {
    let mut node = Node::formatted(1);
    node.add_topics(5);
    for (kept, epochs, lines) in [(7, 1, 1), (4, 1, 2), (7, 5000, 2)] {
        let folder = Folder::new();
        folder.back_up(node.path());
        folder.back_up(after_a_gap(node.copy_until(kept), epochs, 40).path());
        assert_eq!(folder.store.lines().unwrap().len(), lines, "{kept} records, {epochs} epochs");
    }
}

/// A second restore got the lower epoch. Its backups went into the line of the first one, and were never picked.
#[test]
fn a_log_that_is_later_but_would_sort_before_a_line_begins_its_own() {
    let (node, folder) = (Node::formatted(1), Folder::new());
    let first = folder.back_up(after_a_gap(node.copy_until(2), 1_000_200, 40).path());
    let mut second = node.copy_until(2);
    second.now_ms += 3_600_000;
    second.elect(1_000_100);
    second.add_topics(1);
    assert_eq!(folder.back_up(second.path()).other_lines, [first.key.split('/').next().unwrap()]);
}

/// Disks from an hour ago started a moment after the last backup, and their backup went into the line of the lost history.
#[test]
fn a_log_that_ends_before_a_backup_begins_continues_its_line_only_if_it_is_not_much_later() {
    let mut node = after_a_gap(Node::formatted(1), 5, 40);
    node.now_ms += 3_600_000;
    node.add_topics(1);
    let folder = Folder::new();
    folder.back_up(node.path());

    let mut old_disk = node.copy_until(2);
    assert_eq!(folder.back_up(old_disk.path()).other_lines.len(), 0, "it is only behind");

    old_disk.elect(1);
    old_disk.add_topics(1);
    assert_eq!(folder.back_up(old_disk.path()).other_lines.len(), 1);
}

#[test]
fn a_missing_archive_lets_no_fork_into_its_line_and_its_records_are_stored_again() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    folder.back_up(node.path());
    node.add_topics(5);
    node.snapshot();
    std::fs::remove_file(folder.path(&folder.back_up(node.path()).key)).unwrap();
    let mut fork = node.copy_until(3);
    fork.elect(1);
    fork.add_topics(9);
    assert_eq!(folder.back_up(fork.path()).other_lines.len(), 1);
    let again = folder.back_up(node.path());
    assert_eq!((again.other_lines.len(), again.name.start), (0, Offset::ZERO));
}
