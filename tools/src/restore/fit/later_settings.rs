//! A restore of an earlier state gives no topic a shorter retention than it had later.
//!
//! The later state is the end of the log that has the restored point, or of a newer copy. If that log has a record that is damaged or cannot
//! be replayed, it is the state before that record. If the logs have branches, the end of each is a later state.
//!
//! When the suspension ends, a topic gets the longer of its two retentions: 30 days, if it had 1 day in the restored state and 30 days in
//! the later one. If it is not known which value keeps more, the setting stays suspended until the operator adds it to the script. That can
//! happen if one value is a default from the file of a broker. If `cleanup.policy` is `delete` in one state and `compact` in the other, the
//! retention stays suspended, too.

use super::configs::{EarlierSettings, SUSPENDED_SETTINGS, TopicConfigs, UNCLEAN_ELECTION};
use kraftlog_image::effects::{CLEANUP_POLICY, RETENTION_SETTINGS, brokers_with_configs, may_delete_records};
use kraftlog_image::{ConfigResource, ConfigValue, Image};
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

    /// Changes `earlier` so that the topic, which has `configs`, keeps all records that it keeps in the later state. Of two values, it gets
    /// the one that keeps more. If that is not known, the key stays suspended.
    ///
    /// `pending` is what ends the suspension of the later state, if that is the result of another fit. `original` is what `earlier`
    /// was before any later state changed it.
    pub(super) fn keep_as_much(
        &self,
        topic: &str,
        configs: &TopicConfigs,
        pending: Option<&EarlierSettings>,
        original: &EarlierSettings,
        earlier: &mut EarlierSettings,
    ) {
        let before = earlier.clone();
        let later_configs = self.later.configs().get(&ConfigResource::topic(topic));

        for key in RETENTION_SETTINGS {
            let is_suspended = SUSPENDED_SETTINGS.iter().any(|(suspended, _)| *suspended == key);
            let own = match before.get(key) {
                Some(value) => value.as_deref(),
                None if is_suspended => continue,
                None => configs.get(key).map(ConfigValue::as_str),
            };

            let later_own = match pending.and_then(|pending| pending.get(key)) {
                Some(value) => value.as_deref(),
                None => later_configs.and_then(|configs| configs.get(key)).map(ConfigValue::as_str),
            };

            // A state that still has the restored value does not take back what another one has changed.
            let is_unchanged = later_own == configs.get(key).map(ConfigValue::as_str);
            if !is_suspended && is_unchanged && before.get(key) != original.get(key) {
                continue;
            }

            let pair = |broker: &Option<i32>| {
                let default = |image: &'a Image| default_of(image, *broker, key);
                (own.or_else(|| default(self.restored)), later_own.or_else(|| default(self.later)))
            };
            let pairs: BTreeSet<_> = self.brokers.iter().map(pair).collect();
            let keeps_less = |new, old| new != old && may_delete_records(key, old, new);
            if !pairs.iter().any(|(restored, later)| keeps_less(*restored, *later)) {
                continue;
            }

            let longer = match Vec::from_iter(pairs)[..] {
                [(restored, Some(later))] if !is_suspended || !keeps_less(Some(later), restored) => {
                    Some(later)
                }
                _ => None,
            };
            match longer {
                None if is_suspended => earlier.remove(key),
                longer => earlier.insert(key.to_owned(), longer.map(str::to_owned)),
            };
        }

        // The suspended policy is `delete`, so a limit would remove records of a topic that was compacted.
        if !earlier.contains_key(CLEANUP_POLICY) {
            earlier.retain(|key, _| key == UNCLEAN_ELECTION);
        }
    }
}

/// The value for a topic without configs. No topic has the empty name.
fn default_of<'a>(image: &'a Image, broker: Option<i32>, key: &str) -> Option<&'a str> {
    image.topic_setting("", broker, key).map(|setting| setting.value.as_str())
}
