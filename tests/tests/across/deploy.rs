//! The files that operators copy from `operators/deploy/`.

use std::collections::BTreeMap;

/// An operator saw: "I removed the `#` before the example, and the service wrote no backups."
#[test]
fn each_example_in_the_settings_of_the_service_counts_without_its_comment_sign() {
    let lines = include_str!("../../../operators/deploy/observer.env").lines();
    let examples: Vec<_> = lines.clone().filter_map(|line| assignment(line.strip_prefix("# ")?)).collect();
    assert!(examples.iter().any(|(_, value)| value.contains("--backup-to")), "{examples:?}");

    // As in systemd, the last assignment of a name counts.
    let settings: BTreeMap<_, _> =
        lines.filter_map(|line| assignment(line.trim_start_matches("# "))).collect();
    for (name, value) in examples {
        assert_eq!(settings[name], value, "a later line sets {name} again");
    }
}

fn assignment(line: &str) -> Option<(&str, &str)> {
    line.split_once('=').filter(|(name, _)| !name.contains(' '))
}
