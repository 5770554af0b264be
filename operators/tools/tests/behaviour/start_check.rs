//! The findings that need a simulated disk. The tests of `kraftlog check-start` compare the others with a real Kafka.

use super::support::sim_node::{in_lane, machine};
use crate::restore::config_of;
use kraftlog_codecs::properties::Properties;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::check_log;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::sim::{Latency, Machine};
use kraftlog_tools::check::{Cause, Effect, NotChecked, Server, StartCheck};
use std::path::Path;

#[test]
fn little_space_is_a_warning_and_a_full_disk_is_unsafe() {
    let text = b"process.roles=broker\nnode.id=5\ncontroller.listener.names=C\ncontroller.quorum.voters=1@c:1\nlog.dirs=/node";
    for (capacity, expected) in [(0, Some(Effect::Unsafe)), (1 << 20, Some(Effect::Warning)), (1 << 30, None)]
    {
        let config = NodeConfig::from_properties(&Properties::parse(text).unwrap()).unwrap();
        let machine = machine(Latency::None);
        machine.disk().set_capacity(Some(capacity));
        let check = check(&machine, config);
        let space = check.findings.iter().find(|finding| matches!(finding.cause, Cause::LittleSpace { .. }));
        assert_eq!(space.map(|finding| finding.effect(Server::Kafka)), expected, "{capacity}");
    }
}

#[test]
fn a_limit_that_only_an_open_refuses_changes_no_finding_for_kafka() {
    let findings = |line: &str| {
        let text = format!(
            "process.roles=broker\nnode.id=9\ncontroller.listener.names=C\ncontroller.quorum.bootstrap.servers=c:1\nlog.dirs=/copy\n{line}"
        );
        let config = NodeConfig::from_properties(&Properties::parse(text.as_bytes()).unwrap()).unwrap();
        let check = check(&crate::restore::machine(false), config);
        assert!(!check.not_checked.contains(&NotChecked::Logs), "{:?}", check.findings);

        let for_kafka = check.findings.iter().filter(|finding| finding.effect(Server::Kafka) != Effect::None);
        Vec::from_iter(for_kafka.map(|finding| finding.cause.to_string()))
    };

    for line in [
        "metadata.log.segment.ms=-1",
        "internal.metadata.log.segment.bytes=1",
        "internal.metadata.max.batch.size.in.bytes=1",
    ] {
        assert_eq!(findings(line), findings(""), "{line}");
    }
}

#[test]
fn a_damaged_snapshot_does_not_hide_that_a_voter_refuses_its_lost_end() {
    let machine = crate::restore::machine(false);
    let (disk, part_dir) = (machine.disk(), Path::new("/copy/__cluster_metadata-0"));

    let snapshot = part_dir.join("00000000000000001090-0000000011.checkpoint");
    let mut bytes = disk.read(&snapshot).unwrap();
    bytes[3000] ^= 1;
    disk.write(&snapshot, &bytes).unwrap();
    // The log ends at offset 1134.
    disk.write(&part_dir.join("00000000000000002000-0000000011.checkpoint.deleted"), &bytes).unwrap();

    let findings = check(&machine, config_of("9", "/copy")).findings;
    let lost = findings.iter().find(|finding| matches!(finding.cause, Cause::LostEnd { .. }));
    assert_eq!(lost.map(|finding| finding.effect(Server::Kraftlog)), Some(Effect::Stops), "{findings:?}");
    assert!(
        findings.iter().any(|finding| matches!(finding.cause, Cause::SnapshotDamaged { .. })),
        "{findings:?}"
    );
}

#[test]
fn the_check_of_a_log_refuses_that_of_another_node_as_an_open_does() {
    let machine = crate::restore::machine(false);
    let check_as = |node_id| {
        let config = config_of(node_id, "/copy");
        machine.block_on(in_lane(&machine, async move |disk| check_log(&*disk, &config).await))
    };

    check_as("9").unwrap();
    let refusal = check_as("1").unwrap_err();
    assert!(
        matches!(&refusal, OpenError::NodeIdMismatch { path, .. } if path == Path::new("/copy/meta.properties")),
        "{refusal}"
    );
}

/// The check said "would start" for a node whose `run` ended at once.
#[test]
fn the_settings_of_the_quorum_get_the_verdict_of_each_server() {
    use Effect::{Stops, Warning};
    let rows: [(&str, &[(Effect, Effect)]); 8] = [
        ("fetch.timeout.ms=5000", &[]),
        ("retry.backoff.ms=0", &[]),
        ("fetch.timeout.ms=5s", &[(Stops, Stops)]),
        ("election.timeout.ms=0", &[(Effect::None, Stops)]),
        ("request.timeout.ms=\ncontroller.quorum.retry.backoff.ms=-1", &[(Stops, Stops); 2]),
        ("fetch.max.bytes=0", &[(Stops, Warning)]),
        ("bootstrap.servers=C://c:1", &[]),
        ("bootstrap.servers=1@c:1", &[(Stops, Warning)]),
    ];

    // The check asks the real machine whether this user may create the directory.
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("node").display().to_string();

    for (line, expected) in rows {
        let text = format!(
            "process.roles=broker\nnode.id=5\ncontroller.listener.names=C\ncontroller.quorum.voters=1@c:1\nlog.dirs={dir}\ncontroller.quorum.{line}"
        );
        let config = NodeConfig::from_properties(&Properties::parse(text.as_bytes()).unwrap()).unwrap();
        let runs = config.timers().is_ok();
        let mut check = check(&machine(Latency::None), config);
        assert_eq!(check.verdict(Server::Kraftlog) <= Warning, runs, "{line}: {:?}", check.findings);

        check.findings.retain(|finding| matches!(finding.cause, Cause::Setting { .. }));
        let effects =
            check.findings.iter().map(|one| (one.effect(Server::Kafka), one.effect(Server::Kraftlog)));
        assert_eq!(Vec::from_iter(effects), expected, "{line}");
        assert!(check.findings.iter().all(|one| one.cause.to_string().contains("`Member::run`") != runs));
    }
}

fn check(machine: &Machine, config: NodeConfig) -> StartCheck {
    let rt = machine.rt();
    machine.block_on(in_lane(machine, |disk| async move {
        sendable(StartCheck::read(&*disk, &*rt, &config, None, &|_| {})).await.unwrap()
    }))
}

fn sendable<T: Send>(future: T) -> T {
    future
}
