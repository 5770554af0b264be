//! The calls of OpenSSL for which the crate `openssl` has no safe form.
#![expect(unsafe_code, reason = "the crate `openssl` lacks these functions")]

use foreign_types::{ForeignType, ForeignTypeRef};
use openssl::error::ErrorStack;
use openssl::nid::Nid;
use openssl::ssl::{SslContextBuilder, SslRef};
use openssl::stack::StackRef;
use openssl::x509::extension::SubjectAlternativeName;
use openssl::x509::verify::X509CheckFlags;
use openssl::x509::{X509Builder, X509Name, X509NameRef, X509Ref, X509VerifyResult};
use openssl_sys::{
    ASN1_OBJECT, EXFLAG_CA, EXFLAG_V1, GEN_DNS, NID_any_policy, NID_name_constraints, SSL, SSL_CTX, X509,
    X509_STORE_CTX, X509_V_ERR_INVALID_CA, X509_VERIFY_PARAM, X509_VERIFY_PARAM_set_hostflags,
    X509_get_ext_d2i, X509_get_extended_key_usage, X509_get_extension_flags, X509_get_key_usage,
    X509_verify_cert, X509v3_KU_DIGITAL_SIGNATURE, XKU_ANYEKU, stack_st_X509_NAME,
};
use std::ffi::{c_int, c_void};
use std::ptr::null_mut;

type Callback<T> = unsafe extern "C" fn(*mut T, *mut c_void) -> c_int;

unsafe extern "C" {
    fn NAME_CONSTRAINTS_check(certificate: *const X509, constraints: *mut c_void) -> c_int;
    fn NAME_CONSTRAINTS_free(constraints: *mut c_void);
    fn OBJ_nid2obj(nid: c_int) -> *mut ASN1_OBJECT;
    fn X509_VERIFY_PARAM_add0_policy(parameters: *mut X509_VERIFY_PARAM, policy: *mut ASN1_OBJECT) -> c_int;
    fn SSL_CTX_set_cert_cb(context: *mut SSL_CTX, callback: Callback<SSL>, argument: *mut c_void);
    fn SSL_CTX_set_cert_verify_callback(
        context: *mut SSL_CTX,
        callback: Callback<X509_STORE_CTX>,
        argument: *mut c_void,
    );
    fn SSL_get0_peer_CA_list(ssl: *const SSL) -> *const stack_st_X509_NAME;
    fn X509_STORE_CTX_get0_cert(check: *const X509_STORE_CTX) -> *mut X509;
    fn X509_STORE_CTX_get0_param(check: *const X509_STORE_CTX) -> *mut X509_VERIFY_PARAM;
}

/// Answers a server that asks for a client certificate.
pub(super) trait CertificateRequest {
    /// `named` are the issuers that the server accepts. False ends the handshake.
    fn answer(ssl: &mut SslRef, named: &[&X509NameRef]) -> bool;
}

pub(super) fn on_certificate_request<R: CertificateRequest>(builder: &mut SslContextBuilder) {
    // SAFETY: the builder owns a valid context, and the callback does not use its argument.
    unsafe { SSL_CTX_set_cert_cb(builder.as_ptr(), answer::<R>, null_mut()) };
}

/// As in Java, the common name of a server counts as its host only if it has no DNS names. OpenSSL 4.1 uses it always or never.
/// Of several common names, Java takes the most specific one and OpenSSL any, so none of them counts.
///
/// Also as in Java, a CA that requires a policy is content with any policy. For OpenSSL, no policy is acceptable by default.
pub(super) fn use_names_and_policies_as_java(builder: &mut SslContextBuilder) {
    // SAFETY: the builder owns a valid context, and the callback does not use its argument.
    unsafe { SSL_CTX_set_cert_verify_callback(builder.as_ptr(), verify, null_mut()) };
}

/// By the type, because `dnsname` leaves out a name that is not UTF-8.
pub(super) fn has_dns_names(certificate: &X509Ref) -> bool {
    // SAFETY: each name is valid as long as its list is.
    certificate.subject_alt_names().iter().flatten().any(|name| unsafe { (*name.as_ptr()).type_ } == GEN_DNS)
}

