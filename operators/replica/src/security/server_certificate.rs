//! OpenSSL checks the chain of a server. This adjusts its result where Java has other rules.
//!
//! - Each certificate in the truststore is trusted, also that of an intermediate CA or of the server itself. The dates of a CA in the
//!   truststore are not checked. Those of the server's own certificate always are, even if it is in the truststore.
//! - A certificate that signs others must be marked as a CA, also if it is in the truststore.
//! - The host name is compared with the DNS names in the certificate. A certificate without DNS names must have exactly one common name,
//!   which is then compared. An IP address must be among the IP addresses in the certificate.
//! - Revocation is not checked, with either a CRL or OCSP.

use super::hooks;
use openssl::error::ErrorStack;
use openssl::nid::Nid;
use openssl::pkey::Id;
use openssl::ssl::{SslContextBuilder, SslVerifyMode};
use openssl::x509::store::X509StoreBuilder;
use openssl::x509::verify::X509VerifyFlags;
use openssl::x509::{X509, X509Ref, X509StoreContextRef, X509VerifyResult};
use openssl_sys::{X509_V_ERR_CERT_HAS_EXPIRED, X509_V_ERR_CERT_NOT_YET_VALID, X509_V_ERR_INVALID_PURPOSE};

/// No signatures with SHA-1 or MD5. The next level would refuse keys of 1,024 bits, which Java takes.
/// A root certificate may have any signature.
const SECURITY_LEVEL: u32 = 1;
const RSA_BITS_MIN: u32 = 1024;
const CURVE_BITS_MIN: u32 = 224;

pub(super) fn install(builder: &mut SslContextBuilder, trusted: Vec<X509>) -> Result<(), ErrorStack> {
    let mut store = X509StoreBuilder::new()?;
    trusted.iter().try_for_each(|certificate| store.add_cert(certificate.clone()))?;
    builder.set_verify_cert_store(store.build())?;
    // Each certificate of a truststore is trusted, not only roots.
    builder.verify_param_mut().set_flags(X509VerifyFlags::PARTIAL_CHAIN)?;
    builder.verify_param_mut().set_flags(X509VerifyFlags::POLICY_CHECK)?;
    builder.set_verify_callback(SslVerifyMode::PEER, move |is_valid, check| {
        let result = adjusted(is_valid, check, &trusted);
        result
            .inspect(|result| check.set_error(*result))
            .map_or(is_valid, |result| result == X509VerifyResult::OK)
    });
    hooks::use_names_and_policies_as_java(builder);
    builder.set_security_level(SECURITY_LEVEL);
    Ok(())
}

/// Called for each error, and for each certificate that OpenSSL has accepted. `None` keeps its result.
fn adjusted(is_valid: bool, check: &X509StoreContextRef, trusted: &[X509]) -> Option<X509VerifyResult> {
    let (current, is_issuer) = (check.current_cert()?, check.error_depth() > 0);
    let is_trusted = || trusted.iter().any(|other| other == current);
    if is_valid {
        let is_unfit = has_short_key(current) || (!is_issuer && !hooks::may_sign(current) && !is_trusted());
        return if is_unfit {
            Some(X509VerifyResult::APPLICATION_VERIFICATION)
        } else if is_issuer {
            // At the end of a chain, OpenSSL also takes a key usage or a Netscape type in the place of basic constraints.
            (!hooks::may_be_ca(current)).then(hooks::invalid_ca)
        } else {
            broken_constraint(current, check)
        };
    }
    let is_excused = match check.error().as_raw() {
        // An issuer in the truststore has no dates (RFC 5280, 6.1.1).
        X509_V_ERR_CERT_HAS_EXPIRED | X509_V_ERR_CERT_NOT_YET_VALID => is_issuer && is_trusted(),
        // The usage that counts is that of the server, and not even that if it is pinned. An issuer that is no CA is refused for that.
        X509_V_ERR_INVALID_PURPOSE => is_issuer || is_trusted() || hooks::has_any_usage(current),
        _ => false,
    };
    is_excused.then_some(X509VerifyResult::OK)
}

/// OpenSSL applies name constraints to a common name only if it has a dot. Java also applies them to a name such as `localhost`.
fn broken_constraint(server: &X509Ref, check: &X509StoreContextRef) -> Option<X509VerifyResult> {
    let common_name =
        server.subject_name().entries_by_nid(Nid::COMMONNAME).last()?.data().to_string().ok()?;
    let is_label = common_name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    if !is_label || hooks::has_dns_names(server) {
        return None;
    }

    // The last certificate is the trusted one, whose constraints Java ignores.
    let chain = check.chain()?;
    let intermediates = chain.iter().take(chain.len().saturating_sub(1)).skip(1);
    intermediates
        .map(|issuer| {
            hooks::check_dns_name(issuer, &common_name).unwrap_or(X509VerifyResult::APPLICATION_VERIFICATION)
        })
        .find(|result| *result != X509VerifyResult::OK)
}

fn has_short_key(certificate: &X509Ref) -> bool {
    certificate.public_key().is_ok_and(|key| match key.id() {
        Id::RSA | Id::RSA_PSS | Id::DSA => key.bits() < RSA_BITS_MIN,
        Id::EC => key.bits() < CURVE_BITS_MIN,
        _ => false,
    })
}
