//! Finds, among the `problems` of a report, the reason why it has no `metadataLog`.
//!
//! Reports of 0.1.1 have this reason only as a sentence, so the beginnings of these sentences are a part of the format.

const UNREADABLE: &str = "The metadata log cannot be read: ";
/// The other sentences that explain why a log was not read.
const BEGINNINGS: [&str; 3] = ["the snapshot ", "A restore of ", "Error loading "];
/// The finding for a log that is gone.
const LOST: &str = "LostRecords";
const CHARS_MAX: usize = 1_000;

/// `None` if the node has no log.
pub(super) fn of_unread_log(problems: &[String]) -> Option<String> {
    let unreadable = problems.iter().find_map(|problem| problem.strip_prefix(UNREADABLE));
    let mut all = problems.iter().map(String::as_str);
    let is_reason =
        |problem: &&str| is_damage(problem) || BEGINNINGS.iter().any(|start| problem.starts_with(start));

    unreadable.or_else(|| all.find(is_reason)).map(printable)
}

/// Shortens a text of a report, and escapes what a terminal would act on.
pub(super) fn printable(problem: &str) -> String {
    let mut text = String::new();
    for c in problem.chars().take(CHARS_MAX) {
        match c {
            '\'' | '"' | '\\' => text.push(c),
            _ => text.extend(c.escape_debug()),
        }
    }
    text
}

/// A finding begins with the name of its kind, such as `CorruptBatch: `.
fn is_damage(problem: &str) -> bool {
    problem.split_once(": ").is_some_and(|(name, _)| {
        name != LOST
            && name.starts_with(|c: char| c.is_ascii_uppercase())
            && name.chars().all(|c| c.is_ascii_alphabetic())
    })
}
