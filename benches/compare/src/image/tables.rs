//! The printed tables, and the figures for `docs/performance.md`. A *floor* is the worst result that we accept, and an *aim* what we
//! work toward.

use crate::run::Run;
use kraftlog_benches::page::Figure;

/// The medians for one checkpoint.
pub(crate) struct Measured {
    pub(crate) partitions: i32,
    pub(crate) kafka: Option<Run>,
    pub(crate) ours: Run,
}

pub(crate) struct Results {
    /// By the name of our way.
    pub(crate) restarts: Vec<(&'static str, Measured)>,
    /// By the kind of the entries.
    pub(crate) kinds: Vec<(&'static str, Measured)>,
    pub(crate) mixed: Measured,
    pub(crate) uniform: Measured,
    pub(crate) tenfold: Measured,
    pub(crate) small: Measured,
    pub(crate) own_directories: Measured,
    pub(crate) most_replicas: Measured,
    pub(crate) rounds: usize,
}

impl Results {
    pub(crate) fn figures(&self, kafka_version: &str) -> Vec<Figure> {
        let (peer, partitions) = (format!("Kafka {kafka_version}"), f64::from(self.mixed.partitions));
        let figure = |name: &str, input: &Measured, cost, work| {
            let sides = [&input.ours, input.kafka.as_ref().expect("Kafka has run")];
            Figure::of_costs(name, &peer, work, sides.map(|side| side.get(cost)))
        };

        let mut figures = vec![
            figure("partitions per MiB", &self.mixed, "bytes", partitions * f64::from(1 << 20)),
            figure("changes per second", &self.mixed, "replay", crate::LOG_CHANGES as f64),
        ];
        figures.extend(self.loads().map(|(name, input)| figure(&name, input, "load", 1.0)));
        figures
    }

    /// The inputs that are only loaded, with the names of their rows.
    fn loads(&self) -> impl Iterator<Item = (String, &Measured)> {
        let restarts = self.restarts.iter().map(|(way, input)| (format!("restart of a voter, {way}"), input));
        restarts.chain(self.kinds.iter().map(|(kind, input)| (format!("checkpoint of {kind}"), input)))
    }

    pub(crate) fn markdown(&self, kafka_version: &str) -> String {
        let Results { mixed, uniform, tenfold, rounds, .. } = self;
        let (ours, kafka) = (&mixed.ours, &*format!("Kafka {kafka_version}, warm"));
        let row = |what: &str, values: [String; 2], other: &str, ratio: f64, goals: &str| {
            format!("| {what} | {} | {other} | {} | {ratio:.1} | {goals} |\n", values[0], values[1])
        };
        let with_kafka = |what: &str, input: &Measured, name: &str, show: fn(f64) -> String, goals: &str| {
            let (ours, theirs) =
                (input.ours.get(name), input.kafka.as_ref().expect("Kafka has run").get(name));
            row(what, [ours, theirs].map(show), kafka, theirs / ours, goals)
        };
        let each = |bytes| format!("{:.1} B", bytes / f64::from(crate::PARTITIONS));
        let (load, decode) = (ours.get("load"), ours.get("decode"));
        let loads = self.loads().map(|(name, input)| with_kafka(&name, input, "load", time, "- | -"));
        let rows = [
            loads.collect(),
            with_kafka("checkpoint to image", mixed, "load", time, "10 | 20"),
            with_kafka("the same, uniform input", uniform, "load", time, "- | -"),
            row(
                "checkpoint to image",
                [load, decode].map(time),
                "decoding alone, two threads",
                load / decode,
                "at most 6 | at most 3",
            ),
            with_kafka("memory for each partition", mixed, "bytes", each, "80 B | 45 B"),
            with_kafka("the same, uniform input", uniform, "bytes", each, "- | -"),
            with_kafka("a new image after one change", mixed, "change", time, "2 | 5"),
            with_kafka("replay of the failed broker", mixed, "replay", time, "4 | 10"),
        ];
        let growth = |name| tenfold.ours.get(name) / ours.get(name);
        format!(
            "One million partitions of the mixed input; medians of {rounds} runs.\n\n\
             | what | kraftlog | compared with | its result | ratio | floor | aim |\n\
             | --- | ---: | --- | ---: | ---: | ---: | ---: |\n{}\n\
             During the load, the process needs up to {:.0} MiB. Ten million partitions take {:.1} times the time and {:.1} times the memory; the limit is 13.\n\
             A change then takes {}.\n\
             Encoding the image of one million partitions as snapshot records takes {}.\n\n{}",
            rows.concat(),
            ours.get("peak") / f64::from(1 << 20),
            growth("load"),
            growth("bytes"),
            time(tenfold.ours.get("change")),
            time(ours.get("write")),
            self.other_inputs(),
        )
    }

    fn other_inputs(&self) -> String {
        let rows = [
            ("mixed, 1,000 partitions", &self.small),
            ("one million partitions, a directory for each replica", &self.own_directories),
            ("1,000 partitions with 4,096 replicas each", &self.most_replicas),
        ];
        let rows = rows.map(|(what, Measured { partitions, ours, .. })| {
            let (load, each) = (ours.get("load"), ours.get("bytes") / f64::from(*partitions));
            format!("| {what} | {} | {each:.0} B |\n", time(load))
        });
        format!(
            "| other input | checkpoint to image | memory for each partition |\n\
             | --- | ---: | ---: |\n{}",
            rows.concat()
        )
    }
}

fn time(seconds: f64) -> String {
    if seconds < 1e-3 { format!("{:.1} us", seconds * 1e6) } else { format!("{:.1} ms", seconds * 1e3) }
}
