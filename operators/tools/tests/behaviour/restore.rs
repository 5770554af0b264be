//! A controller becomes the only voter of a copy of the metadata log. The copies are those of real Kafkas.

use crate::support::sim_node::{DIR, disks_during, in_lane, part};
use crate::support::{Client, chain, fixtures};
use flate2::read::GzDecoder;
use kraftlog_core::codecs::properties::Properties;
use kraftlog_core::node::{NodeConfig, StartOptions};
use kraftlog_core::{Epoch, ErrorKind, Offset};
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use kraftlog_io::{Disk, Rt};
use kraftlog_tests::support::start_node;
use kraftlog_tools::restore::{
    CopyPosition, LogCopy, RestoreError, RestorePlan, RestoreRequest, discard_old_files, finish_interrupted,
    is_interrupted, old_files,
};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

const BROKER: &str = "quorum-4.4.0/b9-broker-stopped";
/// Of the same cluster: its log ends in epoch 9, that of the broker in epoch 11.
const OLD_CONTROLLER: &str = "quorum-4.4.0/c1-killed-with-uncommitted-tail";

pub(crate) fn config() -> NodeConfig {
    config_with(DIR)
}

fn config_with(log_dirs: &str) -> NodeConfig {
    config_of("1", log_dirs)
}

pub(crate) fn config_of(node_id: &str, log_dirs: &str) -> NodeConfig {
    let properties: Properties = [
        ("process.roles", "controller"),
        ("node.id", node_id),
        ("listeners", "CONTROLLER://localhost:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", log_dirs),
    ]
    .into_iter()
    .collect();
    NodeConfig::from_properties(&properties).unwrap()
}

/// Puts the files of a real Kafka into a directory of the simulated disk.
pub(crate) fn put(disk: &SimDisk, name: &str, dir: &Path) {
    let archive = std::fs::File::open(fixtures().join(name).with_extension("tar.gz")).unwrap();
    for entry in tar::Archive::new(GzDecoder::new(archive)).entries().unwrap() {
        let mut entry = entry.unwrap();
        // Kafka allocates 10 MiB for the indexes of the active segment. They are not needed.
        if entry.header().entry_type().is_file() && entry.size() < 1 << 20 {
            let mut content = Vec::new();
            entry.read_to_end(&mut content).unwrap();
            disk.write(&dir.join(entry.path().unwrap()), &content).unwrap();
        }
    }
}

/// A machine with the copy of a broker, and with the old directory of the controller if it survived.
pub(crate) fn machine(survivor: bool) -> Machine {
    let disk = SimDisk::new(FileSystem::Ext4, 1);
    put(&disk, BROKER, Path::new("/copy"));
    if survivor {
        put(&disk, OLD_CONTROLLER, Path::new(DIR));
    }
    Machine::with_disk(disk, Latency::None, 1)
}

/// The disk of the machine, as the engine uses it.
pub(crate) fn disk_of(machine: &Machine) -> Arc<dyn Disk> {
    machine.block_on(in_lane(machine, std::future::ready))
}

async fn plan(
    disk: &dyn Disk,
    rt: &dyn Rt,
    change: impl FnOnce(&mut RestoreRequest),
) -> Result<RestorePlan, RestoreError> {
    let from = [PathBuf::from("/copy")];
    let mut request = RestoreRequest::find(disk, config(), &from, "here".into()).await?;
    change(&mut request);
    RestorePlan::make(disk, &request, &mut || rt.random()).await
}

/// What an operator does, also after a crash.
pub(crate) async fn restore(machine: &Machine) -> Result<(), String> {
    let (rt, backend) = (machine.rt(), machine.backend());
    in_lane(machine, move |disk| async move {
        let restored = async {
            if finish_interrupted(&*disk, &*rt, &config(), &mut |_| {}).await? {
                return Ok(());
            }
            let plan = match plan(&*disk, &*rt, |_| {}).await {
                Err(RestoreError::NotNeeded { .. }) => return Ok(()),
                planned => planned?,
            };
            plan.execute(&*disk, &rt, backend, &mut |_| {}).await
        };
        restored.await.map_err(|error: RestoreError| chain(&error))
    })
    .await
}

/// The copies know epoch 11. A million is added, and a random number.
fn is_restored_epoch(epoch: Epoch) -> bool {
    (1_000_011..1_100_011).contains(&epoch.0)
}

