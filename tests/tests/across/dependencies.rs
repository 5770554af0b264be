//! Which crate may depend on which, read from `cargo metadata`; and whether the documents follow the files.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

/// The crates of this workspace on which each one may depend, without dev-dependencies.
const ALLOWED: [(&str, &[&str]); 14] = [
    ("kraftlog-not-run", &[]),
    ("kraftlog-codecs", &[]),
    ("kraftlog-image", &["kraftlog-codecs"]),
    ("kraftlog-io", &[]),
    ("kraftlog-core", &["kraftlog-codecs", "kraftlog-image", "kraftlog-io"]),
    ("kraftlog-tools", &["kraftlog-core", "kraftlog-codecs", "kraftlog-image", "kraftlog-io"]),
    ("kraftlog", &["kraftlog-core", "kraftlog-tools"]),
    ("kraftlog-replica", &["kraftlog-core", "kraftlog-tools"]),
    ("kraftlog-backup", &["kraftlog-core", "kraftlog-tools"]),
    (
        "kraftlog-cli",
        &[
            "kraftlog-core",
            "kraftlog-tools",
            "kraftlog-backup",
            "kraftlog-codecs",
            "kraftlog-image",
            "kraftlog-io",
            "kraftlog-replica",
        ],
    ),
    ("kraftlog-tests", &["kraftlog", "kraftlog-codecs", "kraftlog-image", "kraftlog-io", "kraftlog-not-run"]),
    ("kraftlog-kafka-node", &["kraftlog-core"]),
    ("kraftlog-voter", &["kraftlog-core"]),
    ("kraftlog-benches", &["kraftlog", "kraftlog-codecs", "kraftlog-image", "kraftlog-io"]),
];

fn metadata() -> Value {
    let out = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo metadata runs");
    assert!(out.status.success(), "cargo metadata: {}", String::from_utf8_lossy(&out.stderr));
    serde_json::from_slice(&out.stdout).expect("cargo metadata prints JSON")
}

/// Names of the dependencies of each package of the workspace, without dev-dependencies.
fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let metadata = metadata();
    let packages = metadata["packages"].as_array().expect("packages");
    packages
        .iter()
        .map(|package| {
            let depends = package["dependencies"].as_array().expect("dependencies").iter();
            let depends =
                depends.filter(|d| d["kind"] != "dev").map(|d| d["name"].as_str().expect("name").to_owned());
            (package["name"].as_str().expect("name").to_owned(), depends.collect())
        })
        .collect()
}

#[test]
fn crates_of_the_workspace_depend_only_on_the_allowed_ones() {
    let found = dependencies();
    let ours: BTreeSet<&str> = found.keys().map(String::as_str).collect();
    let listed: BTreeSet<&str> = ALLOWED.iter().map(|(name, _)| *name).collect();
    assert_eq!(ours, listed, "every crate of the workspace has a row in ALLOWED");
    for (name, allowed) in ALLOWED {
        let inner = found[name].iter().map(String::as_str).filter(|d| ours.contains(d));
        for depends_on in inner {
            assert!(allowed.contains(&depends_on), "{name} must not depend on {depends_on}");
        }
    }
}

/// The crates from the registry that `cargo tree` shows with these arguments, each with its features.
fn crates_with_features(arguments: &[&str]) -> BTreeSet<String> {
    let out = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--prefix", "none", "--format", "{p} [{f}]"])
        .args(arguments)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .expect("cargo tree runs");
    assert!(out.status.success(), "cargo tree: {}", String::from_utf8_lossy(&out.stderr));
    let text = String::from_utf8_lossy(&out.stdout);
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with("kraftlog"));
    lines.map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// One other feature of a small crate is enough to build all that depends on it again, even OpenSSL. This test names that crate.
/// `.ci/built-once` compares what Cargo compiles, and so also finds the other causes.
#[test]
fn the_tests_use_the_same_features_as_the_program_and_the_demo() {
    let alias = value_of("demo", include_str!("../../../.cargo/config.toml"));
    let demo_options = alias.split(' ').skip(1).take_while(|word| *word != "--");

    let program = crates_with_features(&["-p", "kraftlog-cli", "--edges", "no-dev"]);
    let demo = crates_with_features(&Vec::from_iter(demo_options.chain(["--edges", "no-dev"])));
    let tests = crates_with_features(&["--workspace"]);
    assert!(program.len() > 100, "{program:?}");
    assert!(demo.len() > 50 && demo.len() < program.len(), "{demo:?}");

    let again: Vec<_> = program.union(&demo).filter(|line| !tests.contains(*line)).collect();
    assert!(again.is_empty(), "the tests use other features of {again:?}; align them in Cargo.toml");
}

/// The text after `KEY = ` in a TOML file.
fn value_of<'a>(key: &str, toml: &'a str) -> &'a str {
    toml.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = ")).expect("the key exists")
}

/// The two tools cannot share a file.
#[test]
fn the_checks_and_the_release_allow_the_same_licenses() {
    let of_checks = value_of("allow", include_str!("../../../deny.toml"));
    let of_release = value_of("accepted", include_str!("../../../release/about.toml"));
    assert_eq!(of_checks, of_release);
}

#[test]
fn codecs_do_no_io_and_io_does_not_depend_on_kafka() {
    let found = dependencies();
    for banned in ["tokio", "tokio-uring", "rustix", "tempfile", "parking_lot"] {
        assert!(
            !found["kraftlog-codecs"].contains(banned),
            "codecs must stay without I/O, threads and async: {banned}"
        );
    }
    for banned in ["kafka-protocol", "crc32c", "crc-fast"] {
        assert!(!found["kraftlog-io"].contains(banned), "io does not know batches: {banned}");
    }
}

/// Files that were renamed or removed must not stay in the documents.
#[test]
fn the_documents_name_only_files_that_exist() {
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let documents = [
        "README.md",
        "ARCHITECTURE.md",
        "CONTRIBUTING.md",
        "SECURITY.md",
        "docs/durability.md",
        "docs/write-order.md",
        "docs/differences.md",
        "docs/embedding.md",
        "docs/format.md",
        "tests/README.md",
    ];
    let mut missing = Vec::new();
    for document in documents {
        let text = std::fs::read_to_string(root.join(document)).expect("the document exists");
        let folders = [
            "backup/", "cli/", "codecs/", "engine/", "image/", "io/", "tests/", "benches/", "fuzz/", "docs/",
            "release/", "replica/", "deploy/", "tools/", ".ci/",
        ];
        for name in text
            .split(['`', '(', ')', ' ', ',', ';', '\n'])
            .filter(|name| folders.iter().any(|f| name.starts_with(f)))
        {
            let name = name.split('#').next().unwrap_or(name).trim_end_matches(['.', ':']);
            let is_pattern = name.contains(['*', '<', '[', '|']);
            if !is_pattern && !root.join(name).exists() {
                missing.push(format!("{document}: {name}"));
            }
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}
