//! Learning the cluster id: one write at a time, and durable when the call returns `Ok`. A data directory may fail, the metadata
//! directory may not.

use crate::support::{broker_config, start_node};
use kraftlog::node::{ControllerAnswer, LearnedClusterId, Node, StartError, StartOptions};
use kraftlog::{ErrorKind, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use std::cell::RefCell;
use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

const ID: &str = "Jk01gj4RQRegVl2GLqYuTg";
const OTHER_ID: &str = "FNu1jmuxSF2vc8q95hCkCQ";
const DATA_DIR: &str = "/srv/data";
const METADATA_DIR: &str = "/srv/metadata";

/// A machine with two empty log directories, on which each disk operation takes time.
fn machine(seed: u64) -> Machine {
    let disk = SimDisk::new(FileSystem::Weak, seed);
    disk.make_dir(Path::new(DATA_DIR)).unwrap();
    disk.make_dir(Path::new(METADATA_DIR)).unwrap();
    Machine::with_disk(disk, Latency::Between(1, 200), seed)
}

async fn start(machine: &Machine) -> Node {
    let started = start_node(
        broker_config(DATA_DIR, METADATA_DIR),
        StartOptions::default(),
        machine.rt(),
        machine.backend(),
    )
    .await;
    started.unwrap_or_else(|error| panic!("{}", crate::support::chain(&error)))
}

/// The id as two controllers report it.
fn answers(cluster_id: &str) -> LearnedClusterId {
    let answer =
        |port| ControllerAnswer { controller: format!("h:{port}"), cluster_id: cluster_id.to_owned() };
    LearnedClusterId::Answers(vec![answer(9093), answer(9094)])
}

/// Runs a future for this long and drops it, as a timeout does.
async fn drop_after(machine: &Machine, micros: u64, future: impl Future) {
    let mut future = pin!(future);
    let mut timeout = machine.rt().sleep(Duration::from_micros(micros));
    poll_fn(|context| {
        let is_done = future.as_mut().poll(context).is_ready() || timeout.as_mut().poll(context).is_ready();
        if is_done { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

/// Fails if a power cut now can lose the cluster id in one of the directories.
fn assert_id_is_durable(machine: &Machine, seed: u64) {
    for crash in 0..40 {
        let found = machine.disk().crash(crash);
        for dir in [DATA_DIR, METADATA_DIR] {
            let bytes = found.read(&Path::new(dir).join("meta.properties")).unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            let has_id = text.contains(&format!("cluster.id={ID}\n"));
            assert!(has_id, "seed {seed}, crash {crash}: {dir}/meta.properties has {text:?}");
        }
    }
}

/// "The broker timed out while it learned its cluster id, and tried again. The second call succeeded. After a
/// power failure, meta.properties was empty."
#[test]
fn a_cluster_id_that_is_learned_again_after_a_timeout_survives_a_power_cut() {
    for seed in 0..200 {
        let machine = machine(seed);
        machine.block_on(async {
            let node = start(&machine).await;
            drop_after(&machine, seed * 10, node.learn_cluster_id(&answers(ID))).await;
            node.learn_cluster_id(&answers(ID)).await.unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        });
        assert_id_is_durable(&machine, seed);
    }
}

/// "Two threads reported the same cluster id. One of them got an error about a missing meta.properties.tmp."
#[test]
fn two_tasks_that_learn_the_same_cluster_id_both_succeed() {
    for seed in 0..200 {
        let machine = machine(seed);
        let other_answer = Rc::new(RefCell::new(None));
        machine.block_on(async {
            let node = Rc::new(start(&machine).await);
            let (other, answer) = (Rc::clone(&node), Rc::clone(&other_answer));
            let later = machine.rt().sleep(Duration::from_micros(seed * 7));
            machine.spawn(async move {
                later.await;
                *answer.borrow_mut() = Some(other.learn_cluster_id(&answers(ID)).await);
            });
            node.learn_cluster_id(&answers(ID)).await.unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        });
        assert_id_is_durable(&machine, seed);
        machine.run_until_idle();
        other_answer.take().unwrap().unwrap_or_else(|error| panic!("seed {seed}, second call: {error}"));
    }
}

/// "We restarted the node inside the process while it learned its cluster id. The restart failed."
#[test]
fn a_restart_waits_until_the_dropped_node_has_written_its_files() {
    for seed in 0..200 {
        let machine = machine(seed);
        machine.block_on(async {
            let node = start(&machine).await;
            drop_after(&machine, seed * 10, node.learn_cluster_id(&answers(ID))).await;
            drop(node);
            let node = start(&machine).await;
            node.learn_cluster_id(&answers(ID)).await.unwrap_or_else(|error| panic!("seed {seed}: {error}"));
        });
        assert_id_is_durable(&machine, seed);
    }
}

/// A start is dropped while it writes the first `meta.properties` of each directory. The next start must work.
#[test]
fn a_start_waits_until_a_dropped_start_has_written_its_files() {
    for seed in 0..200 {
        let machine = machine(seed);
        let ids = |node: &Node| node.identity().directories().map(|(_, id)| id).collect::<Vec<_>>();
        let given = machine.block_on(async {
            drop_after(&machine, seed * 10, start(&machine)).await;
            ids(&start(&machine).await)
        });
        for crash in 0..10 {
            let found = Machine::with_disk(machine.disk().crash(crash), Latency::None, seed);
            let found = found.block_on(async { ids(&start(&found).await) });
            assert_eq!(found, given, "seed {seed}, crash {crash}: a directory has another id");
        }
    }
}

/// "The node was killed while it learned its cluster id. It started again and knew the id. After a power
/// failure, it did not." The killed process had renamed the file, but had not synced the directory.
#[test]
fn a_cluster_id_that_a_killed_node_left_is_durable_after_the_next_start() {
    let first = machine(1);
    let (report, killed) = std::sync::mpsc::channel();
    first.block_on(async {
        let node = start(&first).await;
        first.disk().on_step(move |disk, step| {
            if step.op == Op::SyncDir && step.path == Path::new(METADATA_DIR) {
                let _ = report.send(disk.fork(2));
            }
            None
        });
        node.learn_cluster_id(&answers(ID)).await.unwrap();
    });
    first.disk().clear_hook();
    let second = Machine::with_disk(killed.recv().unwrap(), Latency::None, 2);
    second.block_on(async {
        assert_eq!(start(&second).await.cluster_id().get().as_deref(), Some(ID));
    });
    assert_id_is_durable(&second, 2);
}

#[test]
fn another_cluster_id_is_refused_while_the_first_one_is_written() {
    let machine = machine(1);
    machine.block_on(async {
        let node = Rc::new(start(&machine).await);
        let first = Rc::clone(&node);
        machine.spawn(async move { first.learn_cluster_id(&answers(ID)).await.unwrap() });
        machine.rt().sleep(Duration::from_micros(300)).await;
        assert_eq!(node.cluster_id().get(), None, "the first call must still write");
        let error = node.learn_cluster_id(&answers(OTHER_ID)).await.unwrap_err();
        assert!(matches!(&error, StartError::OtherCluster { known, .. } if known == ID), "{error}");
        assert_eq!(error.kind(), ErrorKind::Refused);
        assert_eq!(&*node.cluster_id().wait().await, ID);
    });
    assert_id_is_durable(&machine, 1);
}

#[test]
fn a_cluster_id_that_found_a_full_disk_can_be_learned_again() {
    let machine = machine(1);
    machine.block_on(async {
        let node = start(&machine).await;
        let before = machine.disk().files();
        machine.disk().on_step(|_, step| (step.op == Op::Write).then_some(Fault::Fails(Errno::NOSPC)));
        let error = node.learn_cluster_id(&answers(ID)).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Retry, "{error}");
        assert_eq!(node.cluster_id().get(), None);
        assert!(machine.disk().files() == before, "a failed write changed a file");
        machine.disk().clear_hook();
        node.learn_cluster_id(&answers(ID)).await.unwrap();
    });
    assert_id_is_durable(&machine, 1);
}

/// After a failed sync, the next one can return `Ok` although the data is lost.
#[test]
fn a_failed_sync_of_the_cluster_id_is_not_repeated_before_the_next_start() {
    let machine = machine(1);
    machine.block_on(async {
        let node = start(&machine).await;
        machine.disk().on_step(|_, step| {
            let is_sync = matches!(step.op, Op::Sync | Op::SyncDir);
            is_sync.then_some(Fault::LostSync { cache_keeps: true })
        });
        let first = node.learn_cluster_id(&answers(ID)).await.unwrap_err();
        machine.disk().clear_hook();
        let steps = machine.disk().steps();
        for error in [first, node.learn_cluster_id(&answers(ID)).await.unwrap_err()] {
            assert!(matches!(error, StartError::SyncFailed { .. }), "{error}");
            assert_eq!(error.kind(), ErrorKind::Fenced);
        }
        assert_eq!(machine.disk().steps(), steps, "the second call used the disk");
        assert_eq!(node.cluster_id().get(), None);
        drop(node);
        start(&machine).await.learn_cluster_id(&answers(ID)).await.unwrap();
    });
    assert_id_is_durable(&machine, 1);
}

/// "One of three disks was read-only. The broker never learned its cluster id, because it could not write this file."
#[test]
fn a_data_directory_that_fails_is_offline_until_the_next_start_completes_it() {
    let failures = [
        (Op::Create, Fault::Fails(Errno::ROFS)),
        (Op::Write, Fault::Fails(Errno::NOSPC)),
        (Op::Sync, Fault::LostSync { cache_keeps: true }),
        (Op::Sync, Fault::LostSync { cache_keeps: false }),
        (Op::Rename, Fault::Fails(Errno::IO)),
        (Op::SyncDir, Fault::LostSync { cache_keeps: true }),
        (Op::SyncDir, Fault::LostSync { cache_keeps: false }),
    ];
    for (op, fault) in failures {
        let machine = machine(1);
        machine.block_on(async {
            let node = start(&machine).await;
            machine
                .disk()
                .on_step(move |_, step| (step.op == op && step.path.starts_with(DATA_DIR)).then_some(fault));
            node.learn_cluster_id(&answers(ID)).await.unwrap_or_else(|error| panic!("{op:?}: {error}"));
            assert_eq!(node.cluster_id().get().as_deref(), Some(ID), "{op:?}");
            let offline: Vec<_> = node.offline_dirs().into_iter().map(|dir| dir.path).collect();
            assert_eq!(offline, [Path::new(DATA_DIR)], "{op:?}");
            machine.disk().clear_hook();
            drop(node);
            let node = start(&machine).await;
            assert!(node.offline_dirs().is_empty(), "{op:?}");
            assert_eq!(node.cluster_id().get().as_deref(), Some(ID), "{op:?}");
        });
        assert_id_is_durable(&machine, 1);
    }
}

/// A data directory that fails may have the id already.
#[test]
fn after_a_failed_call_only_the_same_cluster_id_can_be_learned() {
    let machine = machine(1);
    machine.block_on(async {
        let node = start(&machine).await;
        machine.disk().on_step(|_, step| match step.op {
            Op::SyncDir if step.path.starts_with(DATA_DIR) => Some(Fault::LostSync { cache_keeps: true }),
            Op::Write if step.path.starts_with(METADATA_DIR) => Some(Fault::Fails(Errno::NOSPC)),
            _ => None,
        });
        assert!(matches!(node.learn_cluster_id(&answers(ID)).await, Err(StartError::Io(_))));
        assert_eq!(node.cluster_id().get(), None);
        machine.disk().clear_hook();
        let error = node.learn_cluster_id(&answers(OTHER_ID)).await.unwrap_err();
        assert!(matches!(error, StartError::OtherCluster { .. }), "{error}");
        node.learn_cluster_id(&answers(ID)).await.unwrap();
        drop(node);
        assert_eq!(start(&machine).await.cluster_id().get().as_deref(), Some(ID));
    });
    assert_id_is_durable(&machine, 1);
}

/// "The list of controllers had one of the test cluster. The broker belongs to that cluster now, for good."
#[test]
fn an_id_that_is_not_certain_is_refused_and_nothing_is_written() {
    let machine = machine(1);
    machine.block_on(async {
        let node = start(&machine).await;
        let steps = machine.disk().steps();
        let answer = |port: u16, id: &str| ControllerAnswer {
            controller: format!("h:{port}"),
            cluster_id: id.to_owned(),
        };
        let refused = async |learned: LearnedClusterId| {
            let error = node.learn_cluster_id(&learned).await.unwrap_err();
            assert_eq!(machine.disk().steps(), steps, "{error}: the disk was used");
            error.to_string()
        };
        let several = vec![answer(9093, ID), answer(9094, ID), answer(9095, OTHER_ID)];
        assert_eq!(
            refused(LearnedClusterId::Answers(several)).await,
            format!(
                "the controller at h:9093 reports cluster id \"{ID}\", but the one at h:9095 reports \"{OTHER_ID}\": check \
                 controller.quorum.bootstrap.servers"
            )
        );
        let none = refused(LearnedClusterId::Answers(Vec::new())).await;
        assert_eq!(none, "no controller has answered with the cluster id; ask again");
        let record = |id: &str| LearnedClusterId::Record { cluster_id: id.to_owned(), offset: Offset(3) };
        assert_eq!(
            refused(record("")).await,
            "the ClusterIdRecord at offset 3 reports the invalid cluster id \"\": it is empty"
        );
        node.learn_cluster_id(&answers(ID)).await.unwrap();
        let steps = machine.disk().steps();
        let error = node.learn_cluster_id(&record(OTHER_ID)).await.unwrap_err();
        assert!(error.to_string().starts_with("the ClusterIdRecord at offset 3 reports"), "{error}");
        assert_eq!(error.kind(), ErrorKind::Refused);
        assert_eq!(machine.disk().steps(), steps, "{error}: the disk was used");
    });
    let text = machine.disk().read(&Path::new(METADATA_DIR).join("meta.properties")).unwrap();
    assert!(String::from_utf8(text).unwrap().contains("version=1\n"), "Kafka 4.x cannot read version 2");
}
