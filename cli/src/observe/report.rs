//! What `observe` prints. As text, events are messages and only changes are data. As JSON, both are lines on standard output.

use super::args::ObserveArgs;
use crate::exit::{Failure, chain};
use crate::output::{Output, say};
use crate::restore::shell::quote_path;
use crate::secrets::Secrets;
use crate::state::change::print_changes;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use kraftlog_replica::{Notice, Status};
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;

/// After this many different failures in a row, the oldest one may be printed again.
const FAILURES_MAX: usize = 32;

pub(crate) struct Report<'a> {
    args: &'a ObserveArgs,
    out: &'a mut Output,
    bar: Option<ProgressBar>,
    has_caught_up: bool,
    /// What has failed since the last accepted answer. Each is printed once.
    pub(crate) failures: Vec<String>,
}

impl<'a> Report<'a> {
    pub(crate) fn new(args: &'a ObserveArgs, out: &'a mut Output) -> Report<'a> {
        Report { args, out, bar: None, has_caught_up: false, failures: Vec::new() }
    }

    pub(crate) fn notice(&mut self, notice: Notice<'_>) -> Result<(), Failure> {
        match notice {
            Notice::Status(status) => self.status(status),
            Notice::Opened { cluster_id, node_id, report, .. } => {
                let dir = quote_path(&self.args.dir);
                if self.args.dir.metadata().is_ok_and(|found| found.permissions().mode() & 0o001 != 0) {
                    self.warn(&format!("every user can read the credentials in the copy; run: chmod 700 {dir}"))?;
                }
                if report.torn_tail.is_some() || !report.set_aside.is_empty() {
                    self.warn(&report.to_string())?;
                }
                self.event(
                    &format!("observing cluster {} as node {node_id}; the copy in {dir} ends at offset {}", cluster_id.escape_debug(), report.end),
                    &json!({ "kind": "opened", "clusterId": cluster_id, "nodeId": node_id.0, "endOffset": report.end.0, "backend": report.backend.backend }),
                )
            }
            Notice::Following(leader, address) => {
                self.failures.clear();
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
Notice::Changed(before, after) if self.args.print_changes => {
self.bar = None;
print_changes(before, after, Secrets::shown_if(self.args.show_secrets), self.out)?;
self.out.flush()
}
            _ => Ok(()),
        }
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
            let ((done, all), unit) =
                status.transfer.map_or((records, "records"), |bytes| (bytes, "bytes of a snapshot"));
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

    fn failure(&mut self, error: &dyn std::error::Error) -> Result<(), Failure> {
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
        self.warn(&text)?;
        self.failures.push(text);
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
