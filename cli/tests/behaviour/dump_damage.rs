//! `kraftlog dump` of damaged and unusual files. Most tests reproduce what an operator saw; the inputs are in
//! `tests/cases`.

use super::support::{Place, Ran, case_bytes, kraftlog};
use serde_json::Value;
use std::fs;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::Stdio;

fn case(name: &str) -> Vec<u8> {
    case_bytes(&format!("{name}.hex"))
}

fn write_log(place: &Place, bytes: &[u8]) -> PathBuf {
    place.write("00000000000000000000.log", bytes)
}

/// Dumps the only file of a directory, and checks that this changes nothing.
fn dump(args: &[&str], path: &Path) -> Ran {
    let before = fs::read(path).unwrap();
    let ran = kraftlog().args(["dump", "--show-secrets"]).args(args).arg(path).output().unwrap().into();
    assert_eq!(fs::read(path).unwrap(), before, "dump changed the file");
    let files = fs::read_dir(path.parent().unwrap()).unwrap().count();
    assert_eq!(files, 1, "dump created a file");
    ran
}

fn json(path: &Path) -> Ran {
    dump(&["--output", "json"], path)
}

fn base_offsets(dumped: &Ran) -> Vec<i64> {
    dumped.lines("batch").iter().map(|batch| batch["baseOffset"].as_i64().unwrap()).collect()
}

#[test]
fn an_incomplete_last_batch_after_an_unexpected_restart_is_reported() {
    let complete = case("fx-log");
    assert_eq!(complete.len(), 378);
    for (len, valid, batches) in [
        (377, 284, 3),
        (300, 284, 3),
        (296, 284, 3),
        (295, 284, 3),
        (292, 284, 3),
        (285, 284, 3),
        (284, 284, 3),
        (91, 91, 1),
        (90, 0, 0),
        (11, 0, 0),
        (1, 0, 0),
        (0, 0, 0),
    ] {
        let place = Place::empty();
        let path = write_log(&place, &complete[..len]);
        let dumped = json(&path);
        let end = &dumped.lines("end")[0];
        assert_eq!(dumped.lines("batch").len(), batches, "{len} bytes");
        assert_eq!((&end["validBytes"], &end["trailingBytes"]), (&valid.into(), &(len - valid).into()));
        if len == valid {
            assert_eq!((dumped.code, dumped.err.as_str()), (0, ""), "{len} bytes");
            assert!(end.get("error").is_none(), "{end}");
        } else {
            assert_eq!((dumped.code, end["error"].as_str()), (1, Some("TornTail")), "{len} bytes");
            assert!(dumped.err.contains("TornTail") && dumped.err.contains(&format!("at byte {valid};")));
            let text = dump(&[], &path);
            assert_eq!(text.code, 1);
            assert!(text.out.contains(&format!("Found {} invalid bytes at the end", len - valid)));
        }
    }
}

#[test]
fn the_batches_after_one_with_a_wrong_checksum_are_shown() {
    let mut bytes = case("fx-log");
    bytes[160] = 0xff;
    let place = Place::empty();
    let path = write_log(&place, &bytes);
    let dumped = json(&path);
    assert_eq!(dumped.code, 1);
    assert_eq!(base_offsets(&dumped), [0, 1, 3, 4]);
    let valid: Vec<_> = dumped.lines("batch").iter().map(|batch| batch["valid"].as_bool().unwrap()).collect();
    assert_eq!(valid, [true, false, true, true]);
    let offsets: Vec<_> = dumped.lines("record").iter().map(|r| r["offset"].as_i64().unwrap()).collect();
    assert_eq!(offsets, [0, 3, 4, 5, 6], "records of the invalid batch are not decoded");
    for fact in ["CorruptBatch", "position 91", "base offset 1", "stored checksum", "computed"] {
        assert!(dumped.err.contains(fact), "{fact}: {}", dumped.err);
    }
    assert!(dump(&[], &path).out.contains("position: 193"));
}

#[test]
fn short_files_of_random_bytes_or_zeros_do_not_hang_the_dump() {
    let mut random = 0x2545_f491_4f6c_dd1d_u64;
    for len in 1..=60usize {
        for zero in [true, false] {
            let bytes: Vec<u8> = (0..len)
                .map(|_| {
                    random ^= random << 13;
                    random ^= random >> 7;
                    random ^= random << 17;
                    if zero { 0 } else { random.to_be_bytes()[0] }
                })
                .collect();
            let place = Place::empty();
            let dumped = json(&write_log(&place, &bytes));
            assert_eq!((dumped.code, dumped.lines("batch").len()), (1, 0), "{bytes:?}");
            assert!(dumped.err.contains("TornTail: "), "{}", dumped.err);
        }
    }
}

