//! Which crate may depend on which, read from `cargo metadata`; and whether the documents follow the files.

use crate::repository::{files, root};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

/// The crates of this workspace on which each one may depend, without dev-dependencies.
const ALLOWED: [(&str, &[&str]); 16] = [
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
    ("kraftlog-run", &["kraftlog-cli", "kraftlog-core", "kraftlog-io", "kraftlog-replica"]),
    ("kraftlog-criterion", &[]),
    (
        "kraftlog-tests",
        &[
            "kraftlog-core",
            "kraftlog-tools",
            "kraftlog-codecs",
            "kraftlog-image",
            "kraftlog-io",
            "kraftlog-not-run",
        ],
    ),
    ("kraftlog-kafka-node", &["kraftlog-core"]),
    ("kraftlog-voter", &["kraftlog-core"]),
    ("kraftlog-benches", &["kraftlog", "kraftlog-codecs", "kraftlog-image", "kraftlog-io"]),
];

/// Of the workspace in this folder of the repository.
fn metadata(folder: &str) -> Value {
    let out = Command::new(env!("CARGO"))
        .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
        .current_dir(root().join(folder))
        .output()
        .expect("cargo metadata runs");
    assert!(out.status.success(), "cargo metadata: {}", String::from_utf8_lossy(&out.stderr));
    serde_json::from_slice(&out.stdout).expect("cargo metadata prints JSON")
}

/// Names of the dependencies of each package of the workspace, without dev-dependencies.
fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let metadata = metadata(".");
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

/// Cargo builds each dependency that is not optional, also if the target does not use it.
#[test]
fn a_fuzz_target_of_the_engine_builds_only_the_engine() {
    let package = &metadata("fuzz")["packages"][0];
    let dependencies = package["dependencies"].as_array().expect("dependencies").iter();

    let always = dependencies.filter(|d| d["optional"] == false && d["kind"] != "dev");
    let names = always.map(|d| d["name"].as_str().expect("name"));
    let ours = BTreeSet::from_iter(names.filter(|name| name.starts_with("kraftlog")));

    assert_eq!(ours, ["kraftlog-codecs", "kraftlog-core", "kraftlog-image", "kraftlog-io"].into());
    assert!(package["features"]["default"].is_null());
}

/// What crates share is a dependency. A file that another package includes is compiled again there, with other imports.
#[test]
fn no_package_includes_a_module_of_another_one() {
    let root = root().canonicalize().expect("the repository");
    let package_of =
        |path: &Path| path.ancestors().find(|dir| dir.join("Cargo.toml").exists()).map(Path::to_owned);
    let mut count = 0;

    // Earlier releases compile the programs among the fixtures.
    let fixtures = root.join("tests/fixtures");

    for file in files(&root, ".rs").into_iter().filter(|file| !file.starts_with(&fixtures)) {
        let text = std::fs::read_to_string(&file).expect("a source file");
        for name in
            text.lines().filter_map(|line| line.trim().strip_prefix("#[path = \"")?.strip_suffix("\"]"))
        {
            let included = file.with_file_name(name).canonicalize().expect("the included file");
            assert_eq!(package_of(&included), package_of(&file), "{} includes {name}", file.display());
            count += 1;
        }
    }
    assert!(count > 0, "no attribute was found");
}

/// The text after `KEY = ` in a TOML file.
fn value_of<'a>(key: &str, toml: &'a str) -> &'a str {
    toml.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = ")).expect("the key exists")
}

/// The two tools cannot share a file.
#[test]
fn the_checks_and_the_release_allow_the_same_licenses() {
    let of_checks = value_of("allow", include_str!("../../../deny.toml"));
    let of_release = value_of("accepted", include_str!("../../../operators/release/about.toml"));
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
    let root = root();
    let documents = [
        "README.md",
        "ARCHITECTURE.md",
        "CONTRIBUTING.md",
        "SECURITY.md",
        "docs/durability.md",
        "engine/write-order.md",
        "codecs/format.md",
        "docs/differences.md",
        "docs/embedding.md",
        "docs/format.md",
        "tests/README.md",
    ];
    let mut missing = Vec::new();
    for document in documents {
        let text = std::fs::read_to_string(root.join(document)).expect("the document exists");
        let folders = [
            "cli/",
            "codecs/",
            "engine/",
            "image/",
            "io/",
            "operators/",
            "tests/",
            "benches/",
            "fuzz/",
            "docs/",
            ".ci/",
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
