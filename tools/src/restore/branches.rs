//! The copies whose last states count for a fit.
//!
//! Usually that is only the newest one. But if Kafka has truncated a log and continued it, the cluster has run on two branches. A topic may
//! have got a longer retention on either of them.

use super::choice::histories_elsewhere;
use super::copy::LogCopy;
use super::request::RestoreRequest;
use crate::offline::{Comparison, Relation};
use kraftlog_core::Offset;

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

    /// The logs, also on other machines, whose last records are in none of these copies. Each has the offset from which `newest` replaces
    /// them. They may have been committed, although nothing shows that.
    pub(super) fn unread_branches(&self, request: &RestoreRequest) -> Vec<(String, Offset)> {
        let here =
            request.usable().into_iter().map(|copy| (copy.path.display().to_string(), &copy.report.history));
        let elsewhere =
            histories_elsewhere(request, self.newest).map(|(other, history)| (other.name.clone(), history));

        let unread = here.chain(elsewhere).filter_map(|(name, history)| {
            let has_it = |end: &&LogCopy| {
                matches!(end.report.history.relation(history), Relation::Equal | Relation::Ahead)
            };
            let from = self.newest.report.history.replaces(history)?;
            (!self.branches.iter().any(has_it)).then_some((name, from))
        });
        unread.collect()
    }
}

/// The other copies that do not contradict the chosen one, or that differ from it only by a truncation. The newest one comes first.
pub(super) fn same_history<'a>(compared: &'a [(&LogCopy, Comparison)]) -> impl Iterator<Item = &'a LogCopy> {
    compared
        .iter()
        .filter(|(_, both)| both.relation.may_be_one_history() || both.is_truncated)
        .map(|(other, _)| *other)
}

/// Also true if they end with the same record, or if `copy` ends before the log of `end` begins.
fn continues(end: &LogCopy, copy: &LogCopy) -> bool {
    match end.report.history.relation(&copy.report.history) {
        Relation::Equal | Relation::Ahead => true,
        Relation::Unknown => end.end >= copy.end,
        _ => false,
    }
}
