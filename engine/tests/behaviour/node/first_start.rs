//! A first start that a kill or a power cut interrupts. The next start must complete it.

use crate::faults::failed_writes::{batch, machine, open};
use crate::support::sim_node::DIR;
use crate::support::{broker_config, start_node};
use kraftlog::node::{ControllerAnswer, LearnedClusterId, StartOptions};
use kraftlog::{Epoch, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::path::Path;

/// "The power failed while a new broker started for the first time. Now it says that one of its directories
/// has no meta.properties, and that I should format the node, which format refuses." The first start had
/// written the file of the other directory.
#[test]
fn an_interrupted_first_start_is_finished_by_the_next_one() {
    let machine = machine(SimDisk::new(FileSystem::Weak, 1));
    let half = "version=2\nnode.id=1\ndirectory.id=FNu1jmuxSF2vc8q95hCkCQ\n";
    machine.disk().write(Path::new("/srv/data/meta.properties"), half.as_bytes()).unwrap();
    machine.disk().make_dir(Path::new("/srv/metadata")).unwrap();
    let start = async || {
        let config = broker_config("/srv/data", "/srv/metadata");
        start_node(config, StartOptions::default(), machine.rt(), machine.backend()).await
    };
    machine.block_on(async {
        let node = start().await.unwrap_or_else(|error| panic!("{error}"));
        let data = node.identity().directory_id(Path::new("/srv/data")).unwrap();
        assert_eq!(data.to_string(), "FNu1jmuxSF2vc8q95hCkCQ");
        assert!(node.identity().directory_id(Path::new("/srv/metadata")).is_some());
        let answer = ControllerAnswer {
            controller: "h:9093".to_owned(),
            cluster_id: "Jk01gj4RQRegVl2GLqYuTg".to_owned(),
        };
        node.learn_cluster_id(&LearnedClusterId::Answers(vec![answer])).await.unwrap();
        drop(node);
        // An empty directory beside others that have a cluster id is a replaced disk, not a first start.
        machine.disk().remove_file(Path::new("/srv/metadata/meta.properties")).unwrap();
        assert_eq!(start().await.err().unwrap().name(), "NotFormatted");
    });
}

/// "The node was killed in its first second. It was started again and acknowledged a batch. Then the power
/// failed, and its directory is gone." The first process had created the directory and not synced its name.
/// The second one did not sync it either.
#[test]
fn a_partition_directory_that_a_killed_node_created_is_durable_before_the_first_acknowledgement() {
    let first = machine(SimDisk::new(FileSystem::Weak, 1));
    let (tell, killed) = std::sync::mpsc::channel();
    first.disk().on_step(move |disk, step| {
        if step.op == Op::SyncDir && step.path == Path::new(DIR) {
            let _ = tell.send(disk.fork(2));
        }
        None
    });
    drop(open(&first));
    first.disk().clear_hook();
    let second = Machine::with_disk(killed.recv().unwrap(), Latency::None, 2);
    let (log, _) = open(&second);
    second.block_on(async {
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_as_leader(Epoch(1), batch(100)).unwrap().durable().await.unwrap();
    });
    for seed in 0..50 {
        let (log, _) = open(&Machine::with_disk(second.disk().crash(seed), Latency::None, 3));
        assert_eq!(log.end_offset(), Offset(1), "seed {seed}: an acknowledged batch is gone");
    }
}
