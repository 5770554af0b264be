//! The timers of the loop, its stop, and its end.

use super::Running;
use crate::member::nodes::*;
use crate::support::each_seed;
use futures_util::future::{join, join_all, join3, select};
use kraftlog::node::Timers;
use kraftlog::prelude::*;
use kraftlog::quorum::QuorumError;
use std::cell::Cell;
use std::error::Error;
use std::future::pending;
use std::pin::pin;
use std::time::Duration;

#[test]
fn an_idle_quorum_keeps_its_leader_with_two_fetches_a_second() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        quorum.fetches.set(0);
        quorum.sleep(60_000).await;

        assert!((236..=240).contains(&quorum.fetches.get()), "{:?}", quorum.fetches);
        assert!(leadership.image().is_ok() && quorum.nodes.iter().all(|node| node.obstacle().is_none()));
    });
}

#[test]
fn a_silent_leader_is_replaced_after_the_fetch_timeout_and_steps_down() {
    for seed in each_seed(0..6) {
        let quorum = Running::new(seed, 3);
        quorum.run(async {
            let (old, leadership) = quorum.settled().await;
            quorum.commit_within(1).await;
            quorum.cut_off.set(Some(old));

            quorum.sleep(1950).await;
            assert!(quorum.nodes.iter().all(|node| node.election().epoch == leadership.epoch()));
            quorum.sleep(450).await;
            assert_ne!(quorum.leadership().unwrap().0, old, "seed {seed}");

            quorum.timeout(4000, leadership.ended()).await.unwrap();
            assert!(matches!(quorum.nodes[old].obstacle(), Some(QuorumError::NoMajority { .. })));
            assert_ne!(quorum.commit_within(5).await, old);
        });
    }
}

#[test]
fn a_leader_that_stops_commits_its_last_append_and_has_a_successor_at_once() {
    for seed in each_seed(0..6) {
        let quorum = Running::new(seed, [3, 5][seed as usize % 2]);
        let (stopping, last) = (Cell::new(None), Cell::new(None));
        let live = async |at: usize| {
            let stop = async {
                while stopping.get() != Some(at) {
                    quorum.sleep(10).await;
                }
                last.set(Some(quorum.nodes[at].leadership().unwrap().append([topic("last")]).unwrap()));
            };
            quorum.run_node(at, stop).await.unwrap();
            assert_eq!(
                quorum.nodes[at].ends().high_watermark,
                last.take().unwrap().committed().await.unwrap()
            );
            quorum.nodes[at].close().await.unwrap();
        };

        let test = async {
            let (old, _) = quorum.settled().await;
            stopping.set(Some(old));
            quorum.sleep(200).await;

            let (new, leadership) = quorum.leadership().unwrap();
            assert_ne!(new, old, "seed {seed}");
            assert!(leadership.read().await.unwrap().topics().iter_by_name().any(|one| one.name() == "last"));
        };
        quorum.place.run(select(pin!(test), join_all((0..quorum.nodes.len()).map(live))));
    }
}

#[test]
fn a_stop_directly_after_a_resignation_still_tells_the_successors() {
    let quorum = Running::new(1, 3);
    let leadership = quorum.place.run(lead(&quorum.nodes[0], &[&quorum.nodes[1], &quorum.nodes[2]]));
    let stop = async {
        quorum.sleep(1000).await;
        let _ = leadership.resign();
        quorum.place.rt.sleep(Duration::from_micros(300)).await;
    };

    let others = [1, 2].map(|at| quorum.run_node(at, quorum.sleep(1200)));
    quorum.place.run(join(quorum.run_node(0, stop), join_all(others))).0.unwrap();
    assert!(quorum.nodes[1].election().epoch > leadership.epoch());
}

#[test]
fn after_a_resignation_by_the_program_the_loop_tells_the_successors_in_their_order() {
    for seed in each_seed(0..4) {
        let quorum = Running::new(seed, 3);
        quorum.run(async {
            let (old, leadership) = quorum.settled().await;
            let mut others = (0..3).filter(|at| *at != old);
            quorum.cut_off.set(others.next());
            quorum.sleep(7000).await;

            let _ = leadership.resign();
            quorum.sleep(200).await;
            assert_eq!(quorum.leadership().map(|(at, _)| at), others.next(), "seed {seed}");
        });
    }
}

