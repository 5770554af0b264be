//! Counts and lists of names in a text. JSON has all names.

use std::fmt::Display;

/// Longest list in a text.
const NAMES_MAX: usize = 10;
/// Longest list on the first screen of a plan.
const FEW_NAMES_MAX: usize = 5;

/// `1 topic`, or `3 topics`.
pub(crate) fn count(number: impl Display, what: &str) -> String {
    let number = number.to_string();
    format!("{number} {what}{}", if number == "1" { "" } else { "s" })
}

pub(crate) fn list(names: &[String]) -> String {
    first_of(names, NAMES_MAX, " (see --output json)")
}

/// `broker 3`, or `brokers 3, 4, and 5`.
pub(crate) fn nodes<'a>(kind: &str, ids: impl IntoIterator<Item = &'a i32>) -> String {
    let ids: Vec<String> = ids.into_iter().map(i32::to_string).collect();
    match ids.as_slice() {
        [id] => format!("{kind} {id}"),
        [first, second] => format!("{kind}s {first} and {second}"),
        [more @ .., last] => format!("{kind}s {}, and {last}", more.join(", ")),
        [] => format!("no {kind}"),
    }
}

/// `3 topics (a, b, c)`.
pub(crate) fn counted(names: &[impl AsRef<str>], what: &str) -> String {
    let number = count(names.len(), what);
    if names.is_empty() { number } else { format!("{number} ({})", first_of(names, FEW_NAMES_MAX, "")) }
}

/// What one of two logs with different histories has.
pub(crate) fn topics_line(name: &str, topics: &[String]) -> String {
    format!(
        "Topics that only {name} has: {}",
        if topics.is_empty() { "none".to_owned() } else { list(topics) }
    )
}

fn first_of(names: &[impl AsRef<str>], max: usize, hint: &str) -> String {
    let more = names.len().saturating_sub(max);
    let rest = if more > 0 { format!(", and {more} more{hint}") } else { String::new() };
    let shown: Vec<_> = names.iter().take(max).map(|name| name.as_ref().escape_debug().to_string()).collect();
    shown.join(", ") + &rest
}
