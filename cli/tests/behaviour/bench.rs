//! `kraftlog bench`: the verdict on a disk, and the files that it must not leave. No test looks at a duration.

use super::support::{DYNAMIC, Place, Running, ending_signals, left_overs};
use kraftlog_core::bare_log::MetadataDir;
use kraftlog_core::{LogConfig, MetadataLog};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use rustix::process::Signal;
#[cfg(target_os = "linux")]
use {super::support::kraftlog, std::path::Path, std::process::Command, std::time::Duration};

#[test]
fn a_disk_gets_a_verdict_and_no_file_is_left() {
    let place = Place::on_disk("");
    let ran = place.run(&["bench", ".", "--seconds", "1"]);
    assert!([0, 1].contains(&ran.code), "{}{}", ran.out, ran.err);
    assert!(ran.out.contains("This disk is "), "{}", ran.out);
    let before = place.tree();
    let ran = place.run(&["bench", ".", "--seconds", "1", "--output", "json"]);
    let report: serde_json::Value = serde_json::from_str(&ran.out).unwrap();
    assert_eq!(report["verdict"] != "good", ran.code == 1, "{report}");
    for name in ["appendMicros", "voteMicros", "plainCallsMicros"] {
        assert!(report[name]["count"].as_u64().unwrap() > 0, "{report}");
        assert!(report[name]["p50"].as_u64() <= report[name]["p99"].as_u64(), "{report}");
    }
    assert!(report["appendsPerSecond"]["value"].as_u64().unwrap() > 0, "{report}");
    assert_eq!(place.tree(), before);
}

/// A user stopped `bench` with Ctrl-C. The Kafka of that directory did not start again: it refused the name of a directory.
#[test]
fn a_signal_leaves_no_files() {
    let place = Place::on_disk("");
    for signal in ending_signals() {
        let bench = Running::start(&mut place.command(&["bench", "."]), place.root.path());
        bench.send(signal);
        assert_eq!(bench.ended_by(), Some(signal.as_raw()));
        assert!(left_overs(place.root.path()).is_empty(), "{signal:?} left files");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn with_nohup_it_continues_after_the_terminal_is_closed() {
    let place = Place::on_disk("");
    let mut command = Command::new("sh");
    command.args(["-c", "trap '' HUP; exec \"$0\" bench ."]).arg(kraftlog().get_program());
    let bench = Running::start(command.current_dir(place.root.path()), place.root.path());
    bench.send(Signal::HUP);
    // Long enough to end by the first signal.
    std::thread::sleep(Duration::from_millis(200));
    bench.send(Signal::TERM);
    assert_eq!(bench.ended_by(), Some(Signal::TERM.as_raw()));
}

#[test]
fn the_files_of_a_killed_run_disturb_no_node_and_the_next_run_removes_them() {
    let place = Place::on_disk(DYNAMIC);
    assert_eq!(place.format(&["--standalone"]).code, 0);
    let partition = place.path("d1/__cluster_metadata-0");
    let seen = || {
        let commands: [&[&str]; 3] = [&["info", "-c", "F"], &["check-start", "-c", "F"], &["dump", "d1"]];
        commands.map(|args| place.run(args)).map(|ran| (ran.code, ran.out, ran.err))
    };
    let before = seen();
    let bench = Running::start(&mut place.command(&["bench", "d1"]), &partition);
    // It still exists, but does not end before the next run.
    bench.send(Signal::STOP);
    let files = left_overs(&partition);
    place.run(&["bench", "d1", "--seconds", "1"]);
    assert_eq!(left_overs(&partition), files, "the files of a running command");
    bench.send(Signal::KILL);
    bench.ended_by();
    assert_eq!(left_overs(&partition), files);
    assert_eq!(seen(), before);
    let dir = block_on(MetadataDir::open(&place.path("d1"), BackendChoice::Portable)).unwrap();
    let (log, _) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
    log.close_blocking().unwrap();
    place.run(&["bench", "d1", "--seconds", "1"]);
    assert!(left_overs(&partition).is_empty());
}

/// A user saw "good for a controller" for a directory in memory.
#[cfg(target_os = "linux")]
#[test]
fn a_directory_in_memory_is_a_finding() {
    let place = Place::new("");
    let memory = "/dev/shm";
    if !Path::new(memory).is_dir() {
        kraftlog_not_run::not_run!("{memory} does not exist");
        return;
    }
    let ran = place.run(&["bench", memory]);
    assert_eq!(ran.code, 1, "{}{}", ran.out, ran.err);
    assert!(ran.err.starts_with("/dev/shm is in memory, not on a disk: "), "{}", ran.err);
}

/// Kafka does not start if it finds an unknown directory in a log directory.
#[test]
fn the_data_directory_of_a_broker_is_refused() {
    let place = Place::new("");
    std::fs::create_dir(place.path("data")).unwrap();
    std::fs::write(place.path("data/meta.properties"), "version=1\n").unwrap();
    let ran = place.run(&["bench", "data"]);
    assert_eq!(ran.code, 5, "{}{}", ran.out, ran.err);
    assert!(ran.err.starts_with("data belongs to a broker, "), "{}", ran.err);
}

#[test]
fn only_a_directory_is_measured_and_it_has_the_name_that_the_user_gave() {
    let place = Place::new("");
    let ran = place.run(&["bench", "missing"]);
    assert_eq!(ran.code, 3, "{}", ran.err);
    assert_eq!(ran.err, "could not measure missing: No such file or directory (os error 2)\n");
    assert!(!place.path("missing").exists());
    let ran = place.run(&["bench", "F"]);
    assert_eq!(ran.code, 3, "{}", ran.err);
    assert_eq!(ran.err, "could not measure F: it is a file; name a directory on the disk\n");
}
