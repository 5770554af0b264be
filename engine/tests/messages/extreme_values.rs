//! Whatever decodes causes no panic, no fence, and no large allocation in the node that gets it.
//!
//! Each case takes a real message of a new quorum, and changes its numbers in the JSON. A simulated machine
//! runs all lanes on the thread of the test, so their allocations count, and their panics fail the test.

use crate::nodes::*;
use crate::samples::Message;
use crate::support::{Place, seed};
use kraftlog::internal::Follower;
use kraftlog::io::sim::Latency;
use kraftlog::prelude::*;
use kraftlog::quorum::{Request, Response};
use kraftlog::{FetchAnswer, Leader, SnapshotId};
use serde_json::{Value, json};
use std::fmt::Display;

const ALLOCATED_BYTES_MAX: u64 = 4 << 20;
const RANDOM_CASES: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    PreVote,
    Vote,
    BeginEpoch,
    EndEpoch,
    Records,
    Diverging,
    SnapshotOffer,
    SnapshotPart,
}

const ELECTIONS: [Step; 4] = [Step::PreVote, Step::Vote, Step::BeginEpoch, Step::EndEpoch];
const FETCHES: [Step; 4] = [Step::Records, Step::Diverging, Step::SnapshotOffer, Step::SnapshotPart];

/// A quorum in which the next message is that of one step.
struct Scene {
    leader: Member,
    leadership: Leadership,
    voter: Member,
    follower: Follower,
    step: Step,
    place: Place,
}

#[test]
fn a_voter_answers_requests_with_extreme_numbers() {
    for step in ELECTIONS {
        explore(step, Scene::request, Scene::answer);
    }
}

#[test]
fn a_leader_answers_fetches_with_extreme_numbers() {
    for step in [Step::Records, Step::SnapshotPart] {
        explore(step, Scene::request, Scene::answer);
    }
}

#[test]
fn a_follower_applies_answers_with_extreme_numbers() {
    for step in FETCHES {
        explore(step, Scene::response, Scene::apply);
    }
}

/// A single change never completes a transfer, because the offer and the part must have the same id.
#[test]
fn a_follower_gets_a_whole_snapshot_with_an_extreme_end() {
    for end in [i32::MAX.into(), i64::MAX / 2, i64::MAX - 1, i64::MAX] {
        let id = SnapshotId::new(end, 1);
        let Response::Fetch(sound, _) = Scene::new(Step::SnapshotPart).response() else { panic!() };
        let Ok(FetchReply::Snapshot(mut part)) = sound.result.clone() else { panic!("{sound:?}") };
        part.id = id;

        let mut scene = Scene::new(Step::SnapshotOffer);
        check_memory(|| {
            for reply in [FetchReply::Log(FetchAnswer::Snapshot(id)), FetchReply::Snapshot(part)] {
                let request = scene.follower.request().unwrap();
                scene.apply(Response::Fetch(Answer { request, result: Ok(reply), ..sound }, Vec::new()));
            }
            assert!(scene.voter.ends().end == Offset(end) || end > i32::MAX.into());

            // With the longest log, it wins the next election, and appends.
            let _ = scene.leadership.resign();
            scene.go_on();
        });
    }
}

#[test]
fn a_voter_has_any_place_in_a_long_list_of_successors() {
    let scene = Scene::new(Step::EndEpoch);
    for len in [31, 32, 33, 64, 65, 100_000] {
        for place in [0, 1, len / 2, len - 1] {
            let mut successors = vec![scene.leader.key(); len];
            successors[place] = scene.voter.key();
            let request = Request::EndEpoch(EndEpochRequest { successors, ..scene.leadership.resign() });

            check_memory(|| {
                let response = scene.place.run(scene.voter.answer(request, async |_| ())).unwrap();
                assert!(matches!(response, Response::EndEpoch(Answer { result: Ok(()), .. })));
            });
        }
    }
}

/// Gives each number of the message each extreme of its type, and then changes several numbers at once.
fn explore<M: Message>(step: Step, make: fn(&Scene) -> M, deliver: fn(&mut Scene, M)) {
    let sound = serde_json::to_value(make(&Scene::new(step))).unwrap();
    let changed = |changes: &[&(String, Value)]| {
        let mut message = sound.clone();
        for (pointer, value) in changes {
            *message.pointer_mut(pointer).unwrap() = value.clone();
        }
        serde_json::from_value::<M>(message)
    };

    let mut changes = extremes(&sound, "");
    changes.retain(|change| changed(&[change]).is_ok());

    let mut rng = fastrand::Rng::with_seed(seed());
    let mut cases = Vec::from_iter(changes.iter().map(|change| vec![change]));
    cases.extend((0..RANDOM_CASES).map(|_| rng.choose_multiple(&changes, 3)));

    for case in cases {
        println!("{step:?}: {case:?}");
        let mut scene = Scene::new(step);
        check_memory(|| {
            deliver(&mut scene, changed(&case).unwrap());
            scene.go_on();
        });
    }
}

