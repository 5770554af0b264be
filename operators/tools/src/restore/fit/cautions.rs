//! What the surveys show of a cluster that its restored state lacks: ACLs, brokers, and features.

use super::configs::Internal;
use super::input::FitInput;
use super::report::{FitReport, FittedTopic, OpenTopics};
use crate::offline::{Authorization, Survey};
use kraftlog_codecs::features::Feature;
use kraftlog_image::Acl;
use kraftlog_image::effects::internal::AclIndex;

/// Comes after all topics.
pub(super) fn add(input: &FitInput<'_>, report: &mut FitReport) {
    report.open_topics = open_topics(input, &report.topics);
    report.expected_brokers = expected_brokers(input, &report.topics);
    report.missing_features = missing_features(input, &report.topics);
}

fn open_topics(input: &FitInput<'_>, topics: &[FittedTopic]) -> Option<OpenTopics> {
    let of_brokers = || input.surveys.iter().map(|survey| survey.settings.authorization);
    let is_certain = of_brokers().any(|one| one == Some(Authorization::OpenWithoutAcl));
    // The controller has the same authorizer as the brokers, but it may have another default.
    if !is_certain
        && (of_brokers().all(|one| one.is_some()) || input.authorization == Some(Authorization::Off))
    {
        return None;
    }

    let restored = AclIndex::new(input.image.acls().values());
    let later = Vec::from_iter(input.later_states().map(|later| AclIndex::new(later.acls().values())));
    let may_have_had_acls = |topic: &FittedTopic| {
        // The ACLs of a deleted topic may have been removed with it.
        let has_unknown_acls = topic.is_adopted && (topic.is_undeleted || !topic.has_last_configs);

        has_unknown_acls
            || input.last_fit.open_topics.contains(&topic.name)
            || later.iter().any(|later| !later.is_open(Acl::TOPIC, &topic.name))
    };

    let open =
        topics.iter().filter(|topic| may_have_had_acls(topic) && restored.is_open(Acl::TOPIC, &topic.name));
    let topics: Vec<String> = open.map(|topic| topic.name.clone()).collect();
    (!topics.is_empty()).then_some(OpenTopics { topics, is_certain })
}

/// Without a copy, only the configuration shows how many brokers there were.
fn expected_brokers(input: &FitInput<'_>, topics: &[FittedTopic]) -> Option<usize> {
    if !input.image.brokers().is_empty() || !input.image.topics().is_empty() {
        return None;
    }

    // Kafka creates its own topics only when it has a broker for each replica.
    let internal: Vec<Internal> = topics.iter().filter_map(|topic| Internal::of(&topic.name)).collect();
    let needed = |survey: &Survey| {
        let replicas = internal.iter().map(|topic| topic.configured(&survey.settings).replicas);
        replicas.fold(survey.settings.min_insync_replicas, i32::max)
    };

    let expected = usize::try_from(input.surveys.iter().map(needed).max()?).ok()?;
    (expected > input.surveys.len() + input.choices.lost_brokers.len()).then_some(expected)
}

fn missing_features(input: &FitInput<'_>, topics: &[FittedTopic]) -> Vec<String> {
    let has_share_groups = topics
        .iter()
        .any(|topic| topic.is_adopted && Internal::of(&topic.name) == Some(Internal::ShareGroups));
    let adopts_transactions = topics
        .iter()
        .any(|topic| topic.is_adopted && Internal::of(&topic.name) == Some(Internal::Transactions));
    let recorded =
        input.surveys.iter().flat_map(Survey::replicas).filter_map(|one| one.transactions.as_ref());
    let has_own_epochs =
        adopts_transactions && recorded.flat_map(|all| &all.coordinated).any(|one| one.has_own_epoch);

    let used =
        [(Feature::ShareVersion, 1, has_share_groups), (Feature::TransactionVersion, 2, has_own_epochs)];
    let missing = used.into_iter().filter(|(feature, level, is_used)| {
        *is_used && input.image.features().get(feature.name()).is_none_or(|has| has < level)
    });
    missing.map(|(feature, level, _)| format!("{}={level}", feature.name())).collect()
}
