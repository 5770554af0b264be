//! One topic after the fit: its settings, the number of its partitions, and the number of their replicas.

use super::configs::{self, EarlierSettings, Internal, StateConfigs, TopicConfigs};
use super::disks::Found;
use super::doubt::Doubt;
use super::fitter::{Fitter, TopicPast};
use super::identity::Candidate;
use super::input::old_replicas;
use super::later_settings::{LaterTopic, TwoStates, keep_suspended};
use super::partition::Shape;
use super::report::FittedTopic;
use kraftlog_image::Image;
use std::collections::BTreeSet;

/// So many partitions of a cluster may be neither in the copy nor on a disk. One wrong name must not create billions.
const GAPS_MAX: i64 = 100_000;

impl<'a> Fitter<'a> {
    /// `has_namesake` is true if another topic has had this name.
    pub(super) fn add_topic(
        &mut self,
        name: &str,
        topic: &Candidate<'a>,
        has_namesake: bool,
    ) -> Result<(), Doubt> {
        let count = self.partition_count(name, topic)?;
        let past =
            TopicPast { is_undeleted: topic.is_undeleted(self.input, self.surveyed, name), has_namesake };
        let last = self.last_configs(name, topic);
        let earlier_settings = self.earlier_settings(name, topic, last.as_ref());
        let configs = last.map(|last| last.configs);

        let mut fitted = FittedTopic {
            name: name.to_owned(),
            is_adopted: topic.known.is_none(),
            is_internal: Internal::of(name).is_some(),
            id: Some(topic.id.to_string()),
            is_undeleted: past.is_undeleted,
            has_last_configs: topic.known.is_none() && configs.is_some(),
            earlier_settings,
            ..FittedTopic::default()
        };
        if fitted.is_adopted
            && !fitted.is_internal
            && !topic.disks.is_in_use()
            && !past.is_undeleted
            && !past.has_namesake
        {
            self.report.topics_only_set_aside.push(name.to_owned());
        }
        let shape = self.begin_topic(name, topic, configs.as_ref());

        let mut on_disks = topic.disks.partitions().peekable();
        for id in 0..count {
            let all = on_disks.next_if(|all| all[0].partition == id).unwrap_or_default();
            let leader = self.add_partition(&shape, id, all);
            if let Some(leader) = leader {
                self.note_transactions(&shape, past, leader, all);
            }

            let log = leader.map(|leader| leader.log);
            fitted.records = fitted.records.saturating_add(log.map_or(0, |log| log.records()));
            fitted.ends.push(log.map_or(0, |log| log.end().0));
        }
        assert!(on_disks.next().is_none(), "a disk has a partition of {name} above its {count} ones");

        let before = self.input.last_fit.topics.get(&topic.id).map_or(&[][..], |last| &last.ends);
        let shorter = before.iter().enumerate().filter(|(id, end)| fitted.ends.get(*id).unwrap_or(&0) < *end);
        self.report.partitions_shorter_than_before.extend(shorter.map(|(id, _)| format!("{name}-{id}")));

        self.report.topics.push(fitted);
        Ok(())
    }

