//! What an operator is told, and that it ends when the advice is followed.

use super::Running;
use super::growth::{grown, move_to};
use crate::member::events::warnings_of;
use crate::member::nodes::*;
use kraftlog::codecs::metadata::FeatureLevelRecord;

#[test]
fn a_leader_warns_once_of_each_outage_of_a_voter() {
    let quorum = Running::new(1, 3);
    let _leadership = quorum.place.run(lead(&quorum.nodes[0], &[&quorum.nodes[1], &quorum.nodes[2]]));
    let outages = async {
        for cut_off in [Some(2), None, Some(2)] {
            quorum.cut_off.set(cut_off);
            quorum.sleep(10_000).await;
        }
    };

    let warnings = warnings_of(|| quorum.run(outages));
    assert_eq!(warnings.matches("no answer from node 3 at host:9093").count(), 2, "{warnings}");
}

#[test]
fn a_voter_of_an_upgraded_quorum_warns_until_it_has_bootstrap_servers() {
    let mut quorum = grown(1, 1);
    let warnings = warnings_of(|| quorum.nodes[0] = restart(&quorum.place, quorum.nodes[0].clone()));
    assert!(warnings.contains("replace them by bootstrap servers"), "{warnings}");

    assert_eq!(warnings_of(|| move_to(&mut quorum, 0, "host")), "");
}

#[test]
fn a_voter_that_gets_bootstrap_servers_before_the_upgrade_warns_until_it_has_its_voters_again() {
    let mut quorum = Running::new(1, 1);
    let config = quorum.nodes[0].config().clone();
    quorum.run(async { drop(quorum.settled().await) });

    let warnings = warnings_of(|| move_to(&mut quorum, 0, "host"));
    assert!(warnings.contains("configure the static voters again"), "{warnings}");

    quorum.place.run(quorum.nodes[0].close()).unwrap();
    assert_eq!(warnings_of(|| quorum.nodes[0] = start(&quorum.place, config)), "");
    quorum.run(async { drop(quorum.settled().await) });
}

#[test]
fn a_voter_that_has_moved_and_its_leader_warn_until_it_is_updated() {
    let mut quorum = grown(1, 1);
    let warnings = warnings_of(|| move_to(&mut quorum, 1, "moved"));
    assert!(warnings.contains("call `update_voter`"), "{warnings}");

    let moved = &quorum.nodes[1];
    let leadership = quorum.place.run(lead(&quorum.nodes[0], &[moved]));
    let update = async {
        quorum.sleep(5000).await;
        leadership.update_voter(moved.key(), moved.endpoints()).unwrap().committed().await.unwrap();
    };
    let warnings = warnings_of(|| quorum.run(update));
    assert!(warnings.contains("no answer from node 2 at new:9093"), "{warnings}");

    assert_eq!(warnings_of(|| move_to(&mut quorum, 1, "moved")), "");
}

#[test]
fn a_leader_warns_of_a_voter_that_was_formatted_as_a_quorum_of_its_own() {
    let mut quorum = Running::new(1, 3);
    let _leadership = quorum.place.run(lead(&quorum.nodes[1], &[&quorum.nodes[2]]));
    quorum.nodes[0] = dynamic(&quorum.place, 1, 1);
    let _rival = quorum.place.run(lead(&quorum.nodes[0], &[]));

    let warnings = warnings_of(|| quorum.run(quorum.sleep(2000)));
    assert!(warnings.contains("voter 1 has another id, directory, or quorum"), "{warnings}");
}

#[test]
fn an_append_of_kraft_version_warns_and_names_the_upgrade() {
    let quorum = Running::new(1, 3);
    let record = FeatureLevelRecord { name: "kraft.version", feature_level: 1, ..Default::default() };

    let warnings = warnings_of(|| {
        quorum.run(async {
            let (leader, leadership) = quorum.settled().await;
            leadership.append([record]).unwrap().committed().await.unwrap();
            assert_eq!(quorum.nodes[leader].kraft_version(), 0);

            leadership.upgrade_kraft_version().await.unwrap().committed().await.unwrap();
            assert_eq!(quorum.nodes[leader].kraft_version(), 1);
        });
    });
    assert!(warnings.contains("call `Leadership::upgrade_kraft_version`"), "{warnings}");

    let (_node, leadership) = only_leader(&quorum.place.another(), |_| {});
    let other = FeatureLevelRecord { name: "group.version", ..record };
    assert_eq!(warnings_of(|| drop(leadership.append([other]).unwrap())), "");
}
