//! The thread of the executor makes no system call on a file of the node, from its start to its drop, except reads with `RWF_NOWAIT`.
//! strace shows the calls.
//!
//! The node also counts the ticks of a timer in each step. `tests/slow-disk` runs this on a disk whose every call takes 200 ms.

use crate::support::sim_node::state;
use crate::support::snapshots::commit_and_snapshot;
use crate::support::{Way, append_from_leader, big_batch, broker_config};
use kraftlog::bare_log::Isolation;
use kraftlog::node::{Node, StartOptions};
use kraftlog::{MetadataLog, Offset, SnapshotId};
use kraftlog_io::LocalExecutor;
use std::process::Command;
use std::time::{Duration, Instant};

/// Set for the child process: its directory.
const NODE_DIR: &str = "KRAFTLOG_TRACED_NODE";
/// Set by `tests/slow-disk`: a directory on that disk.
const SLOW_DISK: &str = "KRAFTLOG_SLOW_DISK";
const TICK: Duration = Duration::from_millis(10);
const APPENDS: i64 = 9;

async fn ticking<T>(name: &str, step: impl Future<Output = T>) -> T {
    let mut timer = tokio::time::interval(TICK);
    timer.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let (mut step, mut times) = (Box::pin(step), vec![Instant::now()]);

    let result = loop {
        tokio::select! {
            result = &mut step => break result,
            _ = timer.tick() => times.push(Instant::now()),
        }
    };

    let (ticks, possible) = (times.len() - 1, times[0].elapsed().as_millis() / TICK.as_millis() + 1);
    times.push(Instant::now());
    let gap = times.windows(2).map(|two| two[1] - two[0]).max().unwrap();
    println!("{name}: {ticks} of {possible} ticks; the longest gap has {} ms", gap.as_millis());
    // A step that blocks the thread gets one tick for each call, and misses 19. The rest is for a busy machine.
    assert!(
        std::env::var_os(SLOW_DISK).is_none() || ticks as u128 >= possible / 4,
        "{name} has blocked the thread"
    );
    result
}

async fn live(way: Way, executor: LocalExecutor, dir: &str) {
    let mut options = StartOptions::default();
    (options.executor, options.backend) = (Some(executor), way.choice());
    let config = broker_config(&format!("{dir}/data"), &format!("{dir}/metadata"));
    let node = ticking("start", Node::start_with(config, options)).await.unwrap();

    let mut config = node.log_config();
    (config.segment_bytes_max, config.tail_cache_bytes_max, config.disk_free_bytes_min) = (4096, 2048, 0);
    let (log, _) = ticking("open", MetadataLog::open(node.metadata_dir(), config)).await.unwrap();
    ticking("vote", log.quorum_state().write(&state(1, Some(2), None))).await.unwrap();

    let appends = async {
        for offset in 0..APPENDS {
            append_from_leader(&log, 1, big_batch(offset, 1, 1000)).await;
        }
    };
    ticking("appends and rolls", appends).await;
    assert_eq!(log.metrics().segments_rolled(), 2);

    ticking("read", log.read(Offset(0), Isolation::Uncommitted, 1)).await.unwrap();
    ticking("cached read", log.read(Offset(1), Isolation::Uncommitted, 1)).await.unwrap();
    ticking("truncation", log.truncate_to(Offset(4))).await.unwrap();
    ticking("snapshot", commit_and_snapshot(&log, SnapshotId::new(4, 1))).await;
    ticking("close", log.close()).await.unwrap();
    ticking("unlock", async { drop(node) }).await;
}

in_both_tasks! {
    fn no_file_is_used_on_the_thread_of_the_executor(way: Way) {
        if let Ok(dir) = std::env::var(NODE_DIR) {
            let thread = std::fs::read_link("/proc/thread-self").unwrap();
            println!("\nthread {}", thread.file_name().unwrap().display());
            return way.run(async |executor| live(way, executor, &dir).await);
        }
        // On a slow disk, the test runs without strace, which would itself wait for the disk and stop all threads meanwhile.
        if let Ok(disk) = std::env::var(SLOW_DISK) {
            return way.run(async |executor| live(way, executor, &format!("{disk}/{way:?}")).await);
        }
        if !Command::new("strace").arg("true").output().is_ok_and(|output| output.status.success()) {
            return kraftlog_not_run::not_run!("strace is not available");
        }

        let work = tempfile::tempdir().unwrap();
        let output = Command::new("strace")
            .args(["-f", "-y", "-s", "0", "-o", "calls"])
            .arg(std::env::current_exe().unwrap())
            .args(["--nocapture", "--exact", std::thread::current().name().unwrap()])
            .env(NODE_DIR, work.path().join("traced-node"))
            .env_remove("KRAFTLOG_IO")
            .current_dir(&work)
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");

        let printed = String::from_utf8(output.stdout).unwrap();
        let thread = printed.lines().find_map(|line| line.strip_prefix("thread "));
        check_calls(way, &std::fs::read_to_string(work.path().join("calls")).unwrap(), thread.unwrap());
    }
}

fn check_calls(way: Way, calls: &str, thread: &str) {
    let of_executor = || calls.lines().filter(|call| call.split(' ').next() == Some(thread));
    assert!(of_executor().count() > 0);
    // The flags of an unfinished call are in a later line.
    let cannot_wait = |call: &str| {
        call.contains("preadv2(") && (call.contains("RWF_NOWAIT") || call.contains("unfinished"))
    };
    let on_files =
        Vec::from_iter(of_executor().filter(|call| call.contains("traced-node") && !cannot_wait(call)));
    assert!(on_files.is_empty(), "{on_files:#?}");

    let is_on_segment = |call: &&str| call.contains("metadata-0/000") && call.contains(".log>");
    let plain_writes =
        calls.lines().filter(is_on_segment).filter(|call| call.contains("pwrite")).count() as i64;
    // The runtime's own submissions name the number of their entries.
    let is_ours = |call: &&str| call.contains("io_uring_enter(") && call.contains(&i32::MAX.to_string());
    let submissions = of_executor().filter(is_ours).count() as i64;

    println!("{way:?}: {submissions} calls of io_uring_enter, and {plain_writes} of pwrite on a segment");
    let (used, unused) =
        if way == Way::TaskUring { (submissions, plain_writes) } else { (plain_writes, submissions) };
    assert!(used >= APPENDS && unused == 0);
}
