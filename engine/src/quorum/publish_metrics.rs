//! Gives the metrics of a member to the recorder of the `metrics` crate, together with those of its log.
//!
//! A recorder never forgets a series. So each call sets all of them, also those of the other roles.

use super::member::Member;
use crate::log::publish_metrics::Publisher;
use crate::log_state::role::QuorumRole;
use std::time::Duration;

impl Member {
    /// Gives the metrics of this node to the recorder of the `metrics` crate: role, leader, epoch, voters, commit
    /// latency, the lag of the loader, and [those of the log](crate::MetadataLog::publish_metrics).
    /// `docs/observability.md` lists the names.
    ///
    /// Call it before each answer of the exporter, or every few seconds. Call it once more after a close, so
    /// that the last role does not stay.
    pub fn publish_metrics(&self) {
        self.publish_metrics_with(&[]);
    }

    /// As [`publish_metrics`](Member::publish_metrics), with these labels on every series. Several members in
    /// one process need that, such as `[("node", "1")]`.
    pub fn publish_metrics_with(&self, labels: &[(&str, &str)]) {
        self.log().publish_metrics_and(labels, |out| {
            self.publish_role(out);
            self.publish_unreachable_voters(out);
            self.publish_commit_latency(out);
            self.publish_loader(out);
        });
    }

    fn publish_role(&self, out: &Publisher<'_>) {
        let Some(state) = self.log().role_state() else { unreachable!("the log of a member has a role") };
        out.role_gauges(state.role);

        let leads = state.role == QuorumRole::Leader;
        let text = "1 on the leader, otherwise 0.";
        out.gauge("kafka_controller_kafkacontroller_activecontrollercount", &[], text, i64::from(leads));

        // As in Kafka, a leader shows a vote for itself, although it does not keep that.
        let vote = if leads { Some(self.id()) } else { self.election().vote.map(|vote| vote.id) };
        for (name, text, value) in [
            ("current_leader", "Id of the leader; -1 without one.", state.leader.map_or(-1, |id| id.0)),
            (
                "current_vote",
                "Id of the node that has this node's vote; -1 without one.",
                vote.map_or(-1, |id| id.0),
            ),
            ("current_epoch", "Epoch of the election.", state.epoch.0),
        ] {
            out.raft_gauge(name, text, f64::from(value));
        }
        out.raft_gauge("number_of_voters", "Number of voters.", self.voters().len() as f64);
    }

    fn publish_unreachable_voters(&self, out: &Publisher<'_>) {
        let count = self.lasting_leadership().map_or(0, |leadership| {
            // A voter that has never fetched from this leader is not listed.
            let replicas = leadership.replicas();
            let is_reached = |voter| replicas.iter().any(|one| one.key == voter && !one.is_unreachable);
            self.other_voters().into_iter().filter(|voter| !is_reached(*voter)).count()
        });
        let text = "Voters that the leader does not reach; 0 on other nodes.";
        out.gauge("kraftlog_unreachable_voters", &[], text, count as i64);
    }

    fn publish_commit_latency(&self, out: &Publisher<'_>) {
        let millis = |time: Duration| time.as_secs_f64() * 1000.0;
        let recent = self.log().recent_commit_latency();
        let (mean, max) = recent.map_or((f64::NAN, f64::NAN), |(mean, max)| (millis(mean), millis(max)));

        out.raft_gauge("commit_latency_avg", "Mean time of the recent commits in milliseconds.", mean);
        out.raft_gauge("commit_latency_max", "Longest time of a recent commit in milliseconds.", max);
    }

    fn publish_loader(&self, out: &Publisher<'_>) {
        let (applied_end, image) = (self.loader().position().offset, self.loader().provenance());
        let lag = (self.ends().high_watermark.0 - applied_end.0).max(0);
        out.gauge(
            "kraftlog_loader_lag_records",
            &[],
            "Committed records that the loader has not applied.",
            lag,
        );

        let time_ms = image.timestamp_ms;
        let age_ms = self.log().now_ms().saturating_sub(time_ms).max(0);
        for (name, text, value) in [
            ("offset", "Last offset in the newest image.", image.end_offset - 1),
            ("timestamp", "Time of the last batch in the newest image; -1 without one.", time_ms),
            ("lag_ms", "Time since the last batch in the newest image, or since 1970.", age_ms),
        ] {
            out.last_applied_gauge(name, text, value);
        }
    }
}
