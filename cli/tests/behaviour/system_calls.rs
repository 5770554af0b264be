//! The demo under strace: which system calls it makes, and what happens if the kernel refuses the submissions of a ring.

use super::support::{Place, Ran, kraftlog};
use std::process::Command;

/// Plain calls that write, sync, read, rename, or remove a file. Some architectures do not have those with `?`.
const FILE_CALLS: &str = "write,writev,pwrite64,pwritev,pwritev2,fsync,fdatasync,?sync_file_range,fallocate,\
    pread64,preadv2,?rename,?renameat,renameat2,?unlink,unlinkat";

/// The result of the demo and its calls; `None` if this machine has no strace or not this back end.
fn traced(backend: &str, options: &[&str]) -> Option<(Ran, String)> {
    if !Command::new("strace").arg("true").output().is_ok_and(|output| output.status.success()) {
        kraftlog_not_run::not_run!("strace is not available");
        return None;
    }
    let place = Place::new("");
    let choice = if backend == "portable" {
        kraftlog_io::BackendChoice::Portable
    } else {
        kraftlog_io::BackendChoice::Uring
    };
    if let Err(error) = kraftlog_io::BackendReport::expected(place.root.path(), choice) {
        kraftlog_not_run::not_run!("{error}");
        return None;
    }
    let output = Command::new("strace")
        .args(["-f", "-y", "-Y", "-s", "0", "-o", "calls"])
        .args(options)
        // A demo that hangs must not stop all tests.
        .args(["timeout", "-s", "KILL", "600"])
        .arg(kraftlog().get_program())
        .args(["demo", "--records", "5000", "--tasks", "16", "--dir", "the-node"])
        .env("KRAFTLOG_IO", backend)
        .current_dir(place.root.path())
        .output();
    Some((output.unwrap().into(), std::fs::read_to_string(place.path("calls")).unwrap()))
}

#[test]
fn with_uring_only_the_helper_of_a_task_makes_plain_calls() {
    let trace = format!("trace={FILE_CALLS},io_uring_setup");
    let Some((_, calls)) = traced("portable", &["-e", &trace]) else { return };
    for seen in ["the-node", ".log>", ".part>", ".tmp>"] {
        assert!(calls.contains(seen), "strace does not show the plain calls for {seen}");
    }
    assert!(!calls.contains("io_uring_setup("));

    let Some((ran, calls)) = traced("uring", &["-e", &trace]) else { return };
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    // The command itself removes the temporary directory of the other nodes.
    let is_removal = |call: &str| call.contains("unlinkat(") && call.contains("kraftlog.tmp-");
    let of_nodes = calls.lines().filter(|call| call.contains("the-node") && !call.contains("/.lock"));
    // In the last two steps, the lane has a helper for plain calls.
    let plain: Vec<&str> = of_nodes.filter(|call| !is_removal(call) && !call.contains("/as-task/")).collect();
    assert!(plain.is_empty(), "{plain:#?}");

    // Two for each of two processes and of 13 starts, one for each of 14 snapshots that are written or read,
    // and that of tokio-uring.
    let rings = calls.matches("io_uring_setup(").count();
    assert!((1..=2 * (2 + 13) + 14 + 1).contains(&rings), "{rings} rings in two processes");
}

#[test]
fn without_a_choice_the_demo_appends_through_the_ring_of_its_runtime() {
    let Some((demanded, _)) = traced("uring", &["-e", "trace=none"]) else { return };
    if !demanded.out.contains("through the ring of its runtime")
        || kraftlog_io::probe::seccomp_risk().is_some()
    {
        return kraftlog_not_run::not_run!("a task cannot use a ring here, or only on demand");
    }

    let Some((ran, calls)) = traced("", &["-e", "trace=io_uring_enter"]) else { return };
    ran.expect(0, "back end: portable (a task").expect(0, "back end: uring (a task");

    // The thread of the runtime has the name of the program. A group has at most one append of each task.
    let submissions = calls.matches("<kraftlog> io_uring_enter(").count();
    assert!(submissions >= 500 / 16, "{submissions} submissions for 500 appends of 16 tasks");
}

/// A read waited for ever after one submission had failed.
#[test]
fn refused_submissions_are_repeated() {
    for errno in ["EAGAIN", "EINTR", "EBUSY"] {
        let inject = format!("inject=io_uring_enter:error={errno}:when=1+7");
        let Some((ran, calls)) = traced("uring", &["-e", "trace=io_uring_enter", "-e", &inject]) else {
            return;
        };
        assert_eq!(ran.code, 0, "{errno}: {}{}", ran.out, ran.err);
        assert!(calls.matches("(INJECTED)").count() > 5, "{calls}");
    }
}
