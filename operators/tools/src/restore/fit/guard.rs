//! Keeps a broker out of the cluster until it has joined, if it has a replica that the join brings back or completes.
//!
//! Without its join, such a broker would lead an empty partition, and its followers would remove their records. A controller refuses the
//! registration of a broker whose log directory another broker has, and such a broker serves nobody. So the fit
//! registers a fenced broker that never runs, the guard, with the ids of these directories. The join gives them new ids.
//!
//! A refused broker still loads its partitions, and removes its own `*-delete` directories. Nothing in the metadata prevents that.
//!
//! The guard also keeps out a broker that has joined an abandoned restore, if it knows the ids of that join: from a new survey, or from
//! `kraftlog.fit` of the restored node. With old surveys and an empty directory it knows neither. Then only the join of the new restore
//! finds the mistake. If the broker starts without it, the earlier join has still kept its replicas, and the next plan says how they come back.
//!
//! Before metadata.version 3.7-IV2, a registration has no directories. The join then copies each replica that it brings back.
//!
//! There is also no guard if any log directory has no id, or one that Kafka reserves. The restored node needs none, because the restore does
//! its join. A refused broker exits after `initial.broker.registration.timeout.ms`. Until the guard is unregistered, it counts as a fenced
//! broker in metrics.

use super::guard_ids::{NewDirectoryId, renewed};
use super::input::FitInput;
use super::records::Records;
use super::tasks::BrokerTask;
use crate::restore::facts::GUARD_BROKER;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Broker, Image};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Default)]
pub(super) struct Guard {
    pub(super) new_ids: Vec<NewDirectoryId>,
    /// The directories with which no broker can register.
    barred: BTreeSet<Uuid>,
}

/// True if there is a guard for the brokers of this input. Otherwise copies take its place.
pub(super) fn is_possible(input: &FitInput<'_>) -> bool {
    let mut dirs = input.surveys.iter().flat_map(|survey| &survey.directories);
    input.image.metadata_version().is_some_and(|version| version.has_directory_assignment())
        && dirs.all(|dir| !dir.directory_id.is_reserved_directory())
}

impl Guard {
    /// The guard for these tasks. The same tasks give the same ids.
    pub(super) fn of(input: &FitInput<'_>, tasks: &BTreeMap<i32, Vec<BrokerTask>>) -> Guard {
        let Some(request) = input.guard.as_ref().filter(|_| is_possible(input)) else {
            return Guard::default();
        };
        let mut guard = Guard::default();

        for survey in input.surveys.iter().filter(|survey| survey.node_id != request.restored_node) {
            let (broker, tasks) = (survey.node_id, tasks.get(&survey.node_id).map_or(&[][..], Vec::as_slice));

            for (directory, dir) in survey.directories.iter().enumerate() {
                let old = dir.directory_id;
                let is_needed = tasks.iter().any(|task| task.directory == directory && task.needs_closing());
                let new = if is_needed { renewed(old, tasks) } else { old };

                let earlier = request.earlier_ids.iter().filter(|one| one.old == old).map(|one| one.new);
                guard.barred.extend(earlier.chain([old]).filter(|id| *id != new));
                guard.new_ids.extend(is_needed.then_some(NewDirectoryId { broker, directory, old, new }));
            }
        }
        guard.new_ids.sort_by_key(|one| (one.broker, one.directory));
        guard
    }

    pub(super) fn is_needed(&self) -> bool {
        !self.barred.is_empty()
    }

    /// The id that a directory of a survey has after the join.
    pub(super) fn id_after_join(&self, id: Uuid) -> Uuid {
        if !self.barred.contains(&id) {
            return id;
        }
        self.new_ids.iter().find(|one| one.old == id).map_or(id, |one| one.new)
    }

    /// True if this registration must go: a directory can be in only one.
    pub(super) fn replaces(&self, broker: &Broker) -> bool {
        broker.id == GUARD_BROKER || broker.log_dirs.iter().any(|id| self.barred.contains(id))
    }

    /// Comes after the registrations that it replaces were removed.
    pub(super) fn register(&self, image: &Image, records: &mut Records) {
        if self.is_needed() {
            // In a rack of its own, the guard would get replicas of new topics.
            let rack = image.brokers().values().find_map(|broker| broker.rack.as_deref());
            records.register_guard(image, rack, &self.barred);
        }
    }
}
