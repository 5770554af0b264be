//! Links with a delay and a bandwidth, and requests that fail. All times are simulated.

use super::Running;
use crate::member::nodes::*;
use crate::support::Place;
use kraftlog::bare_log::Isolation;
use kraftlog::codecs::metadata::ConfigRecord;
use kraftlog::node::NodeConfigBuilder;
use kraftlog::prelude::*;
use kraftlog::quorum::{QuorumError, Request};
use kraftlog::{EpochEnd, FetchAnswer};
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::atomic::Ordering;

pub(super) const KIB: usize = 1 << 10;
pub(super) const MIB: usize = 1 << 20;

fn three_voters() -> Running {
    with_large_batches(3)
}

/// Voters whose batches can have 8 MiB, and which write no snapshot by themselves.
pub(super) fn with_large_batches(voters: i32) -> Running {
    allow_large_batches(Running::new(1, voters))
}

pub(super) fn allow_large_batches(mut quorum: Running) -> Running {
    for node in &mut quorum.nodes {
        *node = restart_with(&quorum.place, node.clone(), |options| {
            (options.batch_records_max, options.snapshot_every_bytes) = (1000, 1 << 40);
        });
    }
    quorum
}

/// Adds a broker, which runs from the next `run` on.
fn add_broker(quorum: &mut Running, change: impl FnOnce(NodeConfigBuilder) -> NodeConfigBuilder) -> Member {
    let place = quorum.place.another();
    add_broker_in(quorum, &place, change)
}

fn add_broker_in(
    quorum: &mut Running,
    place: &Place,
    change: impl FnOnce(NodeConfigBuilder) -> NodeConfigBuilder,
) -> Member {
    let id = NodeId(100 + quorum.nodes.len() as i32);
    let config = NodeConfig::builder(id, place.path()).broker();
    let config = change((1..=3).fold(config, |config, id| config.voter(NodeId(id), "host", 9093)));

    let broker = formatted(place, FormatRequest::new(config.build().unwrap(), CLUSTER));
    quorum.nodes.push(broker.clone());
    broker
}

/// Commits batches of about this size, and returns their end. With `stays`, a snapshot has them, too.
async fn commit_batches(leadership: &Leadership, count: usize, bytes: usize, stays: bool) -> Offset {
    let mut end = Offset::ZERO;
    for batch in 0..count {
        end = append_batch(leadership, bytes, stays.then_some(batch)).unwrap().committed().await.unwrap();
    }
    end
}

/// The records of a batch without a number replace each other.
pub(super) fn append_batch(
    leadership: &Leadership,
    bytes: usize,
    number: Option<usize>,
) -> Result<Commit, EngineError> {
    let text = "x".repeat(16 * KIB - 50);
    let of_broker =
        ConfigRecord { resource_type: ConfigRecord::BROKER, resource_name: "1", ..Default::default() };

    let name = |record| number.map_or("same".to_owned(), |batch| format!("{batch}-{record}"));
    let names = Vec::from_iter((0..bytes / (16 * KIB)).map(name));
    leadership.append(names.iter().map(|name| ConfigRecord { name, value: Some(&text), ..of_broker }))
}

/// A quorum with these batches, which are in a snapshot if `is_compacted`.
fn filled(count: usize, bytes: usize, is_compacted: bool) -> (Running, Offset) {
    let (quorum, mut end) = (three_voters(), Offset::ZERO);
    quorum.run(async {
        end = commit_batches(&quorum.settled().await.1, count, bytes, is_compacted).await;
        quorum.sleep(1000).await;
        for node in quorum.nodes.iter().filter(|_| is_compacted) {
            compact(node).await;
        }
    });
    (quorum, end)
}

/// Collects the fetches of the first broker, without its probes. Those for which `fails` is true are reset.
fn watch_broker(quorum: &Running, fails: fn(usize) -> bool) -> Rc<RefCell<Vec<FetchRequest>>> {
    let seen = Rc::new(RefCell::new(Vec::new()));
    let noted = Rc::clone(&seen);
    quorum.reset_if(move |from, _, request| match request {
        Request::Fetch(request) if from == 3 && request.epoch > Epoch::ZERO => {
            noted.borrow_mut().push(request.clone());
            fails(noted.borrow().len())
        }
        _ => false,
    });
    seen
}

