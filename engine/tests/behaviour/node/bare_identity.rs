//! The identity of a directory without a `Node`.

use crate::support::{broker_config, start_node};
use kraftlog::bare_log::{MetadataDir, MetadataLog};
use kraftlog::codecs::meta_properties::MetaProperties;
use kraftlog::node::{StartError, StartOptions};
use kraftlog::{Epoch, ErrorKind, LogConfig, NodeId};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use std::path::Path;

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const OTHER_ID: &str = "FNu1jmuxSF2vc8q95hCkCQ";
const DIRECTORY_ID: &str = "m1KAr_0IT5JdsRgmQx9icA";
const DIR: &str = "/srv/metadata";
const FILE: &str = "/srv/metadata/meta.properties";
const NODE: NodeId = NodeId(1);

fn machine(file: Option<&str>) -> Machine {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new(DIR)).unwrap();
    if let Some(text) = file {
        disk.write(Path::new(FILE), text.as_bytes()).unwrap();
    }
    Machine::with_disk(disk, Latency::Between(1, 200), 1)
}

async fn open(machine: &Machine) -> MetadataDir {
    MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap()
}

fn stored(disk: &SimDisk) -> Option<MetaProperties> {
    disk.read(Path::new(FILE)).map(|bytes| MetaProperties::parse(&bytes).unwrap())
}

#[test]
fn an_identity_is_written_once_and_a_node_starts_on_it() {
    let machine = machine(None);
    machine.block_on(async {
        let dir = open(&machine).await;
        let id = dir.write_identity(ID, NODE).await.unwrap();
        let files = machine.disk().files();
        machine.rt().sleep(std::time::Duration::from_secs(5)).await;
        assert_eq!(dir.write_identity(ID, NODE).await.unwrap(), id);
        assert!(machine.disk().files() == files, "the second call has changed a file");
        drop(dir);

        let node =
            start_node(broker_config(DIR, DIR), StartOptions::default(), machine.rt(), machine.backend());
        let node = node.await.unwrap();
        assert_eq!(node.identity().directory_id(Path::new(DIR)), Some(id));
        assert_eq!(node.cluster_id().get().as_deref(), Some(ID));
    });
}

#[test]
fn another_identity_a_damaged_one_and_an_invalid_one_are_refused() {
    let own = format!("version=1\nnode.id=1\ncluster.id={ID}\ndirectory.id={DIRECTORY_ID}\n");
    for (file, cluster_id, node_id, name) in [
        (Some(&*own), OTHER_ID, 1, "ClusterIdMismatch"),
        (Some(&*own), ID, 2, "NodeIdMismatch"),
        (Some(""), ID, 1, "EmptyMetaProperties"),
        (None, "id\n", 1, "InvalidClusterId"),
        (None, ID, -1, "InvalidNodeId"),
    ] {
        let machine = machine(file);
        machine.block_on(async {
            let error = open(&machine).await.write_identity(cluster_id, NodeId(node_id)).await.unwrap_err();
            assert_eq!(error.name(), name, "{error}");
        });
        assert_eq!(machine.disk().read(Path::new(FILE)).as_deref(), file.map(str::as_bytes));
    }
}

#[test]
fn a_log_that_has_lost_its_identity_gets_no_new_one() {
    let machine = machine(None);
    machine.block_on(async {
        let dir = open(&machine).await;
        dir.write_identity(ID, NODE).await.unwrap();
        let (log, _) = MetadataLog::open(dir.clone(), LogConfig::default()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_records(Epoch(1), [crate::support::NO_OP]).unwrap().durable().await.unwrap();
        log.close().await.unwrap();
        dir.write_identity(ID, NODE).await.unwrap();

        machine.disk().remove_file(Path::new(FILE)).unwrap();
        let error = dir.write_identity(ID, NODE).await.unwrap_err();
        assert!(matches!(error, StartError::DirectoryHasData { .. }), "{error}");
    });
}

#[test]
fn of_two_calls_with_other_ids_only_one_succeeds() {
    let machine = machine(None);
    machine.block_on(async {
        let dir = open(&machine).await;
        let (one, other) =
            futures_util::future::join(dir.write_identity(ID, NODE), dir.write_identity(OTHER_ID, NODE))
                .await;
        let winner = if one.is_ok() { ID } else { OTHER_ID };
        assert_eq!(one.and(other).unwrap_err().name(), "ClusterIdMismatch");
        assert_eq!(stored(machine.disk()).unwrap().cluster_id.as_deref(), Some(winner));
    });
}

/// The node would later write the id that it learns over this one.
#[test]
fn the_file_of_a_node_is_left_to_that_node() {
    let machine = machine(None);
    machine.block_on(async {
        let node =
            start_node(broker_config(DIR, DIR), StartOptions::default(), machine.rt(), machine.backend());
        let error = node.await.unwrap().metadata_dir().write_identity(ID, NODE).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Locked, "{error}");
    });
    assert_eq!(stored(machine.disk()).unwrap().cluster_id, None);
}

#[test]
fn a_kill_or_a_power_cut_before_each_step_leaves_the_old_file_or_the_new_one() {
    let without_cluster = format!("version=2\nnode.id=1\ndirectory.id={DIRECTORY_ID}\n");
    for file in [None, Some(&*without_cluster)] {
        let first = machine(file);
        let old = stored(first.disk());
        let (tell, interrupted) = std::sync::mpsc::channel();
        first.disk().on_step(move |disk, _| {
            (0..20).map(|seed| disk.crash(seed)).chain([disk.fork(2)]).for_each(|disk| drop(tell.send(disk)));
            None
        });
        first.block_on(async { open(&first).await.write_identity(ID, NODE).await.unwrap() });
        first.disk().clear_hook();
        let new = stored(first.disk());

        let mut outcomes = [0, 0];
        for disk in interrupted.try_iter() {
            let found = stored(&disk);
            assert!(found == old || found == new, "{found:?}");
            outcomes[usize::from(found == new)] += 1;

            let next = Machine::with_disk(disk, Latency::None, 3);
            let id = next.block_on(async { open(&next).await.write_identity(ID, NODE).await.unwrap() });
            assert!(found.is_none_or(|found| found.directory_id == Some(id)));
            for seed in 0..10 {
                let durable = stored(&next.disk().crash(seed)).expect("an acknowledged identity");
                assert_eq!((durable.cluster_id.as_deref(), durable.directory_id), (Some(ID), Some(id)));
            }
        }
        assert!(outcomes.iter().all(|count| *count > 0), "{outcomes:?}");
    }
}

#[test]
fn a_full_disk_allows_another_call_and_a_failed_sync_does_not() {
    for (op, fault, kind) in [
        (Op::Write, Fault::Fails(Errno::NOSPC), ErrorKind::Retry),
        (Op::SyncDir, Fault::LostSync { cache_keeps: true }, ErrorKind::Fenced),
    ] {
        let machine = machine(None);
        machine.block_on(async {
            let dir = open(&machine).await;
            machine.disk().on_step(move |_, step| (step.op == op).then_some(fault));
            assert_eq!(dir.write_identity(ID, NODE).await.unwrap_err().kind(), kind);

            machine.disk().clear_hook();
            let again = dir.write_identity(ID, NODE).await.err().map(|error| error.kind());
            assert_eq!(again, (kind == ErrorKind::Fenced).then_some(kind));
        });
    }
}
