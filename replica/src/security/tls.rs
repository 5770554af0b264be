//! The configuration of rustls.

use super::keys::{Keys, SettingError};
use super::stores::{self, INLINE_KEY, INLINE_TRUSTED, KEYSTORE, TRUSTSTORE};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::version::{TLS12, TLS13};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::sync::Arc;

pub(super) fn read(keys: &Keys<'_>) -> Result<Arc<ClientConfig>, SettingError> {
    const PROTOCOLS: &str = "ssl.enabled.protocols";
    #[allow(deprecated, reason = "it lacks post-quantum key exchange, but aws-lc takes minutes to compile")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let trusted_from = if keys.get(INLINE_TRUSTED)?.is_some() { INLINE_TRUSTED } else { TRUSTSTORE };
    let own_from = if keys.get(INLINE_KEY)?.is_some() { INLINE_KEY } else { KEYSTORE };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(
        stores::trusted(keys)?.unwrap_or_else(|| rustls_native_certs::load_native_certs().certs),
    );
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider))
        .build()
        .map_err(|_| keys.error(trusted_from, "no trusted certificate was found"))?;

    let enabled = keys.list(PROTOCOLS)?;
    let versions = [("TLSv1.3", &TLS13), ("TLSv1.2", &TLS12)].into_iter();
    let versions: Vec<_> = versions
        .filter(|(name, _)| enabled.is_empty() || enabled.contains(name))
        .map(|(_, version)| version)
        .collect();
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&versions)
        .map_err(|_| keys.error(PROTOCOLS, "it must contain TLSv1.2 or TLSv1.3"))?;
    let builder = if keys.get("ssl.endpoint.identification.algorithm")? == Some("") {
        builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyHostName(verifier)))
    } else {
        builder.with_webpki_verifier(verifier)
    };
    Ok(Arc::new(match stores::own(keys)? {
        Some((chain, key)) => {
            builder.with_client_auth_cert(chain, key).map_err(|cause| keys.error(own_from, cause))?
        }
        None => builder.with_no_client_auth(),
    }))
}

/// Checks everything but the host name, which rustls checks last.
#[derive(Debug)]
struct AnyHostName(Arc<WebPkiServerVerifier>);

impl ServerCertVerifier for AnyHostName {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.0.verify_server_cert(certificate, chain, name, ocsp, now) {
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => Ok(ServerCertVerified::assertion()),
            verified => verified,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
