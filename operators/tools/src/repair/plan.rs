//! Makes a plan: verifies a view of the disk, edits it for what was found, and repeats that until nothing more helps.

use super::apply::Writes;
use super::change::Change;
use super::error::RepairError;
use super::from_copy::{Source, require_same_quorum};
use super::journal::{Journal, node_files};
use super::store::Store;
use super::transfer::Transfer;
use super::view::{Pieces, View};
use super::{identity, old_files, plan_id};
use crate::offline::finding::Fix;
use crate::offline::judge::node;
use crate::offline::place::{Place, real_path};
use crate::offline::progress::OnProgress;
use crate::offline::request::Job;
use crate::offline::run::verify;
use crate::offline::{Finding, Kind, NodeReport, Progress, Remedy, Target, Verdict, VerifyOptions};
use crate::plan_id::PlanId;
use kraftlog_core::internal::wrong_kind;
use kraftlog_io::{Disk, IoError, Rt};
use std::fmt;
use std::path::{Path, PathBuf};

/// Each round reads the directory. Damage that needs more of them is refused.
const ROUNDS_MAX: usize = 32;

/// What a repair may use. Without any of it, it rebuilds derived files, cuts a torn end, and sets aside damaged files that no node needs.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct RepairOptions {
    /// Directories of other nodes of the quorum, or copies of them, for damaged batches and snapshots. They may be in use.
    pub from: Vec<PathBuf>,
    /// If the log is damaged only before the end of its newest snapshot, removes that part of the log.
    pub start_at_snapshot: bool,
    /// Replaces a damaged or missing `meta.properties`. Use it only if the directory has always belonged to this node.
    pub rebuild_identity: bool,
    /// The cluster id for that file, if neither the node nor a copy has it. It must not contradict them.
    pub cluster_id: Option<String>,
    /// Keeps the old bytes in this directory instead of the partition directory. It is created if only its parent exists, and nodes may share it. If the disk of the node is nearly full, leftovers and
    /// everything before the newest snapshot move there, too.
    pub keep_in: Option<PathBuf>,
    /// Also rebuilds files that name offsets after the end of the log ([`Remedy::CopyOrLoss`]). A power cut explains them; otherwise
    /// records are lost. It has no effect on a loss that the files prove.
    pub accept_loss: bool,
}

/// What a repair would do.
#[non_exhaustive]
pub struct RepairPlan {
    /// The directory as it is.
    pub before: NodeReport,
    /// The directory after everything that a repair can do. Unless the plan [is possible](RepairPlan::is_possible), nothing of that is done.
    pub after: NodeReport,
    /// The copies of [`RepairOptions::from`].
    pub copies: Vec<NodeReport>,
    /// If the disk is nearly full: the size of the files that [`RepairOptions::keep_in`] moves away.
    pub removable_bytes: u64,
    store: Store,
    writes: Option<Writes>,
    /// The interrupted repairs of which this is the rest.
    continues: Vec<PlanId>,
}

