//! The restart of a node of raft-rs with 1 GiB of entries in the page cache, until its vote for a candidate is durable.

use crate::raft_log::{Log, RaftEngine};
use crate::raft_quorum::FILLING;
use crate::store::Store;
use kraftlog_benches::clock::{self, Spent, shown};
use kraftlog_benches::pairs::{self, Pairs};
use kraftlog_benches::place::must;
use raft::prelude::{ConfState, Config, Entry, HardState, Message, MessageType, RawNode};
use std::path::Path;
use std::process::Command;

/// The argument of the process that appends, and ends without a close.
pub(crate) const APPEND_AND_DIE: &str = "--append-and-die";

const LOG_BYTES: usize = 1 << 30;
/// kraftlog records its durable end after each 64 MiB, and its open reads what follows. So this is the average.
const BYTES_BEFORE_DEATH: usize = 32 << 20;
const ENTRIES_IN_A_WRITE: usize = 64;
const ROUNDS: usize = 9;

/// Returns the restarts after a close, and those after the death of a busy process.
pub(crate) fn compare(base: &Path, entry_bytes: usize) -> [Pairs; 2] {
    fill::<Store>(base, entry_bytes);
    fill::<RaftEngine>(base, entry_bytes);

    [None, Some(entry_bytes)].map(|dying| {
        pairs::without_rests(ROUNDS, || restart::<Store>(base, dying), || restart::<RaftEngine>(base, dying))
    })
}

/// The arguments are the name of a log, the directory above it, and the size of an entry.
pub(crate) fn append_and_die(arguments: &[String]) -> ! {
    fn run<L: Log>(base: &Path, entry_bytes: usize) -> ! {
        let mut log = L::open(&base.join(L::NAME));
        append(&mut log, BYTES_BEFORE_DEATH, entry_bytes);
        std::process::exit(0)
    }

    let [name, base, entry_bytes] = arguments else { panic!("three arguments, not {arguments:?}") };
    let run = if name == Store::NAME { run::<Store> } else { run::<RaftEngine> };
    run(Path::new(base), entry_bytes.parse().expect("a number"))
}

fn fill<L: Log>(base: &Path, entry_bytes: usize) {
    let mut log = L::open(&base.join(L::NAME));
    log.set_members(&ConfState::from(([1, 2, 3], [])));
    append(&mut log, LOG_BYTES, entry_bytes);
}

fn append(log: &mut impl Log, bytes: usize, entry_bytes: usize) {
    let term = log.initial_state().expect("a state").hard_state.term + 1;
    let mut last = log.last_index().expect("an index");
    let entry = Entry { term, data: vec![FILLING; entry_bytes].into(), ..Entry::default() };

    for _ in 0..bytes / entry_bytes / ENTRIES_IN_A_WRITE {
        let entries = (last + 1..).take(ENTRIES_IN_A_WRITE).map(|index| Entry { index, ..entry.clone() });
        log.write(&HardState { term, commit: last, ..HardState::default() }, &Vec::from_iter(entries));
        last += ENTRIES_IN_A_WRITE as u64;
    }
}

/// With the size of an entry, a process appends such entries before, and dies.
fn restart<L: Log>(base: &Path, dying: Option<usize>) -> Spent {
    if let Some(entry_bytes) = dying {
        let mut process = Command::new(must(std::env::current_exe(), base));
        process.args([APPEND_AND_DIE, L::NAME]).arg(base).arg(entry_bytes.to_string());
        assert!(must(process.status(), base).success(), "the process has appended");
    }

    let (spent, _node) = clock::once(|| vote(L::open(&base.join(L::NAME))));
    println!("  {:<19} {:>8}", L::NAME, shown(spent.wall));
    spent
}

fn vote<L: Log>(log: L) -> RawNode<L> {
    let state = log.initial_state().expect("a state").hard_state;
    let config = Config { applied: state.commit, ..Config::new(1) };
    let mut node =
        RawNode::new(&config, log, &slog::Logger::root(slog::Discard, slog::o!())).expect("a node");

    let (index, log_term) = (node.raft.raft_log.last_index(), node.raft.raft_log.last_term());
    let request = Message { from: 2, to: 1, term: state.term + 1, index, log_term, ..Message::default() };
    node.step(Message { msg_type: MessageType::MsgRequestVote, ..request }).expect("a request of a voter");

    let ready = node.ready();
    assert!(matches!(ready.persisted_messages(), [answer] if !answer.reject), "the node grants its vote");
    node.mut_store().write(ready.hs().expect("a vote"), &[]);
    node
}
