//! What Kafka 4.4 allows as the value of one setting of its server.
//!
//! `operators/tests/config-rules/renew` writes the table from Kafka's `ConfigDef`. A row has the key, its [`Scope`], its type, and then any of
//! `default=`, `min=`, `max=`, `also=` (a number outside of the range), `words=`, `any-case`, `not-empty`, `no-empty-entry`, and
//! `merges-duplicates`. No class is loaded, so each name of a class is allowed.

use kraftlog_codecs::properties::{split_list, trim};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

static DEFINITIONS: LazyLock<BTreeMap<&str, Definition>> = LazyLock::new(|| {
    let rows = include_str!("definitions.txt").lines().filter(|row| !row.starts_with('#'));
    rows.map(Definition::parse).map(|definition| (definition.key, definition)).collect()
});

/// Where a setting can be set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Only in the file.
    ReadOnly,
    /// Also dynamically, for one broker.
    PerBroker,
    /// Also dynamically, for one broker or for all.
    ClusterWide,
    /// Only dynamically. The key has no meaning in the file.
    OnlyDynamic,
}

/// One row of the table.
#[derive(Debug)]
pub struct Definition {
    /// The name of the setting.
    pub key: &'static str,
    /// Where it can be set.
    pub scope: Scope,
    kind: &'static str,
    attributes: Vec<&'static str>,
    /// The rule for its range or its words, as a part of a message.
    allowed: String,
}

impl Definition {
    /// `None` for a key that Kafka does not know.
    pub fn of(key: &str) -> Option<&'static Definition> {
        DEFINITIONS.get(key)
    }

    /// The default of a number. It is empty if there is none, and for all other types.
    pub fn default_number(&self) -> &'static str {
        self.attribute("default").unwrap_or_default()
    }

    /// Returns why Kafka refuses this value, as the rest of a sentence that begins with the key.
    pub fn broken_rule(&self, value: &str) -> Option<&str> {
        let value = trim(value);
        if let Some(rule) = broken_rule_of_type(self.kind, value) {
            return Some(rule);
        }
        if value.is_empty() && self.has("not-empty") {
            return Some("must not be empty");
        }

        let entries = if self.kind == "LIST" { split_list(value) } else { vec![value.to_owned()] };
        if self.has("no-empty-entry") && entries.iter().any(String::is_empty) {
            return Some("must not have an empty entry, as after a last comma");
        }

        let is_allowed = self.is_in_range(value) && entries.iter().all(|entry| self.has_word(entry));
        (!is_allowed).then_some(&self.allowed)
    }

    /// True if it is a list with an entry twice. Kafka merges these in its file, but leaves such a dynamic config out.
    pub fn has_duplicates(&self, value: &str) -> bool {
        entries(self.key, value).len() < split_list(value).len()
    }

    fn parse(row: &'static str) -> Definition {
        let words = Vec::from_iter(row.split(' '));
        let [key, scope, kind, ref attributes @ ..] = words[..] else {
            panic!("the table has the row {row}")
        };
        let scope = match scope {
            "read-only" => Scope::ReadOnly,
            "per-broker" => Scope::PerBroker,
            "cluster-wide" => Scope::ClusterWide,
            "only-dynamic" => Scope::OnlyDynamic,
            _ => panic!("the table has the scope {scope}"),
        };

        let definition =
            Definition { key, scope, kind, attributes: attributes.to_vec(), allowed: String::new() };
        Definition { allowed: definition.describe_allowed(), ..definition }
    }

    /// Other releases have other limits, so the text names the release.
    fn describe_allowed(&self) -> String {
        let allowed = match ["words", "min", "max", "also"].map(|name| self.attribute(name)) {
            [Some(words), ..] => format!("one of {}", words.replace(',', ", ")),
            [_, Some(min), Some(max), Some(also)] => format!("from {min} to {max}, or {also},"),
            [_, Some(min), Some(max), None] => format!("from {min} to {max}"),
            [_, Some(min), None, _] => format!("at least {min}"),
            _ => return String::new(),
        };
        format!("must be {allowed} in Kafka 4.4")
    }

    fn has(&self, flag: &str) -> bool {
        self.attributes.contains(&flag)
    }

    fn attribute(&self, name: &str) -> Option<&'static str> {
        self.attributes.iter().find_map(|attribute| attribute.strip_prefix(name)?.strip_prefix('='))
    }

    /// Kafka compares all numbers as doubles.
    fn is_in_range(&self, value: &str) -> bool {
        let Some(number) = double(value) else { return true };
        let [min, max, also] = ["min", "max", "also"].map(|name| self.attribute(name).and_then(double));

        let is_outside = min.is_some_and(|min| number < min) || max.is_some_and(|max| number > max);
        !is_outside || also == Some(number)
    }

    fn has_word(&self, text: &str) -> bool {
        let is_same = |word: &str| word == text || (self.has("any-case") && word.eq_ignore_ascii_case(text));
        self.attribute("words").is_none_or(|words| words.split(',').any(is_same))
    }
}

/// The entries of the list `key`, as Kafka uses them.
pub(super) fn entries(key: &str, value: &str) -> Vec<String> {
    let mut entries = split_list(value);
    if Definition::of(key).is_some_and(|definition| definition.has("merges-duplicates")) {
        let mut seen = BTreeSet::new();
        entries.retain(|entry| seen.insert(entry.clone()));
    }
    entries
}

/// Splits a key such as `listener.name.internal.max.connections` into the listener and the rest.
pub fn split_listener_key(key: &str) -> Option<(&str, &str)> {
    key.strip_prefix("listener.name.")?.split_once('.')
}

fn broken_rule_of_type(kind: &str, value: &str) -> Option<&'static str> {
    let (holds, rule) = match kind {
        "BOOLEAN" => (
            value.to_ascii_lowercase().parse::<bool>().is_ok(),
            "must be true or false, without quotes or a comment",
        ),
        "SHORT" => (
            value.parse::<i16>().is_ok(),
            "must be an integer of 16 bits, without a unit, quotes, or a comment",
        ),
        "INT" => (
            value.parse::<i32>().is_ok(),
            "must be an integer of 32 bits, without a unit, quotes, or a comment",
        ),
        "LONG" => (
            value.parse::<i64>().is_ok(),
            "must be an integer of 64 bits, without a unit, quotes, or a comment",
        ),
        "DOUBLE" => (double(value).is_some(), "must be a number, without a unit, quotes, or a comment"),
        _ => return None,
    };
    (!holds).then_some(rule)
}

/// Java allows the suffixes of its literals, and knows only two words.
fn double(text: &str) -> Option<f64> {
    if matches!(text.strip_prefix(['+', '-']).unwrap_or(text), "NaN" | "Infinity") {
        return text.parse().ok();
    }
    let number = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
    number.parse().ok().filter(|_| number.contains(|letter: char| letter.is_ascii_digit()))
}
