//! Each step that `restore` prints, and each row in the tables of `docs/restore.md` and its reference, has a test or is marked as not tried.
//!
//! To add a row, write one line into the comment above its test: `Follows the row "TEXT".` TEXT is a part of the first cell that no
//! other row has there. Or write "not tried" into the row.
//!
//! To add a step, the line is ``Follows the step `NAME`.`` NAME is the function that returns the step. Or begin the last line of the
//! comment of that function with "Not tried:", and name the step at the end of `docs/restore-reference.md`.
//!
//! The test is one of `cli/tests/behaviour` or `engine/tests/behaviour`, or a case of `tests/interop/restore` or `tests/interop/drill`.

use std::path::{Path, PathBuf};

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name)
}

pub(crate) fn read(name: &str) -> String {
    std::fs::read_to_string(path(name)).unwrap()
}

/// Both pages.
pub(crate) fn manual() -> String {
    read("docs/restore.md") + &read("docs/restore-reference.md")
}

/// The contents of the files in a folder.
fn sources(folder: &str) -> Vec<String> {
    let paths = std::fs::read_dir(path(folder)).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.is_file()).map(|path| std::fs::read_to_string(path).unwrap()).collect()
}

/// What is between `begin` and `end` in the comments of all tests.
fn followed(begin: &str, end: &str) -> Vec<String> {
    let cases = read("tests/interop/restore") + &read("tests/interop/drill");
    let is_case = |name: &str| {
        cases.lines().any(|line| line.contains("\"$call\"") && line.split(' ').any(|word| word == name))
    };
    let mut found = Vec::new();
    for source in
        ["cli/tests/behaviour", "cli/tests/behaviour/fit", "engine/tests/behaviour", "tests/interop/lib"]
            .map(sources)
            .concat()
    {
        let lines = Vec::from_iter(source.lines());
        for (at, line) in lines.iter().enumerate() {
            let Some(text) = comment(line).and_then(|text| text.trim().strip_prefix(begin)) else { continue };
            let next = lines[at..].iter().find(|line| comment(line).is_none()).unwrap();
            let is_test = *next == "#[test]" || next.split_once("()").is_some_and(|(name, _)| is_case(name));
            assert!(is_test, "no test comes after: {line}");
            found.push(
                text.strip_suffix(end).unwrap_or_else(|| panic!("must end with {end}: {line}")).to_owned(),
            );
        }
    }
    found
}

/// The text of a comment of Rust or of the shell.
fn comment(line: &str) -> Option<&str> {
    line.strip_prefix("///").or_else(|| line.strip_prefix("# "))
}

/// The rows of all tables, without their heads.
pub(crate) fn rows(manual: &str) -> Vec<&str> {
    let lines = Vec::from_iter(manual.lines().map(str::trim_start));
    let tables = lines.split(|line| !line.starts_with('|'));
    tables.flat_map(|table| table.iter().skip(2).copied()).collect()
}

#[test]
fn each_row_of_the_manual_has_a_test_or_is_marked_as_not_tried() {
    let manual = manual();
    let rows = rows(&manual);
    let is_named = |row: &str, text: &str| row.split(" | ").next().unwrap().contains(text);
    let followed = followed("Follows the row \"", "\".");
    assert!(!followed.is_empty());
    for text in &followed {
        let count = rows.iter().filter(|row| is_named(row, text)).count();
        assert_eq!(count, 1, "a test follows the row \"{text}\", which must be in one first cell");
    }
    for row in rows {
        let is_followed = followed.iter().any(|text| is_named(row, text));
        assert!(is_followed || row.contains("not tried"), "neither a test nor \"not tried\": {row}");
    }
}

#[test]
fn each_step_of_a_plan_has_a_test_or_is_marked_as_not_tried() {
    let followed = followed("Follows the step `", "`.");
    assert!(!followed.is_empty());
    let mut steps = Vec::new();
    for source in ["cli/src/commands/restore", "cli/src/commands/restore/steps"].map(sources).concat() {
        for (at, _) in source.match_indices("fn ") {
            let (before, function) = source.split_at(at);
            let signature = function.split_once('{').map_or(function, |(signature, _)| signature);
            let name = signature["fn ".len()..].split('(').next().unwrap();
            // `step` is the constructor.
            if name != "step" && ["-> Step ", "-> Option<Step> "].iter().any(|end| signature.ends_with(end)) {
                let is_marked = before.rsplit('\n').nth(1).unwrap().contains("/// Not tried:");
                assert!(
                    is_marked || followed.iter().any(|one| one == name),
                    "no test follows the step {name}"
                );
                steps.push(name.to_owned());
            }
        }
    }
    for name in followed {
        assert!(steps.contains(&name), "a test follows the step {name}, which does not exist");
    }
}
