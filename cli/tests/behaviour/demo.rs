//! `kraftlog demo`: it works with every back end of this machine, and refuses unsuitable directories.

use super::support::{Place, Ran, Running, kraftlog, left_overs};
use rustix::process::Signal;
use std::process::Command;

const KAFKA_BATCH_BYTES_MAX: u64 = 8 * 1024 * 1024;

#[test]
fn all_checks_pass_with_every_back_end() {
    for backend in ["portable", "uring", "auto", ""] {
        let place = Place::new("");
        let ran: Ran = place
            .command(&["demo", "--records", "5000", "--tasks", "16", "--output", "json"])
            .env("KRAFTLOG_IO", backend)
            .env("TMPDIR", place.root.path())
            .output()
            .unwrap()
            .into();
        if backend == "uring" && ran.err.contains("io_uring") && ran.code == 3 {
            kraftlog_not_run::not_run!("{}", ran.err);
            continue;
        }
        assert_eq!(ran.code, 0, "{backend}: {}{}", ran.out, ran.err);
        let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
        assert_eq!(report["ok"], true, "{report}");
        let names: Vec<&str> =
            report["steps"].as_array().unwrap().iter().map(|step| step["name"].as_str().unwrap()).collect();
        assert_eq!(
            names[..9],
            ["format", "open", "lead", "append", "freeze", "kill", "recover", "load", "close"]
        );
        assert_eq!(names[9..], ["identity", "bootstrap", "image", "task", "alternative"]);
        assert!(report["steps"][12]["reason"].as_str().unwrap().contains("a task of the caller"), "{report}");
        assert!(report["steps"][5]["acknowledged"].as_u64().unwrap() >= 100, "{report}");
        assert_eq!(report["steps"][6]["missing"], 0, "{report}");
        assert_eq!(report["steps"][9]["clusterId"], report["steps"][0]["clusterId"], "{report}");
        assert_eq!(report["steps"][11]["users"], 12_000, "{report}");

        let places = if backend == "uring" { [13, 12] } else { [12, 13] };
        let [portable, uring] = places.map(|at| &report["steps"][at]);
        assert_eq!(portable["backend"], "portable", "{report}");

        let is_overridden = uring["reason"].as_str().unwrap().starts_with("KRAFTLOG_IO chooses");
        assert_eq!(is_overridden, matches!(backend, "portable" | "auto"), "{backend}: {uring}");
        assert_eq!(uring["records"], if uring["backend"].is_null() { 0 } else { 5000 }, "{uring}");

        let batches: Vec<u64> = serde_json::from_value(report["steps"][10]["batchBytes"].clone()).unwrap();
        assert!(batches.iter().sum::<u64>() > KAFKA_BATCH_BYTES_MAX, "{batches:?}");
        assert!(batches.iter().all(|bytes| *bytes <= KAFKA_BATCH_BYTES_MAX), "{batches:?}");
        assert!(left_overs(place.root.path()).is_empty(), "the demo left files");
    }
}

#[test]
fn a_signal_leaves_no_files() {
    let place = Place::new("");
    let root = place.root.path();
    let demo = Running::start(place.command(&["demo"]).env("TMPDIR", root), root);
    demo.send(Signal::TERM);
    assert_eq!(demo.ended_by(), Some(Signal::TERM.as_raw()));
    assert!(left_overs(root).is_empty(), "the demo left files");
}

#[test]
fn a_named_directory_is_kept_and_one_with_files_is_refused() {
    let place = Place::new("");
    let args = ["demo", "--records", "1000", "--tasks", "4", "--dir", "here"];
    let ran = place.run(&args);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    assert!(ran.out.ends_with("run `kraftlog dump here`.\n"), "{}", ran.out);
    assert_eq!(ran.out.contains("debug build"), cfg!(debug_assertions), "{}", ran.out);
    assert!(place.path("here/__cluster_metadata-0/00000000000000000000.log").exists());
    assert!(left_overs(&place.path("here")).is_empty(), "the other nodes left files");
    let before = place.tree();
    let ran = place.run(&args);
    assert_eq!(ran.code, 5, "{}", ran.err);
    assert!(ran.err.starts_with("here is not empty"), "{}", ran.err);
    assert_eq!(place.tree(), before);
    assert_eq!(place.run(&["demo", "--records", "x"]).code, 2, "usage");
}

/// An operator saw: "The disk was full, and the demo left an incomplete directory."
#[test]
fn a_full_disk_is_reported_and_the_demo_leaves_no_files() {
    let place = Place::new("");
    let before = place.tree();
    let ran: Ran = Command::new("sh")
        .args(["-c", "ulimit -f 0; exec \"$0\" demo --dir here"])
        .arg(kraftlog().get_program())
        .env("KRAFTLOG_IO", "portable")
        .current_dir(place.root.path())
        .output()
        .unwrap()
        .into();
    assert_eq!(ran.code, 3, "{}{}", ran.out, ran.err);
    assert!(ran.err.contains("could not write here/") && ran.err.contains("ulimit -f"), "{}", ran.err);
    assert_eq!(place.tree(), before, "the demo left files");
}
