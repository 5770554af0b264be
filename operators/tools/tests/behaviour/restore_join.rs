//! A broker joins a restored cluster, and takes that back, with a power cut or an error at each step.

use crate::restore::{config, disk_of};
use crate::support::sim_node::{DIR, disks_during, in_lane};
use kraftlog_core::codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_core::codecs::properties::Properties;
use kraftlog_core::codecs::uuid::Uuid;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use kraftlog_tools::offline::{OpenTransaction, Survey, TransactionOutcome};
use kraftlog_tools::restore::{
    BrokerJoin, JoinState, Rebuild, RestoreError, RestorePlan, RestoreRequest, RestoreSource,
    TransactionChoice,
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const IDENTITY: &str = "/broker/a/meta.properties";

type Files = BTreeMap<PathBuf, Vec<u8>>;

fn broker() -> NodeConfig {
    let properties: Properties = [
        ("process.roles", "broker"),
        ("node.id", "11"),
        ("listeners", "PLAINTEXT://localhost:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", "/broker/a,/broker/b"),
    ]
    .into_iter()
    .collect();
    NodeConfig::from_properties(&properties).unwrap()
}

/// A broker with each kind of task, and a controller that was rebuilt from its survey.
fn restored(file_system: FileSystem) -> Machine {
    let disk = SimDisk::new(file_system, 1);
    let write = |path: &str, bytes: &[u8]| disk.write(&Path::new("/broker").join(path), bytes).unwrap();
    for (dir, id) in [("a", 1), ("b", 2)] {
        let text = format!(
            "version=1\ncluster.id=Pr377rjcQA6DgrNZWjycEQ\nnode.id=11\ndirectory.id={}\n",
            Uuid([id; 16])
        );
        write(&format!("{dir}/meta.properties"), text.as_bytes());
    }
    let marked = |name: &str, state: &str| format!("{name}.{:032}-{state}", 5);
    for (name, topic, records, garbage) in [
        ("a/orders-0".to_owned(), 1, 0, 0),
        (marked("a/orders-0", "stray"), 1, 5, 20),
        ("b/torn-0".to_owned(), 2, 5, 30),
        (marked("a/torn-0", "future"), 2, 2, 0),
        (marked("b/gone-0", "delete"), 3, 5, 0),
        ("b/behind-0".to_owned(), 4, 5, 0),
    ] {
        let mut bytes = Vec::new();
        for offset in 0..records {
            let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(offset, 0, offset));
            builder.append(None, &[topic]).unwrap();
            builder.finish();
        }
        write(&format!("{name}/00000000000000000000.log"), &[bytes, vec![7; garbage]].concat());
        write(&format!("{name}/leader-epoch-checkpoint"), b"0\n1\n0 0\n");
        write(
            &format!("{name}/partition.metadata"),
            format!("version: 0\ntopic_id: {}\n", Uuid([topic; 16])).as_bytes(),
        );
    }
    // Both indexes end with zeros. The offset index has an entry for the torn batch, and the time index lacks its last entry.
    let stray = marked("a/orders-0", "stray");
    write(
        &format!("{stray}/00000000000000000000.index"),
        &[&[0, 0, 0, 5, 0, 0, 1, 89][..], &[0; 72]].concat(),
    );
    write(&format!("{stray}/00000000000000000000.timeindex"), &[0; 120]);
    write(&format!("{stray}/00000000000000000006.snapshot"), b"of a lost batch");
    write("a/.kafka_cleanshutdown", b"");
    write("a/replication-offset-checkpoint", b"0\n2\norders 0 0\nother 0 1\n");
    write("a/__cluster_metadata-0/00000000000000000000.log", b"the old log");
    write("a/__cluster_metadata-0/quorum-state", b"the old vote");
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let (rt, backend) = (machine.rt(), machine.backend());
    machine.block_on(in_lane(&machine, move |disk| async move {
        let mut request = RestoreRequest::find(&*disk, config(), &[], "here".into()).await.unwrap();
        let mut survey = Survey::read(&*disk, &broker(), &|_| {}).await;
        let mut other = survey.clone();
        other.directories.iter_mut().for_each(|dir| dir.replicas.retain(|one| &*one.name == "behind-0"));
        let leader = &mut other.directories[1].replicas[0];
        (other.node_id, leader.log_start, leader.end) = (12, 2, 8);
        other.directories.iter_mut().zip(3..).for_each(|(dir, id)| dir.directory_id = Uuid([id; 16]));

        // The replica that is brought back gets a marker.
        let stray = survey.directories[0].replicas.iter_mut().find(|one| one.is_set_aside()).unwrap();
        stray.transactions.get_or_insert_default().open.push(OpenTransaction::default());
        request.choices.transactions.push(TransactionChoice::new(0, None, TransactionOutcome::Abort));
        request.surveys = [survey, other].into();
        request.source = RestoreSource::Rebuild(Rebuild::new("4.0"));
        let plan = RestorePlan::make(&*disk, &request, &mut || rt.random()).await.unwrap();
        assert_eq!(plan.fit().unwrap().tasks(11).len(), 6);
        plan.execute(&*disk, &rt, backend, &mut |_| {}).await.unwrap();
    }));
    machine
}

