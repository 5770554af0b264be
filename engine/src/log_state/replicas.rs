//! What a leader knows of the other logs, and the offset that a majority of the voters has. No I/O.

use crate::log_state::commit_times::CommitTimes;
use crate::sync::semaphore::{Permit, Semaphore};
use crate::values::config::ANSWER_BYTES_MAX;
use crate::values::election::{ReplicaKey, majority_of, one_of_each_majority};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Anybody can send a fetch. With this many entries, a new observer still gets its answer, but no entry.
const REPLICAS_MAX: usize = 4096;
/// The limit for the [permits](Replicas::observer_bytes) of all observers.
const OBSERVER_BYTES_MAX: usize = 64 << 20;
/// A voter that restarts can fetch during two announcements that fail.
const ANNOUNCEMENTS_UNTIL_WARNING: u32 = 3;

/// The replicas that have fetched in one epoch.
#[derive(Debug)]
pub(crate) struct Replicas {
    pub(crate) epoch: Epoch,
    leader: ReplicaKey,
    /// A voter has the key of its entry in the voter set.
    fetched: BTreeMap<ReplicaKey, Progress>,
    /// The number of fetches, with the refused ones of new voters.
    fetches: u64,
    /// The voters are about to get directory ids; see [`Replicas::follow_upgrade`].
    is_upgrading: bool,
    /// A large answer to an observer holds a permit from this semaphore. The leader cannot see when that answer has arrived. So the
    /// permit ends when that observer tells so, when it is silent, or when [none is left](Replicas::free_a_permit).
    pub(crate) observer_bytes: Arc<Semaphore>,
    /// They are here because they end with the leadership.
    pub(super) commit_times: CommitTimes,
}

/// A voter or an observer that has fetched; see `Leadership::replicas`.
///
/// Times are in milliseconds since 1970, by the clock of the leader. In an idle cluster, a sound replica
/// fetches at least twice a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Replica {
    /// The node. A voter has the key of its entry in the voter set.
    pub key: ReplicaKey,
    /// The end of what it has of the leader's log. That is 0 while it diverges or fetches a snapshot.
    pub end: Offset,
    /// False for an observer.
    pub is_voter: bool,
    /// It is a new voter, which counts only in an election by all voters. Stop no other voter meanwhile.
    pub is_new: bool,
    /// When the leader has last accepted a fetch of it, or has heard that it is still busy with that one.
    pub last_fetch_ms: Option<i64>,
    /// It has all records that the leader had at this time. An observer gets only the committed ones.
    pub last_caught_up_ms: Option<i64>,
    /// This voter has not accepted the last announcement at its stored address. If it fetches anyway, that
    /// address is probably wrong, and **the next election can fail**. Only `Member::run` finds this out.
    pub is_unreachable: bool,
}

/// What one fetch says about its replica.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Report {
    /// Below this offset, its log is durable and equal to the leader's.
    pub(crate) end: Offset,
    /// It has sent a high watermark, which a new voter does not.
    pub(crate) can_vote: bool,
    /// The snapshot that it asks for, and how many bytes of that it has.
    pub(crate) snapshot_part: Option<(SnapshotId, u64)>,
    /// It has a cluster id.
    pub(crate) names_cluster: bool,
    /// When the fetch came.
    pub(crate) at: Option<Moment>,
    /// The end of the records that it could get at that time.
    pub(crate) leader_end: Offset,
}

/// A time by both clocks of the leader.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moment {
    pub(crate) wall_ms: i64,
    pub(crate) monotonic: Duration,
}

