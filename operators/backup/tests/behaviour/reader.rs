//! A program that reads a store has the names, the verdicts, and the refusals of the commands.

#[path = "../../examples/plan_restore.rs"]
#[expect(dead_code, reason = "`main` only reads arguments and prints")]
mod example;

use crate::support::{Folder, Node};
use kraftlog_backup::{Backup, ReadError, ReadOptions, Reader};
use kraftlog_core::Offset;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{IoErrorKind, OpenHow};
use kraftlog_tools::offline::Point;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// Three backups, of which none has the records of another one.
fn store() -> (Folder, Vec<Backup>) {
    let folder = Folder::new();
    let mut node = Node::formatted(1);

    let mut backups = Vec::new();
    for _ in 0..3 {
        node.add_topics(3);
        node.snapshot();
        backups.push(folder.back_up(node.path()));
    }
    (folder, backups)
}

fn reader() -> (TempDir, Reader) {
    let scratch = tempfile::tempdir().unwrap();
    let reader = Reader::new(ReadOptions::new(scratch.path()));
    (scratch, reader)
}

fn entries(dir: &Path) -> usize {
    dir.read_dir().unwrap().count()
}

fn controller_config(dir: &Path) -> PathBuf {
    let text = format!(
        "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://127.0.0.1:9093\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.bootstrap.servers=127.0.0.1:9093\nlog.dirs={}\n",
        dir.join("new").display()
    );
    let path = dir.join("server.properties");
    std::fs::write(&path, text).unwrap();
    path
}

#[test]
fn the_example_plans_a_restore_only_from_a_sound_store() {
    let (folder, backups) = store();
    let dir = tempfile::tempdir().unwrap();
    let config = controller_config(dir.path());

    let (_, plan) = example::plan_restore(&folder.path(""), &config, &[]).unwrap();
    assert_eq!(plan.chosen().path, folder.path(&backups[2].key));
    assert_eq!(plan.chosen().end, backups[2].name.end);

    std::fs::write(folder.path(&backups[0].key), "cut").unwrap();
    let error = example::plan_restore(&folder.path(""), &config, &[]).unwrap_err();
    assert!(error.to_string().ends_with("is not sound: corrupt"), "{error}");
}

#[test]
fn the_disk_of_a_backup_has_its_name_in_files_and_errors_and_changes_nothing() {
    let (folder, backups) = store();
    let (scratch, mut reader) = reader();
    let source = reader.open(&folder.path(""), Point::End, &|_| {}).unwrap();
    let disk = source.disk();

    let identity = folder.path(&backups[2].key).join("meta.properties");
    assert_eq!(block_on(disk.open(&identity, OpenHow::Read)).unwrap().path(), identity);
    assert_eq!(disk.lock_holder(source.path()).unwrap(), None);

    let missing = source.path().join("missing");
    let error = block_on(disk.list(&missing)).unwrap_err();
    assert_eq!((error.kind(), error.path), (IoErrorKind::NotFound, missing));

    let changes = [
        block_on(disk.open(&identity, OpenHow::Write)).map(drop),
        block_on(disk.remove(&identity)),
        block_on(disk.rename(&identity, &scratch.path().join("moved"))),
    ];
    for change in changes {
        assert_eq!(change.unwrap_err().kind(), IoErrorKind::Unsupported);
    }

    // The files last as long as anything can read them.
    drop(source);
    assert!(block_on(disk.stat(&identity)).unwrap().is_some());
    drop(disk);
    assert_eq!(entries(scratch.path()), 0);
}

#[test]
fn a_reader_gives_the_same_backup_while_it_is_kept_and_then_a_newer_one() {
    let folder = Folder::new();
    let mut node = Node::formatted(1);
    let mut back_up = || {
        node.add_topics(1);
        folder.path(&folder.back_up(node.path()).key)
    };
    let (_scratch, mut reader) = reader();
    let mut open = || reader.open(&folder.path(""), Point::End, &|_| {}).unwrap();

    let first = back_up();
    let kept = open();
    let second = back_up();
    assert_eq!(open().path(), first);

    drop(kept);
    assert_eq!(open().path(), second);
}

#[test]
fn a_series_has_each_backup_in_order_and_at_most_two_on_the_disk() {
    let (folder, backups) = store();
    let (scratch, mut reader) = reader();
    let mut series = reader.series(&folder.path(""), None, &|_| {}).unwrap();

    let mut parts: Vec<(PathBuf, Option<Offset>)> = Vec::new();
    while let Some(part) = series.next_part(&|_| {}).unwrap() {
        assert!(entries(scratch.path()) <= 2);
        parts.push((part.source.path().to_path_buf(), part.end));
    }

    let ends = backups[1..].iter().map(|next| Some(next.name.start)).chain([None]);
    let expected: Vec<_> = backups.iter().map(|backup| folder.path(&backup.key)).zip(ends).collect();
    assert_eq!(parts, expected);
}

#[test]
fn a_reader_takes_neither_another_history_nor_an_older_state_by_itself() {
    let (folder, backups) = store();
    let (_scratch, mut reader) = reader();

    std::fs::write(folder.path(&backups[2].key), "cut").unwrap();
    let error = reader.open(&folder.path(""), Point::End, &|_| {}).unwrap_err();
    assert!(
        matches!(&error, ReadError::OnlyOlderBackup { older, .. } if older.end == backups[1].name.end),
        "{error}"
    );

    let mut formatted_again = Node::formatted(2);
    formatted_again.add_topics(1);
    folder.back_up(formatted_again.path());
    let error = reader.open(&folder.path(""), Point::End, &|_| {}).unwrap_err();
    assert!(matches!(&error, ReadError::SeveralLines { lines, .. } if lines.len() == 2), "{error}");
}
