//! The logs that a request knows, on this machine and on others, for the rules that need only their epochs.

use super::choice::histories_elsewhere;
use super::copy::LogCopy;
use super::request::RestoreRequest;
use crate::offline::History;
use kraftlog_core::Offset;

/// A usable copy, or a log on another machine.
pub(super) struct KnownLog<'a> {
    pub(super) name: String,
    /// `None` if it is on another machine.
    pub(super) copy: Option<&'a LogCopy>,
    pub(super) history: &'a History,
}

/// The logs that may be of the same cluster as `copy`. The ones on this machine come first, beginning with the newest.
pub(super) fn known_logs<'a>(
    request: &'a RestoreRequest,
    copy: &'a LogCopy,
) -> impl Iterator<Item = KnownLog<'a>> {
    let here = request.usable().into_iter().map(|copy| KnownLog {
        name: copy.path.display().to_string(),
        copy: Some(copy),
        history: &copy.report.history,
    });
    let elsewhere = histories_elsewhere(request, copy).map(|(other, history)| KnownLog {
        name: other.name.clone(),
        copy: None,
        history,
    });

    here.chain(elsewhere)
}

/// The logs whose last records `newer` has replaced with a later epoch, each with the first replaced offset.
pub(super) fn replaced_logs<'a>(
    request: &'a RestoreRequest,
    newer: &'a LogCopy,
) -> impl Iterator<Item = (KnownLog<'a>, Offset)> {
    known_logs(request, newer)
        .filter_map(|log| newer.report.history.replaces(log.history).map(|from| (log, from)))
}