async fn catches_up(quorum: &Running, node: &Member, end: Offset, ms: u64) {
    quorum.timeout(ms, node.loader().wait_for(end)).await.expect("it catches up").unwrap();
}

#[test]
fn a_snapshot_continues_at_its_position_although_each_third_request_fails() {
    let (mut quorum, end) = filled(8, 256 * KIB, true);
    let broker = add_broker(&mut quorum, |config| config.fetch_snapshot_bytes_max(100_000));
    let seen = watch_broker(&quorum, |number| number % 3 == 0);
    quorum.run(async {
        drop(quorum.settled().await);
        catches_up(&quorum, &broker, end, 5000).await;
    });

    let position = |request: &FetchRequest| match request.wanted {
        Wanted::Snapshot { position, .. } => Some((position, request.bytes_max)),
        Wanted::Records { .. } => None,
    };
    let parts = Vec::from_iter(seen.borrow().iter().filter_map(position));
    assert!(parts.len() > 30 && parts.is_sorted_by_key(|(position, _)| position), "{parts:?}");
    assert_eq!(parts.iter().map(|(_, bytes_max)| *bytes_max).max(), Some(100_000));
}

#[test]
fn a_refusal_of_a_node_that_does_not_lead_keeps_the_transfer() {
    let (mut quorum, _) = filled(8, 256 * KIB, true);
    let broker = add_broker(&mut quorum, |config| config);
    let [one, two, ..] = &quorum.nodes[..] else { unreachable!() };
    quorum.place.run(async {
        let _leadership = lead(one, &[two]).await;
        let mut follower = broker.follower();
        for _ in 0..3 {
            follower.apply(ask(one, &follower, 1000).await).await.unwrap();
        }

        assert!(!follower.apply(ask(two, &follower, 1000).await).await.unwrap());
        assert!(matches!(follower.request().unwrap().wanted, Wanted::Snapshot { position: 1000, .. }));
    });
}

#[test]
fn a_fetch_grows_on_a_fast_link_and_keeps_to_the_setting() {
    for (limit, largest) in [(None, 8 * MIB), (Some(2 << 20), 2 * MIB)] {
        let (mut quorum, end) = filled(16, 256 * KIB, false);
        let broker = add_broker(&mut quorum, |config| {
            limit.into_iter().fold(config, |config, bytes| config.fetch_bytes_max(bytes))
        });
        let seen = watch_broker(&quorum, |_| false);
        quorum.run(catches_up(&quorum, &broker, end, 10_000));

        let sizes = Vec::from_iter(seen.borrow().iter().map(|request| request.bytes_max));
        assert_eq!(sizes[0], MIB);
        assert!((largest * 9 / 10..=largest).contains(sizes.iter().max().unwrap()), "{sizes:?}");
    }
}

#[test]
fn a_broker_behind_a_slow_link_gets_small_batches_a_large_one_and_a_snapshot() {
    for (count, bytes, is_compacted) in [(32, 64 * KIB, false), (1, 2 * MIB, false), (8, 256 * KIB, true)] {
        let (mut quorum, end) = filled(count, bytes, is_compacted);
        let broker = add_broker(&mut quorum, |config| config);
        let seen = watch_broker(&quorum, |_| false);

        // The bytes alone need 21 s.
        quorum.bandwidth.set(100);
        quorum.run(catches_up(&quorum, &broker, end, if count == 1 { 60_000 } else { 32_000 }));
        assert!(seen.borrow().iter().any(|request| request.bytes_max <= MIB / 4));
    }
}

#[test]
fn a_batch_that_needs_longer_than_the_request_timeout_is_committed_without_an_election() {
    let quorum = three_voters();
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        quorum.commit_within(1).await;
        quorum.bandwidth.set(1000);

        commit_batches(&leadership, 1, MIB + 64 * KIB, false).await;
        assert!(quorum.nodes.iter().all(|node| node.election().epoch == leadership.epoch()));
    });
}

