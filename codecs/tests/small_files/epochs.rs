//! The module `epochs`.

use kraftlog_codecs::epochs::*;

fn entry(epoch: i32, start_offset: i64) -> EpochEntry {
    EpochEntry { epoch, start_offset }
}

#[test]
fn files_of_a_real_kafka_are_written_back_with_the_same_bytes() {
    let files: [(&[u8], usize, EpochEntry); 3] = [
        (
            include_bytes!(
                "../../../tests/fixtures/control-files/leader-epoch-checkpoint/cut-at-log-start-4.4.0"
            ),
            4,
            entry(10, 778),
        ),
        (
            include_bytes!("../../../tests/fixtures/control-files/leader-epoch-checkpoint/many-epochs-4.4.0"),
            8,
            entry(2, 0),
        ),
        (
            include_bytes!("../../../tests/fixtures/control-files/leader-epoch-checkpoint/two-epochs-4.0.2"),
            2,
            entry(1, 0),
        ),
    ];
    for (bytes, count, first) in files {
        let entries = parse(bytes).unwrap();
        assert_eq!((entries.len(), entries[0]), (count, first));
        assert_eq!(format(&entries).as_bytes(), bytes);
    }
}

#[test]
fn a_new_log_has_an_empty_list() {
    let zero_length = include_bytes!(
        "../../../tests/fixtures/control-files/leader-epoch-checkpoint/zero-length-new-log-4.4.0"
    );
    assert_eq!(parse(zero_length), Ok(vec![]));
    assert_eq!(parse(include_bytes!("../../../tests/cases/epoch-b.txt")), Ok(vec![]));
    assert_eq!(parse(b"0\n0\n"), Ok(vec![]));
    assert_eq!(format(&[]), "0\n0\n");
}

#[test]
fn the_error_for_a_damaged_file_contains_the_line_and_its_text() {
    let shown = |bytes: &[u8]| parse(bytes).unwrap_err().to_string();
    assert_eq!(
        shown(include_bytes!("../../../tests/cases/epoch-c.txt")),
        "line 2: the file should have 3 entries, but has 2"
    );
    assert_eq!(
        shown(include_bytes!("../../../tests/cases/epoch-d.txt")),
        "line 4: \"aa\" is not an epoch and an offset with a space"
    );
    assert_eq!(
        shown(include_bytes!("../../../tests/cases/epoch-e.txt")),
        "line 4: \"1 0\" is not larger than the previous entry, epoch 2 at offset 3"
    );
    let nul = shown(&[0; 16]);
    assert!(nul.starts_with("line 1: \"\\u{0}") && nul.ends_with("is not a version number"), "{nul}");
    assert_eq!(
        parse(include_bytes!("../../../tests/cases/epoch-f.txt")),
        Ok(vec![entry(1, 0), entry(5, 900)]),
        "only the log shows that offset 900 does not exist"
    );
}

#[test]
fn an_unknown_version_is_not_reported_as_damage() {
    let error = parse(include_bytes!("../../../tests/cases/epoch-h.txt")).unwrap_err();
    assert_eq!(error, EpochsError::UnknownVersion { version: 9 });
}

#[test]
fn numbers_out_of_range_and_malformed_lines_are_refused() {
    for text in [
        "0\n1\n-1 0\n",
        "0\n1\n1 -5\n",
        "0\n1\n2147483648 0\n",
        "0\n1\n1 9223372036854775808\n",
        "0\n1\n1\n",
        "0\n1\n1 2 3\n",
        "0\n1\n1 2\n\n",
        "0\n-1\n",
        "0\n2147483647\n",
        "0\n2\n1 5\n2 5\n",
        "0\n2\n1 5\n1 6\n",
    ] {
        assert!(parse(text.as_bytes()).is_err(), "{text:?}");
    }
    assert_eq!(parse(b"0\r\n1\r\n1 2\r\n"), Ok(vec![entry(1, 2)]), "line ends of another system");
}
