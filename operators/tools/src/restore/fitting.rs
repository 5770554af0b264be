//! What surveys add to a [`RestorePlan`](super::RestorePlan): a fit, and the join of a node that is a broker, too.

use super::broker::BrokerJoin;
use super::broker::instructions::Instructions;
use super::copy::LogCopy;
use super::error::RestoreError;
use super::fitted::{FitRequest, Fitted, copy_fit_files};
use super::request::RestoreRequest;
use super::summary::FitSummary;
use crate::offline::judge::no_log::has_partitions;
use crate::offline::progress::OnProgress;
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Where the fit of a plan comes from. `broker` is the part of a node that is a broker, too.
#[derive(Debug, Clone)]
pub(super) enum Fitting {
    /// There are no surveys.
    Plain,
    /// This controller joins a static quorum. It gets the fit of the log in `part_dir`, if that has one.
    Joined { part_dir: PathBuf, broker: Option<BrokerJoin> },
    /// This plan has made the state fit the surveys.
    Own { fitted: Arc<Fitted>, broker: Option<BrokerJoin> },
}

impl Fitting {
    /// Makes the state fit the surveys.
    pub(super) async fn of_surveys(
        disk: &dyn Disk,
        request: &RestoreRequest,
        wanted: FitRequest<'_>,
        progress: OnProgress<'_>,
    ) -> Result<Fitting, RestoreError> {
        let fitted = Arc::new(Fitted::make(disk, request, wanted).await?);

        let instructions = fitted.instructions_of(request.config.node_id());
        let broker = plan_broker(disk, &request.config, instructions, progress).await?;
        Ok(Fitting::Own { fitted, broker })
    }

    /// For a controller that joins a static quorum: takes its part of the fit of `restored`, if that has one.
    pub(super) async fn of_join(
        disk: &dyn Disk,
        request: &RestoreRequest,
        restored: &LogCopy,
        progress: OnProgress<'_>,
    ) -> Result<Fitting, RestoreError> {
        let part_dir = restored.report.part_dir.clone();
        if FitSummary::read(disk, &restored.path).await?.is_none() {
            return Ok(Fitting::Joined { part_dir, broker: None });
        }

        let instructions = Instructions::read(disk, &part_dir, request.config.node_id().0).await?;
        let broker = plan_broker(disk, &request.config, instructions, progress).await?;
        Ok(Fitting::Joined { part_dir, broker })
    }

    pub(super) fn fitted(&self) -> Option<&Fitted> {
        match self {
            Fitting::Plain | Fitting::Joined { .. } => None,
            Fitting::Own { fitted, .. } => Some(fitted),
        }
    }

    pub(super) fn broker(&self) -> Option<&BrokerJoin> {
        match self {
            Fitting::Plain => None,
            Fitting::Joined { broker, .. } | Fitting::Own { broker, .. } => broker.as_ref(),
        }
    }

    /// Writes the files for the brokers and the operator beside the new log.
    pub(super) async fn write_files(&self, disk: &dyn Disk, to: &Path) -> Result<(), IoError> {
        match self {
            Fitting::Plain => Ok(()),
            Fitting::Joined { part_dir, .. } => copy_fit_files(disk, part_dir, to).await,
            Fitting::Own { fitted, .. } => fitted.write_files(disk, to).await,
        }
    }
}

/// Plans what this node does as a broker. One with partitions needs instructions.
async fn plan_broker(
    disk: &dyn Disk,
    config: &NodeConfig,
    instructions: Option<Instructions>,
    progress: OnProgress<'_>,
) -> Result<Option<BrokerJoin>, RestoreError> {
    if let Some(instructions) = instructions {
        return Ok(Some(BrokerJoin::of(disk, config, instructions, false, progress).await?));
    }

    if config.has_role(ProcessRole::Broker) {
        for dir in config.log_dirs() {
            if has_partitions(disk, dir).await? {
                return Err(RestoreError::NotSurveyed { node_id: config.node_id() });
            }
        }
    }
    Ok(None)
}
