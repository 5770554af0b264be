//! Real certificates are in `operators/tests/clients`.

use super::{ConnectionConfig, Credentials, JavaProperties, Sasl};
use kraftlog_core::codecs::properties::Properties;
use kraftlog_core::settings::Settings;
use std::error::Error;
use std::io::Write;

const SASL: &str =
    "security.protocol=sasl_plaintext\nsasl.mechanism=PLAIN\nsasl.jaas.config=a.Module required";

fn settings(text: &str) -> Settings {
    Settings::from_properties(&Properties::parse(text.as_bytes()).unwrap())
}

fn login(config: &ConnectionConfig) -> (&str, &str) {
    match &config.credentials.sasl {
        Some(Sasl::Plain { user, password } | Sasl::Scram { user, password, .. }) => (user, password),
        _ => panic!("it has no user"),
    }
}

#[test]
fn a_password_is_read_as_java_reads_it() {
    for (written, meant) in [
        (r#""a b;c=d""#, "a b;c=d"),
        (r#" 'it"s' "#, "it\"s"),
        ("plain-word", "plain-word"),
        ("a//b/* rotated */", "a//b"),
        (r#"old /* password=x; */ "password"="/* new */""#, "/* new */"),
        (r#""\\"\\\\\\t\\101\\477\\q""#, "\"\\\tA'7q"),
        (r#""x username=y""#, "x username=y"),
    ] {
        let config =
            ConnectionConfig::of_client(&settings(&format!("{SASL} username = me password={written};")));
        assert_eq!(login(&config.unwrap()), ("me", meant));
    }
}

/// The observer sent an empty password, or only its first part. Kafka 4.4.0 refuses the first two.
#[test]
fn a_login_with_a_word_that_belongs_to_no_option_is_refused() {
    for options in [
        r#"username=""me"" password=""hidden"";"#,
        r#"username="me" password="ab"hidden"ef";"#,
        r#"username="me" password="ab";hidden";"#,
        "username=me password=ab hidden;",
        "username=me password=ab;hidden;",
        "tokenauth true username=me password=hidden;",
    ] {
        let error = ConnectionConfig::of_client(&settings(&format!("{SASL} {options}"))).expect_err(options);
        assert_eq!(error.key(), "sasl.jaas.config");
        assert!(!format!("{error:?}").contains("hidden"), "{error:?}");
    }
}

#[test]
fn a_jaas_file_may_have_a_byte_order_mark_and_a_comment_in_any_encoding() {
    let read = |bytes: &[u8]| {
        let (mut file, mut java) = (tempfile::NamedTempFile::new().unwrap(), JavaProperties::default());
        file.write_all(bytes).unwrap();
        java.set_jaas_file(file.path());
        ConnectionConfig::of_client_with(
            &settings("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN"),
            java,
        )
    };

    let text = "KafkaClient { M required username=me password=\"gr\u{fc}n\"; };";
    let marked = format!("\u{feff}{text}");
    let wide = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
    for bytes in [marked.into_bytes(), wide, [b"// caf\xe9\n", text.as_bytes()].concat()] {
        assert_eq!(login(&read(&bytes).unwrap()), ("me", "gr\u{fc}n"));
    }

    let refused = read(b"KafkaClient { M required username=me password=\"gr\xfcn\"; };").unwrap_err();
    assert!(refused.source().unwrap().to_string().contains("\"password\" is not valid UTF-8"), "{refused:?}");
}

#[test]
fn the_file_of_a_node_gives_the_settings_of_its_first_controller_listener() {
    let text = "controller.listener.names=Quorum,OLD\nlistener.security.protocol.map=OLD:SSL, QUORUM:SASL_PLAINTEXT\n\
        controller.quorum.voters=1@a.example:9093,2@[::1]:9094\nsasl.mechanism.controller.protocol=SCRAM-SHA-512\n\
        sasl.jaas.config=M required username=other password=other;\n\
        listener.name.quorum.scram-sha-512.sasl.jaas.config=M required username=node password=hidden;";
    let config = ConnectionConfig::of_node(&settings(text), JavaProperties::default()).unwrap();
    assert_eq!(
        Vec::from_iter(config.controllers.iter().map(ToString::to_string)),
        ["a.example:9093", "[::1]:9094"]
    );
    assert!(!format!("{config:?}").contains("hidden"));
    let Credentials { sasl, tls } = &config.credentials;
    assert_eq!(
        (sasl.as_ref().unwrap().mechanism(), login(&config).0, tls.is_none()),
        ("SCRAM-SHA-512", "node", true)
    );
}

/// The observer logged in as the user of a key that the node ignores.
#[test]
fn a_node_without_a_login_for_its_listener_uses_the_jaas_file_and_never_the_general_key() {
    let node = settings(
        "controller.listener.names=Q\nlistener.security.protocol.map=Q:SASL_PLAINTEXT\n\
        sasl.mechanism.controller.protocol=PLAIN\nsasl.jaas.config=M required username=other password=other;",
    );
    let refused = ConnectionConfig::of_node(&node, JavaProperties::default()).unwrap_err();
    assert_eq!(refused.key(), "listener.name.q.plain.sasl.jaas.config");

    let section =
        |name: &str, user: &str| format!("{name} {{ M required username={user} password=\"${{p}}\"; }};\n");
    let (client, server) = (section("KafkaClient", "client"), section("KafkaServer", "node"));
    for (more, user) in [(String::new(), "node"), (section("q.KafkaServer", "of-listener"), "of-listener")] {
        let (mut file, mut java) = (tempfile::NamedTempFile::new().unwrap(), JavaProperties::default());
        write!(file, "{client}{server}{more}").unwrap();
        java.add_options(&format!(
            "-Xmx1g -Dp=expanded -Djava.security.auth.login.config={}",
            file.path().display()
        ));
        assert_eq!(login(&ConnectionConfig::of_node(&node, java).unwrap()), (user, "expanded"));
    }
}

#[test]
fn what_is_not_supported_is_named() {
    let strimzi = "security.protocol=SSL\nconfig.providers=s\nssl.truststore.certificates=${s:kafka/ca:*.crt}\n\
        config.providers.s.class=io.strimzi.kafka.KubernetesSecretConfigProvider";
    let oauth = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://a.invalid";
    for (text, words) in [
        ("security.protocol=SASL_SSL", "Kerberos"),
        ("security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI", "Kerberos"),
        (oauth, "no token server"),
        (strimzi, "ssl.truststore.location"),
    ] {
        let cause = ConnectionConfig::of_client(&settings(text)).unwrap_err().source().unwrap().to_string();
        assert!(cause.contains(words), "{cause}");
    }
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
        (&format!("{SASL} username=me password=hidden"), "sasl.jaas.config"),
    ] {
        let error = ConnectionConfig::of_client(&settings(text)).unwrap_err();
        assert_eq!(error.key(), key);
        assert!(!format!("{error:?}").contains("hidden"), "{error:?}");
    }
}

const TLS: &str = concat!(
    "security.protocol=SSL\nssl.truststore.location=",
    env!("CARGO_MANIFEST_DIR"),
    "/../tests/clients/keys/ca.pem"
);

fn with_token() -> String {
    format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=M required;\n\
        sasl.oauthbearer.token.endpoint.url=file://{}/../tests/clients/keys/token.jwt",
        env!("CARGO_MANIFEST_DIR")
    )
}

/// With a factory that pins a certificate, the observer trusted those of the system.
#[test]
fn a_setting_that_changes_trust_or_identity_is_never_ignored() {
    let (plain, token) = (format!("{SASL} username=me password=word;"), with_token());

    for (start, key, value) in [
        (TLS, "ssl.engine.factory.class", "com.example.Pinned"),
        (TLS, "ssl.keystore.type", "PKCS11"),
        (TLS, "ssl.truststore.type", "Windows-ROOT"),
        (TLS, "ssl.keymanager.algorithm", "Spiffe"),
        (TLS, "ssl.trustmanager.algorithm", "Spiffe"),
        (TLS, "ssl.provider", "Own"),
        (TLS, "security.providers", "com.example.Creator"),
        (TLS, "ssl.keystore.certificate.chain", "without a key"),
        (&plain, "sasl.client.callback.handler.class", "com.example.Vault"),
        (&plain, "sasl.login.class", "com.example.Vault"),
        (&token, "sasl.login.callback.handler.class", "com.example.Vault"),
        (&token, "sasl.oauthbearer.jwt.retriever.class", "com.example.Vault"),
    ] {
        let refused = ConnectionConfig::of_client(&settings(&format!("{start}\n{key}={value}")));
        assert_eq!(refused.expect_err(key).key(), key);
    }

    let mut java = JavaProperties::default();
    java.add_options("-Djavax.net.ssl.trustStoreType=PKCS11");
    let refused =
        ConnectionConfig::of_client_with(&settings("security.protocol=SSL"), java.clone()).unwrap_err();
    assert!(refused.source().unwrap().to_string().contains("trustStoreType"), "{refused:?}");
    ConnectionConfig::of_client_with(&settings(TLS), java).unwrap();
}

#[test]
fn of_a_node_only_the_plugins_of_its_controller_listener_and_its_mechanism_count() {
    let node = format!(
        "{TLS}\ncontroller.listener.names=Q\nlistener.security.protocol.map=Q:SASL_SSL\nsasl.mechanism.controller.protocol=PLAIN\n\
        listener.name.q.plain.sasl.jaas.config=M required username=me password=word;"
    );
    let with = |key: &str| {
        ConnectionConfig::of_node(
            &settings(&format!("{node}\n{key}=com.example.Own")),
            JavaProperties::default(),
        )
    };

    for key in ["listener.name.q.ssl.engine.factory.class", "listener.name.q.plain.sasl.login.class"] {
        assert_eq!(with(key).expect_err(key).key(), key);
    }
    for key in [
        "listener.name.other.ssl.engine.factory.class",
        "listener.name.q.gssapi.sasl.login.class",
        "listener.name.q.plain.sasl.server.callback.handler.class",
    ] {
        with(key).expect(key);
    }
}

#[test]
fn the_defaults_of_kafka_and_settings_without_an_effect_are_accepted() {
    let usual = "ssl.keystore.type=jks\nssl.truststore.type=PKCS12\nssl.protocol=TLSv1.3\nssl.provider=\n\
        ssl.keymanager.algorithm=SunX509\nssl.trustmanager.algorithm=PKIX\nssl.secure.random.implementation=SHA1PRNG\n\
        ssl.engine.factory.class=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory";

    for text in [
        format!("{TLS}\n{usual}"),
        format!("{TLS}\nsasl.login.class=com.example.Unused"),
        format!(
            "{SASL} username=me password=word;\nssl.keystore.type=PKCS11\nsasl.login.callback.handler.class=com.example.Unused"
        ),
    ] {
        ConnectionConfig::of_client(&settings(&text)).expect(&text);
    }
}
