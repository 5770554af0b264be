//! The settings of the quorum, as people write them.

use super::events::with_warnings;
use super::nodes::*;
use crate::support::Place;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;

const SERVERS: &str = "controller.quorum.bootstrap.servers";

/// Starts a broker with these settings. Returns its bootstrap servers, and the warnings of its start.
fn started(settings: &[(&str, &str)]) -> (Vec<String>, String) {
    let place = Place::simulated(1, Latency::None);
    let broker = [
        ("process.roles", "broker"),
        ("node.id", "9"),
        ("log.dirs", place.path().to_str().unwrap()),
        ("controller.listener.names", "CONTROLLER"),
    ];
    let config = NodeConfig::from_properties(&broker.iter().chain(settings).copied().collect()).unwrap();

    let (node, warnings) = with_warnings(|target| target == "kraftlog::node", || start(&place, config));

    place.run(node.close()).unwrap();
    (node.config().bootstrap_servers().to_vec(), warnings)
}

/// A broker never found its leader, because the program got the whole entry as the address.
#[test]
fn a_bootstrap_server_loses_its_listener_name() {
    let (servers, warnings) = started(&[(SERVERS, "CONTROLLER://one:9093, two:1,c_2://[::1]:2,::1:3")]);
    assert_eq!(servers, ["one:9093", "two:1", "[::1]:2", "[::1]:3"]);
    assert_eq!(warnings, "");
}

#[test]
fn a_bootstrap_server_that_kafka_refuses_stays_and_gets_a_warning() {
    for entry in ["1@one:9093", "one", "one:65536", "one:+1", "one:1 two:2", "unix:///run/one", ""] {
        let (servers, warnings) = started(&[(SERVERS, &format!("two:1,{entry}"))]);
        assert_eq!(servers, ["two:1", entry]);

        let expected =
            format!("\"{entry}\" for configuration {SERVERS}: Each entry must have the form host:port");
        assert!(warnings.contains(&expected) && warnings.lines().count() == 1, "{warnings}");
    }
}

#[test]
fn an_invalid_fetch_limit_is_only_a_warning() {
    for key in ["controller.quorum.fetch.max.bytes", "controller.quorum.fetch.snapshot.max.bytes"] {
        for (value, is_valid) in [("1 ", true), ("0", false), ("1m", false), ("2147483648", false)] {
            let (_, warnings) = started(&[(SERVERS, "one:1"), (key, value)]);
            assert_eq!(warnings.contains(key), !is_valid, "{value}: {warnings}");
        }
    }
}

#[test]
fn a_first_listener_without_a_host_has_the_address_of_its_static_voter() {
    for (listeners, voters, expected) in [
        ("A://:1,B://:2", "2@two:8,1@one:9", "A://one:9"),
        ("B://b:2,A://0.0.0.0:1", "1@one:9", "A://one:9,B://b:2"),
        ("A://a:1,B://:2", "1@one:9", "A://a:1"),
        ("A://:1,B://:2", "1@0.0.0.0:9", ""),
    ] {
        let place = Place::simulated(1, Latency::None);
        let settings = [
            ("process.roles", "controller"),
            ("node.id", "1"),
            ("log.dirs", place.path().to_str().unwrap()),
            ("controller.listener.names", "A,B"),
            ("listeners", listeners),
            ("controller.quorum.voters", voters),
        ];
        let config = NodeConfig::from_properties(&settings.into_iter().collect()).unwrap();

        let endpoints = formatted(&place, FormatRequest::new(config, CLUSTER)).endpoints();
        let named = endpoints.iter().map(|endpoint| format!("{}://{}", endpoint.name, endpoint.address()));
        assert_eq!(Vec::from_iter(named).join(","), expected);
    }
}
