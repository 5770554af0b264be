//! Addresses and listeners of the voters of a dynamic quorum.

use super::nodes::*;
use crate::support::Place;
use futures_util::future::join;
use kraftlog::Endpoint;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;

/// Starts the node again with these controller listeners.
fn listening_on(place: &Place, node: Member, listeners: &str) -> Member {
    place.run(node.close()).unwrap();
    let names =
        Vec::from_iter(listeners.split(',').filter_map(|listener| listener.split(':').next())).join(",");
    let id = node.id().to_string();

    let settings = [
        ("process.roles", "controller"),
        ("node.id", &id),
        ("log.dirs", node.config().metadata_dir().to_str().unwrap()),
        ("controller.quorum.bootstrap.servers", "host:9093"),
        ("controller.listener.names", &names),
        ("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,SECURE:SSL"),
        ("listeners", listeners),
    ];
    start(place, NodeConfig::from_properties(&settings.into_iter().collect()).unwrap())
}

fn stored(node: &Member, voter: usize) -> String {
    let endpoints = node.voters().remove(voter).endpoints;
    Vec::from_iter(endpoints.iter().map(|one| format!("{}://{}:{}", one.name, one.host, one.port))).join(",")
}

on_every_backend! {
    fn a_new_leader_stores_its_configured_addresses_if_others_can_use_them(place: &Place) {
        let mut one = dynamic(place, 1, 1);
        for (configured, expected) in [
            ("CONTROLLER://moved:1", "CONTROLLER://moved:1"),
            ("CONTROLLER://0.0.0.0:1,SECURE://moved:2", "CONTROLLER://moved:1,SECURE://moved:2"),
            ("SECURE://localhost:3", "SECURE://moved:2"),
            ("SECURE://[::]:2", "SECURE://moved:2"),
            ("CONTROLLER://:1", "SECURE://moved:2"),
        ] {
            one = listening_on(place, one, configured);
            drop(place.run(lead(&one, &[])));
            assert_eq!(stored(&one, 0), expected);
        }
    }

    fn a_listener_for_all_addresses_does_not_replace_a_local_one(place: &Place) {
        let one = dynamic(place, 1, 1);
        let leadership = place.run(lead(&one, &[]));
        let local = Endpoint { name: "controller".into(), host: "localhost".into(), port: 1, ..Endpoint::default() };
        place.run(leadership.update_voter(one.key(), vec![local]).unwrap().committed()).unwrap();

        let one = listening_on(place, one, "CONTROLLER://[::]:1");
        drop(place.run(lead(&one, &[])));
        assert_eq!(stored(&one, 0), "controller://localhost:1");
    }

    fn a_voter_is_added_and_updated_if_it_has_the_listener_of_the_leader(place: &Place) {
        let (one, both) = (dynamic(place, 1, 1), "CONTROLLER://two:1,SECURE://two:2");
        let two = listening_on(place, dynamic(place, 2, 0), both);
        let leadership = place.run(lead(&one, &[&two]));

        let _ = place.run(join(leadership.add_voter(two.key(), two.endpoints()), ask(&one, &two.follower(), 1))).0.unwrap();
        let update = |node: &Member| leadership.update_voter(node.key(), node.endpoints());
        assert!(matches!(retry(update(&two)), QuorumError::ChangePending));
        place.run(catch_up(&one, &two));
        assert_eq!(stored(&two, 1), both);

        let two = listening_on(place, two, "SECURE://moved:2");
        assert!(matches!(refusal(update(&two)), QuorumError::WrongEndpoints { .. }));
        assert!(matches!(refusal(update(&dynamic(place, 2, 0))), QuorumError::UnknownVoter { .. }));

        let two = listening_on(place, two, "CONTROLLER://moved:1");
        place.run(while_fetching(&one, &[&two], update(&two).unwrap().committed())).unwrap();
        assert_eq!(stored(&restart(place, two), 1), "CONTROLLER://moved:1");
    }
}
