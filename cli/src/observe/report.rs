//! What `observe` prints. As text, events are messages and only changes are data. As JSON, both are lines on standard output.

use super::args::ObserveArgs;
use crate::exit::{Failure, chain};
use crate::output::{Output, say};
use crate::restore::shell::quote_path;
use crate::secrets::Secrets;
use crate::state::change::print_changes;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use kraftlog::{ErrorKind, NodeId, OpenReport};
use kraftlog_replica::{Notice, ObserveError, Status};
use serde_json::{Value, json};
use std::error::Error;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

/// After this many different failures in a row, the oldest one may be printed again.
const FAILURES_MAX: usize = 32;

pub(crate) struct Report<'a> {
    args: &'a ObserveArgs,
    out: &'a mut Output,
    bar: Option<ProgressBar>,
    has_caught_up: bool,
    has_followed: bool,
    /// Refusals that are not printed yet, because one of them may become the error of the command.
    held: Vec<String>,
    /// What has failed since the last accepted answer. Each is printed once.
    pub(crate) failures: Vec<String>,
}

impl<'a> Report<'a> {
    pub(crate) fn new(args: &'a ObserveArgs, out: &'a mut Output) -> Report<'a> {
        Report {
            args,
            out,
            bar: None,
            has_caught_up: false,
            has_followed: false,
            held: Vec::new(),
            failures: Vec::new(),
        }
    }

    pub(crate) fn notice(&mut self, notice: Notice<'_>) -> Result<(), Failure> {
        match notice {
            Notice::Status(status) => self.status(status),
            Notice::Opened { cluster_id, node_id, report, .. } => self.opened(cluster_id, node_id, report),
            Notice::Following { leader, address, .. } => {
                self.print_held(None)?;
                self.failures.clear();
                self.has_followed = true;
                self.event(
                    &format!("following {leader}, at {address}"),
                    &json!({ "kind": "leader", "nodeId": leader.node.0, "epoch": leader.epoch.0, "address": address.to_string() }),
                )
            }
            Notice::Snapshot(id) => self.event(
                &format!("received the snapshot that ends at offset {}", id.end_offset),
                &json!({ "kind": "snapshot", "endOffset": id.end_offset.0, "epoch": id.epoch.0 }),
            ),
            Notice::MetadataVersion(version) => self.event(
                &format!("metadata.version is {version}"),
                &json!({ "kind": "metadataVersion", "level": version.0, "name": version.name() }),
            ),
            Notice::NoSnapshots(cause) => self.warn(&format!(
                "{}. The copy still gets every record. It writes no snapshots of its own, and takes those of the leader",
                chain(cause)
            )),
            Notice::Retrying(error) => self.failure(error),
            Notice::Saved { path, .. } => self.saved(path),
            Notice::Removing { path, .. } => self.event(
                &format!("removing the oldest saved state, {}", quote_path(path)),
                &json!({ "kind": "removing", "path": path.to_string_lossy() }),
            ),
            Notice::Changed { before, after, .. } if self.args.print_changes => {
                self.bar = None;
                print_changes(before, after, Secrets::shown_if(self.args.show_secrets), self.out)?;
                self.out.flush()
            }
            _ => Ok(()),
        }
    }

    /// Prints the refusals that did not end the command.
    pub(crate) fn print_held(&mut self, fatal: Option<&ObserveError>) -> Result<(), Failure> {
        let (held, fatal) = (std::mem::take(&mut self.held), fatal.map(|error| chain(error)));
        held.iter().filter(|text| Some(*text) != fatal.as_ref()).try_for_each(|text| self.warn(text))
    }

    fn opened(&mut self, cluster_id: &str, node_id: NodeId, report: &OpenReport) -> Result<(), Failure> {
        let dir = quote_path(&self.args.dir);
        if self.args.dir.metadata().is_ok_and(|found| found.permissions().mode() & 0o001 != 0) {
            self.warn(&format!("every user can read the credentials in the copy; run: chmod 700 {dir}"))?;
        }
        if report.torn_tail.is_some() || !report.set_aside.is_empty() {
            self.warn(&report.to_string())?;
        }
        let is_plain = !cluster_id.is_empty() && cluster_id.bytes().all(|byte| byte.is_ascii_graphic());
        let id = if is_plain { cluster_id.to_owned() } else { format!("\"{}\"", cluster_id.escape_debug()) };
        let end = report.end.0;
        self.event(
            &format!("observing cluster {id} as node {node_id}; the copy in {dir} ends at offset {end}"),
            &json!({ "kind": "opened", "clusterId": cluster_id, "nodeId": node_id.0, "endOffset": end, "backend": report.backend.backend }),
        )
    }

    fn saved(&mut self, path: &Path) -> Result<(), Failure> {
        let text = format!(
            "warning: the copy and the leader have no records in common, so their logs cannot be compared. The present state is saved in {}. \
            If the quorum was formatted again or has lost changes, move that directory to a safe place",
            quote_path(path)
        );
        self.event(&text, &json!({ "kind": "saved", "path": path.to_string_lossy() }))
    }

    fn status(&mut self, status: &Status) -> Result<(), Failure> {
        if status.is_caught_up {
            self.bar = None;
            if !std::mem::replace(&mut self.has_caught_up, true) {
                let offset = status.committed.0;
                return self.event(
                    &format!("caught up at offset {offset}"),
                    &json!({ "kind": "caughtUp", "offset": offset }),
                );
            }
        } else if status.lag() > 0 {
            let records = (status.committed.0.unsigned_abs(), status.high_watermark.0.unsigned_abs());
            let ((done, all), unit) = status.transfer.map_or((records, "records"), |transfer| {
                ((transfer.bytes_received, transfer.bytes), "bytes of a snapshot")
            });
            let bar = self.bar.get_or_insert_with(|| {
                let style = ProgressStyle::with_template("{bar:30} {human_pos}/{human_len} {msg}");
                ProgressBar::new(all)
                    .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
                    .with_finish(ProgressFinish::AndClear)
            });
            bar.set_length(all);
            bar.set_position(done);
            bar.set_message(unit);
        }
        Ok(())
    }

    fn failure(&mut self, error: &ObserveError) -> Result<(), Failure> {
        // Deeper causes have offsets, which differ in each attempt.
        let start = error.source().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"));
        if self.failures.iter().any(|text| text.starts_with(&start)) {
            return Ok(());
        }
        if self.failures.len() == FAILURES_MAX {
            self.failures.remove(0);
        }
        self.has_caught_up = false;
        let text = chain(error);
        self.failures.push(text.clone());
        let is_of_one_controller =
            matches!(error, ObserveError::Controller { .. } | ObserveError::OtherCluster { .. });
        let may_last = error.kind() == ErrorKind::Retry || (self.has_followed && is_of_one_controller);
        if may_last || self.held.len() == FAILURES_MAX {
            return self.warn(&text);
        }
        self.held.push(text);
        Ok(())
    }

    fn warn(&mut self, text: &str) -> Result<(), Failure> {
        self.event(&format!("warning: {text}"), &json!({ "kind": "warning", "text": text }))
    }

    fn event(&mut self, text: &str, object: &Value) -> Result<(), Failure> {
        // The next status draws it again, below this line.
        self.bar = None;
        if !self.out.is_json() {
            say(text);
        }
        self.out.object(object)?;
        self.out.flush()
    }
}
