//! A log that appends as a task of tokio-uring, through the ring of that runtime.
//!
//! There, an append waits behind the program's other file calls. With `BackendChoice::Auto`, a helper thread
//! writes instead. With each choice, `tokio_uring::start` panics if io_uring is not available.

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn main() -> Result {
    use kraftlog::codecs::metadata::MetadataRecord;
    use kraftlog::io::{BackendChoice, LocalExecutor};
    use kraftlog::{Epoch, LogConfig, MetadataDir, MetadataLog};

    let temporary = tempfile::tempdir()?;
    tokio_uring::start(async {
        // For a `Node`, put the executor and the choice into its `StartOptions`.
        let executor = LocalExecutor::tokio_uring();
        let dir = MetadataDir::open_on(&executor, temporary.path(), BackendChoice::Uring).await?;
        let (log, report) = MetadataLog::open(dir, LogConfig::default()).await?;
        println!("back end: {}", report.backend);

        // A real node calls `become_leader` instead; see the example `leader`.
        log.initialize_leader_epoch(Epoch(1)).await?;
        let mut record = Vec::new();
        MetadataRecord::NoOp(Default::default()).encode(0, &mut record)?;

        // These appends share one sync.
        let clients = [(); 8].map(|()| {
            let (log, record) = (log.clone(), record.clone());
            tokio_uring::spawn(async move { log.append_records(Epoch(1), [record])?.durable().await })
        });
        for client in clients {
            println!("offset {} is durable", client.await??.first);
        }

        // Close the log before its runtime ends.
        log.close().await?;
        Ok(())
    })
}

#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn main() -> Result {
    Err("tokio-uring needs Linux with glibc; see the example `on_tokio`".into())
}

#[test]
fn runs_on_io_uring() {
    match kraftlog::io::BackendReport::expected(".".as_ref(), kraftlog::io::BackendChoice::Uring) {
        Ok(_) => main().unwrap(),
        Err(error) => kraftlog_not_run::not_run!("{error}"),
    }
}
