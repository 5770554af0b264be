//! Real certificates are tested with a real Kafka, in `tests/interop/observe`.

use super::ConnectionConfig;
use kraftlog::codecs::properties::Properties;
use kraftlog::settings::Settings;

const SASL: &str =
    "security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\nsasl.jaas.config=a.Module required";

fn settings(text: &str) -> Settings {
    Settings::from_properties(&Properties::parse(text.as_bytes()).unwrap())
}

#[test]
fn a_password_is_read_as_java_reads_it() {
    for (written, meant) in [
        (r#""a b;c=d""#, "a b;c=d"),
        (r#" 'it"s' "#, "it\"s"),
        ("plain-word", "plain-word"),
        (r#""\\"\\\\\\t\\101\\477\\q""#, "\"\\\tA'7q"),
        (r#""x username=y""#, "x username=y"),
    ] {
        let config =
            ConnectionConfig::of_client(&settings(&format!("{SASL} username = me password={written};")));
        let sasl = config.unwrap().sasl.unwrap();
        assert_eq!((&*sasl.user, &*sasl.password), ("me", meant));
    }
}

#[test]
fn the_file_of_a_node_gives_the_settings_of_its_first_controller_listener() {
    let text = "controller.listener.names=Quorum,OLD\nlistener.security.protocol.map=OLD:SSL, QUORUM:SASL_PLAINTEXT\n\
        controller.quorum.voters=1@a.example:9093,2@[::1]:9094\nsasl.mechanism.controller.protocol=SCRAM-SHA-512\n\
        sasl.jaas.config=M required username=other password=other;\n\
        listener.name.quorum.scram-sha-512.sasl.jaas.config=M required username=node password=hidden;";
    let config = ConnectionConfig::of_node(&settings(text)).unwrap();
    assert_eq!(
        Vec::from_iter(config.controllers.iter().map(ToString::to_string)),
        ["a.example:9093", "[::1]:9094"]
    );
    assert!(!format!("{config:?}").contains("hidden"));
    let sasl = config.sasl.unwrap();
    assert_eq!((sasl.mechanism(), &*sasl.user, config.tls.is_none()), ("SCRAM-SHA-512", "node", true));
}

#[test]
fn a_refusal_names_the_key_and_no_secret() {
    for (text, key) in [
        ("security.protocol=TLS", "security.protocol"),
        ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism"),
        ("request.timeout.ms=0", "request.timeout.ms"),
        ("bootstrap.controllers=no-port", "bootstrap.controllers"),
        ("security.protocol=SSL\nssl.truststore.certificates=hidden", "ssl.truststore.certificates"),
        (&format!("{SASL} username=me password=\"hidden;"), "sasl.jaas.config"),
        (&format!("{SASL} password=hidden;"), "sasl.jaas.config"),
        (&format!("{SASL} username=me password=hidden tokenauth=true;"), "sasl.jaas.config"),
    ] {
        let error = ConnectionConfig::of_client(&settings(text)).unwrap_err();
        assert_eq!(error.key(), key);
        assert!(!format!("{error:?}").contains("hidden"), "{error:?}");
    }
}
