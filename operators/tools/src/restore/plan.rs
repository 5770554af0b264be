//! The identity, epoch, and voters of the restored log. `ways` makes a plan, and `execute` carries it out.

use super::copy::LogCopy;
use super::fitting::Fitting;
use super::missing::Missing;
use super::quorum::QuorumKind;
use super::state::RestoredState;
use crate::offline::Finding;
use crate::plan_id::PlanId;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{Epoch, Voter};
use std::path::Path;

/// A restore that can be done.
#[derive(Debug, Clone)]
pub struct RestorePlan {
    pub(super) config: NodeConfig,
    pub(super) chosen: LogCopy,
    pub(super) identity: MetaProperties,
    pub(super) epoch: Epoch,
    pub(super) voter: Voter,
    pub(super) next_producer_id: i64,
    pub(super) quorum: QuorumKind,
    pub(super) is_join: bool,
    pub(super) state: RestoredState,
    pub(super) fitting: Fitting,
    pub(super) missing: Option<Missing>,
    pub(super) doubts: Vec<Finding>,
    pub(super) is_replayed: bool,
    pub(super) is_in_place: bool,
    pub(super) is_host_guessed: bool,
}

impl RestorePlan {
    /// The copy that is restored. For an earlier point, it ends there. For a rebuild, its path is empty.
    pub fn chosen(&self) -> &LogCopy {
        &self.chosen
    }

    /// The id of the cluster.
    pub fn cluster_id(&self) -> &str {
        self.identity.cluster_id.as_deref().unwrap_or_default()
    }

    /// The kind of the restored quorum.
    pub fn quorum(&self) -> QuorumKind {
        self.quorum
    }

    /// The node that is restored. In a dynamic quorum, it becomes the only voter.
    pub fn voter(&self) -> &Voter {
        &self.voter
    }

    /// The metadata directory that is written.
    pub fn metadata_dir(&self) -> &Path {
        self.config.metadata_dir()
    }

    /// The new leader epoch.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The next producer id after the restore.
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }

    /// What the chosen copy lacks. `None` if no newer copy was read.
    pub fn missing(&self) -> Option<&Missing> {
        self.missing.as_ref()
    }

    /// What says that records are damaged or missing in the chosen copy, or that other directories had more.
    pub fn doubts(&self) -> &[Finding] {
        &self.doubts
    }

    /// True if all records of the chosen copy were replayed as in a controller.
    pub fn is_replayed(&self) -> bool {
        self.is_replayed
    }

    /// True if the directory belongs to this node already. Its old files are kept.
    pub fn is_in_place(&self) -> bool {
        self.is_in_place
    }

    /// True if the name of this machine is used for the controller listener, because no other host name is known.
    pub fn is_host_guessed(&self) -> bool {
        self.is_host_guessed
    }

    /// The state of the chosen copy, before the records of the restore. `None` if its records could not be replayed.
    pub fn image(&self) -> Option<&kraftlog_image::Image> {
        self.state.image()
    }

    /// The last state that a copy has of this cluster, if an earlier one is restored with surveys. What differs is taken back.
    pub fn later_image(&self) -> Option<&kraftlog_image::Image> {
        self.fitting.fitted()?.later.taken_back()
    }

    /// The copies whose last records a newer log has replaced, or an earlier restore has left out, each with its last state, if there are
    /// surveys. The cluster may have had these states, too. So what differs in them is taken back, as for
    /// [`later_image`](RestorePlan::later_image).
    pub fn branch_images(&self) -> impl Iterator<Item = (&std::path::Path, &kraftlog_image::Image)> {
        self.fitting.fitted().into_iter().flat_map(|fitted| fitted.later.branch_images())
    }

    /// The record at which the last known state stops: it is damaged, lost, or cannot be replayed, or only a log that was not read has it. The
    /// plan knows no change from there on: a later retention is not kept, and a user that was deleted later returns. Tell the operator.
    pub fn later_changes_unknown_from(&self) -> Option<kraftlog_core::Offset> {
        let fitted = self.fitting.fitted()?;
        fitted.later.stopped_at().or(fitted.later.unread.as_ref().map(|unread| unread.from))
    }

    /// Two plans have the same id if they restore the same state, lose the same, and give the brokers the same tasks.
    pub fn id(&self) -> PlanId {
        let of_copy = || {
            let missing = self.missing.as_ref().map(|missing| (missing.from, missing.to));
            let state = (self.cluster_id(), self.chosen.last_epoch, self.chosen.end, missing);
            PlanId::of(&(state, self.quorum.name(), self.is_join))
        };
        self.fit_summary().and_then(|summary| summary.plan).unwrap_or_else(of_copy)
    }

    /// What the surveys add. `None` without them, and for a controller that joins.
    pub fn fit(&self) -> Option<&super::fit::Fit> {
        self.fitting.fitted().map(|fitted| &fitted.fit)
    }

    /// What the restored log will say about that fit.
    pub fn fit_summary(&self) -> Option<&super::summary::FitSummary> {
        self.fitting.fitted().map(|fitted| &fitted.summary)
    }

    /// What this node does first, if it is a broker with a survey.
    pub fn broker_join(&self) -> Option<&super::broker::BrokerJoin> {
        self.fitting.broker()
    }
}
