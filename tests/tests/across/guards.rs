//! `.ci/long --guards` names the parts that run a file, and `.ci/long --list` has only paths that exist.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// A path, parts that must guard it, and parts that must not.
const EXPECTATIONS: &[(&str, &str, &str)] = &[
    (
        "engine/core/src/lane/log_lane/commit.rs",
        "crash quorums kills model raft-live round-trips soak",
        "alerts",
    ),
    ("engine/core/src/recover/damage.rs", "crash agreement repair repair-crashes restore", "alerts"),
    (
        "tools/src/offline/judge/segments.rs",
        "repair-crashes agreement backups",
        "crash raft-live round-trips",
    ),
    (
        "tools/src/restore/error.rs",
        "fit tool-trips drill-seeds",
        "crash quorums kills raft-simulation round-trips",
    ),
    ("tools/src", "repair-crashes", "crash"),
    ("engine/src/lib.rs", "api model", "backups raft-power-cuts"),
    ("codecs/src/lib.rs", "crash backups raft-power-cuts", "alerts"),
    ("backup/src/lib.rs", "backups api", "crash fit simulated-observers"),
    ("./engine/", "crash repair-crashes", "alerts"),
    ("engine/tests/behaviour/model/node.rs", "model without-uring", "crash raft-live"),
    ("image/src/draft.rs", "crash quorums fit drill-seeds", "raft-simulation"),
    ("replica/src/revert/plan.rs", "effects undo drill-cases", "soak simulated-observers"),
    ("cli/src/commands/verify/check.rs", "agreement s3", "effects round-trips"),
    ("cli/src/commands/manual.rs", "release-x86_64", "agreement soak"),
    ("Cargo.lock", "crash kills observe-cases api release-aarch64", "alerts fuzz-1 soak-hour"),
    ("tests/src/crash/repair/mod.rs", "repair-crashes", "crash quorums"),
    ("tests/src/bin/interop-node/judge/generate.rs", "round-trips", "crash"),
    ("tests/interop/lib/observe-quorum.sh", "observe-cases", "restore raft-live"),
    ("tests/interop/lib/cases.sh", "observe-cases raft-live client-verdicts", "crash"),
    ("tests/interop/lib/boot.sh", "round-trips raft-live", "soak"),
    ("examples/voter/src/main.rs", "voter-roles voter-kills platform-macos", "crash raft-live"),
    ("tests/kafka-node/lib/quorum.sh", "raft-live voter-kills", "round-trips"),
    ("docs/differences.md", "round-trips", "soak"),
];

#[test]
fn a_change_names_the_parts_that_run_its_code() {
    let all = parts(&["--list"]);

    for (path, guarding, others) in EXPECTATIONS {
        assert!(root().join(path).exists(), "{path} does not exist");
        let found = parts(&["--guards", path]);

        for (names, is_expected) in [(guarding, true), (others, false)] {
            for name in names.split(' ') {
                assert!(all.contains(name), "no part has the name {name}");
                assert_eq!(found.contains(name), is_expected, "does {name} guard {path}?");
            }
        }
    }
}

#[test]
fn a_folder_does_not_guard_its_pages() {
    let ran = run(&["--guards", "engine/README.md", "tests/kafka-node/README.md", "docs/undo.md"]);
    assert!(ran.stdout.is_empty() && ran.stderr.starts_with(b"no part guards"), "{ran:?}");
}

#[test]
fn a_path_may_be_absolute_and_a_slip_is_named() {
    let absolute = root().join("backup/src/").display().to_string();
    assert_eq!(parts(&["--guards", &absolute]), parts(&["--guards", "backup/src"]));

    assert_eq!(run(&["--guards"]).status.code(), Some(2));
    assert!(run(&["--guards", "bakup"]).stderr.starts_with(b"warning: bakup does not exist"));
}

#[test]
fn each_guard_names_a_path_that_exists() {
    let guards = all_guards();
    let missing =
        Vec::from_iter(guards.iter().filter(|guard| !root().join(guard.trim_start_matches('!')).exists()));

    assert!(guards.contains("Cargo.lock"), "{guards:?}");
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn each_file_of_the_cases_with_kafka_is_a_guard() {
    let guards = all_guards();

    for entry in std::fs::read_dir(root().join("tests/interop/lib")).expect("the folder can be listed") {
        let path = format!("tests/interop/lib/{}", entry.expect("an entry").file_name().display());
        assert!(guards.contains(&path), "no part guards {path}");
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn run(args: &[&str]) -> Output {
    Command::new(root().join(".ci/long")).args(args).output().expect("bash starts")
}

fn long(args: &[&str]) -> String {
    let ran = run(args);

    assert!(ran.status.success() && ran.stderr.is_empty(), "{args:?}: {ran:?}");
    String::from_utf8(ran.stdout).expect("the output is text")
}

/// The lines before the sums.
fn rows(list: &str) -> impl Iterator<Item = &str> {
    list.lines().take_while(|line| !line.is_empty())
}

/// The names of the listed parts.
fn parts(args: &[&str]) -> BTreeSet<String> {
    rows(&long(args)).filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

fn all_guards() -> BTreeSet<String> {
    let list = long(&["--list"]);
    let of_parts = rows(&list).map(|line| line.split_once(". Guards: ").expect("each part has guards").1);

    of_parts.flat_map(str::split_whitespace).map(str::to_owned).collect()
}
