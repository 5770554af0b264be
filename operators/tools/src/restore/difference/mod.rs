//! What an older copy lacks, compared with a newer one. The result has names, but no values, which may be secret.
//!
//! `by_image` compares the two images. If the records cannot be replayed, `by_records` compares them directly.
//! Both give `changes`.

mod by_image;
mod by_records;
mod changes;
#[cfg(test)]
mod tests;

use super::copy::LogCopy;
use super::error::CopyError;
use super::missing::Missing;
use super::state::RestoredState;
use crate::offline::Relation;
use kraftlog_io::Disk;

/// Compares two copies. `state` is that of the older one.
pub(super) async fn difference(
    disk: &dyn Disk,
    newer: &LogCopy,
    older: &LogCopy,
    state: &RestoredState,
    relation: Relation,
) -> Result<Missing, CopyError> {
    // A log that was restored from an older copy has nothing of its own but what came after the restore.
    let restore = newer.last_restore().filter(|restore| {
        matches!(relation, Relation::Restored(_))
            && restore.epoch > older.last_epoch
            && newer.chain.start() <= restore.copy_end
    });
    let own_start = restore.map(|restore| restore.copy_end);

    let mut changes = match by_image::compare(disk, newer, own_start, state.image()).await {
        Some(changes) => changes,
        None => by_records::compare(disk, newer, own_start, older).await?,
    };

    // What another history lacks was not removed there.
    let is_other_history = !relation.may_be_one_history();
    if is_other_history {
        changes.forget_removals();
    }

    let from = match relation {
        Relation::Restored(at) | Relation::DifferentHistories(at) => at,
        _ => newer.report.history.common_end(&older.report.history).min(older.end),
    };
    Ok(Missing {
        newer: newer.path.clone(),
        from,
        is_other_history,
        to: newer.end,
        epoch: newer.last_epoch,
        settings: changes.setting_lines(),
        topics: changes.new_topics.into_iter().collect(),
        deleted_topics: changes.deleted_topics.into_iter().collect(),
        changed_partitions: changes.changed_partitions,
    })
}
