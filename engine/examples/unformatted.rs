//! A broker that starts on an empty directory, without `format`, and learns its cluster id (KIP-1262).
//!
//! `cargo run --example unformatted`

use kraftlog::node::{ControllerAnswer, LearnedClusterId};
use kraftlog::prelude::*;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let properties = [
        ("process.roles", "broker"),
        ("node.id", "4"),
        ("listeners", "PLAINTEXT://localhost:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "localhost:9093"),
        ("log.dirs", dir.path().to_str().ok_or("the path is not UTF-8")?),
    ];
    let config = NodeConfig::from_properties(&properties.into_iter().collect())?;

    let node = Member::start(config.clone()).await?;
    assert_eq!(node.cluster_id().get(), None);
    // Parts of the program that need the id wait for it. They get it only when it is durable.
    let cluster_id = node.cluster_id().clone();
    let waiting = tokio::spawn(async move { cluster_id.wait().await });
    node.learn_cluster_id(&answer_of_controller("Jk01gj4RQRegVl2GLqYuTg")).await?;
    println!("the node has joined cluster {}", waiting.await?);
    node.close().await?;

    // From now on, the directory is one that Kafka could have formatted, and it belongs to this cluster.
    let node = Member::start(config).await?;
    print!("{}", std::fs::read_to_string(dir.path().join("meta.properties"))?);
    let other = node.learn_cluster_id(&answer_of_controller("ZTVjNmE4ZDktN2YxMC00Yg")).await;
    println!("another cluster is refused: {}", other.expect_err("the id never changes"));
    node.close().await?;
    Ok(())
}

/// A node that speaks Kafka's protocol sends a DescribeCluster request with endpoint type 2 to each of
/// `config.bootstrap_servers()`. With the messages of `kraftlog::quorum`, `Member::run` learns the id by itself.
fn answer_of_controller(cluster_id: &str) -> LearnedClusterId {
    let answer =
        ControllerAnswer { controller: "localhost:9093".to_owned(), cluster_id: cluster_id.to_owned() };
    LearnedClusterId::Answers(vec![answer])
}

#[test]
fn runs() -> Result<()> {
    main()
}
