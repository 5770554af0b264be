//! A program with a `Wal` or a `RaftStore`.

use super::history::Running;
use super::records::{LogEnd, Record};
use super::setup::{Program, Setup, dir};
use kraftlog::bare_log::MetadataDir;
use kraftlog::raft_store::{EntryId, RaftStoreOptions};
use kraftlog::store::{SnapshotReader, Ticket};
use kraftlog::wal::WalOptions;
use kraftlog::{EngineError, Epoch, NodeId, Offset, RaftStore, Wal};
use kraftlog_io::sim::Machine;
use std::cell::Cell;
use std::collections::BTreeMap;

/// A store has no node id. This one names its directory.
pub(super) const NODE: NodeId = NodeId(1);

/// Each value of a store, with the offset after it. Those of a snapshot have none.
type Values = BTreeMap<Vec<u8>, Option<Offset>>;

pub(super) struct Stored<'a> {
    machine: &'a Machine,
    store: Store,
    keeps_state: bool,
    /// The term of the next entry. All batches of a WAL have epoch 1.
    term: Cell<u64>,
}

enum Store {
    Wal(Wal),
    Raft(RaftStore),
}

impl<'a> Stored<'a> {
    pub(super) fn open(machine: &'a Machine, setup: Setup) -> Result<Stored<'a>, String> {
        let opening = async {
            let dir = MetadataDir::with_rt(&dir(NODE), machine.rt(), machine.backend()).await?;
            let values = (setup.segment_bytes as u64, setup.preallocation);

            if setup.program == Program::Wal {
                let mut options = WalOptions::default();
                (options.segment_bytes_max, options.preallocation) = values;
                return Ok((Store::Wal(options.open_in(dir).await?.0), 1));
            }

            let mut options = RaftStoreOptions::default();
            (options.segment_bytes_max, options.preallocation) = values;
            let (store, _) = options.open_in(dir).await?;
            let term = store.term(store.indexes().end.saturating_sub(1)).unwrap_or(1);
            Ok((Store::Raft(store), term))
        };

        let (store, term) = run(machine, opening)?;
        Ok(Stored { machine, store, keeps_state: setup.keeps_state, term: Cell::new(term) })
    }

    /// The values of the snapshot, and those of the log after it.
    pub(super) fn replay(&self) -> Result<Values, String> {
        run(self.machine, async {
            let mut found = Values::new();
            match &self.store {
                Store::Wal(wal) => {
                    let mut from = wal.offsets().start;
                    if let Some(snapshot) = wal.open_snapshot().await? {
                        (from, found) = (snapshot.end, read_snapshot(snapshot.reader).await?);
                    }

                    let mut records = wal.records_from(from).until(wal.offsets().end);
                    while let Some(record) = records.next().await.transpose()? {
                        found.insert(record.bytes.to_vec(), Some(offset(record.offset + 1)));
                    }
                }
                Store::Raft(store) => {
                    let mut from = store.indexes().start;
                    if let Some(snapshot) = store.open_snapshot().await? {
                        (from, found) = (snapshot.id.index + 1, read_snapshot(snapshot.reader).await?);
                    }

                    let entries = store.entries(from.., usize::MAX).await?;
                    found.extend(
                        entries.iter().map(|entry| (entry.bytes.to_vec(), Some(offset(entry.index + 1)))),
                    );
                }
            }
            Ok(found)
        })
    }

    /// The number of the last [`vote`](Running::vote), or 0.
    pub(super) fn last_vote(&self) -> Result<usize, String> {
        let state = match &self.store {
            Store::Wal(wal) => wal.state(),
            Store::Raft(store) => store.hard_state(),
        };
        let Some(state) = state else { return Ok(0) };

        let number = str::from_utf8(&state).ok().and_then(|text| text.trim().parse().ok());
        number.ok_or_else(|| format!("nobody has saved the state {state:?}"))
    }

    pub(super) fn start(&self) -> Offset {
        offset(match &self.store {
            Store::Wal(wal) => wal.offsets().start,
            Store::Raft(store) => store.indexes().start,
        })
    }

    /// A Raft begins with index 1.
    fn next(&self) -> u64 {
        match &self.store {
            Store::Wal(wal) => wal.offsets().end,
            Store::Raft(store) => store.indexes().end.max(1),
        }
    }

    async fn queue(&self, value: &[u8]) -> Result<Ticket, EngineError> {
        match &self.store {
            Store::Wal(wal) => wal.submit([value]).await,
            Store::Raft(store) => store.append_entries(self.next(), [(self.term.get(), value)]).await,
        }
    }
}

impl Running for Stored<'_> {
    fn writer(&self) -> Result<(NodeId, LogEnd), String> {
        Ok((NODE, LogEnd { offset: offset(self.next()), epoch: Epoch(self.term.get() as i32) }))
    }

