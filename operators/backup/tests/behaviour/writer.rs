//! A writer with a retention: wrong clocks, a full store, faults in other lines, and a second writer.

use crate::support::{
    Folder, Node, ONE_SECOND, SIMULATED_STORE, START_MS, back_up_and_remove, options, store_on,
};
use kraftlog_backup::{
    BackupError, ReadEvent, ReadOptions, Reader, Retention, StopCause, Store, Writer, Written,
};
use kraftlog_core::codecs::metadata::{FeatureLevelRecord, RemoveTopicRecord};
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::sim::{Errno, Fault, FileSystem, SimDisk};
use kraftlog_core::io::{Op, PortableDisk};
use kraftlog_core::{Epoch, Offset};
use kraftlog_tools::offline::Point;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Mutex;
use std::sync::mpsc::channel;
use std::time::Duration;

const DAY_MS: i64 = 86_400_000;

fn keeping(store: Store, days: u32) -> Writer {
    Writer::new(store, Some(Retention::new(Duration::from_secs(86_400) * days)))
}

fn of_folder(folder: &Folder, days: u32) -> Writer {
    keeping(Store::on_disk(PortableDisk::new(), &folder.path("")), days)
}

/// Adds a record with the time of the first day, and backs up with a clock that shows the second one.
fn on_day(writer: &mut Writer, node: &mut Node, (record, clock): (i64, i64)) -> Result<Written, BackupError> {
    node.now_ms = START_MS + record * DAY_MS;
    node.add_topics(1);
    let now = Duration::from_millis((START_MS + clock * DAY_MS + 1000) as u64);
    writer.back_up(node.path(), &options(), now, &|_| {})
}

/// One backup for each day, without a retention. Each begins at a snapshot.
fn fill(store: &Store, node: &mut Node, days: impl IntoIterator<Item = i64>) {
    for day in days {
        node.now_ms = START_MS + day * DAY_MS;
        node.add_topics(1);
        store.back_up(node.path(), &options(), &|_| {}).unwrap();
        node.snapshot();
    }
}

fn days(store: &Store) -> Vec<i64> {
    let line = store.lines().unwrap().remove(0);
    line.backups.iter().map(|backup| (backup.time_s * 1000 - START_MS).div_euclid(DAY_MS)).collect()
}

#[test]
fn a_backup_from_the_future_goes_in_the_order_of_its_offsets() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    fill(&folder.store, &mut node, [400, 2, 3, 4, 5, 6, 7, 8]);

    let written = on_day(&mut of_folder(&folder, 4), &mut node, (9, 9)).unwrap();
    assert_eq!((days(&folder.store), written.stops.len()), (vec![5, 6, 7, 8, 9], 0));
}

#[test]
fn a_jump_of_both_clocks_removes_nothing_early_and_is_reported() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    fill(&folder.store, &mut node, 1..=6);
    let mut writer = of_folder(&folder, 7);

    for day in 400..402 {
        let written = on_day(&mut writer, &mut node, (day, day)).unwrap();
        assert!(
            matches!(written.stops[0].cause, StopCause::Jump(jump) if jump.to_ms - jump.from_ms == 394 * DAY_MS)
        );
        assert_eq!(written.removed, 0);
    }

    // If the time stays so, the retention goes on by itself.
    let last = (402..409).map(|day| on_day(&mut writer, &mut node, (day, day)).unwrap()).last().unwrap();
    assert_eq!((days(&folder.store), last.stops.len()), (Vec::from_iter(401..409), 0));
}

#[test]
fn a_first_backup_from_the_future_does_not_hide_that_a_jump_holds_the_next_ones() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    fill(&folder.store, &mut node, [400, 2, 3, 4, 60]);

    let written = on_day(&mut of_folder(&folder, 30), &mut node, (61, 61)).unwrap();
    assert!(written.removed == 0 && matches!(written.stops[0].cause, StopCause::Jump(_)), "{written:?}");
}

