//! The brokers of the cluster: each needs a survey that can be used, or must be declared lost.
//!
//! Only the brokers that a copy or a report names are known. If a broker was added after the copy was made and its survey is left out,
//! nothing refuses. Other brokers take over the replicas of a lost one, if enough are left.

use super::doubt::{Doubt, FitError};
use super::guard_ids::is_same_directory;
use super::input::FitInput;
use crate::offline::Survey;
use crate::restore::facts::GUARD_BROKER;
use kraftlog_codecs::names::REMOTE_LOG_METADATA_TOPIC;
use kraftlog_codecs::uuid::Uuid;
use std::collections::{BTreeMap, BTreeSet};

/// The directory of a replica that its broker has yet to create.
pub(super) const UNASSIGNED: Uuid = Uuid::ONE;

/// The surveys by broker.
pub(super) type Surveyed<'a> = BTreeMap<i32, &'a Survey>;

/// Returns the surveys, and the partitions that had a replica on a disk that is declared lost.
pub(super) fn check<'a>(input: &FitInput<'a>) -> Result<(Surveyed<'a>, Vec<String>), FitError> {
    let (mut surveyed, mut doubts) = (Surveyed::new(), Vec::new());
    for survey in input.surveys {
        let broker = survey.node_id;
        survey.check().map_err(|cause| Doubt::InvalidSurvey { broker, cause })?;
        doubts.extend(survey.running.then_some(Doubt::Running { broker }));
        doubts.extend(
            survey.problems.iter().map(|problem| Doubt::Incomplete { broker, problem: problem.clone() }),
        );
        doubts.extend(surveyed.insert(broker, survey).map(|_| Doubt::TwoSurveys { broker }));
        doubts.extend(
            input.choices.lost_brokers.contains(&broker).then_some(Doubt::LostButSurveyed { broker }),
        );
    }
    doubts.extend(tiered_storage(input).map(|place| Doubt::TieredStorage { place }));

    let known = input.image.brokers().keys().chain(&input.other_brokers).filter(|id| **id != GUARD_BROKER);
    // By broker, and for one with a survey also by directory.
    let mut unseen: BTreeMap<(i32, Option<Uuid>), Vec<String>> =
        known.filter(|id| !surveyed.contains_key(id)).map(|id| ((*id, None), Vec::new())).collect();
    for topic in input.image.topics().iter_by_name() {
        for partition in topic.partitions() {
            for (broker, directory) in partition.replicas.iter().zip(partition.directories.iter()) {
                if !is_seen(&surveyed, broker, directory) {
                    let place = (broker, surveyed.contains_key(&broker).then_some(directory));
                    unseen.entry(place).or_default().push(format!("{}-{}", topic.name(), partition.id));
                }
            }
        }
    }
    let mut at_risk = BTreeSet::new();
    for ((broker, directory), partitions) in unseen {
        match directory {
            None if !input.choices.lost_brokers.contains(&broker) => {
                doubts.push(Doubt::BrokerWithoutSurvey { broker, partitions })
            }
            Some(directory) if !input.choices.lost_directories.contains(&directory) => {
                doubts.push(Doubt::DirectoryWithoutSurvey { broker, directory, partitions });
            }
            _ => at_risk.extend(partitions),
        }
    }
    if doubts.is_empty() && surveyed.is_empty() && !input.image.topics().is_empty() {
        doubts.push(Doubt::NoSurveys);
    }
    if doubts.is_empty() { Ok((surveyed, Vec::from_iter(at_risk))) } else { Err(FitError { doubts }) }
}

/// True if a survey covers the place of a replica.
pub(super) fn is_seen(surveyed: &Surveyed<'_>, broker: i32, directory: Uuid) -> bool {
    surveyed.get(&broker).is_some_and(|survey| {
        directory.is_reserved_directory()
            || survey.directories.iter().any(|dir| is_same_directory(dir.directory_id, directory))
    })
}

fn tiered_storage(input: &FitInput<'_>) -> Option<String> {
    let has_topic = |survey: &Survey| {
        survey.replicas().any(|one| one.name.starts_with(REMOTE_LOG_METADATA_TOPIC) && !one.is_set_aside())
    };
    let broker = input.surveys.iter().find(|survey| survey.settings.has_tiered_storage || has_topic(survey));
    let topic = input.image.configs().iter().find(|(_, configs)| {
        configs
            .get("remote.storage.enable")
            .is_some_and(|value| value.as_str().trim().eq_ignore_ascii_case("true"))
    });
    let topic = topic.map(|(resource, _)| format!("the topic {}", resource.name.escape_debug()));
    topic.or(broker.map(|survey| format!("broker {}", survey.node_id)))
}