impl RepairPlan {
    /// Reads the directory several times, with a replay. Nothing is written.
    ///
    /// # Errors
    /// [`RepairError`]. Damage that cannot be repaired is no error: see [`is_possible`](RepairPlan::is_possible).
    ///
    /// # Cancel safety
    /// Dropping the future has no effect.
    pub async fn new(
        disk: &dyn Disk,
        rt: &dyn Rt,
        target: &Target,
        options: &RepairOptions,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<RepairPlan, RepairError> {
        let store = Store::new(disk, Place::of(disk, target).await?, options.keep_in.as_deref()).await?;
        let (place, transfer, view) = (&store.place, Transfer { disk, progress }, View::new(disk));
        refuse_store(disk, &place.part_dir).await?;
        place.refuse_if_locked(disk)?;
        let files = node_files(transfer, &view, place).await?;
        let mut planner =
            Planner { view, rt, place, options, progress, copies: Vec::new(), copy_dirs: Vec::new() };
        let before = planner.verify().await?;
        for path in &options.from {
            planner.add_copy(&before, path).await?;
        }
        if let Some(id) = &options.cluster_id {
            identity::check_cluster_id(id, &before, &planner.copies)?;
        }
        let (mut after, mut removable_bytes) = (planner.edit_all(before.clone()).await?, 0);
        if only_advice_remains(&after) && after.notes.iter().any(|note| note.kind == Kind::LittleSpace) {
            removable_bytes = planner.free_space(&after).await?;
            if removable_bytes > 0 && options.keep_in.is_some() {
                after = planner.edit_all(planner.verify().await?).await?;
            }
        }
        let Planner { view, copies, .. } = planner;
        let writes = if is_possible(&before, &after) {
            Writes::of(transfer, view, store.clone(), files, &after).await?
        } else {
            None
        };

        let mut continues = Vec::new();
        if let Some(writes) = &writes {
            let add = |earlier: &Journal| {
                if plan_id::is_rest_of(&writes.journal, earlier) {
                    continues.push(plan_id::of_repair(place, &earlier.steps, &after));
                }
            };
            store.each_journal(disk, add).await?;
        }
        Ok(RepairPlan { before, after, copies, removable_bytes, store, writes, continues })
    }

    /// Returns a digest of the changes: the name of each file, and its bytes before and after.
    ///
    /// It does not depend on where the old bytes are kept, on the path of a copy, or on the time and a random directory id in a new
    /// `meta.properties`.
    pub fn id(&self) -> PlanId {
        let steps = self.writes.as_ref().map_or(&[][..], |writes| &writes.journal.steps);
        plan_id::of_repair(&self.store.place, steps, &self.after)
    }

    /// Returns true if it changes nothing that the plan with this [`id`](RepairPlan::id) has not shown: it is that plan, or its rest
    /// after an interruption, or it has no changes.
    pub fn is_within(&self, read: PlanId) -> bool {
        self.writes.is_none() || self.id() == read || self.continues.contains(&read)
    }

    /// Returns true if only findings with [`Remedy::Advice`] remain. If it mends other findings, records that are
    /// [not understood](Finding::is_left_by_repair) may remain, too. It is false for a log with
    /// [other records](NodeReport::has_other_records). If it is false, the plan has no changes.
    pub fn is_possible(&self) -> bool {
        is_possible(&self.before, &self.after)
    }

    /// Returns the changes in their order.
    pub fn changes(&self) -> Vec<Change> {
        self.writes.as_ref().map(Writes::changes).unwrap_or_default()
    }

    /// Returns the folder for the old bytes and the space that they take; `None` without changes.
    pub fn kept(&self) -> Option<(&Path, u64)> {
        self.writes.as_ref().map(|writes| (writes.folder.as_path(), writes.kept_bytes()))
    }

    /// Locks the directories, keeps the old bytes, and changes the files. All of it is durable on return.
    ///
    /// # Errors
    /// [`RepairError`]; [`NotPossible`](RepairError::NotPossible) for a plan that is not possible. After [`Interrupted`](RepairError::Interrupted), make and apply a new plan, or [undo](super::Kept::plan_undo).
    ///
    /// # Cancel safety
    /// Dropping the future is the same as that error.
    pub async fn apply(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<(), RepairError> {
        if !self.is_possible() {
            return Err(RepairError::NotPossible { dir: self.before.path.clone() });
        }
        self.store.sync_earlier_changes(disk).await?;
        let Some(writes) = &self.writes else { return Ok(()) };
        writes.apply(Transfer { disk, progress }, rt).await
    }
}

impl fmt::Debug for RepairPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RepairPlan")
            .field("changes", &self.changes())
            .field("remaining", &self.after.findings)
            .finish_non_exhaustive()
    }
}

async fn refuse_store(disk: &dyn Disk, part_dir: &Path) -> Result<(), RepairError> {
    wrong_kind(disk, part_dir).await?.map_or(Ok(()), |error| Err(RepairError::WrongKind(Box::new(error))))
}

fn is_possible(before: &NodeReport, after: &NodeReport) -> bool {
    let can_remain = |finding: &Finding| is_advice(finding) || finding.is_left_by_repair();
    let has_work = !before.findings.iter().all(can_remain);

    !before.has_other_records
        && (only_advice_remains(after) || (has_work && after.findings.iter().all(can_remain)))
}

fn only_advice_remains(node: &NodeReport) -> bool {
    node.findings.iter().all(is_advice)
}

fn is_advice(finding: &Finding) -> bool {
    matches!(finding.remedy, Remedy::Advice(_)) && finding.verdict < Verdict::Corrupt
}

struct Planner<'a> {
    view: View<'a>,
    rt: &'a dyn Rt,
    place: &'a Place,
    options: &'a RepairOptions,
    progress: OnProgress<'a>,
    copies: Vec<NodeReport>,
    /// Their partition directories.
    copy_dirs: Vec<PathBuf>,
}

