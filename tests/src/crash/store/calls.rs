//! The calls of the reference on a real log, and what that log shows.

use super::reference::{Answer, Blob, Call, Entry, Store};
use crate::support::snapshots::snapshot_file;
use kraftlog::bare_log::{AppendError, ElectionError, Isolation, LogError, Ticket};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{EngineError, Epoch, ErrorKind, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::batch::Batches;
use std::fmt::Debug;

/// Makes a call. Returns the offset that the [reference](Store::apply) must return.
///
/// # Errors
/// Those of the log.
pub async fn call(log: &MetadataLog, what: &Call) -> Result<i64, EngineError> {
    let offset = match what {
        Call::Append(first, entries) => queue(log, *first, entries).await?.durable().await?.end(),
        Call::AppendAnd(first, entries, next) => {
            let ticket = queue(log, *first, entries).await?;
            let answer = Box::pin(call(log, next)).await;
            ticket.durable().await?;
            Offset(answer?)
        }
        Call::Commit(offset) => log.update_high_watermark(Offset(*offset)),
        Call::TruncateTo(offset) => log.truncate_to(Offset(*offset)).await?,
        Call::FreeBefore(offset) => log.free_before(Offset(*offset)).await?,
        Call::StartAt((end, epoch)) => log.start_at(SnapshotId::new(*end, *epoch)).await?,
        Call::StoreState(state) => log.store_own_state(&state.0).await.map(|()| Offset::ZERO)?,
        Call::WriteSnapshot(end, parts) => {
            let mut writer = log.create_snapshot(Offset(*end)).await?;
            for part in parts {
                writer.write_all(&part.0).await?;
            }
            writer.freeze().await?.id.end_offset
        }
        Call::ReceiveSnapshot((end, epoch), records) => {
            let id = SnapshotId::new(*end, *epoch);
            let mut receiver = log.store_snapshot(id, None).await?;
            for part in snapshot_file(id, None, *records).chunks(400) {
                receiver.write_at(None, receiver.position(), part.to_vec().into()).await?;
            }
            receiver.finish().await?;
            log.start_offset()
        }
    };
    Ok(offset.0)
}

async fn queue(log: &MetadataLog, first: i64, entries: &[Entry]) -> Result<Ticket, EngineError> {
    log.append_entries(Offset(first), entries.iter().map(|(epoch, bytes)| (Epoch(*epoch), &bytes.0))).await
}

/// Compares the answer of a log with that of the reference.
///
/// # Errors
/// What differs.
pub fn compare_answers(expected: Answer, found: &Result<i64, EngineError>) -> Result<(), String> {
    match (expected, found) {
        (Ok(expected), Ok(found)) if expected == *found => Ok(()),
        (Err(name), Err(error))
            if name == format!("{:?}", error.kind()) || Some(name) == name_of(error).as_deref() =>
        {
            Ok(())
        }
        _ => Err(format!("the answer is {found:?}, not {expected:?}")),
    }
}

fn name_of(error: &EngineError) -> Option<String> {
    fn name<E: std::error::Error + 'static>(error: &EngineError) -> Option<String> {
        let text = format!("{:?}", error.downcast_ref::<E>()?);
        text.split(|letter: char| !letter.is_alphanumeric()).next().map(str::to_owned)
    }
    [name::<AppendError>, name::<LogError>, name::<SnapshotError>, name::<ElectionError>]
        .iter()
        .find_map(|name| name(error))
}

/// Reads everything from a log that has nothing in its queue.
///
/// # Errors
/// If a read fails, or the log contradicts itself.
pub async fn look(log: &MetadataLog) -> Result<Store, String> {
    let store = read(log).await.map_err(|error| format!("a read has failed: {error:#}"))?;

    let ends = log.ends();
    equal("end and durable end", [store.end(); 2], [ends.end.0, ends.durable_end.0])?;
    equal("committed end", store.committed, log.committed_end().0)?;
    equal("last epoch", store.last_epoch(), log.last_epoch().0)?;
    for offset in store.start - 2..=store.end() {
        let found = log.epoch_at(Offset(offset)).map(|epoch| epoch.0);
        equal("offset and epoch", (offset, store.epoch_at(offset)), (offset, found))?;
    }
    Ok(store)
}

async fn read(log: &MetadataLog) -> Result<Store, EngineError> {
    let mut store = Store {
        start: log.start_offset().0,
        state: log.own_state().map(Blob),
        committed: log.high_watermark().0,
        ..Store::default()
    };

    while store.end() < log.end_offset().0 {
        let (from, bytes) =
            (store.end(), log.read(Offset(store.end()), Isolation::Uncommitted, 1 << 20).await?.bytes);
        for (_, batch) in Batches::new(&bytes) {
            let batch = batch.map_err(|error| wrong(format!("{error:?}")))?;
            let records = batch.records()?.collect::<Result<Vec<_>, _>>()?;
            match &records[..] {
                [only] if only.offset == store.end() => {
                    store.entries.push((batch.header().leader_epoch, Blob(only.payload().to_vec().into())));
                }
                _ => return Err(wrong(format!("the batch at {} is {:?}", store.end(), batch.header()))),
            }
        }
        if store.end() == from {
            return Err(wrong(format!("there is no batch at {from}")));
        }
    }

    for (id, _) in log.snapshots() {
        let (mut reader, mut bytes) = (log.open_snapshot(id).await?, Vec::new());
        while let Some(part) = reader.next_bytes().await? {
            bytes.extend_from_slice(&part);
        }
        store.snapshots.push(((id.end_offset.0, id.epoch.0), Blob(bytes.into())));
    }
    Ok(store)
}

fn wrong(what: String) -> EngineError {
    EngineError::new(ErrorKind::Corrupt, what)
}

fn equal<T: PartialEq + Debug>(what: &str, expected: T, found: T) -> Result<(), String> {
    if expected == found { Ok(()) } else { Err(format!("{what}: expected {expected:?}, found {found:?}")) }
}