#[test]
fn backups_with_records_that_are_not_understood_count() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    let level = FeatureLevelRecord { name: "vendor.version", feature_level: 1, ..Default::default() };
    node.append(level.into(), None);
    let mut writer = of_folder(&folder, 1);

    let last = (1..8).map(|day| on_day(&mut writer, &mut node, (day, day)).unwrap()).last().unwrap();
    let manifest = &last.backup.manifest;
    assert!(
        !manifest.is_sound && manifest.is_intact() && manifest.has_unknown_parts && last.stops.is_empty()
    );
    assert_eq!(days(&folder.store), [5, 6, 7]);
}

#[test]
fn a_backup_that_lies_beside_the_lines_blocks_nothing_and_stays() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    let first = folder.back_up(node.path());
    let stray = folder.path(&format!("{}.json", first.name));
    std::fs::copy(folder.path(&format!("{}.json", first.key)), &stray).unwrap();

    let written = on_day(&mut of_folder(&folder, 1), &mut node, (1, 1)).unwrap();
    assert!(written.backup.other_lines.is_empty() && stray.exists());
}

#[test]
fn a_writer_whose_clock_is_behind_says_why_nothing_goes() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    fill(&folder.store, &mut node, 1..=6);

    let written = on_day(&mut of_folder(&folder, 2), &mut node, (7, -300)).unwrap();
    assert!(
        written.removed == 0 && matches!(written.stops[0].cause, StopCause::Clocks { .. }),
        "{written:?}"
    );
}

#[test]
fn without_a_later_intact_backup_nothing_goes_and_that_is_reported() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    fill(&folder.store, &mut node, 1..=2);
    node.append(RemoveTopicRecord { topic_id: Uuid::random(|| 77), ..Default::default() }.into(), None);
    let mut writer = of_folder(&folder, 1);

    let last = (3..8).map(|day| on_day(&mut writer, &mut node, (day, day)).unwrap()).last().unwrap();
    assert!(matches!(last.stops[0].cause, StopCause::NoIntactBackup), "{last:?}");
    assert_eq!(days(&folder.store), [1, 2, 3, 4, 5, 6, 7]);
}

#[test]
fn a_full_store_loses_only_old_backups_to_make_room_and_survives_each_power_cut() {
    let (mut node, disk) = (Node::formatted(1), SimDisk::new(FileSystem::Weak, 0));
    fill(&store_on(&disk), &mut node, 1..=7);
    disk.set_capacity(Some(disk.files().values().map(|file| file.len() as u64).sum()));

    let error = on_day(&mut keeping(store_on(&disk), 30), &mut node, (8, 8)).unwrap_err();
    assert!(error.is_full(), "{error}");
    assert_eq!(days(&store_on(&disk)).len(), 7);

    // No sound backup makes room for that of a damaged directory.
    let vote = node.path().join("__cluster_metadata-0/quorum-state");
    std::fs::write(&vote, "").unwrap();
    assert!(on_day(&mut keeping(store_on(&disk), 3), &mut node, (8, 8)).unwrap_err().is_full());
    assert_eq!(days(&store_on(&disk)).len(), 7);
    std::fs::remove_file(vote).unwrap();

    let (sender, crashed) = channel();
    disk.on_step(move |disk, step| sender.send(disk.crash(step.number)).map(|()| None).unwrap());
    let written = on_day(&mut keeping(store_on(&disk), 3), &mut node, (8, 8)).unwrap();
    disk.clear_hook();
    assert_eq!((days(&store_on(&disk)), written.removed), (vec![5, 6, 7, 8], 4));

    for store in crashed.try_iter().map(|disk| store_on(&disk)) {
        let line = store.lines().unwrap().remove(0);
        assert!(line.missing.is_empty() && line.gaps(|_| true).is_empty(), "{line:#?}");
        assert!([5, 6, 7].iter().all(|day| days(&store).contains(day)), "{line:#?}");
    }
}

