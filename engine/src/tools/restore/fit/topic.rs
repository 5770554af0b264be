//! The records, tasks, and report for one topic.

use super::brokers::{Surveyed, UNASSIGNED};
use super::configs::{self, Internal};
use super::disks::Found;
use super::doubt::{Doubt, ReplicaSide};
use super::identity::Candidate;
use super::input::FitInput;
use super::leader::{self, committed_end, copy_start};
use super::placement::{Member, Spare, place};
use super::records::{NewPartition, Records};
use super::report::{FitReport, FittedTopic, KeptReplica};
use super::tasks::{BrokerTask, ReplicaAction};
use crate::offline::SurveyedDir;
use kraftlog_codecs::features::Feature;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Partition, REPLICAS_MAX};
use std::collections::{BTreeMap, BTreeSet};

/// So many partitions of a cluster may be neither in the copy nor on a disk. One wrong name must not create billions.
const GAPS_MAX: i64 = 100_000;

/// A fit while it is made.
pub(super) struct Fitter<'a> {
    pub(super) input: &'a FitInput<'a>,
    pub(super) surveyed: &'a Surveyed<'a>,
    pub(super) spare: Spare<'a>,
    pub(super) records: Records,
    pub(super) tasks: BTreeMap<i32, Vec<BrokerTask>>,
    pub(super) report: FitReport,
    pub(super) doubts: Vec<Doubt>,
    pub(super) gaps: i64,
}

/// What the cluster will not have of a directory.
pub(super) enum Unused {
    /// So many offsets.
    Records(i64),
    /// Its topic does not return.
    Topic,
}

/// What the partitions of a topic have in common.
struct Shape<'a> {
    name: &'a str,
    topic: &'a Candidate<'a>,
    /// The number of replicas of a partition that the copy does not have.
    replicas: usize,
    min_insync_replicas: usize,
}

