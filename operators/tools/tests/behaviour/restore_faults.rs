//! Restores from copies that have lost something, and into directories that somebody else has changed.

use crate::restore::{config, machine, put, restore};
use crate::support::batch;
use crate::support::sim_node::{DIR, both, in_lane, part, state, try_open_in};
use kraftlog_core::{Epoch, LogConfig, Offset, Preallocation};
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use kraftlog_io::{Disk, Op, OpenHow};
use kraftlog_tools::restore::{
    LogCopy, RestoreError, RestorePlan, RestoreRequest, finish_interrupted, is_interrupted,
};
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const COPY: &str = "/copy/__cluster_metadata-0";
const LAST_SEGMENT: &str = "/copy/__cluster_metadata-0/00000000000000001037.log";

async fn request(disk: &dyn Disk, from: &str) -> Result<RestoreRequest, RestoreError> {
    RestoreRequest::find(disk, config(), &[PathBuf::from(from)], "here".into()).await
}

/// The plan for the copy, if every random number is `random`.
fn plan(machine: &Machine, random: u64) -> Result<RestorePlan, RestoreError> {
    machine.block_on(in_lane(machine, move |disk| async move {
        let request = request(&*disk, "/copy").await?;
        RestorePlan::make(&*disk, &request, &mut || random).await
    }))
}

fn write_vote(machine: &Machine, path: &Path, epoch: i32) {
    let vote = format!(
        r#"{{"leaderId":-1,"leaderEpoch":{epoch},"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}}"#
    );
    machine.disk().write(path, vote.as_bytes()).unwrap();
}

/// An operator restored the only copy again, because the first attempt had a wrong address. Brokers that had followed the first
/// one kept records that the second one never had.
#[test]
fn two_restores_of_one_copy_have_different_epochs() {
    let machine = machine(false);
    assert_ne!(plan(&machine, 5).unwrap().epoch(), plan(&machine, 6).unwrap().epoch());
}

#[test]
fn the_new_epoch_is_above_a_vote_whose_log_is_lost() {
    let machine = machine(true);
    let files = machine.disk().files().into_keys().filter(|path| path.starts_with(part("")));
    for path in files.filter(|path| path.extension().is_some_and(|end| end == "log" || end == "checkpoint")) {
        machine.disk().remove_file(&path).unwrap();
    }
    write_vote(&machine, &part("quorum-state"), 1_500_000);
    assert!(plan(&machine, 1).unwrap().epoch() > Epoch(2_000_000));
}

#[test]
fn a_restored_quorum_has_epochs_left_for_its_elections() {
    let machine = machine(false);
    write_vote(&machine, &Path::new(COPY).join("quorum-state"), i32::MAX - 1_100_000);
    assert!(matches!(plan(&machine, 1), Err(RestoreError::NoEpochLeft)));
}

/// A copy over the network was interrupted, and the operator restored it without noticing. The files beside the log say what is
/// missing.
#[test]
fn a_copy_that_has_lost_its_end_is_used_only_on_request() {
    let machine = machine(false);
    assert_eq!(plan(&machine, 1).unwrap().chosen().lost_end, None);
    let refused = |end: i64| {
        let error = plan(&machine, 1).unwrap_err();
        let is_expected = matches!(
            &error,
            RestoreError::Incomplete { end: found, known: Offset(1134), .. } if *found == Offset(end)
        );
        assert!(is_expected, "{error}");
        machine.block_on(in_lane(&machine, move |disk| async move {
            let mut request = request(&*disk, "/copy").await.unwrap();
            request.older_copy = Some(PathBuf::from("/copy"));
            let plan = RestorePlan::make(&*disk, &request, &mut || 1).await.unwrap();
            assert_eq!((plan.chosen().end, plan.chosen().lost_end), (Offset(end), Some(Offset(1134))));
        }));
    };
    let bytes = machine.disk().read(Path::new(LAST_SEGMENT)).unwrap();
    let mut half = bytes.clone();
    half[5000..].fill(0);
    machine.disk().write(Path::new(LAST_SEGMENT), &half).unwrap();
    refused(1101);
    machine.disk().remove_file(Path::new(LAST_SEGMENT)).unwrap();
    refused(1090);
}

/// A saved `__cluster_metadata-0` can be that of any cluster.
#[test]
fn a_copy_without_an_identity_is_used_only_with_the_cluster_id() {
    let machine = machine(true);
    machine.disk().remove_file(Path::new("/copy/meta.properties")).unwrap();
    let error = plan(&machine, 1).unwrap_err();
    assert!(matches!(&error, RestoreError::NoClusterId { dir } if dir == Path::new("/copy")), "{error}");
}

/// A controller that still leads the cluster appends to the copy.
#[test]
fn a_copy_that_grows_after_it_was_read_is_refused() {
    let machine = machine(false);
    let (rt, backend) = (machine.rt(), machine.backend());
    let restored = machine.block_on(in_lane(&machine, move |disk| async move {
        let request = request(&*disk, "/copy").await?;
        let segment = disk.open(Path::new(LAST_SEGMENT), OpenHow::Write).await?;
        let end = disk.stat(Path::new(LAST_SEGMENT)).await?.unwrap().len;
        segment.write_at(end, vec![vec![1; 100].into()]).await?;
        let plan = RestorePlan::make(&*disk, &request, &mut || rt.random()).await?;
        plan.execute(&*disk, &rt, backend, &mut |_| {}).await
    }));
    assert!(matches!(restored, Err(RestoreError::LogChanged { .. })), "{restored:?}");
    assert!(machine.disk().files().into_keys().all(|path| !path.starts_with(DIR)), "the new log is removed");
}

