//! Reads the decisions of the transaction coordinators from the replicas of `__transaction_state`.
//!
//! A survey does not know which transactions are open on other brokers, and there can be millions in the log. So it lists those that a fit
//! can recognize: for each producer and partition the last one, and the first one of the producer's last epoch there.
//!
//! Invariants: no later transaction of the producer has one of the `partitions` of a listed one, unless that has an epoch of its own. No earlier
//! one of its epoch has one of `first_in`. Compaction keeps this true, because it removes the older records of a key first. An epoch
//! that began before a gap has no `first_in`. After damage, everything before it is forgotten.

use super::content::{Replica, Survey};
use super::replica::Unreadable;
use super::segment::{Files, OpenSegment};
use super::transactions::{CoordinatedProducer, CoordinatedTransaction, TransactionState};
use crate::offline::progress::{OnProgress, Progress, Task};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::compress::Compression;
use kraftlog_codecs::names::TRANSACTION_STATE_TOPIC;
use kraftlog_codecs::transactions::{CoordinatorState, Status};
use kraftlog_io::{Disk, IoError};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// The complete transactions of one replica are listed with at most this many partitions, newest first.
const PARTITIONS_MAX: usize = 20_000;
/// The same for the last states of its producers.
const PRODUCERS_MAX: usize = 20_000;
/// Of a longer `transactional.id`, only the beginning is listed.
const ID_CHARS_MAX: usize = 250;
/// A key has a version and a length before the `transactional.id`.
const ID_POSITION: usize = 4;

/// The producers and their epochs that have an open transaction on this broker.
type OpenHere = HashSet<(i64, i16)>;

/// By producer and partition: a complete transaction, with the offset of its end, and without its partitions.
type Complete = HashMap<(i64, String), Arc<(i64, CoordinatedTransaction)>>;

/// One replica while it is read.
struct Coordinator<'a> {
    open_here: &'a OpenHere,
    /// By the key of its records.
    ids: HashMap<Vec<u8>, TransactionalId>,
    /// The offsets since the last one that is missing.
    gapless: Range<i64>,
    first: Complete,
    last: Complete,
    /// Those that are open on this broker, also if later ones follow.
    wanted: Vec<CoordinatedTransaction>,
}

#[derive(Default)]
struct TransactionalId {
    /// Its last record, without the name.
    producer: CoordinatedProducer,
    started: Option<Start>,
    /// The transaction that is not complete.
    current: Option<CoordinatedTransaction>,
}

/// The record with which a producer has got its last epoch.
#[derive(Clone, Copy)]
struct Start {
    offset: i64,
    producer_id: i64,
    epoch: i16,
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
                    Ok((listed, producers)) if listed.is_empty() && producers.is_empty() => {}
                    Ok(listed) => {
                        let all = replica.transactions.get_or_insert_default();
                        (all.coordinated, all.producers) = listed;
                    }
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
) -> Result<(Vec<CoordinatedTransaction>, Vec<CoordinatedProducer>), IoError> {
    let mut coordinator = Coordinator {
        open_here,
        ids: HashMap::new(),
        gapless: 0..0,
        first: HashMap::new(),
        last: HashMap::new(),
        wanted: Vec::new(),
    };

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
    let producers = coordinator.producers();
    Ok((coordinator.transactions(), producers))
}

