//! Chooses the client certificate by the issuers that the server names, as Java does. If none fits, none is sent.

use super::hooks::{self, CertificateRequest};
use super::store::Identity;
use openssl::asn1::Asn1Time;
use openssl::error::ErrorStack;
use openssl::ex_data::Index;
use openssl::ssl::{Ssl, SslContext, SslContextBuilder, SslRef};
use openssl::x509::X509NameRef;
use std::cmp::Ordering;
use std::sync::{Arc, LazyLock, OnceLock};

/// Where a context has its client certificates, and a connection its choice.
type Places = (Index<SslContext, Vec<Identity>>, Index<Ssl, Arc<OnceLock<Choice>>>);

static PLACES: LazyLock<Result<Places, ErrorStack>> =
    LazyLock::new(|| Ok((SslContext::new_ex_index()?, Ssl::new_ex_index()?)));

/// What was sent to a server that asked for a certificate.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Choice {
    #[error("it asks for one, and none is configured, or the store has no private key")]
    NoKeystore,
    #[error("none of the {0} certificate(s) there is from an issuer that it names, so none was sent")]
    NoneFits(usize),
    #[error("the certificate that was sent has expired or is not valid yet; renew it")]
    Outdated,
    #[error("it has not accepted the certificate that was sent")]
    Sent,
}

pub(super) fn install(builder: &mut SslContextBuilder, identities: Vec<Identity>) -> Result<(), ErrorStack> {
    builder.set_ex_data(PLACES.clone()?.0, identities);
    hooks::on_certificate_request::<Choice>(builder);
    Ok(())
}

/// The result is set when the server asks for a certificate.
pub(crate) fn watch_choice(ssl: &mut Ssl) -> Result<Arc<OnceLock<Choice>>, ErrorStack> {
    let choice = Arc::default();
    ssl.set_ex_data(PLACES.clone()?.1, Arc::clone(&choice));
    Ok(choice)
}

impl CertificateRequest for Choice {
    fn answer(ssl: &mut SslRef, named: &[&X509NameRef]) -> bool {
        choose(ssl, named).is_ok()
    }
}

fn choose(ssl: &mut SslRef, named: &[&X509NameRef]) -> Result<(), ErrorStack> {
    let ((of_context, of_connection), context) = (PLACES.clone()?, ssl.ssl_context().to_owned());
    let (identities, now) =
        (context.ex_data(of_context).map_or(&[][..], Vec::as_slice), Asn1Time::days_from_now(0)?);
    let is_named =
        |name: &X509NameRef| named.iter().any(|other| other.try_cmp(name).is_ok_and(Ordering::is_eq));
    // A server that trusts the certificate itself names its subject.
    let fits = |identity: &&Identity| {
        named.is_empty()
            || identity.chain.iter().any(|link| is_named(link.issuer_name()) || is_named(link.subject_name()))
    };
    let is_outdated =
        |identity: &Identity| identity.chain[0].not_after() < now || identity.chain[0].not_before() > now;
    let choice = match identities.iter().filter(fits).min_by_key(|identity| is_outdated(identity)) {
        None if identities.is_empty() => Choice::NoKeystore,
        None => Choice::NoneFits(identities.len()),
        Some(identity) => {
            // The server is checked by now, and it alone judges the keys and signatures of this chain.
            ssl.set_security_level(0);
            ssl.set_certificate(&identity.chain[0])?;
            ssl.set_private_key(&identity.key)?;
            identity.chain[1..].iter().try_for_each(|issuer| ssl.add_chain_cert(issuer.clone()))?;
            if is_outdated(identity) { Choice::Outdated } else { Choice::Sent }
        }
    };
    if let Some(watched) = ssl.ex_data(of_connection) {
        watched.get_or_init(|| choice);
    }
    Ok(())
}
