//! The copies whose last states count for a fit.
//!
//! Usually that is only the newest one. But if Kafka has truncated a log and continued it, the cluster has run on two branches. A topic may
//! have got a longer retention on either of them.

use super::choice::{ReplacedLog, replaced_logs};
use super::copy::LogCopy;
use super::request::RestoreRequest;
use crate::offline::{Comparison, History, Relation};

/// The copy that goes furthest on each branch.
pub(super) struct BranchEnds<'a> {
    pub(super) newest: &'a LogCopy,
    /// Those that `newest` does not continue.
    pub(super) branches: Vec<&'a LogCopy>,
}

impl<'a> BranchEnds<'a> {
    /// `compared` has the other copies, newest first, each with its comparison with `chosen`.
    pub(super) fn of(chosen: &'a LogCopy, compared: &'a [(&LogCopy, Comparison)]) -> BranchEnds<'a> {
        let is_newer = |other: &&LogCopy| (other.last_epoch, other.end) > (chosen.last_epoch, chosen.end);
        let newest = same_history(compared).find(is_newer).unwrap_or(chosen);

        let with = |wanted: fn(&Comparison) -> bool| {
            compared.iter().filter(move |(_, both)| wanted(both)).map(|(other, _)| *other)
        };
        let own_branch = with(|both| both.relation == Relation::Behind).chain([chosen]);

        let mut branches = Vec::new();
        for copy in own_branch.chain(with(|both| both.is_truncated)) {
            if !branches.iter().chain([&newest]).any(|end| continues(end, copy)) {
                branches.push(copy);
            }
        }
        BranchEnds { newest, branches }
    }

    /// The logs, also on other machines, whose last records `newest` replaces, and no branch has. These records may have been committed,
    /// although nothing shows that.
    pub(super) fn unread_branches(
        &self,
        request: &'a RestoreRequest,
    ) -> impl Iterator<Item = ReplacedLog<'a>> {
        replaced_logs(request, self.newest)
            .filter(|log| !self.branches.iter().any(|end| has_last_record(end, log.history)))
    }
}

/// The other copies that do not contradict the chosen one, or that differ from it only by a truncation. The newest one comes first.
pub(super) fn same_history<'a>(compared: &'a [(&LogCopy, Comparison)]) -> impl Iterator<Item = &'a LogCopy> {
    compared
        .iter()
        .filter(|(_, both)| both.relation.may_be_one_history() || both.is_truncated)
        .map(|(other, _)| *other)
}

/// True if the log of `copy` ends with the last record of `other`, or goes on after it.
pub(super) fn has_last_record(copy: &LogCopy, other: &History) -> bool {
    matches!(copy.report.history.relation(other), Relation::Equal | Relation::Ahead)
}

/// Also true if they end with the same record, or if `copy` ends before the log of `end` begins.
fn continues(end: &LogCopy, copy: &LogCopy) -> bool {
    let history = &copy.report.history;
    has_last_record(end, history)
        || (end.report.history.relation(history) == Relation::Unknown && end.end >= copy.end)
}