impl Fitter<'_> {
    pub(super) fn add_topic(&mut self, name: &str, topic: &Candidate<'_>) -> Result<(), Doubt> {
        let count = self.partition_count(name, topic)?;
        let mut fitted = FittedTopic {
            name: name.to_owned(),
            is_adopted: topic.known.is_none(),
            is_internal: Internal::of(name).is_some(),
            earlier_settings: match topic.known {
                Some(_) => configs::earlier(self.input.image, name, self.input.earlier_settings.get(name)),
                None => configs::earlier_of_adopted(name),
            },
            ..FittedTopic::default()
        };
        let shape = self.begin_topic(name, topic);
        let mut on_disks = topic.disks.partitions().peekable();
        for id in 0..count {
            let all = on_disks.next_if(|all| all[0].partition == id).unwrap_or_default();
            let leader = self.add_partition(&shape, id, all);
            fitted.records =
                fitted.records.saturating_add(leader.map_or(0, |leader| leader.replica.records()));
            fitted.ends.push(leader.map_or(0, |leader| leader.replica.end));
        }
        self.report.topics.push(fitted);
        Ok(())
    }

    /// Takes a directory out of Kafka's reach.
    pub(super) fn leave_out(&mut self, found: &Found<'_>, unused: Unused) {
        // Kafka gives a stray directory the log start of the replica with its name, and removes all segments if it ends before that.
        if found.state != PartitionDirState::Stray || found.replica.bytes > 0 {
            self.add_task(found, ReplicaAction::MoveAway);
        }
        self.add_kept(found, unused);
    }

    fn partition_count(&mut self, name: &str, topic: &Candidate<'_>) -> Result<i32, Doubt> {
        let found = topic.disks.replicas.last().map_or(0, |last| i64::from(last.partition) + 1);
        let known =
            topic.known.and_then(|known| known.partitions().last()).map_or(0, |last| i64::from(last.id) + 1);
        let mut count = found.max(known);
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
    fn begin_topic<'t>(&mut self, name: &'t str, topic: &'t Candidate<'t>) -> Shape<'t> {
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
        for (key, value) in configs::suspended(name) {
            self.records.config(name, key, value);
        }
        let min_insync_replicas = created
            .and_then(|(_, configured)| configured.min_insync_replicas)
            .or_else(|| configs::min_insync_replicas(self.input.image, topic.known.map(|_| name)))
            .or(settings.map(|settings| settings.min_insync_replicas));
        let min_insync_replicas = min_insync_replicas.map_or(1, |count| usize::try_from(count).unwrap_or(1));
        let replicas = match (topic.known.and_then(|known| known.partitions().next()), created) {
            (Some(first), _) => old_replicas(&first).len(),
            (None, Some((_, configured))) => usize::try_from(configured.replicas).unwrap_or(1),
            (None, None) => self.replicas_on_disks(topic).max(min_insync_replicas),
        };
        Shape { name, topic, replicas, min_insync_replicas }
    }

    /// The usual number of brokers for a partition. If a disk is lost, the partitions without a replica on it show that number.
    fn replicas_on_disks(&self, topic: &Candidate<'_>) -> usize {
        let is_in_use = topic.disks.is_in_use();
        let brokers = |all: &[Found<'_>]| {
            all.chunk_by(|a, b| a.broker == b.broker)
                .filter(|own| own.iter().any(|one| !is_in_use || !one.is_set_aside()))
                .count()
        };
        let mut counts = Vec::from_iter(topic.disks.partitions().map(brokers));
        counts.sort_unstable();
        let has_lost =
            !self.input.choices.lost_brokers.is_empty() || !self.input.choices.lost_directories.is_empty();
        if has_lost { counts.last() } else { counts.get(counts.len() / 2) }.copied().unwrap_or(1)
    }

    /// Returns the replica that leads.
    fn add_partition<'f>(&mut self, shape: &Shape<'_>, id: i32, all: &[Found<'f>]) -> Option<Found<'f>> {
        let name = || format!("{}-{id}", shape.name);
        let known = shape.topic.known.and_then(|topic| topic.partition(id));
        let old = known.as_ref().map_or_else(Vec::new, old_replicas);
        // Without an order in the copy, this spreads the leaders over the brokers.
        let spread = |broker: i32| {
            (broker.cast_unsigned() ^ id.cast_unsigned().wrapping_mul(0x85eb_ca6b)).wrapping_mul(0x9e37_79b9)
                | 1 << 16
        };
        let preference = |one: &Found<'_>| {
            (0..)
                .zip(&old)
                .find(|(_, broker)| **broker == one.broker)
                .map_or(spread(one.broker), |(at, _)| at)
        };
        let side_name = |one: &Found<'_>| self.side_name(one, all);
        let leader = leader::choose(all, &self.input.choices.replicas, side_name, preference);
        if leader.is_none() && !all.is_empty() {
            let side = |one: &Found<'_>| ReplicaSide {
                broker: one.broker,
                name: side_name(one),
                replica: one.replica.clone(),
            };
            let sides = all.iter().map(side).collect();
            let are_overlaps_equal = leader::are_overlaps_equal(all);
            self.doubts.push(Doubt::Diverged { partition: name(), sides, are_overlaps_equal });
            return None;
        }
        let count = if old.is_empty() { shape.replicas } else { old.len() };
        let mut members = place(all, leader.as_ref(), &old, count.clamp(1, REPLICAS_MAX), &mut self.spare);
        members.truncate(REPLICAS_MAX);
        let mut alive =
            members.iter().map(|member| member.broker).filter(|broker| self.surveyed.contains_key(broker));
        let is_below = alive.clone().count() < shape.min_insync_replicas.min(members.len());
        let in_sync =
            leader.map(|leader| leader.broker).or(alive.next()).expect("a cluster with topics has a survey");
        self.records.partition(&NewPartition {
            topic_id: shape.topic.id,
            id,
            replicas: members.iter().map(|member| (member.broker, self.directory_id(member))).collect(),
            in_sync,
            leads_at_once: self.leads_at_once(in_sync),
            epoch: self.report.leader_epoch,
        });
        let report = &mut self.report;
        let committed = all.iter().map(|one| one.replica.high_watermark).fold(0, i64::max);
        let lost = leader.map_or(0, |leader| (committed - leader.replica.end).max(0));
        report.committed_records_lost = report.committed_records_lost.saturating_add(lost);
        for (is_true, list) in [
            (known.is_none() && shape.topic.known.is_some(), &mut report.new_partitions),
            (
                known.is_some() && !members.iter().map(|member| &member.broker).eq(&old),
                &mut report.moved_partitions,
            ),
            (
                leader.is_some_and(|leader| leader.state != PartitionDirState::Live),
                &mut report.revived_partitions,
            ),
            (leader.is_none(), &mut report.empty_partitions),
            (
                lost > 0 || leader.is_some_and(|leader| leader.replica.gap >= 0),
                &mut report.shortened_partitions,
            ),
            (is_below, &mut report.partitions_below_min_isr),
        ] {
            list.extend(is_true.then(name));
        }
        leader.inspect(|leader| self.add_tasks(name, all, leader, &members))
    }

    fn add_tasks(
        &mut self,
        name: impl Fn() -> String,
        all: &[Found<'_>],
        leader: &Found<'_>,
        members: &[Member<'_>],
    ) {
        let committed = committed_end(leader, all);
        let (mut is_chosen, mut has_expired) = (false, false);
        for found in all {
            let (replica, start) = (found.replica, copy_start(found, leader, committed));
            is_chosen |= start.is_none();
            let common = start.unwrap_or(0).max(replica.log_start);
            // Retention has probably removed these from the leader. But after a power failure or an earlier restore, they can be newer.
            let (older, tail) =
                ((leader.replica.log_start.min(common) - replica.log_start).max(0), replica.end - common);
            if !members.iter().any(|member| member.found.is_some_and(|used| used.is(found))) {
                self.leave_out(found, Unused::Records(older + tail));
                continue;
            }
            let older = if self.input.choices.drops_expired || replica.bytes == 0 { 0 } else { older };
            has_expired |= older > 0;
            let new_name = (found.state != PartitionDirState::Live).then(&name);
            let is_cut = tail > 0 || replica.invalid_bytes > 0;
            let cut_from = is_cut.then_some(if replica.invalid_bytes == replica.bytes { 0 } else { common });
            let cut_before = (older > 0).then_some(leader.replica.log_start);
            if new_name.is_some() || is_cut || older > 0 {
                self.add_task(found, ReplicaAction::Use { new_name, cut_from, cut_before });
                self.add_kept(found, Unused::Records(older + tail));
            }
        }
        self.report.chosen_partitions.extend(is_chosen.then(&name));
        self.report.partitions_with_expired_records.extend(has_expired.then(&name));
    }

    fn add_task(&mut self, found: &Found<'_>, action: ReplicaAction) {
        let task =
            BrokerTask { directory: found.directory as usize, name: found.replica.name.to_string(), action };
        self.tasks.entry(found.broker).or_default().push(task);
    }

    fn add_kept(&mut self, found: &Found<'_>, unused: Unused) {
        let (is_other_topic, records) = match unused {
            Unused::Records(records) => (false, records),
            Unused::Topic => (true, found.replica.records()),
        };
        let (broker, invalid_bytes) = (found.broker, found.replica.invalid_bytes);
        let kept = || KeptReplica {
            broker,
            name: found.replica.name.to_string(),
            records,
            invalid_bytes,
            is_other_topic,
        };
        self.report.kept.extend((records > 0 || invalid_bytes > 0).then(kept));
    }

    /// See [`ReplicaSide::name`].
    fn side_name(&self, found: &Found<'_>, all: &[Found<'_>]) -> String {
        let name = &found.replica.name;
        if all
            .iter()
            .any(|other| other.broker == found.broker && other.replica.name == *name && !other.is(found))
        {
            return format!("{}/{name}", self.directory(found).path);
        }
        name.to_string()
    }

    fn directory_id(&self, member: &Member<'_>) -> Uuid {
        member.found.map_or(UNASSIGNED, |found| self.directory(&found).directory_id)
    }

    fn directory(&self, found: &Found<'_>) -> &SurveyedDir {
        &self.surveyed[&found.broker].directories[found.directory as usize]
    }

    /// With eligible leader replicas, a broker that registers leaves the ISR, and is elected only if it was the leader. Without them, an older
    /// controller changes nothing when it registers, and followers never ask again for a leader whose address they did not know.
    fn leads_at_once(&self, broker: i32) -> bool {
        let image = self.input.image;
        image.brokers().get(&broker).is_some()
            || image.features().get(Feature::EligibleLeaderReplicasVersion.name()).is_some()
    }
}

/// The replicas of the copy, without those that a reassignment was removing.
fn old_replicas(partition: &Partition<'_>) -> Vec<i32> {
    let is_removed = |broker: i32| partition.removing_replicas.iter().any(|other| other == broker);
    partition.replicas.iter().filter(|broker| !is_removed(*broker)).collect()
}
