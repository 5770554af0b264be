//! What becomes of each directory on a broker: it is used as it is, used after a task, or moved away.
//!
//! Invariant: the leader loses no valid record. Whatever Kafka would remove from another directory is moved away or copied first, unless
//! the operator drops expired records.
//!
//! The records of a follower before the log start of its leader are expired. To copy them can need much time and space, which is why the
//! operator can drop them. A follower that ends before that log start is moved away whole, also then.

use super::disks::Found;
use super::fitter::Fitter;
use super::leader::Leader;
use super::placement::Member;
use super::report::KeptReplica;
use super::tasks::ReplicaAction;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_core::Offset;

/// What the cluster will not have of a directory.
pub(super) enum Unused {
    /// So many offsets.
    Records(i64),
    /// Its topic does not return.
    Topic,
}

/// A replica in three parts: before the log start of its leader, what it is known to share with it, and the rest.
struct Parts {
    /// Retention has probably removed these from the leader. But after a power failure or an earlier restore, they can be newer.
    older: i64,
    shared_end: Offset,
    tail: i64,
}

impl Parts {
    /// `copy_start` is that of [`Leader::copy_start`].
    fn of(found: &Found<'_>, leader: &Leader<'_>, copy_start: Option<Offset>) -> Parts {
        let log = found.log;
        let shared_end = copy_start.map_or(log.start(), |start| start.max(log.start()));
        let older = (leader.found.log.start().min(shared_end) - log.start()).max(0);
        let tail = log.end() - shared_end;

        assert!(tail >= 0, "{} ends at {}, but shares records up to {shared_end}", log.name(), log.end());
        if found.is(&leader.found) {
            assert_eq!(older + tail, 0, "the leader of {} would lose records", log.name());
        }
        Parts { older, shared_end, tail }
    }
}

impl Fitter<'_> {
    /// Decides for each directory of a partition. `name` gives the name of that partition.
    pub(super) fn add_tasks(
        &mut self,
        name: impl Fn() -> String,
        all: &[Found<'_>],
        leader: &Leader<'_>,
        members: &[Member<'_>],
    ) {
        let mut is_chosen = false;
        let mut has_expired = false;

        for found in all {
            let copy_start = leader.copy_start(found);
            is_chosen |= copy_start.is_none();

            let mut parts = Parts::of(found, leader, copy_start);
            if !members.iter().any(|member| member.uses(found)) {
                self.leave_out(found, Unused::Records(parts.older + parts.tail));
                continue;
            }

            if self.input.choices.drops_expired || found.log.bytes() == 0 {
                parts.older = 0;
            }
            has_expired |= parts.older > 0;
            self.continue_with(found, &parts, leader, &name);
        }

        if is_chosen {
            self.report.chosen_partitions.push(name());
        }
        if has_expired {
            self.report.partitions_with_expired_records.push(name());
        }
    }

    /// Takes a directory out of Kafka's reach.
    pub(super) fn leave_out(&mut self, found: &Found<'_>, unused: Unused) {
        // Kafka gives a stray directory the log start of the replica with its name, and removes all segments if it ends before that.
        if found.state != PartitionDirState::Stray || found.log.bytes() > 0 {
            self.add_task(found, ReplicaAction::MoveAway);
        }
        self.add_kept(found, unused);
    }

    fn continue_with(
        &mut self,
        found: &Found<'_>,
        parts: &Parts,
        leader: &Leader<'_>,
        name: impl Fn() -> String,
    ) {
        let log = found.log;
        let is_cut = parts.tail > 0 || log.invalid_bytes() > 0;
        let first_lost = if log.invalid_bytes() == log.bytes() { Offset::ZERO } else { parts.shared_end };

        let new_name = (found.state != PartitionDirState::Live).then(name);
        let cut_from = is_cut.then_some(first_lost.0);
        let cut_before = (parts.older > 0).then_some(leader.found.log.start().0);
        if new_name.is_none() && cut_from.is_none() && cut_before.is_none() {
            return;
        }

        self.add_task(found, ReplicaAction::Use { new_name, cut_from, cut_before });
        self.add_kept(found, Unused::Records(parts.older + parts.tail));
    }

    fn add_task(&mut self, found: &Found<'_>, action: ReplicaAction) {
        let mut task = found.task(action);
        if let ReplicaAction::Use { new_name: Some(name), .. } = &task.action
            && self.lacks_guard
            && found.log.bytes() > 0
        {
            task.is_copied = !self.input.choices.skips_copies;
            let bytes = self.report.unguarded_bytes.entry(found.broker).or_default();
            *bytes = bytes.saturating_add(found.log.bytes());
            if self.report.unguarded_partitions.last() != Some(name) {
                self.report.unguarded_partitions.push(name.clone());
            }
        }
        self.tasks.entry(found.broker).or_default().push(task);
    }

    fn add_kept(&mut self, found: &Found<'_>, unused: Unused) {
        let (is_other_topic, records) = match unused {
            Unused::Records(records) => (false, records),
            Unused::Topic => (true, found.log.records()),
        };
        let invalid_bytes = found.log.invalid_bytes();

        if records > 0 || invalid_bytes > 0 {
            let name = found.log.name().to_owned();
            self.report.kept.push(KeptReplica {
                broker: found.broker,
                name,
                records,
                invalid_bytes,
                is_other_topic,
            });
        }
    }
}
