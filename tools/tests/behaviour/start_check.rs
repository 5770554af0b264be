//! The findings that need a simulated disk. The tests of `kraftlog check-start` compare the others with a real Kafka.

use super::support::sim_node::{in_lane, machine};
use kraftlog_codecs::properties::Properties;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::sim::Latency;
use kraftlog_tools::check::{Cause, Effect, NotChecked, Server, StartCheck};

#[test]
fn little_space_is_a_warning_and_a_full_disk_is_unsafe() {
    let text = b"process.roles=broker\nnode.id=5\ncontroller.listener.names=C\ncontroller.quorum.voters=1@c:1\nlog.dirs=/node";
    for (capacity, expected) in [(0, Some(Effect::Unsafe)), (1 << 20, Some(Effect::Warning)), (1 << 30, None)]
    {
        let config = NodeConfig::from_properties(&Properties::parse(text).unwrap()).unwrap();
        let machine = machine(Latency::None);
        machine.disk().set_capacity(Some(capacity));
        let rt = machine.rt();
        let check = machine.block_on(in_lane(&machine, |disk| async move {
            sendable(StartCheck::read(&*disk, &*rt, &config, None, &|_| {})).await.unwrap()
        }));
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
        let machine = crate::restore::machine(false);
        let rt = machine.rt();

        let check = machine.block_on(in_lane(&machine, |disk| async move {
            StartCheck::read(&*disk, &*rt, &config, None, &|_| {}).await.unwrap()
        }));
        assert!(!check.not_checked.contains(&NotChecked::Logs), "{:?}", check.findings);

        let for_kafka = check.findings.iter().filter(|finding| finding.effect(Server::Kafka) != Effect::None);
        Vec::from_iter(for_kafka.map(|finding| finding.cause.to_string()))
    };

    assert_eq!(findings("metadata.log.segment.ms=-1"), findings(""));
}

fn sendable<T: Send>(future: T) -> T {
    future
}
