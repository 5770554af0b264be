//! The registrations that a leader has from an older build.

use super::nodes::*;
use crate::support::run_on_sim;
use kraftlog::codecs::metadata::{RegisterBrokerRecord, RegisterControllerRecord, UnregisterBrokerRecord};
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;

/// A combined node could not upgrade its quorum, because it was registered as a broker, too.
#[test]
fn only_the_registrations_of_other_nodes_block_an_upgrade() {
    run_on_sim(|place| {
        let (node, leadership) = only_leader(place, |_| {});
        let broker = |broker_id| RegisterBrokerRecord { broker_id, ..Default::default() };
        let _ = leadership.append([broker(1), broker(2)]).unwrap();
        let _ =
            leadership.append([RegisterControllerRecord { controller_id: 1, ..Default::default() }]).unwrap();

        place.run(async {
            let refusal = refusal(leadership.upgrade_kraft_version().await);
            assert!(matches!(refusal, QuorumError::LevelNotSupported { node: NodeId(2), .. }), "{refusal}");

            let _ =
                leadership.append([UnregisterBrokerRecord { broker_id: 2, ..Default::default() }]).unwrap();
            leadership.upgrade_kraft_version().await.unwrap().committed().await.unwrap();
            leadership.upgrade_to_cluster_id_record().unwrap().committed().await.unwrap();
        });
        assert_eq!(node.kraft_version(), 1);
    });
}
