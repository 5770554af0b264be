//! Answers of S3 that the real server of the tests does not give, and the settings of a bucket.

use super::staged_s3::StagedS3;
use super::{add_large_records, place};
use crate::observe::quorum::quorum;
use crate::support::{Place, Ran};
use std::process::Command;
use std::time::Duration;

const BACK_UP: &str = "backup late --to s3://bucket/prod --no-encryption";
const VERIFY: &str = "verify s3://bucket/prod";

fn ran(command: &mut Command) -> Ran {
    command.output().unwrap().into()
}

/// A user saw: "check AWS_ENDPOINT_URL and the network" from each command, for one key with two slashes.
#[test]
fn foreign_keys_stop_nothing_and_cost_one_request_for_a_thousand() {
    let (place, s3) = (place(), StagedS3::start());
    let run = |line| ran(&mut s3.command(&place, line));
    run(BACK_UP).expect(0, "backed up");

    let manifest = s3.state().objects.keys().last().unwrap().replace("001134_", "099999_");
    let odd = [
        "prod/../x",
        "prod/./x",
        "prod/",
        "prod/a\u{1}b",
        "prod/a&#0;b",
        "prod/a&#x1b;b",
        "prod/a&#13;",
        "prod/a&amp;b",
    ];
    let like_ours = [format!("{manifest}/"), format!("{manifest} "), manifest.replacen('/', "//", 1)];
    // No key of the first two pages is left.
    let many = (0..2100).map(|count| format!("prod//notes-{count}.txt"));
    let keys = odd.map(str::to_owned).into_iter().chain(like_ours).chain(many);
    s3.state().objects.extend(keys.map(|key| (key, Vec::new())));

    run("backup late --to s3://bucket/prod --no-encryption --keep 30d").expect(0, "");
    run("restore -c F --from s3://bucket/prod --yes").expect(0, "Restored");
    s3.state().requests.clear();
    run(VERIFY).expect(0, "1 backup(s)");
    assert_eq!(s3.state().requests.iter().filter(|head| head.contains("list-type=2")).count(), 3);
}

#[test]
fn a_refusal_has_the_message_of_the_server_and_is_not_repeated() {
    let (place, s3) = (place(), StagedS3::start());

    for (status, code, message, advice) in [
        (403, "AccessDenied", "not authorized to perform: kms:GenerateDataKey", "check the KMS key"),
        (403, "QuotaExceeded", "The quota is used up", "the bucket is full"),
        (400, "InvalidToken", "It is malformed", "check AWS_ACCESS_KEY_ID"),
    ] {
        s3.refuse("PUT", status, code, &format!("{message} test-secret my-token"));
        s3.state().requests.clear();

        let refused = ran(s3.command(&place, BACK_UP).env("AWS_SESSION_TOKEN", "my-token"));
        refused.expect(3, &format!("{status} {code}: \"{message} (hidden) (hidden)\"")).expect(3, advice);
        assert_eq!(s3.state().requests.iter().filter(|head| head.starts_with("PUT")).count(), 1);
    }
}

#[test]
fn an_archive_in_cold_storage_is_asked_for_once_and_is_read_after_its_restore() {
    let (place, s3) = (place(), StagedS3::start());
    let run = |line| ran(&mut s3.command(&place, line));
    run("backup late --to s3://bucket/one.tar.gz --no-encryption").expect(0, "backed up");

    s3.refuse("GET", 403, "InvalidObjectState", "Not valid for the storage class");
    s3.state().requests.clear();
    let refused = run("verify s3://bucket/one.tar.gz").expect(3, "RestoreObject");
    assert!(!refused.err.contains("credentials") && !refused.err.contains("damaged"), "{}", refused.err);
    assert_eq!(s3.state().requests.len(), 1);

    s3.state().staged = None;
    run("verify s3://bucket/one.tar.gz").expect(0, "sound");
}

#[test]
fn a_huge_answer_is_not_kept() {
    let (place, s3) = (Place::empty(), StagedS3::start());
    s3.state().staged = Some(("GET", 200, " ".repeat(17 << 20)));

    ran(&mut s3.command(&place, VERIFY)).expect(3, "the answer has more than");
}

#[test]
fn settings_that_would_be_ignored_are_refused_or_used_or_named() {
    let (place, s3) = (place(), StagedS3::start());
    let with = |line, name, value| ran(s3.command(&place, line).env(name, value));

    with(BACK_UP, "AWS_VIRTUAL_HOSTED_STYLE_REQUEST", "true")
        .expect(2, "or unset AWS_VIRTUAL_HOSTED_STYLE_REQUEST");
    assert_eq!(s3.state().requests.len(), 0);

    with(BACK_UP, "AWS_SSE_KMS_KEY_ID", "alias/backups").expect(0, "backed up");
    let upload = s3.state().requests.iter().find(|head| head.starts_with("PUT")).cloned().unwrap();
    assert!(upload.contains("encryption: aws:kms") && upload.contains("key-id: alias/backups"), "{upload}");

    for line in [BACK_UP, VERIFY] {
        with(line, "AWS_ROLE_ARN", "arn:aws:iam::1:role/r").expect(0, "warning: AWS_ROLE_ARN is not used");
    }
}

/// The mock also stands for the service that gives credentials to a container.
#[test]
fn a_failure_to_get_credentials_is_not_blamed_on_the_bucket() {
    let (place, s3) = (Place::empty(), StagedS3::start());
    let without_keys = || {
        let mut command = s3.command(&place, "verify s3://bucket/one.tar.gz --aws-metadata-service");
        command.env_remove("AWS_ACCESS_KEY_ID").env_remove("AWS_SECRET_ACCESS_KEY");
        command
    };

    let mut role = without_keys();
    role.env("AWS_ROLE_ARN", "arn:aws:iam::1:role/r").env("AWS_WEB_IDENTITY_TOKEN_FILE", "no-token");
    ran(&mut role).expect(3, "none came from STS").expect(3, "check AWS_WEB_IDENTITY_TOKEN_FILE");

    let mut pod = without_keys();
    pod.env("AWS_CONTAINER_CREDENTIALS_FULL_URI", format!("{}/credentials", s3.url));
    ran(&mut pod).expect(2, "needs AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    assert_eq!(s3.state().requests.len(), 0);

    pod.env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", place.write("token", "of-the-pod"));
    ran(&mut pod)
        .expect(3, "could not get the credentials")
        .expect(3, "the service for containers answers 404");
}

/// The client cannot tell a slow link from a late answer.
#[test]
fn a_large_upload_may_take_longer_than_the_silence_of_a_server() {
    let (place, s3) = (Place::empty(), StagedS3::start());
    let leader = quorum(&place, "leader");
    add_large_records(&leader, 60);
    s3.state().large_delay = Duration::from_secs(3);

    let mut command = s3.command(&place, "backup leader --to s3://bucket/prod --no-encryption");
    ran(command.env("AWS_READ_TIMEOUT", "2s")).expect(0, "backed up");
    assert!(s3.state().objects.values().any(|bytes| bytes.len() > 1 << 20));
}
