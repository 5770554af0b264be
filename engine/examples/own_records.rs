//! A write-ahead log for bytes of your own, without a quorum: append, restart, read, and free the old records.
//!
//! `cargo run --example own_records`

use kraftlog::bare_log::{MetadataLog, Replayed};
use kraftlog::{EngineError, LogConfig};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), EngineError> {
    let folder = tempfile::tempdir().expect("a temporary directory");

    let (log, _) = MetadataLog::open_alone(folder.path(), LogConfig::for_own_records()).await?;
    for byte in 0..10 {
        // The records of one call survive a crash together, or not at all.
        log.append_records(log.last_epoch(), [vec![byte; 1 << 20]])?.durable().await?;
    }
    log.close().await?;

    // After a restart or a crash, the replay has each record that was durable.
    let (log, _) = MetadataLog::open_alone(folder.path(), LogConfig::for_own_records()).await?;
    let mut replay = log.replay(None);
    loop {
        match replay.next().await? {
            Replayed::Batch(batch) => {
                for record in batch.records()? {
                    println!("a record of {} bytes", record?.payload().len());
                }
            }
            Replayed::CaughtUp(_) => break,
            // An empty snapshot stands for the records that were freed.
            _ => {}
        }
    }

    // Do this when the effect of the records is durable somewhere else. It removes the first of two segments.
    // If you keep a state in snapshots, it frees only up to the newest one.
    log.free_before(log.end_offset()).await?;
    log.close().await?;
    Ok(())
}

#[test]
fn runs() -> Result<(), EngineError> {
    main()
}
