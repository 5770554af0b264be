//! Appends, reads, offsets, and truncations.

use crate::exception::{Result, call};
use crate::open::{LOGS, log_of};
use jni::objects::{JByteArray, JClass, JLongArray};
use jni::{Env, EnvUnowned, jni_mangle};
use kraftlog_core::bare_log::{Isolation, Ticket, Validity};
use kraftlog_core::io::rt::block_on;
use kraftlog_core::{Epoch, EpochEnd, Offset};

#[jni_mangle("kraftlog.Bridge")]
pub fn append_as_leader<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    epoch: i32,
    batch: JByteArray<'_>,
) -> JLongArray<'local> {
    call(env, |env| {
        let ticket = log_of(log).append_as_leader(Epoch(epoch), env.convert_byte_array(&batch)?)?;
        wait_until_readable(env, log, &ticket)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn append_at<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    base: i64,
    epoch: i32,
    batch: JByteArray<'_>,
) -> JLongArray<'local> {
    call(env, |env| {
        let ticket = log_of(log).append_at(Offset(base), Epoch(epoch), env.convert_byte_array(&batch)?)?;
        wait_until_readable(env, log, &ticket)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn append_as_follower<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    epoch: i32,
    batches: JByteArray<'_>,
) -> JLongArray<'local> {
    call(env, |env| {
        let queued = log_of(log).append_as_follower(Epoch(epoch), env.convert_byte_array(&batches)?)?;
        match queued.ticket() {
            Some(ticket) => wait_until_readable(env, log, &ticket),
            None => Ok(JLongArray::null()),
        }
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn flush(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) {
    call(env, |_| Ok(block_on(log_of(log).flush())?));
}

#[jni_mangle("kraftlog.Bridge")]
pub fn read<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    from: i64,
    is_committed: bool,
    bytes_max: i32,
) -> JByteArray<'local> {
    call(env, |env| {
        let isolation = if is_committed { Isolation::Committed } else { Isolation::Uncommitted };
        let fetched = block_on(log_of(log).read(Offset(from), isolation, bytes_max.try_into()?))?;
        Ok(env.byte_array_from_slice(&fetched.bytes)?)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn start_offset(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i64 {
    call(env, |_| Ok(log_of(log).start_offset().0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn end_offset(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i64 {
    call(env, |_| Ok(log_of(log).end_offset().0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn durable_end(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i64 {
    call(env, |_| Ok(log_of(log).durable_end().0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn high_watermark(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i64 {
    call(env, |_| Ok(log_of(log).high_watermark().0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn update_high_watermark(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, offset: i64) -> i64 {
    call(env, |_| Ok(log_of(log).update_high_watermark(Offset(offset)).0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn last_epoch(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) -> i32 {
    call(env, |_| Ok(log_of(log).last_epoch().0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn end_offset_for_epoch<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    epoch: i32,
) -> JLongArray<'local> {
    call(env, |env| {
        let end = log_of(log).end_offset_for_epoch(Epoch(epoch));
        long_array(env, &[end.end_offset.0, end.epoch.0.into()])
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn validate<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'_>,
    log: i64,
    offset: i64,
    epoch: i32,
) -> JLongArray<'local> {
    const VALID: i64 = 0;
    const DIVERGING: i64 = 1;
    const SNAPSHOT: i64 = 2;

    call(env, |env| {
        let answer = match log_of(log).validate(Offset(offset), Epoch(epoch)) {
            Validity::Valid => [offset, epoch.into(), VALID],
            Validity::Diverging(end) => [end.end_offset.0, end.epoch.0.into(), DIVERGING],
            Validity::Snapshot(id) => [id.end_offset.0, id.epoch.0.into(), SNAPSHOT],
        };
        long_array(env, &answer)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn truncate_to(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, offset: i64) -> i64 {
    call(env, |_| Ok(block_on(log_of(log).truncate_to(Offset(offset)))?.0))
}

#[jni_mangle("kraftlog.Bridge")]
pub fn truncate_to_end_offset(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, offset: i64, epoch: i32) -> i64 {
    let end = EpochEnd { end_offset: Offset(offset), epoch: Epoch(epoch) };
    call(env, |_| Ok(block_on(log_of(log).truncate_to_end_offset(end))?.0))
}

pub(crate) fn long_array<'local>(env: &mut Env<'local>, numbers: &[i64]) -> Result<JLongArray<'local>> {
    let array = JLongArray::new(env, numbers.len())?;
    array.set_region(env, 0, numbers)?;
    Ok(array)
}

/// Kafka reads each batch back at once, and calls `flush` later. That call reports a failed sync.
fn wait_until_readable<'local>(
    env: &mut Env<'local>,
    log: i64,
    ticket: &Ticket,
) -> Result<JLongArray<'local>> {
    let appended = block_on(ticket.readable(&LOGS.get(log).watch))?;
    long_array(env, &[appended.first.0, appended.last.0])
}