#[test]
fn a_burst_of_small_batches_on_a_slow_link_is_committed_without_an_election() {
    let quorum = three_voters();
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        quorum.bandwidth.set(2500);

        let commits = Vec::from_iter((0..40).map(|_| append_batch(&leadership, 256 * KIB, None).unwrap()));
        commits[39].committed().await.unwrap();
    });
}

#[test]
fn a_broker_whose_probes_are_slow_gets_a_large_batch() {
    let (mut quorum, end) = filled(1, 2 * MIB, false);
    let broker = add_broker(&mut quorum, |config| config);
    quorum.reset_if(|from, _, _| from == 3);
    quorum.run(async {
        drop(quorum.settled().await);
        quorum.bandwidth.set(125);
        quorum.way_ms.set(800);
        quorum.reset_if(|_, _, _| false);
        catches_up(&quorum, &broker, end, 90_000).await;
    });
}

#[test]
fn a_batch_that_needs_many_periods_on_the_links_to_all_followers_is_committed_if_its_client_repeats_it() {
    // The two followers share the bandwidth. With 126, each has half a Mbit/s.
    let at_once = [(1000, 6 * MIB), (500, MIB), (126, 256 * KIB), (126, MIB), (126, 7 * MIB)];
    for ((bandwidth, bytes), pause_ms) in
        at_once.map(|case| (case, 200)).into_iter().chain([((250, MIB), 60_000)])
    {
        let quorum = three_voters();
        quorum.run(async {
            drop(quorum.settled().await);
            quorum.bandwidth.set(bandwidth);

            let commits = async || {
                let (_, leadership) = quorum.leadership()?;
                append_batch(&leadership, bytes, None).ok()?.committed().await.ok()
            };
            let (since_ms, transfer_ms) = (quorum.now_ms(), (2 * bytes / bandwidth) as u64);
            while commits().await.is_none() {
                quorum.sleep(pause_ms).await;
            }
            let ms = quorum.now_ms() - since_ms;
            assert!(ms < 5 * transfer_ms + 4 * pause_ms, "{ms} ms for a transfer of {transfer_ms} ms");

            assert!(commits().await.is_some(), "the next such batch needs no election");
        });
    }
}

#[test]
fn a_leader_whose_only_follower_gets_no_records_steps_down_although_small_messages_pass() {
    let quorum = with_large_batches(2);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        quorum.bandwidth.set(1);
        let _ = append_batch(&leadership, MIB, None).unwrap();

        quorum.timeout(7100, leadership.ended()).await.unwrap();
        assert!(matches!(quorum.nodes[leader].obstacle(), Some(QuorumError::MajorityCannotStore { .. })));
    });
}

#[test]
fn observers_that_catch_up_together_share_a_limit_and_leave_the_voters_their_leader() {
    for (count, bytes, is_compacted) in [(1, 2 * MIB, false), (8, 256 * KIB, true)] {
        let (mut quorum, end) = filled(count, bytes, is_compacted);
        let brokers = Vec::from_iter((0..60).map(|_| add_broker(&mut quorum, |config| config)));

        quorum.bandwidth.set(20_000);
        quorum.run(async {
            quorum.commit_within(10).await;
            let (_, leadership) = quorum.leadership().unwrap();
            while brokers.iter().any(|broker| broker.ends().durable_end < end) {
                commit_batches(&leadership, 1, 16 * KIB, false).await;
                quorum.sleep(500).await;
            }
        });
        // The short fetch beside a long one has no share of its own.
        assert!(
            (40 * MIB..136 * MIB).contains(&quorum.bytes_on_way_max.get()),
            "{:?}",
            quorum.bytes_on_way_max
        );
    }
}