#[test]
fn the_batch_after_one_with_a_damaged_length_is_found() {
    for length in [0i32, -12, i32::MAX, 60, 83, 170] {
        let mut bytes = case("fx-log");
        bytes[201..205].copy_from_slice(&length.to_be_bytes());
        let place = Place::empty();
        let dumped = json(&write_log(&place, &bytes));
        assert_eq!(dumped.code, 1, "length {length}");
        let good: Vec<i64> = dumped
            .lines("batch")
            .iter()
            .filter(|batch| batch["valid"] == true)
            .map(|batch| batch["baseOffset"].as_i64().unwrap())
            .collect();
        assert_eq!(good, [0, 1, 4], "length {length}: {}", dumped.err);
        assert!(dumped.err.contains("CorruptBatch") && dumped.err.contains("position 193"), "{}", dumped.err);
        let end = &dumped.lines("end")[0];
        assert_eq!((end["validBytes"].as_u64(), end["trailingBytes"].as_u64()), (Some(378), Some(0)));
    }
}

#[test]
fn control_records_are_shown_with_the_type_from_their_key() {
    let mut bytes = case("fx-log");
    bytes.extend(case("log-control-99"));
    let place = Place::empty();
    let path = write_log(&place, &bytes);
    let dumped = json(&path);
    assert_eq!(dumped.code, 0, "{}", dumped.err);
    let controls: Vec<Value> =
        dumped.lines("record").into_iter().filter(|record| record["control"] == true).collect();
    let seen: Vec<_> = controls.iter().map(|r| (r["offset"].as_i64(), r["typeId"].as_i64())).collect();
    assert_eq!(seen, [(Some(0), Some(2)), (Some(3), Some(2)), (Some(7), Some(99))]);
    assert_eq!(controls[0]["type"], "LEADER_CHANGE");
    assert_eq!(controls[0]["data"]["leaderId"], 1);
    assert_eq!(controls[0]["data"]["voters"][0]["voterId"], 1);
    assert_eq!(controls[0]["data"]["grantingVoters"][0]["voterId"], 1);
    let text = dump(&[], &path);
    assert_eq!(text.code, 0);
    assert!(text.out.contains("| offset: 7") && text.out.contains("control type 99"), "{}", text.out);
    assert_eq!(text.out.matches("LeaderChange: ").count(), 2);
}

#[test]
fn records_of_a_newer_release_are_shown_after_a_downgrade() {
    for (name, kind, id, version, hex) in [
        ("log-unknown-type", "UNKNOWN", 120, 0, true),
        ("log-unknown-version", "FEATURE_LEVEL_RECORD", 12, 9, true),
        ("log-mv99", "FEATURE_LEVEL_RECORD", 12, 0, false),
    ] {
        let mut bytes = case("fx-log");
        bytes.extend(case(name));
        let place = Place::empty();
        let path = write_log(&place, &bytes);
        let dumped = json(&path);
        assert_eq!(dumped.code, 0, "{name}: {}", dumped.err);
        let record = dumped.lines("record").into_iter().find(|record| record["offset"] == 7).unwrap();
        assert_eq!(
            (&record["type"], &record["typeId"], &record["version"]),
            (&kind.into(), &id.into(), &version.into())
        );
        assert_eq!(record["value"].is_string(), hex, "{record}");
        let text = dump(&[], &path);
        assert_eq!(text.code, 0);
        let line = text.out.lines().find(|line| line.starts_with("| offset: 7 ")).unwrap();
        match name {
            "log-unknown-type" => assert!(line.contains("\"type\":120,\"version\":0,\"hex\":\""), "{line}"),
            "log-unknown-version" => {
                assert!(
                    line.contains("\"type\":\"FEATURE_LEVEL_RECORD\",\"version\":9,\"hex\":\""),
                    "{line}"
                );
            }
            _ => assert!(line.contains("\"featureLevel\":99"), "{line}"),
        }
    }
}