#[test]
fn a_fault_in_a_line_that_has_ended_blocks_neither_backups_nor_their_retention() {
    for epochs in [1_000_123, 0] {
        let (mut node, disk) = (Node::formatted(1), SimDisk::new(FileSystem::Weak, 0));
        let store = store_on(&disk);
        fill(&store, &mut node, 1..=5);
        let ended = store.lines().unwrap().remove(0).name;

        // A restore, or a new format.
        let mut next = if epochs > 0 { node.copy_until(4) } else { Node::formatted(2) };
        next.elect(epochs + 1);
        fill(&store, &mut next, 6..=10);
        disk.on_step(move |_, step| {
            let is_of_ended = step.path.parent().is_some_and(|folder| folder.ends_with(&ended));
            is_of_ended.then_some(Fault::Fails(Errno::IO))
        });

        let written = on_day(&mut keeping(store, 2), &mut next, (11, 11)).unwrap();
        assert!(written.removal_error.is_none() && matches!(written.stops[0].cause, StopCause::Failed(_)));
        assert_eq!(days(&store_on(&disk)), [9, 10, 11]);
    }
}

/// The store was corrupt, and both writers had succeeded.
#[test]
fn a_writer_with_an_old_log_leaves_no_manifest_without_its_archive_when_another_one_removes_at_any_step() {
    let (mut node, start) = (Node::formatted(1), SimDisk::new(FileSystem::Weak, 0));
    let old = node.copy_until(2);
    fill(&store_on(&start), &mut node, 1..=5);
    store_on(&start).back_up(node.path(), &options(), &|_| {}).unwrap();

    for wanted in 0.. {
        let (disk, newest) = (start.fork(0), node.path().to_owned());
        let (sender, has_removed) = channel();
        let mut left = wanted;
        disk.on_step(move |disk, _| {
            if left >= 0 {
                left -= 1;
                if left < 0 {
                    let other = disk.fork(0);
                    // A hook must not block on the executor of the writer.
                    let remove = || back_up_and_remove(store_on(&other), &newest, ONE_SECOND, Duration::MAX);
                    std::thread::scope(|scope| scope.spawn(remove).join()).unwrap().unwrap();
                    let kept = other.files();
                    let gone = disk.files().into_keys().filter(|path| !kept.contains_key(path));
                    gone.for_each(|path| disk.remove_file(&path).unwrap());
                    sender.send(()).unwrap();
                }
            }
            None
        });

        store_on(&disk).back_up(old.path(), &options(), &|_| {}).unwrap();
        disk.clear_hook();
        let lines = store_on(&disk).lines().unwrap();
        assert!(lines.len() == 1 && lines[0].missing.is_empty(), "step {wanted}: {lines:#?}");
        if has_removed.try_recv().is_err() {
            return assert!(wanted > 20);
        }
    }
}

/// `--at 2h` gave the state of 90 days ago.
#[test]
fn after_a_wrong_clock_a_time_gives_the_recent_state_and_a_warning() {
    for wrong in [[400, 2, 3, 4, 5], [1, -400, 3, 4, 5], [1, 2, 3, 4, 5]] {
        let (mut node, folder) = (Node::formatted(1), Folder::new());
        fill(&folder.store, &mut node, wrong);

        let jumps = Mutex::new(Vec::new());
        let on = |event: ReadEvent<'_>| {
            if let ReadEvent::UnsureTime(jump) = event {
                jumps.lock().unwrap().push(jump);
            }
        };
        let point = Point::TimeMs(START_MS + 4 * DAY_MS + DAY_MS / 2);
        let source =
            Reader::new(ReadOptions::new(std::env::temp_dir())).open(&folder.path(""), point, &on).unwrap();

        assert_eq!(source.state_at(point, NonZeroUsize::MIN, &|_| {}).unwrap().end, node.end() - 1);
        assert_eq!(jumps.into_inner().unwrap().len(), usize::from(!wrong.is_sorted()), "{wrong:?}");
    }
}

