//! What the words of a command say: that something is damaged, that a file should go, or only that a record is not understood.

use super::said::Said;

const DAMAGE: &[&str] = &["damage", "corrupt", "inconsistent", "foreign", "torn"];
const NO_DAMAGE: &[&str] = &["no damage", "not damaged", "would damage"];
const REMOVAL: &[&str] = &[
    "move it",
    "move the file",
    "move the snapshot",
    "move this log",
    "replace the directory",
    "copy the file",
    "for a new one",
    "--rebuild-identity",
    "--accept-loss",
    "--start-at-snapshot",
];
const UNKNOWN_RECORD: &[&str] = &[
    "not known",
    "does not know",
    "does not support",
    "not understand",
    "not understood",
    "bytes are intact",
    "newer build",
    "newer kraftlog",
    "another distribution",
];

/// The rules that a command breaks if it ran on files without damage, in the directory `root`.
pub(super) fn alarms(said: &Said, root: &str) -> Vec<String> {
    let name = said.command.split(' ').next().unwrap();

    // The plan of a restore wraps its lines. The random name of a temporary directory may have any word.
    let text = without_ids(&said.texts().join(" ").replace(root, "")).to_lowercase();
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let text = NO_DAMAGE.iter().fold(text, |text, words| text.replace(words, ""));

    let mut rules = Vec::new();
    for (all, rule) in [(DAMAGE, "speaks of damage"), (REMOVAL, "advises to give up a file")] {
        let found = all.iter().filter(|words| text.contains(**words));
        rules.extend(found.map(|words| format!("6: {name} {rule} [{words}]")));
    }
    rules
}

/// A random id may have any word, too. It is 16 bytes in Base64: 22 characters that end with A, Q, g, or w.
fn without_ids(text: &str) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c);
    let without_id = |part: &str| {
        let word = part.trim_end_matches(is_separator);
        let is_id = word.len() == 22 && word.ends_with(['A', 'Q', 'g', 'w']);
        part[if is_id { word.len() } else { 0 }..].to_owned()
    };
    text.split_inclusive(is_separator).map(without_id).collect()
}

pub(super) fn is_about_unknown_record(text: &str) -> bool {
    UNKNOWN_RECORD.iter().any(|words| text.contains(words))
}

/// True if it warns of anything but a record that is not understood.
pub(super) fn warns(said: &Said) -> bool {
    said.err.lines().any(|line| line.contains("warning") && !is_about_unknown_record(line))
}
