//! The restored quorum is static if the cluster has a Kafka before 3.9, and all controllers get the same log.

use crate::restore::{disk_of, put};
use crate::support::batch;
use crate::support::sim_node::{disks_during, try_open_in};
use kraftlog_core::codecs::properties::Properties;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{Epoch, LogConfig, Offset};
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog_tools::restore::{
    LogCopy, QuorumKind, RestoreError, RestorePlan, RestoreRequest, finish_interrupted,
};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const OLD: &str = "lived-3.7.2/n1-stopped";
const THREE: &str = "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093";

/// Controller N has the directory `/N`.
fn config(node: i32, quorum: &str) -> NodeConfig {
    let text = format!(
        "process.roles=controller\nnode.id={node}\nlog.dirs=/{node}\nlisteners=C://:9093\ncontroller.listener.names=C\n{quorum}"
    );
    NodeConfig::from_properties(&Properties::parse(text.as_bytes()).unwrap()).unwrap()
}

fn file(dir: &str, name: &str) -> PathBuf {
    Path::new(dir).join("__cluster_metadata-0").join(name)
}

/// The times of a fixture are years ahead of the simulated clock, so a restore begins a second segment.
fn segments(machine: &Machine, dir: &str) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = machine.disk().files();
    files.retain(|path, _| path.starts_with(file(dir, "")) && path.extension() == Some("log".as_ref()));
    files
}

fn damage_segments(machine: &Machine, dir: &str) {
    segments(machine, dir).keys().for_each(|path| machine.disk().write(path, b"damaged").unwrap());
}

