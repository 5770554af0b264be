//! `kraftlog dump --output json` prints the lines that Kafka's own classes produced for the same files, and
//! the text output has a line for every batch and record.

use super::support::{Ran, kraftlog};
use kraftlog_tests::fixtures::{self, Capture, ExpectedFile, PART_DIR};
use serde_json::Value;
use std::path::Path;

/// Fields that only Kafka can produce: the result of its strict reader, and whether it writes the same bytes.
const KAFKAS_OWN: [&str; 2] = ["kraftReader", "canonical"];

fn dump(args: &[&str], path: &Path) -> (i32, String, String) {
    let ran: Ran = kraftlog().args(["dump", "--show-secrets"]).args(args).arg(path).output().unwrap().into();
    (ran.code, ran.out, ran.err)
}

fn expected_lines(file: &ExpectedFile) -> Vec<Value> {
    let mut lines = vec![file.file.clone()];
    for batch in &file.batches {
        lines.push(batch.batch.clone());
        lines.extend(batch.records.iter().cloned());
    }
    lines.push(file.end.clone());
    for line in &mut lines {
        for key in KAFKAS_OWN {
            line.as_object_mut().unwrap().remove(key);
        }
    }
    lines
}

/// A line of our output without the fields that Kafka's output does not have.
fn ours(line: &str) -> Value {
    let mut line: Value = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
    if line["type"] == "ZK_MIGRATION_STATE_RECORD" {
        assert!(line.as_object_mut().unwrap().remove("zkMigrationState").is_some());
    }
    line
}

fn check(capture: &Capture) -> usize {
    let unpacked = capture.unpack();
    let root = unpacked.dir();
    let mut lines = 0;
    let files = capture.expected();
    for file in &files {
        let path = unpacked.find(&file.name);
        let (code, out, err) = dump(&["--output", "json"], &path);
        assert_eq!(code, 0, "{}: {}: {err}", capture.name, file.name);
        let expected = expected_lines(file);
        assert_eq!(out.lines().count(), expected.len(), "{}: {}", capture.name, file.name);
        for (line, expected) in out.lines().zip(&expected) {
            assert_eq!(&ours(line), expected, "{}: {}", capture.name, file.name);
        }
        lines += expected.len();
    }
    // The dump of the directory has the same lines, with the files sorted by name.
    if root.join(PART_DIR).is_dir() {
        let (code, out, err) = dump(&["--output", "json"], root);
        assert_eq!(code, 0, "{}: {err}", capture.name);
        // Kafka's output has no lines for empty segments; ours has two for each.
        let empty =
            out.lines().filter(|line| ours(line)["kind"] == "file" && ours(line)["size"] == 0).count();
        let all: usize = files.iter().map(|file| expected_lines(file).len()).sum();
        assert_eq!(out.lines().count(), all + 2 * empty, "{}", capture.name);
        let (code, text, err) = dump(&["--index"], root);
        assert_eq!(code, 0, "{}: {err}", capture.name);
        let records: usize =
            files.iter().flat_map(|file| &file.batches).map(|batch| batch.records.len()).sum();
        assert_eq!(text.lines().filter(|line| line.starts_with("| offset: ")).count(), records);
        assert_eq!(text.lines().filter(|line| line.starts_with("baseOffset: ")).count() > 0, records > 0);
    }
    lines
}

#[test]
fn every_file_of_a_real_kafka_is_dumped_with_the_lines_of_kafkas_own_classes() {
    let captures = fixtures::captures();
    // Two threads take captures from one list.
    let next = std::sync::atomic::AtomicUsize::new(0);
    let lines: usize = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..2)
            .map(|_| {
                scope.spawn(|| {
                    let mut lines = 0;
                    while let Some(capture) =
                        captures.get(next.fetch_add(1, std::sync::atomic::Ordering::Relaxed))
                    {
                        lines += check(capture);
                    }
                    lines
                })
            })
            .collect();
        workers.into_iter().map(|worker| worker.join().unwrap()).sum()
    });
    assert!(lines > 100_000, "only {lines} lines were compared");
}

#[test]
fn an_offset_range_shows_only_its_records() {
    let capture = fixtures::capture("lived-4.4.0/n1-stopped");
    let unpacked = capture.unpack();
    let file = &capture.expected()[0];
    assert!(file.name.ends_with(".log"), "{}", file.name);
    let path = unpacked.find(&file.name);
    let base = file.file["baseOffset"].as_i64().unwrap();
    let (from, to) = (base + 5, base + 20);
    let (code, out, err) = dump(
        &["--output", "json", "--offset-from", &from.to_string(), "--offset-to", &to.to_string()],
        &path,
    );
    assert_eq!(code, 0, "{err}");
    let offsets: Vec<i64> = out
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap())
        .filter(|line| line["kind"] == "record")
        .map(|line| line["offset"].as_i64().unwrap())
        .collect();
    assert_eq!(offsets, (from..=to).collect::<Vec<_>>());
}
