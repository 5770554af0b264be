//! Metrics and spans, and whether the documentation lists all of them.

use crate::member::nodes::voter;
use crate::support::follower::{file, id, leader};
use crate::support::sim_node::{machine, try_open};
use crate::support::snapshots::numbered;
use crate::support::{Place, append_from_leader, batch};
use kraftlog::bare_log::Isolation;
use kraftlog::snapshot::SnapshotBytes;
use kraftlog::{Epoch, LogConfig, NodeId, Offset};
use kraftlog_io::sim::Latency;
use metrics::{Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Subscriber};
use tracing_core::span::Current;

const DOCUMENT: &str = include_str!("../../../docs/observability.md");

/// The first cell of each row of the tables in one section of the document, and the names in the last cell.
fn listed(section: &str) -> BTreeMap<String, BTreeSet<String>> {
    let from = DOCUMENT.split_once(&format!("## {section}\n")).unwrap().1;
    let text = from.split("\n## ").next().unwrap();
    let names = |cell: &str| cell.split('`').skip(1).step_by(2).map(str::to_string).collect();
    text.lines()
        .filter(|line| line.starts_with("| `"))
        .map(|line| {
            let cells: Vec<&str> = line.trim_matches('|').split('|').collect();
            (cells[0].trim().trim_matches('`').to_string(), names(cells[2]))
        })
        .collect()
}

/// The metrics in one section of the document, each also in Strimzi's spelling.
fn documented(section: &str) -> BTreeSet<String> {
    let of_strimzi = |name: &str| {
        let name = name.replace("_raft_metrics_", "_raftmetrics_").replace("_state_info", "_state");
        name.replace("_broker_metadata_metrics_", "_brokermetadatametrics_")
    };
    listed(section).into_keys().flat_map(|name| [of_strimzi(&name), name]).collect()
}

/// Keeps what is published. A gauge has the bits of a float, and a histogram its count. The second field has the described names.
#[derive(Default)]
pub(crate) struct Published(Mutex<BTreeMap<String, Arc<AtomicU64>>>, Mutex<BTreeSet<String>>);

struct Samples(Arc<AtomicU64>);

impl metrics::HistogramFn for Samples {
    fn record(&self, seconds: f64) {
        assert!((1e-6..1.0).contains(&seconds), "{seconds} simulated seconds");
        self.0.fetch_add(1, SeqCst);
    }
}

impl Published {
    fn describe(&self, name: &KeyName, unit: Option<Unit>, text: &str) {
        assert!(text.ends_with('.'), "{text}");
        assert!(
            unit.is_none_or(|unit| name.as_str().ends_with(unit.as_str())),
            "an exporter would rename {name:?}"
        );
        self.1.lock().unwrap().insert(name.as_str().to_owned());
    }

    fn value(&self, key: &Key) -> Arc<AtomicU64> {
        assert!(self.1.lock().unwrap().contains(key.name()), "{key} has no description");
        let labels: String =
            key.labels().map(|label| format!(" {}={}", label.key(), label.value())).collect();
        let mut values = self.0.lock().unwrap();
        Arc::clone(values.entry(format!("{}{labels}", key.name())).or_default())
    }

    /// The counters of a latency have one name.
    fn names(&self) -> BTreeSet<String> {
        let name_of = |key: &String| {
            let name = key.split(' ').next().unwrap();
            let latency = ["_bucket", "_count", "_sum"].iter().find_map(|end| name.strip_suffix(end));
            latency.unwrap_or(name).to_string()
        };
        self.0.lock().unwrap().keys().map(name_of).collect()
    }

    fn get(&self, key: &str) -> u64 {
        let values = self.0.lock().unwrap();
        values.get(key).unwrap_or_else(|| panic!("no {key}")).load(SeqCst)
    }

    pub(crate) fn gauge(&self, key: &str) -> f64 {
        f64::from_bits(self.get(key))
    }
}

impl Recorder for Published {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.describe(&name, unit, &text);
    }
    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.describe(&name, unit, &text);
    }
    fn describe_histogram(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        self.describe(&name, unit, &text);
    }
    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(self.value(key))
    }
    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(self.value(key))
    }
    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::from_arc(Arc::new(Samples(self.value(key))))
    }
}

