//! `Wal`. The rules that it shares with `RaftStore` are in `store/`.

mod append;
mod crashes;
mod full_disk;
mod purge;
mod salvage;
mod snapshots;
mod stream;

use kraftlog::{EngineError, Wal};

/// All records that exist now, as text.
pub(crate) async fn records(wal: &Wal) -> Vec<String> {
    records_from(wal, wal.offsets().start).await.unwrap()
}

async fn records_from(wal: &Wal, from: u64) -> Result<Vec<String>, EngineError> {
    let (mut stream, mut values) = (wal.records_from(from).until(wal.offsets().end), Vec::new());
    while let Some(record) = stream.next().await {
        let record = record?;
        assert_eq!(record.offset, from + values.len() as u64);
        values.push(String::from_utf8(record.bytes.to_vec()).unwrap());
    }
    Ok(values)
}

/// The bytes of the snapshot and of the records after it, joined.
async fn load(wal: &Wal) -> Result<String, EngineError> {
    let (state, from) = match wal.open_snapshot().await? {
        Some(snapshot) => (snapshot.reader.read_to_end().await?, snapshot.end),
        None => (Vec::new(), wal.offsets().start),
    };
    Ok(String::from_utf8(state).unwrap() + &records_from(wal, from).await?.concat())
}

async fn write_snapshot(wal: &Wal, end: u64, state: &str) -> Result<(), EngineError> {
    let mut writer = wal.create_snapshot(end).await?;
    writer.write_all(state.as_bytes()).await?;
    writer.freeze().await
}

/// Appends records one by one. Each contains its offset.
async fn append_numbers(wal: &Wal, count: u64) {
    for _ in 0..count {
        wal.append([wal.offsets().end.to_string()]).await.unwrap();
    }
}

fn numbers(offsets: std::ops::Range<u64>) -> Vec<String> {
    offsets.map(|offset| offset.to_string()).collect()
}
