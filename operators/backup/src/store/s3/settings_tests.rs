//! Which settings the variables give. No test here sends a request.

use super::*;

type Pairs<'a> = &'a [(&'a str, &'a str)];

const KEYS: Pairs<'_> = &[("AWS_ACCESS_KEY_ID", "test"), ("AWS_SECRET_ACCESS_KEY", "test")];
const LOOPBACK: Pairs<'_> =
    &[("AWS_ENDPOINT_URL", "http://127.0.0.1:1"), ("AWS_METADATA_ENDPOINT", "http://127.0.0.1:1")];

fn built(parts: &[Pairs<'_>], asks_metadata_service: bool) -> Result<AmazonS3, BackupError> {
    let variables = Variables::new([LOOPBACK, &parts.concat()].concat());
    let location = Location::S3 { bucket: "b".to_owned(), prefix: String::new() };
    client(&location, "b", &StoreOptions { asks_metadata_service }, &variables)
}

fn setting(pairs: Pairs<'_>, key: &str) -> Option<String> {
    builder("b", &Variables::new([KEYS, pairs].concat())).unwrap().get_config_value(&key.parse().unwrap())
}

#[test]
fn without_keys_there_is_no_client_unless_it_may_ask_the_metadata_service() {
    for partly in
        [&[][..], &[("AWS_ACCESS_KEY_ID", "test")], &[("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "/x")]]
    {
        assert!(matches!(built(&[partly], false), Err(BackupError::NoCredentials { .. })), "{partly:?}");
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
        let text = built(&[KEYS, &[(name, value)]], false).unwrap_err().to_string();
        assert!(text.contains(name) && !text.contains("hid"), "{text}");
    }
}

/// A user saw: "backed up in s3://lock/plain", and the objects were in the bucket `plain`.
#[test]
fn with_virtual_hosts_the_endpoint_must_have_the_bucket() {
    for (url, has_bucket) in [
        ("http://127.0.0.1:1", false),
        ("https://s3.example", false),
        ("https://big.s3.example", false),
        ("https://b", false),
        ("https://s3.example/other", false),
        ("https://b.s3.example:9000/", true),
        ("http://127.0.0.1:1/b", true),
    ] {
        for name in ENDPOINT_NAMES {
            let refusal =
                |hosted| builder("b", &Variables::new([(name, url), (VIRTUAL_HOSTED, hosted)])).err();

            assert_eq!(refusal("Yes").is_none(), has_bucket, "{name} {url}");
            assert_eq!(refusal("false"), None);
        }
    }
}

#[test]
fn a_kms_key_alone_turns_on_its_encryption() {
    let key = ("AWS_SSE_KMS_KEY_ID", "alias/backups");
    let kind = |pairs: Pairs<'_>| setting(pairs, "aws_server_side_encryption");

    assert_eq!(kind(&[]), None);
    assert_eq!(kind(&[key]).unwrap(), "aws:kms");
    assert_eq!(kind(&[key, ("AWS_SERVER_SIDE_ENCRYPTION", "aws:kms:dsse")]).unwrap(), "aws:kms:dsse");
}

#[test]
fn the_region_chooses_the_domain_unless_an_endpoint_is_named() {
    let (china, europe) = (("AWS_REGION", "cn-north-1"), ("AWS_DEFAULT_REGION", "eusc-de-east-1"));

    for (pairs, key, url) in [
        (&[china, europe][..], "aws_endpoint", "https://s3.cn-north-1.amazonaws.com.cn"),
        (&[china, (VIRTUAL_HOSTED, "1")], "aws_endpoint", "https://b.s3.cn-north-1.amazonaws.com.cn"),
        (&[europe], "aws_endpoint_url_sts", "https://sts.eusc-de-east-1.amazonaws.eu"),
        (&[china, LOOPBACK[0]], "aws_endpoint", "http://127.0.0.1:1"),
        (
            &[china, ("AWS_ENDPOINT_URL_STS", "https://127.0.0.1:1")],
            "aws_endpoint_url_sts",
            "https://127.0.0.1:1",
        ),
    ] {
        assert_eq!(setting(pairs, key).unwrap(), url);
    }
    assert_eq!(setting(&[("AWS_REGION", "eu-central-1")], "aws_endpoint"), None);
}

#[test]
fn a_container_never_gets_the_role_of_its_machine_by_mistake() {
    let uri: Pairs<'_> = &[("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:1")];
    let token = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";

    assert!(built(&[uri], true).unwrap_err().to_string().contains(token));
    assert!(built(&[uri, &[(token, "token")]], true).is_ok());
    assert!(built(&[uri, KEYS], false).is_ok());
}

#[test]
fn a_role_or_a_key_without_effect_gets_a_warning() {
    let (role, token) = (("AWS_ROLE_ARN", "arn:aws:iam::1:role/r"), ("AWS_WEB_IDENTITY_TOKEN_FILE", "token"));
    let key = ("AWS_SSE_CUSTOMER_KEY_BASE64", "a2V5");
    let count = |parts: &[Pairs<'_>]| warnings(&Variables::new(parts.concat())).len();

    assert_eq!(
        [count(&[KEYS, &[role]]), count(&[KEYS, &[role, token]]), count(&[&[role]]), count(&[&[key]])],
        [1; 4]
    );
    assert_eq!(count(&[&[role, token, key, ("AWS_SERVER_SIDE_ENCRYPTION", "sse-c")]]), 0);
}
