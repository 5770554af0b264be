//! A key-value store on a write-ahead log: append each change, write a snapshot, purge the old records, and restart.
//!
//! `cargo run --example wal`

use kraftlog::Wal;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

/// Keys and values in memory. Each record, in the log or in a snapshot, is `key=value`.
struct Store {
    wal: Wal,
    pairs: BTreeMap<String, String>,
    /// `pairs` includes exactly the records below this offset.
    applied: u64,
}

impl Store {
    /// Loads the snapshot, and applies the records after it. A start after a crash is no different.
    async fn open(dir: &Path) -> io::Result<Store> {
        let mut store = Store { wal: Wal::open(dir).await?, pairs: BTreeMap::new(), applied: 0 };

        if let Some(mut snapshot) = store.wal.open_snapshot().await? {
            while let Some(record) = snapshot.reader.next_bytes().await? {
                store.apply(&record)?;
            }
            store.applied = snapshot.end;
        }

        let mut records = store.wal.records_from(store.applied).until(store.wal.offsets().end);
        while let Some(record) = records.next().await.transpose()? {
            store.apply(&record.bytes)?;
            store.applied = record.offset + 1;
        }
        Ok(store)
    }

    /// The change is durable on return.
    async fn set(&mut self, key: &str, value: &str) -> io::Result<()> {
        if key.contains('=') {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "a key cannot contain `=`"));
        }

        let record = format!("{key}={value}");
        self.applied = self.wal.append([&record]).await? + 1;
        self.apply(record.as_bytes())
    }

    /// Replaces the records so far by a snapshot, which bounds the disk space and the time of the next start.
    async fn compact(&self) -> io::Result<()> {
        let mut snapshot = self.wal.create_snapshot(self.applied).await?;
        for (key, value) in &self.pairs {
            snapshot.append(&[format!("{key}={value}")]).await?;
        }
        snapshot.freeze().await?;

        self.wal.purge_to_snapshot().await?;
        Ok(())
    }

    fn apply(&mut self, record: &[u8]) -> io::Result<()> {
        let pair = str::from_utf8(record).ok().and_then(|text| text.split_once('='));
        let (key, value) = pair.ok_or_else(|| io::Error::other("a record is not `key=value`"))?;
        self.pairs.insert(key.to_owned(), value.to_owned());
        Ok(())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let folder = tempfile::tempdir()?;

    let mut store = Store::open(folder.path()).await?;
    store.set("color", "red").await?;
    store.set("size", "large").await?;
    store.compact().await?;
    store.set("color", "blue").await?;
    store.wal.close().await?;

    let store = Store::open(folder.path()).await?;
    println!("{:?}; the log has the offsets {:?}", store.pairs, store.wal.offsets());
    assert_eq!([&store.pairs["color"], &store.pairs["size"]], ["blue", "large"]);
    assert_eq!(store.wal.offsets(), 2..3);
    Ok(store.wal.close().await?)
}

#[test]
fn runs() -> io::Result<()> {
    main()
}