/// `quorum-state` of three voters, as Kafka 3.7.2 writes it.
fn vote(epoch: Epoch) -> Vec<u8> {
    let voters = r#"[{"voterId":1},{"voterId":2},{"voterId":3}]"#;
    format!(r#"{{"clusterId":"","leaderId":-1,"leaderEpoch":{epoch},"votedId":-1,"appliedOffset":0,"currentVoters":{voters},"data_version":0}}"#).into_bytes()
}

fn machine(fixture: &str) -> Machine {
    let disk = SimDisk::new(FileSystem::Ext4, 1);
    put(&disk, fixture, Path::new("/copy"));
    disk.write(&file("/copy", "quorum-state"), &vote(Epoch(1))).unwrap();
    Machine::with_disk(disk, Latency::None, 1)
}

/// What an operator does, also after a crash. A refusal must change nothing.
fn restore(
    machine: &Machine,
    config: NodeConfig,
    from: &str,
    change: impl FnOnce(&mut RestoreRequest),
) -> Result<RestorePlan, RestoreError> {
    let rt = machine.rt();
    let disk = disk_of(machine);
    machine.block_on(async {
        finish_interrupted(&*disk, &*rt, &config, &mut |_| {}).await?;
        let before = machine.disk().files();
        let mut request = RestoreRequest::find(&*disk, config, &[from.into()], "here".into()).await?;
        change(&mut request);
        let plan = RestorePlan::make(&*disk, &request, &mut || rt.random()).await;
        assert!(machine.disk().files() == before);
        let plan = plan?;
        plan.execute(&*disk, &rt, machine.backend(), &mut |_| {}).await?;
        Ok(plan)
    })
}

fn restore_first(machine: &Machine) -> Result<RestorePlan, RestoreError> {
    restore(machine, config(1, THREE), "/copy", |_| {})
}

fn join(machine: &Machine, from: &str) -> Result<RestorePlan, RestoreError> {
    restore(machine, config(2, THREE), from, |request| request.join = true)
}

fn read(machine: &Machine, dir: &str) -> LogCopy {
    machine.block_on(LogCopy::read(&*disk_of(machine), Path::new(dir))).unwrap()
}

/// Appends a record in the next epoch.
fn lead(machine: &Machine, dir: &str) {
    machine.block_on(async {
        let (log, _) = try_open_in(machine, dir, LogConfig::default()).await.unwrap();
        let epoch = Epoch(log.last_epoch().0 + 1);
        log.append_at(log.end_offset(), epoch, batch(0, epoch.0, 1)).unwrap().durable().await.unwrap();
        log.close().await.unwrap();
    });
}

/// Kafka 3.7.2 stopped with "Unknown data version of 1".
#[test]
fn the_kind_of_quorum_follows_from_the_log_unless_the_caller_names_one() {
    let newer = "lived-3.9.1/n1-stopped";
    for (fixture, wanted, version) in [
        (OLD, None, 0),
        (newer, None, 1),
        (OLD, Some(QuorumKind::Dynamic), 1),
        (newer, Some(QuorumKind::Static), 0),
    ] {
        let machine = machine(fixture);
        restore(&machine, config(1, THREE), "/copy", |request| request.quorum = wanted).unwrap();
        let log = read(&machine, "/1");
        assert_eq!(log.static_only_nodes.len(), usize::from(fixture == OLD));
        let found = (log.kraft_version, log.vote.unwrap().version_data.version(), log.voters.is_some());
        assert_eq!(found, (version, version, version == 1), "{fixture}, {wanted:?}");
        assert!(matches!(restore_first(&machine), Err(RestoreError::NotNeeded { .. })));
    }
}

#[test]
fn after_a_power_cut_at_any_step_two_controllers_get_the_same_log() {
    let both = |machine: &Machine| {
        for done in [restore_first(machine), join(machine, "/1")] {
            assert!(matches!(done, Ok(_) | Err(RestoreError::NotNeeded { .. })), "{done:?}");
        }
    };
    let machine = machine(OLD);
    let disks = disks_during(&machine, || both(&machine));
    assert!(disks.len() > 100, "{} steps", disks.len());
    for (disk, seed) in disks.into_iter().zip(0..) {
        let machine = Machine::with_disk(disk.crash(seed), Latency::None, seed);
        let bytes = |dir, name| machine.disk().read(&file(dir, name)).unwrap();
        let check = |dir| {
            let log = read(&machine, dir);
            // Kafka had written 36 records, and given out 1,000 producer ids.
            assert_eq!(log.end, Offset(37), "step {seed}");
            assert!((1_000_000_001_000..1_500_000_001_000).contains(&log.next_producer_id), "step {seed}");
            assert!(log.last_epoch > Epoch(1_000_000));
            assert_eq!(bytes(dir, "quorum-state"), vote(log.last_epoch));
            assert!(segments(&machine, dir).into_values().eq(segments(&machine, "/1").into_values()));
        };
        // Kafka starts on a directory with this file. It must never find an empty log there.
        let can_start = |dir: &&str| machine.disk().read(&Path::new(dir).join("meta.properties")).is_some();
        ["/1", "/2"].into_iter().filter(can_start).for_each(check);
        both(&machine);
        ["/1", "/2"].into_iter().for_each(check);
    }
}

#[test]
fn a_static_quorum_that_cannot_work_is_refused_with_the_release_that_can() {
    let refused = |fixture, quorum, wanted| {
        let error = restore(&machine(fixture), config(1, quorum), "/copy", |request| request.quorum = wanted)
            .unwrap_err();
        assert!(error.to_string().contains("Kafka 3.9 or later"), "{error}");
        error
    };
    assert!(matches!(
        refused(OLD, "controller.quorum.bootstrap.servers=a:9093", None),
        RestoreError::NoStaticVoters { .. }
    ));
    assert!(matches!(
        refused(OLD, "controller.quorum.voters=1@a:9093", None),
        RestoreError::OtherVoters { .. }
    ));
    assert!(matches!(
        refused("quorum-4.4.0/b9-broker-stopped", THREE, Some(QuorumKind::Static)),
        RestoreError::AlreadyDynamic { .. }
    ));
}

#[test]
fn only_a_restored_log_is_joined_and_it_is_not_restored_twice() {
    let machine = machine(OLD);
    assert!(matches!(join(&machine, "/copy"), Err(RestoreError::NotRestored { .. })));
    let epoch = restore_first(&machine).unwrap().epoch();
    assert!(matches!(
        restore(&machine, config(2, THREE), "/1", |_| {}),
        Err(RestoreError::AlreadyRestored { .. })
    ));
    let wanted = restore(&machine, config(3, THREE), "/1", |request| request.older_copy = Some("/1".into()));
    assert!(wanted.unwrap().epoch() > epoch);
    // After the quorum has worked, it can be lost again.
    lead(&machine, "/1");
    assert!(matches!(join(&machine, "/1"), Err(RestoreError::NotRestored { .. })));
    assert!(restore_first(&machine).unwrap().epoch() > epoch);
}

#[test]
fn a_join_takes_back_no_record_and_no_vote_of_the_restored_quorum() {
    let machine = machine(OLD);
    let epoch = restore_first(&machine).unwrap().epoch();
    join(&machine, "/1").unwrap();
    lead(&machine, "/2");
    assert!(matches!(join(&machine, "/1"), Err(RestoreError::NotNeeded { .. })));
    let first_segment = segments(&machine, "/2").into_keys().next().unwrap();
    machine.disk().write(&first_segment, b"damaged").unwrap();
    machine.disk().write(&file("/2", "quorum-state"), &vote(Epoch(epoch.0 + 1))).unwrap();
    assert!(matches!(join(&machine, "/1"), Err(RestoreError::LaterEpoch { .. })));
    // A damaged log of the old quorum is replaced. Its other files show that this one was longer than the copy.
    machine.disk().write(&file("/2", "quorum-state"), &vote(Epoch(7))).unwrap();
    assert!(matches!(join(&machine, "/1"), Err(RestoreError::Unsound { lacks_records: true, .. })));
    damage_segments(&machine, "/2");
    assert!(matches!(join(&machine, "/1"), Err(RestoreError::Unsound { lacks_records: true, .. })));
    let accepting = |request: &mut RestoreRequest| (request.join, request.accept_loss) = (true, true);
    assert!(restore(&machine, config(2, THREE), "/1", accepting).unwrap().is_in_place());

    // The restored log itself has nothing to lose.
    damage_segments(&machine, "/2");
    assert!(join(&machine, "/1").unwrap().is_in_place());
}

#[test]
fn a_damaged_log_that_is_not_newer_than_the_copy_is_joined_without_a_question() {
    let machine = machine(OLD);
    let disk = machine.disk();
    put(disk, OLD, Path::new("/2"));
    disk.write(&file("/2", "quorum-state"), &vote(Epoch(1))).unwrap();
    let identity = Path::new("/2/meta.properties");
    let text = String::from_utf8(disk.read(identity).unwrap()).unwrap();
    disk.write(identity, text.replace("node.id=1", "node.id=2").as_bytes()).unwrap();

    let (path, mut bytes) = segments(&machine, "/2").pop_first().unwrap();
    let middle = bytes.len() * 3 / 4;
    bytes[middle] ^= 1;
    disk.write(&path, &bytes).unwrap();

    restore_first(&machine).unwrap();
    assert!(join(&machine, "/1").unwrap().is_in_place());
}
