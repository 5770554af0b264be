//! The loop of an observer: asks the protocol what to do, does it, and reports it. The simulation runs the same loop.
//!
//! After a record that does not fit the image, `operate` starts the images again when a snapshot of the leader arrives.

use crate::config::ObserverConfig;
use crate::copy::MetadataCopy;
use crate::directory::{Directory, Restarted};
use crate::error::ObserveError;
use crate::images::Images;
use crate::net::Network;
use crate::protocol::{Action, Event, Operation, Protocol, Session, Wishes};
use crate::status::{Ended, Notice, Status, Transfer};
use crate::{checksums, earlier};
use futures_util::future::{Either, select};
use kraftlog_core::node::Node;
use std::pin::pin;
use std::time::Duration;

/// How often a copy without snapshots of its own asks whether it needs that of the leader.
const SNAPSHOT_CHECK_EVERY: Duration = Duration::from_secs(10);
/// At a stop, the loader may be in a long load, or wait for a file handle.
const LAST_REPORT_WAIT: Duration = Duration::from_secs(5);

pub(crate) struct Driver<N, F> {
    config: ObserverConfig,
    directory: Directory,
    network: N,
    notify: F,
    open: Option<(MetadataCopy, Images)>,
    status: Status,
    next_snapshot_check: Duration,
}