    fn append(&self, records: &[Record], acknowledge: &mut dyn FnMut(Offset)) -> Result<(), String> {
        run(self.machine, async {
            let mut tickets = Vec::new();
            for record in records {
                tickets.push(self.queue(&record.0).await?);
            }
            for ticket in tickets {
                ticket.durable().await?;
                acknowledge(offset(ticket.range().end));
            }
            Ok(())
        })
    }

    fn begin_append(&self, record: &Record) -> Result<(), String> {
        run(self.machine, self.queue(&record.0)).map(drop)
    }

    fn compact(&self, end: Offset, state: &[Record]) -> Result<(), String> {
        let (end, values) = (end.0.unsigned_abs(), Vec::from_iter(state.iter().map(|record| &record.0)));
        let id = |store: &RaftStore, end: u64| EntryId {
            index: end - 1,
            term: store.term(end - 1).expect("the log has each acknowledged entry"),
        };

        run(self.machine, async {
            if self.keeps_state {
                let mut writer = match &self.store {
                    Store::Wal(wal) => wal.create_snapshot(end).await?,
                    Store::Raft(store) => store.create_snapshot(id(store, end), "voters").await?,
                };
                writer.append(&values).await?;
                writer.freeze().await?;
            }

            // The purge must stop at the snapshot.
            let end = if self.keeps_state { self.next() } else { end };
            match &self.store {
                Store::Wal(wal) => wal.purge_before(end).await.map(drop),
                Store::Raft(store) => store.purge(id(store, end)).await.map(drop),
            }
        })
    }

    /// In a Raft store, a new term begins. Every third vote is for a leader that replaces the last entry of its predecessor.
    fn vote(&self, number: usize, acknowledge: &mut dyn FnMut()) -> Result<(), String> {
        // Some states cover several sectors.
        let state = format!("{number:0$}", [1, 30, 1200][number / 2 % 3]);
        run(self.machine, async {
            let store = match &self.store {
                Store::Wal(wal) => return wal.save_state(&state).await.map(|()| acknowledge()),
                Store::Raft(store) => store,
            };

            let end = self.next();
            if number.is_multiple_of(3) {
                self.queue(b"an entry that no quorum gets").await?.durable().await?;
            }
            store.save_hard_state(&state).await?;
            acknowledge();

            self.term.set(self.term.get() + 1);
            store.truncate_to(end).await
        })
    }

    fn close(&self) -> Result<(), String> {
        match &self.store {
            Store::Wal(wal) => run(self.machine, wal.close()),
            Store::Raft(store) => run(self.machine, store.close()),
        }
    }

    fn cut_off(&self, _: NodeId) {
        unreachable!("only one of three voters lags");
    }
}

async fn read_snapshot(mut reader: SnapshotReader) -> Result<Values, EngineError> {
    let mut values = Values::new();
    while let Some(value) = reader.next_bytes().await? {
        values.insert(value.to_vec(), None);
    }
    Ok(values)
}

fn offset(position: u64) -> Offset {
    Offset(position.cast_signed())
}

fn run<T>(machine: &Machine, work: impl Future<Output = Result<T, EngineError>>) -> Result<T, String> {
    machine.block_on(work).map_err(|error| format!("{error:#}"))
}
