//! Each file of `operators/tests/clients` has the stored verdict of Kafka's client, or says why it has another one.

use super::listener::{Listener, clients, key_file, table};
use super::quorum::{Observing, listen, quorum_behind};
use crate::support::{Place, Ran};
use std::collections::BTreeMap;

/// The observer tries again after this, until its timeout.
const RETRIED: &str = "closed the connection";

fn header<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(&format!("# {key}: ")))
}

fn file(name: &str) -> Vec<u8> {
    std::fs::read(clients().join(format!("files/{name}.properties"))).unwrap()
}

/// What is wrong with the result of this file.
fn try_file(place: &Place, ports: &BTreeMap<String, u16>, name: &str, kafka: &str) -> Option<String> {
    // Some files are not UTF-8.
    let text = String::from_iter(file(name).into_iter().map(char::from))
        .replace("@DIR@", clients().to_str().unwrap());
    let path = place.write(name, Vec::from_iter(text.chars().map(|c| c as u8)));
    let host = header(&text, "host").unwrap_or("127.0.0.1");
    let address = format!("{host}:{}", ports[header(&text, "listener").unwrap()]);
    let mut command =
        place.command(&["observe", "--once", "--timeout", "100", "--bootstrap-controller", &address]);
    command.arg("--command-config").arg(path).arg("--dir").arg(place.path(&format!("{name}.copy")));
    command.current_dir(clients()).env("KAFKA_OPTS", header(&text, "kafka-opts").unwrap_or_default());

    let (connects, says) =
        ((kafka == "connects") != header(&text, "differs").is_some(), header(&text, "says"));
    if says == Some(RETRIED) {
        let warning = Observing::spawn(command).wait_for("warning: ");
        return (connects || !warning.contains(RETRIED)).then_some(warning);
    }
    let Ran { code, err, .. } = command.output().unwrap().into();
    let is_right = if connects { code == 0 } else { code == 2 && err.contains(says.expect(name)) };
    // OpenSSL would show its source files, and a `Debug` form the name of a type.
    let shows_too_much = ["-secret", ".c:", "Error"].iter().any(|text| err.contains(text));
    (!is_right || shows_too_much).then(|| format!("exit {code}: {err}"))
}

#[test]
fn each_client_file_has_the_verdict_of_kafka() {
    let (place, mut ports) = (Place::empty(), BTreeMap::new());
    // No connection goes to the advertised address, which is that of no listener.
    let (_leader, plain) = quorum_behind(&place, &listen().1);
    for row in table("listeners.tsv") {
        let socket = listen().0;
        ports.insert(row[0].clone(), socket.local_addr().unwrap().port());
        Listener::start(&row[0], socket, &plain, None);
    }
    let verdicts = table("verdicts.tsv");
    assert_eq!(verdicts.len(), clients().join("files").read_dir().unwrap().count());
    let wrong: Vec<String> = std::thread::scope(|scope| {
        let try_rows = |rows: &[Vec<String>]| {
            Vec::from_iter(rows.iter().filter_map(|row| {
                Some(format!("{}: {}", row[0], try_file(&place, &ports, &row[0], &row[1])?))
            }))
        };
        let workers = Vec::from_iter(
            verdicts.chunks(verdicts.len().div_ceil(4)).map(|rows| scope.spawn(move || try_rows(rows))),
        );
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_manual_names_each_file_with_another_verdict() {
    let manual = std::fs::read_to_string(clients().join("../../../docs/differences.md")).unwrap();
    for row in table("verdicts.tsv") {
        let differs = header(&String::from_utf8_lossy(&file(&row[0])), "differs").is_some();
        assert_eq!(manual.contains(&format!("`{}`", row[0])), differs, "{}", row[0]);
    }
}

/// A revoked certificate was accepted, although this property was set. Java reads it once, so `operators/tests/clients` cannot have it.
#[test]
fn the_check_for_revocation_is_refused_and_the_advice_connects_without_it() {
    let place = Place::empty();
    let (_leader, plain) = quorum_behind(&place, &listen().1);
    let (socket, address) = listen();
    Listener::start("tls", socket, &plain, None);

    place.write("ca.pem", key_file("ca.pem"));
    place.write("client", "security.protocol=SSL\nssl.truststore.location=ca.pem");
    let observe = |options: &str| {
        let mut command =
            place.command(&["observe", "--once", "--dir", "copy", "--command-config", "client"]);
        command.args(["--bootstrap-controller", &address]);
        command.env("JAVA_TOOL_OPTIONS", "-Dcom.sun.net.ssl.checkRevocation=TRUE").env("KAFKA_OPTS", options);
        Ran::from(command.output().unwrap())
    };

    let refused = observe("").expect(2, "revoked certificates is not supported");
    assert!(!place.path("copy").exists());

    let advice = refused.err.split_once(", add ").unwrap().1;
    observe(advice.split_once(" at the end of KAFKA_OPTS").unwrap().0).expect(0, "");
}

#[test]
fn an_invalid_address_from_a_provider_is_not_printed() {
    let place = Place::new(
        "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
        bootstrap.controllers=${f:secrets:password}",
    );
    place.write("secrets", "password=very-secret\n");

    let ran = place.run(&["observe", "--dir", "copy", "--command-config", "F"]).expect(2, "host:port");
    assert!(!ran.err.contains("very-secret"), "{}", ran.err);
}

#[test]
fn a_store_above_a_limit_is_refused() {
    let place = Place::new(
        "security.protocol=SSL\nssl.truststore.location=store\nssl.truststore.password=store-secret",
    );
    // Between its header and its checksum, this file has one key.
    let jks = key_file("client.jks");
    let keys = [&jks[..8], &65_u32.to_be_bytes(), &jks[12..jks.len() - 20].repeat(65)].concat();
    // This file ends with the salt of its checksum and 10,000 iterations. A larger number takes two bytes of the salt.
    let mut iterations = key_file("client.p12");
    let tail = iterations.len() - 26;
    assert_eq!([&iterations[tail..tail + 2], &iterations[tail + 22..]].concat(), [4, 20, 2, 2, 0x27, 0x10]);
    iterations[tail + 1] = 18;
    iterations[tail + 20..].copy_from_slice(&[2, 4, 0x7f, 0, 0, 0]);
    let certificates = key_file("ca.pem").repeat(10_001);
    for (store, limit) in
        [(keys, "64 keys"), (iterations, "15000000 iterations"), (certificates, "10000 certificates")]
    {
        place.write("store", store);
        let ran = place.run(&["observe", "--dir", "copy", "--command-config", "F"]);
        assert!(ran.code == 2 && ran.err.contains(limit), "{}", ran.err);
    }
}