#[test]
fn a_time_that_goes_back_inside_one_backup_or_directory_gets_a_warning() {
    let (mut node, folder) = (Node::formatted(1), Folder::new());
    for day in [400, 2, 3] {
        node.now_ms = START_MS + day * DAY_MS;
        node.add_topics(1);
    }
    folder.back_up(node.path());

    for name in [&folder.path(""), node.path()] {
        let (sender, offsets) = channel();
        let on = |event: ReadEvent<'_>| {
            if let ReadEvent::UnsureTime(jump) = event {
                sender.send(jump.offset).unwrap();
            }
        };
        let mut reader = Reader::new(ReadOptions::new(std::env::temp_dir()));
        reader.open(name, Point::TimeMs(START_MS + 2 * DAY_MS + 1000), &on).unwrap();
        assert_eq!(Vec::from_iter(offsets.try_iter()), [Offset(3)]);
    }
}

#[test]
fn the_lines_of_another_cluster_stay() {
    let (mut other, folder) = (Node::formatted(2), Folder::new());
    std::fs::write(other.path().join("meta.properties"), "version=1\nnode.id=7\ncluster.id=other\n").unwrap();
    fill(&folder.store, &mut other, 1..=5);
    let mut node = Node::formatted(1);
    fill(&folder.store, &mut node, 6..=9);

    let written = on_day(&mut of_folder(&folder, 1), &mut node, (10, 10)).unwrap();
    assert_eq!((written.removed, folder.store.lines().unwrap()[1].backups.len()), (2, 5));
}

#[test]
fn a_failed_removal_and_a_line_that_cannot_be_listed_are_reported_until_they_work() {
    let (mut node, disk) = (Node::formatted(1), SimDisk::new(FileSystem::Weak, 0));
    fill(&store_on(&disk), &mut node, 1..=5);
    disk.make_dir(&Path::new(SIMULATED_STORE).join("line-00000000")).unwrap();
    let mut writer = keeping(store_on(&disk), 1);

    disk.on_step(|_, step| {
        (step.op == Op::Remove || step.path.ends_with("line-00000000")).then_some(Fault::Fails(Errno::IO))
    });
    let written = on_day(&mut writer, &mut node, (6, 6)).unwrap();
    assert!(
        written.removal_error.is_some() && written.stops[0].line.ends_with("line-00000000"),
        "{written:?}"
    );

    disk.clear_hook();
    let written = on_day(&mut writer, &mut node, (7, 7)).unwrap();
    assert!(
        written.removal_error.is_none() && written.stops.is_empty() && written.removed == 4,
        "{written:?}"
    );
}

#[test]
fn a_large_store_is_listed_now_and_then_and_before_a_gap_or_a_new_line_is_reported() {
    let (mut node, disk) = (Node::formatted(1), SimDisk::new(FileSystem::Weak, 0));
    let first = store_on(&disk).back_up(node.path(), &options(), &|_| {}).unwrap();
    let line = Path::new(SIMULATED_STORE).join(first.key.split('/').next().unwrap());
    let mut name = first.name.clone();
    (name.epoch, name.end) = (Epoch::ZERO, Offset::ZERO);
    for _ in 0..400 {
        name.time_s -= 1;
        ["", ".json"]
            .iter()
            .for_each(|suffix| disk.write(&line.join(format!("{name}{suffix}")), b"").unwrap());
    }

    let (sender, listings) = channel();
    disk.on_step(move |_, step| {
        (step.op == Op::List && step.path == Path::new(SIMULATED_STORE)).then(|| sender.send(()).unwrap());
        None
    });
    let mut writer = Writer::new(store_on(&disk), None);
    (1..=6).for_each(|day| drop(on_day(&mut writer, &mut node, (day, day)).unwrap()));
    assert_eq!(listings.try_iter().count(), 2);

    // Another writer stores the records that the log then loses.
    node.add_topics(30);
    store_on(&disk).back_up(node.path(), &options(), &|_| {}).unwrap();
    let id = node.snapshot();
    block_on(node.log.delete_before(id)).unwrap();
    assert_eq!(on_day(&mut writer, &mut node, (7, 7)).unwrap().backup.gap, None);

    // It also begins the line of a restored cluster.
    let mut restored = node.copy_until(5);
    restored.elect(1_000_123);
    restored.add_topics(1);
    store_on(&disk).back_up(restored.path(), &options(), &|_| {}).unwrap();
    assert!(on_day(&mut writer, &mut restored, (8, 8)).unwrap().backup.other_lines.is_empty());
}