#[test]
fn a_snapshot_with_an_unknown_metadata_version_is_shown() {
    let place = Place::empty();
    let dumped = json(&place.write("00000000000000000000-0000000000.checkpoint", case("zero-mv99")));
    assert_eq!((dumped.code, dumped.err.as_str()), (0, ""));
    assert!(dumped.lines("record").iter().any(|record| record["data"]["featureLevel"] == 99));
}

#[test]
fn valid_snapshots_are_dumped_without_errors_under_any_name() {
    let checkpoint = case("fx-snapshot-4-2");
    let texts: Vec<(String, String)> = [
        ("00000000000000000004-0000000002.checkpoint", &checkpoint),
        ("00000000000000000000-0000000000.checkpoint", &case("fx-zero-checkpoint")),
        ("bootstrap.checkpoint", &case("fx-bootstrap")),
        ("x.bin", &checkpoint),
    ]
    .into_iter()
    .map(|(name, bytes)| {
        let place = Place::empty();
        let path = place.write(name, bytes);
        let dumped = dump(&[], &path);
        assert_eq!((dumped.code, dumped.err.as_str()), (0, ""), "{name}");
        assert!(!dumped.out.to_lowercase().contains("error"), "{}", dumped.out);
        let records: Vec<&str> = dumped.out.lines().filter(|line| line.contains("ffset: ")).collect();
        let head = records.iter().find(|line| line.starts_with("Snapshot")).copied().unwrap_or_default();
        let rest = records.into_iter().filter(|line| !line.starts_with("Snapshot")).collect::<Vec<_>>();
        (head.to_owned(), rest.join("\n"))
    })
    .collect();
    assert_eq!(texts[0].0, "Snapshot end offset: 4, epoch: 2");
    assert!(texts[0].1.contains("SnapshotHeader") && texts[0].1.contains("SnapshotFooter"));
    assert_eq!(texts[3].0, "", "the name has no offset");
    assert_eq!(texts[3].1, texts[0].1, "the name does not change the content");
}

#[test]
fn an_empty_log_is_valid_and_an_empty_snapshot_is_not() {
    let place = Place::empty();
    let log = dump(&[], &write_log(&place, b""));
    assert_eq!((log.code, log.err.as_str()), (0, ""));
    assert!(log.out.contains("0 batches"), "{}", log.out);
    let place = Place::empty();
    let checkpoint = dump(&[], &place.write("00000000000000000004-0000000002.checkpoint", b""));
    assert_eq!(checkpoint.code, 1);
    assert!(checkpoint.err.contains("SnapshotInvalid"), "{}", checkpoint.err);
}

#[test]
fn a_closed_pipe_ends_the_dump_without_a_message() {
    let place = Place::empty();
    // The output is larger than the buffer of the pipe, so that the dump writes to the closed pipe.
    let many = case("fx-log").repeat(3000);
    let mut child = kraftlog()
        .arg("dump")
        .arg(write_log(&place, &many))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut first = [0; 8];
    child.stdout.take().unwrap().read_exact(&mut first).unwrap();
    assert_eq!(&first, b"Dumping ");
    let output = child.wait_with_output().unwrap();
    assert_eq!((output.status.code(), output.stderr), (Some(0), Vec::new()));
}

#[test]
fn the_state_of_a_migration_has_its_name_only_in_json() {
    for (name, state) in
        [("log-zkmig-1", "MIGRATION"), ("log-zkmig-2", "PRE_MIGRATION"), ("log-zkmig-3", "POST_MIGRATION")]
    {
        let mut bytes = case("fx-log");
        bytes.extend(case(name));
        let place = Place::empty();
        let text = dump(&[], &write_log(&place, &bytes));
        assert_eq!(text.code, 0, "{}", text.err);
        let line = text.out.lines().find(|line| line.starts_with("| offset: 7 ")).unwrap();
        serde_json::from_str::<Value>(line.split_once("payload: ").unwrap().1).unwrap();
        let records = json(&write_log(&place, &bytes)).lines("record");
        assert_eq!(records[7]["zkMigrationState"], state);
    }
}

#[test]
fn a_batch_of_90_bytes_with_a_count_of_200_million_records_is_an_error() {
    // Change the count of the last batch and correct its checksum.
    let mut bytes = case("fx-log");
    let at = bytes.len() - 94;
    bytes[at + 57..at + 61].copy_from_slice(&200_000_000i32.to_be_bytes());
    let crc = kraftlog_codecs::crc::crc32c(&bytes[at + 21..]);
    bytes[at + 17..at + 21].copy_from_slice(&crc.to_be_bytes());
    let place = Place::empty();
    let dumped = json(&write_log(&place, &bytes));
    assert_eq!(dumped.code, 1);
    assert!(dumped.err.contains("CorruptBatch") && dumped.err.contains("position 284"), "{}", dumped.err);
    assert_eq!(dumped.lines("batch")[3]["count"], 200_000_000);
    assert_eq!(dumped.lines("end")[0]["error"], "CorruptBatch");
}

