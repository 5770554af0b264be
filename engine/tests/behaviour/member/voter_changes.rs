//! Who counts before, during, and after a change of the voters.

use super::nodes::*;
use futures_util::FutureExt;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;

on_every_backend! {
    fn a_new_voter_counts_from_its_append_on(place: &Place) {
        let (one, two) = (dynamic(place, 1, 1), dynamic(place, 2, 0));
        place.run(async {
            let leadership = lead(&one, &[]).await;
            let add = || leadership.add_voter(two.key(), one.voters().remove(0).endpoints);
            assert!(matches!(refusal(add()), QuorumError::NotCaughtUp { .. }));
            catch_up(&one, &two).await;
            assert!(matches!(refusal(leadership.add_voter(two.key(), Vec::new())), QuorumError::IncompleteVoter { .. }));

            let added = add().unwrap();
            assert!(matches!(refusal(add()), QuorumError::ChangePending));
            let after = leadership.append([topic("a")]).unwrap();
            one.log().flush().await.unwrap();
            assert!(added.committed().now_or_never().is_none());

            catch_up(&one, &two).await;
            after.committed().await.unwrap();
            assert!(two.is_voter());
            assert!(matches!(refusal(add()), QuorumError::AlreadyVoter { .. }));
        });
    }

    fn a_removed_voter_and_a_voter_with_a_new_disk_do_not_count(place: &Place) {
        let [one, two, three] = [1, 2, 3].map(|id| dynamic(place, id, 3));
        let two_with_new_disk = dynamic(place, 2, 0);
        place.run(async {
            let leadership = lead(&one, &[&two, &three]).await;
            assert!(matches!(refusal(leadership.remove_voter(NodeId(1))), QuorumError::RemovesLeader { .. }));
            assert!(matches!(refusal(leadership.remove_voter(NodeId(9))), QuorumError::NotAVoter { .. }));

            let removed = leadership.remove_voter(NodeId(3)).unwrap();
            for other in [&three, &two_with_new_disk] {
                catch_up(&one, other).await;
                assert!(removed.committed().now_or_never().is_none() && !other.is_voter());
            }
            catch_up(&one, &two).await;
            removed.committed().await.unwrap();

            drop(leadership);
            assert!(campaign(&one, &[&three, &two_with_new_disk]).await.is_none());

            // As the refusal has advised.
            lead(&two, &[&one]).await.remove_voter(NodeId(1)).unwrap().committed().await.unwrap();
        });
    }

    fn a_voter_gets_its_removal_only_when_the_leader_cannot_lose_it(place: &Place) {
        let (slow, faults) = place.faulty();
        let (one, two) = (dynamic(&slow, 1, 2), dynamic(place, 2, 2));
        place.run(async {
            let leadership = lead(&one, &[&two]).await;
            let release = delay_next_append(&faults);
            let removed = leadership.remove_voter(NodeId(2)).unwrap();
            one.log().watch().wait_for(|ends| ends.end == removed.end()).await;

            assert!(ask(&one, &two.follower(), 1).now_or_never().is_none());
            release();
            catch_up(&one, &two).await;
        });
    }

    fn a_static_quorum_keeps_its_voters(place: &Place) {
        let [one, two] = voters(place);
        let leadership = place.run(lead(&one, &[&two]));
        assert!(matches!(refusal(leadership.remove_voter(NodeId(2))), QuorumError::StaticQuorum));
    }
}