impl<N: Network, F: FnMut(Notice<'_>)> Driver<N, F> {
    pub(crate) fn new(config: ObserverConfig, directory: Directory, network: N, notify: F) -> Self {
        Driver {
            config,
            directory,
            network,
            notify,
            open: None,
            status: Status::default(),
            next_snapshot_check: Duration::ZERO,
        }
    }

    /// Closes the log in every case.
    pub(crate) async fn run(mut self, stop: impl Future<Output = ()>) -> Result<Ended, ObserveError> {
        let ended = match select(pin!(stop), pin!(self.follow())).await {
            Either::Left(_) => Ok(Ended::Stopped),
            Either::Right((followed, _)) => followed.map(|()| Ended::CaughtUp),
        };
        let Some((mut copy, mut images)) = self.open else { return ended };
        // The close records what is committed, and the next run reports changes from there on.
        if copy.log.wait_for_queue().await.is_ok() {
            select(pin!(images.report_rest(&mut self.notify)), self.directory.rt.sleep(LAST_REPORT_WAIT))
                .await;
        }
        drop(images);
        let closed = copy.close().await;
        ended.and_then(|ended| closed.map(|()| ended))
    }

    async fn follow(&mut self) -> Result<(), ObserveError> {
        let mut wishes = Wishes {
            cluster_id: self.config.cluster_id.clone(),
            node: None,
            seed: self.directory.rt.random(),
        };
        let restarted = self.directory.restart(&self.config).await?;
        self.directory.on_disk(async |disk, dir| earlier::protect(disk, dir).await).await?;

        match restarted {
            Restarted::Copy(node) => self.open(*node).await?,
            Restarted::New(node) => wishes.node = node,
        }
        let mut protocol =
            Protocol::new(self.config.connection.controllers.clone(), wishes, self.config.once);
        let mut event = Event::Done;
        loop {
            if let Some(failure) = self.network.renewal_failure() {
                (self.notify)(Notice::NotRenewed(&failure));
            }
            if self.network.has_passed_address() {
                protocol.passed_address();
            }
            let (state, asked) =
                (self.open.as_ref().map(|(copy, images)| copy.state(images.newest())), protocol.address());
            let action = protocol.next(event, state.as_ref());
            if let Action::Pause(_, ObserveError::OtherHistory { .. })
            | Action::Stop(ObserveError::OtherHistory { .. }) = action
            {
                (self.notify)(Notice::OtherQuorum(&asked));
            }
            if let Some(session) = protocol.session().filter(|session| session.has_stored()) {
                self.report_answer(session).await?;
                if self.needs_leaders_snapshot().await? {
                    session.want_snapshot();
                }
                if self.config.once && self.status.is_caught_up && session.is_idle() {
                    return opened(&mut self.open).1.finish(&mut self.notify).await;
                }
            }
            event = match action {
                Action::Ask(to, request) => self
                    .network
                    .ask(&to, &request)
                    .await
                    .map_or_else(Event::ControllerFailed, Event::Answered),
                Action::Create { cluster_id, node } => {
                    let node = self.directory.first_start(node, cluster_id).await?;
                    self.open(node).await?;
                    Event::Done
                }
                Action::Copy(operation) => self.operate(operation).await?,
                Action::Save => self.save().await.map_or_else(Event::StorageFailed, |()| Event::Done),
                Action::Pause(time, error) => {
                    self.after_failure(&error);
                    self.directory.rt.sleep(time).await;
                    Event::Done
                }
                Action::Stop(error) => return Err(error),
            };
        }
    }

    async fn open(&mut self, node: Node) -> Result<(), ObserveError> {
        let (copy, report) = MetadataCopy::open(node, self.config.log.clone()).await?;
        let log = copy.log.clone();
        let images = Images::start(&copy.node, &copy.log, self.config.reports_batches)?;
        let state = copy.state(images.newest());
        let (_, images) = self.open.insert((copy, images));
        (self.notify)(Notice::Opened {
            cluster_id: &state.cluster_id,
            node_id: state.replica.node,
            report: &report,
        });
        (self.status.committed, self.status.high_watermark) = (state.committed, state.committed);
        (self.notify)(Notice::Status(&self.status));
        self.directory.on_lane(async move |disk, dir| checksums::check(disk, dir, &log).await).await?;
        images.update(state.committed.0 > 0, &mut self.notify).await
    }

    async fn operate(&mut self, operation: Operation) -> Result<Event, ObserveError> {
        let (copy, images) = opened(&mut self.open);
        let snapshot = if let Operation::Write(part) = &operation { Some((part.id, part.len)) } else { None };
        let event = copy.run(operation).await;
        self.status.transfer = None;
        match (snapshot, &event) {
            (Some((_, len)), Event::NeedsPart { position, .. }) => {
                self.status.transfer = Some(Transfer { bytes_received: *position, bytes: len })
            }
            (Some((id, _)), Event::Done) => {
                (self.notify)(Notice::Snapshot(id));
                if images.is_stale() {
                    copy.open_again().await?;
                    images.start_again(&copy.node, &copy.log)?;
                }
            }
            _ => {}
        }
        Ok(event)
    }

    async fn save(&mut self) -> Result<(), ObserveError> {
        let log = opened(&mut self.open).0.log.clone();
        let saved =
            self.directory.on_lane(async move |disk, dir| earlier::save(disk, dir, &log).await).await?;
        (self.notify)(Notice::Saved { path: &saved.path });
        for path in saved.surplus {
            (self.notify)(Notice::Removing { path: &path });
            self.directory.on_disk(async move |disk, _| earlier::remove(disk, &path).await).await?;
        }
        Ok(())
    }

    /// Updates image and status, after the copy has accepted an answer.
    async fn report_answer(&mut self, session: &Session) -> Result<(), ObserveError> {
        let (copy, images) = opened(&mut self.open);
        let ((leader, address), state) = (session.leader(), copy.state(images.newest()));
        if self.status.leader.is_none() {
            (self.notify)(Notice::Following { leader, address });
        }
        let is_caught_up = session.is_caught_up(&state);
        // A single run cleans before the loader has a snapshot at the log end. So the newest batches usually
        // stay in the log, and the next run can compare them.
        if self.config.once && is_caught_up {
            copy.clean().await?;
        }
        images.update(is_caught_up, &mut self.notify).await?;
        // The next run reports the changes from here on, so they are reported first.
        copy.record_committed().await?;
        self.status = Status {
            leader: Some(leader),
            committed: state.committed,
            high_watermark: session.high_watermark().max(state.committed),
            is_caught_up,
            fetches: self.status.fetches + 1,
            lacks_own_snapshots: !images.writes_snapshots(),
            is_image_stale: images.is_stale(),
            ..self.status
        };
        (self.notify)(Notice::Status(&self.status));
        Ok(())
    }

    /// True if the loader has stopped, or if the copy writes no snapshots and its log is larger than the retention.
    ///
    /// A copy that does not understand its records takes each new snapshot of the leader, as often as it would write its own. So
    /// the retention works as usual, and a backup has little log after its snapshot. A copy that keeps everything needs none.
    async fn needs_leaders_snapshot(&mut self) -> Result<bool, ObserveError> {
        let ((_, images), now) = (opened(&mut self.open), self.directory.rt.monotonic());
        if !self.status.is_caught_up || images.writes_snapshots() || now < self.next_snapshot_check {
            return Ok(false);
        }
        self.next_snapshot_check = now + SNAPSHOT_CHECK_EVERY;

        let retention = &self.config.log;
        let has_retention = retention.retention_bytes.is_some() || retention.retention_ms.is_some();
        Ok(images.is_stale()
            || (has_retention && images.is_not_understood())
            || self.directory.log_bytes().await? > self.config.log.retention_bytes.unwrap_or(u64::MAX))
    }

    fn after_failure(&mut self, error: &ObserveError) {
        self.network.disconnect();
        let failures = self.status.failures + 1;
        self.status = Status { leader: None, is_caught_up: false, transfer: None, failures, ..self.status };
        (self.notify)(Notice::Retrying(error));
        (self.notify)(Notice::Status(&self.status));
    }
}

fn opened(open: &mut Option<(MetadataCopy, Images)>) -> &mut (MetadataCopy, Images) {
    open.as_mut().expect("the protocol creates the copy first")
}
