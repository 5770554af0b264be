//! Each test of Kafka that stops in its preparation on the engine names our test of its subject, and that test exists.

use std::path::Path;

const EXPECTED_FAILURES: &str = include_str!("../../kafka-node/expected-failures.txt");
const OURS: &str = "#   ours: ";

#[test]
fn each_test_that_stops_in_its_preparation_names_one_of_ours() {
    let (_, section) = EXPECTED_FAILURES.split_once("stop in their preparation").expect("the last section");
    let lines = Vec::from_iter(section.lines().skip(1).chain([""]));
    let entries =
        Vec::from_iter(lines.windows(2).filter(|pair| !pair[0].is_empty() && !pair[0].starts_with('#')));

    assert!(!entries.is_empty());
    for pair in entries {
        assert!(pair[1].starts_with(OURS), "no test of ours follows: {}", pair[0]);
    }
}

#[test]
fn each_named_test_exists() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../engine/tests/behaviour");
    let read =
        |module: &str| std::fs::read_to_string(folder.join(format!("{module}.rs"))).unwrap_or_default();

    for name in EXPECTED_FAILURES.lines().filter_map(|line| line.strip_prefix(OURS)) {
        let (path, test) = name.rsplit_once("::").expect("a module and a test");
        let (chapter, module) = path.split_once("::").expect("a chapter and a module");

        assert!(
            read(&format!("{chapter}/{module}")).contains(&format!("fn {test}(")),
            "there is no test {name}"
        );
        assert!(
            read(&format!("{chapter}/mod")).contains(&format!("mod {module};")),
            "{path} is not compiled"
        );
        assert!(read("main").contains(&format!("mod {chapter};")), "{chapter} is not compiled");
    }
}