    /// Those in the copy, or else the last ones in any log. `None` if no log has the topic.
    fn last_configs(&self, name: &str, topic: &Candidate<'_>) -> Option<StateConfigs<'a>> {
        let in_state =
            |state: &Image| has_topic(state, name, topic).then(|| self.state_configs(state, name, topic));

        let in_later = |later: &Image| {
            in_state(later).filter(|_| !self.input.last_fit.has_adopted_without_configs(later, topic.id))
        };

        // A branch may have ended long before the deletion.
        in_state(self.input.image)
            .or_else(|| self.input.later.and_then(in_later))
            .or_else(|| self.configs_at_deletion(name, topic))
            .or_else(|| self.input.branches.iter().copied().find_map(in_later))
    }

    /// `state` has the topic.
    fn state_configs(&self, state: &Image, name: &str, topic: &Candidate<'_>) -> StateConfigs<'a> {
        // This node's summary belongs to the result of its fit. For other states, only the summary of the chosen copy is known.
        let of_last_fit = self.input.last_fit.topic_in(state, topic.id).map(|last| &last.earlier_settings);
        let pending = of_last_fit.or(self.input.earlier_settings.get(name));

        StateConfigs::new(name, configs::configs_in(state, name), pending)
    }

    fn configs_at_deletion(&self, name: &str, topic: &Candidate<'_>) -> Option<StateConfigs<'a>> {
        let configs = self.input.before_deletion.get(&topic.id)?.configs.clone();
        Some(StateConfigs::new(name, configs, self.input.earlier_settings.get(name)))
    }

    /// The number of partitions that a log has for a topic that the copy lacks.
    fn last_partition_count(&self, topic: &Candidate<'_>) -> i64 {
        let later = self.input.later_states().find_map(|later| later.topics().by_id(topic.id));
        let deleted = self.input.before_deletion.get(&topic.id).map(|deleted| deleted.partitions);

        let count = deleted.or(later.map(|later| later.partition_count())).filter(|_| topic.known.is_none());
        count.and_then(|count| i64::try_from(count).ok()).unwrap_or(0)
    }

    fn earlier_settings(
        &mut self,
        name: &str,
        topic: &Candidate<'_>,
        last: Option<&StateConfigs<'_>>,
    ) -> EarlierSettings {
        let Some(last) = last else { return configs::earlier_of_adopted(name) };
        let mut earlier = last.earlier(name);

        if Internal::of(name).is_some() {
            return earlier;
        }

        let restored = earlier.clone();
        for later in self.in_later_states(name, topic) {
            later.keep_as_much(&last.configs, &mut earlier);
        }
        if self.has_unseen_deletion(name, topic) {
            keep_suspended(&mut earlier);
        }
        if earlier != restored {
            self.report.topics_with_later_retention.push(name.to_owned());
        }
        earlier
    }

    /// True if the topic was deleted in a part of the log that no copy has. Its retention may have been raised there first.
    fn has_unseen_deletion(&self, name: &str, topic: &Candidate<'_>) -> bool {
        match self.input.before_deletion.get(&topic.id) {
            Some(deleted) => deleted.is_from_earlier_state(),
            None => {
                topic.known.is_some() && self.input.later_states().any(|later| !has_topic(later, name, topic))
            }
        }
    }

    /// The topic in each later state. Where it is missing, it has the configs of its deletion.
    fn in_later_states<'s>(&'s self, name: &str, topic: &Candidate<'_>) -> Vec<LaterTopic<'s>> {
        let in_later = |states: &'s TwoStates<'s>| {
            if !has_topic(states.later, name, topic) {
                return Some(LaterTopic { states, later: self.configs_at_deletion(name, topic)? });
            }

            // If a fit did not know the configs, its result has only the suspension.
            let is_known = self
                .input
                .last_fit
                .topic_in(states.later, topic.id)
                .is_none_or(FittedTopic::has_known_configs);
            is_known.then(|| LaterTopic { states, later: self.state_configs(states.later, name, topic) })
        };
        self.states.iter().filter_map(in_later).collect()
    }

    fn partition_count(&mut self, name: &str, topic: &Candidate<'_>) -> Result<i32, Doubt> {
        let found = topic.disks.replicas.last().map_or(0, |last| i64::from(last.partition) + 1);
        let known =
            topic.known.and_then(|known| known.partitions().last()).map_or(0, |last| i64::from(last.id) + 1);
        let mut count = found.max(known).max(self.last_partition_count(topic));
        if let Some(internal) = Internal::of(name).filter(|_| found > known) {
            let configured = BTreeSet::from_iter(
                self.surveyed.values().map(|survey| internal.configured(&survey.settings).partitions),
            );
            match Vec::from_iter(configured)[..] {
                [configured] if i64::from(configured) >= found => count = configured.into(),
                ref configured => {
                    return Err(Doubt::InternalPartitions {
                        topic: name.to_owned(),
                        found,
                        configured: configured.to_vec(),
                    });
                }
            }
        }
        let present =
            topic.disks.partitions().count().max(topic.known.map_or(0, |known| known.partition_count()));
        let gaps = self.gaps + count - i64::try_from(present).unwrap_or(count);
        let fits = i32::try_from(count).ok().filter(|_| gaps <= GAPS_MAX);
        let count = fits.ok_or_else(|| Doubt::TooManyGaps { topic: name.to_owned(), count })?;
        self.gaps = gaps;
        Ok(count)
    }

    /// Writes the topic and its settings.
    fn begin_topic<'t>(
        &mut self,
        name: &'t str,
        topic: &'t Candidate<'t>,
        configs: Option<&TopicConfigs>,
    ) -> Shape<'t> {
        let settings = self
            .surveyed
            .values()
            .map(|survey| &survey.settings)
            .max_by_key(|settings| settings.min_insync_replicas);
        let created = Internal::of(name)
            .zip(settings)
            .filter(|_| topic.known.is_none())
            .map(|(internal, settings)| (internal, internal.configured(settings)));
        if topic.known.is_none() {
            self.records.topic(name, topic.id);
        }
        for (key, value) in
            created.iter().flat_map(|(internal, configured)| internal.at_creation(*configured))
        {
            self.records.config(name, key, &value);
        }
        for (key, value) in configs.iter().filter(|_| topic.known.is_none()).copied().flatten() {
            self.records.config(name, key, value.as_str());
        }
        for (key, value) in configs::suspended(name) {
            self.records.config(name, key, value);
        }
        let min_insync_replicas = created
            .and_then(|(_, configured)| configured.min_insync_replicas)
            .or_else(|| configs::min_insync_replicas(self.input.image, configs))
            .or(settings.map(|settings| settings.min_insync_replicas));
        let min_insync_replicas = min_insync_replicas.map_or(1, |count| usize::try_from(count).unwrap_or(1));
        let replicas = match (topic.known.and_then(|known| known.partitions().next()), created) {
            (Some(first), _) => old_replicas(&first).len(),
            (None, Some((_, configured))) => usize::try_from(configured.replicas).unwrap_or(1),
            (None, None) => self.replicas_on_disks(name, topic).max(min_insync_replicas),
        };
        Shape { name, topic, replicas, min_insync_replicas }
    }

    /// The usual number of brokers for a partition. If a disk is lost, the partitions without a replica on it show that number.
    fn replicas_on_disks(&self, name: &str, topic: &Candidate<'_>) -> usize {
        // A broker that has missed the deletion still uses its replica.
        let was_deleted =
            self.input.choices.undelete.contains(name) || self.input.deleted_topics.contains(&topic.id);
        let is_in_use = topic.disks.is_in_use() && !was_deleted;
        let brokers = |all: &[Found<'_>]| {
            all.chunk_by(|a, b| a.broker == b.broker)
                .filter(|own| own.iter().any(|one| !is_in_use || !one.is_set_aside()))
                .count()
        };
        let mut counts = Vec::from_iter(topic.disks.partitions().map(brokers));
        counts.sort_unstable();
        let has_lost = self.input.choices.has_lost_disks();
        if has_lost { counts.last() } else { counts.get(counts.len() / 2) }.copied().unwrap_or(1)
    }
}

fn has_topic(image: &Image, name: &str, topic: &Candidate<'_>) -> bool {
    image.topics().by_name(name).is_some_and(|known| known.id() == topic.id)
}
