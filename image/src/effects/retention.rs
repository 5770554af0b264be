//! Which values of configs make brokers delete records that other values keep.
//!
//! `None` stands for the value in the file of a broker, which is not known. A change from or to it counts, unless the other value
//! decides alone.

/// The config of a topic that switches most of the others on and off.
pub const CLEANUP_POLICY: &str = "cleanup.policy";

/// The configs of a topic that decide which records it keeps.
pub const RETENTION_SETTINGS: [&str; 16] = [
    "retention.ms",
    "retention.bytes",
    CLEANUP_POLICY,
    "local.retention.ms",
    "local.retention.bytes",
    "delete.retention.ms",
    "min.compaction.lag.ms",
    "max.compaction.lag.ms",
    "min.cleanable.dirty.ratio",
    "segment.ms",
    "segment.bytes",
    "segment.index.bytes",
    "segment.jitter.ms",
    "remote.storage.enable",
    "remote.log.delete.on.disable",
    "unclean.leader.election.enable",
];

/// True if, by the config `name`, a topic with the settings `new` may delete records that it keeps with `old`.
///
/// Both give the value that applies to the topic for any name, because `cleanup.policy` switches most limits on and off. A topic keeps
/// less than two others only if it does so by the same config.
pub fn may_keep_less<'a>(
    name: &str,
    new: impl Fn(&str) -> Option<&'a str>,
    old: impl Fn(&str) -> Option<&'a str>,
) -> bool {
    let has = |list: Option<&str>, policy| list.map(|list| policies(list).any(|one| one == policy));
    let switch = |policy| (has(new(CLEANUP_POLICY), policy), has(old(CLEANUP_POLICY), policy));
    let is_switched_on = |(is_on, was_on): (Option<bool>, Option<bool>)| {
        is_on != was_on && is_on != Some(false) && was_on != Some(true)
    };
    let is_stricter = new(name) != old(name) && may_delete_records(name, old(name), new(name));

    match name {
        // The policy `delete` acts only through its limits.
        CLEANUP_POLICY => is_switched_on(switch("compact")),
        "retention.ms" | "retention.bytes" => {
            let delete = switch("delete");
            let has_limit = delete.0 != Some(false) && retention(new(name)) != Some(i64::MAX);
            has_limit && (is_stricter || is_switched_on(delete))
        }
        "delete.retention.ms"
        | "min.compaction.lag.ms"
        | "max.compaction.lag.ms"
        | "min.cleanable.dirty.ratio" => {
            let compact = switch("compact");
            compact.0 != Some(false) && (is_stricter || is_switched_on(compact))
        }
        _ => is_stricter,
    }
}

/// True if brokers may delete records after this change of one config, whatever the others are.
///
/// The names are those of topics, or those of brokers, which have `log.` or `log.cleaner.` before them.
pub fn may_delete_records(name: &str, before: Option<&str>, after: Option<&str>) -> bool {
    let (before, after) = (before.map(str::trim), after.map(str::trim));
    let is = |value: Option<&str>, word: &str| value.is_some_and(|value| value.eq_ignore_ascii_case(word));
    match name.strip_prefix("log.cleaner.").or(name.strip_prefix("log.")).unwrap_or(name) {
        "retention.ms" | "retention.minutes" | "retention.hours" | "retention.bytes" => {
            retention(after).unwrap_or(0) < retention(before).unwrap_or(i64::MAX)
        }
        "local.retention.ms"
        | "local.retention.bytes"
        | "delete.retention.ms"
        | "min.compaction.lag.ms"
        | "max.compaction.lag.ms" => limit(after).unwrap_or(0) < limit(before).unwrap_or(i64::MAX),
        // Retention and compaction spare the active segment, so a smaller one gives them records that are there now.
        "segment.ms"
        | "segment.bytes"
        | "segment.index.bytes"
        | "roll.ms"
        | "roll.hours"
        | "index.size.max.bytes"
        | "min.cleanable.dirty.ratio"
        | "min.cleanable.ratio" => number(after).unwrap_or(0.0) < number(before).unwrap_or(f64::MAX),
        "segment.jitter.ms" | "roll.jitter.ms" => {
            number(after).unwrap_or(f64::MAX) > number(before).unwrap_or(0.0)
        }
        CLEANUP_POLICY => {
            let had = |policy| before.is_some_and(|before| policies(before).any(|old| old == policy));
            after.map_or(!had("delete") || !had("compact"), |after| !policies(after).all(had))
        }
        "remote.storage.enable" => is(before, "true") && !is(after, "true"),
        "remote.log.delete.on.disable" => is(after, "true"),
        // A replica that lacks records can become the leader.
        "unclean.leader.election.enable" => !is(before, "true") && !is(after, "false"),
        _ => false,
    }
}

