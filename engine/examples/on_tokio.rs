//! A log that appends as a task of plain tokio. A helper thread makes its system calls.

use kraftlog::codecs::metadata::MetadataRecord;
use kraftlog::io::{BackendChoice, LocalExecutor};
use kraftlog::{Epoch, LogConfig, MetadataDir, MetadataLog};
use tokio::task::{LocalSet, spawn_local};

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    LocalSet::new().run_until(append()).await
}

async fn append() -> Result {
    let temporary = tempfile::tempdir()?;

    // For a `Node`, put the executor into its `StartOptions`.
    let executor = LocalExecutor::new(spawn_local);
    let dir = MetadataDir::open_on(&executor, temporary.path(), BackendChoice::Auto).await?;
    let (log, report) = MetadataLog::open(dir, LogConfig::default()).await?;
    println!("back end: {}", report.backend);

    // A real node calls `become_leader` instead; see the example `leader`.
    log.initialize_leader_epoch(Epoch(1)).await?;
    let mut record = Vec::new();
    MetadataRecord::NoOp(Default::default()).encode(0, &mut record)?;

    // These appends share one sync.
    let clients = [(); 8].map(|()| {
        let (log, record) = (log.clone(), record.clone());
        spawn_local(async move { log.append_records(Epoch(1), [record])?.durable().await })
    });
    for client in clients {
        println!("offset {} is durable", client.await??.first);
    }

    // Close the log before its runtime ends.
    log.close().await?;
    Ok(())
}

#[test]
fn runs() -> Result {
    main()
}
