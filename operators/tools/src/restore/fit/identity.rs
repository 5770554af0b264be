//! Which topic gets a name. The copy has at most one with that name, but the disks can have several.
//!
//! A topic counts as deleted in these cases:
//!
//! - The surveys have only `*-delete` directories of it.
//! - A copy has its deletion among the records after its newest snapshot. A snapshot does not show deletions.
//! - The copy has the topic, but no survey has a directory of it. For example, a backup that ends at offset 126 has `test` on broker 1, and
//!   no broker has `test-0`. But `test` comes back empty if broker 1 cannot show a deletion: its disk is lost, or its own metadata log ends
//!   at 126 or before.
//!
//! A deleted topic stays deleted, unless the operator asks for it, or it existed at the earlier point that is restored. Any other topic
//! that the copy lacks comes back if a broker has a directory of it, unless the operator leaves it out or another topic gets its name.
//!
//! If several topics with one name could come back and have records, the operator must choose. A preference for the topics in use, or for
//! those that are set aside, decides only if exactly one of them is of that kind.

use super::brokers::{Surveyed, UNASSIGNED, is_seen};
use super::disks::OnDisks;
use super::doubt::{Doubt, TopicSide};
use super::input::{FitInput, TopicPreference};
use crate::restore::facts::GUARD_BROKER;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Topic;
use std::collections::{BTreeMap, BTreeSet};

/// A topic of the copy, of the disks, or of both.
pub(super) struct Candidate<'a> {
    pub(super) id: Uuid,
    pub(super) known: Option<&'a Topic>,
    pub(super) disks: OnDisks<'a>,
}

/// All topics by their names.
pub(super) fn by_name<'a>(
    input: &FitInput<'a>,
    mut disks: BTreeMap<Uuid, OnDisks<'a>>,
) -> BTreeMap<&'a str, Vec<Candidate<'a>>> {
    let mut names: BTreeMap<&str, Vec<Candidate<'_>>> = BTreeMap::new();
    for topic in input.image.topics().iter() {
        let disks = disks.remove(&topic.id()).unwrap_or_default();
        names.insert(topic.name(), vec![Candidate { id: topic.id(), known: Some(topic), disks }]);
    }
    for (id, disks) in disks {
        names.entry(disks.name).or_default().push(Candidate { id, known: None, disks });
    }
    names
}

/// The one that stays. `None` if all were deleted.
pub(super) fn choose<'c, 'a>(
    input: &FitInput<'_>,
    surveyed: &Surveyed<'_>,
    name: &str,
    all: &'c [Candidate<'a>],
) -> Result<Option<&'c Candidate<'a>>, Doubt> {
    if input.choices.left_out.contains(name) {
        let is_known = all.iter().any(|one| one.known.is_some());
        return if is_known { Err(Doubt::LeftOutButKnown { topic: name.to_owned() }) } else { Ok(None) };
    }

    let chosen = Vec::from_iter(all.iter().filter(|one| input.choices.topics.contains(&one.id)));
    let is_requested = |one: &Candidate<'_>| {
        input.choices.undelete.contains(name) || (input.is_earlier_state && one.known.is_some())
    };
    let (mut sides, deleted): (Vec<_>, Vec<_>) =
        all.iter().partition(|one| is_requested(one) || !one.was_deleted(input, surveyed));
    // A restore from an older copy brings a deleted topic back, and the brokers set its successor aside.
    if sides.iter().any(|one| !one.disks.is_in_use() && one.disks.records() > 0) {
        sides.extend(deleted.into_iter().filter(|one| one.disks.is_in_use()));
    }
    if !chosen.is_empty() {
        sides = chosen;
    }
    if sides.len() > 1 {
        let with_records = Vec::from_iter(sides.iter().copied().filter(|one| one.disks.records() > 0));
        // A broker that was stopped still uses a topic that was deleted, and its successor may have no records yet.
        let may_be_successor = |one: &Candidate<'_>| {
            one.known.is_none()
                && one.disks.is_in_use()
                && with_records.iter().any(|other| other.disks.is_in_use())
        };
        if with_records.is_empty() {
            return Ok(sides.into_iter().max_by_key(|one| (one.disks.is_in_use(), one.known.is_none())));
        }
        sides.retain(|one| one.disks.records() > 0 || may_be_successor(one));
    }
    if sides.len() > 1 {
        let is_preferred = |one: &&&Candidate<'_>| {
            let kind = if one.disks.is_in_use() { TopicPreference::InUse } else { TopicPreference::SetAside };
            input.choices.preferred_topics == Some(kind)
        };
        if let [preferred] = sides.iter().filter(is_preferred).collect::<Vec<_>>()[..] {
            return Ok(Some(preferred));
        }

        sides.sort_by_key(|one| (one.known.is_none(), one.disks.is_in_use()));
        return Err(Doubt::TwoTopics {
            name: name.to_owned(),
            sides: sides.into_iter().map(|one| one.side(input)).collect(),
        });
    }
    Ok(sides.pop())
}

impl Candidate<'_> {
    /// True if it was deleted, and Kafka has forgotten the offsets of its groups. An earlier fit may have brought it back already.
    pub(super) fn is_undeleted(&self, input: &FitInput<'_>, surveyed: &Surveyed<'_>, name: &str) -> bool {
        // The step for the offsets comes after the one that removes the guard.
        let is_repeated = input.last_fit.is_unused
            || input.choices.undelete.contains(name)
            || input.image.brokers().get(&GUARD_BROKER).is_some();
        if is_repeated && input.last_fit.topics.get(&self.id).is_some_and(|last| last.is_undeleted) {
            return true;
        }

        let is_back = self.known.is_some()
            && !input.is_earlier_state
            && !self.disks.replicas.iter().any(|one| one.state == PartitionDirState::Delete);

        self.was_deleted(input, surveyed)
            || (self.known.is_none() && input.before_deletion.contains_key(&self.id))
            || (input.deleted_topics.contains(&self.id) && !is_back)
    }

    /// A broker renames the directories of a deleted topic to `*-delete`, and removes them a minute later.
    fn was_deleted(&self, input: &FitInput<'_>, surveyed: &Surveyed<'_>) -> bool {
        let is_gone = self.disks.replicas.iter().all(|one| one.state == PartitionDirState::Delete);
        let Some(topic) = self.known else { return is_gone || input.deleted_topics.contains(&self.id) };
        // A disk that is lost proves nothing, and neither does one that was to replace it.
        let has_lost = !input.choices.lost_brokers.is_empty();
        let mut places = topic.partitions().flat_map(|one| one.replicas.iter().zip(one.directories.iter()));
        is_gone
            && (!self.disks.replicas.is_empty()
                || places.any(|(broker, directory)| {
                    // A broker deletes only what its log says.
                    is_seen(surveyed, broker, directory)
                        && !input.brokers_without_later_log.contains(&broker)
                        && !(has_lost && directory == UNASSIGNED)
                }))
    }

    fn side(&self, input: &FitInput<'_>) -> TopicSide {
        let replicas = &self.disks.replicas;
        TopicSide {
            id: self.id,
            is_in_copy: self.known.is_some(),
            brokers: Vec::from_iter(BTreeSet::from_iter(replicas.iter().map(|one| one.broker))),
            is_in_use: self.disks.is_in_use(),
            records: self.disks.records(),
            // The public field has -1 for an unknown time, as a survey does.
            last_batch_ms: replicas.iter().filter_map(|one| one.log.last_batch_ms()).max().unwrap_or(-1),
            was_deleted: input.deleted_topics.contains(&self.id)
                || input.before_deletion.contains_key(&self.id),
        }
    }
}