/// Each negative value means no limit.
fn retention(value: Option<&str>) -> Option<i64> {
    let value: i64 = value?.trim().parse().ok()?;
    Some(if value < 0 { i64::MAX } else { value })
}

/// -1 means no limit, and -2 the value of another config.
fn limit(value: Option<&str>) -> Option<i64> {
    value?
        .trim()
        .parse()
        .ok()
        .filter(|limit| *limit >= -1)
        .map(|limit| if limit == -1 { i64::MAX } else { limit })
}

fn number(value: Option<&str>) -> Option<f64> {
    value?.parse().ok().filter(|number: &f64| number.is_finite())
}

fn policies(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|policy| !policy.is_empty())
}

#[cfg(test)]
mod tests {
    use super::{RETENTION_SETTINGS, may_delete_records, may_keep_less};

    /// The configs by which `new` keeps less than `old`. Both are such as `retention.ms=1 cleanup.policy=delete`.
    fn less(new: &'static str, old: &'static str) -> Vec<&'static str> {
        let of = |settings: &'static str| {
            move |name: &str| {
                settings.split(' ').find_map(|setting| setting.strip_prefix(name)?.strip_prefix('='))
            }
        };
        RETENTION_SETTINGS.into_iter().filter(|name| may_keep_less(name, of(new), of(old))).collect()
    }

    #[test]
    fn a_limit_counts_only_with_its_policy() {
        assert_eq!(
            less("cleanup.policy=delete retention.ms=1", "cleanup.policy=delete retention.ms=2"),
            ["retention.ms"]
        );
        assert!(
            less("cleanup.policy=compact retention.ms=1", "cleanup.policy=compact retention.ms=2").is_empty()
        );
        assert!(less("cleanup.policy=delete delete.retention.ms=1", "cleanup.policy=delete").is_empty());
    }

    #[test]
    fn a_new_policy_switches_its_limits_on() {
        let compact = "cleanup.policy=compact retention.ms=1 retention.bytes=-1";
        let suspended = "cleanup.policy=delete retention.ms=-1 retention.bytes=-1";

        assert_eq!(
            less("cleanup.policy=compact,delete retention.ms=1 retention.bytes=-1", compact),
            ["retention.ms"]
        );
        assert!(less(suspended, compact).is_empty());
        assert!(less(compact, suspended).contains(&"cleanup.policy"));
    }

    #[test]
    fn a_value_in_a_file_may_be_any_but_is_the_same_in_both_states() {
        assert!(less("", "").is_empty());
        assert_eq!(less("", "retention.ms=1"), ["retention.ms"]);
        assert_eq!(less("retention.ms=1", ""), ["retention.ms"]);
        assert!(less("retention.ms=-1", "").is_empty());
    }

    #[test]
    fn only_changes_that_keep_every_record_are_safe() {
        let table = "retention.ms 9 10 safe; retention.ms 10 9 loss; retention.ms -1 9 loss; retention.ms default -1 safe; \
            retention.ms default 9 loss; retention.ms 9 default loss; retention.ms nonsense 9 loss; retention.bytes 9 -1 safe; \
            log.retention.bytes 10 9 loss; log.cleaner.min.compaction.lag.ms 10 9 loss; local.retention.ms -2 9 loss; \
            cleanup.policy compact,delete compact safe; cleanup.policy compact delete loss; cleanup.policy delete compact loss; \
            cleanup.policy default compact loss; cleanup.policy compact default loss; cleanup.policy delete,compact default safe; \
            remote.storage.enable true default loss; remote.storage.enable false true safe; remote.log.delete.on.disable false TRUE loss; \
            unclean.leader.election.enable false default loss; unclean.leader.election.enable true default safe; \
            segment.ms 10 9 loss; segment.bytes 9 10 safe; min.cleanable.dirty.ratio 0.5 0.1 loss; segment.jitter.ms 0 9 loss; \
            log.retention.ms 9 -2 safe; retention.bytes -2 9 loss; local.retention.ms 9 -2 loss; \
            segment.jitter.ms default 0 safe; max.message.bytes 10 9 safe";
        for row in table.split("; ") {
            let words = Vec::from_iter(row.split(' '));
            let value = |at: usize| Some(words[at]).filter(|word| *word != "default");
            assert_eq!(may_delete_records(words[0], value(1), value(2)), words[3] == "loss", "{row}");
        }
    }
}