#[test]
fn observers_that_hang_with_the_whole_limit_delay_only_large_answers_and_only_until_the_next_check() {
    let (mut quorum, end) = filled(1, 7 * MIB, false);
    let [current, late] = [(); 2].map(|()| add_broker(&mut quorum, |config| config));

    quorum.reset_if(|from, _, _| from == 4);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        catches_up(&quorum, &current, end, 1000).await;

        // Each of them gets the large batch, and never fetches again.
        let leader = &quorum.nodes[leader];
        let request = current.follower().request().unwrap();
        let last = leader.unchecked_log().read(end - 1, Isolation::Committed, 1).await.unwrap();
        let position = EpochEnd { epoch: Epoch(1), end_offset: last.start };
        let wanted = Wanted::Records { position, high_watermark: Offset::ZERO };
        let gets_records = async |id| {
            let request = FetchRequest {
                replica: ReplicaKey { id: NodeId(id), ..request.replica },
                wanted,
                ..request.clone()
            };
            let reply = leader.answer_fetch(request, quorum.sleep(1)).await.unwrap().result;
            matches!(reply, Ok(FetchReply::Log(FetchAnswer::Records { bytes, .. })) if !bytes.is_empty())
        };
        for id in 200..209 {
            assert!(gets_records(id).await);
        }
        assert!(!gets_records(209).await);

        let end = commit_batches(&leadership, 1, 256 * KIB, false).await;
        catches_up(&quorum, &current, end, 10).await;
        quorum.reset_if(|_, _, _| false);
        catches_up(&quorum, &late, end, 1600).await;
    });
}

#[test]
fn a_node_finds_its_leader_again_among_bootstrap_servers_that_do_not_name_themselves() {
    // With only the aliases, the leader is not at the address that the others name.
    for has_only_aliases in [false, true] {
        let mut quorum = three_voters();
        let place = quorum.place.another();
        let config = NodeConfig::builder(NodeId(100), place.path()).broker();
        let config = (1..=3).fold(config, |config, id| config.bootstrap_server("alias", id));
        let broker = formatted(&place, FormatRequest::new(config.build().unwrap(), CLUSTER));
        quorum.nodes.push(broker.clone());

        let _leadership = quorum.place.run(lead(&quorum.nodes[2], &[&quorum.nodes[0], &quorum.nodes[1]]));
        quorum.refuses_brokers.set(has_only_aliases);
        let seen = watch_broker(&quorum, |number| number == 3);
        quorum.run(async {
            for _ in 0..5 {
                quorum.commit_within(10).await;
                let end = quorum.nodes[2].ends().high_watermark;
                catches_up(&quorum, &broker, end, if has_only_aliases { 30_000 } else { 100 }).await;
            }
        });
        assert!(seen.borrow().len() > 3);
    }
}

#[test]
fn a_broker_with_a_full_disk_asks_rarely_and_catches_up_when_it_has_space() {
    // The pause grows with a batch that no smaller request avoids.
    for (count, bytes, fetches_max) in [(32, 64 * KIB, 21), (1, 4 * MIB, 6)] {
        let mut quorum = three_voters();
        let (place, faults) = quorum.place.another().faulty();
        let broker = add_broker_in(&mut quorum, &place, |config| config);
        let seen = watch_broker(&quorum, |_| false);

        quorum.run(async {
            let (_, leadership) = quorum.settled().await;
            faults.full.store(true, Ordering::SeqCst);
            let end = commit_batches(&leadership, count, bytes, false).await;

            quorum.sleep(10_000).await;
            seen.take();
            quorum.sleep(10_000).await;
            assert!((1..=fetches_max).contains(&seen.take().len()));

            faults.full.store(false, Ordering::SeqCst);
            catches_up(&quorum, &broker, end, 3000).await;
        });
    }
}

#[test]
fn a_commit_after_a_commit_takes_one_round_trip() {
    let quorum = Running::new(1, 3);
    quorum.way_ms.set(10);
    quorum.run(async {
        drop(quorum.settled().await);
        let since_ms = quorum.now_ms();
        for _ in 0..20 {
            quorum.commit_within(1).await;
            quorum.sleep(1).await;
        }
        assert!(quorum.now_ms() - since_ms < 20 * 23);
    });
}

#[test]
fn on_a_short_link_the_followers_hear_of_a_commit_at_once() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let end = commit_batches(&quorum.settled().await.1, 1, 16 * KIB, false).await;
        quorum.sleep(3).await;
        assert!(quorum.nodes.iter().all(|node| node.ends().high_watermark == end));
    });
}