/// What an operator does, also after a crash.
fn join(machine: &Machine) -> Result<(), RestoreError> {
    let rt = machine.rt();
    machine.block_on(in_lane(machine, move |disk| async move {
        let join = match BrokerJoin::last(&*disk, &broker()).await? {
            Some(last) if last.state() == JoinState::Interrupted => last,
            _ => BrokerJoin::make(&*disk, &broker(), Path::new(DIR), &|_| {}).await?,
        };
        join.execute(&*disk, &*rt, |_| {}).await
    }))
}

fn undo(machine: &Machine) -> Result<(), RestoreError> {
    let rt = machine.rt();
    machine.block_on(in_lane(machine, move |disk| async move {
        let Some(last) = BrokerJoin::last(&*disk, &broker()).await? else { return Ok(()) };
        last.undo(&*disk, &*rt, |_| {}).await
    }))
}

/// The files of the broker, without those that nobody reads.
fn files(disk: &SimDisk) -> Files {
    let is_read = |path: &str| {
        path.starts_with("/broker")
            && ![".lock", ".tmp", "kraftlog.join"].iter().any(|end| path.ends_with(end))
    };
    disk.files().into_iter().filter(|(path, _)| is_read(path.to_str().unwrap())).collect()
}

fn seen_by_kafka(files: &Files) -> Files {
    files.clone().into_iter().filter(|(path, _)| !path.to_str().unwrap().contains("/kraftlog")).collect()
}

/// Kafka cannot start on a state between the two, and both ways lead on from it.
fn check(found: &SimDisk, before: &Files, after: &Files, what: &str) {
    let now = files(found);
    let is_startable = now.contains_key(Path::new(IDENTITY));
    assert!(!is_startable || now == *after || seen_by_kafka(&now) == *before, "{what}: {:#?}", now.keys());
    let (forward, back) = (
        Machine::with_disk(found.fork(1), Latency::None, 1),
        Machine::with_disk(found.fork(2), Latency::None, 2),
    );
    join(&forward).unwrap_or_else(|error| panic!("{what}: {error}"));
    assert!(files(&forward.disk().crash(1)) == *after, "{what}: {:#?}", files(forward.disk()).keys());
    undo(&back).unwrap_or_else(|error| panic!("{what}: {error}"));
    assert!(seen_by_kafka(&files(back.disk())) == *before, "{what}: {:#?}", files(back.disk()).keys());
}

