//! Says why a request failed, whether it may work later, and what to do.

use super::answer::{Answer, Secrets};
use super::credentials::Credentials;
use crate::error::BackupError;
use object_store::Error;

pub(super) const DOWNLOAD: &str = "download";
pub(super) const UPLOAD: &str = "upload";

/// Parts of the codes of several servers, such as `XMinioStorageFull` and `XMinioAdminBucketQuotaExceeded`.
const FULL_CODES: [&str; 4] = ["QuotaExceeded", "StorageFull", "InsufficientStorage", "InsufficientCapacity"];
const SET_REGION: &str = "set AWS_REGION to the region of the bucket";

pub(super) fn of(action: &'static str, name: String, error: &Error, secrets: &Secrets) -> BackupError {
    let text = error.to_string();
    let answer = Answer::parse(&text, secrets);

    if !answer.is_from_server() {
        let cause = root_cause(error, secrets);
        let is_redirect = text.contains("redirect without LOCATION");
        let advice = if is_redirect {
            SET_REGION
        } else if cause.contains("certificate") {
            "check AWS_ENDPOINT_URL, install the package ca-certificates, or name the CA of the server in AWS_CA_BUNDLE"
        } else {
            "check AWS_ENDPOINT_URL and the network, and try again"
        };
        let why = format!("{cause}; {advice}");
        return BackupError::Request { action, name, why, is_permanent: is_redirect };
    }

    let why = format!("the server answers {answer}");
    if answer.code == "InvalidObjectState" {
        return BackupError::ColdStorage { name, why };
    }
    if action == UPLOAD && is_full(&answer) {
        return BackupError::BucketFull { name, why };
    }
    if action == DOWNLOAD && matches!(error, Error::NotFound { .. }) && answer.code != "NoSuchBucket" {
        return BackupError::Missing { name };
    }

    let why = format!("{why}; {}", advice(&answer));
    BackupError::Request { action, name, why, is_permanent: !may_pass(&answer) }
}

/// The bucket was not asked.
pub(super) fn of_credentials(
    credentials: Credentials,
    name: String,
    error: &Error,
    secrets: &Secrets,
) -> BackupError {
    let answer = Answer::parse(&error.to_string(), secrets);
    let (giver, advice) = credentials.giver_and_advice();

    let why = if answer.is_from_server() {
        format!("{giver} answers {answer}; {advice}")
    } else {
        format!("none came from {giver}: {}; {advice}", root_cause(error, secrets))
    };
    BackupError::Request { action: "get the credentials for", name, why, is_permanent: !may_pass(&answer) }
}

fn is_full(answer: &Answer) -> bool {
    answer.status == Some(507) || FULL_CODES.iter().any(|part| answer.code.contains(part))
}

fn may_pass(answer: &Answer) -> bool {
    matches!(answer.status, None | Some(408 | 409 | 429 | 500..))
        || matches!(&*answer.code, "RequestTimeout" | "NoSuchUpload" | "KMS.ThrottlingException")
}

fn advice(answer: &Answer) -> &'static str {
    let message = answer.message.to_ascii_lowercase();

    match (&*answer.code, answer.status) {
        ("NoSuchBucket", _) => "create the bucket, or correct its name",
        ("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken" | "InvalidToken", _) => {
            "check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN"
        }
        ("RequestTimeTooSkewed", _) => "correct the clock of this machine",
        ("AuthorizationHeaderMalformed" | "PermanentRedirect", _) => SET_REGION,
        ("IllegalLocationConstraintException" | "InvalidRegion", _) => SET_REGION,
        (code, _) if code.starts_with("KMS.") || message.contains("kms:") => {
            "check the KMS key: a writer needs kms:GenerateDataKey and kms:Decrypt for it, and a reader kms:Decrypt"
        }
        (code, Some(400)) if code == "MissingContentMD5" || message.contains("content-md5") => {
            "a bucket with Object Lock needs AWS_CHECKSUM_ALGORITHM=sha256"
        }
        (_, Some(401 | 403)) => "check the credentials and their permissions",
        (_, Some(400..500)) if !may_pass(answer) => "check AWS_ENDPOINT_URL and the settings of the bucket",
        _ => "try again later",
    }
}

