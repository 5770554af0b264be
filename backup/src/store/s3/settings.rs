//! From the `AWS_` variables to a client. Nothing here sends a request.

use super::answer::Secrets;
use super::signing::Crypto;
use crate::error::BackupError;
use crate::store::location::Location;
use crate::store::options::StoreOptions;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::{BackoffConfig, Certificate, ClientOptions, RetryConfig};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A transfer may take any time while its bytes move. This is also the time for the upload of one part.
const SILENCE_MAX: Duration = Duration::from_secs(60);

type Variables = BTreeMap<String, String>;

/// Those that begin with `AWS_`. An empty one is not set.
pub(super) fn variables() -> Variables {
    let texts = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    let trimmed = texts.map(|(name, value)| (name, value.trim().to_owned()));
    trimmed.filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty()).collect()
}

/// The values that no message may repeat.
pub(super) fn secrets(variables: &Variables) -> Secrets {
    let names = [
        "AWS_ACCESS_KEY_ID",
        "AWS_SECRET_ACCESS_KEY",
        "AWS_SESSION_TOKEN",
        "AWS_TOKEN",
        "AWS_SSE_CUSTOMER_KEY_BASE64",
    ];
    Secrets(names.iter().filter_map(|name| variables.get(*name).cloned()).collect())
}

pub(super) fn client(
    location: &Location,
    bucket: &str,
    options: &StoreOptions,
    variables: &Variables,
) -> Result<AmazonS3, BackupError> {
    let has_all = |names: [&str; 2]| names.iter().all(|name| variables.contains_key(*name));
    let invalid = |why: String| BackupError::Settings { name: location.to_string(), why };
    // With neither pair, object_store would ask the metadata service.
    if !has_all(["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"])
        && !has_all(["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"])
        && !options.asks_metadata_service
    {
        return Err(BackupError::NoCredentials { name: location.to_string() });
    }
    // object_store panics on a value that does not fit into a header or a URL.
    let is_in_request = |name: &str| {
        ["KEY", "TOKEN", "REGION"].iter().any(|part| name.contains(part)) && !name.ends_with("_FILE")
    };
    if let Some((name, _)) = variables
        .iter()
        .find(|(name, value)| is_in_request(name) && !value.bytes().all(|byte| byte.is_ascii_graphic()))
    {
        return Err(invalid(format!("{name} has a space or another character that it cannot have")));
    }
    let mut client = ClientOptions::new().with_timeout_disabled().with_read_timeout(SILENCE_MAX);
    for name in ["AWS_ENDPOINT", "AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"] {
        let Some(url) = variables.get(name) else { continue };
        let is_valid = |url: &reqwest::Url| {
            matches!(url.scheme(), "http" | "https") && url.username().is_empty() && url.password().is_none()
        };
        let parsed =
            reqwest::Url::parse(url).ok().filter(|parsed| is_valid(parsed) && url.bytes().all(is_plain));
        let parsed = parsed.ok_or_else(|| invalid(format!("{name} must have the form https://HOST:PORT")))?;
        client = client.with_allow_http(parsed.scheme() == "http");
    }
    for name in ["AWS_REGION", "AWS_DEFAULT_REGION"] {
        if variables.get(name).is_some_and(|region| {
            !region.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
        }) {
            return Err(invalid(format!("{name} must be a name such as eu-central-1")));
        }
    }
    if let Some(path) = variables.get("AWS_CA_BUNDLE") {
        let pem = kraftlog::settings::read_file(path.as_ref())
            .map_err(|error| invalid(format!("AWS_CA_BUNDLE: {error}")))?;
        let certificates = Certificate::from_pem_bundle(&pem).ok().filter(|all| !all.is_empty());
        let certificates = certificates
            .ok_or_else(|| invalid(format!("AWS_CA_BUNDLE: {path} has no certificate in PEM")))?;
        client = certificates.into_iter().fold(client, ClientOptions::with_root_certificate);
    }
    let backoff = BackoffConfig {
        init_backoff: Duration::from_millis(100),
        max_backoff: Duration::from_secs(3),
        base: 3.0,
    };
    let retry = RetryConfig { backoff, max_retries: 5, retry_timeout: SILENCE_MAX };
    // Not every server has the request that deletes many objects.
    let mut builder =
        AmazonS3Builder::new().with_client_options(client).with_retry(retry).with_disable_bulk_delete(true);
    for (name, value) in variables {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }
    let built = builder.with_bucket_name(bucket).with_crypto_provider(Arc::new(Crypto)).build();
    built.map_err(|error| invalid(error.to_string()))
}

fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._:/[]".contains(&byte)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No test here sends a request.
    fn built(variables: &[(&str, &str)], asks_metadata_service: bool) -> Result<AmazonS3, BackupError> {
        let endpoint =
            [("AWS_ENDPOINT_URL", "http://127.0.0.1:1"), ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:1")];
        let variables =
            endpoint.iter().chain(variables).map(|(name, value)| (name.to_string(), value.to_string()));
        let location = Location::S3 { bucket: "b".to_owned(), prefix: String::new() };
        client(&location, "b", &StoreOptions { asks_metadata_service }, &variables.collect())
    }

    #[test]
    fn without_keys_there_is_no_client_unless_it_may_ask_the_metadata_service() {
        for partly in
            [&[][..], &[("AWS_ACCESS_KEY_ID", "test")], &[("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/x")]]
        {
            assert!(matches!(built(partly, false), Err(BackupError::NoCredentials { .. })), "{partly:?}");
        }
        assert!(built(&[], true).is_ok());
    }

    #[test]
    fn a_value_that_cannot_be_sent_is_named_and_not_repeated() {
        for (name, value) in [
            ("AWS_ACCESS_KEY_ID", "hid\nden"),
            ("AWS_SESSION_TOKEN", "hid\u{e4}den"),
            ("AWS_REGION", "hid/den"),
            ("AWS_ENDPOINT_URL", "hid:9000"),
            ("AWS_ENDPOINT_URL", "http://user:hid@127.0.0.1:1"),
        ] {
            let error = built(
                &[("AWS_ACCESS_KEY_ID", "test"), ("AWS_SECRET_ACCESS_KEY", "test"), (name, value)],
                false,
            );
            let text = error.unwrap_err().to_string();
            assert!(text.contains(name) && !text.contains("hid"), "{text}");
        }
    }
}
