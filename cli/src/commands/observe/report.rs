//! Decides what `observe` prints. It never waits for a reader.

use super::args::ObserveArgs;
use super::event::{Event, EventView};
use super::printed::{self, Printed, Unreadable};
use super::printer::Printer;
use super::queue::Progress;
use super::span::{Span, Start};
use crate::base::exit::chain;
use crate::base::quoting::quote_path;
use crate::base::threads::{self, NoThread};
use kraftlog_core::{ErrorKind, NodeId, OpenReport};
use kraftlog_image::Image;
use kraftlog_replica::{Address, Notice, ObserveError, Status};
use std::error::Error;
use std::net::SocketAddr;
use std::path::Path;
use std::thread::ScopedJoinHandle;

/// After this many different failures in a row, the oldest one may be printed again.
const FAILURES_MAX: usize = 32;

pub(crate) struct Report<'a> {
    args: &'a ObserveArgs,
    printer: &'a Printer,
    has_bar: bool,
    has_caught_up: bool,
    has_followed: bool,
    is_image_stale: bool,
    /// Refusals that are not printed yet, because one of them may become the error of the command.
    held: Vec<String>,
    /// What has failed since the last accepted answer. Each is printed once.
    pub(crate) failures: Vec<String>,
    /// The last controller that has led another quorum.
    pub(crate) other_quorum: Option<Address>,
}

