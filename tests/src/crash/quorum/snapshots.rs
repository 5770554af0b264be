//! The tasks that replay the log, write snapshots, and remove old records; and damage to snapshots.

use super::node::{Node, Task};
use super::records;
use kraftlog::{Offset, Replayed, SnapshotId};
use kraftlog_io::sim::SimDisk;
use std::rc::Rc;

/// Builds the state as a metadata loader does, and sometimes begins again without any.
pub(super) async fn replay(node: &Rc<Node>) -> Option<()> {
    let (mut replay, mut state) = (node.log.replay(None), Vec::new());
    loop {
        match node.must_work("a replay", replay.next().await)? {
            Replayed::Batch(batch) => {
                for record in node.must_work("a replay", batch.records())? {
                    state.push(records::number(node.must_work("a replay", record)?.payload()));
                }
            }
            Replayed::Snapshot { .. } => state.clear(),
            Replayed::Restart { damaged, .. } => {
                node.event("replay restarted", damaged);
                state.clear();
            }
            Replayed::CaughtUp(id) => {
                node.check(|ledger| ledger.replayed(id.end_offset, &state));
                node.memory.replayed.set(id.end_offset);
                match node.rng().u8(..24) {
                    0 => (replay, state) = (node.log.replay(None), Vec::new()),
                    1..4 => {
                        let records: Vec<_> = state.iter().map(|number| number.to_be_bytes()).collect();
                        node.spawn(Task::Snapshot, async move |node| write(node, id, &records).await);
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }
}

async fn write(node: &Node, id: SnapshotId, records: &[[u8; 8]]) -> Option<()> {
    let mut writer = node.may_fail(node.log.create_snapshot(id).await)?;
    node.may_fail(writer.append(records).await)?;
    node.may_fail(writer.freeze().await)?;
    node.event("snapshot written", id);
    Some(())
}

/// Removes old records from time to time. It may damage a snapshot instead, and then removes nothing more: a log that has verified
/// a snapshot may rely on it until it stops.
pub(super) async fn clean(node: &Rc<Node>) {
    let mut rng = node.rng();
    while node.runs() {
        node.pause(150).await;
        let is_cleaning = node.memory.tasks.borrow().contains(&Task::Clean);
        if rng.u8(..12) == 0 && !is_cleaning && damage(node, node.machine().disk()).is_some() {
            return;
        }
        let Some((id, _)) = rng.choice(node.log.snapshots()) else { continue };
        let is_by_retention = rng.bool();
        node.spawn(Task::Clean, async move |node| {
            let start =
                if is_by_retention { node.log.clean().await } else { node.log.delete_before(id).await };
            node.may_fail(start).inspect(|start| node.event("cleaning", start))
        });
    }
}

/// Damages or removes a snapshot, mostly the newest, if the node can build its state without it.
pub(super) fn damage(node: &Node, disk: &SimDisk) -> Option<()> {
    let (mut rng, mut damaged) = (node.rng(), node.world.damaged.borrow_mut());
    let mut intact = node.log.snapshots();
    intact.retain(|(id, _)| !damaged.contains(&(node.id, *id)));
    if node.world.is_calm() || (intact.len() < 2 && node.log.start_offset() > Offset::ZERO) {
        return None;
    }
    let (id, _) = if rng.bool() { intact.pop() } else { rng.choice(intact) }?;
    let path = node.log.snapshot_path(id);
    let mut bytes = disk.read(&path)?;
    damaged.insert((node.id, id));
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
    done.expect("the file exists");
    node.event(event, id);
    Some(())
}