#[derive(Debug, Default)]
struct Progress {
    last: Report,
    /// Its last fetch or probe.
    heard: Option<Moment>,
    /// When it got the answer to its last fetch.
    answered_at: Option<Duration>,
    round_trip: Duration,
    permit: Option<Permit>,
    is_unreachable: bool,
    /// The announcements in a row that have failed although it has fetched.
    unanswered: u32,
    /// The value of `last_fetch` after the last announcement.
    fetch_at_announcement: u64,
    caught_up: Option<Moment>,
    /// It has come as a new voter, and has not sent a high watermark since.
    is_new: bool,
    /// The number of its last fetch, from 1.
    last_fetch: u64,
    /// The number of its last fetch as a new voter, also if that was refused, and the end of its log then.
    last_as_new: (u64, Offset),
    /// The highest end and part of a snapshot in any of its reports.
    furthest: (Offset, Option<(SnapshotId, u64)>),
    /// One of them has risen since [`Replicas::take_is_storing`].
    has_advanced: bool,
    /// The number of fetches before it first came as a new voter.
    new_since: Option<u64>,
    /// The directory that fetches for this voter. `None` after a whole check without a fetch.
    directory_id: Option<Uuid>,
    has_fetched_since_check: bool,
    /// It has confirmed the reads up to this number.
    confirmed_read: u64,
    /// The snapshot that the leader checks before this replica gets its first part.
    suspect_snapshot: Option<SnapshotId>,
}

impl Report {
    /// As in Kafka: under load, a sound replica only reaches the end that the leader had at its fetch before.
    fn caught_up(self, before: Report) -> Option<Moment> {
        [self, before].into_iter().find(|fetch| self.end >= fetch.leader_end)?.at
    }
}

impl Replicas {
    pub(crate) fn new(epoch: Epoch, leader: ReplicaKey) -> Replicas {
        let observer_bytes = Arc::new(Semaphore::new(OBSERVER_BYTES_MAX));
        Replicas {
            epoch,
            leader,
            fetched: BTreeMap::new(),
            fetches: 0,
            is_upgrading: false,
            observer_bytes,
            commit_times: CommitTimes::new(),
        }
    }

    /// False if another directory fetches for this voter, which a static quorum knows only by its id. Also false for a replica that has the id of a
    /// voter, but names no directory: it is a broker.
    pub(crate) fn admit(&mut self, voters: &[ReplicaKey], replica: ReplicaKey) -> bool {
        let Some(voter) = voter_of(voters, replica) else { return true };
        let known = &mut self.fetched.entry(voter).or_default().directory_id;

        replica.directory_id != Uuid::ZERO
            && *known.get_or_insert(replica.directory_id) == replica.directory_id
    }

    /// For the fetch of a new voter. True if this leader has no successor which that voter has elected and forgotten.
    ///
    /// That is known when each majority has another voter which has fetched in this epoch after the new one came.
    /// Other new voters count only if they have records, and if all voters have fetched, so that none leads.
    pub(crate) fn confirm_for_new(
        &mut self,
        voters: &[ReplicaKey],
        replica: ReplicaKey,
        end: Offset,
    ) -> bool {
        let Some(new) = voter_of(voters, replica) else { return true };
        let progress = self.fetched.entry(new).or_default();
        if progress.new_since.is_none() {
            (progress.last, progress.heard, progress.caught_up) = (Report::default(), None, None);
        }
        progress.is_new = true;
        let since = *progress.new_since.get_or_insert(self.fetches);
        self.fetches += 1;
        progress.last_as_new = (self.fetches, end);

        let is_heard = |progress: &Progress| progress.last_fetch.max(progress.last_as_new.0) > since;
        let has_heard_all = self.count(voters.iter(), is_heard) == voters.len();
        let confirms = |progress: &Progress| {
            let (_, end) = progress.last_as_new;
            progress.last_fetch > since || (has_heard_all && end > Offset::ZERO)
        };

        let others = voters.iter().filter(|voter| **voter != new);
        self.count(others, confirms) >= one_of_each_majority(voters.len())
    }

