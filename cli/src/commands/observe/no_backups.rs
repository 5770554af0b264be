//! Stands for `backups` in a build without the feature `backup`.

use super::args::ObserveArgs;
use super::health::Health;
use super::printer::Events;
use crate::base::exit::Failure;
use kraftlog_core::LogConfig;
use kraftlog_io::Rt;
use kraftlog_replica::Notice;
use std::sync::Arc;
use tokio::sync::watch;

pub(crate) enum Backups {}

impl Backups {
    pub(crate) fn start(
        _: &ObserveArgs,
        _: &mut LogConfig,
        _: Events,
        _: &watch::Sender<Health>,
        _: &Arc<dyn Rt>,
    ) -> Result<Option<Backups>, Failure> {
        Ok(None)
    }

    pub(crate) fn notice(&mut self, _: Notice<'_>) {}

    pub(crate) async fn finish(self) -> Result<(), Failure> {
        Ok(())
    }
}