#[test]
fn every_metric_is_published_under_the_name_in_the_documentation() {
    let machine = machine(Latency::Between(1000, 1001));
    let published = Published::default();
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.tail_cache_bytes_max = 0;
        let log = try_open(&machine, config).await.unwrap().0;
        log.initialize_leader_epoch(Epoch(3)).await.unwrap();
        for _ in 0..2 {
            log.append_as_leader(Epoch(3), batch(0, 3, 5)).unwrap().durable().await.unwrap();
        }
        log.update_high_watermark(Offset(5));
        log.read(Offset(0), Isolation::Uncommitted, 1).await.unwrap();
        metrics::with_local_recorder(&published, || log.publish_metrics());
        let append = log.metrics().append_latency();
        assert_eq!(append.count(), 2);
        assert!(append.sum() >= log.metrics().sync_latency().sum());
        assert!(append.quantile(0.5) >= Some(Duration::from_micros(1)));
    });
    let of_log = documented("Metrics");
    assert_eq!(published.names(), of_log);

    let of_member = Published::default();
    let member = voter(&Place::simulated(1, Latency::None), 1, 3);
    metrics::with_local_recorder(&of_member, || member.publish_metrics());
    assert_eq!(of_member.names(), &of_log | &documented("Metrics of a member"));

    assert_eq!(published.get("kraftlog_batches_appended_total"), 2);
    assert_eq!(published.get("kraftlog_append_microseconds_count"), 2);
    assert_eq!(published.get("kraftlog_append_microseconds_bucket le=+Inf"), 2);
    assert_eq!(published.get("kraftlog_append_microseconds_bucket le=1"), 0, "each sync takes time");
    assert_eq!(published.get("kraftlog_read_microseconds_count"), 1);
    assert_eq!(published.gauge("kafka_server_raft_metrics_log_end_offset"), 10.0);
    assert_eq!(published.gauge("kafka_server_raft_metrics_log_end_epoch"), 3.0);
    assert_eq!(published.gauge("kafka_server_raft_metrics_high_watermark"), 5.0);
    let size = published.gauge("kafka_log_log_size topic=__cluster_metadata partition=0");
    assert_eq!(size, 2.0 * batch(0, 3, 5).len() as f64);
}

#[test]
fn the_documentation_names_our_version_of_the_crate_metrics() {
    let mut manifest = include_str!("../../../Cargo.toml").lines();
    let version = manifest.find_map(|line| line.strip_prefix("metrics = ")).unwrap().trim_matches('"');
    assert!(DOCUMENT.contains(&format!("crate, version {version}.")), "{version}");
}

// After a second open, the counters stood still until they had passed their old values.
#[test]
fn published_values_continue_after_an_open_and_labels_keep_logs_apart() {
    let (machine, published) = (machine(Latency::None), Published::default());
    for (epoch, appends) in [(1, 20), (2, 5)] {
        let log = machine.block_on(try_open(&machine, LogConfig::default())).unwrap().0;
        crate::support::lead(&log, epoch, appends);
        metrics::with_local_recorder(&published, || {
            log.publish_metrics();
            assert_eq!(published.gauge("kafka_server_raft_metrics_high_watermark"), -1.0);
            log.update_high_watermark(Offset(3));
            log.publish_metrics();
            log.publish_metrics_with(&[("open", &epoch.to_string())]);
        });
        let late = Published::default();
        metrics::with_local_recorder(&late, || log.publish_metrics());
        assert_eq!(late.get("kraftlog_batches_appended_total"), appends as u64);
        log.close_blocking().unwrap();
    }
    for name in ["batches_appended_total", "append_microseconds_bucket le=+Inf", "append_seconds"] {
        let values =
            ["", " open=1", " open=2"].map(|label| published.get(&format!("kraftlog_{name}{label}")));
        assert_eq!(values, [25, 20, 5], "{name}");
    }
    assert_eq!(published.gauge("kafka_server_raftmetrics_high_watermark open=2"), 3.0);
}

/// Keeps all spans with the fields that were filled, and the events from level info on.
#[derive(Default, Clone)]
struct Spans(Arc<Mutex<Kept>>);

#[derive(Default)]
struct Kept {
    spans: Vec<(&'static tracing::Metadata<'static>, Fields)>,
    entered: Vec<Id>,
    events: Events,
}

/// The fields of each event, with its `target` and its `level`.
#[derive(Debug, Default, Clone)]
pub(crate) struct Events(pub(crate) Vec<BTreeMap<&'static str, String>>);

impl Events {
    pub(crate) fn of_node(&self, node: NodeId) -> impl Iterator<Item = &BTreeMap<&'static str, String>> {
        self.0.iter().filter(move |event| event.get("node") == Some(&node.to_string()))
    }
}

/// It sees only this thread, which has all lanes of a simulated machine.
pub(crate) fn events_of<T>(work: impl FnOnce() -> T) -> (T, Events) {
    let spans = Spans::default();
    // With only one subscriber in the process, the thread of another test could disable an event for all.
    let _second = tracing::Dispatch::new(Spans::default());

    let result = tracing::subscriber::with_default(spans.clone(), work);
    (result, spans.0.lock().unwrap().events.clone())
}

#[derive(Default, Clone)]
struct Fields(BTreeMap<&'static str, String>);

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.0.insert(field.name(), value.to_owned());
    }
    fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
        self.0.insert(field.name(), format!("{value:?}"));
    }
}