    /// Notes a fetch.
    ///
    /// The last fetch counts, not the highest one: in a static quorum, a voter can come back with an empty disk.
    pub(crate) fn note(&mut self, voters: &[ReplicaKey], replica: ReplicaKey, report: Report) {
        let voter = voter_of(voters, replica);
        let has_space = self.fetched.len() < REPLICAS_MAX || self.fetched.contains_key(&replica);
        let Some(key) = voter.or(has_space.then_some(replica)).filter(|key| key.id.0 >= 0) else {
            return;
        };

        self.fetches += 1;
        let progress = self.fetched.entry(key).or_default();
        progress.caught_up = report.caught_up(progress.last).or(progress.caught_up);
        // A fetch for the same bytes may run beside their transfer.
        progress.permit.take_if(|_| {
            (report.end, report.snapshot_part) != (progress.last.end, progress.last.snapshot_part)
        });
        (progress.last, progress.last_fetch) = (report, self.fetches);

        let (end, snapshot_part) = progress.furthest;
        progress.furthest = (end.max(report.end), snapshot_part.max(report.snapshot_part));
        progress.has_advanced |= progress.furthest != (end, snapshot_part);

        if let (Some(answered_at), Some(now)) = (progress.answered_at.take(), report.at) {
            progress.round_trip = now.monotonic.saturating_sub(answered_at);
        }
        progress.heard = report.at;

        progress.new_since.take_if(|_| report.can_vote);
        progress.is_new &= !report.can_vote;
        progress.has_fetched_since_check = true;
    }

    /// Notes a fetch of an older epoch, such as a probe. It shows only that a known replica is alive, and whether
    /// it has received its last answer.
    pub(crate) fn note_probe(
        &mut self,
        voters: &[ReplicaKey],
        replica: ReplicaKey,
        has_answer: bool,
        at: Moment,
    ) {
        if self.progress_of(voters, replica).is_some()
            && self.admit(voters, replica)
            && let Some(progress) = self.progress_of(voters, replica)
        {
            (progress.heard, progress.has_fetched_since_check) = (Some(at), true);
            progress.permit.take_if(|_| has_answer);
        }
    }

    /// Notes an answer with so many bytes of records or of a snapshot.
    pub(crate) fn note_answer(
        &mut self,
        voters: &[ReplicaKey],
        replica: ReplicaKey,
        bytes: usize,
        mut permit: Option<Permit>,
        at: Duration,
    ) {
        let Some(progress) = self.progress_of(voters, replica) else { return };
        permit.iter_mut().for_each(|permit| permit.shrink_to(bytes));
        (progress.answered_at, progress.permit) = (Some(at), permit.filter(|_| bytes > 0));
    }

    /// The permit of an observer that asks for the same bytes again.
    pub(crate) fn take_permit(&mut self, replica: ReplicaKey) -> Option<Permit> {
        self.fetched.get_mut(&replica)?.permit.take()
    }

    /// Ends the oldest permits until one more answer fits. So observers on slow links keep no other one waiting. If the
    /// link of the leader is the slow one, the bytes in transit grow only by that answer.
    pub(crate) fn free_a_permit(&mut self) {
        let mut holders =
            Vec::from_iter(self.fetched.values_mut().filter(|progress| progress.permit.is_some()));
        holders.sort_unstable_by_key(|progress| progress.answered_at);

        for progress in holders {
            progress.permit.take_if(|_| self.observer_bytes.used() + ANSWER_BYTES_MAX > OBSERVER_BYTES_MAX);
        }
    }

    /// Notes whether a voter has answered at its address. True if it keeps fetching, but never answers.
    pub(crate) fn note_announcement(&mut self, voter: ReplicaKey, is_answered: bool) -> bool {
        let Some(progress) = self.fetched.get_mut(&voter) else { return false };
        let fetch_before = std::mem::replace(&mut progress.fetch_at_announcement, progress.last_fetch);
        let is_suspect = !is_answered && progress.last_fetch > fetch_before;

        progress.is_unreachable = !is_answered;
        progress.unanswered = if is_suspect { progress.unanswered.saturating_add(1) } else { 0 };
        progress.unanswered >= ANNOUNCEMENTS_UNTIL_WARNING
    }

