//! Linearizable reads, and what a leader knows of its replicas.

use super::{Delay, Running};
use crate::member::nodes::*;
use futures_util::future::{Either, join_all, poll_immediate, select};
use kraftlog::prelude::*;
use kraftlog::quorum::{Answer, BeginEpochRequest, Peer, Replica, Request, Response};
use kraftlog::{Leader, ReplicaKey};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::pending;
use std::pin::pin;
use std::rc::Rc;

fn is_for_read(request: &Request) -> bool {
    matches!(request, Request::BeginEpoch(request, _) if request.voter.id < NodeId(-1))
}

/// From now on, for each receiver.
fn count_requests_for_reads(quorum: &Running) -> Rc<RefCell<Vec<i32>>> {
    let counts = Rc::new(RefCell::new(vec![0; quorum.nodes.len()]));
    let counted = Rc::clone(&counts);
    quorum.reset_if(move |_, to, request| {
        counted.borrow_mut()[to] += i32::from(is_for_read(request));
        false
    });
    counts
}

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
fn concurrent_reads_share_one_request_to_each_voter_and_need_no_disk() {
    for voters in [1, 2, 3, 5] {
        let quorum = Running::new(1, voters);
        quorum.run(async {
            let (_, leadership) = quorum.settled().await;
            let (before, requests) = (queued_end(&leadership), count_requests_for_reads(&quorum));
            (0..quorum.nodes.len()).for_each(|at| quorum.delay(at, Delay { name: "", sync_ms: 60_000 }));

            for image in join_all((0..1000).map(|_| leadership.read())).await {
                assert_eq!(image.unwrap().topics().len(), 1);
            }
            assert_eq!(queued_end(&leadership), before);
            assert_eq!(requests.borrow().iter().sum::<i32>(), voters - 1);
        });
    }
}

#[test]
fn a_voter_that_hangs_gets_one_request_and_delays_no_read() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let (before, requests) = (queued_end(&leadership), count_requests_for_reads(&quorum));
        let hung = (leader + 1) % 3;
        quorum.cut_off.set(Some(hung));

        for _ in 0..100 {
            leadership.read().await.unwrap();
        }
        assert_eq!(queued_end(&leadership), before);
        assert_eq!([hung, (leader + 2) % 3].map(|at| requests.borrow()[at]), [1, 100]);
    });
}

#[test]
fn reads_on_a_slow_link_need_no_record() {
    let quorum = Running::new(1, 3);
    quorum.way_ms.set(80);
    quorum.run(async {
        let (_, leadership) = quorum.settled().await;
        let before = queued_end(&leadership);

        let read_after = async |ms| {
            quorum.sleep(ms).await;
            leadership.read().await.unwrap()
        };
        join_all((0..100).map(|number| read_after(number * 10))).await;
        assert_eq!(queued_end(&leadership), before);
    });
}

#[test]
fn reads_share_a_record_while_the_voters_fetch_but_cannot_be_reached() {
    let quorum = Running::new(1, 3);
    quorum.run(async {
        let (leader, leadership) = quorum.settled().await;
        let before = queued_end(&leadership);

        quorum.lose_if(move |from, _, _, _| from == leader);
        for image in join_all((0..1000).map(|_| leadership.read())).await {
            image.unwrap();
        }
        assert_eq!(queued_end(&leadership), before + 1);

        // The next read does not wait for a confirmation again.
        let mut read = pin!(leadership.read());
        for _ in 0..2 {
            assert!(poll_immediate(read.as_mut()).await.is_none());
        }
        assert_eq!(queued_end(&leadership), before + 2);
        read.await.unwrap();

        // One read finds out that the voters answer again.
        quorum.lose_if(|_, _, _, _| false);
        quorum.sleep(5000).await;
        let before = queued_end(&leadership);
        for _ in 0..10 {
            leadership.read().await.unwrap();
        }
        assert!(queued_end(&leadership) <= before + 1);
    });
}