/// Starts the node, and compares its log with the copy.
async fn check(machine: &Machine) {
    let started = start_node(config(), StartOptions::default(), machine.rt(), machine.backend()).await;
    let node = started.unwrap_or_else(|error| panic!("the node does not start: {}", chain(&error)));
    assert_eq!(node.cluster_id().get().as_deref(), Some("Pr377rjcQA6DgrNZWjycEQ"));
    let (log, _) = node.open_log().await.unwrap_or_else(|error| panic!("{}", chain(&error)));
    let voters = log.voters().unwrap().voters;
    assert_eq!(voters.iter().map(|voter| voter.id).collect::<Vec<_>>(), [1]);
    assert_eq!(Some(voters[0].directory_id), node.identity().directory_id(Path::new(DIR)));
    assert!(is_restored_epoch(log.last_epoch()));
    assert_eq!(log.start_offset(), Offset(1090));
    // One control batch with two records, and the next producer id.
    assert_eq!(log.end_offset(), Offset(1134 + 3));
    log.close().await.unwrap();
}

#[test]
fn a_lost_controller_gets_the_log_of_a_broker() {
    let machine = machine(false);
    machine.block_on(async {
        restore(&machine).await.unwrap();
        check(&machine).await;
    });
    let part = Path::new(DIR).join("__cluster_metadata-0");
    let old = Path::new("/copy/__cluster_metadata-0");
    let read = |path: PathBuf| machine.disk().read(&path).unwrap();
    let snapshot = "00000000000000001090-0000000011.checkpoint";
    assert_eq!(read(part.join(snapshot)), read(old.join(snapshot)));
    let segment = "00000000000000001037.log";
    assert!(read(part.join(segment)).starts_with(&read(old.join(segment))));
    let left: Vec<PathBuf> =
        machine.disk().files().into_keys().filter(|path| path.starts_with(DIR)).collect();
    assert!(left.iter().all(|path| !path.to_string_lossy().contains("kraftlog.new")), "{left:?}");
}

#[test]
fn a_surviving_controller_is_restored_in_place_and_keeps_its_old_files() {
    let machine = machine(true);
    let before = files_of_node(machine.disk());
    machine.block_on(async {
        restore(&machine).await.unwrap();
        check(&machine).await;
        let old = in_lane(&machine, |disk| async move { old_files(&*disk, Path::new(DIR)).await }).await;
        assert_eq!(old.unwrap(), [Path::new(DIR).join("__cluster_metadata-0/kraftlog.old-1")]);
    });
    assert_old_files_are_kept(machine.disk(), &before);
    let kept = machine.disk().read(&part("kraftlog.old-1/00000000000000000000.log")).unwrap();
    assert_eq!(kept, before[&part("00000000000000000000.log")]);

    machine.block_on(in_lane(&machine, |disk| async move {
        assert_eq!(discard_old_files(&*disk, Path::new(DIR)).await.unwrap().len(), 1);
        assert!(old_files(&*disk, Path::new(DIR)).await.unwrap().is_empty());
    }));
    let left = files_of_node(machine.disk());
    assert!(left.keys().all(|path| !path.to_string_lossy().contains("kraftlog.old")), "{left:?}");
    machine.block_on(check(&machine));
}

type Files = std::collections::BTreeMap<PathBuf, Vec<u8>>;

/// Without the lock file.
fn files_of_node(disk: &SimDisk) -> Files {
    let own = |path: &PathBuf| path.starts_with(DIR) && !path.ends_with(".lock");
    disk.files().into_iter().filter(|(path, _)| own(path)).collect()
}

/// Each old file exists with its content, here or with the old files.
fn assert_old_files_are_kept(disk: &SimDisk, before: &Files) {
    let now = files_of_node(disk);
    for (path, content) in before {
        let name = path.file_name();
        let is_kept = now.iter().any(|(path, found)| path.file_name() == name && found == content);
        assert!(is_kept, "{} is lost; there are {:?}", path.display(), now.keys());
    }
}

#[test]
fn after_a_power_cut_at_any_step_the_next_restore_succeeds() {
    for survivor in [false, true] {
        let machine = machine(survivor);
        let before = files_of_node(machine.disk());
        let copies = disks_during(&machine, || machine.block_on(restore(&machine)).unwrap());
        assert!(copies.len() > 50, "{} steps", copies.len());
        for (step, copy) in copies.into_iter().enumerate() {
            for seed in 0..4 {
                let found = Machine::with_disk(copy.crash(seed), Latency::None, seed);
                if survivor {
                    assert_old_files_are_kept(found.disk(), &before);
                }
                found.block_on(async {
                    let restored = restore(&found).await;
                    assert_eq!(restored, Ok(()), "step {step}, seed {seed}");
                    check(&found).await;
                });
                if survivor {
                    assert_old_files_are_kept(found.disk(), &before);
                }
            }
        }
    }
}