    /// Notes that this voter has confirmed the reads up to `read`. Returns up to which one a majority has. The
    /// leader confirms the same reads.
    pub(crate) fn note_confirmation(&mut self, voters: &[ReplicaKey], replica: ReplicaKey, read: u64) -> u64 {
        if let Some(progress) = self.progress_of(voters, replica) {
            progress.confirmed_read = read;
        }

        let confirmed_by = |voter: &ReplicaKey| match self.fetched.get(voter) {
            _ if voter.names(self.leader) => read,
            Some(progress) => progress.confirmed_read,
            None => 0,
        };
        reached_by_majority(voters.iter().map(confirmed_by).collect()).unwrap_or(0)
    }

    /// The other voters that are neither silent nor new, each with the directory that fetches for it.
    pub(crate) fn fetching_voters(&self, voters: &[ReplicaKey]) -> Vec<ReplicaKey> {
        let with_directory =
            |voter: &ReplicaKey| Some(ReplicaKey { directory_id: self.directory_of(*voter)?, ..*voter });
        voters.iter().filter_map(with_directory).collect()
    }

    /// The time that this replica has last needed from an answer to its next fetch.
    pub(crate) fn round_trip(&mut self, voters: &[ReplicaKey], replica: ReplicaKey) -> Duration {
        self.progress_of(voters, replica).map_or(Duration::ZERO, |progress| progress.round_trip)
    }

    /// The last time since which a majority has been heard. `None` if none has been heard yet.
    pub(crate) fn majority_heard_at(&self, voters: &[ReplicaKey], now: Duration) -> Option<Duration> {
        let heard_at = |voter: &ReplicaKey| {
            if voter.names(self.leader) { Some(now) } else { Some(self.fetched.get(voter)?.heard?.monotonic) }
        };
        reached_by_majority(voters.iter().map(heard_at).collect()).flatten()
    }

    fn progress_of(&mut self, voters: &[ReplicaKey], replica: ReplicaKey) -> Option<&mut Progress> {
        self.fetched.get_mut(&voter_of(voters, replica).unwrap_or(replica))
    }

    /// The highest offset below which a majority of the voters has all records.
    pub(crate) fn majority_end(&self, voters: &[ReplicaKey], own_end: Offset) -> Option<Offset> {
        let end_of =
            |voter: &ReplicaKey| if voter.names(self.leader) { own_end } else { self.end_of(*voter) };
        reached_by_majority(voters.iter().map(end_of).collect())
    }

    fn end_of(&self, replica: ReplicaKey) -> Offset {
        self.fetched.get(&replica).map_or(Offset::ZERO, |progress| progress.last.end)
    }

    pub(crate) fn describe(&self, voters: &[ReplicaKey]) -> Vec<Replica> {
        let describe = |(key, progress): (&ReplicaKey, &Progress)| Replica {
            key: *key,
            end: progress.last.end,
            is_voter: voters.contains(key),
            is_new: progress.is_new,
            last_fetch_ms: progress.heard.map(|at| at.wall_ms),
            last_caught_up_ms: progress.caught_up.map(|at| at.wall_ms),
            is_unreachable: progress.is_unreachable && voters.contains(key),
        };
        self.fetched.iter().map(describe).collect()
    }

    /// The directory that fetches for this voter, unless it is silent or new.
    pub(crate) fn directory_of(&self, voter: ReplicaKey) -> Option<Uuid> {
        self.fetched.get(&voter).filter(|progress| !progress.is_new)?.directory_id
    }

    pub(crate) fn names_cluster(&self, replica: ReplicaKey) -> bool {
        self.fetched.get(&replica).is_some_and(|progress| progress.last.names_cluster)
    }

    /// To be called before the voters of a static quorum are appended with their directory ids.
    pub(crate) fn expect_upgrade(&mut self) {
        self.is_upgrading = true;
    }

    /// Once the voters have directory ids, moves their entries to the new keys. They would seem silent
    /// otherwise.
    pub(crate) fn follow_upgrade(&mut self, voters: &[ReplicaKey]) {
        if !self.is_upgrading || !voters.contains(&self.leader) {
            return;
        }

        self.is_upgrading = false;
        for voter in voters {
            let old = self.fetched.remove(&ReplicaKey { directory_id: Uuid::ZERO, ..*voter });
            if let Some(progress) = old.filter(|progress| progress.directory_id == Some(voter.directory_id)) {
                self.fetched.insert(*voter, progress);
            }
        }
    }

