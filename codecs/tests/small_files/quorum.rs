//! The module `quorum`.

use kraftlog_codecs::quorum::*;

macro_rules! fixtures {
        ($($name:literal),* $(,)?) => {
            [$(($name, include_str!(concat!("../../../tests/fixtures/control-files/quorum-state/", $name)))),*]
        };
    }

#[test]
fn files_of_real_kafkas_are_written_back_with_the_same_bytes() {
    for (name, text) in fixtures![
        "v0-single-voter-leader-4.4.0",
        "v0-three-voters-broker-4.4.0",
        "v0-three-voters-follower-that-voted-4.4.0",
        "v0-three-voters-old-leader-4.4.0",
        "v1-broker-observer-4.3.1",
        "v1-broker-observer-4.4.0",
        "v1-first-start-no-leader-4.4.0",
        "v1-follower-that-voted-4.4.0-b",
        "v1-follower-that-voted-for-the-leader-4.4.0",
        "v1-leader-4.0.2",
        "v1-leader-4.2.1",
        "v1-leader-4.4.0",
        "v1-no-leader-4.4.0",
        "v1-observer-that-knows-no-voters-4.4.0",
        "v1-resigned-leader-4.4.0",
    ] {
        let state = QuorumState::parse(text.as_bytes()).unwrap();
        assert_eq!(state.format(), text, "{name}");
        assert_eq!(state.version_data.version(), if name.starts_with("v0") { 0 } else { 1 });
        assert_eq!(state.voted.is_some(), name.contains("voted"), "{name}");
    }
}

#[test]
fn every_value_is_read_and_written_in_its_member() {
    let v1 = "{\"leaderId\":-1,\"leaderEpoch\":7,\"votedId\":3,\
                  \"votedDirectoryId\":\"ESIzRFVmd4iZqrvM3e7_AA\",\"data_version\":1}";
    let directory_id = "ESIzRFVmd4iZqrvM3e7_AA".parse().unwrap();
    let state = QuorumState {
        leader_id: None,
        leader_epoch: 7,
        voted: Some(Vote { id: 3, directory_id }),
        version_data: VersionData::V1,
    };
    assert_eq!(QuorumState::parse(v1.as_bytes()).unwrap(), state);
    assert_eq!(state.format(), v1);
    let v0 = "{\"clusterId\":\"\",\"leaderId\":3,\"leaderEpoch\":7,\"votedId\":-1,\"appliedOffset\":0,\
                  \"currentVoters\":[{\"voterId\":3},{\"voterId\":4}],\"data_version\":0}";
    let state = QuorumState {
        leader_id: Some(3),
        leader_epoch: 7,
        voted: None,
        version_data: VersionData::V0 {
            cluster_id: String::new(),
            applied_offset: 0,
            current_voters: vec![3, 4],
        },
    };
    assert_eq!(QuorumState::parse(v0.as_bytes()).unwrap(), state);
    assert_eq!(state.format(), v0);
}

#[test]
fn unusual_files_that_kafka_accepts_are_accepted() {
    let plain = QuorumState::parse(
            br#"{"leaderId":1,"leaderEpoch":2,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
        );
    for text in [
        // Another order, spaces, an unknown member, text after the value, and more lines.
        r#" { "data_version" : 1, "votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","votedId":-1,"leaderEpoch":2,"leaderId":1,"x":[{}]} trailing"#,
        "{\"leaderId\":1,\"leaderEpoch\":2,\"votedId\":-1,\"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":65537}\nsecond line",
    ] {
        assert_eq!(QuorumState::parse(text.as_bytes()), plain, "{text}");
    }
    let v0 = br#"{"clusterId":"","leaderId":1,"leaderEpoch":2,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":"7","extra":1}"#;
    assert_eq!(QuorumState::parse(v0).unwrap().version_data.version(), 0, "no number is version 0");
}

#[test]
fn an_unknown_version_is_refused_and_shown() {
    let text = br#"{"leaderId":-1,"leaderEpoch":2,"votedId":-1,"data_version":2}"#;
    let error = QuorumState::parse(text).unwrap_err();
    assert_eq!(error, QuorumStateError::UnsupportedVersion { version: 2 });
    assert!(error.to_string().contains("version 2 is not known, known are 0 to 1"), "{error}");
}

#[test]
fn damage_is_named() {
    for (text, shown) in [
        ("", "the file is empty"),
        ("\n{}", "the JSON does not end in line 1, and Kafka reads only that line"),
        ("[]", "not a JSON object"),
        (r#"{"leaderId":-1,"leaderEpoch":2,"votedId":-1}"#, "no member data_version"),
        (r#"{"leaderEpoch":2,"votedId":-1,"data_version":1}"#, "no member leaderId"),
        (
            r#"{"leaderId":-1,"leaderEpoch":-5,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
            "leaderEpoch is -5, expected a 32-bit number, at least 0",
        ),
        (
            r#"{"leaderId":-2,"leaderEpoch":5,"votedId":-1,"data_version":1}"#,
            "leaderId is -2, expected a 32-bit number, at least -1",
        ),
        (
            r#"{"leaderId":"1","leaderEpoch":5,"votedId":-1,"data_version":1}"#,
            "leaderId is \"1\", expected a 32-bit number, at least -1",
        ),
        (
            r#"{"leaderId":1,"leaderEpoch":2147483648,"votedId":-1,"data_version":1}"#,
            "leaderEpoch is 2147483648, expected a 32-bit number, at least 0",
        ),
        (
            r#"{"leaderId":1,"leaderEpoch":1.0,"votedId":-1,"data_version":1}"#,
            "leaderEpoch is 1.0, expected a 32-bit number, at least 0",
        ),
        (
            r#"{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"x","data_version":1}"#,
            "votedDirectoryId is \"x\", expected a base64 id of 22 characters",
        ),
        (
            r#"{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":null,"data_version":0}"#,
            "currentVoters is null, expected an array",
        ),
        (
            r#"{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{}],"data_version":0}"#,
            "no member voterId",
        ),
    ] {
        let error = QuorumState::parse(text.as_bytes()).unwrap_err();
        assert!(matches!(error, QuorumStateError::Invalid { .. }), "{text}");
        assert_eq!(error.to_string(), shown, "{text}");
    }
    for bytes in [&b"{\"leaderId\":1,"[..], &[0; 16], &[0xff, b'{'], "[".repeat(100_000).as_bytes()] {
        let error = QuorumState::parse(bytes).unwrap_err();
        assert!(
            matches!(error, QuorumStateError::Invalid { what: QuorumStateFault::NotJson { .. } }),
            "{error}"
        );
    }
}