/// Restores on a new machine, and lets the change with this number fail. Returns the number of changes.
fn restore_with_fault(machine: &Machine, failing: Option<u64>) -> (Result<(), String>, u64) {
    let changes = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&changes);
    machine.disk().on_step(move |_, step| {
        let is_next = step.changes() && Some(counted.fetch_add(1, Ordering::SeqCst)) == failing;
        is_next.then_some(Fault::Fails(Errno::NOSPC))
    });
    let restored = machine.block_on(restore(machine));
    machine.disk().clear_hook();
    (restored, changes.load(Ordering::SeqCst))
}

#[test]
fn a_failed_step_changes_no_file_of_the_node_or_can_be_continued() {
    let (_, changes) = restore_with_fault(&machine(true), None);
    let mut failed = 0;
    for failing in 0..changes {
        let machine = machine(true);
        let before = files_of_node(machine.disk());
        let (restored, _) = restore_with_fault(&machine, Some(failing));
        machine.block_on(async {
            if restored.is_err() {
                failed += 1;
                let is_interrupted = async |disk: Arc<dyn Disk>| is_interrupted(&*disk, Path::new(DIR)).await;
                let is_installed = machine.disk().read(&Path::new(DIR).join("meta.properties"))
                    != before.get(&Path::new(DIR).join("meta.properties")).cloned();
                if !in_lane(&machine, is_interrupted).await.unwrap() && !is_installed {
                    let mut now = files_of_node(machine.disk());
                    now.retain(|path, _| !path.to_string_lossy().contains("/kraftlog.new/"));
                    assert!(now == before, "after a failure of change {failing}: {:?}", now.keys());
                }
            }
            let again = restore(&machine).await;
            assert_eq!(again, Ok(()), "after a failure of change {failing}");
            check(&machine).await;
        });
    }
    assert!(failed > 50, "{failed} of {changes} changes");
}

/// Plans on a machine, and returns the refusal. Nothing may be written.
fn refused(machine: &Machine, change: impl FnOnce(&mut RestoreRequest) + Send + 'static) -> RestoreError {
    let (before, rt) = (machine.disk().files(), machine.rt());
    let planned =
        machine.block_on(in_lane(machine, |disk| async move { plan(&*disk, &*rt, change).await.map(drop) }));
    assert_eq!(machine.disk().files(), before);
    planned.expect_err("the restore is refused")
}