/// The upper errors have the URL, and the times of the attempts.
fn root_cause(error: &Error, secrets: &Secrets) -> String {
    let causes = std::iter::successors(Some::<&dyn std::error::Error>(error), |error| error.source());
    let text = causes.last().map(ToString::to_string).unwrap_or_default();

    secrets.printable(text.split('<').next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answered(action: &'static str, status: u16, code: &str, message: &str) -> BackupError {
        let answer = format!(
            "Server returned non-2xx status code: {status} X: <Error><Code>{code}</Code><Message>{message}</Message>\
            <CanonicalRequest>x-amz-security-token:in-the-request</CanonicalRequest></Error>"
        );
        let secrets = Secrets(vec!["my-long-secret".to_owned(), "test".to_owned()]);
        of(action, "s3://b".to_owned(), &Error::Generic { store: "S3", source: answer.into() }, &secrets)
    }

    #[test]
    fn the_message_is_kept_without_the_request_and_without_secrets() {
        let message = "The latest key &apos;test&apos; or xmy-long-secrety or ASIAIOSFODNNXEXAMPLE, \
            token=IQoJb3JpZ2luX2VjEJr%2F%2FwEaCXVz is wrong.";

        assert_eq!(
            answered("list", 403, "SignatureDoesNotMatch", message).to_string(),
            "could not list s3://b: the server answers 403 SignatureDoesNotMatch: \
            \"The latest key (hidden) or (hidden) or (hidden) (hidden) is wrong.\"; \
            check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN"
        );
    }

    #[test]
    fn a_message_is_one_short_line() {
        let message = format!("a\nb\u{1b}[2J&#7;\u{202e} {}", "\u{e4} ".repeat(100_000));
        let text = answered(UPLOAD, 400, "Odd", &message).to_string();

        assert!(text.contains(r"a b\u{1b}[2J\u{7}\u{202e} "), "{text}");
        assert!(text.contains("...\"; check") && text.len() < 1200, "{text}");
    }

    #[test]
    fn a_bad_reference_leaves_the_rest_of_a_message() {
        let text = answered(UPLOAD, 400, "Odd", "this & that &lt;key&gt;").to_string();
        assert!(text.contains("this & that <key>"), "{text}");
    }

    #[test]
    fn the_advice_fits_the_answer() {
        let denied = "User: arn:aws:sts::123456789012:assumed-role/backups2026/WebIdentitySession is not authorized to perform: \
            kms:GenerateDataKey";
        let lock = "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters";

        for (status, code, message, advice) in [
            (403, "AccessDenied", denied, "check the KMS key"),
            (403, "AccessDenied", "no s3:AbortMultipartUpload", "check the credentials"),
            (400, "KMS.DisabledException", "It is disabled.", "check the KMS key"),
            (400, "InvalidRequest", lock, "AWS_CHECKSUM_ALGORITHM=sha256"),
            (400, "IllegalLocationConstraintException", "It is incompatible.", "set AWS_REGION"),
            (429, "SlowDown", "Not so fast.", "try again later"),
        ] {
            let error = answered(UPLOAD, status, code, message);
            let text = error.to_string();

            assert!([code, message, advice].iter().all(|part| text.contains(part)), "{text}");
            assert!(!error.is_full() && !error.is_in_cold_storage(), "{text}");
        }
    }

    #[test]
    fn a_full_bucket_is_known_by_status_or_code() {
        for (status, code) in [
            (507, ""),
            (403, "QuotaExceeded"),
            (507, "XMinioStorageFull"),
            (400, "XMinioAdminBucketQuotaExceeded"),
        ] {
            assert!(answered(UPLOAD, status, code, "").is_full(), "{status} {code}");
        }
        // That is a quota for transfers, against which no removal helps.
        assert!(!answered(DOWNLOAD, 403, "QuotaExceeded", "").is_full());
    }

    #[test]
    fn cold_storage_is_neither_damage_nor_a_fault_of_the_credentials() {
        let error = answered(DOWNLOAD, 403, "InvalidObjectState", "Not valid for the storage class");
        let text = error.to_string();

        assert!(error.is_in_cold_storage() && error.obstacle().is_none(), "{text}");
        assert!(text.contains("RestoreObject") && !text.contains("credentials"), "{text}");
    }
}
