//! An observer that runs logs in again, and uses renewed certificates and tokens.

use super::listener::{Listener, key_file};
use super::quorum::{Observing, listen, quorum_behind, until};
use crate::support::Place;
use kraftlog_tests::leader::OnlyVoter;
use rustix::process::Signal;
use std::sync::Arc;
use std::time::Duration;

const LOGIN: &str = "M required username=backup password=backup-secret;";

/// Writes the client file `C`.
fn secured(place: &Place, listener: &str, session_ms: u64, settings: &str) -> (OnlyVoter, Arc<Listener>) {
    let (socket, address) = listen();
    let (leader, plain) = quorum_behind(place, &address);
    place.write("C", format!("bootstrap.controllers={address}\nrequest.timeout.ms=60000\n{settings}"));
    (leader, Listener::start(listener, socket, &plain, Some(Duration::from_millis(session_ms))))
}

fn follow(place: &Place) -> Observing {
    let (mut observer, _) = Observing::start(place, &["--command-config", "C"]);
    observer.wait_for("caught up");
    observer
}

/// At the end of each session, the observer warned that security.protocol may be wrong.
#[test]
fn a_session_is_renewed_on_its_connection_without_a_warning() {
    let place = Place::empty();
    let settings =
        format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config={LOGIN}");
    let (_leader, listener) = secured(&place, "sasl", 4000, &settings);
    let mut observer = follow(&place);
    until(|| listener.seen.lock().unwrap().logins >= 3);
    assert_eq!(listener.seen.lock().unwrap().connections.len(), 1);
    assert_eq!((observer.signal(Signal::TERM), observer.other_messages()), (Some(0), Vec::new()));
}

#[test]
fn the_next_login_takes_the_new_token() {
    let place = Place::empty();
    let url = format!("file://{}", place.write("token", key_file("token.jwt")).display());
    let settings = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=M required;\nsasl.oauthbearer.token.endpoint.url={url}"
    );
    let (_leader, listener) = secured(&place, "oauth", 2000, &settings);
    let _observer = follow(&place);
    place.write("token", "renewed\n");
    let logins = {
        let mut seen = listener.seen.lock().unwrap();
        seen.token = "renewed".to_owned();
        seen.logins
    };
    until(|| listener.seen.lock().unwrap().logins > logins);
}

#[test]
fn a_certificate_is_read_again_and_a_file_that_cannot_be_read_keeps_the_old_one() {
    let place = Place::empty();
    place.write("ca", key_file("ca.pem"));
    place.write("own", key_file("client.pem"));
    let (_leader, listener) = secured(
        &place,
        "mutual",
        1,
        "security.protocol=SSL\nssl.truststore.location=ca\nssl.keystore.location=own",
    );
    let mut observer = follow(&place);
    let mut renew = |content: &[u8], expected: &str| {
        place.write("own", content);
        // The files are read at most once a second.
        std::thread::sleep(Duration::from_millis(1100));
        listener.disconnect();
        observer.wait_for_text(expected);
    };
    renew(b"half of a file", "following");
    renew(&key_file("client-expired.pem"), "has expired");
    renew(b"half of a file", "what it read earlier: C, line 5: cannot use ssl.keystore.location");
    renew(&key_file("client.pem"), "following");
}

#[test]
fn a_jaas_file_can_be_named_by_an_option() {
    let place = Place::empty();
    let _both = secured(&place, "sasl", 60_000, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN");
    let observe = ["observe", "--once", "--dir", "copy", "--command-config", "C"];
    let ran = place.run(&observe);
    assert!(ran.code == 2 && ran.err.contains("--jaas-config"), "{}", ran.err);
    place.write("my login", format!("KafkaClient {{ {LOGIN} }};"));
    assert_eq!(place.run(&[&observe[..], &["--jaas-config", "my login"]].concat()).code, 0);
}

#[test]
fn the_file_of_a_node_is_named_as_such() {
    let place = Place::new("process.roles=controller\nssl.truststore.location=ca\n");
    let ran = place.run(&["observe", "--dir", "copy", "--command-config", "F"]);
    assert!(
        ran.code == 2 && ran.err.contains("is the file of a node") && ran.err.contains(" -c "),
        "{}",
        ran.err
    );
}
