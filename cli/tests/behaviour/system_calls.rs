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
    let choice = if backend == "uring" {
        kraftlog_io::BackendChoice::Uring
    } else {
        kraftlog_io::BackendChoice::Portable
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
fn with_uring_only_a_thread_that_blocks_for_its_append_makes_plain_calls() {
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
    // In the last step, the lane has a helper for plain calls.
    let plain: Vec<&str> = of_nodes.filter(|call| !is_removal(call) && !call.contains("/as-task/")).collect();
    // A client has the name of the program. Its append may have to replace the state file first.
    let is_of_append = |call: &&str| {
        call.contains("<kraftlog> ")
            && [".log>", "index>", "kraftlog.state", "metadata-0>"].iter().any(|file| call.contains(file))
    };
    assert!(plain.iter().all(is_of_append), "{plain:#?}");
    assert!(plain.iter().any(|call| call.contains("pwritev")), "no client has written its own append");

    // Two for each of two processes and of four opens, and one for each snapshot that is written or read: 15.
    // The second cluster needs 8 more, and the last step 5.
    let rings = calls.matches("io_uring_setup(").count();
    assert!((1..=15 + 8 + 5).contains(&rings), "{rings} rings in two processes");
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
