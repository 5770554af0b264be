//! The settings of Kafka's server that are numbers or booleans. `tests/start/renew` writes their table.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use kraftlog_codecs::properties::trim;
use kraftlog_core::node::NodeConfig;

const TABLE: &str = include_str!("setting_types.txt");

pub(super) fn check(config: &NodeConfig) -> impl Iterator<Item = Finding> {
    TABLE.lines().filter(|row| !row.starts_with('#')).filter_map(|row| {
        let mut words = row.split(' ');
        let (key, kind) = (words.next()?, words.next()?);
        let value = trim(config.settings().get(key).ok()??);
        let mut limit = |none: f64| words.next().and_then(|word| word.parse().ok()).unwrap_or(none);
        let range = limit(f64::NEG_INFINITY)..=limit(f64::INFINITY);
        let (effect, rule) = match broken_rule(kind, value) {
            Some(rule) => (Effect::Stops, rule),
            None if range.contains(&value.parse().ok()?) => return None,
            // Other releases have other limits.
            None => (Effect::Warning, "is outside of its range, so Kafka 4.4 would not start"),
        };
        Some(Finding::kafka(effect, Cause::setting(config, key, rule)))
    })
}

fn broken_rule(kind: &str, value: &str) -> Option<&'static str> {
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
        "DOUBLE" => {
            // Java allows the suffixes of its literals.
            let number = value.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(value);
            (number.parse::<f64>().is_ok(), "must be a number, without a unit, quotes, or a comment")
        }
        _ => unreachable!("the table has the type {kind}"),
    };
    (!holds).then_some(rule)
}
