//! What the voter refuses at its start.

use crate::support::Quorum;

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
        ("controller.quorum.fetch.timeout.ms=0", "fetch.timeout.ms: Value must be at least 1"),
        ("max.connections=0", "max.connections must be a positive number"),
    ] {
        assert_refused(&mut quorum, lines, advice);
    }
}