#[test]
fn a_missing_file_is_an_io_error_with_its_path() {
    let output = kraftlog().args(["dump", "/no/such/file"]).output().unwrap();
    assert_eq!(output.status.code(), Some(3));
    assert!(String::from_utf8(output.stderr).unwrap().contains("/no/such/file"));
    let output = kraftlog().arg("dump").output().unwrap();
    assert_eq!(output.status.code(), Some(2), "a usage error");
}

#[test]
fn standard_input_is_dumped_like_a_file() {
    let (place, log) = (Place::empty(), case("fx-log"));
    for (bytes, code) in [(&log[..], 0), (&log[..300], 1), (&log[..30], 1)] {
        let of_file = json(&write_log(&place, bytes));
        for name in ["-", "/dev/stdin", "--files=-"] {
            let (reader, mut writer) = std::io::pipe().unwrap();
            writer.write_all(bytes).unwrap();
            drop(writer);
            let mut child = place.command(&["dump", "--output=json", "--cluster-metadata-decoder", name]);
            let ran: Ran = child.stdin(reader).output().unwrap().into();
            assert_eq!(ran.code, code, "{}", ran.err);
            assert!(ran.out.lines().skip(1).eq(of_file.out.lines().skip(1)), "{}", ran.out);
        }
    }
}

#[test]
fn the_files_before_and_after_a_missing_one_are_dumped() {
    let place = Place::empty();
    write_log(&place, &case("fx-log"));
    let log = "00000000000000000000.log";
    for format in ["human", "json"] {
        let alone = place.run(&["dump", "--output", format, log]);
        let ran = place.run(&["dump", "--output", format, log, "missing.log", log]);
        assert_eq!((ran.code, ran.out), (3, alone.out.repeat(2)), "{}", ran.err);
        assert_eq!(ran.err.matches("missing.log").count(), 1, "{}", ran.err);
    }
}

/// No user can read this file of Linux, not even root.
#[cfg(target_os = "linux")]
#[test]
fn the_other_files_of_a_directory_are_dumped_if_one_cannot_be_read() {
    let place = Place::empty();
    let unreadable = Path::new("/proc/sys/vm/compact_memory");
    if !unreadable.exists() {
        return kraftlog_not_run::not_run!("{} does not exist", unreadable.display());
    }
    let (first, last) = ("d/00000000000000000000.log", "d/00000000000000000009.log");
    fs::create_dir(place.path("d")).unwrap();
    place.write(first, case("fx-log"));
    std::os::unix::fs::symlink(unreadable, place.path("d/00000000000000000005.log")).unwrap();
    place.write(last, case("fx-log"));
    let readable = place.run(&["dump", "--output", "json", first, last]);
    let ran = place.run(&["dump", "--output", "json", "d"]);
    assert_eq!((readable.code, ran.code, ran.out), (0, 3, readable.out), "{}", ran.err);
    assert!(ran.err.contains("could not open d/00000000000000000005.log"), "{}", ran.err);
}

#[test]
fn a_difference_between_index_and_log_is_reported() {
    let place = Place::empty();
    write_log(&place, &case("fx-log"));
    // Offset 2 is the last of the batch at 91; offset 5 is not the last of the batch at 193.
    let entries: Vec<u8> = [(2i32, 91i32), (5, 193)]
        .iter()
        .flat_map(|(offset, position)| [offset.to_be_bytes(), position.to_be_bytes()].concat())
        .chain([0; 16])
        .collect();
    let index = place.write("00000000000000000000.index", &entries);
    let output = kraftlog().arg("dump").arg(&index).output().unwrap();
    let (out, err) = (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap());
    assert_eq!(
        out.lines().skip(1).collect::<Vec<_>>(),
        ["offset: 2 position: 91", "offset: 5 position: 193"]
    );
    assert!(err.contains("Mismatches in :") && err.contains("  Index offset: 5, log offset: 3"), "{err}");
    assert!(!err.contains("Index offset: 2"), "{err}");
    assert_eq!(output.status.code(), Some(1));
}
