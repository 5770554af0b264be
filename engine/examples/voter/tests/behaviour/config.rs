//! What the voter refuses at its start.

use crate::support::Quorum;
use kraftlog::format::{QuorumArgument, format_blocking};

fn dynamic(quorum: &Quorum) -> String {
    format!("controller.quorum.voters=\ncontroller.quorum.bootstrap.servers={}", quorum.address(0))
}

fn assert_refused(quorum: &mut Quorum, lines: &str, advice: &str) {
    quorum.configure(0, lines);
    quorum.start(0, &[]);

    assert_eq!(quorum.wait(0).code(), Some(1), "{lines}");
    assert!(quorum.output(0).contains(advice), "{lines}");
}

#[test]
fn an_unsupported_configuration_is_refused_with_advice() {
    let Some(mut quorum) = Quorum::format() else { return };

    for (lines, advice) in [
        ("listener.security.protocol.map=controller : SSL", "to PLAINTEXT in listener.security.protocol.map"),
        (&dynamic(&quorum), "in controller.quorum.voters"),
        ("controller.quorum.fetch.timeout.ms=0", "fetch.timeout.ms: Value must be at least 1"),
        ("max.connections=0", "max.connections must be a positive number"),
    ] {
        assert_refused(&mut quorum, lines, advice);
    }
}

#[test]
fn the_directory_of_a_dynamic_quorum_is_refused() {
    let Some(mut quorum) = Quorum::format() else { return };
    std::fs::remove_dir_all(quorum.path(0, "data")).unwrap();

    quorum.configure(0, &dynamic(&quorum));
    let mut request = quorum.format_request(0);
    request.quorum = QuorumArgument::Standalone;
    format_blocking(&request).unwrap();

    assert_refused(&mut quorum, "", "belongs to a dynamic quorum");
}
