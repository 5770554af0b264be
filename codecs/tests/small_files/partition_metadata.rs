//! The module `partition_metadata`.

use kraftlog_codecs::partition_metadata::*;

#[test]
fn the_file_of_a_real_kafka_is_written_back_with_the_same_bytes() {
    let bytes = include_bytes!("../../../tests/fixtures/control-files/other/partition.metadata");
    let read = PartitionMetadata::parse(bytes).unwrap();
    assert_eq!(read, PartitionMetadata::CLUSTER_METADATA);
    assert_eq!(read.format().as_bytes(), bytes);
}

#[test]
fn the_error_shows_what_is_damaged() {
    for (text, shown) in [
        ("", "line 1 is missing, expected `version: <number>`"),
        ("version: 0\n", "line 2 is missing, expected `topic_id: <id other than zero>`"),
        ("version: x", "line 1: \"version: x\" is not `version: <number>`"),
        ("version:0\ntopic_id: A", "line 1: \"version:0\" is not `version: <number>`"),
        ("version: -1", "line 1: \"version: -1\" is not `version: <number>`"),
        (
            "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA",
            "line 2: \"topic_id: AAAAAAAAAAAAAAAAAAAAAA\" is not `topic_id: <id other than zero>`",
        ),
        ("version: 0\ntopic_id: AAAA", "line 2: \"topic_id: AAAA\" is not `topic_id: <id other than zero>`"),
    ] {
        assert_eq!(PartitionMetadata::parse(text.as_bytes()).unwrap_err().to_string(), shown, "{text:?}");
    }
}
