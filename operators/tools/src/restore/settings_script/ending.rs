//! The state that a script asks of a running cluster. A revert to that state ends the suspension.

use super::super::fit::{SUSPENDED_SETTINGS, suspended};
use super::script::{ScriptError, SettingsScript};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{ConfigRecord, MetadataRecord};
use kraftlog_image::effects::CLEANUP_POLICY;
use kraftlog_image::{ConfigResource, ConfigValue, Image, Replayer, Topic};
use std::collections::BTreeSet;

const RETENTION_MS: &str = "retention.ms";

/// The end of a suspension.
#[derive(Debug, Clone)]
pub struct Ending {
    /// The present state with the settings of the script.
    pub wanted: Image,
    /// What the script has, and that state does not.
    pub skipped: Vec<Skipped>,
    /// The topics whose `retention.ms` stays suspended, because the script does not name it.
    pub topics_without_retention: Vec<String>,
    live: Image,
}

/// A part of a script that is not applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Skipped {
    /// The cluster has no topic with this name.
    MissingTopic(String),
    /// This topic no longer has the suspended value for this key. Somebody has set it after the restore, so it is newer than the script.
    ChangedSetting(String, String),
    /// This limit of this topic belongs to another `cleanup.policy` than the one that somebody has set after the restore.
    LimitOfOtherPolicy(String, String),
}

impl SettingsScript {
    /// The id of the only cluster that the script may change. `named` is the one that the caller expects.
    ///
    /// # Errors
    /// [`ScriptError::OtherCluster`] and [`ScriptError::NoClusterId`].
    pub fn agreed_cluster_id<'a>(&'a self, named: Option<&'a str>) -> Result<&'a str, ScriptError> {
        match (self.cluster_id.as_deref(), named) {
            (Some(own), Some(named)) if own != named => {
                Err(ScriptError::OtherCluster { cluster_id: own.to_owned() })
            }
            (own, named) => own.or(named).ok_or(ScriptError::NoClusterId),
        }
    }

    /// What the script asks of the cluster with the state `live`.
    ///
    /// This refuses only a script that is sure to be of another restore. Ask [`is_proven_of_last_restore`](SettingsScript::is_proven_of_last_restore), too.
    ///
    /// # Errors
    /// [`ScriptError::OtherRestore`] and [`ScriptError::TooLarge`].
    pub fn ending(&self, live: &Image) -> Result<Ending, ScriptError> {
        self.refuse_other_restore(live)?;

        let (mut records, mut skipped) = (Vec::new(), Vec::new());
        for (topic, settings) in &self.topics {
            if live.topics().by_name(topic).is_none() {
                skipped.push(Skipped::MissingTopic(topic.clone()));
                continue;
            }

            let now = |key: &str| value(live, &ConfigResource::topic(topic), key);
            let differs = |key: &str| settings.get(key).is_some_and(|wanted| now(key) != wanted.as_deref());
            let was_set = |key: &str| {
                SUSPENDED_SETTINGS.iter().any(|(name, suspended)| *name == key && now(key) != Some(suspended))
            };
            let has_other_policy = differs(CLEANUP_POLICY) && was_set(CLEANUP_POLICY);

            for (key, wanted) in settings.iter().filter(|(key, _)| differs(key)) {
                if was_set(key) {
                    skipped.push(Skipped::ChangedSetting(topic.clone(), key.clone()));
                } else if has_other_policy && [RETENTION_MS, "retention.bytes"].contains(&key.as_str()) {
                    skipped.push(Skipped::LimitOfOtherPolicy(topic.clone(), key.clone()));
                } else {
                    records.push(record(topic, key, wanted.as_deref()).ok_or(ScriptError::TooLarge)?);
                }
            }
        }

        let wanted = with_records(live, &records).ok_or(ScriptError::TooLarge)?;
        let topics_without_retention = self.topics_without_retention(&wanted, &skipped);
        Ok(Ending { wanted, skipped, topics_without_retention, live: live.clone() })
    }

    /// A topic with a skipped limit is left out: a new line with its present policy would apply that limit.
    fn topics_without_retention(&self, wanted: &Image, skipped: &[Skipped]) -> Vec<String> {
        let with_skipped_limit = BTreeSet::from_iter(skipped.iter().filter_map(Skipped::topic_of_limit));
        let names = wanted.topics().iter_by_name().map(Topic::name);

        let names =
            names.filter(|name| !with_skipped_limit.contains(name) && self.lacks_retention_of(name, wanted));
        names.map(str::to_owned).collect()
    }

    /// True if the topic keeps all records as the suspension has set it, and the script does not ask for that.
    fn lacks_retention_of(&self, topic: &str, wanted: &Image) -> bool {
        let resource = ConfigResource::topic(topic);
        let is_suspended = |(key, suspended): &(&str, &str)| value(wanted, &resource, key) == Some(suspended);
        let Some(retention) = suspended(topic).iter().find(|(key, _)| *key == RETENTION_MS) else {
            return false;
        };

        match self.topics.get(topic) {
            Some(line) => {
                let may_delete =
                    value(wanted, &resource, CLEANUP_POLICY).is_none_or(|list| list.contains("delete"));
                may_delete && is_suspended(retention) && !line.contains_key(RETENTION_MS)
            }
            // It may be newer than the restore, and have some of these values on purpose.
            None => suspended(topic).iter().all(is_suspended),
        }
    }
}

impl Skipped {
    fn topic_of_limit(&self) -> Option<&str> {
        match self {
            Skipped::LimitOfOtherPolicy(topic, _) => Some(topic),
            Skipped::MissingTopic(_) | Skipped::ChangedSetting(..) => None,
        }
    }
}

impl Ending {
    /// False if a limit is skipped, or if the script lacks the retention of a suspended topic.
    pub fn is_complete(&self) -> bool {
        self.topics_without_retention.is_empty()
            && self.skipped.iter().all(|part| part.topic_of_limit().is_none())
    }

    /// True if it changes this config. Select only these for the revert, because others may change the rest meanwhile.
    pub fn changes(&self, resource: &ConfigResource, name: &str) -> bool {
        value(&self.live, resource, name) != value(&self.wanted, resource, name)
    }
}

fn value<'a>(image: &'a Image, resource: &ConfigResource, key: &str) -> Option<&'a str> {
    image.configs().get(resource)?.get(key).map(ConfigValue::as_str)
}

fn record(topic: &str, name: &str, value: Option<&str>) -> Option<Vec<u8>> {
    let record = ConfigRecord {
        resource_type: ConfigRecord::TOPIC,
        resource_name: topic,
        name,
        value,
        ..ConfigRecord::default()
    };
    let mut bytes = Vec::new();
    MetadataRecord::from(record).encode(0, &mut bytes).ok()?;
    Some(bytes)
}

fn with_records(image: &Image, records: &[Vec<u8>]) -> Option<Image> {
    let mut replayer = Replayer::new(image.clone());
    let mut records = records.iter().peekable();

    while records.peek().is_some() {
        let mut bytes = Vec::new();
        let options = BatchOptions::data(replayer.next_offset(), image.provenance().epoch, 0);
        let mut batch = BatchBuilder::new(&mut bytes, options);
        while records.next_if(|record| batch.append(None, record).is_ok()).is_some() {}
        if batch.is_empty() {
            return None;
        }
        batch.finish();
        replayer.apply_batch(&Batch::parse(&bytes).ok()?).ok()?;
    }
    Some(replayer.image().clone())
}
