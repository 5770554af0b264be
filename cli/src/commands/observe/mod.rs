//! `observe`: keeps a live copy of the metadata of a cluster. The node itself is the crate `kraftlog-replica`.
//!
//! - `report` decides what is printed, and `printer` prints it from a bounded `queue`, so that the copy never waits for a reader;
//! - `changes` is `--print-changes`. It continues at the offset in `printed`;
//! - `backups` follows the `Schedule` of `kraftlog-backup`, and keeps the log with a `RetentionHold` until a backup has it;
//! - `health` and `listener` serve the metrics.

mod args;
mod backup_args;
mod backups;
mod changes;
mod event;
mod health;
mod listener;
mod printed;
mod printer;
mod queue;
mod reader;
mod report;
mod span;
mod span_lines;
mod stop;

pub(crate) use args::ObserveArgs;

use crate::base::exit::{Exit, Failure, io_cause, next_step};
use crate::base::machine::machine;
use crate::base::output::{Output, add_time_to_messages, say};
use crate::base::quoting::quote_path;
use backups::Backups;
use changes::Changes;
use futures_util::future::{Either, select};
use health::Health;
use kraftlog_core::ErrorKind;
use kraftlog_io::Rt;
use kraftlog_replica::{ControllerFault, Ended, Notice, ObserveError, Observer};
use printer::{OutputEnd, Printer};
use report::Report;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// After a signal or an error, the rest of the output has this time.
const OUTPUT_WAIT: Duration = Duration::from_secs(3);
/// The last backup has this time. Kubernetes waits 30 seconds for a process.
const BACKUP_WAIT: Duration = Duration::from_secs(20);

/// A signal, a closed output, or the timeout of `--once`.
struct End {
    stop: watch::Sender<bool>,
    deadline: Option<Instant>,
}

pub(crate) fn run(args: &ObserveArgs, out: &mut Output) -> Result<Exit, Failure> {
    if args.timestamps {
        add_time_to_messages();
    }

    let mut config = args.observer_config()?;
    let clock = machine()?;
    config.reports_batches = args.sentences || (args.print_changes && out.is_json());
    let failed = |error: io::Error| {
        Failure::new(Exit::IO, "IoError", format!("could not start the observer: {error}"))
    };
    let stop = stop::at_signal().map_err(failed)?;
    let changes = args.print_changes.then(|| Changes::new(args, Arc::clone(&clock)));
    let printer = Printer::start(out.is_json(), changes, &stop).map_err(failed)?;
    let health = watch::Sender::new(Health::new(clock.monotonic()));
    let backups = Backups::start(args, &mut config.log, printer.events(), &health, &clock)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    let deadline = args.once.then(|| Instant::now() + Duration::from_secs(args.timeout.into()));
    let ended = runtime.block_on(observe(
        Observer::new(config),
        args,
        End { stop, deadline },
        printer,
        health,
        backups,
        clock,
    ));
    // The lookup of a host name may still run.
    runtime.shutdown_background();
    ended
}

async fn observe(
    observer: Observer,
    args: &ObserveArgs,
    end: End,
    printer: Printer,
    health: watch::Sender<Health>,
    mut backups: Option<Backups>,
    clock: Arc<dyn Rt>,
) -> Result<Exit, Failure> {
    let mut report = Report::new(args, &printer);
    if let Some(address) = &args.status_listener {
        let failed = |error| {
            Failure::new(
                Exit::IO,
                "IoError",
                format!("could not listen on {address}: {error}; give --status-listener a free HOST:PORT"),
            )
        };
        let socket = TcpListener::bind(address).await.map_err(failed)?;
        report.serving(socket.local_addr().map_err(failed)?);
        tokio::spawn(listener::serve(socket, health.subscribe(), Arc::clone(&clock)));
    }
    let run = observer.run(end.wait(), |notice| {
        if let Notice::Status(status) = notice {
            health.send_modify(|health| health.update(*status, clock.monotonic()));
        }
        backups.iter_mut().for_each(|backups| backups.notice(notice));
        report.notice(notice);
    });
    let ended = run.await;
    report.print_held(ended.as_ref().err());
    let must_back_up = matches!(ended, Ok(Ended::CaughtUp));
    let backed_up = end.last_backup(backups, must_back_up).await;
    if let (Err(failure), Err(_)) = (&backed_up, &ended) {
        report.warn(&format!("the last changes are only in the copy: {}", failure.sentence));
    }
    let Report { failures, other_quorum, .. } = report;
    let ended = ended.map_err(|error| {
        let other = other_quorum.filter(|_| matches!(error, ObserveError::OtherHistory { .. }));
        let mut failure = failure(&error, args);
        failure.sentence.extend(other.map(|address| format!(". Its leader is at {address}; check first that this one controller was not formatted by mistake")));
        failure
    });
    let ended = ended.and_then(|ended| backed_up.map(|()| ended));

    let output = end.finish(printer, ended.is_err()).await;
    let warning = match output {
        OutputEnd::NotRead if args.print_changes => {
            Some("the output was not read to its end; the next run continues there")
        }
        OutputEnd::NotRead => Some("the output was not read to its end"),
        OutputEnd::Closed if !args.once => Some("standard output was closed, so the observer has stopped"),
        _ => None,
    };
    let exit =
        ended.and_then(|ended| verdict(ended, output, &end, args).map_err(|failure| failure.with(failures)));
    stop::exit_soon(exit.as_ref().map_or_else(|failure| failure.exit, |exit| *exit), clock);
    warning.into_iter().for_each(|text| say(format_args!("warning: {text}")));
    exit
}

