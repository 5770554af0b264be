//! One node of raft-rs, with a hash map as its state.
//!
//! All proposals that wait share one message and one write. The leader sends them before it writes, so all
//! nodes sync in parallel. Entries are read from memory. No message is lost, so there are no timers.

use crate::raft_network::{Input, Network};
use crate::raft_writer::Job;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use raft::prelude::{Config, Entry, Message, MessageType, RawNode, Storage};
use raft::storage::MemStorage;
use std::collections::{HashMap, VecDeque};
use std::sync::mpsc::Receiver;
use tokio::sync::oneshot;

pub(crate) const LEADER: u64 = 1;
/// Entries that all nodes have applied leave the memory in steps of this many.
const COMPACT_ENTRIES: u64 = 256;

/// The partitions by their topic id and index.
pub(crate) type State = HashMap<(Uuid, i32), Partition>;

#[derive(Clone, Default)]
pub(crate) struct Partition {
    leader: i32,
    pub(crate) epoch: u32,
}

pub(crate) struct Node<'a> {
    raw: RawNode<MemStorage>,
    network: &'a Network,
    state: State,
    /// The clients that wait, in the order of their entries.
    answers: VecDeque<oneshot::Sender<()>>,
}

impl<'a> Node<'a> {
    pub(crate) fn new(id: u64, network: &'a Network, state: State) -> Node<'a> {
        // By default, a message has one entry, and each commit causes a message of its own.
        let config = Config { max_size_per_msg: 8 << 20, skip_bcast_commit: true, ..Config::new(id) };
        let storage = MemStorage::new_with_conf_state((network.ids(), []));
        let logger = slog::Logger::root(slog::Discard, slog::o!());

        let mut raw = RawNode::new(&config, storage, &logger).expect("a valid configuration");
        if id == LEADER {
            raw.campaign().expect("the campaign begins");
        }
        Node { raw, network, state, answers: VecDeque::new() }
    }

    pub(crate) fn run(mut self, inbox: &Receiver<Input>, mut write: impl FnMut(Job)) -> State {
        loop {
            while self.raw.has_ready() {
                self.handle_ready(&mut write);
            }

            let mut proposal = Message { msg_type: MessageType::MsgPropose, ..Message::default() };
            for input in inbox.recv().into_iter().chain(inbox.try_iter()) {
                match input {
                    Input::Proposal(data, answer) => {
                        proposal.entries.push(Entry { data: data.into(), ..Entry::default() });
                        self.answers.push_back(answer);
                    }
                    Input::Message(message) => self.raw.step(message).expect("a message of a voter"),
                    Input::Persisted(number) => self.raw.on_persist_ready(number),
                    Input::Heartbeat => self.raw.ping(),
                    Input::Stop => return self.state,
                }
            }
            if !proposal.entries.is_empty() {
                self.raw.step(proposal).expect("the leader takes the entries");
            }
        }
    }

    fn handle_ready(&mut self, write: &mut impl FnMut(Job)) {
        let mut ready = self.raw.ready();
        self.network.deliver(ready.take_messages());
        ready.take_committed_entries().iter().for_each(|entry| self.apply(entry));

        // A new commit index alone need not be stored.
        if ready.must_sync() || !ready.persisted_messages().is_empty() {
            self.raw.store().wl().append(ready.entries()).expect("the entries continue the log");
            write(Job {
                number: ready.number(),
                hard_state: ready.must_sync().then(|| self.raw.raft.hard_state()),
                entries: ready.take_entries(),
                messages: ready.take_persisted_messages(),
            });
        }
        self.raw.advance_append_async(ready);
        self.raw.advance_apply();

        let applied_by_all = self.network.applied().min().expect("a node");
        if applied_by_all > self.raw.store().first_index().expect("an index") + COMPACT_ENTRIES {
            self.raw.store().wl().compact(applied_by_all).expect("the log has this entry");
        }
    }

    fn apply(&mut self, entry: &Entry) {
        let mut data = &entry.data[..];
        while let Some(&len @ 1..) = data.split_off_first() {
            let value = data.split_off(..usize::from(len)).expect("a complete record");
            let record = MetadataRecord::decode(value).expect("a valid record").record;
            let MetadataRecord::PartitionChange(change) = record else { panic!("the load is not plain") };

            let partition = self.state.get_mut(&(change.topic_id, change.partition_id)).expect("a partition");
            partition.leader = change.leader;
            partition.epoch += 1;
        }

        self.network.set_applied(self.raw.raft.id, entry.index);
        if let Some(answer) = self.answers.pop_front() {
            let _ = answer.send(());
        }
    }
}
