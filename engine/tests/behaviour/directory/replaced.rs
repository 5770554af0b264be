//! The path of an open log leads to another directory: a link was changed, or the directories were renamed.

use crate::support::{batch, broker_config, chain, wait};
use kraftlog::bare_log::MetadataDir;
use kraftlog::node::{ControllerAnswer, LearnedClusterId, Node};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use kraftlog_io::BackendChoice;
use std::fs;
use std::path::Path;

/// Every few appends need a new segment.
fn open(dir: &Path) -> MetadataLog {
    let dir = wait(MetadataDir::open(dir, BackendChoice::Portable)).unwrap();
    let mut config = LogConfig::default();
    config.segment_bytes_max = 300;
    MetadataLog::open_blocking(dir, config).unwrap_or_else(|error| panic!("{}", chain(&error))).0
}

fn append(log: &MetadataLog, epoch: i32, batches: usize) -> usize {
    let appended = (0..batches).map_while(|_| log.append_and_wait(Epoch(epoch), batch(0, epoch, 1)).ok());
    appended.count()
}

/// Two nodes, the first one with 2 records and the other one with 40.
fn nodes(root: &Path) -> [std::path::PathBuf; 2] {
    [("one", 2), ("two", 40)].map(|(name, records)| {
        let dir = root.join(name);
        fs::create_dir(&dir).unwrap();
        let log = open(&dir);
        wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
        assert_eq!(append(&log, 1, records), records);
        log.close_blocking().unwrap();
        dir
    })
}

#[test]
fn a_log_that_was_opened_through_a_link_stays_in_its_directory() {
    let root = tempfile::tempdir().unwrap();
    let [one, two] = nodes(root.path());
    let link = root.path().join("current");
    std::os::unix::fs::symlink(&one, &link).unwrap();
    let log = open(&link);
    wait(log.initialize_leader_epoch(Epoch(2))).unwrap();
    fs::remove_file(&link).unwrap();
    std::os::unix::fs::symlink(&two, &link).unwrap();
    assert_eq!(append(&log, 2, 10), 10);
    log.close_blocking().unwrap();
    assert_eq!([open(&one), open(&two)].map(|log| log.end_offset()), [Offset(12), Offset(40)]);
}

/// The log cannot continue, but it must not write into the other directory.
#[test]
fn a_log_whose_directory_was_exchanged_writes_nothing_into_the_new_one() {
    let root = tempfile::tempdir().unwrap();
    let [one, two] = nodes(root.path());
    let log = open(&one);
    wait(log.initialize_leader_epoch(Epoch(2))).unwrap();
    let away = root.path().join("away");
    fs::rename(&one, &away).unwrap();
    fs::rename(&two, &one).unwrap();
    let appended = append(&log, 2, 10);
    assert!(appended < 10, "a new segment was begun in the other directory");
    drop(log);
    assert_eq!(open(&one).end_offset(), Offset(40));
    assert_eq!(open(&away).end_offset(), Offset(2 + i64::try_from(appended).unwrap()));
}

/// A node that learns its cluster id writes `meta.properties` later.
#[test]
fn a_node_does_not_write_its_identity_into_the_directory_of_another_one() {
    let root = tempfile::tempdir().unwrap();
    let [one, two, link] = ["one", "two", "current"].map(|name| root.path().join(name));
    fs::create_dir(&one).unwrap();
    fs::create_dir(&two).unwrap();
    fs::write(two.join("meta.properties"), "of the other node").unwrap();
    std::os::unix::fs::symlink(&one, &link).unwrap();
    let link_name = link.to_str().unwrap();
    let node = Node::start_blocking(broker_config(link_name, link_name)).unwrap();
    fs::remove_file(&link).unwrap();
    std::os::unix::fs::symlink(&two, &link).unwrap();
    let answer =
        ControllerAnswer { controller: "h:9093".into(), cluster_id: "Jk01gj4RQRegVl2GLqYuTg".into() };
    let learned = node.learn_cluster_id_blocking(&LearnedClusterId::Answers(vec![answer]));
    assert_eq!(fs::read_to_string(two.join("meta.properties")).unwrap(), "of the other node", "{learned:?}");
}
