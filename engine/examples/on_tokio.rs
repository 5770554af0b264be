//! A node that appends as a task of plain tokio. A helper thread makes its system calls.

use kraftlog::codecs::metadata::TopicRecord;
use kraftlog::io::LocalExecutor;
use kraftlog::prelude::*;
use tokio::task::{LocalSet, spawn_local};

type Result = std::result::Result<(), Box<dyn std::error::Error>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    LocalSet::new().run_until(append()).await
}

async fn append() -> Result {
    let temporary = tempfile::tempdir()?;

    let config =
        NodeConfig::builder(NodeId(1), temporary.path()).voter(NodeId(1), "localhost", 9093).build()?;
    format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;

    let node = Member::builder(config).executor(LocalExecutor::new(spawn_local)).start().await?;
    println!("back end: {}", node.open_report().backend);

    let leadership = node.lead_alone().await?;
    leadership.activate().await?;

    // Appends that wait at the same time share one sync.
    let clients = ["orders", "payments", "refunds"].map(|name| {
        let leadership = leadership.clone();
        let topic = TopicRecord { name, topic_id: node.random_id(), ..Default::default() };
        spawn_local(async move { leadership.append([topic])?.committed().await })
    });
    for client in clients {
        println!("all records below offset {} are committed", client.await??);
    }

    // Close the node before its runtime ends.
    node.close().await?;
    Ok(())
}

#[test]
fn runs() -> Result {
    main()
}