fn index(span: &Id) -> usize {
    usize::try_from(span.into_u64()).unwrap() - 1
}

impl Subscriber for Spans {
    fn enabled(&self, metadata: &tracing::Metadata<'_>) -> bool {
        // The filters of programs name these targets. Other threads can ask, too, with events of other crates.
        if let Some(module) = metadata.module_path().and_then(|path| path.strip_prefix("kraftlog_core::")) {
            assert_eq!(metadata.target(), format!("kraftlog::{module}"));
        }
        metadata.is_span() || *metadata.level() <= tracing::Level::INFO
    }
    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let mut fields = Fields::default();
        span.record(&mut fields);
        let spans = &mut self.0.lock().unwrap().spans;
        spans.push((span.metadata(), fields));
        Id::from_u64(spans.len() as u64)
    }
    fn record(&self, span: &Id, values: &Record<'_>) {
        values.record(&mut self.0.lock().unwrap().spans[index(span)].1);
    }
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, event: &Event<'_>) {
        let mut fields = Fields::default();
        event.record(&mut fields);
        fields.0.insert("target", event.metadata().target().to_owned());
        fields.0.insert("level", event.metadata().level().to_string());
        self.0.lock().unwrap().events.0.push(fields.0);
    }
    fn enter(&self, span: &Id) {
        self.0.lock().unwrap().entered.push(span.clone());
    }
    fn exit(&self, span: &Id) {
        assert_eq!(self.0.lock().unwrap().entered.pop().as_ref(), Some(span));
    }
    fn current_span(&self) -> Current {
        let kept = self.0.lock().unwrap();
        let entered = kept.entered.last();
        entered.map_or_else(Current::none, |span| Current::new(span.clone(), kept.spans[index(span)].0))
    }
}

/// The names of all spans in the source files.
fn spans_in_source(dir: &Path, names: &mut BTreeSet<String>) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            spans_in_source(&path, names);
            continue;
        }
        let text = std::fs::read_to_string(&path).unwrap();
        for begin in ["_span!(", "#[instrument(", "::instrument("] {
            names.extend(text.split(begin).skip(1).map(|rest| rest.split('"').nth(1).unwrap().to_string()));
        }
    }
}

#[test]
fn every_span_has_the_name_and_the_fields_in_the_documentation() {
    let spans = Spans::default();
    // With a single subscriber, tracing ignores every span that another test, without one, uses first. So there is a second.
    let _second = tracing::Dispatch::new(Spans::default());
    tracing::subscriber::with_default(spans.clone(), || {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let mut config = LogConfig::default();
            (config.segment_bytes_max, config.retention_bytes, config.clean_every_ms) = (200, Some(1), 0);
            let log = try_open(&machine, config).await.unwrap().0;
            log.follow(Epoch(9), leader(9).node).await.unwrap();
            for offset in 0..4 {
                append_from_leader(&log, 9, batch(offset, 2, 1)).await;
            }
            log.truncate_to(Offset(3)).await.unwrap();
            log.update_high_watermark(Offset(3));
            for end in [2, 3] {
                let mut writer = log.create_snapshot(id(end, 2)).await.unwrap();
                writer.append(&[numbered(1)]).await.unwrap();
                writer.freeze().await.unwrap();
            }
            assert_eq!(log.clean().await.unwrap(), Offset(3));
            let file = file(id(20, 3), 50);
            let mut receiver = log.store_snapshot(id(20, 3), leader(9)).await.unwrap();
            let all = SnapshotBytes::new(id(20, 3), file.len() as u64, 0, file.into());
            receiver.write(leader(9), all).await.unwrap();
            receiver.finish().await.unwrap();
            log.close().await.unwrap();
        });

        let place = Place::simulated(1, Latency::None);
        let (member, send) = (voter(&place, 1, 1), |_, _| std::future::ready(Err("no network")));
        place.run(member.run(send, |time| place.rt.sleep(time), async {})).unwrap();
    });
    let spans = spans.0.lock().unwrap().spans.clone();
    let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (metadata, fields) in &spans {
        let names = fields.0.keys().map(ToString::to_string);
        found.entry(metadata.name().to_string()).or_default().extend(names);
    }
    assert_eq!(found, listed("Spans"));
    let truncated = spans.iter().find(|(metadata, _)| metadata.name() == "kraftlog.truncate").unwrap();
    assert_eq!((truncated.1.0["was"].as_str(), truncated.1.0["end"].as_str()), ("4", "3"));

    // Filters name this target, so it must not follow the files of recovery into their folders.
    let recovered = spans.iter().find(|(metadata, _)| metadata.name() == "kraftlog.recover").unwrap();
    assert_eq!(recovered.0.target(), "kraftlog::recover::run");

    let mut in_source = BTreeSet::new();
    spans_in_source(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut in_source);
    assert_eq!(in_source, listed("Spans").into_keys().collect());
}
