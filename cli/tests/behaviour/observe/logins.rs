//! An observer that runs logs in again, and uses renewed certificates and tokens.

use super::listener::{Listener, key_file};
use super::quorum::{Observing, listen, quorum_behind, until};
use crate::support::Place;
use kraftlog_tests::leader::OnlyVoter;
use rustix::process::Signal;
use std::io::{Read, Write};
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
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=M required extension_pool=7;\nsasl.oauthbearer.token.endpoint.url={url}"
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
    assert_eq!(
        listener.seen.lock().unwrap().messages.last().unwrap(),
        "n,,\x01auth=Bearer renewed\x01pool=7\x01\x01"
    );
}

#[test]
fn the_next_login_asks_the_config_provider_again() {
    let place = Place::empty();
    let secrets = place.write("secrets", "user=backup\n");
    let settings = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nconfig.providers=f\n\
        config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
        sasl.jaas.config=M required username=${{f:{0}:user}} password=${{f:{0}:user}}-secret tokenauth=true;",
        secrets.display()
    );
    let (_leader, listener) = secured(&place, "sasl", 2000, &settings);
    let _observer = follow(&place);
    place.write("secrets", "user=admin\n");
    let is_renewed =
        |message: &String| message.starts_with("n,,n=admin,") && message.ends_with(",tokenauth=true");
    until(|| listener.seen.lock().unwrap().messages.iter().any(is_renewed));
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
    let renew = |observer: &mut Observing, content: &[u8], expected: &str| {
        place.write("own", content);
        // The files are read at most once a second.
        std::thread::sleep(Duration::from_millis(1100));
        listener.disconnect();
        observer.wait_for_text(expected);
    };
    renew(&mut observer, b"half of a file", "warning: C, line 5: cannot use ssl.keystore.location");
    observer.wait_for("following");
    renew(&mut observer, &key_file("client-expired.pem"), "has expired");
    renew(&mut observer, &key_file("client.pem"), "following");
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
    place.write("login", place.read("my login"));
    for variable in ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"] {
        let ran =
            place.command(&observe).env(variable, "-Djava.security.auth.login.config=\"login\"").output();
        assert!(ran.unwrap().status.success(), "{variable}");
    }
}

#[test]
fn the_advice_for_a_file_of_strimzi_connects() {
    let place = Place::empty();
    let strimzi = "security.protocol=SSL\nconfig.providers=s\nssl.truststore.certificates=${s:kafka/ca:*.crt}\n\
        config.providers.s.class=io.strimzi.kafka.KubernetesSecretConfigProvider\n";
    let _both = secured(&place, "mutual", 60_000, strimzi);
    let observe = ["observe", "--once", "--dir", "copy", "--command-config", "C"];
    let refused = place.run(&observe);
    assert_eq!(refused.code, 2, "{}", refused.err);

    let mut file = String::from_utf8_lossy(place.read("C").as_ref()).replace(strimzi, "");
    for (advice, value) in [
        ("security.protocol=SSL", ""),
        ("ssl.truststore.location", "=ca.crt"),
        ("ssl.keystore.location", "=key-and-crt"),
    ] {
        assert!(refused.err.contains(advice), "{}", refused.err);
        file += &format!("{advice}{value}\n");
    }
    place.write("ca.crt", key_file("ca.pem"));
    place.write("key-and-crt", key_file("client.pem"));
    place.write("C", file);
    let ran = place.run(&observe);
    assert_eq!(ran.code, 0, "{}", ran.err);
}

#[test]
fn a_tls_alert_that_says_nothing_about_the_client_blames_no_cipher() {
    // RFC 8446, section 6: close_notify, internal_error, user_canceled, and handshake_failure.
    for (alert, says) in [
        (0, "closed the connection"),
        (80, "closed the connection"),
        (90, "closed the connection"),
        (40, "ssl.cipher.suites"),
    ] {
        let (place, (socket, address)) = (Place::empty(), listen());
        std::thread::spawn(move || {
            for mut tcp in socket.incoming().flatten() {
                let _ = tcp.write_all(&[21, 3, 3, 0, 2, 2, alert]);
                let _ = tcp.read_to_end(&mut Vec::new());
            }
        });
        place.write("ca", key_file("ca.pem"));
        place.write(
            "C",
            format!("bootstrap.controllers={address}\nsecurity.protocol=SSL\nssl.truststore.location=ca"),
        );
        let mut observer =
            Observing::spawn(place.command(&["observe", "--dir", "copy", "--command-config", "C"]));
        observer.wait_for_text(says);
    }
}

#[test]
fn the_file_of_a_node_and_that_of_a_client_are_named_as_such() {
    let ran = Place::new("security.protocol=SSL\n").run(&["observe", "--dir", "copy", "-c", "F"]);
    assert!(ran.code == 2 && ran.err.contains("--command-config"), "{}", ran.err);
    let place = Place::new("process.roles=controller\nssl.truststore.location=ca\n");
    let ran = place.run(&["observe", "--dir", "copy", "--command-config", "F"]);
    assert!(
        ran.code == 2 && ran.err.contains("is the file of a node") && ran.err.contains(" -c "),
        "{}",
        ran.err
    );
}
