//! Clients, and what they have seen. `tests/cluster/main.go` reads that, and judges it.
//!
//! Each client stays with one controller. So a leader that is cut off still gets reads while its successor
//! gets writes.

use super::nodes::TOPIC;
use crate::client::ask;
use crate::messages::{Call, Key, Reply};
use crate::tcp::Pool;
use serde::Serialize;
use std::cell::RefCell;
use std::time::{Duration, Instant};
use tokio::time::sleep;

pub(super) const KEYS: usize = 4;

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Outcome {
    Read,
    Done,
    Refused,
    Unknown,
}

#[derive(Serialize)]
struct Operation {
    client: usize,
    key: usize,
    outcome: Outcome,
    /// What a read has got, or a write has expected.
    old: Option<String>,
    /// No two writes have the same one.
    new: Option<String>,
    call_ns: u128,
    return_ns: u128,
}

pub(super) struct History {
    began: Instant,
    operations: RefCell<Vec<Operation>>,
}

pub(super) struct Client {
    pub(super) id: usize,
    pub(super) address: String,
    /// One that writes can wait for seconds at a leader that is cut off.
    pub(super) writes: bool,
    pub(super) random: fastrand::Rng,
}

impl History {
    pub(super) fn new() -> History {
        History { began: Instant::now(), operations: RefCell::default() }
    }

    pub(super) fn count(&self, outcome: Outcome) -> usize {
        self.operations.borrow().iter().filter(|operation| operation.outcome == outcome).count()
    }

    pub(super) fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(&*self.operations.borrow()).unwrap()
    }

    /// Notes the call unless it says nothing about the state.
    pub(super) async fn record(
        &self,
        client: usize,
        key: usize,
        call: &Call,
        sent: impl Future<Output = Reply>,
    ) -> Reply {
        let call_ns = self.began.elapsed().as_nanos();
        let reply = sent.await;
        let return_ns = self.began.elapsed().as_nanos();

        let (outcome, old, new) = match (call, &reply) {
            // If such a write took effect, the checker would find a value that nobody has written.
            (_, Reply::TryAnother(_)) | (Call::ReadConfig(_), Reply::Unknown(_)) => return reply,
            (Call::ReadConfig(_), Reply::Config(value)) => (Outcome::Read, value, None),
            (Call::SetConfig(_, old, new), Reply::Done) => (Outcome::Done, old, Some(new)),
            (Call::SetConfig(_, old, new), Reply::Refused(_)) => (Outcome::Refused, old, Some(new)),
            (Call::SetConfig(_, old, new), Reply::Unknown(_)) => (Outcome::Unknown, old, Some(new)),
            _ => panic!("{call:?} has got {reply:?}"),
        };
        let operation =
            Operation { client, key, outcome, old: old.clone(), new: new.cloned(), call_ns, return_ns };
        self.operations.borrow_mut().push(operation);
        reply
    }
}

impl Client {
    /// Its last call is complete, because a dropped write would be missing in the history.
    pub(super) async fn run(mut self, history: &History, is_over: impl Fn() -> bool) {
        let pool = Pool::default();
        let mut seen: [Option<String>; KEYS] = Default::default();

        for number in (0u64..).take_while(|_| !is_over()) {
            let key = self.random.usize(..KEYS);
            let new = format!("{}-{number}", self.id);
            let call = if self.writes && self.random.bool() {
                Call::SetConfig(config(key), seen[key].clone(), new.clone())
            } else {
                Call::ReadConfig(config(key))
            };

            match history.record(self.id, key, &call, ask(&pool, &self.address, &call)).await {
                Reply::Config(value) => seen[key] = value,
                Reply::Done => seen[key] = Some(new),
                Reply::Refused(_) => {}
                _ => sleep(Duration::from_millis(30)).await,
            }
            sleep(Duration::from_millis(self.random.u64(..10))).await;
        }
    }
}

pub(super) fn config(key: usize) -> Key {
    Key { topic: TOPIC.to_owned(), name: format!("key-{key}") }
}
