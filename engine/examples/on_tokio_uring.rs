//! A node that appends as a task of tokio-uring, through the ring of that runtime.
//!
//! There, an append waits behind the program's other file calls. With `BackendChoice::Auto`, a helper thread
//! writes instead. With each choice, `tokio_uring::start` panics if io_uring is not available.

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn main() -> Result {
    use kraftlog::codecs::metadata::TopicRecord;
    use kraftlog::io::{BackendChoice, LocalExecutor};
    use kraftlog::prelude::*;

    let temporary = tempfile::tempdir()?;
    tokio_uring::start(async {
        let config =
            NodeConfig::builder(NodeId(1), temporary.path()).voter(NodeId(1), "localhost", 9093).build()?;
        format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;

        let node = Member::builder(config)
            .executor(LocalExecutor::tokio_uring())
            .backend(BackendChoice::Uring)
            .start()
            .await?;
        println!("back end: {}", node.open_report().backend);

        let leadership = node.lead_alone().await?;
        leadership.activate().await?;

        // Appends that wait at the same time share one sync.
        let clients = ["orders", "payments", "refunds"].map(|name| {
            let leadership = leadership.clone();
            let topic = TopicRecord { name, topic_id: node.random_id(), ..Default::default() };
            tokio_uring::spawn(async move { leadership.append([topic])?.committed().await })
        });
        for client in clients {
            println!("all records below offset {} are committed", client.await??);
        }

        // Close the node before its runtime ends.
        node.close().await?;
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
