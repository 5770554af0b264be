//! The options of a start.

use super::member::Member;
use crate::node::{Node, NodeConfig, StartOptions};
use crate::values::config::LogConfig;
use crate::values::engine_error::EngineError;
use kraftlog_io::{BackendChoice, BackendReport, LocalExecutor, Rt};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// Collects the options of a start; see [`Member::builder`].
#[derive(Clone)]
#[must_use = "call `start`"]
pub struct MemberBuilder {
    config: NodeConfig,
    options: StartOptions,
    log_options: LogConfig,
    no_op_interval: Option<Duration>,
}

impl Member {
    /// Locks the directories, recovers the log from any crash, and starts the loader. A voter must be
    /// [formatted](crate::format::format) before its first start. For options, use the
    /// [`builder`](Member::builder).
    ///
    /// It waits for an earlier member of this process that was dropped, or whose start or close was dropped.
    /// Without a close, each handle that is left, such as a `Commit`, keeps that member open.
    ///
    /// # Errors
    /// Those of [`Node::start`] and [`MetadataLog::open`](crate::MetadataLog::open).
    pub async fn start(config: NodeConfig) -> Result<Member, EngineError> {
        Member::builder(config).start().await
    }

    /// Begins a [`start`](Member::start) with options.
    ///
    /// ```no_run
    /// # use kraftlog::prelude::*;
    /// # async fn start(config: NodeConfig) -> Result<Member, EngineError> {
    /// Member::builder(config)
    ///     .backend(kraftlog::io::BackendChoice::Uring)
    ///     .log_options(|options| options.retention_bytes = Some(1 << 30))
    ///     .start()
    ///     .await
    /// # }
    /// ```
    pub fn builder(config: NodeConfig) -> MemberBuilder {
        let log_options = config.log_config();
        MemberBuilder { config, options: StartOptions::default(), log_options, no_op_interval: None }
    }
}

impl MemberBuilder {
    /// Lets the log append as a task of this executor, instead of on a thread of its own.
    pub fn executor(mut self, executor: LocalExecutor) -> MemberBuilder {
        self.options.executor = Some(executor);
        self
    }

    /// Chooses the back end. `KRAFTLOG_IO` overrides it. [`Member::open_report`] says which one is used.
    pub fn backend(mut self, backend: BackendChoice) -> MemberBuilder {
        self.options.backend = backend;
        self
    }

    /// Takes disks, threads, time, and randomness from this runtime, such as a simulated one. `report`
    /// describes it. The [`executor`](Self::executor) and the [`backend`](Self::backend) then have no effect.
    pub fn runtime(mut self, rt: Arc<dyn Rt>, report: BackendReport) -> MemberBuilder {
        self.options.runtime = Some((rt, report));
        self
    }

    /// Refuses the directories of any other cluster. A node that was not formatted stores this id.
    pub fn cluster_id(mut self, id: impl Into<String>) -> MemberBuilder {
        self.options.cluster_id = Some(id.into());
        self
    }

    /// Changes the options of the log, which begin as those of the configuration. Role, ids, and voters are
    /// always those of the node.
    pub fn log_options(mut self, change: impl FnOnce(&mut LogConfig)) -> MemberBuilder {
        change(&mut self.log_options);
        self
    }

    /// Lets [`Member::run`] append a `NoOpRecord` after each `metadata.max.idle.interval.ms`, by default 500 ms, in
    /// which this node has led without an append. With that setting at 0, it appends none.
    ///
    /// Kafka's controllers write these records, too. Without them, the brokers of an idle cluster report a growing lag,
    /// and its backups count as too old. On a full disk, such a record ends the leadership, as each failed append does.
    pub fn no_op_records(mut self) -> MemberBuilder {
        let interval = Duration::from_millis(self.config.idle_interval_ms().unsigned_abs().into());
        self.no_op_interval = Some(interval).filter(|interval| !interval.is_zero());
        self
    }

    /// Starts the node, as [`Member::start`] does.
    ///
    /// # Errors
    /// Those of [`Member::start`].
    pub async fn start(self) -> Result<Member, EngineError> {
        let node = Node::start_with(self.config, self.options).await?;
        Member::open(node, self.log_options, self.no_op_interval).await
    }
}

impl fmt::Debug for MemberBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemberBuilder")
            .field("options", &self.options)
            .field("log_options", &self.log_options)
            .finish_non_exhaustive()
    }
}