#[test]
fn after_a_power_cut_at_any_step_of_a_join_or_an_undo_both_can_be_completed() {
    let machine = restored(FileSystem::Ext4);
    let before = files(machine.disk());
    let mut disks = disks_during(&machine, || join(&machine).unwrap());
    let after = files(machine.disk());
    assert!(after.contains_key(Path::new("/broker/a/orders-0/partition.metadata")) && disks.len() > 50);
    assert!(after.keys().any(|path| path.to_str().unwrap().contains("/expired/behind-0/")));
    assert!(after.contains_key(Path::new("/broker/a/orders-0/00000000000000000005.txnindex")));
    let closed =
        |extension| &after[Path::new(&format!("/broker/a/orders-0/00000000000000000000.{extension}"))];
    assert_eq!((closed("log").len(), closed("index").len()), (5 * 69, 0));
    assert_eq!(closed("timeindex"), &[0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 4]);
    assert_ne!(after[Path::new(IDENTITY)], before[Path::new(IDENTITY)], "the directory has a new id");
    disks.extend(disks_during(&machine, || undo(&machine).unwrap()));
    assert!(files(machine.disk()) == before);
    for (step, disk) in disks.iter().enumerate() {
        for seed in 0..6 {
            check(&disk.crash(seed), &before, &after, &format!("step {step}, seed {seed}"));
        }
    }
}

/// Log directories are on several disks, so only syncs order their changes.
#[test]
fn everything_is_durable_before_kafka_can_start_also_if_only_syncs_order_changes() {
    let machine = restored(FileSystem::Weak);
    for work in [join, undo] {
        let disks = disks_during(&machine, || work(&machine).unwrap());
        let last_hidden = disks.iter().rfind(|disk| disk.read(Path::new(IDENTITY)).is_none()).unwrap();
        for seed in 0..30 {
            assert!(files(&last_hidden.crash(seed)) == files(last_hidden), "seed {seed}");
            assert!(files(&machine.disk().crash(seed)) == files(machine.disk()), "seed {seed}");
        }
    }
}

#[test]
fn after_a_full_disk_at_any_step_a_join_can_be_completed_or_undone() {
    let machine = restored(FileSystem::Ext4);
    let (start, before) = (machine.disk().fork(1), files(machine.disk()));
    let steps = disks_during(&machine, || join(&machine).unwrap()).len() as u64;
    for failing in 0..steps {
        let (other, changes) =
            (Machine::with_disk(start.fork(1), Latency::None, 1), Arc::new(AtomicU64::new(0)));
        other.disk().on_step(move |_, step| {
            (step.changes() && changes.fetch_add(1, Ordering::SeqCst) == failing)
                .then_some(Fault::Fails(Errno::NOSPC))
        });
        let joined = join(&other);
        other.disk().clear_hook();
        assert!(joined.is_err() || files(other.disk()) == files(machine.disk()), "step {failing}");
        check(other.disk(), &before, &files(machine.disk()), &format!("step {failing}"));
    }
}

#[test]
fn of_two_joins_that_were_planned_together_the_second_changes_nothing() {
    let machine = restored(FileSystem::Ext4);
    let (disk, rt) = (disk_of(&machine), machine.rt());
    let planned = machine.block_on(BrokerJoin::make(&*disk, &broker(), Path::new(DIR), &|_| {})).unwrap();
    join(&machine).unwrap();
    let after = files(machine.disk());
    fn is_send<T: Send>(future: T) -> T {
        future
    }
    let second = machine.block_on(is_send(planned.execute(&*disk, &*rt, |_| {})));
    assert!(
        matches!(&second, Err(RestoreError::BrokerChanged { change, .. }) if change.contains("another join")),
        "{second:?}"
    );
    assert!(files(machine.disk()) == after);
}

#[test]
fn a_join_refuses_a_segment_that_has_grown_and_never_removes_moved_replicas() {
    for (path, text) in [
        ("b/torn-0/00000000000000000000.log", "torn-0 has changed"),
        ("KEPT/moved/other-0/file", "from an earlier join"),
    ] {
        let machine = restored(FileSystem::Ext4);
        let (disk, rt) = (disk_of(&machine), machine.rt());
        let planned = machine.block_on(BrokerJoin::make(&*disk, &broker(), Path::new(DIR), &|_| {})).unwrap();
        let path = Path::new("/broker").join(path.replace("KEPT", planned.kept_in()[0].to_str().unwrap()));
        machine.disk().write(&path, &[1; 5000]).unwrap();
        let before = files(machine.disk());
        let error = machine.block_on(planned.execute(&*disk, &*rt, |_| {})).unwrap_err();
        assert!(error.to_string().contains(text), "{error}");
        assert!(files(machine.disk()) == before);
    }
}
