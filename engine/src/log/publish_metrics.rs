//! Gives the metrics of a log to the recorder of the `metrics` crate.
//!
//! Nothing is published while the log appends: the program calls [`publish_metrics`](MetadataLog::publish_metrics) when its
//! exporter is asked. The recorder lives longer than a log, so it gets what was added since the last call.
//!
//! Exporters may add a declared unit to a name. So only names that end with their unit declare one.

use crate::log::handle::MetadataLog;
use crate::log_state::role::QuorumRole;
use crate::metrics::latency::LatencyHistogram;
use crate::metrics::{COUNTER_TEXTS, LATENCY_TEXTS};
use crate::values::target::target;
use metrics::{Label, Unit};
use std::collections::HashMap;
use std::sync::PoisonError;

/// How the rules of the JMX exporter's example and those of Strimzi name Kafka's `raft-metrics`.
const RAFT_PREFIXES: [&str; 2] = ["kafka_server_raft_metrics", "kafka_server_raftmetrics"];

impl MetadataLog {
    /// Gives all metrics of this log to the recorder of the `metrics` crate. Call it before each answer of the exporter, or
    /// every few seconds, and before a close. `docs/observability.md` lists the names. A `Member` has its own
    /// `publish_metrics`, which adds those of the quorum.
    ///
    /// Counters continue when a log is opened again. For several logs at the same time, use
    /// [`publish_metrics_with`](MetadataLog::publish_metrics_with).
    /// Otherwise their counters add up, and each gauge has the value of the log that published last.
    ///
    /// The names that begin with `kafka_` are those of the JMX exporter with the rules `kafka-kraft-3_0_0.yml`; `raftmetrics`
    /// is Strimzi's spelling. With `with_recommended_naming`, metrics-exporter-prometheus adds `_total` to the counters of a
    /// latency.
    pub fn publish_metrics(&self) {
        self.publish_metrics_with(&[]);
    }

    /// As [`publish_metrics`](MetadataLog::publish_metrics), with these labels on every series, such as `[("node", "1")]`.
    pub fn publish_metrics_with(&self, labels: &[(&str, &str)]) {
        self.publish_metrics_and(labels, |_| {});
    }

    /// `more` adds the gauges of the owner of the log.
    pub(crate) fn publish_metrics_and(&self, labels: &[(&str, &str)], more: impl FnOnce(&Publisher<'_>)) {
        // Locked before the values are read, so that two calls cannot publish them in the wrong order.
        let mut published = self.metrics().published.lock().unwrap_or_else(PoisonError::into_inner);
        let mut out = Publisher { labels, published: &mut published };
        for ((name, value), text) in self.metrics().counters().into_iter().zip(COUNTER_TEXTS) {
            out.counter(name, &[], text.trim(), value);
        }
        for ((name, latency), text) in self.metrics().latencies().into_iter().zip(LATENCY_TEXTS) {
            out.latency(name, text.trim(), &latency);
        }
        self.publish_gauges(&out);
        more(&out);
    }

    fn publish_gauges(&self, out: &Publisher<'_>) {
        let is_uring = self.metrics().backend().backend == "uring";
        out.gauge("kraftlog_uring", &[], "1 with the back end uring, otherwise 0.", i64::from(is_uring));
        let age = i64::try_from(self.metrics().oldest_write_age().as_micros()).unwrap_or(i64::MAX);
        out.gauge(
            "kraftlog_oldest_write_age_microseconds",
            &[],
            "Age of the oldest write that is not durable.",
            age,
        );

        let (ends, is_told, segments, bytes) = self.shared().log_state.with(|state| {
            let bytes: u64 = state.segments().map(|segment| segment.bytes).sum();
            (state.ends(), state.is_high_watermark_told, state.segments().count(), bytes)
        });
        let high_watermark = if is_told { ends.high_watermark.0 } else { -1 };
        for (name, text, value) in [
            ("log_end_offset", "Log end offset.", ends.end.0),
            ("log_end_epoch", "Newest epoch of the log.", i64::from(self.last_epoch().0)),
            ("high_watermark", "High watermark; -1 while it is not known.", high_watermark),
        ] {
            out.raft_gauge(name, text, value as f64);
        }
        for (name, text, value) in [
            ("kafka_log_log_logstartoffset", "Log start offset.", ends.start.0),
            ("kafka_log_log_logendoffset", "Log end offset.", ends.end.0),
            ("kafka_log_log_numlogsegments", "Number of segments.", segments as i64),
            ("kafka_log_log_size", "Bytes in all segments.", bytes.cast_signed()),
        ] {
            out.gauge(name, &[("topic", "__cluster_metadata"), ("partition", "0")], text, value);
        }
    }
}

/// One call of `publish_metrics_with`.
pub(crate) struct Publisher<'a> {
    labels: &'a [(&'a str, &'a str)],
    published: &'a mut HashMap<(String, Vec<Label>), u64>,
}

