//! Three nodes of raft-rs that read and write only through the store.
#![allow(clippy::unwrap_used, reason = "a test fails by a panic")]

use super::Store;
use raft::prelude::{ConfState, Config, Entry, Message, RawNode, Snapshot, Storage};
use raft::{GetEntriesContext, StateRole};
use std::path::{Path, PathBuf};

const IDS: [u64; 3] = [1, 2, 3];

/// Its state is one byte for each write.
struct Node {
    raw: RawNode<Store>,
    state: Vec<u8>,
    /// The durable snapshot of the program.
    snapshot: Snapshot,
}

struct Quorum {
    base: PathBuf,
    nodes: Vec<Node>,
    cut_off: Option<u64>,
}

impl Node {
    fn start(base: &Path, id: u64, snapshot: Snapshot) -> Node {
        let mut store = Store::open(&base.join(id.to_string())).unwrap();
        store.set_members(&ConfState::from((IDS, []))).unwrap();
        store.start_after(snapshot.clone()).unwrap();

        let config = Config { applied: snapshot.get_metadata().index, ..Config::new(id) };
        let raw = RawNode::new(&config, store, &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
        Node { raw, state: snapshot.data.to_vec(), snapshot }
    }

    fn handle_ready(&mut self) -> Vec<Message> {
        let mut ready = self.raw.ready();
        if let Some(state) = ready.hs() {
            self.raw.store().set_vote(state.term, state.vote).unwrap();
        }
        if !ready.snapshot().is_empty() {
            self.state = ready.snapshot().data.to_vec();
            self.keep(ready.snapshot().clone());
        }
        self.raw.store().append(ready.entries()).unwrap();

        let messages = [ready.take_messages(), ready.take_persisted_messages()].concat();
        let mut committed = ready.take_committed_entries();
        let mut light = self.raw.advance(ready);
        committed.extend(light.take_committed_entries());
        self.raw.store().set_commit(self.raw.raft.raft_log.committed);
        self.state.extend(committed.iter().flat_map(|entry| entry.data.iter()));
        self.raw.advance_apply();
        [messages, light.take_messages()].concat()
    }

    fn compact(&mut self) {
        let mut snapshot = Snapshot { data: self.state.clone().into(), ..Snapshot::default() };
        let (index, last) = (self.raw.raft.raft_log.applied, snapshot.mut_metadata());
        (last.index, last.term) = (index, self.raw.store().term(index).unwrap());
        last.set_conf_state(ConfState::from((IDS, [])));
        self.keep(snapshot);
    }

    fn keep(&mut self, snapshot: Snapshot) {
        self.raw.mut_store().start_after(snapshot.clone()).unwrap();
        self.snapshot = snapshot;
    }
}

impl Quorum {
    fn node(&mut self, id: u64) -> &mut Node {
        &mut self.nodes[id as usize - 1]
    }

    fn settle(&mut self) {
        while let Some(node) = self.nodes.iter_mut().find(|node| node.raw.has_ready()) {
            for message in node.handle_ready() {
                if ![Some(message.from), Some(message.to)].contains(&self.cut_off) {
                    self.node(message.to).raw.step(message).unwrap();
                }
            }
        }
    }

    fn elect(&mut self, id: u64) {
        self.node(id).raw.campaign().unwrap();
        self.settle();
        assert_eq!(self.node(id).raw.raft.state, StateRole::Leader);
    }

    fn write(&mut self, id: u64, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.node(id).raw.propose(Vec::new(), vec![*byte]).unwrap());
        self.node(id).raw.ping();
        self.settle();
    }

    fn restart(&mut self) {
        let snapshots = Vec::from_iter(self.nodes.drain(..).map(|node| node.snapshot));
        let start = |(id, snapshot)| Node::start(&self.base, id, snapshot);
        self.nodes = IDS.into_iter().zip(snapshots).map(start).collect();
        self.settle();
    }

    #[track_caller]
    fn expect(&self, state: &[u8]) {
        assert_eq!(Vec::from_iter(self.nodes.iter().map(|node| &node.state[..])), [state; 3]);
    }
}

/// With `KRAFTLOG_KEEP=DIR`, the logs stay in that directory.
#[test]
fn three_nodes_agree_after_a_truncation_a_snapshot_and_restarts() {
    let temporary = tempfile::tempdir().unwrap();
    let base = std::env::var_os("KRAFTLOG_KEEP").map_or(temporary.path().to_path_buf(), PathBuf::from);
    let nodes = IDS.map(|id| Node::start(&base, id, Snapshot::default())).into();
    let mut quorum = Quorum { base, nodes, cut_off: None };
    quorum.elect(1);
    quorum.write(1, b"ab");

    // Node 1 must give up the entries that only it has.
    quorum.cut_off = Some(1);
    quorum.write(1, b"lost");
    quorum.elect(2);
    quorum.write(2, b"c");
    quorum.cut_off = None;
    quorum.write(2, b"d");
    quorum.expect(b"abcd");

    // Node 3 needs entries that the leader has purged.
    quorum.cut_off = Some(3);
    quorum.write(2, b"ef");
    quorum.node(2).compact();
    quorum.cut_off = None;
    quorum.write(2, b"g");
    quorum.write(2, b"h");
    quorum.expect(b"abcdefgh");
    assert_eq!(quorum.node(3).snapshot.data, &b"abcdef"[..]);

    // Each node knows its vote and what is committed before it meets another one.
    let states = |quorum: &Quorum| Vec::from_iter(quorum.nodes.iter().map(|node| node.raw.raft.hard_state()));
    let before = states(&quorum);
    quorum.restart();
    assert_eq!(states(&quorum), before);
    quorum.expect(b"abcdefgh");

    quorum.elect(3);
    quorum.write(3, b"i");
    quorum.expect(b"abcdefghi");
    let store = quorum.node(1).raw.store();
    assert_eq!(store.entries(2, 5, 0, GetEntriesContext::empty(false)).unwrap().len(), 1);
}

#[test]
fn a_log_with_an_entry_above_the_term_of_its_vote_does_not_open() {
    for (voted, opens) in [(0, false), (4, false), (5, true)] {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path()).unwrap();
        store.set_vote(voted, 0).unwrap();
        store.append(&[Entry { index: 1, term: 5, ..Entry::default() }]).unwrap();
        drop(store);

        let refusal = Store::open(dir.path()).err();
        assert_eq!(refusal.is_none(), opens, "term {voted}: {refusal:?}");
        assert!(refusal.is_none_or(|error| error.to_string().contains("the vote is lost")));
    }
}
