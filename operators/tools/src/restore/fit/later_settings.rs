//! A restore of an earlier state gives no topic a shorter retention than it had later.
//!
//! The later state is the end of the log that has the restored point, or of a newer copy. If that log has a record that is damaged or cannot
//! be replayed, it is the state before that record. If the logs have branches, the end of each is a later state. If a later
//! state has deleted the topic, the configs at its deletion count.
//!
//! When the suspension ends, a topic gets the longer of its two retentions: 30 days, if it had 1 day in the restored state and 30 days in
//! the later one. If it is not known which value keeps more, the setting stays suspended until the operator adds it to the script. That can
//! happen if one value is a default from the file of a broker. If `cleanup.policy` is `delete` in one state and `compact` in the other, the
//! retention stays suspended, too. If the setting is never suspended, such as `delete.retention.ms`, the policy and the retention stay
//! suspended in its place.

use super::configs::{EarlierSettings, SUSPENDED_SETTINGS, StateConfigs, TopicConfigs, UNCLEAN_ELECTION};
use kraftlog_image::effects::{CLEANUP_POLICY, RETENTION_SETTINGS, brokers_with_configs, may_delete_records};
use kraftlog_image::{ConfigValue, Image};
use std::collections::BTreeSet;

/// The restored state, and a later one of the same cluster.
pub(super) struct TwoStates<'a> {
    restored: &'a Image,
    pub(super) later: &'a Image,
    /// Each broker with configs of its own, and `None` for all others.
    brokers: BTreeSet<Option<i32>>,
}

impl<'a> TwoStates<'a> {
    pub(super) fn new(restored: &'a Image, later: &'a Image) -> TwoStates<'a> {
        let brokers = brokers_with_configs(&[restored, later]).into_iter().map(Some).chain([None]);
        TwoStates { restored, later, brokers: brokers.collect() }
    }
}

/// A topic in a later state.
pub(super) struct LaterTopic<'a> {
    pub(super) states: &'a TwoStates<'a>,
    pub(super) later: StateConfigs<'a>,
}

impl<'a> LaterTopic<'a> {
    /// Changes `earlier` so that the topic, which has `configs`, keeps all records that it keeps in the later state. A value is only
    /// replaced by one that is known to keep more, so the topic still keeps as much as in another later state.
    pub(super) fn keep_as_much(&self, configs: &TopicConfigs, earlier: &mut EarlierSettings) {
        for key in RETENTION_SETTINGS {
            let own = match earlier.get(key) {
                Some(value) => value.as_deref(),
                None if is_part_of_suspension(key) => continue,
                None => configs.get(key).map(ConfigValue::as_str),
            };

            let later_own = match self.later.pending.and_then(|pending| pending.get(key)) {
                Some(value) => value.as_deref(),
                // The other fit did not know a value either.
                None if is_part_of_suspension(key) && self.later.pending.is_some() => {
                    earlier.remove(key);
                    continue;
                }
                None => self.later.configs.get(key).map(ConfigValue::as_str),
            };

            let pair = |broker: &Option<i32>| {
                let default = |image: &'a Image| default_of(image, *broker, key);
                (
                    own.or_else(|| default(self.states.restored)),
                    later_own.or_else(|| default(self.states.later)),
                )
            };
            let pairs: BTreeSet<_> = self.states.brokers.iter().map(pair).collect();
            let keeps_less = |new, old| new != old && may_delete_records(key, old, new);
            if !pairs.iter().any(|(restored, later)| keeps_less(*restored, *later)) {
                continue;
            }

            match Vec::from_iter(pairs)[..] {
                [(restored, Some(later))] if !keeps_less(Some(later), restored) => {
                    earlier.insert(key.to_owned(), Some(later.to_owned()))
                }
                _ if is_part_of_suspension(key) => earlier.remove(key),
                // This key removes no record while the policy and the retention are suspended.
                _ => earlier.remove(CLEANUP_POLICY),
            };
        }

        // The suspended policy is `delete`, so a limit would remove records of a topic that was compacted.
        if !earlier.contains_key(CLEANUP_POLICY) {
            keep_suspended(earlier);
        }
    }
}

/// Leaves the retention and the policy to the operator.
pub(super) fn keep_suspended(earlier: &mut EarlierSettings) {
    earlier.retain(|key, _| key == UNCLEAN_ELECTION || !is_part_of_suspension(key));
}

fn is_part_of_suspension(key: &str) -> bool {
    SUSPENDED_SETTINGS.iter().any(|(suspended, _)| *suspended == key)
}

/// The value for a topic without configs. No topic has the empty name.
fn default_of<'a>(image: &'a Image, broker: Option<i32>, key: &str) -> Option<&'a str> {
    image.topic_setting("", broker, key).map(|setting| setting.value.as_str())
}
