//! The last step of recovery, after the state file: removes files that the log does not need any more.

use crate::recover::apply::partition_dir::Apply;
use crate::recover::apply::unused_snapshots::set_aside;
use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::values::ids::Offset;
use kraftlog_codecs::names;
use kraftlog_io::IoError;
use kraftlog_io::disk::remove_if_exists;

impl Apply<'_> {
    /// Renames damaged snapshots, and removes old snapshots and index files of no segment in `segments`.
    pub(crate) async fn clean_up(&mut self, plan: &SnapshotPlan, segments: &[Offset]) -> Result<(), IoError> {
        for (id, fault) in &plan.set_aside {
            let path = set_aside(self.disk, self.part_dir, *id).await?;
            self.report.set_aside.push((path, fault.clone()));
        }
        let stale = plan.stale.iter().map(|id| names::checkpoint_name(id.end_offset.0, id.epoch.0));
        let orphans = self.found.indexes.iter().filter(|(base, _)| !segments.contains(base));
        let others = orphans.map(|(_, name)| name).chain(self.found.obsolete_files());
        let mut removed = Vec::from_iter(stale.chain(others.cloned()));
        removed.sort();
        removed.dedup();
        for name in &removed {
            remove_if_exists(self.disk, &self.part_dir.join(name)).await?;
        }
        if !removed.is_empty() {
            self.disk.sync_dir(self.part_dir).await?;
        }
        self.report.removed.extend(removed);
        Ok(())
    }
}