impl Planner<'_> {
    async fn verify(&self) -> Result<NodeReport, IoError> {
        let options = VerifyOptions { deep: true, ..VerifyOptions::default() };
        node::check(Job { disk: &self.view, place: self.place, options, progress: self.progress }).await
    }

    async fn add_copy(&mut self, node: &NodeReport, path: &Path) -> Result<(), RepairError> {
        let (disk, targets) = (self.view.disk, [Target::dir(path)]);
        let part_dir = Place::of(disk, &targets[0]).await?.part_dir;
        refuse_store(disk, &part_dir).await?;
        if real_path(&part_dir) == real_path(&self.place.part_dir) {
            return Err(RepairError::WrongCopy {
                path: path.to_path_buf(),
                reason: "it is the directory to repair",
            });
        }
        let options = VerifyOptions { live: true, ..VerifyOptions::default() };
        let copy = verify(disk, self.rt, &targets, options, self.progress).await?.nodes.remove(0);
        require_same_quorum(disk, node, &copy, self.progress).await?;
        self.copies.push(copy);
        self.copy_dirs.push(part_dir);
        Ok(())
    }

    /// `node` is the report of the view. So is the result.
    async fn edit_all(&mut self, mut node: NodeReport) -> Result<NodeReport, RepairError> {
        for _ in 0..ROUNDS_MAX {
            if !self.edit(&node).await? {
                break;
            }
            let earlier = std::mem::replace(&mut node, self.verify().await?);
            if (&earlier.findings, &earlier.notes) == (&node.findings, &node.notes) {
                break;
            }
        }
        Ok(node)
    }

    /// Takes the first way that changes something, because the report is outdated then. Those that remove less come first.
    async fn edit(&mut self, node: &NodeReport) -> Result<bool, RepairError> {
        let (part_dir, progress, view) = (&self.place.part_dir, self.progress, &mut self.view);
        for (copy, copy_dir) in self.copies.iter().zip(&self.copy_dirs) {
            let source = Source { part_dir, node, copy_dir, copy, progress };
            if source.fill_gaps(view).await? || source.take_snapshot(view).await? {
                return Ok(true);
            }
        }
        // The new first segment gets new indexes, so those that name missing records would be gone.
        let erases_sign =
            !self.options.accept_loss && node.notes.iter().any(|note| note.kind == Kind::LogMayBeShort);
        if (self.options.start_at_snapshot
            && !erases_sign
            && old_files::start_at_snapshot(view, part_dir, node, progress).await?)
            || (self.options.rebuild_identity
                && identity::rebuild(view, self.rt, node, &self.copies, self.options.cluster_id.as_deref())
                    .await?)
        {
            return Ok(true);
        }
        let mut has_changed = false;
        let is_allowed =
            |finding: &&Finding| self.options.accept_loss || finding.remedy != Remedy::CopyOrLoss;
        for finding in node.findings.iter().chain(&node.notes).filter(is_allowed) {
            has_changed |= fix(view, finding).await?;
        }
        Ok(has_changed)
    }

    /// Returns the size of the files that can leave the disk, and removes them from the view if there is a place for them.
    async fn free_space(&mut self, node: &NodeReport) -> Result<u64, IoError> {
        let mut bytes = 0;
        for path in old_files::removable(&self.view, &self.place.part_dir, node) {
            bytes += self.view.disk.stat(&path).await?.map_or(0, |entry| entry.len);
            if self.options.keep_in.is_some() {
                self.view
                    .set(&path, None, "the disk is nearly full, and no start needs this file")
                    .is_first = true;
            }
        }
        Ok(bytes)
    }
}

/// Returns true if it has changed the view.
async fn fix(view: &mut View<'_>, finding: &Finding) -> Result<bool, IoError> {
    let (path, name) = (&finding.path, finding.kind.name());
    match &finding.fix {
        None => return Ok(false),
        // They do no harm, and are moved only from a disk that is nearly full.
        Some(_) if finding.kind == Kind::LeftOver => return Ok(false),
        Some(Fix::Cut) => {
            let reason = format!("{name}: it ends at byte {}", finding.position);
            view.splice(path, finding.position..u64::MAX, Pieces::default(), reason).await?;
        }
        Some(Fix::Write(bytes)) => {
            view.set(path, Some(Pieces::of_bytes(bytes.clone())), format!("{name}: rebuilt from the log"));
        }
        Some(Fix::Remove) if finding.kind == Kind::OffsetCheckpointInvalid => {
            view.set(path, None, format!("{name}: Kafka writes a new one"));
        }
        // After the cut of a torn end, an empty segment after it would look like a gap.
        Some(Fix::Remove) => {
            view.set(path, None, format!("{name}: no start needs it")).is_first =
                finding.kind == Kind::TornTail
        }
    }
    Ok(true)
}