/// The voters 2 and 3 answer through `change`. Returns how many records ten reads append, and their requests.
fn ten_reads_with(change: impl FnMut(Response) -> Response) -> (i64, usize) {
    let quorum = Running::new(1, 3);
    let [one, two, three] = &quorum.nodes[..] else { unreachable!() };
    let leadership = quorum.place.run(lead(one, &[two, three]));
    let (before, change, requests) = (queued_end(&leadership), RefCell::new(change), Cell::new(0));

    let send = async |to: Peer, request: Request| {
        let response = quorum.send(0, to, request.clone()).await?;
        if !is_for_read(&request) {
            return Ok::<_, String>(response);
        }
        requests.set(requests.get() + 1);
        Ok(change.borrow_mut()(response))
    };
    let reads = async {
        quorum.sleep(100).await;
        for _ in 0..10 {
            leadership.read().await.unwrap();
        }
        queued_end(&leadership).0 - before.0
    };

    let run = one.run(send, |time| quorum.place.rt.sleep(time), pending::<()>());
    let others = [two, three];
    let reads = while_fetching(one, &others, reads);
    let Either::Left((records, _)) = quorum.place.run(select(Box::pin(reads), Box::pin(run))) else {
        panic!("the loop has ended")
    };
    (records, requests.get())
}

#[test]
fn only_the_confirmation_of_this_request_by_this_voter_counts() {
    assert_eq!(ten_reads_with(|response| response).0, 0);

    let mut first = BTreeMap::new();
    let repeated = ten_reads_with(|response| {
        let Response::BeginEpoch(answer) = &response else { unreachable!() };
        first.entry(answer.from).or_insert(response).clone()
    });
    assert_eq!(repeated.0, 10);

    let of_other_node = ten_reads_with(|response| {
        let Response::BeginEpoch(answer) = response else { unreachable!() };
        Response::BeginEpoch(Answer { from: NodeId(7), ..answer })
    });
    assert_eq!(of_other_node.0, 10);
}

/// Kafka and kraftlog 0.1.5 answer so, also after the loss of their logs.
#[test]
fn voters_that_only_accept_the_leader_confirm_nothing_and_are_rarely_asked() {
    let (records, requests) = ten_reads_with(|response| {
        let Response::BeginEpoch(answer) = response else { unreachable!() };
        Response::BeginEpoch(Answer { result: Ok(()), ..answer })
    });
    assert_eq!((records, requests), (10, 2));
}

#[test]
fn a_voter_confirms_only_for_its_directory_in_its_epoch_and_not_while_it_is_new() {
    let quorum = Running::new(1, 3);
    let [one, two, three] = &quorum.nodes[..] else { unreachable!() };
    let leadership = quorum.place.run(lead(one, &[two, three]));
    let leader = Leader { node: one.id(), epoch: leadership.epoch() };

    let confirms = |node: &Member, meant: ReplicaKey| {
        let request = BeginEpochRequest {
            cluster: cluster(None),
            voter: ReplicaKey { id: NodeId(-2), ..meant },
            leader,
        };
        let answer = quorum.place.run(node.answer_begin_epoch(request)).unwrap();
        answer.result.is_err_and(|refusal| refusal.code() == 84)
    };
    assert!(confirms(two, two.key()));
    assert!(!confirms(two, three.key()));

    let formatted = voter(&quorum.place.another(), 2, 3);
    assert!(!confirms(&formatted, formatted.key()));

    let three = restart_without_vote(&quorum.place, three.clone());
    assert!(!confirms(&three, three.key()));

    let successor = Leader { node: three.id(), epoch: Epoch(leader.epoch.0 + 1) };
    let announcement = BeginEpochRequest { cluster: cluster(None), voter: two.key(), leader: successor };
    quorum.place.run(two.answer_begin_epoch(announcement)).unwrap().result.unwrap();
    assert!(!confirms(two, two.key()));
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
