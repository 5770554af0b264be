//! File handles, threads, or memory are short for a moment. The call says `Retry`, and works later.

use crate::support::sim_node::{DIR, machine};
use crate::support::start_node;
use crate::support::wrapped::wrap_lanes;
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::node::{NodeConfig, StartError, StartOptions};
use kraftlog::{ErrorKind, LogConfig, MetadataLog, Offset};
use kraftlog_io::sim::{Fault, Latency, Machine};
use kraftlog_io::{BackendError, IoError, Op, Rt, UringRefusal};
use rustix::io::Errno;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// A runtime that has no threads while `is_short` is set.
fn short_of_threads(inner: Arc<dyn Rt>, is_short: Arc<AtomicBool>) -> Arc<dyn Rt> {
    wrap_lanes(inner, move |_, lane| {
        if is_short.load(Ordering::SeqCst) {
            Err(IoError::new(Op::StartLane, DIR, Errno::AGAIN))
        } else {
            Ok(lane)
        }
    })
}

/// The error said only "an old file could not be removed".
#[test]
fn a_cleaning_without_a_thread_names_that_cause_and_works_later() {
    let machine = machine(Latency::None);
    let is_short = Arc::new(AtomicBool::new(false));
    let rt = short_of_threads(machine.rt(), Arc::clone(&is_short));

    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), rt, machine.backend()).await.unwrap();
        let (log, _) = MetadataLog::open(dir, LogConfig::default()).await.unwrap();

        is_short.store(true, Ordering::SeqCst);
        let error = log.clean().await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Retry);
        assert!(error.to_string().starts_with("no thread could start for the cleaning"), "{error}");
        assert_eq!(log.metrics().cleanings_failed(), 1);

        is_short.store(false, Ordering::SeqCst);
        assert_eq!(log.clean().await.unwrap(), Offset::ZERO);
        assert_eq!(log.metrics().cleanings_failed(), 1);
    });
}

#[test]
fn only_a_lasting_refusal_of_io_uring_is_unsupported() {
    let failed = |errno: Errno| UringRefusal::Failed(Arc::new(errno.into()));
    let error = |reason| OpenError::from(BackendError::Unsupported { reason });

    let passing = [Errno::MFILE, Errno::NFILE, Errno::AGAIN, Errno::NOMEM, Errno::NOSPC].map(failed);
    for error in passing.into_iter().chain([UringRefusal::NoMemory]).map(error) {
        assert_eq!(error.kind(), ErrorKind::Retry, "{error:?}");
        assert!(error.to_string().contains("try again"), "{error}");
    }

    let lasting = [UringRefusal::Forbidden, UringRefusal::TooOld, UringRefusal::Silent, failed(Errno::IO)];
    for error in lasting.map(error) {
        assert_eq!(error.kind(), ErrorKind::Unsupported, "{error:?}");
        assert_eq!(error.to_string(), "io_uring is not available; use `auto` or `portable`");
    }
}

/// Starts a controller that is no voter and a broker, and returns how many of its directories are offline.
fn start(machine: &Machine) -> Result<usize, StartError> {
    let properties = [
        ("process.roles", "broker,controller"),
        ("node.id", "1"),
        ("listeners", "PLAINTEXT://h:9092,CONTROLLER://h:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "h:9093"),
        ("metadata.log.dir", DIR),
        ("log.dirs", "/data"),
    ];
    let config = NodeConfig::from_properties(&properties.into_iter().collect()).unwrap();

    let started = start_node(config, StartOptions::default(), machine.rt(), machine.backend());
    let offline = machine.block_on(started).map(|node| node.offline_dirs().len());
    machine.run_until_idle();
    offline
}

/// A healthy data directory was offline until the next start, and the metadata directory was refused.
#[test]
fn a_shortage_in_any_step_of_a_start_is_no_fault_of_a_directory() {
    for errno in [Errno::MFILE, Errno::NOMEM] {
        let machine = machine(Latency::None);
        start(&machine).unwrap();
        let before = machine.disk().steps();
        start(&machine).unwrap();
        let steps = machine.disk().steps() - before;

        let mut refused = 0;
        for step in 1..=steps {
            let short = machine.disk().steps() + step;
            machine.disk().on_step(move |_, step| (step.number == short).then_some(Fault::Fails(errno)));

            match start(&machine) {
                Ok(offline) => assert_eq!(offline, 0, "{errno} in step {step}"),
                Err(error) => {
                    assert_eq!(error.kind(), ErrorKind::Retry, "step {step}: {error:?}");
                    refused += 1;
                }
            }
            assert_eq!(start(&machine).unwrap(), 0);
        }
        assert!(refused > 4, "{refused} of {steps}");
    }
}
