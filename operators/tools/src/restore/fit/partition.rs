//! One partition after the fit: its record, and what the report says about it.
//!
//! Invariants: the one member of its ISR has a survey, and its epoch is above all epochs of its replicas.

use super::brokers::UNASSIGNED;
use super::disks::Found;
use super::doubt::{Doubt, ReplicaSide};
use super::fitter::Fitter;
use super::identity::Candidate;
use super::input::old_replicas;
use super::leader::{self, Leader};
use super::placement::{Member, place};
use super::records::NewPartition;
use crate::offline::Replica;
use kraftlog_codecs::features::Feature;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::Epoch;

/// What the partitions of a topic have in common.
pub(super) struct Shape<'a> {
    pub(super) name: &'a str,
    pub(super) topic: &'a Candidate<'a>,
    /// The number of replicas of a partition that no log has.
    pub(super) replicas: usize,
    pub(super) min_insync_replicas: usize,
}

/// What was decided for a partition.
struct Placed<'a> {
    id: i32,
    /// Its directories on all brokers.
    all: &'a [Found<'a>],
    /// Its replicas in the copy, if that has it.
    old: Option<Vec<i32>>,
    /// `None` if no disk has it.
    leader: Option<Leader<'a>>,
    members: Vec<Member<'a>>,
}

impl Shape<'_> {
    pub(super) fn partition_name(&self, id: i32) -> String {
        format!("{}-{id}", self.name)
    }
}