impl Coordinator<'_> {
    /// `None` if a record cannot be read.
    fn add_batch(&mut self, batch: &Batch<'_>) -> Option<()> {
        // Kafka does not compress this topic.
        let header = batch.header();
        if header.is_control() || header.compression() != Ok(Compression::None) {
            return None;
        }

        let start =
            if header.base_offset == self.gapless.end { self.gapless.start } else { header.base_offset };
        self.gapless = start..header.next_offset();

        for record in batch.records_general(batch.records_bytes()) {
            let record = record.ok()?.record;
            let state = record.value.map(CoordinatorState::parse).transpose().ok()?;
            self.add(header.base_offset, record.key?, state);
        }
        Some(())
    }

    /// Without a state, the `transactional.id` has expired.
    fn add(&mut self, offset: i64, key: &[u8], state: Option<CoordinatorState<'_>>) {
        let TransactionalId { mut started, current, .. } = self.ids.remove(key).unwrap_or_default();
        let Some(state) = state else { return };

        let current = match state.status {
            Status::Ongoing | Status::PrepareCommit | Status::PrepareAbort => {
                Some(self.unfinished(&state, current, started))
            }
            Status::Complete => {
                current.into_iter().for_each(|one| self.complete(offset, one));
                None
            }
            _ => {
                started = Some(Start { offset, producer_id: state.producer_id, epoch: state.producer_epoch });
                None
            }
        };

        let producer = CoordinatedProducer {
            producer_id: state.producer_id,
            transactional_id: String::new(),
            state: transaction_state(&state),
            update_ms: state.update_ms,
        };
        self.ids.insert(key.to_vec(), TransactionalId { producer, started, current });
    }

    /// `before` is the same transaction in its last record.
    fn unfinished(
        &mut self,
        state: &CoordinatorState<'_>,
        before: Option<CoordinatedTransaction>,
        started: Option<Start>,
    ) -> CoordinatedTransaction {
        let producer_id = state.producer_id;
        let prepared = transaction_state(state).decision();

        // The records have the epoch from before the decision.
        let begun = before.filter(|one| prepared.is_some() && one.producer_id == producer_id);
        let (producer_epoch, has_own_epoch) = match begun {
            Some(begun) => (begun.producer_epoch, begun.has_own_epoch),
            None => (state.producer_epoch, prepared.is_none() && state.transaction_version >= 2),
        };

        let names = state
            .partitions
            .iter()
            .flat_map(|(topic, ids)| ids.iter().map(move |id| format!("{topic}-{id}")));
        let partitions: Vec<String> = names.collect();

        let started = started.filter(|start| start.offset >= self.gapless.start);
        let has_whole_epoch = !has_own_epoch
            && started.is_some_and(|start| (start.producer_id, start.epoch) == (producer_id, producer_epoch));
        let mut first_in = Vec::new();
        for partition in &partitions {
            let key = (producer_id, partition.clone());
            self.last.remove(&key);
            if has_whole_epoch
                && self.first.get(&key).is_none_or(|first| first.1.producer_epoch != producer_epoch)
            {
                first_in.push(key.1);
            }
        }

        CoordinatedTransaction {
            producer_id,
            producer_epoch,
            has_own_epoch,
            start_ms: state.start_ms,
            update_ms: state.update_ms,
            outcome: None,
            marker_epoch: state.producer_epoch,
            partitions,
            first_in,
            prepared,
        }
    }

    fn complete(&mut self, offset: i64, mut transaction: CoordinatedTransaction) {
        transaction.outcome = transaction.prepared.take();
        if transaction.outcome.is_none() {
            return;
        }
        if transaction.has_own_epoch && self.is_open_here(&transaction) {
            return self.wanted.push(transaction);
        }

        let last_in = std::mem::take(&mut transaction.partitions);
        let first_in = std::mem::take(&mut transaction.first_in);
        let shared = Arc::new((offset, transaction));

        let entry = |partition| ((shared.1.producer_id, partition), Arc::clone(&shared));
        self.last.extend(last_in.into_iter().map(entry));
        self.first.extend(first_in.into_iter().map(entry));
    }

    fn is_open_here(&self, transaction: &CoordinatedTransaction) -> bool {
        self.open_here.contains(&(transaction.producer_id, transaction.producer_epoch))
    }

    fn forget(&mut self) {
        self.ids.clear();
        self.first.clear();
        self.last.clear();
    }

    fn producers(&self) -> Vec<CoordinatedProducer> {
        let open_here: HashSet<i64> = self.open_here.iter().map(|(id, _)| *id).collect();
        let mut ids: Vec<_> = self.ids.iter().map(|(key, id)| (key, &id.producer)).collect();
        ids.sort_by_key(|(key, one)| (!open_here.contains(&one.producer_id), Reverse(one.update_ms), *key));

        let named = |(key, producer): (&Vec<u8>, &CoordinatedProducer)| {
            let name = String::from_utf8_lossy(key.get(ID_POSITION..).unwrap_or_default());
            CoordinatedProducer {
                transactional_id: name.chars().take(ID_CHARS_MAX).collect(),
                ..producer.clone()
            }
        };
        ids.into_iter().take(PRODUCERS_MAX).map(named).collect()
    }

    fn transactions(self) -> Vec<CoordinatedTransaction> {
        let mut complete = BTreeMap::new();
        for (is_first, all) in [(true, &self.first), (false, &self.last)] {
            for ((producer_id, partition), shared) in all {
                let (offset, transaction) = &**shared;
                let rank = (!self.is_open_here(transaction), Reverse(*offset), *producer_id);

                let listed = complete.entry(rank).or_insert_with(|| transaction.clone());
                let partitions = if is_first { &mut listed.first_in } else { &mut listed.partitions };
                partitions.push(partition.clone());
            }
        }

        let mut count = 0;
        let complete = complete.into_values().take_while(|one| {
            count += one.partitions.len().max(one.first_in.len());
            count <= PARTITIONS_MAX
        });
        let unfinished = self.ids.into_values().filter_map(|id| id.current);

        let mut all: Vec<_> = unfinished.chain(self.wanted).chain(complete).collect();
        for one in &mut all {
            one.partitions.sort();
            one.first_in.sort();
        }
        all.sort_by(|a, b| {
            (a.producer_id, a.start_ms, &a.partitions).cmp(&(b.producer_id, b.start_ms, &b.partitions))
        });
        all
    }
}

fn transaction_state(state: &CoordinatorState<'_>) -> TransactionState {
    match state.status {
        Status::Ongoing => TransactionState::Ongoing,
        Status::PrepareCommit => TransactionState::PrepareCommit,
        Status::PrepareAbort => TransactionState::PrepareAbort,
        Status::Complete if state.commits => TransactionState::CompleteCommit,
        Status::Complete => TransactionState::CompleteAbort,
        _ => TransactionState::Empty,
    }
}
