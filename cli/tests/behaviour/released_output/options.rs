//! No option disappears. New options and another wording of the help are allowed.

use super::file;
use crate::manual::commands;
use crate::support::{Ran, binary};
use std::collections::BTreeMap;
use std::process::Command;

#[test]
fn every_released_option_is_still_there() {
    let text = std::fs::read_to_string(file("options.txt")).unwrap();
    let mut released: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (command, words) = line.split_once(": ").unwrap();
        released.entry(command).or_default().extend(words.split(' '));
    }

    for (command, words) in &released {
        let found = options(command);
        let missing = Vec::from_iter(words.iter().filter(|word| !found.iter().any(|found| found == *word)));
        assert!(missing.is_empty(), "{command} has lost {missing:?}");
    }

    let new = commands().into_iter().filter(|command| !released.contains_key(command.as_str()));
    let lines = String::from_iter(new.map(|command| format!("{command}: {}\n", options(&command).join(" "))));
    assert!(lines.is_empty(), "add to options.txt:\n{lines}");
}

/// The options in both helps of a command, as the words of `options.txt`. Only the long one has all options, and only the short one has all
/// their values on one line.
fn options(command: &str) -> Vec<String> {
    let mut all = options_in(command, "-h");
    let more = Vec::from_iter(options_in(command, "--help").into_iter().filter(|word| !all.contains(word)));
    all.extend(more);
    all
}

fn options_in(command: &str, flag: &str) -> Vec<String> {
    let output = Command::new(binary()).args([command, flag]).env_clear().output().unwrap();
    let help = Ran::from(output).expect(0, "Usage:").out;

    // Each option with its description, which may have several lines.
    let mut entries: Vec<String> = Vec::new();
    for line in help.lines() {
        if line.starts_with("      --") || (line.starts_with("  -") && line.get(4..8) == Some(", --")) {
            entries.push(format!("{} ", line.trim()));
        } else if let Some(entry) = entries.last_mut() {
            entry.extend([line.trim(), " "]);
        }
    }

    entries.iter().flat_map(|entry| words(entry)).collect()
}

/// `entry` is such as `-o, --output <FORMAT>  The format [possible values: text, json]`.
fn words(entry: &str) -> Vec<String> {
    let (short, rest) = entry.split_at(entry.find("--").unwrap());
    let (long, description) = rest.split_once(' ').unwrap();
    let has_value = description.starts_with('<') || description.starts_with("[<");

    let mut words = vec![format!("{long}{}", if has_value { "=" } else { "" })];
    words.extend(short.strip_suffix(", ").map(|short| format!("{short},{long}")));

    if let Some((_, list)) = description.split_once("[possible values: ") {
        let (values, _) = list.split_once(']').unwrap();
        words.extend(values.split(", ").map(|value| format!("{long}={value}")));
    }
    words
}
