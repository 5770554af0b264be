//! The copies whose last states count for a fit.
//!
//! Usually that is only the newest one. But if Kafka has truncated a log and continued it, the cluster has run on two branches. A topic may
//! have got a longer retention on either of them. The same holds if an earlier restore has left out records.

use super::copy::LogCopy;
use super::known_logs::{KnownLog, replaced_logs};
use super::request::RestoreRequest;
use crate::offline::{Comparison, History, LastRestore, Relation};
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
        // The log of a much newer copy begins after the end of the chosen one.
        let after_gap = with(|both| both.relation == Relation::Unknown).filter(is_newer);
        let own_branch = after_gap.chain(with(|both| both.relation == Relation::Behind)).chain([chosen]);

        let left_out = chosen.last_restore().into_iter().flat_map(|restore| left_out_by(restore, compared));

        let mut branches = Vec::new();
        for copy in own_branch.chain(with(|both| both.is_truncated)).chain(left_out) {
            if !branches.iter().chain([&newest]).any(|end| continues(end, &copy.report.history)) {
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
    ) -> impl Iterator<Item = (KnownLog<'a>, Offset)> {
        replaced_logs(request, self.newest).filter(|(log, _)| !self.is_in_branch(log.history))
    }

    /// True if one of the branches has the last record of this log, or a later snapshot.
    pub(super) fn is_in_branch(&self, history: &History) -> bool {
        self.branches.iter().any(|end| continues(end, history))
    }
}

/// The other copies that do not contradict the chosen one, or that differ from it only by a truncation. The newest one comes first.
pub(super) fn same_history<'a>(compared: &'a [(&LogCopy, Comparison)]) -> impl Iterator<Item = &'a LogCopy> {
    compared
        .iter()
        .filter(|(_, both)| both.relation.may_be_one_history() || both.is_truncated)
        .map(|(other, _)| *other)
}

/// The other copies with records that this restore of the chosen copy has left out.
pub(super) fn left_out_by<'a>(
    restore: LastRestore,
    compared: &'a [(&LogCopy, Comparison)],
) -> impl Iterator<Item = &'a LogCopy> {
    let is_related =
        |both: &Comparison| both.is_truncated || !matches!(both.relation, Relation::DifferentHistories(_));

    compared
        .iter()
        .filter(move |(other, both)| is_related(both) && is_left_out(other, restore))
        .map(|(other, _)| *other)
}

/// True if `copy` is from before this restore, but has later changes than the copy that was restored.
pub(super) fn is_left_out(copy: &LogCopy, restore: LastRestore) -> bool {
    copy.last_epoch < restore.epoch && copy.last_change() > (restore.copy_epoch, restore.copy_end)
}

/// True if the log of `copy` ends with the last record of `other`, or goes on after it.
pub(super) fn has_last_record(copy: &LogCopy, other: &History) -> bool {
    matches!(copy.report.history.relation(other), Relation::Equal | Relation::Ahead)
}

/// Also true if they end with the same record, or if `history` ends before the log of `end` begins.
fn continues(end: &LogCopy, history: &History) -> bool {
    has_last_record(end, history)
        || (end.report.history.relation(history) == Relation::Unknown && end.last_change().1 >= history.end)
}
