//! All back ends have the same behaviours. A back end or a test that is not available here is reported as not
//! run, never as passed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use kraftlog_io::conformance::{Behaviour, Outcome, behaviours};
use kraftlog_io::rt::block_on;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog_io::{BackendChoice, BackendError, LaneFn, OpenHow, PortableDisk, ThreadRt, atomic};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{TryRecvError, channel};
use std::time::Duration;

/// These use `/dev/full` and `/dev/null`, which a simulated disk does not have.
const NEED_DEVICES: [&str; 2] = [
    "an_append_to_a_full_disk_fails_without_a_call_of_the_hook",
    "a_failed_sync_after_a_complete_write_is_a_failed_sync",
];

/// Root leaves the permissions to `every_behaviour_is_the_same_for_a_user_who_is_not_root`.
fn behaviours_of_this_user() -> impl Iterator<Item = &'static Behaviour> {
    let is_root = rustix::process::geteuid().is_root();
    behaviours().iter().filter(move |behaviour| {
        !is_root || behaviour.name != "a_missing_permission_is_an_error_with_the_path"
    })
}

/// Runs the complete list on one back end, each test on its own lane.
fn run(choice: BackendChoice, backend: &str) {
    let mut held = 0;
    for behaviour in behaviours_of_this_user() {
        let dir = tempfile::tempdir().unwrap();
        let rt = match ThreadRt::open(dir.path(), choice) {
            Ok((rt, report)) => {
                assert_eq!(report.backend, backend);
                rt
            }
            Err(BackendError::Unsupported { reason }) => {
                kraftlog_not_run::not_run!("back end {backend}: {reason}");
                return;
            }
            Err(error) => panic!("{backend}: {error:?}"),
        };
        let (answer, answered) = channel();
        let (run, path) = (behaviour.run, dir.path().to_path_buf());
        rt.spawn_lane(
            "conformance",
            dir.path(),
            Box::new(move |disk| {
                Box::pin(async move {
                    let backend = disk.backend();
                    let _ = answer.send((backend, run(disk, path).await));
                })
            }),
        )
        .unwrap();
        match answered.recv() {
            Ok((on, Outcome::Held)) => {
                assert_eq!(on, backend);
                held += 1;
            }
            Ok((_, Outcome::NotRun(reason))) => {
                kraftlog_not_run::not_run!("{backend}: {}: {reason}", behaviour.name)
            }
            Err(_) => panic!("{backend} does not hold: {} (its panic is above)", behaviour.name),
        }
    }
    println!("{backend}: {held} of {} behaviours held", behaviours().len());
}

#[test]
fn portable_has_every_behaviour() {
    run(BackendChoice::Portable, "portable");
}

#[test]
fn uring_has_every_behaviour() {
    run(BackendChoice::Uring, "uring");
}

#[test]
fn sim_has_every_behaviour() {
    let mut held = 0;
    for file_system in [FileSystem::Weak, FileSystem::Ext4] {
        for latency in [Latency::None, Latency::Between(1, 50)] {
            for behaviour in
                behaviours_of_this_user().filter(|behaviour| !NEED_DEVICES.contains(&behaviour.name))
            {
                let disk = SimDisk::new(file_system, 1);
                let dir = Path::new("/conformance");
                disk.make_dir(dir).unwrap();
                let machine = Machine::with_disk(disk, latency, 1);
                let (answer, answered) = channel();
                let run = behaviour.run;
                let lane: LaneFn = Box::new(move |disk| {
                    Box::pin(async move {
                        assert_eq!(disk.backend(), "sim");
                        let _ = answer.send(run(disk, dir.to_path_buf()).await);
                    })
                });
                machine.rt().spawn_lane("conformance", dir, lane).unwrap();
                machine.block_on(async {
                    // The lane has ended when its sender is dropped, even if it waits for the clock.
                    while answered.try_recv().map(|outcome| report(behaviour.name, outcome, &mut held))
                        == Err(TryRecvError::Empty)
                    {
                        machine.rt().sleep(Duration::from_millis(1)).await;
                    }
                });
            }
        }
    }
    println!("sim: {held} of {} behaviours held", 4 * behaviours().len());
    assert!(held >= 4 * (behaviours().len() - 3), "only {held} held");
}

fn report(name: &str, outcome: Outcome, held: &mut usize) {
    match outcome {
        Outcome::Held => *held += 1,
        Outcome::NotRun(reason) => kraftlog_not_run::not_run!("sim: {name}: {reason}"),
    }
}

/// A disk cannot return a mode, so this test reads the files directly.
#[test]
fn files_have_the_requested_mode_also_if_a_temporary_file_existed() {
    let dir = tempfile::tempdir().unwrap();
    let disk = PortableDisk::new();
    let mode = |path: &Path| std::fs::metadata(path).unwrap().permissions().mode() & 0o777;
    let path = dir.path().join("file");
    block_on(async {
        let left_over = atomic::temporary(&path);
        let file = disk.open(&left_over, OpenHow::CreateNew { mode: 0o640 }).await.unwrap();
        assert_eq!(mode(&left_over), 0o640);
        file.set_mode(0o400).await.unwrap();
        assert_eq!(mode(&left_over), 0o400);
        atomic::replace(&*disk, &path, b"content", 0o600).await.unwrap();
        assert_eq!(mode(&path), 0o600);
    });
}

/// Permissions do not restrict root, so the tests about permissions need another user.
#[test]
fn every_behaviour_is_the_same_for_a_user_who_is_not_root() {
    if !rustix::process::geteuid().is_root() {
        // The tests above already ran as such a user.
        return;
    }
    const NOBODY: u32 = 65534;
    let exe = std::env::current_exe().unwrap();
    let home = tempfile::tempdir().unwrap();
    std::fs::set_permissions(home.path(), PermissionsExt::from_mode(0o777)).unwrap();
    // A copy, because other users cannot read a build directory in root's home.
    let copy = home.path().join("conformance");
    // Not with `std::fs::copy`: a child that another test starts meanwhile would inherit the open copy, which then cannot run.
    assert!(Command::new("cp").arg("-p").args([&exe, &copy]).status().unwrap().success());
    let output = Command::new(&copy)
        .args(["has_every_behaviour", "--nocapture", "--test-threads=1"])
        .env("TMPDIR", home.path())
        .current_dir(home.path())
        .uid(NOBODY)
        .gid(NOBODY)
        .output();
    match output {
        Ok(output) => {
            let text = String::from_utf8_lossy(&output.stdout);
            println!("{text}");
            assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
            let all_held = format!("sim: {} of", 4 * (behaviours().len() - NEED_DEVICES.len()));
            assert!(text.contains(&all_held), "the child has left out the permissions: {text}");
            assert!(text.contains("3 passed"), "the child ran something else: {text}");
        }
        Err(error) => kraftlog_not_run::not_run!("the list as another user than root: {error}"),
    }
}
