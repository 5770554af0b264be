//! Opens and closes logs.

use crate::exception::{Result, call};
use crate::handles::Handles;
use jni::objects::{JClass, JObject, JString};
use jni::{Env, EnvUnowned, jni_mangle, jni_sig, jni_str};
use kraftlog_core::bare_log::{MetadataDir, Watch};
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{BackendChoice, DirLock};
use kraftlog_core::{LogConfig, MetadataLog, NodeId};
use std::path::PathBuf;

pub(crate) static LOGS: Handles<OpenLog> = Handles::new();

pub(crate) struct OpenLog {
    pub(crate) log: MetadataLog,
    /// With it, a batch can be read during its sync.
    pub(crate) watch: Watch,
}

pub(crate) fn log_of(handle: i64) -> MetadataLog {
    LOGS.get(handle).log.clone()
}

#[jni_mangle("kraftlog.Bridge")]
pub fn open(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    path: JString<'_>,
    is_locked: bool,
    options: JObject<'_>,
) -> i64 {
    call(env, |env| {
        let path = PathBuf::from(path.try_to_string(env)?);
        let dir = if is_locked {
            MetadataDir::with_lock(DirLock::assume_held(&path)?, BackendChoice::Auto)?
        } else {
            block_on(MetadataDir::open(&path, BackendChoice::Auto))?
        };

        eprintln!("kraftlog opens on {}", dir.backend().backend);
        open_log(dir, config_of(env, &options)?)
    })
}

#[jni_mangle("kraftlog.Bridge")]
pub fn close(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) {
    call(env, |_| Ok(log_of(log).close_blocking().map(drop)?));
}

#[jni_mangle("kraftlog.Bridge")]
pub fn release(env: EnvUnowned<'_>, _: JClass<'_>, log: i64) {
    call(env, |_| {
        drop(LOGS.take(log));
        Ok(())
    });
}

pub(crate) fn open_log(dir: MetadataDir, config: LogConfig) -> Result<i64> {
    let (log, _report) = MetadataLog::open_blocking(dir, config)?;
    Ok(LOGS.add(OpenLog { watch: log.watch(), log }))
}

/// Reads a `kraftlog.LogOptions`.
pub(crate) fn config_of(env: &mut Env<'_>, options: &JObject<'_>) -> Result<LogConfig> {
    let mut config = LogConfig::default();
    config.check_records = env.get_field(options, jni_str!("checkRecords"), jni_sig!("Z"))?.z()?;

    let node = env.get_field(options, jni_str!("nodeId"), jni_sig!("I"))?.i()?;
    config.node_id = (node >= 0).then_some(NodeId(node));

    let mut number = |name| env.get_field(options, name, jni_sig!("J"))?.j();
    config.segment_bytes_max = number(jni_str!("segmentBytes"))?.try_into()?;
    config.segment_ms = number(jni_str!("segmentMs"))?;
    config.batch_bytes_max = number(jni_str!("batchBytes"))?.try_into()?;
    config.retention_bytes = number(jni_str!("retentionBytes"))?.try_into().ok();
    config.retention_ms = number(jni_str!("retentionMs"))?.try_into().ok();

    // Kafka's client cleans on its own thread, and expects that nothing is removed between two of its calls.
    config.clean_every_ms = 0;
    Ok(config)
}