#[test]
fn an_only_voter_leads_at_once_and_only_while_its_one_loop_runs() {
    let quorum = Running::new(1, 1);
    let (node, kept) = (&quorum.nodes[0], Cell::new(None));
    for epoch in [1, 2] {
        quorum.run(async {
            let leadership = quorum.timeout(200, node.wait_for_leadership()).await.unwrap().unwrap();
            assert_eq!(leadership.epoch(), Epoch(epoch));
            assert!(matches!(refusal(quorum.run_node(0, pending()).await), QuorumError::Running));
            kept.set(Some(leadership));
        });

        assert!(node.leadership().is_none());
        assert!(matches!(refusal(kept.take().unwrap().image()), QuorumError::Ended { .. }));
    }
}

#[test]
fn the_loop_activates_a_leadership_that_the_program_has_begun() {
    let quorum = Running::new(1, 1);
    let leadership = quorum.place.run(quorum.nodes[0].lead_alone()).unwrap();
    assert!(quorum.nodes[0].leadership().is_none());

    quorum.run(async { assert_eq!(quorum.settled().await.1.epoch(), leadership.epoch()) });
}

#[test]
fn the_loop_is_small_and_send_also_if_its_transport_is_not_sync() {
    fn size(future: impl Future + Send) -> usize {
        size_of_val(&future)
    }

    let (quorum, sent) = (Running::new(1, 1), Cell::new(0));
    let (node, rt) = (&quorum.nodes[0], &quorum.place.rt);
    let send = move |_, request| {
        sent.set(sent.get() + 1);
        async move { node.answer(request, |time| rt.sleep(time)).await.map_err(Box::<dyn Error>::from) }
    };
    assert!(size(node.run(send, |time| rt.sleep(time), pending::<()>())) < 2048);
}

#[test]
fn a_close_ends_the_loop_and_the_wait_for_a_leadership() {
    for voters in [1, 3] {
        let quorum = Running::new(1, voters);
        let node = &quorum.nodes[0];
        let close = async {
            quorum.sleep(300).await;
            node.close().await.unwrap();
        };
        let clients = async {
            loop {
                node.wait_for_leadership().await?.ended().await;
            }
        };

        let ended = quorum.timeout(500, join3(quorum.run_node(0, pending()), clients, close));
        let (ran, waited, ()) = quorum.place.run(ended).unwrap();
        assert_eq!([ran, waited].map(|result| result.unwrap_err().kind()), [ErrorKind::Fenced; 2]);
    }
}

#[test]
fn the_timers_are_the_settings_of_kafka_and_only_the_loop_refuses_a_wrong_one() {
    let mut quorum = Running::new(1, 0);
    let place = quorum.place.another();
    let config = |timers: &[(&'static str, &'static str)]| {
        let settings = [
            ("process.roles", "broker"),
            ("node.id", "9"),
            ("log.dirs", place.path().to_str().unwrap()),
            ("controller.quorum.bootstrap.servers", "host:9093"),
            ("controller.listener.names", "CONTROLLER"),
        ];
        NodeConfig::from_properties(&settings.iter().chain(timers).copied().collect()).unwrap()
    };
    let millis = |config: NodeConfig| {
        let Timers {
            fetch_timeout,
            election_timeout,
            election_backoff_max,
            request_timeout,
            retry_backoff,
            ..
        } = config.timers().unwrap();
        [fetch_timeout, election_timeout, election_backoff_max, request_timeout, retry_backoff]
            .map(|time| time.as_millis())
    };

    assert_eq!(millis(config(&[])), [2000, 1000, 1000, 2000, 20]);
    let all = [
        ("controller.quorum.fetch.timeout.ms", "4 "),
        ("controller.quorum.election.timeout.ms", "3"),
        ("controller.quorum.election.backoff.max.ms", "2"),
        ("controller.quorum.request.timeout.ms", "1"),
        ("controller.quorum.retry.backoff.ms", "0"),
    ];
    assert_eq!(millis(config(&all)), [4, 3, 2, 1, 0]);

    let builder = NodeConfig::builder(NodeId(1), "dir").voter(NodeId(1), "host", 1);
    for wrong in [Duration::from_micros(999), Duration::MAX] {
        assert!(builder.clone().timers(|timers| timers.fetch_timeout = wrong).build().is_err());
    }

    quorum.nodes.push(start(&place, config(&[("controller.quorum.fetch.timeout.ms", "2s")])));
    let error = place.run(quorum.run_node(0, async {})).unwrap_err();
    assert!(error.to_string().contains("controller.quorum.fetch.timeout.ms"), "{error}");
}
