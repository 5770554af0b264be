//! An only voter has written every record of its cluster. So if another log is newer, the voter has lost records.
//!
//! This needs the configuration of the voter. A directory without one may be a backup, which can be older.

use super::finding::Finding;
use super::kind::{Kind, Remedy};
use super::place::Place;
use super::report::Report;
use kraftlog_io::Disk;

const RESTORE_FROM_IT: Remedy = Remedy::Operator(
    "do not start the node. Unless another controller leads this cluster now, run `kraftlog restore -c CONFIG --from DIR` with the directory of the newer log",
);

/// `places` are those of the nodes of the report.
pub(super) fn check(disk: &dyn Disk, places: &[Place], report: &mut Report) {
    let Some(newest) = report.newest() else { return };
    let (position, cluster_id) = (newest.position(), newest.cluster_id.clone());
    let expected =
        format!("a log that reaches offset {}, as in {}", newest.history.end, newest.path.display());

    for (place, node) in places.iter().zip(&mut report.nodes) {
        let is_older = node.position() < position && (cluster_id.is_none() || cluster_id == node.cluster_id);
        let is_reported = node.findings.iter().any(Finding::forbids_start);
        // A running voter may have appended since its log was read.
        let is_stopped = || place.refuse_if_locked(disk).is_ok();

        if place.config.is_some() && node.is_only_voter() && is_older && !is_reported && is_stopped() {
            let found = format!("an only voter whose log ends at offset {}", node.history.end);
            let finding = Finding::new(Kind::LostRecords, &node.part_dir, &expected, found);
            node.add(Finding { remedy: RESTORE_FROM_IT, ..finding });
        }
    }
}
