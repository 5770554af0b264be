//! The settings with which Java code replaces the check of certificates, the source of a key, or a login.
//!
//! kraftlog cannot run that code. To ignore such a setting would change whom it trusts, or who it is. So each of them must be missing, or
//! name something that comes with Kafka or Java and that does what kraftlog does.

use super::keys::{Keys, SettingError};

/// The content of a store shows which of these it has.
pub(super) const STORE_TYPES: &[&str] = &["JKS", "JCEKS", "PKCS12", "PEM"];

/// Keys with their supported values.
type Supported = [(&'static str, &'static [&'static str])];

const OF_TLS: &Supported = &[
    (
        "ssl.engine.factory.class",
        &[
            "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
            "org.apache.kafka.common.security.ssl.CommonNameLoggingSslEngineFactory",
        ],
    ),
    ("ssl.keystore.type", STORE_TYPES),
    ("ssl.truststore.type", STORE_TYPES),
    ("ssl.keymanager.algorithm", &["SunX509", "NewSunX509", "PKIX", "IbmX509", "NewIbmX509"]),
    ("ssl.trustmanager.algorithm", &["PKIX", "SunPKIX", "SunX509", "X509", "X.509", "IbmPKIX", "IbmX509"]),
    // These only speak the protocol. Kafka gives them the keys and the trusted certificates.
    ("ssl.provider", &["SunJSSE", "IBMJSSE2", "BCJSSE", "Conscrypt"]),
    // Each of these providers takes the place of Java's own for the algorithms that it has.
    ("security.providers", &[]),
];

const OF_SASL: &Supported = &[
    (
        "sasl.client.callback.handler.class",
        &[
            "org.apache.kafka.common.security.authenticator.SaslClientCallbackHandler",
            "org.apache.kafka.common.security.oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
        ],
    ),
    (
        "sasl.login.class",
        &[
            "org.apache.kafka.common.security.authenticator.DefaultLogin",
            "org.apache.kafka.common.security.oauthbearer.internals.OAuthBearerRefreshingLogin",
        ],
    ),
];

/// The login modules of PLAIN and SCRAM do not use these.
const OF_TOKENS: &Supported = &[
    (
        "sasl.login.callback.handler.class",
        &[
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
            // Its name before Kafka 3.4.
            "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
        ],
    ),
    (
        "sasl.oauthbearer.jwt.retriever.class",
        &[
            "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
            "org.apache.kafka.common.security.oauthbearer.FileJwtRetriever",
        ],
    ),
];

pub(super) fn check_tls(keys: &Keys<'_>) -> Result<(), SettingError> {
    OF_TLS.iter().try_for_each(|(key, supported)| check(keys, key, supported))
}

pub(super) fn check_sasl(keys: &Keys<'_>, mechanism: &str, has_token: bool) -> Result<(), SettingError> {
    let of_tokens = if has_token { OF_TOKENS } else { &[] };

    for (key, supported) in OF_SASL.iter().chain(of_tokens) {
        // In the file of a node, the key with the mechanism comes before the general one.
        let of_mechanism = format!("{}.{key}", mechanism.to_lowercase());
        let is_of_mechanism = keys.listener.is_some() && keys.get(&of_mechanism)?.is_some();

        check(keys, if is_of_mechanism { &of_mechanism } else { key }, supported)?;
    }
    Ok(())
}

/// Java ignores the case in the names of types and algorithms.
pub(super) fn is_among(value: &str, supported: &[&str]) -> bool {
    value.is_empty() || supported.iter().any(|name| name.eq_ignore_ascii_case(value))
}

fn check(keys: &Keys<'_>, key: &str, supported: &[&str]) -> Result<(), SettingError> {
    if keys.get(key)?.is_none_or(|value| is_among(value, supported)) {
        return Ok(());
    }

    let choice = match supported {
        [] => String::new(),
        names => format!(", or with one of these values: {}", names.join(", ")),
    };
    let cause = format!(
        "its value needs Java code, which kraftlog cannot run, and to ignore it would change whom kraftlog trusts or how it logs in; \
        name the certificates, keys, and passwords in a client file without this key{choice}"
    );
    Err(keys.error(key, cause))
}