#[test]
fn what_would_be_unsafe_is_refused() {
    let clean = || machine(false);
    let other_cluster = |request: &mut RestoreRequest| request.cluster_id = Some("other".into());
    let error = refused(&clean(), other_cluster);
    assert!(matches!(error, RestoreError::OtherCluster { .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::Refused);

    let error = refused(&clean(), |request| {
        request.elsewhere.push(CopyPosition {
            name: "b8.json".into(),
            cluster_id: None,
            directory_id: None,
            last_epoch: Epoch(11),
            end: Offset(1135),
            known_epoch: Epoch(11),
        });
    });
    assert!(matches!(error, RestoreError::NewerElsewhere { .. }), "{error}");

    let not_empty = clean();
    not_empty.disk().write(&Path::new(DIR).join("orders-0/00000000000000000000.log"), b"records").unwrap();
    let error = refused(&not_empty, |_| {});
    assert!(matches!(&error, RestoreError::NotEmpty { found, .. } if found == "orders-0"), "{error}");

    // The second disk was not mounted, and got a new identity.
    let error = refused(&machine(true), |request| request.config = config_with(&format!("{DIR},/disk2")));
    assert!(matches!(&error, RestoreError::DiskMissing { dir } if dir == Path::new("/disk2")), "{error}");

    let damaged = clean();
    let segment = Path::new("/copy/__cluster_metadata-0/00000000000000000889.log");
    let mut bytes = damaged.disk().read(segment).unwrap();
    bytes[5000] ^= 1;
    damaged.disk().write(segment, &bytes).unwrap();
    let error = refused(&damaged, |_| {});
    assert!(matches!(error, RestoreError::UnusableCopy { next: None, .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::Corrupt);
}

/// The restore failed when it moved the identity, after the new log was complete, and could not be finished.
#[test]
fn a_mount_point_in_the_place_of_the_old_log_is_refused() {
    for survivor in [false, true] {
        let machine = machine(survivor);
        machine.disk().make_dir(&part("lost+found")).unwrap();
        // The simulated disk has no mounts. Linux refuses every move between two of them, also of a file that does not exist.
        machine.disk().on_step(|_, step| {
            let is_mounted = |path: &Path| path.starts_with(part(""));
            let crosses = step.to.as_ref().is_some_and(|to| is_mounted(to) != is_mounted(&step.path));
            crosses.then_some(Fault::Fails(Errno::XDEV))
        });
        let error = refused(&machine, |_| {});
        assert!(
            matches!(&error, RestoreError::OtherMount { part: found, .. } if *found == part("")),
            "{error}"
        );
        assert_eq!(error.kind(), ErrorKind::Refused);
    }
}

/// As between btrfs subvolumes: only the move of a file that exists is refused.
#[test]
fn a_move_that_the_file_system_refuses_is_explained_and_can_be_finished() {
    for survivor in [false, true] {
        let machine = machine(survivor);
        machine.disk().on_step(|_, step| {
            let is_inside = |path: &Path| path.starts_with(part(""));
            let crosses = step.to.as_ref().is_some_and(|to| is_inside(to) != is_inside(&step.path));
            (crosses && !step.path.ends_with("kraftlog.no-file")).then_some(Fault::Fails(Errno::XDEV))
        });
        for _ in 0..2 {
            let error = machine.block_on(restore(&machine)).unwrap_err();
            assert!(error.contains("is a mount point"), "{error}");
        }
        machine.disk().clear_hook();
        machine.block_on(async {
            assert_eq!(restore(&machine).await, Ok(()));
            check(&machine).await;
        });
    }
}

#[test]
fn an_older_copy_is_used_only_on_request_and_its_losses_are_listed() {
    let machine = machine(true);
    let rt = machine.rt();
    let plan = machine.block_on(in_lane(&machine, |disk| async move {
        plan(&*disk, &*rt, |request| request.older_copy = Some(PathBuf::from(DIR))).await.unwrap()
    }));
    assert_eq!((plan.chosen().end, plan.chosen().last_epoch), (Offset(438), Epoch(9)));
    assert!(is_restored_epoch(plan.epoch()), "above what every copy knows");
    let missing = plan.missing().unwrap();
    assert_eq!((missing.from, missing.to), (Offset(438), Offset(1134)));
    let added = "config cleanup.policy of topic three-0: added".to_owned();
    assert!(missing.settings.contains(&added), "{missing:?}");
    assert_eq!(missing.changed_partitions, 26);

    let (rt, backend) = (machine.rt(), machine.backend());
    machine.block_on(in_lane(&machine, move |disk| async move {
        plan.execute(&*disk, &rt, backend, &mut |_| {}).await.unwrap();
        let restored = LogCopy::read(&*disk, Path::new(DIR)).await.unwrap();
        assert_eq!(restored.last_epoch, plan.epoch());
        assert_eq!(restored.end, Offset(438 + 3), "the voter set and the next producer id");
    }));
}

/// The controller was killed with 8 records that nobody else had. The reported loss began after them, and so it was too small.
#[test]
fn the_loss_begins_where_the_logs_differ_and_not_where_the_older_copy_ends() {
    let disk = SimDisk::new(FileSystem::Ext4, 1);
    put(&disk, "quorum-4.4.0/c1-running-after-truncation", Path::new("/copy"));
    put(&disk, OLD_CONTROLLER, Path::new(DIR));
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let rt = machine.rt();
    let plan = machine.block_on(in_lane(&machine, |disk| async move {
        plan(&*disk, &*rt, |request| request.older_copy = Some(PathBuf::from(DIR))).await.unwrap()
    }));
    assert_eq!((plan.chosen().end, plan.chosen().last_epoch), (Offset(438), Epoch(9)));
    let missing = plan.missing().unwrap();
    assert_eq!((missing.from, missing.epoch), (Offset(430), Epoch(10)));
}

/// `tokio::spawn` did not accept these futures.
#[test]
fn a_whole_restore_is_a_task_that_can_move_between_threads() {
    let machine = machine(true);
    let (rt, backend) = (machine.rt(), machine.backend());
    let disk = disk_of(&machine);
    let task: Client = Box::pin(async move {
        let dir = Path::new(DIR);
        assert!(!finish_interrupted(&*disk, &*rt, &config(), &mut |_| {}).await.unwrap());
        let request = RestoreRequest::find(&*disk, config(), &["/copy".into()], "here".into()).await.unwrap();
        let plan = RestorePlan::make(&*disk, &request, &mut || rt.random()).await.unwrap();
        plan.execute(&*disk, &rt, backend, &mut |_| {}).await.unwrap();
        assert_eq!(LogCopy::read(&*disk, dir).await.unwrap().last_epoch, plan.epoch());
        assert_eq!(discard_old_files(&*disk, dir).await.unwrap().len(), 1);
    });
    machine.block_on(task);
    machine.block_on(check(&machine));
}
