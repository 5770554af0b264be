//! Says in words why TLS has failed.

use crate::error::{Cause, ControllerFault};
use crate::security::{Choice, reason};
use openssl::error::ErrorStack;
use openssl::ssl;
use openssl::x509::X509VerifyResult;
use openssl_sys as codes;
use std::sync::Arc;

/// The reason of an error of OpenSSL is this plus the number of the alert that the peer has sent.
const ALERTS: i32 = 1000;
/// `close_notify`, `internal_error`, and `user_canceled` say nothing about the client.
const ALERTS_OF_AN_END: [i32; 3] = [0, 80, 90];
const UNEXPECTED_EOF: i32 = 294;

/// The fault of a certificate that OpenSSL has refused.
pub(super) fn of_certificate(result: X509VerifyResult) -> ControllerFault {
    let advice = match result.as_raw() {
        codes::X509_V_ERR_HOSTNAME_MISMATCH | codes::X509_V_ERR_IP_ADDRESS_MISMATCH => {
            return ControllerFault::HostName;
        }
        codes::X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT
        | codes::X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY
        | codes::X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE
        | codes::X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT
        | codes::X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN
        | codes::X509_V_ERR_CERT_SIGNATURE_FAILURE => {
            "check that it is valid, and that ssl.truststore.location has its issuer"
        }
        codes::X509_V_ERR_CERT_HAS_EXPIRED => {
            "it has expired, or an issuer in its chain has; renew it, or correct the clock"
        }
        codes::X509_V_ERR_CERT_NOT_YET_VALID => {
            "it is not valid yet, or an issuer in its chain is not; check the clock"
        }
        codes::X509_V_ERR_CA_MD_TOO_WEAK => {
            "its chain is signed with SHA-1 or MD5, which is not supported; sign it again with SHA-256"
        }
        codes::X509_V_ERR_EE_KEY_TOO_SMALL | codes::X509_V_ERR_CA_KEY_TOO_SMALL => {
            "its chain has a key of less than 1,024 bits, which is not supported; renew it"
        }
        codes::X509_V_ERR_APPLICATION_VERIFICATION => {
            "its chain has an RSA key of less than 1,024 bits or a curve of less than 224, or its key usage lacks digitalSignature; renew it"
        }
        codes::X509_V_ERR_INVALID_CA | codes::X509_V_ERR_KEYUSAGE_NO_CERTSIGN => {
            "its issuer is not a CA; let a CA sign it"
        }
        codes::X509_V_ERR_INVALID_PURPOSE => {
            "its key usage does not allow a TLS server; renew it with serverAuth"
        }
        _ => &format!("its chain breaks a rule of X.509 ({}); renew it", result.error_string()),
    };
    ControllerFault::Untrusted(words(advice))
}

/// `None` if the connection has failed, not TLS.
pub(super) fn of_protocol(error: &ssl::Error) -> Option<ControllerFault> {
    let stack = error.ssl_error()?;
    Some(match stack.errors().first()?.reason_code() {
        UNEXPECTED_EOF => ControllerFault::Closed,
        code if ALERTS_OF_AN_END.contains(&(code - ALERTS)) => ControllerFault::Closed,
        code if (ALERTS..ALERTS + 256).contains(&code) => ControllerFault::TlsRefused(words(reason(stack))),
        _ => of_library(stack),
    })
}

pub(super) fn of_library(error: &ErrorStack) -> ControllerFault {
    ControllerFault::Io(Arc::new(std::io::Error::other(format!(
        "TLS has failed ({}); check that this listener uses TLS",
        reason(error)
    ))))
}

/// An alert can be about the client certificate only if the server has asked for one.
pub(super) fn with_choice(fault: ControllerFault, choice: Option<&Choice>) -> ControllerFault {
    match (fault, choice) {
        (ControllerFault::TlsRefused(_), Some(choice)) => {
            ControllerFault::TlsRefused(Arc::new(choice.clone()))
        }
        (ControllerFault::TlsRefused(_), None) => ControllerFault::TlsMismatch,
        (fault, _) => fault,
    }
}

fn words(text: &str) -> Cause {
    Cause::from(Box::from(text))
}