    /// True if this replica is no new voter, and has had all records at the monotonic time `since` or later.
    pub(crate) fn has_caught_up(&self, replica: ReplicaKey, since: Duration) -> bool {
        let progress = self.fetched.get(&replica).filter(|progress| progress.last.can_vote);
        progress.and_then(|progress| progress.caught_up).is_some_and(|at| at.monotonic >= since)
    }

    /// Notes which snapshot must be checked if this replica begins it, and returns the note before.
    pub(crate) fn replace_suspect(
        &mut self,
        replica: ReplicaKey,
        id: Option<SnapshotId>,
    ) -> Option<SnapshotId> {
        let (_, progress) = self.fetched.iter_mut().find(|(key, _)| key.names(replica))?;
        std::mem::replace(&mut progress.suspect_snapshot, id)
    }

    /// True if a majority of these voters could elect the next leader, by their fetches from the monotonic time `since` on.
    pub(crate) fn can_elect(&self, voters: &[ReplicaKey], since: Duration) -> bool {
        self.has_majority(voters, |progress| {
            progress.last.can_vote && progress.last.at.is_some_and(|at| at.monotonic >= since)
        })
    }

    /// A better successor has a higher rank: it is neither silent nor new, it has the longer log, or it was
    /// heard later.
    ///
    /// If the majority cannot store the records below `stalled_end`, a voter that has them comes after the others. It
    /// could not pass them on either, and would hand the lead back.
    pub(crate) fn rank(&self, voter: ReplicaKey, stalled_end: Option<Offset>) -> impl Ord + use<> {
        self.fetched.get(&voter).map(|progress| {
            let is_ready = progress.directory_id.is_some() && progress.new_since.is_none();
            let is_with_majority = stalled_end.is_none_or(|end| progress.last.end < end);
            (is_ready, is_with_majority, progress.last.end, progress.last_fetch)
        })
    }

    /// True if a majority has the records below `end`, or has come closer to them since this was last true.
    pub(crate) fn take_is_storing(&mut self, voters: &[ReplicaKey], end: Offset) -> bool {
        let is_storing =
            self.has_majority(voters, |progress| progress.last.end >= end || progress.has_advanced);
        if is_storing {
            self.fetched.values_mut().for_each(|progress| progress.has_advanced = false);
        }
        is_storing
    }

    /// Forgets the observers that have not fetched since the last call. Of such a voter, only its end stays known.
    pub(crate) fn forget_silent(&mut self, voters: &[ReplicaKey]) {
        self.fetched.retain(|key, progress| {
            let has_fetched = std::mem::take(&mut progress.has_fetched_since_check);
            if !has_fetched {
                (progress.directory_id, progress.new_since, progress.last.can_vote) = (None, None, false);
            }
            has_fetched || voters.contains(key)
        });
    }

    fn has_majority(&self, voters: &[ReplicaKey], counts: impl Fn(&Progress) -> bool) -> bool {
        self.count(voters.iter(), counts) >= majority_of(voters.len())
    }

    /// The leader always counts.
    fn count<'a>(
        &self,
        voters: impl Iterator<Item = &'a ReplicaKey>,
        counts: impl Fn(&Progress) -> bool,
    ) -> usize {
        voters
            .filter(|voter| voter.names(self.leader) || self.fetched.get(voter).is_some_and(&counts))
            .count()
    }
}

/// The highest value that a majority has reached.
fn reached_by_majority<T: Ord>(mut values: Vec<T>) -> Option<T> {
    let majority = majority_of(values.len());
    values.sort_unstable();
    values.into_iter().nth_back(majority - 1)
}

pub(crate) fn voter_of(voters: &[ReplicaKey], replica: ReplicaKey) -> Option<ReplicaKey> {
    voters.iter().copied().find(|voter| voter.names(replica))
}
