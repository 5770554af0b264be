//! `observe`: keeps a live copy of the metadata of a cluster.

use crate::exit::{Exit, Failure, io_cause, next_step};
use crate::observe::{args::ObserveArgs, health::Health, listener, report::Report};
use crate::output::{Output, say};
use crate::restore::shell::quote_path;
use kraftlog::ErrorKind;
use kraftlog_replica::{Ended, Notice, ObserveError, Observer};
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};

pub(crate) fn run(args: &ObserveArgs, out: &mut Output) -> Result<Exit, Failure> {
    let observer = Observer::new(args.observer_config()?);
    let failed = |error: io::Error| {
        Failure::new(Exit::IO, "IoError", format!("could not start the observer: {error}"))
    };
    let stop = stop_at_signal().map_err(failed)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    let ended = runtime.block_on(observe(observer, args, &stop, out));
    // The lookup of a host name may still run.
    runtime.shutdown_background();
    ended
}

async fn observe(
    observer: Observer,
    args: &ObserveArgs,
    stop: &Notify,
    out: &mut Output,
) -> Result<Exit, Failure> {
    let clock = super::machine()?;
    let health = watch::Sender::new(Health::new(clock.monotonic()));
    if let Some(address) = &args.status_listener {
        let failed = |error| {
            Failure::new(
                Exit::IO,
                "IoError",
                format!("could not listen on {address}: {error}; give --status-listener a free HOST:PORT"),
            )
        };
        let socket = TcpListener::bind(address).await.map_err(failed)?;
        say(format_args!("serving /metrics and /ready on {}", socket.local_addr().map_err(failed)?));
        tokio::spawn(listener::serve(socket, health.subscribe(), Arc::clone(&clock)));
    }
    let (mut report, mut printed, mut is_late) = (Report::new(args, out), Ok(()), false);
    let stopped = async {
        if args.once {
            is_late = tokio::time::timeout(Duration::from_secs(args.timeout.into()), stop.notified())
                .await
                .is_err();
        } else {
            stop.notified().await;
        }
    };
    let run = observer.run(stopped, |notice| {
        if let Notice::Status(status) = notice {
            health.send_modify(|health| health.update(*status, clock.monotonic()));
        }
        if let Err(failure) = report.notice(notice) {
            printed = Err(failure);
            stop.notify_one();
        }
    });
    let ended = run.await;
    let printed = printed.and_then(|()| report.print_held(ended.as_ref().err()));
    if ended.map_err(|error| failure(&error, args))? == Ended::CaughtUp || !args.once {
        return printed.map(|()| Exit::SOUND);
    }
    let text = match printed {
        Err(failure) if failure.exit != Exit::SOUND => return Err(failure),
        // For other commands, a closed pipe is a success.
        Err(_) => "standard output was closed before the copy has caught up; read all of it",
        Ok(()) if is_late => &format!(
            "the copy has not caught up in {} seconds; run the command again, or raise --timeout",
            args.timeout
        ),
        Ok(()) => "stopped before the copy has caught up; run the command again",
    };
    Err(Failure::new(Exit::FINDINGS, "NotCaughtUp", text).with(report.failures))
}

/// The first signal asks for a clean stop. A second one ends the process, for example if its disk does not answer.
fn stop_at_signal() -> io::Result<Arc<Notify>> {
    let (mut signals, stop) = (Signals::new([SIGINT, SIGTERM])?, Arc::new(Notify::new()));
    let asked = Arc::clone(&stop);
    std::thread::Builder::new().name("signals".to_owned()).spawn(move || {
        for (earlier, signal) in signals.forever().enumerate() {
            asked.notify_one();
            if earlier > 0 {
                let _ = signal_hook::low_level::emulate_default_handler(signal);
            }
        }
    })?;
    Ok(stop)
}

fn failure(error: &ObserveError, args: &ObserveArgs) -> Failure {
    let (exit, name) = match (error, error.kind()) {
        (ObserveError::Controller { .. }, _) => (Exit::USAGE, "NoAccess"),
        (_, ErrorKind::Locked) => (Exit::LOCKED, "Locked"),
        (_, ErrorKind::Refused | ErrorKind::Corrupt) if io_cause(error).is_none() => {
            (Exit::REFUSED, "Refused")
        }
        _ => (Exit::IO, "IoError"),
    };
    let damaged = (error.kind() == ErrorKind::Corrupt).then(|| {
        let dir = quote_path(&args.dir);
        format!(
            "if the quorum runs, make a new copy in another directory; otherwise run: kraftlog verify {dir}"
        )
    });
    Failure::of(exit, name, error).with(next_step(error).or(damaged))
}
