//! Reads, writes, receives, and removes snapshots.

use crate::exception::{Result, call};
use crate::handles::{Handles, NO_HANDLE};
use crate::open::log_of;
use crate::records::long_array;
use jni::objects::{JByteArray, JClass, JLongArray};
use jni::{Env, EnvUnowned, jni_mangle};
use kraftlog_core::io::rt::block_on;
use kraftlog_core::snapshot::{SnapshotError, SnapshotReceiver, SnapshotWriter};
use kraftlog_core::{Epoch, Leader, NodeId, SnapshotId};
use parking_lot::Mutex;

static UNFINISHED: Handles<Mutex<Unfinished>> = Handles::new();

/// Kafka has one interface for both.
enum Unfinished {
    Own(SnapshotWriter),
    Received(SnapshotReceiver),
}

#[jni_mangle("kraftlog.Bridge")]
pub fn earliest_snapshot<'local>(env: EnvUnowned<'local>, _: JClass<'_>, log: i64) -> JLongArray<'local> {
    call(env, |env| id_array(env, log_of(log).earliest_snapshot()))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn latest_snapshot<'local>(env: EnvUnowned<'local>, _: JClass<'_>, log: i64) -> JLongArray<'local> {
    call(env, |env| id_array(env, log_of(log).latest_snapshot()))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn snapshot_count(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i32 {
    call(env, |_| Ok(log_of(log).snapshots().len().try_into()?))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn snapshot_length(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, offset: i64, epoch: i32) -> i64 {
    call(env, |_| {
        let wanted = SnapshotId::new(offset, epoch);
        match log_of(log).snapshots().into_iter().find(|(id, _)| *id == wanted) {
            Some((_, len)) => Ok(len.try_into()?),
            None => Ok(-1),
        }
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn snapshot_bytes<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    offset: i64,
    epoch: i32,
    position: i64,
    bytes_max: i32,
) -> JByteArray<'local> {
    call(env, |env| {
        let id = SnapshotId::new(offset, epoch);
        let part = block_on(log_of(log).snapshot_bytes(id, position.try_into()?, bytes_max.try_into()?))?;
        Ok(env.byte_array_from_slice(&part.bytes)?)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn snapshot_batches<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    offset: i64,
    epoch: i32,
) -> JByteArray<'local> {
    call(env, |env| {
        let mut reader = match block_on(log_of(log).open_snapshot(SnapshotId::new(offset, epoch))) {
            Err(SnapshotError::Unknown { .. }) => return Ok(JByteArray::null()),
            reader => reader?,
        };

        let mut batches = Vec::new();
        while let Some(batch) = block_on(reader.next_batch())? {
            batches.extend_from_slice(batch.bytes());
        }
        Ok(env.byte_array_from_slice(&batches)?)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn create_snapshot(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, offset: i64, epoch: i32) -> i64 {
    call(env, |_| {
        let writer = if_needed(log_of(log).create_snapshot_blocking(SnapshotId::new(offset, epoch)))?;
        Ok(writer.map_or(NO_HANDLE, |writer| UNFINISHED.add(Mutex::new(Unfinished::Own(writer)))))
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn store_snapshot(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    log: i64,
    offset: i64,
    epoch: i32,
    leader: i32,
    leader_epoch: i32,
) -> i64 {
    let id = SnapshotId::new(offset, epoch);
    let leader = Leader { node: NodeId(leader), epoch: Epoch(leader_epoch) };

    call(env, |_| match block_on(log_of(log).store_snapshot(id, leader)) {
        Err(SnapshotError::AlreadyKnown { .. }) => Ok(NO_HANDLE),
        receiver => Ok(UNFINISHED.add(Mutex::new(Unfinished::Received(receiver?)))),
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn append_to_snapshot(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    snapshot: i64,
    position: i64,
    bytes: JByteArray<'_>,
) {
    call(env, |env| {
        let bytes = env.convert_byte_array(&bytes)?;

        match &mut *UNFINISHED.get(snapshot).lock() {
            Unfinished::Own(writer) => block_on(writer.append_batch(bytes))?,
            Unfinished::Received(receiver) => {
                block_on(receiver.write_at(receiver.leader(), position.try_into()?, bytes.into()))?
            }
        }
        Ok(())
    });
}

#[jni_mangle("kraftlog.Bridge")]
pub fn finish_snapshot(env: EnvUnowned<'_>, _: JClass<'_>, snapshot: i64) -> bool {
    call(env, |_| match UNFINISHED.take(snapshot).into_inner() {
        Unfinished::Own(writer) => Ok(if_needed(writer.freeze_blocking())?.is_some()),
        Unfinished::Received(receiver) => Ok(block_on(receiver.finish()).map(|_| true)?),
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn discard_snapshot(env: EnvUnowned<'_>, _: JClass<'_>, snapshot: i64) {
    call(env, |_| {
        drop(UNFINISHED.take(snapshot));
        Ok(())
    });
}

#[jni_mangle("kraftlog.Bridge")]
pub fn truncate_to_latest_snapshot(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> bool {
    call(env, |_| Ok(block_on(log_of(log).truncate_to_latest_snapshot())?))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn delete_before(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, offset: i64, epoch: i32) -> i64 {
    call(env, |_| Ok(block_on(log_of(log).delete_before(SnapshotId::new(offset, epoch)))?.0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn clean(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i64 {
    call(env, |_| Ok(block_on(log_of(log).clean())?.0))
}

/// `None` if the log has this snapshot or a newer one. That is normal for a node that receives one while it writes its own.
fn if_needed<T>(result: std::result::Result<T, SnapshotError>) -> Result<Option<T>> {
    match result {
        Err(SnapshotError::AlreadyKnown { .. } | SnapshotError::Outdated { .. }) => Ok(None),
        result => Ok(Some(result?)),
    }
}

fn id_array<'local>(env: &mut Env<'local>, id: Option<SnapshotId>) -> Result<JLongArray<'local>> {
    match id {
        Some(id) => long_array(env, &[id.end_offset.0, id.epoch.0.into()]),
        None => Ok(JLongArray::null()),
    }
}
