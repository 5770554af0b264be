//! The settings of OpenSSL, which checks chain, dates, and host name. They follow Java; `docs/differences.md` has the exceptions.
//!
//! If the chain leads to a trusted certificate, these cases are accepted here, but refused by Java 17:
//! - TLS 1.2 with RSA key exchange, and a key usage without `keyEncipherment`;
//! - `anyExtendedKeyUsage`, and a Netscape type that allows only clients;
//! - an intermediate CA with a key on the curve secp256k1;
//! - a host that is a short form of an address, such as `127.1`, and that the certificate has as a DNS name.

use super::client_certificate;
use super::java::JavaProperties;
use super::keys::{Keys, SettingError};
use super::plugins;
use super::server_certificate;
use super::stores;
use openssl::error::ErrorStack;
use openssl::ssl::{Ssl, SslContext, SslContextBuilder, SslMethod, SslMode, SslOptions, SslVersion};
use openssl::x509::X509;
use std::net::IpAddr;

const PROTOCOLS: &str = "ssl.enabled.protocols";
const SUITES: &str = "ssl.cipher.suites";
const REVOCATION: &str = "com.sun.net.ssl.checkRevocation";
/// For TLS 1.2. The default of OpenSSL lacks the suites for DSA, which old versions of keytool choose.
const DEFAULT_SUITES: &str = "HIGH:!aNULL:!eNULL:!PSK:!SRP";

#[derive(Clone)]
pub(crate) struct Tls {
    context: SslContext,
    checks_host: bool,
}

impl Tls {
    pub(super) fn read(keys: &Keys<'_>, java: &JavaProperties) -> Result<Tls, SettingError> {
        if java.get(REVOCATION).is_some_and(|value| value.eq_ignore_ascii_case("true")) {
            let cause = format!(
                "Java's options have -D{REVOCATION}=true, but the check for revoked certificates is not supported. \
                To connect without it, add -D{REVOCATION}=false at the end of KAFKA_OPTS for this program"
            );
            return Err(keys.error("security.protocol", cause));
        }

        plugins::check_tls(keys)?;

        let failed = |error: ErrorStack| {
            keys.error("security.protocol", format!("TLS is not available: {}", reason(&error)))
        };
        let mut builder = builder(stores::trusted(keys, java)?).map_err(failed)?;
        let (enabled, suites) = (keys.list(PROTOCOLS)?, keys.list(SUITES)?);
        let mut versions = vec![("TLSv1.2", SslVersion::TLS1_2), ("TLSv1.3", SslVersion::TLS1_3)];
        versions.retain(|(name, _)| enabled.is_empty() || enabled.contains(name));
        if versions.is_empty() {
            return Err(keys.error(PROTOCOLS, "it must contain TLSv1.2 or TLSv1.3"));
        }
        if !suites.is_empty() {
            versions.retain(|(_, version)| restrict(&mut builder, *version, &suites));
        }
        let (Some((_, min)), Some((_, max))) = (versions.first(), versions.last()) else {
            return Err(keys.error(
                SUITES,
                "it has no supported suite for the enabled protocols; remove it, or add one",
            ));
        };
        builder
            .set_min_proto_version(Some(*min))
            .and(builder.set_max_proto_version(Some(*max)))
            .map_err(failed)?;
        client_certificate::install(&mut builder, stores::own(keys)?).map_err(failed)?;
        let checks_host = keys.get("ssl.endpoint.identification.algorithm")? != Some("");
        Ok(Tls { context: builder.build(), checks_host })
    }

    /// The state of one connection.
    pub(crate) fn session(&self, host: &str) -> Result<Ssl, ErrorStack> {
        let mut ssl = Ssl::new(&self.context)?;
        let name = host.split('%').next().unwrap_or(host).trim_end_matches('.');
        let ip = name.parse::<IpAddr>().ok();
        // Java ends a handshake whose server name has an underscore.
        if ip.is_none() && !name.contains('_') {
            ssl.set_hostname(name)?;
        }
        match ip {
            _ if !self.checks_host => {}
            Some(ip) => ssl.param_mut().set_ip(ip)?,
            // For OpenSSL, an empty name switches the check off, and a dot at the start stands for all hosts of a domain.
            None if name.is_empty() || name.starts_with('.') => {
                ssl.param_mut().set_host("invalid.invalid")?
            }
            None => ssl.param_mut().set_host(name)?,
        }
        Ok(ssl)
    }
}

/// The cause in words, without the codes and source files of OpenSSL.
pub(crate) fn reason(error: &ErrorStack) -> &str {
    error.errors().iter().find_map(|error| error.reason()).unwrap_or("OpenSSL names no cause")
}

fn builder(trusted: Vec<X509>) -> Result<SslContextBuilder, ErrorStack> {
    let mut builder = SslContext::builder(SslMethod::tls_client())?;
    server_certificate::install(&mut builder, trusted)?;
    builder.set_cipher_list(DEFAULT_SUITES)?;
    builder.set_options(SslOptions::NO_RENEGOTIATION | SslOptions::NO_TICKET);
    // A write that had to wait is repeated with another buffer.
    builder.set_mode(SslMode::ACCEPT_MOVING_WRITE_BUFFER | SslMode::ENABLE_PARTIAL_WRITE);
    Ok(builder)
}

/// Allows only these suites, which have Java's names. False if this version has none of them.
fn restrict(builder: &mut SslContextBuilder, version: SslVersion, suites: &[&str]) -> bool {
    let is_of_1_3 = version == SslVersion::TLS1_3;
    let is_name = |suite: &str| suite.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let own = suites.iter().copied().filter(|suite| is_name(suite) && suite.contains("_WITH_") != is_of_1_3);
    let list = Vec::from_iter(own).join(":");
    match is_of_1_3 {
        _ if list.is_empty() => false,
        true => builder.set_ciphersuites(&list).is_ok(),
        false => builder.set_cipher_list(&format!("{list}:!aNULL:!eNULL")).is_ok(),
    }
}
