//! Linearizable reads, and what a leader knows of its replicas.

use super::Running;
use crate::member::nodes::*;
use futures_util::future::join_all;
use kraftlog::prelude::*;
use kraftlog::quorum::Replica;

fn state_of(leadership: &Leadership, node: &Member) -> Replica {
    leadership.replicas().into_iter().find(|replica| replica.key.id == node.id()).unwrap()
}

#[test]
fn a_leader_that_has_not_heard_of_its_successor_answers_no_read() {
    let quorum = Running::new(1, 3);
    let [one, two, three] = &quorum.nodes[..] else { unreachable!() };
    quorum.place.run(async {
        let old = lead(one, &[two, three]).await;
        let new = lead(two, &[three]).await;
        while_fetching(two, &[three], new.append([topic("a")]).unwrap().committed()).await.unwrap();

        old.check_quorum().unwrap();
        let reads = join_all([old.read(), old.read()].map(|read| quorum.timeout(3000, read))).await;
        assert!(reads.iter().all(Option::is_none));
        assert_eq!(while_fetching(two, &[three], new.read()).await.unwrap().topics().len(), 1);
    });
}

#[test]
fn concurrent_reads_share_one_record_and_an_only_voter_needs_none() {
    for (voters, records) in [(3, 1), (1, 0)] {
        let quorum = Running::new(1, voters);
        quorum.run(async {
            let (_, leadership) = quorum.settled().await;
            let before = queued_end(&leadership);

            for image in join_all((0..1000).map(|_| leadership.read())).await {
                assert_eq!(image.unwrap().topics().len(), 1);
            }
            assert_eq!(queued_end(&leadership), before + records);
        });
    }
}

#[test]
fn a_read_directly_after_a_commit_waits_for_the_loader() {
    let quorum = Running::new(1, 1);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        for count in 2..50 {
            let _ = leadership.append([topic(&count.to_string())]).unwrap();
            assert_eq!(leadership.read().await.unwrap().topics().len(), count);
        }
    });
}

#[test]
fn an_idle_leader_shows_which_voter_has_stopped() {
    let mut quorum = Running::new(1, 3);
    quorum.nodes.push(broker(&quorum.place.another()));
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let (stopped, sound) = ((leader + 1) % 3, (leader + 2) % 3);
        quorum.cut_off.set(Some(stopped));
        quorum.sleep(60_000).await;

        let [stopped, sound, broker] = [stopped, sound, 3].map(|at| state_of(&leadership, &quorum.nodes[at]));
        assert_eq!([stopped, sound, broker].map(|one| one.is_voter), [true, true, false]);
        for one in [stopped, sound, broker] {
            assert_eq!((one.end, one.is_new), (queued_end(&leadership), false));
            assert_eq!(one.last_caught_up_ms, one.last_fetch_ms);
        }
        assert!((59_000..61_000).contains(&(sound.last_fetch_ms.unwrap() - stopped.last_fetch_ms.unwrap())));
    });
}

/// The rule is that of `ReplicaState.updateFollowerState` in Kafka's `LeaderState`.
#[test]
fn a_replica_has_caught_up_when_it_reaches_the_end_of_this_fetch_or_of_the_one_before() {
    let quorum = Running::new(1, 3);
    let (one, two) = (&quorum.nodes[0], &quorum.nodes[1]);
    quorum.place.run(async {
        let leadership = lead(one, &[two]).await;
        let append_and_fetch = async |names: &[&str]| {
            for name in names {
                append_own_batch(&leadership, one, name).await;
            }
            quorum.sleep(1000).await;
            fetch_once(one, two).await.unwrap();
            state_of(&leadership, two)
        };

        let first = append_and_fetch(&["a"]).await;
        assert_eq!(append_and_fetch(&["b", "c"]).await.last_caught_up_ms, first.last_fetch_ms);
        assert_eq!(append_and_fetch(&[]).await.last_caught_up_ms, first.last_fetch_ms);

        let last = append_and_fetch(&[]).await;
        assert!(last.last_caught_up_ms == last.last_fetch_ms && last.last_fetch_ms > first.last_fetch_ms);
    });
}

#[test]
fn a_voter_is_shown_as_new_until_it_has_caught_up_also_while_it_is_silent() {
    let quorum = Running::new(1, 3);
    let [one, two, new] = &quorum.nodes[..] else { unreachable!() };
    quorum.place.run(async {
        let leadership = lead(one, &[two]).await;
        introduce(new, one, two).await;
        check_twice(&leadership, one, two).await;
        assert!(state_of(&leadership, new).is_new);

        fetch_in_turn(one, &[new, two]).await;
        assert!(!state_of(&leadership, new).is_new);
    });
}
