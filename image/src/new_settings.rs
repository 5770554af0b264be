//! The configs, quotas, ACLs, users, and tokens of a snapshot that are not in the trees yet.
//!
//! These records only add or replace, and never conflict. So they can wait until a record needs their trees.

use crate::image::State;
use crate::jobs::Jobs;
use crate::new_entries::{NewById, NewEntries};
use crate::new_topics::NewTopics;
use crate::security::{Acl, DelegationToken, ScramCredential, ScramUser};
use crate::settings::{ConfigResource, ConfigValue, Quota, QuotaEntity, Settings};
use std::num::NonZeroUsize;
use std::sync::Arc;

/// In the order of their records.
#[derive(Default)]
pub(crate) struct NewSettings {
    pub(crate) configs: NewEntries<ConfigResource, Settings<ConfigValue>>,
    pub(crate) quotas: NewEntries<QuotaEntity, Settings<Quota>>,
    pub(crate) credentials: NewEntries<ScramUser, ScramCredential>,
    pub(crate) tokens: NewEntries<Arc<str>, DelegationToken>,
    pub(crate) acls: NewById<Acl>,
}

impl NewSettings {
    pub(crate) fn is_empty(&self) -> bool {
        let NewSettings { configs, quotas, credentials, tokens, acls } = self;
        configs.is_empty()
            && quotas.is_empty()
            && credentials.is_empty()
            && tokens.is_empty()
            && acls.is_empty()
    }

    pub(crate) fn append(&mut self, later: NewSettings) {
        self.configs.append(later.configs);
        self.quotas.append(later.quotas);
        self.credentials.append(later.credentials);
        self.tokens.append(later.tokens);
        self.acls.append(later.acls);
    }

    /// Builds all trees, also those of the new topics. Of two values with one key, the later one counts.
    pub(crate) fn move_to(self, state: &mut State, topics: NewTopics, threads: NonZeroUsize) {
        let NewSettings { configs, quotas, credentials, tokens, acls } = self;
        let topic_count = topics.len();
        let (move_topics, move_names) = topics.moves_to(&mut state.topics);

        let mut jobs = Jobs::default();
        jobs.add(topic_count, move_topics);
        jobs.add(topic_count, move_names);
        jobs.add(configs.len(), || configs.move_to(&mut state.configs, add_all));
        jobs.add(quotas.len(), || quotas.move_to(&mut state.quotas, add_all));
        jobs.add(credentials.len(), || credentials.move_to(&mut state.scram_credentials, replace));
        jobs.add(tokens.len(), || tokens.move_to(&mut state.delegation_tokens, replace));
        jobs.add(acls.len(), || acls.move_to(&mut state.acls, replace));
        jobs.run(threads);
    }
}

fn replace<V>(earlier: &mut Arc<V>, later: Arc<V>) {
    *earlier = later;
}

fn add_all<V: Clone>(earlier: &mut Arc<Settings<V>>, later: Arc<Settings<V>>) {
    let earlier = Arc::make_mut(earlier);
    later.0.iter().for_each(|(name, value)| drop(earlier.0.insert(Arc::clone(name), Arc::clone(value))));
}
