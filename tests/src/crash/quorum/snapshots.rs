//! The tasks that write snapshots and remove old records; and damage to snapshots.

use super::node::{Node, Task};
use kraftlog::{Offset, SnapshotId};
use kraftlog_io::sim::SimDisk;
use std::rc::Rc;

/// Asks the loader for a snapshot from time to time. It also writes those that are due.
pub(super) async fn write(node: &Rc<Node>) {
    while node.runs() {
        node.pause(300).await;
        if node.world.has_lost_snapshots.get() {
            return;
        }

        node.spawn(Task::Snapshot, async |node| {
            let written = node.may_drop(node.member.loader().write_snapshot()).await?;
            node.may_fail(written).map(|frozen| node.event("snapshot written", frozen.id))
        });
    }
}

/// Removes old records from time to time. It may damage a snapshot instead, and then removes nothing more: a log that has verified
/// a snapshot may rely on it until it stops.
pub(super) async fn clean(node: &Rc<Node>) {
    let mut rng = node.rng();
    while node.runs() {
        node.pause(150).await;
        if node.world.catch_up.get().is_some() {
            continue;
        }

        let is_cleaning = node.memory.tasks.borrow().contains(&Task::Clean);
        if rng.u8(..12) == 0 && !is_cleaning && damage(node, node.machine().disk()).is_some() {
            return;
        }

        let Some((id, _)) = rng.choice(node.member.unchecked_log().snapshots()) else { continue };
        let is_by_retention = rng.bool();
        node.spawn(Task::Clean, async move |node| {
            let start = if is_by_retention {
                node.member.unchecked_log().clean().await
            } else {
                node.member.unchecked_log().delete_before(id).await
            };
            node.may_fail(start).inspect(|start| node.event("cleaning", start))
        });
    }
}

/// Damages or removes a snapshot, mostly the newest, if the node can build its state without it.
pub(super) fn damage(node: &Node, disk: &SimDisk) -> Option<()> {
    let mut rng = node.rng();
    let mut intact = node.member.unchecked_log().snapshots();
    intact
        .retain(|(id, _)| *id != SnapshotId::ZERO && !node.world.damaged.borrow().contains(&(node.id, *id)));
    if node.world.clock.is_calm()
        || node.memory.had_full_disk.get()
        || (intact.len() < 2 && node.member.unchecked_log().start_offset() > Offset::ZERO)
    {
        return None;
    }

    let (id, _) = if rng.bool() { intact.pop() } else { rng.choice(intact) }?;
    damage_file(node, disk, id)
}

/// Replaces the committed records by a snapshot, until the log starts after `end`.
pub(super) async fn remove_beyond(node: &Node, end: Offset) {
    while node.member.ends().start <= end {
        node.pause(20).await;
        if node.loaded_end() > end {
            replace_records(node).await;
        }
    }
}

/// Replaces the committed records by a snapshot, and damages that.
pub(super) async fn keep_only_a_damaged_one(node: &Rc<Node>) -> Option<()> {
    let (id, start) = replace_records(node).await?;

    node.event("only snapshot lost", start);
    node.world.ledger.borrow_mut().allow_no_snapshot(node.id);
    damage_file(node, node.machine().disk(), id)
}

/// Returns the new snapshot, and the start of the log.
async fn replace_records(node: &Node) -> Option<(SnapshotId, Offset)> {
    let id = node.may_fail(node.member.loader().write_snapshot().await)?.id;
    Some((id, node.may_fail(node.member.unchecked_log().delete_before(id).await)?))
}

fn damage_file(node: &Node, disk: &SimDisk, id: SnapshotId) -> Option<()> {
    let (mut rng, path) = (node.rng(), node.member.unchecked_log().snapshot_path(id));
    let mut bytes = disk.read(&path)?;
    node.world.damaged.borrow_mut().insert((node.id, id)).then_some(())?;
    node.world.ledger.borrow_mut().allow_early_start(node.id);

    // The CRC of a batch does not cover its first bytes, so a change must be longer than these.
    let at = rng.usize(..bytes.len() - 32);
    let (event, done) = match rng.u8(..3) {
        0 => ("snapshot removed", disk.remove_file(&path)),
        1 => ("snapshot cut", disk.write(&path, &bytes[..at])),
        _ => {
            bytes[at..at + 32].iter_mut().for_each(|byte| *byte ^= 0x55);
            ("snapshot changed", disk.write(&path, &bytes))
        }
    };
    // A full disk can refuse the change.
    done.or_else(|_| disk.remove_file(&path)).expect("the file exists");
    node.event(event, id);
    Some(())
}
