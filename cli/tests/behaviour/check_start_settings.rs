//! `check-start` against the stored verdicts of Kafka's `KafkaConfig`. `operators/tests/config-rules` has their format and origin.

use super::check_start_table::prepared;
use super::support::{Place, STATIC};
use flate2::read::GzDecoder;
use kraftlog_codecs::properties::Properties;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{BackendChoice, PortableDisk, Rt, ThreadRt, rt};
use kraftlog_tools::check::{Cause, Effect, Server, StartCheck};
use std::path::Path;

const VERDICTS: &[u8] = include_bytes!("../../../operators/tests/config-rules/settings.txt.gz");
const PROVIDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../operators/tests/config-rules/provided");
const COUNT: usize = 2_000;

#[test]
fn all_settings_have_the_verdict_of_kafka() {
    let text = std::io::read_to_string(GzDecoder::new(VERDICTS)).unwrap();
    let cases = Vec::from_iter(text.split("verdict ").skip(1));
    let (machine, _) = ThreadRt::open(Path::new("."), BackendChoice::Portable).unwrap();
    let mut wrong = Vec::new();

    for case in &cases {
        let settings = case.replace("@PROVIDED@", PROVIDED);
        let properties = settings.lines().skip(1).map(|line| line.split_once('=').unwrap()).collect();
        let ours = refusal(&properties, &*machine);
        if ours.is_none() != case.starts_with("accepted") {
            wrong.push(format!("ours: {ours:?}\nKafka's: {case}"));
        }
    }

    assert!(wrong.is_empty(), "{} verdicts differ:\n{}", wrong.len(), wrong.join("\n"));
    let accepted = cases.iter().filter(|case| case.starts_with("accepted")).count();
    assert_eq!(cases.len(), COUNT);
    assert!((COUNT / 3..COUNT * 2 / 3).contains(&accepted), "{accepted}");
}

/// Each of these got "would start".
#[test]
fn a_refused_value_is_named_with_its_rule() {
    let rows = [
        ("advertised.listeners=", "advertised.listeners must not be empty"),
        ("controller.listener.names=CONTROLLER,", "controller.listener.names must not have an empty entry"),
        ("log.segment.bytes=100", "log.segment.bytes must be at least 1048576 in Kafka 4.4"),
        ("replica.lag.time.max.ms=1", "replica.fetch.wait.max.ms must not be above replica.lag.time.max.ms"),
    ];
    for (setting, message) in rows {
        let place = prepared(&format!("broker; with {setting}"));
        place.run(&["check-start", "-c", "c", "--for", "kafka"]).expect(1, message);
    }
}

/// The directories do not exist, so only the findings about settings count.
fn refusal(properties: &Properties, machine: &dyn Rt) -> Option<String> {
    let config = match NodeConfig::from_properties(properties) {
        Ok(config) => config,
        Err(error) => return Some(error.to_string()),
    };

    let disk = PortableDisk::new();
    let check = rt::block_on(StartCheck::read(&*disk, machine, &config, None, &|_| {})).unwrap();
    let mut stops = check.findings.iter().filter(|finding| finding.effect(Server::Kafka) == Effect::Stops);
    let finding =
        stops.find(|finding| matches!(finding.cause, Cause::Setting { .. } | Cause::Provider(_)))?;
    Some(finding.cause.to_string())
}

/// The time of a start grew with the square of their number.
#[test]
fn more_than_a_thousand_voters_are_refused() {
    for (count, is_refused) in [(1000, false), (1001, true)] {
        let voters = Vec::from_iter((1..=count).map(|id| format!("{id}@node{id}:9093"))).join(",");
        let place = Place::new(&format!("{STATIC}\ncontroller.quorum.voters={voters}\n"));

        let ran = place.run(&["check-start", "-c", "F"]);
        assert_eq!(ran.code == 2 && ran.err.contains("at most 1000 voters"), is_refused, "{}", ran.err);
    }
}