/// The JSON pointer of each number, with each extreme.
fn extremes(value: &Value, pointer: &str) -> Vec<(String, Value)> {
    let below = |key: &dyn Display, value| extremes(value, &format!("{pointer}/{key}"));
    match value {
        Value::Number(_) => {
            let signed = [i64::MIN, i32::MIN.into(), -1, 0, i32::MAX.into(), i64::MAX].map(Value::from);
            signed.into_iter().chain([json!(u64::MAX)]).map(|value| (pointer.to_owned(), value)).collect()
        }
        Value::Array(items) => items.iter().enumerate().flat_map(|(at, item)| below(&at, item)).collect(),
        Value::Object(fields) => fields.iter().flat_map(|(key, field)| below(key, field)).collect(),
        _ => Vec::new(),
    }
}

fn check_memory(work: impl FnOnce()) {
    let allocated = allocation_counter::measure(work).bytes_max;
    assert!(allocated <= ALLOCATED_BYTES_MAX, "{allocated} bytes");
}

fn tolerate<T>(result: Result<T, EngineError>) -> Option<T> {
    result.inspect_err(|error| assert_ne!(error.kind(), ErrorKind::Fenced, "{error:#}")).ok()
}

impl Scene {
    /// The seed is the same, so each scene of one step has the same next message.
    fn new(step: Step) -> Scene {
        let place = Place::simulated(1, Latency::None);
        let [leader, voter, third] = [1, 2, 3].map(|id| dynamic(&place, id, 3));
        let mut follower = voter.follower();

        let leadership = place.run(async {
            if step == Step::Diverging {
                let _ = lead(&voter, &[&leader, &third]).await.append([topic("lost")]).unwrap();
                voter.unchecked_log().flush().await.unwrap();

                let leadership = lead(&leader, &[&third]).await;
                fetch_once(&leader, &voter).await.unwrap();
                return leadership;
            }

            let leadership = lead(&leader, &[&voter, &third]).await;
            let _ = leadership.append([topic("a")]).unwrap();
            catch_up(&leader, &third).await;

            if matches!(step, Step::SnapshotOffer | Step::SnapshotPart) {
                compact(&leader).await;
            }
            if step == Step::SnapshotPart {
                follower.apply(ask(&leader, &follower, 1).await).await.unwrap();
            }
            leadership
        });
        Scene { leader, leadership, voter, follower, step, place }
    }

    fn request(&self) -> Request {
        let (cluster, voter) = (cluster(Some(CLUSTER)), self.voter.key());
        let leader = Leader { node: NodeId(3), epoch: Epoch(2) };

        match self.step {
            Step::PreVote | Step::Vote => Request::Vote(VoteRequest {
                cluster,
                voter,
                candidate: self.leader.key(),
                epoch: leader.epoch,
                position: self.leader.unchecked_log().durable_position(),
                is_pre_vote: self.step == Step::PreVote,
                needs_all: false,
            }),
            Step::BeginEpoch => {
                Request::BeginEpoch(BeginEpochRequest { cluster, voter, leader }, self.leader.endpoints())
            }
            Step::EndEpoch => Request::EndEpoch(EndEpochRequest { cluster, leader, successors: vec![voter] }),
            _ => Request::Fetch(self.follower.request().unwrap()),
        }
    }

    fn response(&self) -> Response {
        let answer = self.place.run(ask(&self.leader, &self.follower, 1 << 20));
        let reached = match answer.result.as_ref().unwrap() {
            FetchReply::Log(FetchAnswer::Records { .. }) => Step::Records,
            FetchReply::Log(FetchAnswer::Diverging(_)) => Step::Diverging,
            FetchReply::Log(FetchAnswer::Snapshot(_)) => Step::SnapshotOffer,
            FetchReply::Snapshot(_) => Step::SnapshotPart,
        };

        assert_eq!(reached, self.step);
        Response::Fetch(answer, Vec::new())
    }

    fn answer(&mut self, request: Request) {
        for member in [&self.voter, &self.leader] {
            tolerate(self.place.run(member.answer(request.clone(), async |_| ())));
        }
    }

    fn apply(&mut self, response: Response) {
        let Response::Fetch(answer, _) = response else { panic!("{response:?}") };
        tolerate(self.place.run(self.follower.apply(answer)));
    }

    /// A value that was stored may do its harm only in a later step.
    fn go_on(&mut self) {
        self.place.run(async {
            tolerate(self.leadership.check_quorum());
            for _ in 0..3 {
                let answer = ask(&self.leader, &self.follower, 1 << 20).await;
                tolerate(self.follower.apply(answer).await);
            }
            tolerate(try_campaign(&self.voter, &[&self.leader]).await);
        });
        restart(&self.place, self.voter.clone());
    }
}