impl Fitter<'_> {
    /// Returns the replica that leads.
    pub(super) fn add_partition<'f>(
        &mut self,
        shape: &Shape<'_>,
        id: i32,
        all: &[Found<'f>],
    ) -> Option<Found<'f>> {
        let old = shape.topic.known.and_then(|topic| topic.partition(id)).as_ref().map(old_replicas);
        let last =
            self.last_replicas(shape.topic, id).filter(|last| last.len() > old.as_ref().map_or(0, Vec::len));
        let old_order = last.as_ref().or(old.as_ref()).map_or(&[][..], Vec::as_slice);

        let side_name = |one: &Found<'_>| self.side_name(one, all);
        let leader = leader::choose(all, &self.input.choices.replicas, side_name, old_order);
        if leader.is_none() && !all.is_empty() {
            self.add_doubt(shape, id, all);
            return None;
        }

        let count = if old_order.is_empty() { shape.replicas } else { old_order.len() };
        let members = place(all, leader.as_ref(), old_order, count, &mut self.spare);
        let placed = Placed { id, all, old, leader, members };
        self.add_record(shape, &placed);
        self.add_to_report(shape, &placed);

        let leader = leader?;
        self.add_tasks(|| shape.partition_name(id), all, &leader, &placed.members);
        Some(leader.found)
    }

    /// Those at the deletion of its topic, or else in the later state of a topic that the copy lacks.
    fn last_replicas(&self, topic: &Candidate<'_>, id: i32) -> Option<Vec<i32>> {
        let deleted = self.input.before_deletion.get(&topic.id).and_then(|deleted| deleted.replicas.get(&id));
        let later = self
            .input
            .later_states()
            .filter(|_| topic.known.is_none())
            .find_map(|later| later.topics().by_id(topic.id)?.partition(id));

        deleted.cloned().or(later.as_ref().map(old_replicas))
    }

    /// See [`ReplicaSide::was_in_sync`].
    pub(super) fn was_in_sync(&self, topic: &Candidate<'_>, found: &Found<'_>) -> bool {
        let in_sync = self
            .input
            .before_deletion
            .get(&topic.id)
            .and_then(|deleted| deleted.in_sync.get(&found.partition));
        found.state == PartitionDirState::Delete
            && in_sync.is_some_and(|brokers| brokers.contains(&found.broker))
    }

    fn add_doubt(&mut self, shape: &Shape<'_>, id: i32, all: &[Found<'_>]) {
        let side = |one: &Found<'_>| ReplicaSide {
            broker: one.broker,
            name: self.side_name(one, all),
            replica: one.log.to_replica(),
            was_in_sync: self.was_in_sync(shape.topic, one),
        };
        let sides = all.iter().map(side).collect();

        self.doubts.push(Doubt::Diverged {
            partition: shape.partition_name(id),
            sides,
            are_overlaps_equal: leader::are_overlaps_equal(all),
        });
    }

    fn add_record(&mut self, shape: &Shape<'_>, placed: &Placed<'_>) {
        let epoch = self.report.leader_epoch;
        let known_epoch = placed.all.iter().filter_map(|one| one.log.newest_epoch()).max();
        assert!(known_epoch < Some(Epoch(epoch)), "{} gets epoch {epoch} after {known_epoch:?}", shape.name);

        let in_sync = match placed.leader {
            Some(leader) => leader.found.broker,
            None => self.alive(&placed.members).next().expect("a cluster with topics has a survey"),
        };
        assert!(self.surveyed.contains_key(&in_sync), "broker {in_sync} is in sync without a survey");

        self.records.partition(&NewPartition {
            topic_id: shape.topic.id,
            id: placed.id,
            replicas: placed
                .members
                .iter()
                .map(|member| (member.broker, self.directory_id(member)))
                .collect(),
            in_sync,
            leads_at_once: self.leads_at_once(in_sync),
            epoch,
        });
    }

    fn add_to_report(&mut self, shape: &Shape<'_>, placed: &Placed<'_>) {
        let Placed { id, all, old, leader, members } = placed;
        let leader = leader.map(|leader| leader.found);

        let committed = all
            .iter()
            .filter(|one| !self.has_watermark_of_namesake(one))
            .filter_map(|one| one.log.high_watermark())
            .max();
        let lost =
            committed.zip(leader).map_or(0, |(committed, leader)| (committed - leader.log.end()).max(0));

        let is_new = old.is_none() && shape.topic.known.is_some();
        let is_moved = old.as_ref().is_some_and(|old| members.iter().map(|member| &member.broker).ne(old));
        let is_revived = leader.is_some_and(|leader| leader.state != PartitionDirState::Live);
        let is_shortened = lost > 0 || leader.is_some_and(|leader| leader.log.gap().is_some());
        let is_below_min_isr = self.alive(members).count() < shape.min_insync_replicas.min(members.len());

        let report = &mut self.report;
        report.committed_records_lost = report.committed_records_lost.saturating_add(lost);
        for (is_true, list) in [
            (is_new, &mut report.new_partitions),
            (is_moved, &mut report.moved_partitions),
            (is_revived, &mut report.revived_partitions),
            (leader.is_none(), &mut report.empty_partitions),
            (is_shortened, &mut report.shortened_partitions),
            (is_below_min_isr, &mut report.partitions_below_min_isr),
        ] {
            if is_true {
                list.push(shape.partition_name(*id));
            }
        }
    }

    /// A broker stores high watermarks by name, and only every few seconds. So a new replica can have that of a deleted topic.
    fn has_watermark_of_namesake(&self, found: &Found<'_>) -> bool {
        let is_new = found.log.bytes() == 0 && found.log.newest_epoch().is_none();
        let Some(watermark) =
            found.log.high_watermark().filter(|watermark| is_new && *watermark > found.log.end())
        else {
            return false;
        };

        let is_namesake = |other: &&Replica| {
            other.is_set_aside()
                && other.topic_id != found.log.topic_id()
                && other.partition().to_string() == found.log.name()
        };
        self.directory(found).replicas.iter().filter(is_namesake).any(|other| other.end >= watermark.0)
    }

    /// The members with a survey.
    fn alive(&self, members: &[Member<'_>]) -> impl Iterator<Item = i32> {
        members.iter().map(|member| member.broker).filter(|broker| self.surveyed.contains_key(broker))
    }

    /// See [`ReplicaSide::name`].
    fn side_name(&self, found: &Found<'_>, all: &[Found<'_>]) -> String {
        let name = found.log.name();
        let is_namesake =
            |other: &Found<'_>| other.broker == found.broker && other.log.name() == name && !other.is(found);

        if all.iter().any(is_namesake) {
            format!("{}/{name}", self.directory(found).path)
        } else {
            name.to_owned()
        }
    }

    fn directory_id(&self, member: &Member<'_>) -> Uuid {
        member.found.map_or(UNASSIGNED, |found| self.guard.id_after_join(self.directory(&found).directory_id))
    }

    /// With eligible leader replicas, a broker that registers leaves the ISR, and is elected only if it was the leader. Without them, an older
    /// controller changes nothing when it registers, and followers never ask again for a leader whose address they did not know.
    fn leads_at_once(&self, broker: i32) -> bool {
        let image = self.input.image;
        image.brokers().get(&broker).is_some_and(|broker| !self.guard.replaces(broker))
            || image.features().get(Feature::EligibleLeaderReplicasVersion.name()).is_some()
    }
}