/// An open reads only the head of a snapshot.
#[test]
fn a_snapshot_that_is_damaged_on_its_way_does_not_become_the_log_of_the_node() {
    let machine = machine(false);
    let plan = plan(&machine, 1).unwrap();
    let id = plan.chosen().snapshot().unwrap().id;
    let path = Path::new(COPY).join(format!("{id}.checkpoint"));
    let mut bytes = machine.disk().read(&path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    machine.disk().write(&path, &bytes).unwrap();
    let (rt, backend) = (machine.rt(), machine.backend());
    let restored = machine.block_on(in_lane(&machine, move |disk| async move {
        plan.execute(&*disk, &rt, backend, &mut |_| {}).await
    }));
    assert!(matches!(restored, Err(RestoreError::ResultDamaged(_))), "{restored:?}");
    assert!(machine.disk().files().into_keys().all(|path| !path.starts_with(DIR)), "the new log is removed");
}

#[test]
fn a_copy_in_the_directory_of_an_unfinished_restore_is_not_deleted() {
    let machine = machine(false);
    let stage = part("kraftlog.new");
    put(machine.disk(), "quorum-4.4.0/b9-broker-stopped", &stage);
    let before = machine.disk().files();
    let found = machine.block_on(in_lane(&machine, |disk| async move {
        request(&*disk, part("kraftlog.new").to_str().unwrap()).await.map(drop)
    }));
    assert!(matches!(found, Err(RestoreError::Unfinished { .. })), "{found:?}");
    assert_eq!(machine.disk().files(), before);
}

/// The power failed while old files were moved away. Then the operator formatted the directory with Kafka's tool, started the
/// node, and found the command to finish the restore.
#[test]
fn files_that_appear_during_an_interruption_replace_nothing() {
    let machine = machine(true);
    let segment = part("00000000000000000000.log");
    let old = machine.disk().read(&segment).unwrap();
    let taken: Arc<Mutex<Option<SimDisk>>> = Arc::default();
    let copies = Arc::clone(&taken);
    machine.disk().on_step(move |disk, step| {
        let is_last = step.to.as_ref().is_some_and(|to| to.ends_with("kraftlog.old-1/quorum-state"));
        if step.op == Op::Rename && is_last {
            copies.lock().unwrap().get_or_insert_with(|| disk.fork(1));
        }
        None
    });
    machine.block_on(restore(&machine)).unwrap();
    let machine = Machine::with_disk(taken.lock().unwrap().take().unwrap(), Latency::None, 1);
    machine.disk().write(&segment, b"a new log").unwrap();
    let (rt, dir) = (machine.rt(), Path::new(DIR));
    machine.block_on(in_lane(&machine, move |disk| async move {
        assert!(is_interrupted(&*disk, dir).await.unwrap());
        let finished = finish_interrupted(&*disk, &*rt, &config(), &mut |_| {}).await;
        let error = finished.unwrap_err();
        assert!(matches!(&error, RestoreError::InTheWay { .. }), "{error}");
        // The operator follows the advice.
        disk.rename(&part("00000000000000000000.log"), Path::new("/moved.log")).await.unwrap();
        finish_interrupted(&*disk, &*rt, &config(), &mut |_| {}).await.unwrap();
        assert!(LogCopy::read(&*disk, dir).await.unwrap().last_epoch > Epoch(1_000_000));
    }));
    assert!(machine.disk().read(&part("kraftlog.old-1/00000000000000000000.log")).unwrap() == old);
    assert_eq!(machine.disk().read(Path::new("/moved.log")).unwrap(), b"a new log");
}

#[test]
fn a_copy_to_which_a_leader_appends_is_refused_with_any_preallocation() {
    for preallocation in [Preallocation::None, Preallocation::Extend(4 << 20), Preallocation::Zeroed(4 << 20)]
    {
        let machine = machine(false);
        let (rt, backend) = (machine.rt(), machine.backend());
        let restored = machine.block_on(async {
            let mut config = LogConfig::default();
            config.preallocation = preallocation;
            let (live, _) = try_open_in(&machine, "/copy", config).await.unwrap();
            let epoch = Epoch(live.last_epoch().0 + 1);
            live.quorum_state().write(&state(epoch.0, Some(9), None)).await.unwrap();
            live.initialize_leader_epoch(epoch).await.unwrap();
            let append =
                async || live.append_as_leader(epoch, batch(0, epoch.0, 1)).unwrap().durable().await.unwrap();
            for _ in 0..100 {
                append().await;
            }
            machine.rt().sleep(Duration::from_secs(1)).await;
            let ended = Cell::new(false);
            let restore = async {
                let restored = in_lane(&machine, move |disk| async move {
                    let request = request(&*disk, "/copy").await?;
                    let plan = RestorePlan::make(&*disk, &request, &mut || rt.random()).await?;
                    assert!(plan.chosen().torn.is_none(), "prepared space is no torn write");
                    plan.execute(&*disk, &rt, backend, &mut |_| {}).await.map(drop)
                })
                .await;
                ended.set(true);
                restored
            };
            let appends = async {
                while !ended.get() {
                    machine.rt().sleep(Duration::from_millis(500)).await;
                    append().await;
                }
            };
            both(restore, appends).await.0
        });
        assert!(matches!(restored, Err(RestoreError::LogChanged { .. })), "{preallocation:?}: {restored:?}");
    }
}
