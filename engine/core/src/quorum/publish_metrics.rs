//! Gives the metrics of a member to the recorder of the `metrics` crate, together with those of its log.
//!
//! A recorder never forgets a series. So each call sets all of them, also those of the other roles.

use super::member::Member;
use crate::contents::role::QuorumRole;
use crate::log::publish_metrics::Publisher;
use std::time::Duration;

/// How the rules of the JMX exporter's example and those of Strimzi name Kafka's `broker-metadata-metrics`.
const LOADER_PREFIXES: [&str; 2] =
    ["kafka_server_broker_metadata_metrics", "kafka_server_brokermetadatametrics"];

/// Kafka's `current-state` is a text. The same two sets of rules make it a label: the metric, and that label.
const ROLE_NAMES: [(&str, &str); 2] = [
    ("kafka_server_raft_metrics_current_state_info", "state"),
    ("kafka_server_raftmetrics_current_state", "current_state"),
];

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
            self.publish_commit_latency(out);
            self.publish_loader(out);
        });
    }

    fn publish_role(&self, out: &Publisher<'_>) {
        let Some(state) = self.log().role_state() else { unreachable!("the log of a member has a role") };
        for role in QuorumRole::ALL {
            for (name, label) in ROLE_NAMES {
                let text = "1 for the role of the node, 0 for the others.";
                out.gauge(name, &[(label, role.name())], text, i64::from(role == state.role));
            }
        }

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

    fn publish_commit_latency(&self, out: &Publisher<'_>) {
        let millis = |time: Duration| time.as_secs_f64() * 1000.0;
        let recent = self.log().recent_commit_latency();
        let (mean, max) = recent.map_or((f64::NAN, f64::NAN), |(mean, max)| (millis(mean), millis(max)));

        out.raft_gauge("commit_latency_avg", "Mean time of the recent commits in milliseconds.", mean);
        out.raft_gauge("commit_latency_max", "Longest time of a recent commit in milliseconds.", max);
    }

    fn publish_loader(&self, out: &Publisher<'_>) {
        let (applied_end, image) = self.loader().progress();
        let lag = (self.ends().high_watermark.0 - applied_end.0).max(0);
        out.gauge(
            "kraftlog_loader_lag_records",
            &[],
            "Committed records that the loader has not applied.",
            lag,
        );

        let time_ms = image.timestamp_ms;
        let age_ms = if time_ms < 0 { -1 } else { self.log().now_ms().saturating_sub(time_ms).max(0) };
        for (name, text, value) in [
            ("offset", "Last offset in the newest image.", image.end_offset - 1),
            ("timestamp", "Time of the last batch in the newest image; -1 without one.", time_ms),
            ("lag_ms", "Age of the last batch in the newest image; -1 without one.", age_ms),
        ] {
            for prefix in LOADER_PREFIXES {
                out.gauge(&format!("{prefix}_last_applied_record_{name}"), &[], text, value);
            }
        }
    }
}
