//! The module `meta_properties`.

use kraftlog_codecs::meta_properties::*;
use kraftlog_codecs::properties::PropertiesError;

macro_rules! fixture {
    ($name:literal) => {
        &include_bytes!(concat!("../../../tests/fixtures/control-files/meta.properties/", $name))[..]
    };
}

fn date_line(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).unwrap().lines().nth(1).unwrap().strip_prefix('#').unwrap()
}

#[test]
fn files_of_real_kafkas_are_written_back_with_the_same_bytes() {
    for (bytes, version, node_id) in [
        (fixture!("nodir-given"), MetaVersion::V1, 1),
        (fixture!("nodir-rewritten-by-4.4.0"), MetaVersion::V1, 1),
        (fixture!("v0-rewritten-by-4.4.0"), MetaVersion::V0, 1),
        (fixture!("v1-broker-4.4.0"), MetaVersion::V1, 4),
        (fixture!("v1-formatted-4.0.2"), MetaVersion::V1, 1),
        (fixture!("v1-formatted-4.2.1"), MetaVersion::V1, 1),
        (fixture!("v1-formatted-4.3.1"), MetaVersion::V1, 1),
        (fixture!("v1-formatted-4.4.0"), MetaVersion::V1, 1),
    ] {
        let meta = MetaProperties::parse(bytes).unwrap();
        assert_eq!((meta.version, meta.node_id), (version, Some(node_id)));
        assert_eq!(meta.cluster_id.as_deref(), Some("Q3Bu0TqZTxKyZfXkL9b2Hg"));
        let written = meta.encode(date_line(bytes));
        assert_eq!(String::from_utf8_lossy(&written), String::from_utf8_lossy(bytes));
    }
}

#[test]
fn a_completed_version_0_file_has_the_same_bytes_as_kafkas() {
    let mut meta = MetaProperties::parse(fixture!("v0-given")).unwrap();
    assert_eq!(meta.directory_id, None);
    meta.directory_id = Some("8eXma7bhS14I4REbOO302g".parse().unwrap());
    let rewritten = fixture!("v0-rewritten-by-4.4.0");
    assert_eq!(meta.encode(date_line(rewritten)), rewritten);
}

#[test]
fn an_empty_file_is_damage_and_not_version_0() {
    for bytes in [&b""[..], b"#\n#Mon Nov 30 20:47:25 UTC 2026\n", b"\n \n! x", b"# a\\\n"] {
        let error = MetaProperties::parse(bytes).unwrap_err();
        assert_eq!(error, MetaPropertiesError::EmptyMetaProperties);
    }
}

#[test]
fn the_version_decides_which_keys_are_required() {
    let parse = |text: &str| MetaProperties::parse(text.as_bytes());
    assert_eq!(parse("version=1\nnode.id=1"), Err(MetaPropertiesError::ClusterIdMissing));
    let v2 = parse("version=2\nnode.id=1").unwrap();
    assert_eq!((v2.version, v2.cluster_id, v2.node_id), (MetaVersion::V2, None, Some(1)));
    let error = parse("version=3\nnode.id=1\ncluster.id=Jk01gj4RQRegVl2GLqYuTg").unwrap_err();
    assert_eq!(error, MetaPropertiesError::UnsupportedMetaVersion { version: 3 });
    assert!(error.to_string().contains("version 3 is not known, known are 0 to 2"), "{error}");
    let error = parse("version=2\ncluster.id=Jk01gj4RQRegVl2GLqYuTg").unwrap_err();
    assert_eq!(error, MetaPropertiesError::MissingKey { key: "node.id", version: 2 });
    let error = parse("version=1\ncluster.id=x\nbroker.id=1").unwrap_err();
    assert_eq!(error.kafka_text(), "Failed to find node.id");
    let error = parse("version=one\nnode.id=1\ncluster.id=x").unwrap_err();
    assert_eq!(error.to_string(), "version is \"one\", expected a number");
    assert_eq!(error.kafka_text(), "Invalid meta.properties version string 'one'");
    assert_eq!(parse("version=-1").unwrap_err().kafka_text(), "Unknown meta.properties version number -1");
    let v0 = parse("cluster.id=x").unwrap();
    assert_eq!((v0.version, v0.node_id), (MetaVersion::V0, None));
    assert_eq!(parse("version= 1 \nnode.id=1\ncluster.id=").unwrap().version, MetaVersion::V1);
}

#[test]
fn carriage_returns_are_ignored_and_spaces_are_shown_in_errors() {
    let crlf = MetaProperties::parse(include_bytes!("../../../tests/cases/meta-crlf.properties")).unwrap();
    assert_eq!(crlf.cluster_id.as_deref(), Some("Jk01gj4RQRegVl2GLqYuTg"));
    assert_eq!(crlf.node_id, Some(1));
    let error = MetaProperties::parse(include_bytes!("../../../tests/cases/meta-trailing-nodeid.properties"))
        .unwrap_err();
    assert_eq!(error.to_string(), "node.id is \"1 \", expected a number");
    assert_eq!(error.kafka_text(), "Unable to read node.id as a base-10 number.");
    let blank =
        MetaProperties::parse(include_bytes!("../../../tests/cases/meta-trailing-clusterid.properties"))
            .unwrap();
    assert_eq!(blank.cluster_id.as_deref(), Some("Jk01gj4RQRegVl2GLqYuTg "), "not trimmed");
}

#[test]
fn the_error_shows_a_bad_directory_id_or_escape() {
    let error = MetaProperties::parse(b"version=1\nnode.id=1\ncluster.id=x\ndirectory.id=a\\tb").unwrap_err();
    assert_eq!(error.to_string(), "directory.id is \"a\\tb\", expected a base64 id of 22 characters");
    let error = MetaProperties::parse(b"version=1\nnode.id=\\u00g1\n").unwrap_err();
    assert_eq!(error, MetaPropertiesError::NotProperties { cause: PropertiesError::BadEscape { line: 2 } });
}
