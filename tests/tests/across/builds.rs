//! What Cargo's commands build at the root of the repository. The tests read Cargo's plans, and build nothing.
//! `cargo run` cannot print its plan, so they use that of `cargo build`.

use crate::repository::{files, root};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

const ENGINE: [&str; 4] = ["kraftlog_core", "kraftlog_io", "kraftlog_image", "kraftlog_codecs"];

/// One other feature of a small crate is enough to build all that depends on it again.
#[test]
fn the_tests_of_the_engine_build_no_library_of_the_demo_again() {
    let config = include_str!("../../../.cargo/config.toml");
    let (_, alias) = config.split_once("demo = \"run ").unwrap();
    let (options, _) = alias.split_once(" -- demo").unwrap();

    let again = built_again(&Plan::of(&format!("build {options}")), &Plan::of("test"));
    assert!(again.is_empty(), "align the features in cli/run/Cargo.toml: {again:#?}");
}

#[test]
fn the_other_tests_build_the_engine_only_once() {
    let again = built_again(&Plan::of("test"), &Plan::of("test --workspace"));

    // The engine uses this crate without its features.
    assert!(again.keys().all(|package| package.contains("kraftlog-tests")), "{again:#?}");
}

#[test]
fn the_other_tests_build_no_dependency_of_the_program_again() {
    let mut again = built_again(&Plan::of("build"), &Plan::of("test --workspace"));

    // Only the tests have the simulated disk.
    again.retain(|package, _| package.starts_with("registry"));
    assert!(again.is_empty(), "align the features in cli/Cargo.toml: {again:#?}");
}

#[test]
fn the_plain_commands_find_the_engine() {
    for command in ["test", "doc"] {
        let plan = Plan::of(command);
        assert!(plan.targets().is_superset(&ENGINE.into()), "{command}: {:?}", plan.targets());
        assert!(!plan.needs("cc"), "{command} needs a C compiler");
    }
    assert_eq!(Plan::of("doc").targets(), ENGINE.into_iter().chain(["kraftlog"]).collect());
    assert_eq!(Plan::of("test-engine").units(), Plan::of("test").units());

    // `cargo doc --open` opens the first page.
    assert_eq!(Plan::of("doc").roots().next().unwrap()["target"]["name"], "kraftlog");

    assert!(Plan::of("test").targets().is_superset(&["behaviour", "crash"].into()));
    assert_eq!(Plan::of("build --example cluster").targets(), ["cluster"].into());
}

#[test]
fn the_plain_commands_give_the_whole_program_without_the_simulated_disk() {
    for command in ["build", "build --release"] {
        let plan = Plan::of(command);

        let programs = Vec::from_iter(plan.roots().filter(|unit| unit["target"]["kind"][0] == "bin"));
        let [program] = programs[..] else { panic!("`cargo run` needs one program: {programs:?}") };
        assert_eq!(program["target"]["name"], "kraftlog", "{command}");
        assert!(has_feature(program, "observe"), "{command}");
        assert!(!plan.units().iter().any(|unit| has_feature(unit, "sim")), "{command}");

        // The program of the package `kraftlog-run` must be that of `kraftlog-cli`.
        let of_cli = Plan::of(&format!("{command} -p kraftlog-cli"));
        let cli =
            |plan: &Plan| plan.libraries().into_iter().find(|(id, _)| id.contains("#kraftlog-cli@")).unwrap();
        assert_eq!(cli(&plan), cli(&of_cli), "{command}");
    }
}

/// Cargo passes the options of criterion to each program that it runs, and the harness of tests refuses them.
#[test]
fn cargo_bench_runs_each_criterion_benchmark_and_nothing_else() {
    let sources = files(&root().join("benches/criterion/benches"), ".rs");
    let names = BTreeSet::from_iter(sources.iter().map(|file| file.file_stem().unwrap().to_str().unwrap()));
    assert!(!names.is_empty());

    let plan = Plan::of("bench");
    assert_eq!(plan.targets(), names);
    assert!(!plan.needs("openssl_sys"));
    assert!(plan.units().iter().all(|unit| unit["target"]["kind"][0] != "bin"), "it builds a program");
}

/// Cargo silently leaves out a test that needs a feature, and the command then passes.
#[test]
fn a_crate_that_is_named_runs_its_tests() {
    for (package, tests) in [
        ("kraftlog-cli", ["kraftlog_cli", "behaviour"]),
        ("kraftlog-benches", ["kraftlog_benches", "allocations"]),
    ] {
        assert!(Plan::of(&format!("test -p {package}")).targets().is_superset(&tests.into()), "{package}");
    }
}

/// The output of `--unit-graph`. A unit is one call of the compiler, or of a build script.
struct Plan(Value);

impl Plan {
    fn of(command: &str) -> Plan {
        let ran = Command::new(env!("CARGO"))
            .args(command.split_whitespace())
            .args(["--offline", "--unit-graph", "-Zunstable-options"])
            // No stable option prints a plan.
            .env("RUSTC_BOOTSTRAP", "1")
            .current_dir(root())
            .output()
            .expect("cargo starts");

        assert!(ran.status.success(), "cargo {command}: {}", String::from_utf8_lossy(&ran.stderr));
        Plan(serde_json::from_slice(&ran.stdout).expect("cargo prints JSON"))
    }

    fn units(&self) -> &[Value] {
        self.0["units"].as_array().expect("units")
    }

    /// The units that the command asks for, without their dependencies.
    fn roots(&self) -> impl Iterator<Item = &Value> {
        let indexes = self.0["roots"].as_array().expect("roots").iter();
        indexes.map(|index| &self.units()[index.as_u64().expect("an index") as usize])
    }

    fn targets(&self) -> BTreeSet<&str> {
        self.roots().map(|unit| unit["target"]["name"].as_str().expect("a name")).collect()
    }

    fn needs(&self, library: &str) -> bool {
        self.units().iter().any(|unit| unit["target"]["name"] == library)
    }

    /// For each package, the features and the profile of each build of its library.
    fn libraries(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut libraries: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();

        for unit in self.units().iter().filter(|unit| unit["mode"] == "build") {
            if !matches!(unit["target"]["kind"][0].as_str(), Some("bin" | "example" | "custom-build")) {
                // The profiles `dev` and `test` share their builds.
                let mut profile = unit["profile"].clone();
                profile["name"].take();

                let package = unit["pkg_id"].as_str().expect("a package").to_owned();
                libraries.entry(package).or_default().insert(format!("{} {profile}", unit["features"]));
            }
        }
        assert!(libraries.len() > 50, "{libraries:?}");
        libraries
    }
}

/// The packages that both plans need, but in different forms. Each has the forms of both.
fn built_again(first: &Plan, second: &Plan) -> BTreeMap<String, [BTreeSet<String>; 2]> {
    let mut of_second = second.libraries();
    let mut again = BTreeMap::new();

    for (package, forms) in first.libraries() {
        if let Some(others) = of_second.remove(&package).filter(|others| !others.is_superset(&forms)) {
            again.insert(package, [forms, others]);
        }
    }
    again
}

fn has_feature(unit: &Value, feature: &str) -> bool {
    unit["features"].as_array().expect("features").iter().any(|name| name == feature)
}
