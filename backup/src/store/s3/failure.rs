//! Says why a request failed. The body of an answer can repeat the request with its token, so only the code of the server is taken from it.

use crate::error::BackupError;
use object_store::Error;

pub(super) const DOWNLOAD: &str = "download";
const STATUS: &str = "non-2xx status code: ";

pub(super) fn of(action: &'static str, name: String, error: &Error) -> BackupError {
    let text = error.to_string();
    let status = text.split_once(STATUS).and_then(|(_, rest)| rest.get(..3)?.parse::<u16>().ok());
    let code =
        text.split_once("<Code>").and_then(|(_, rest)| rest.split_once("</Code>")).map(|(code, _)| code);
    let code = code.filter(|code| code.len() <= 64 && code.bytes().all(|byte| byte.is_ascii_alphanumeric()));
    if matches!(error, Error::NotFound { .. }) && action == DOWNLOAD && code != Some("NoSuchBucket") {
        return BackupError::Missing { name };
    }
    let is_redirect = text.contains("redirect without LOCATION");
    let advice = match (code, status) {
        (Some("NoSuchBucket"), _) => "create the bucket, or correct its name",
        (Some("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken" | "InvalidToken"), _) => {
            "check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN"
        }
        (Some("RequestTimeTooSkewed"), _) => "correct the clock of this machine",
        (Some("AuthorizationHeaderMalformed" | "PermanentRedirect"), _) => {
            "set AWS_REGION to the region of the bucket"
        }
        _ if is_redirect => "set AWS_REGION to the region of the bucket",
        (_, Some(401 | 403)) => "check the credentials and their permissions",
        (_, Some(400..500)) => "check AWS_ENDPOINT_URL and the settings of the bucket",
        (_, Some(_)) => "try again later",
        _ if root_cause(error).contains("certificate") => {
            "check AWS_ENDPOINT_URL, or name the CA of the server in AWS_CA_BUNDLE"
        }
        _ => "check AWS_ENDPOINT_URL and the network, and try again",
    };
    let why = match (status, code) {
        (Some(status), Some(code)) => format!("the server answers {status} {code}"),
        (Some(status), None) => format!("the server answers {status}"),
        (None, Some(code)) => format!("the server answers {code}"),
        (None, None) => root_cause(error),
    };
    let is_passing = matches!(status, None | Some(408 | 409 | 429 | 500..))
        || matches!(code, Some("RequestTimeout" | "NoSuchUpload"));
    BackupError::Request {
        action,
        name,
        why: format!("{why}; {advice}"),
        is_permanent: !is_passing || is_redirect,
    }
}

/// The upper errors have the URL, and the times of the attempts.
fn root_cause(error: &Error) -> String {
    let causes = std::iter::successors(Some::<&dyn std::error::Error>(error), |error| error.source());
    let text = causes.last().map(ToString::to_string).unwrap_or_default();
    text.chars().take_while(|c| *c != '<' && !c.is_control()).take(300).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The form of Amazon's answer to a wrong signature.
    #[test]
    fn the_request_in_an_answer_is_not_repeated() {
        let answer = "Server returned non-2xx status code: 403 Forbidden: <Error><Code>SignatureDoesNotMatch</Code>\
            <CanonicalRequest>x-amz-security-token:secret</CanonicalRequest></Error>";
        let error = of("list", "s3://b".to_owned(), &Error::Generic { store: "S3", source: answer.into() });
        assert_eq!(
            error.to_string(),
            "could not list s3://b: the server answers 403 SignatureDoesNotMatch; \
            check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN"
        );
    }
}