impl Publisher<'_> {
    fn labels(&self, own: &[(&str, &str)]) -> Vec<Label> {
        own.iter()
            .chain(self.labels)
            .map(|(key, value)| Label::new(key.to_string(), value.to_string()))
            .collect()
    }

    pub(crate) fn gauge(&self, name: &str, labels: &[(&str, &str)], text: &'static str, value: i64) {
        self.set_gauge(name, labels, text, value as f64);
    }

    /// One of Kafka's `raft-metrics`, in both spellings.
    pub(crate) fn raft_gauge(&self, name: &str, text: &'static str, value: f64) {
        for prefix in RAFT_PREFIXES {
            self.set_gauge(&format!("{prefix}_{name}"), &[], text, value);
        }
    }

    /// One of Kafka's gauges of the last applied record: as a broker's in both spellings, and as a controller's.
    pub(crate) fn last_applied_gauge(&self, name: &str, text: &'static str, value: i64) {
        for name in [
            format!("kafka_server_broker_metadata_metrics_last_applied_record_{name}"),
            format!("kafka_server_brokermetadatametrics_last_applied_record_{name}"),
            format!("kafka_controller_kafkacontroller_lastappliedrecord{}", name.replace('_', "")),
        ] {
            self.gauge(&name, &[], text, value);
        }
    }

    /// Kafka's `current-state` is a text, of which exporters make a label. The JMX exporter's example and Strimzi's Metrics Reporter
    /// give the metric the same name, but not the label.
    pub(crate) fn role_gauges(&self, current: QuorumRole) {
        let text = "1 for the role of the node, 0 for the others.";
        for role in QuorumRole::ALL {
            let (strimzi, value) = (("current_state", role.name()), i64::from(role == current));
            let both = [("state", role.name()), strimzi];
            self.gauge("kafka_server_raft_metrics_current_state_info", &both, text, value);
            self.gauge("kafka_server_raftmetrics_current_state", &[strimzi], text, value);
        }
    }

    fn set_gauge(&self, name: &str, labels: &[(&str, &str)], text: &'static str, value: f64) {
        metrics::describe_gauge!(name.to_owned(), text);
        metrics::gauge!(target: target!(), name.to_owned(), self.labels(labels)).set(value);
    }

    /// Returns what was added since the last call.
    fn counter(&mut self, name: &str, labels: &[(&str, &str)], text: &'static str, value: u64) -> u64 {
        let labels = self.labels(labels);
        let before = self.published.insert((name.to_owned(), labels.clone()), value).unwrap_or(0);
        let added = value.saturating_sub(before);
        metrics::describe_counter!(name.to_owned(), text);
        let counter = metrics::counter!(target: target!(), name.to_owned(), labels);
        counter.increment(added);
        // A lower bound, for a recorder that did not get the earlier calls.
        counter.absolute(value);
        added
    }

    fn latency(&mut self, name: &str, text: &'static str, latency: &LatencyHistogram) {
        let in_seconds = name.replace("_microseconds", "_seconds");
        metrics::describe_histogram!(in_seconds.clone(), Unit::Seconds, text);
        let histogram = metrics::histogram!(target: target!(), in_seconds, self.labels(&[]));
        let (mut recorded, mut seconds) = (0, 0.0);
        for (end, below) in latency.buckets() {
            let le = end.map_or("+Inf".to_string(), |end| end.as_micros().to_string());
            let added = self.counter(&format!("{name}_bucket"), &[("le", &le)], text, below);
            seconds = end.map_or(2.0 * seconds, |end| end.as_secs_f64());
            if added > recorded {
                histogram.record_many(seconds, usize::try_from(added - recorded).unwrap_or(usize::MAX));
                recorded = added;
            }
        }
        self.counter(&format!("{name}_count"), &[], text, latency.count());
        let micros = u64::try_from(latency.sum().as_micros()).unwrap_or(u64::MAX);
        self.counter(&format!("{name}_sum"), &[], text, micros);
    }
}