/// What the name constraints of `issuer` say about a certificate with this DNS name.
pub(super) fn check_dns_name(issuer: &X509Ref, name: &str) -> Result<X509VerifyResult, ErrorStack> {
    let mut builder = X509Builder::new()?;
    let names = SubjectAlternativeName::new().dns(name).build(&builder.x509v3_context(None, None))?;
    builder.append_extension(names)?;
    let named = builder.build();

    // SAFETY: both certificates are valid. The constraints are null or a copy, which is freed after its only use. The check returns a
    // code of OpenSSL.
    unsafe {
        let constraints = X509_get_ext_d2i(issuer.as_ptr(), NID_name_constraints, null_mut(), null_mut());
        if constraints.is_null() {
            return Ok(X509VerifyResult::OK);
        }

        // The check reads the names from the cache of extensions, which this call fills.
        X509_get_extension_flags(named.as_ptr());
        let result = NAME_CONSTRAINTS_check(named.as_ptr(), constraints);
        NAME_CONSTRAINTS_free(constraints);
        Ok(X509VerifyResult::from_raw(result))
    }
}

/// True if its basic constraints say so, or if it has version 1, which has no extensions.
pub(super) fn may_be_ca(certificate: &X509Ref) -> bool {
    // SAFETY: as in `may_sign`.
    unsafe { X509_get_extension_flags(certificate.as_ptr()) & (EXFLAG_CA | EXFLAG_V1) != 0 }
}

/// The result for an issuer that is no CA.
pub(super) fn invalid_ca() -> X509VerifyResult {
    // SAFETY: the number is a code of OpenSSL.
    unsafe { X509VerifyResult::from_raw(X509_V_ERR_INVALID_CA) }
}

/// True unless the certificate has a key usage without digital signatures.
pub(super) fn may_sign(certificate: &X509Ref) -> bool {
    // SAFETY: the certificate is valid. The call fills its cache of extensions, under the lock of OpenSSL.
    unsafe { X509_get_key_usage(certificate.as_ptr()) & X509v3_KU_DIGITAL_SIGNATURE != 0 }
}

/// True if the certificate has `anyExtendedKeyUsage`.
pub(super) fn has_any_usage(certificate: &X509Ref) -> bool {
    // SAFETY: as in `may_sign`.
    let usages = unsafe { X509_get_extended_key_usage(certificate.as_ptr()) };
    // Without the extension, all bits are set.
    usages != u32::MAX && usages & XKU_ANYEKU != 0
}

unsafe extern "C" fn answer<R: CertificateRequest>(ssl: *mut SSL, _: *mut c_void) -> c_int {
    // SAFETY: OpenSSL calls this within a handshake, with its valid connection. The list is null, or belongs to that connection.
    // Only a later message of the server changes it, and no reference outlives the call.
    let (ssl, named) = unsafe {
        let named = SSL_get0_peer_CA_list(ssl).cast_mut();
        (SslRef::from_ptr_mut(ssl), (!named.is_null()).then(|| StackRef::<X509Name>::from_ptr(named)))
    };
    R::answer(ssl, &Vec::from_iter(named.into_iter().flatten())).into()
}

unsafe extern "C" fn verify(check: *mut X509_STORE_CTX, _: *mut c_void) -> c_int {
    // SAFETY: OpenSSL calls this in place of `X509_verify_cert`, with a valid check that owns its parameters and has the first
    // certificate of the server. It refuses an empty chain before. The object of the policy is static, so nobody frees it.
    unsafe {
        let certificate = X509Ref::from_ptr(X509_STORE_CTX_get0_cert(check));
        let flags = if has_dns_names(certificate)
            || certificate.subject_name().entries_by_nid(Nid::COMMONNAME).count() > 1
        {
            X509CheckFlags::NEVER_CHECK_SUBJECT
        } else {
            X509CheckFlags::ALWAYS_CHECK_SUBJECT
        };
        let parameters = X509_STORE_CTX_get0_param(check);
        X509_VERIFY_PARAM_set_hostflags(parameters, flags.bits());

        let has_policy = X509_VERIFY_PARAM_add0_policy(parameters, OBJ_nid2obj(NID_any_policy)) > 0;
        (has_policy && X509_verify_cert(check) > 0).into()
    }
}