impl End {
    async fn wait(&self) {
        let mut stop = self.stop.subscribe();
        let asked = async { drop(stop.wait_for(|is_asked| *is_asked).await) };
        match self.deadline {
            Some(deadline) => drop(timeout_at(deadline, asked).await),
            None => asked.await,
        }
    }

    /// Waits for it. If it is the purpose of the run, it has the rest of the time of `--once`.
    async fn last_backup(&self, backups: Option<Backups>, is_purpose: bool) -> Result<(), Failure> {
        let Some(backups) = backups else { return Ok(()) };
        let wait = async { if is_purpose { self.wait().await } else { sleep(BACKUP_WAIT).await } };
        match select(pin!(backups.finish()), pin!(wait)).await {
            Either::Left((backed_up, _)) => backed_up,
            Either::Right(_) => Err(Failure::new(
                Exit::FINDINGS,
                "NotBackedUp",
                "the backup did not end in time; run the command again",
            )),
        }
    }

    /// Waits for the rest of the output.
    async fn finish(&self, printer: Printer, has_failed: bool) -> OutputEnd {
        let mut finished = pin!(printer.finish());
        if !has_failed && let Either::Left((output, _)) = select(&mut finished, pin!(self.wait())).await {
            return output;
        }
        timeout(OUTPUT_WAIT, finished).await.unwrap_or(OutputEnd::NotRead)
    }
}

fn verdict(ended: Ended, output: OutputEnd, end: &End, args: &ObserveArgs) -> Result<Exit, Failure> {
    let text = match (output, ended) {
        (OutputEnd::Failed(failure), _) => return Err(failure),
        (OutputEnd::Complete, Ended::CaughtUp) => return Ok(Exit::SOUND),
        _ if !args.once => return Ok(Exit::SOUND),
        // For other commands, a closed pipe is a success.
        (OutputEnd::Closed, Ended::CaughtUp) => "standard output was closed before its end; read all of it",
        (OutputEnd::Closed, _) => "standard output was closed before the copy has caught up; read all of it",
        (_, Ended::CaughtUp) => "the copy has caught up, but the output was not read in time; read all of it",
        _ if !*end.stop.borrow() => &format!(
            "the copy has not caught up in {} seconds; run the command again, or raise --timeout",
            args.timeout
        ),
        _ => "stopped before the copy has caught up; run the command again",
    };
    let name = if ended == Ended::CaughtUp { "OutputNotRead" } else { "NotCaughtUp" };
    Err(Failure::new(Exit::FINDINGS, name, text))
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
    let option = match error {
        ObserveError::Controller { fault: ControllerFault::NoSasl | ControllerFault::NeedsTls, .. }
            if args.connection.config.is_some() =>
        {
            Some(
                "-c takes the protocol of the first of controller.listener.names; for another listener, use --command-config",
            )
        }
        _ => None,
    };

    let protects_copy =
        matches!(error, ObserveError::OtherHistory { .. } | ObserveError::OtherCluster { .. });
    let new_line = if protects_copy { args.backup.new_line_steps(&args.dir) } else { Vec::new() };
    Failure::of(exit, name, error)
        .with(next_step(error).or(damaged))
        .with(option.map(str::to_owned))
        .with(new_line)
}
