//! From the `AWS_` variables to a client. Nothing here sends a request. No message repeats the value of a variable that may be a secret.
//!
//! Each variable that object_store knows is passed on to it. `AWS_SSE_KMS_KEY_ID` gives `AWS_SERVER_SIDE_ENCRYPTION` the default `aws:kms`.
//! `AWS_SSE_BUCKET_KEY_ENABLED` has an effect only together with one of these two.

use super::credentials::Credentials;
use super::http::Connector;
use super::signing::Crypto;
use super::variables::Variables;
use crate::error::BackupError;
use crate::store::location::Location;
use crate::store::options::StoreOptions;
use kraftlog_core::internal::SavedText;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::{BackoffConfig, Certificate, ClientOptions, RetryConfig};
use reqwest::Url;
use std::sync::Arc;
use std::time::Duration;

/// A download may take any time while its bytes move. `http` has the time for an upload.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The first one that is set counts.
const ENDPOINT_NAMES: [&str; 3] = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"];
const REGION_NAMES: [&str; 2] = ["AWS_REGION", "AWS_DEFAULT_REGION"];
const VIRTUAL_HOSTED: &str = "AWS_VIRTUAL_HOSTED_STYLE_REQUEST";

/// The start of the names of the regions in a partition, and its domain. object_store knows only `amazonaws.com`.
const PARTITIONS: [(&str, &str); 2] = [("cn-", "amazonaws.com.cn"), ("eusc-", "amazonaws.eu")];

pub(super) fn client(
    location: &Location,
    bucket: &str,
    options: &StoreOptions,
    variables: &Variables,
) -> Result<AmazonS3, BackupError> {
    if Credentials::of(variables).needs_metadata_service() && !options.asks_metadata_service {
        return Err(BackupError::NoCredentials { name: location.to_string() });
    }

    let invalid = |why: String| BackupError::Settings { name: location.to_string(), why };
    let builder = builder(bucket, variables).map_err(invalid)?;
    builder.build().map_err(|error| invalid(variables.secrets().printable(&error.to_string())))
}

/// One sentence for each variable that has no effect, although the user will count on one.
pub(super) fn warnings(variables: &Variables) -> Vec<String> {
    let mut warnings = Vec::new();

    if variables.has("AWS_ROLE_ARN") && Credentials::of(variables) != Credentials::WebIdentity {
        warnings.push(
            "AWS_ROLE_ARN is not used: kraftlog takes that role only with AWS_WEB_IDENTITY_TOKEN_FILE, and without AWS_ACCESS_KEY_ID",
        );
    }
    if variables.has("AWS_SSE_CUSTOMER_KEY_BASE64")
        && variables.get("AWS_SERVER_SIDE_ENCRYPTION") != Some("sse-c")
    {
        warnings.push("AWS_SSE_CUSTOMER_KEY_BASE64 is not used: it needs AWS_SERVER_SIDE_ENCRYPTION=sse-c");
    }
    warnings.into_iter().map(str::to_owned).collect()
}

fn builder(bucket: &str, variables: &Variables) -> Result<AmazonS3Builder, String> {
    check_characters(variables)?;
    check_container(variables)?;
    let endpoint = endpoint(bucket, variables)?;

    let is_plain_http = endpoint.as_ref().is_some_and(|url| url.scheme() == "http");
    let backoff = BackoffConfig {
        init_backoff: Duration::from_millis(100),
        max_backoff: Duration::from_secs(3),
        base: 3.0,
    };
    let mut builder = AmazonS3Builder::new()
        .with_client_options(client_options(variables)?.with_allow_http(is_plain_http))
        .with_retry(RetryConfig { backoff, max_retries: 5, retry_timeout: SILENCE_MAX })
        // Not every server has the request that deletes many objects.
        .with_disable_bulk_delete(true);

    // The variables replace these defaults.
    builder = with_partition(builder, bucket, variables);
    if let Some(key) = variables.get("AWS_SSE_KMS_KEY_ID") {
        builder = builder.with_sse_kms_encryption(key);
    }
    for (name, value) in variables.iter() {
        if let Ok(key) = name.to_ascii_lowercase().parse() {
            builder = builder.with_config(key, value);
        }
    }

    Ok(builder.with_bucket_name(bucket).with_crypto_provider(Arc::new(Crypto)).with_http_connector(Connector))
}