impl<'a> Report<'a> {
    pub(crate) fn new(args: &'a ObserveArgs, printer: &'a Printer) -> Report<'a> {
        Report {
            args,
            printer,
            has_bar: false,
            has_caught_up: false,
            has_followed: false,
            is_image_stale: false,
            held: Vec::new(),
            failures: Vec::new(),
            other_quorum: None,
        }
    }

    pub(crate) fn serving(&self, address: SocketAddr) {
        if !self.args.quiet {
            self.printer.message(Event::new(format!("serving /metrics and /ready on {address}"), &()));
        }
    }

    pub(crate) fn notice(&mut self, notice: Notice<'_>) {
        match notice {
            Notice::Status(status) => self.status(status),
            Notice::Opened { cluster_id, node_id, report, .. } => self.opened(cluster_id, node_id, report),
            Notice::Following { leader, address, .. } => {
                self.print_held(None);
                self.failures.clear();
                self.has_followed = true;
                self.inform(
                    format!("following {leader}, at {address}"),
                    &EventView::Leader { node_id: leader.node.0, epoch: leader.epoch.0, address: address.to_string() },
                )
            }
            Notice::Snapshot(id) => self.inform(
                format!("received the snapshot that ends at offset {}", id.end_offset),
                &EventView::Snapshot { end_offset: id.end_offset.0, epoch: id.epoch.0 },
            ),
            Notice::MetadataVersion(version) => self.inform(
                format!("metadata.version is {version}"),
                &EventView::MetadataVersion { level: version.0, name: version.name() },
            ),
            Notice::NoSnapshots(cause) => self.warn(&format!(
                "{}. The copy still gets every record. It writes no snapshots of its own, and takes those of the leader",
                chain(cause)
            )),
            Notice::Resumed => {
                self.inform("the snapshot of the leader could be loaded; continuing from it".to_owned(), &EventView::Resumed)
            }
            Notice::NotRenewed(error) => self.warn(&format!(
                "{}. The observer uses what it has read before, but its next start would fail",
                chain(error)
            )),
            Notice::OtherQuorum(address) => self.other_quorum = Some(address.clone()),
            Notice::Retrying(error) => self.failure(error),
            Notice::Saved { path, .. } => self.saved(path),
            // It loses something, so also with --quiet.
            Notice::Removing { path, .. } => self.print(Event::new(
                format!("removing the oldest saved state, {}", quote_path(path)),
                &EventView::Removing { path: path.display().to_string() },
            )),
            Notice::ChangesBegin(image) if self.args.print_changes => self.begin_changes(image),
            Notice::Changed { before, after, batches, .. } if self.args.print_changes => self.changes(Start::Image(before.clone()), after, batches),
            _ => {}
        }
    }

    /// Prints the refusals that did not end the command.
    pub(crate) fn print_held(&mut self, fatal: Option<&ObserveError>) {
        let held = std::mem::take(&mut self.held);
        let fatal = fatal.map(|error| self.describe(error));
        held.iter().filter(|text| Some(*text) != fatal.as_ref()).for_each(|text| self.warn(text));
    }

    fn opened(&mut self, cluster_id: &str, node_id: NodeId, report: &OpenReport) {
        let dir = quote_path(&self.args.dir);
        if report.torn_tail.is_some() || report.lost_end.is_some() || !report.set_aside.is_empty() {
            self.warn(&report.to_string());
        }

        let is_plain = !cluster_id.is_empty() && cluster_id.bytes().all(|byte| byte.is_ascii_graphic());
        let id = if is_plain { cluster_id.to_owned() } else { format!("\"{}\"", cluster_id.escape_debug()) };
        let end = report.end.0;
        self.inform(
            format!("observing cluster {id} as node {node_id}; the copy in {dir} ends at offset {end}"),
            &EventView::Opened {
                cluster_id,
                node_id: node_id.0,
                end_offset: end,
                backend: report.backend.backend,
            },
        );
    }

    /// The observer waits for this one write of the file: a crash after its next Fetch would otherwise leave a gap that nobody sees.
    fn begin_changes(&mut self, image: &Image) {
        let dir = &self.args.dir;
        let now = Printed::up_to(image);
        match on_other_thread(|| Printed::read(dir)).unwrap_or(Err(Unreadable)) {
            Ok(Some(stored)) if stored == now => return,
            Ok(Some(stored)) if stored.end_offset < now.end_offset => {
                return self.changes(Start::Stored(stored), image, &[]);
            }
            Ok(_) => {}
            Err(Unreadable) => self.warn(&format!(
                "{} cannot be read, so changes before offset {} may not have been printed",
                quote_path(&dir.join(printed::NAME)),
                now.end_offset
            )),
        }

        let failure = match on_other_thread(|| now.write(dir)) {
            Ok(Ok(())) => return,
            Ok(Err(error)) => chain(&error),
            Err(error) => {
                format!("could not write {}: {}", quote_path(&dir.join(printed::NAME)), chain(&error))
            }
        };
        self.warn(&format!("{failure}; until it can be written, a stop may skip changes"));
    }

    fn changes(&mut self, from: Start, to: &Image, batches: &[u8]) {
        self.progress(None);
        self.printer.changes(Span::new(from, to.clone(), batches.to_vec()));
    }

    fn saved(&mut self, path: &Path) {
        let text = format!(
            "warning: the copy and the leader have no records in common, so their logs cannot be compared. The present state is saved in {}. \
            If the quorum was formatted again or has lost changes, move that directory to a safe place",
            quote_path(path)
        );
        self.print(Event::new(text, &EventView::Saved { path: path.display().to_string() }));
    }

    fn status(&mut self, status: &Status) {
        let was_stale = std::mem::replace(&mut self.is_image_stale, status.is_image_stale);
        if status.is_image_stale && !was_stale && self.args.print_changes {
            self.warn("no changes are printed until the leader has a snapshot after that record; they then follow as one difference");
        }
        if status.is_caught_up {
            self.progress(None);
            if !std::mem::replace(&mut self.has_caught_up, true) {
                let offset = status.committed.0;
                self.inform(format!("caught up at offset {offset}"), &EventView::CaughtUp { offset });
            }
        } else if status.lag() > 0 && !self.args.quiet {
            let records = (status.committed.0.unsigned_abs(), status.high_watermark.0.unsigned_abs());
            let ((done, all), unit) = status.transfer.map_or((records, "records"), |transfer| {
                ((transfer.bytes_received, transfer.bytes), "bytes of a snapshot")
            });
            self.progress(Some(Progress { done, all, unit }));
        }
    }

    fn failure(&mut self, error: &ObserveError) {
        let text = self.describe(error);
        // Deeper causes have offsets, which differ in each attempt.
        let start = error.source().map_or_else(|| text.clone(), |cause| format!("{error}: {cause}"));
        if self.failures.iter().any(|text| text.starts_with(&start)) {
            return;
        }

        if self.failures.len() == FAILURES_MAX {
            self.failures.remove(0);
        }
        self.has_caught_up = false;
        self.failures.push(text.clone());

        let is_of_one_controller = !matches!(error, ObserveError::Storage { .. });
        let is_awaited = !self.args.once && matches!(error, ObserveError::OtherHistory { .. });
        let may_last =
            error.kind() == ErrorKind::Retry || (self.has_followed && is_of_one_controller) || is_awaited;
        if may_last || self.held.len() == FAILURES_MAX {
            return self.warn(&text);
        }
        self.held.push(text);
    }

    /// While the observer goes on, another history may be that of one stray controller. So this does not advise a new copy.
    fn describe(&self, error: &ObserveError) -> String {
        match (error, &self.other_quorum) {
            (ObserveError::OtherHistory { evidence, .. }, Some(address)) => format!(
                "the controller at {address} leads a quorum that does not continue this copy: {evidence}. The copy is unchanged. \
                Check whether that controller was formatted by mistake"
            ),
            _ => chain(error),
        }
    }

    fn progress(&mut self, progress: Option<Progress>) {
        if std::mem::replace(&mut self.has_bar, progress.is_some()) || progress.is_some() {
            self.printer.progress(progress);
        }
    }

    pub(crate) fn warn(&mut self, text: &str) {
        self.print(Event::warning(text));
    }

    fn inform(&mut self, text: String, view: &EventView<'_>) {
        if !self.args.quiet {
            self.print(Event::new(text, view));
        }
    }

    fn print(&mut self, event: Event) {
        self.progress(None);
        self.printer.event(event);
    }
}

/// The engine refuses to block a thread of tokio.
fn on_other_thread<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, NoThread> {
    let ended = std::thread::scope(|scope| threads::spawn(scope, work).map(ScopedJoinHandle::join))?;
    Ok(ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
}
