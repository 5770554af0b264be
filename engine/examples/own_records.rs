//! A write-ahead log for bytes of your own, without a quorum: append, write a snapshot of the state, free the old records, and restart.
//!
//! `cargo run --example own_records`

use kraftlog::bare_log::{MetadataLog, Replayed};
use kraftlog::{EngineError, LogConfig, Offset};
use std::path::Path;

/// A text to which each record adds a part.
struct Store {
    log: MetadataLog,
    text: Vec<u8>,
    /// The text has the records below this offset.
    applied: Offset,
}

impl Store {
    /// After a restart or a crash, the replay has the newest snapshot, and each later record that was durable.
    async fn open(dir: &Path) -> Result<Store, EngineError> {
        let (log, _) = MetadataLog::open_alone(dir, LogConfig::for_own_records()).await?;
        let (mut text, mut replay) = (Vec::new(), log.replay(None));
        loop {
            match replay.next().await? {
                Replayed::Snapshot { .. } | Replayed::Restart { .. } => text.clear(),
                // The batches of a snapshot have its bytes in parts. With another state, collect them where `batch.snapshot()` is `Some`.
                Replayed::Batch(batch) => {
                    for record in batch.records()? {
                        text.extend_from_slice(record?.payload());
                    }
                }
                Replayed::CaughtUp(id) => return Ok(Store { log, text, applied: id.end_offset }),
                _ => {}
            }
        }
    }

    async fn add(&mut self, part: &str) -> Result<(), EngineError> {
        // The records of one call survive a crash together, or not at all.
        self.applied = self.log.append_records(self.log.last_epoch(), [part])?.durable().await?.end();
        self.text.extend_from_slice(part.as_bytes());
        Ok(())
    }

    async fn compact(&self) -> Result<(), EngineError> {
        let mut snapshot = self.log.create_snapshot(self.applied).await?;
        snapshot.write_all(&self.text).await?; // any size, in as many calls as you like
        snapshot.freeze().await?;

        // If your state is durable somewhere else, this call is enough.
        self.log.free_before(self.applied).await?;
        Ok(())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), EngineError> {
    let folder = tempfile::tempdir().expect("a temporary directory");

    let mut store = Store::open(folder.path()).await?;
    store.add("in the ").await?;
    store.add("snapshot, ").await?;
    store.compact().await?;
    store.add("and in the log").await?;
    store.log.close().await?;

    let store = Store::open(folder.path()).await?;
    println!("{}; the log starts at {}", String::from_utf8_lossy(&store.text), store.log.start_offset());
    assert_eq!(store.text, b"in the snapshot, and in the log");
    store.log.close().await?;
    Ok(())
}

#[test]
fn runs() -> Result<(), EngineError> {
    main()
}