/// object_store panics on a value that does not fit into a header or a URL.
fn check_characters(variables: &Variables) -> Result<(), String> {
    for (name, value) in variables.iter() {
        let is_in_request =
            ["KEY", "TOKEN", "REGION"].iter().any(|part| name.contains(part)) && !name.ends_with("_FILE");
        if is_in_request && !value.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!("{name} has a space or another character that it cannot have"));
        }

        let is_word = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        if REGION_NAMES.contains(&name) && !is_word {
            return Err(format!("{name} must be a name such as eu-central-1"));
        }
    }
    Ok(())
}

/// object_store would take the role of the machine, which can have other permissions than that of the container.
fn check_container(variables: &Variables) -> Result<(), String> {
    if Credentials::of(variables) == Credentials::Machine
        && variables.has("AWS_CONTAINER_CREDENTIALS_FULL_URI")
    {
        return Err(
            "AWS_CONTAINER_CREDENTIALS_FULL_URI needs AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE".to_owned()
        );
    }
    Ok(())
}

/// The server that the user has named.
fn endpoint(bucket: &str, variables: &Variables) -> Result<Option<Url>, String> {
    let named = ENDPOINT_NAMES.iter().filter_map(|name| Some((name, variables.get(name)?)));
    let urls = named.map(|(name, text)| parse_url(name, text).map(|url| (name, url)));
    let Some((name, url)) = urls.collect::<Result<Vec<_>, _>>()?.into_iter().next() else { return Ok(None) };

    // object_store would leave out the bucket, and the server would take the prefix for it.
    if variables.is_true(VIRTUAL_HOSTED) && !names_bucket(&url, bucket) {
        return Err(format!(
            "with {VIRTUAL_HOSTED}, {name} must have the bucket, as in https://{bucket}.HOST; or unset {VIRTUAL_HOSTED}"
        ));
    }
    Ok(Some(url))
}

fn parse_url(name: &str, text: &str) -> Result<Url, String> {
    // Without `@`, it has no user and no password.
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._:/[]".contains(&byte));
    let url = Url::parse(text).ok().filter(|url| is_plain && matches!(url.scheme(), "http" | "https"));

    url.ok_or_else(|| format!("{name} must have the form https://HOST:PORT"))
}

fn names_bucket(url: &Url, bucket: &str) -> bool {
    let after_bucket = url.domain().and_then(|host| host.strip_prefix(&bucket.to_ascii_lowercase()));
    let is_in_host =
        after_bucket.is_some_and(|rest| rest.starts_with('.') || (rest.is_empty() && bucket.contains('.')));

    match url.path().trim_matches('/') {
        "" => is_in_host,
        path => is_in_host || path.rsplit('/').next() == Some(bucket),
    }
}

fn client_options(variables: &Variables) -> Result<ClientOptions, String> {
    let options = ClientOptions::new().with_timeout_disabled().with_read_timeout(SILENCE_MAX);
    let Some(path) = variables.get("AWS_CA_BUNDLE") else { return Ok(options) };

    let pem = kraftlog_core::internal::read_file(path.as_ref())
        .map_err(|error| format!("AWS_CA_BUNDLE: {error}"))?;
    let certificates = Certificate::from_pem_bundle(SavedText::decode(&pem).text.as_bytes())
        .ok()
        .filter(|all| !all.is_empty());
    let certificates =
        certificates.ok_or_else(|| format!("AWS_CA_BUNDLE: {path} has no certificate in PEM"))?;

    Ok(certificates.into_iter().fold(options, ClientOptions::with_root_certificate))
}

/// Sets the endpoints for a region with another domain than `amazonaws.com`.
fn with_partition(builder: AmazonS3Builder, bucket: &str, variables: &Variables) -> AmazonS3Builder {
    let region = REGION_NAMES.iter().find_map(|name| variables.get(name)).unwrap_or_default();
    let Some((_, domain)) = PARTITIONS.iter().find(|(start, _)| region.starts_with(start)) else {
        return builder;
    };

    let in_host = if variables.is_true(VIRTUAL_HOSTED) { format!("{bucket}.") } else { String::new() };
    let service = if variables.is_true("AWS_USE_DUALSTACK_ENDPOINT") { "s3.dualstack" } else { "s3" };

    builder
        .with_endpoint(format!("https://{in_host}{service}.{region}.{domain}"))
        .with_config(AmazonS3ConfigKey::StsEndpoint, format!("https://sts.{region}.{domain}"))
}

#[cfg(test)]
#[path = "settings_tests.rs"]
mod tests;
