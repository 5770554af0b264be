//! Prepared space never makes the active segment longer than a segment, or a file of this process, may become.

use crate::support::{Place, Way, big_batch, chain, run_on, wait};
use kraftlog::bare_log::AppendError;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, Preallocation};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::time::Duration;

const HAS_OWN_PROCESS: &str = "KRAFTLOG_TEST_HAS_OWN_PROCESS";

fn leader(place: &Place, preallocation: Preallocation, segment_bytes_max: u64) -> MetadataLog {
    let mut config = LogConfig::default();
    (config.preallocation, config.segment_bytes_max) = (preallocation, segment_bytes_max);
    let log = place.open_with(config).0;
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    log
}

/// The log writes zeros in a pause.
fn append_and_pause(place: &Place, log: &MetadataLog, bytes: usize) -> Result<(), AppendError> {
    log.append_and_wait(Epoch(1), big_batch(0, 1, bytes))?;
    place.run(place.rt.sleep(Duration::from_millis(25)));
    Ok(())
}

on_every_backend! {
    fn no_file_is_longer_than_the_largest_segment(place: &Place) {
        for preallocation in [LogConfig::default().preallocation, Preallocation::Extend(4 << 20)] {
            let place = place.another();
            let log = leader(&place, preallocation, 500_000);

            for bytes in [1000, 29_000, 100_000, 200_000, 1000] {
                append_and_pause(&place, &log, bytes).unwrap();
                assert!(place.len(&place.segment(0)) <= 500_000, "{preallocation:?}, after {bytes} bytes");
            }
            assert_eq!(place.len(&place.segment(0)), 500_000 / 512 * 512);
        }
    }
}

/// `SIGXFSZ` ended a process whose segment had 87 KB, under a limit of 1 MiB. This process does not ignore that signal.
fn fill_a_segment_up_to_the_limit(place: &Place) {
    let unlimited = getrlimit(Resource::Fsize);
    let log = leader(place, LogConfig::default().preallocation, 1 << 30);
    setrlimit(Resource::Fsize, Rlimit { current: Some(1_000_000), ..unlimited }).unwrap();

    let refused = (0..11).find_map(|_| append_and_pause(place, &log, 99_000).err()).unwrap();
    assert!(
        matches!(refused, AppendError::NoSpace { .. }) && chain(&refused).contains("ulimit -f"),
        "{}",
        chain(&refused)
    );
    assert_eq!(log.end_offset(), Offset(10));
    append_and_pause(place, &log, 1000).unwrap();

    // As the message advises.
    setrlimit(Resource::Fsize, unlimited).unwrap();
    append_and_pause(place, &log, 99_000).unwrap();

    // Without its state file, open writes the whole segment again.
    log.close_blocking().unwrap();
    place.remove(&place.part().join("kraftlog.state"));
    setrlimit(Resource::Fsize, Rlimit { current: Some(1_000_000), ..unlimited }).unwrap();
    assert!(chain(&place.refused()).contains("ulimit -f"));
    setrlimit(Resource::Fsize, unlimited).unwrap();
    assert_eq!(place.open().0.end_offset(), Offset(12));
}

#[test]
fn appends_work_up_to_the_limit_for_files_and_then_find_no_space() {
    if std::env::var_os(HAS_OWN_PROCESS).is_some() {
        run_on(Way::Portable, fill_a_segment_up_to_the_limit);
        return run_on(Way::Uring, fill_a_segment_up_to_the_limit);
    }

    let name = "log::prepared_space::appends_work_up_to_the_limit_for_files_and_then_find_no_space";
    let mut child = std::process::Command::new(std::env::current_exe().unwrap());
    let output = child.args(["--exact", name]).env(HAS_OWN_PROCESS, "1").output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("1 passed"), "{}: {text}", output.status);
}
