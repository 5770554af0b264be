//! The vote, as the JSON text of `quorum-state`, and the leadership.

use crate::exception::call;
use crate::open::log_of;
use jni::objects::{JClass, JString};
use jni::{EnvUnowned, jni_mangle};
use kraftlog_core::Epoch;
use kraftlog_core::codecs::quorum::QuorumState;
use kraftlog_core::io::rt::block_on;

#[jni_mangle("kraftlog.Bridge")]
pub fn read_vote<'local>(env: EnvUnowned<'local>, _: JClass<'_>, log: i64) -> JString<'local> {
    call(env, |env| match block_on(log_of(log).quorum_state().read())? {
        Some(state) => Ok(JString::new(env, state.format())?),
        None => Ok(JString::null()),
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn write_vote(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, json: JString<'_>) {
    call(env, |env| {
        let state = QuorumState::parse(json.try_to_string(env)?.as_bytes())?;
        Ok(block_on(log_of(log).quorum_state().write(&state))?)
    });
}

#[jni_mangle("kraftlog.Bridge")]
pub fn initialize_leader_epoch(env: EnvUnowned<'_>, _: JClass<'_>, log: i64, epoch: i32) {
    call(env, |_| Ok(block_on(log_of(log).initialize_leader_epoch(Epoch(epoch)))?));
}

#[jni_mangle("kraftlog.Bridge")]
pub fn resign(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) {
    call(env, |_| {
        log_of(log).resign();
        Ok(())
    });
}
