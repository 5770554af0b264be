//! The present state of a cluster and its leader, from an observer that runs beside other work.
//!
//! A leader lists each observer for five minutes after its last fetch, and so also this one after a plan or a revert.

use crate::config::ObserverConfig;
use crate::error::ObserveError;
use crate::observer::Observer;
use crate::status::{Notice, Status};
use crate::wire::Address;
use futures_util::future::{Either, select};
use kraftlog_core::Leader;
use kraftlog_core::image::Image;
use std::pin::pin;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, timeout_at};

/// A longer time could overflow an instant.
pub(super) const PATIENCE_MAX: Duration = Duration::from_secs(1 << 32);

/// Why the present state of a cluster is not known.
#[derive(Debug, Clone, thiserror::Error)]
pub enum RevertError {
    /// The observer has stopped.
    #[error(transparent)]
    Observer(#[from] ObserveError),
    /// No leader has answered for this time. The cause is the last failure.
    #[error("no leader of the quorum has answered for {} seconds", .0.as_secs())]
    Silent(Duration, #[source] Option<ObserveError>),
    /// The log has a record that cannot be applied.
    #[error(
        "the log of the cluster has a record that this build cannot apply, so its state is not known; if a newer Kafka wrote it, use a newer build; `kraftlog verify` of a node says more"
    )]
    Unreadable,
    /// [`ObserverConfig::cluster_id`] is not set.
    #[error("the id of the cluster is not given; set it, so that the plan cannot reach another cluster")]
    NoClusterId,
    /// [`Revert::cluster_id`](super::Revert::cluster_id) differs from [`ObserverConfig::cluster_id`].
    #[error(
        "the revert and its observer name different clusters; give both the id of the cluster for which the plan was made"
    )]
    TwoClusterIds,
}

#[derive(Default)]
struct View {
    status: Status,
    image: Option<Image>,
    leader: Option<(Leader, Address)>,
    failure: Option<ObserveError>,
    /// The error with which the observer has stopped.
    end: Option<ObserveError>,
}

pub(super) struct Live {
    view: watch::Receiver<View>,
    patience: Duration,
}

/// Makes a copy of the metadata in the directory of `config`, and returns its state. It gives up after `patience` without an answer.
///
/// # Errors
/// [`RevertError`].
///
/// # Panics
/// As [`Observer::new`] and [`Observer::run`].
pub async fn live_state(
    config: ObserverConfig,
    patience: Duration,
    notify: impl FnMut(Notice<'_>),
) -> Result<Image, RevertError> {
    let (state, closed) =
        Live::beside(config, patience, notify, async |live| live.state_after(0).await).await;
    Ok(state.and_then(|state| Ok(closed.map(|()| state)?))?.0)
}

impl Live {
    /// Runs an observer until `work` ends. Also returns whether its copy was closed, and so is durable.
    pub(super) async fn beside<T>(
        mut config: ObserverConfig,
        patience: Duration,
        mut notify: impl FnMut(Notice<'_>),
        work: impl AsyncFnOnce(&mut Live) -> T,
    ) -> (T, Result<(), ObserveError>) {
        // The state that was returned must stay in the copy.
        (config.once, config.log.retention_bytes, config.log.retention_ms) = (false, None, None);
        let ((sender, view), (stop, stopped)) = (watch::channel(View::default()), oneshot::channel::<()>());
        let observing = async {
            let run = Observer::new(config).run(async { drop(stopped.await) }, |notice| {
                sender.send_modify(|view| view.update(notice));
                notify(notice);
            });
            run.await.map(drop).inspect_err(|error| sender.send_modify(|view| view.end = Some(error.clone())))
        };
        let working = async {
            let _stop = stop;
            work(&mut Live { view, patience: patience.min(PATIENCE_MAX) }).await
        };
        futures_util::future::join(working, observing).await
    }

    /// A state with everything that was committed before the call, and its leader.
    pub(super) async fn state(&mut self) -> Result<(Image, Leader, Address), RevertError> {
        // The next answer may be on its way already.
        let fetches = self.view.borrow().status.fetches + 1;
        self.state_after(fetches).await
    }

    /// Runs `work`, unless another leader takes over: the old one may never answer.
    pub(super) async fn while_leading<T>(
        &mut self,
        leader: Leader,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let replaced = self.view.wait_for(|view| view.status.leader.is_some_and(|now| now != leader));
        match select(pin!(work), pin!(async { drop(replaced.await) })).await {
            Either::Left((result, _)) => Some(result),
            Either::Right(_) => None,
        }
    }

    async fn state_after(&mut self, fetches: u64) -> Result<(Image, Leader, Address), RevertError> {
        let (mut deadline, mut reached) = (Instant::now() + self.patience, None);
        loop {
            {
                let View { status, image, leader, end, failure } = &*self.view.borrow_and_update();
                // An observer would wait for space on a full disk.
                let end = end
                    .as_ref()
                    .or(failure.as_ref().filter(|error| matches!(error, ObserveError::Storage { .. })));
                match (end, image, leader) {
                    (Some(error), _, _) => return Err(error.clone().into()),
                    _ if !status.is_caught_up || status.fetches <= fetches => {}
                    _ if status.is_image_stale => return Err(RevertError::Unreadable),
                    (_, Some(image), Some((leader, address))) => {
                        return Ok((image.clone(), *leader, address.clone()));
                    }
                    _ => {}
                }
                // A large snapshot may take longer than the patience.
                let now = (status.committed, status.transfer.map(|transfer| transfer.bytes_received));
                if Some(now) > reached {
                    (deadline, reached) = (Instant::now() + self.patience, Some(now));
                }
            }
            if !matches!(timeout_at(deadline, self.view.changed()).await, Ok(Ok(()))) {
                return Err(RevertError::Silent(self.patience, self.view.borrow().failure.clone()));
            }
        }
    }
}

impl View {
    fn update(&mut self, notice: Notice<'_>) {
        match notice {
            Notice::Status(status) => self.status = *status,
            Notice::Following { leader, address, .. } => {
                (self.leader, self.failure) = (Some((leader, address.clone())), None)
            }
            Notice::ChangesBegin(image) | Notice::Changed { after: image, .. } => {
                self.image = Some(image.clone())
            }
            Notice::Retrying(error) => self.failure = Some(error.clone()),
            _ => {}
        }
    }
}
