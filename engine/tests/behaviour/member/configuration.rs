//! A node's configuration in code, its start, and the one error type.

use super::nodes::CLUSTER;
use kraftlog::format::FormatError;
use kraftlog::io::rt::block_on;
use kraftlog::prelude::*;

#[test]
fn a_path_stays_a_path_and_a_close_releases_it() -> Result<(), EngineError> {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path().join(" a,b=${env:HOME} ");
    let config = NodeConfig::builder(NodeId(1), &dir).voter(NodeId(1), "::1", 9093).build()?;
    assert_eq!(config.static_voters()[0].host, "::1");

    block_on(async {
        assert_eq!(Member::start(config.clone()).await.unwrap_err().kind(), ErrorKind::Refused);
        let request = FormatRequest::new(config.clone(), CLUSTER);
        format(&request).await?;
        assert!(dir.join("meta.properties").exists());

        let again = EngineError::from(format(&request).await.unwrap_err());
        assert!(matches!(again.downcast_ref(), Some(FormatError::AlreadyFormatted { .. })));
        assert_eq!(again.kind(), ErrorKind::Refused);

        let first = Member::start(config.clone()).await?;
        assert_eq!(Member::start(config.clone()).await.unwrap_err().kind(), ErrorKind::Locked);
        let _handles = (first.lead_alone().await?, first.follower(), first.subscribe(Offset::ZERO));
        first.close().await?;
        Member::start(config).await?.close().await
    })
}

#[test]
fn wrong_values_are_refused_with_their_setting() {
    let node = || NodeConfig::builder(NodeId(1), "/node");
    for (builder, text) in [
        (node().voter(NodeId(2), "two", 1), "must be included in the set of voters"),
        (node().voter(NodeId(1), "one", 1).voter(NodeId(1), "two", 1), "an id of its own"),
        (node().voter(NodeId(1), "one:1,2@two", 1), "The host must be"),
        (node().voter(NodeId(1), "", 1), "The host must be"),
        (node().voter(NodeId(1), "one", 1).broker(), "must not be included"),
        (node().voter(NodeId(1), "one", 1).fetch_bytes_max(0), "controller.quorum.fetch.max.bytes"),
        (node().voter(NodeId(1), "one", 1).fetch_snapshot_bytes_max(1 << 31), "fetch.snapshot.max.bytes"),
        (node().bootstrap_server("one", 1), "listeners"),
        (node().listener("one", 1), "controller.quorum.bootstrap.servers"),
        (NodeConfig::builder(NodeId(1), "").voter(NodeId(1), "one", 1), "log.dirs"),
    ] {
        let error = builder.build().unwrap_err().to_string();
        assert!(error.contains(text), "{error}");
    }
}

#[test]
fn timers_and_fetch_limits_are_in_the_settings_and_are_no_other_keys() {
    let builder = NodeConfig::builder(NodeId(1), "/node").voter(NodeId(1), "one", 1).timers(|_| {});
    let config = builder.fetch_bytes_max(1000).fetch_snapshot_bytes_max(2000).build().unwrap();

    let written = config.settings().written();
    assert_eq!(written.get("controller.quorum.fetch.max.bytes"), Some("1000"));
    assert_eq!(written.get("controller.quorum.fetch.snapshot.max.bytes"), Some("2000"));
    assert_eq!(config.other_keys(), [""; 0]);
}
