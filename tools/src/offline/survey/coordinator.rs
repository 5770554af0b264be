//! Reads the decisions of the transaction coordinators from the replicas of `__transaction_state`.
//!
//! A survey does not know which transactions are open on other brokers, and there can be millions in the log. A transaction that a
//! deletion has left open is the last one of its producer in that partition, so only these are listed.
//!
//! Invariant: a listed transaction without an epoch of its own is the last one of its producer in each of its listed partitions.
//! Compaction keeps this true, because it removes the older records of a key first. After damage, everything before it is forgotten.

use super::content::{Replica, Survey};
use super::replica::Unreadable;
use super::segment::{Files, OpenSegment};
use super::transactions::{CoordinatedTransaction, TransactionOutcome};
use crate::offline::progress::{OnProgress, Progress, Task};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::compress::Compression;
use kraftlog_codecs::names::TRANSACTION_STATE_TOPIC;
use kraftlog_codecs::transactions::{CoordinatorState, Status};
use kraftlog_io::{Disk, IoError};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;
use std::sync::Arc;

/// The complete transactions of one replica are listed with at most this many partitions, newest first.
const PARTITIONS_MAX: usize = 20_000;

/// The producers and their epochs that have an open transaction on this broker.
type OpenHere = HashSet<(i64, i16)>;

/// One replica while it is read.
struct Coordinator<'a> {
    open_here: &'a OpenHere,
    /// By `transactional.id`: the transaction that is not complete, with the outcome that was decided.
    current: HashMap<Vec<u8>, CoordinatedTransaction>,
    /// By producer and partition: its last complete transaction, with the offset of its end, and without its partitions.
    last: HashMap<(i64, String), Arc<(i64, CoordinatedTransaction)>>,
    /// Those that are open on this broker, also if later ones follow.
    wanted: Vec<CoordinatedTransaction>,
}

impl Survey {
    /// Reads all of `__transaction_state` on this broker.
    pub(super) async fn add_decisions(&mut self, disk: &dyn Disk, progress: OnProgress<'_>) {
        let is_coordinator = |replica: &Replica| replica.partition().topic == TRANSACTION_STATE_TOPIC;
        let sizes = self.replicas().filter(|one| is_coordinator(one)).map(|one| one.bytes);
        let bytes = sizes.fold(0, u64::saturating_add);
        if bytes == 0 {
            return;
        }
        progress(Progress::Begin(Task::Read, bytes));

        let open = self.replicas().flat_map(Replica::open_transactions);
        let open_here: OpenHere = open.map(|one| (one.producer_id, one.producer_epoch)).collect();

        let mut failures = Vec::new();
        for dir in &mut self.directories {
            for replica in dir.replicas.iter_mut().filter(|one| is_coordinator(one)) {
                let path = Path::new(&dir.path).join(&*replica.name);
                match read(disk, &path, replica.end, &open_here, progress).await {
                    Ok(listed) if listed.is_empty() => {}
                    Ok(listed) => replica.transactions.get_or_insert_default().coordinated = listed,
                    Err(error) => failures.push((path, Unreadable::Io(error))),
                }
            }
        }
        failures.into_iter().for_each(|(path, why)| self.add_problem(&path, why));
    }
}

/// Kafka will keep the records before `end`.
async fn read(
    disk: &dyn Disk,
    dir: &Path,
    end: i64,
    open_here: &OpenHere,
    progress: OnProgress<'_>,
) -> Result<Vec<CoordinatedTransaction>, IoError> {
    let mut coordinator =
        Coordinator { open_here, current: HashMap::new(), last: HashMap::new(), wanted: Vec::new() };

    for segment in Files::list(disk, dir.to_path_buf()).await?.segments {
        let mut reached = segment.base;
        let open = OpenSegment::open(disk, dir, segment).await?;
        let checked = open.check(|batch| {
            reached = batch.header().next_offset();
            if reached <= end && coordinator.add_batch(batch).is_none() {
                coordinator.forget();
            }
        });

        if checked.await? < segment.len && reached < end {
            coordinator.forget();
        }
        progress(Progress::Bytes(segment.len));
    }
    Ok(coordinator.finish())
}

impl Coordinator<'_> {
    /// `None` if a record cannot be read.
    fn add_batch(&mut self, batch: &Batch<'_>) -> Option<()> {
        // Kafka does not compress this topic.
        let header = batch.header();
        if header.is_control() || header.compression() != Ok(Compression::None) {
            return None;
        }

        for record in batch.records_general(batch.records_bytes()) {
            let record = record.ok()?.record;
            let state = record.value.map(CoordinatorState::parse).transpose().ok()?;
            self.add(header.base_offset, record.key?, state);
        }
        Some(())
    }

    /// Without a state, the `transactional.id` has expired.
    fn add(&mut self, offset: i64, id: &[u8], state: Option<CoordinatorState<'_>>) {
        let current = self.current.remove(id);
        let Some(state) = state else { return };

        let outcome = match state.status {
            Status::Ongoing => None,
            Status::PrepareCommit => Some(TransactionOutcome::Commit),
            Status::PrepareAbort => Some(TransactionOutcome::Abort),
            Status::Complete => return current.into_iter().for_each(|one| self.complete(offset, one)),
            _ => return,
        };

        // The records have the epoch from before the decision.
        let begun = current.filter(|one| outcome.is_some() && one.producer_id == state.producer_id);
        let (producer_epoch, has_own_epoch) = match begun {
            Some(begun) => (begun.producer_epoch, begun.has_own_epoch),
            None => (state.producer_epoch, outcome.is_none() && state.transaction_version >= 2),
        };

        let names = state
            .partitions
            .iter()
            .flat_map(|(topic, ids)| ids.iter().map(move |id| format!("{topic}-{id}")));
        let partitions: Vec<String> = names.collect();
        for partition in &partitions {
            self.last.remove(&(state.producer_id, partition.clone()));
        }

        let transaction = CoordinatedTransaction {
            producer_id: state.producer_id,
            producer_epoch,
            has_own_epoch,
            start_ms: state.start_ms,
            update_ms: state.update_ms,
            outcome,
            marker_epoch: state.producer_epoch,
            partitions,
        };
        self.current.insert(id.to_vec(), transaction);
    }

    fn complete(&mut self, offset: i64, mut transaction: CoordinatedTransaction) {
        if transaction.outcome.is_none() {
            return;
        }
        if transaction.has_own_epoch && self.is_open_here(&transaction) {
            return self.wanted.push(transaction);
        }

        let partitions = std::mem::take(&mut transaction.partitions);
        let shared = Arc::new((offset, transaction));
        for partition in partitions {
            self.last.insert((shared.1.producer_id, partition), Arc::clone(&shared));
        }
    }

    fn is_open_here(&self, transaction: &CoordinatedTransaction) -> bool {
        self.open_here.contains(&(transaction.producer_id, transaction.producer_epoch))
    }

    fn forget(&mut self) {
        self.current.clear();
        self.last.clear();
    }

    fn finish(self) -> Vec<CoordinatedTransaction> {
        let mut complete = BTreeMap::new();
        for ((producer_id, partition), shared) in &self.last {
            let (offset, transaction) = &**shared;
            let rank = (!self.is_open_here(transaction), Reverse(*offset), *producer_id);
            complete.entry(rank).or_insert_with(|| transaction.clone()).partitions.push(partition.clone());
        }

        let mut count = 0;
        let complete = complete.into_values().take_while(|one| {
            count += one.partitions.len();
            count <= PARTITIONS_MAX
        });
        let unfinished =
            self.current.into_values().map(|one| CoordinatedTransaction { outcome: None, ..one });

        let mut all: Vec<_> = unfinished.chain(self.wanted).chain(complete).collect();
        all.iter_mut().for_each(|one| one.partitions.sort());
        all.sort_by(|a, b| {
            (a.producer_id, a.start_ms, &a.partitions).cmp(&(b.producer_id, b.start_ms, &b.partitions))
        });
        all
    }
}
