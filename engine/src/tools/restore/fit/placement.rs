//! The replicas of a partition: the brokers that have it, in the order and at least in the number that it had.

use super::disks::Found;
use super::leader::{committed_end, copy_start};
use super::pair::last_epoch;
use crate::offline::Replica;
use kraftlog_codecs::names::PartitionDirState;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// One replica after the restore.
#[derive(Clone, Copy)]
pub(super) struct Member<'a> {
    pub(super) broker: i32,
    /// The directory with which it continues. Without one, it begins empty.
    pub(super) found: Option<Found<'a>>,
}

/// How sure it is that a broker had a replica at the end, surest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Leader,
    InUseAndCurrent,
    StrayAndCurrent,
    InUse,
    SetAside,
}

/// The brokers that can get a new replica.
pub(super) struct Spare<'a> {
    /// The number of replicas of each, with its rack.
    pub(super) brokers: BTreeMap<i32, (usize, Option<&'a str>)>,
}

/// `old` are the replicas in the copy. Fewer than `count` are returned only if the cluster has too few brokers.
pub(super) fn place<'a>(
    all: &[Found<'a>],
    leader: Option<&Found<'a>>,
    old: &[i32],
    count: usize,
    spare: &mut Spare<'_>,
) -> Vec<Member<'a>> {
    let mut claims = leader.map_or_else(Vec::new, |leader| claims(all, leader));
    claims.sort_by_key(|(claim, member)| {
        (*claim, !old.contains(&member.broker), Reverse(member.found.map(|one| one.replica.end)))
    });
    let sure = claims.iter().filter(|(claim, _)| *claim <= Claim::InUseAndCurrent).count();
    let mut members = Vec::from_iter(claims.into_iter().take(count.max(sure)).map(|(_, member)| member));
    while members.len() < count {
        let is_free = |broker: &&i32| members.iter().all(|member| member.broker != **broker);
        let again = old.iter().filter(is_free).find(|broker| spare.brokers.contains_key(broker)).copied();
        // A lost broker keeps its place only if no other can take it. A new machine can get its id.
        let Some(broker) =
            again.or_else(|| spare.best(&members)).or_else(|| old.iter().find(is_free).copied())
        else {
            break;
        };
        members.push(Member { broker, found: None });
    }
    for member in members.iter().filter(|member| member.found.is_none()) {
        spare.brokers.entry(member.broker).and_modify(|(load, _)| *load += 1);
    }
    in_old_order(members, old)
}

/// One for each broker with a directory. Of several directories, it continues with the one that is nearest to the leader.
fn claims<'a>(all: &[Found<'a>], leader: &Found<'a>) -> Vec<(Claim, Member<'a>)> {
    let (committed, ours) = (committed_end(leader, all), leader.replica);
    let of_broker = |own: &[Found<'a>]| {
        let broker = own[0].broker;
        if broker == leader.broker {
            return (Claim::Leader, Member { broker, found: Some(*leader) });
        }
        // Kafka would remove all records of a replica that has none of the leader. It would never fill a gap, and only sums show that the
        // leader has the same ones.
        let is_usable = |(common, one): &(i64, Found<'a>)| {
            let Replica { log_start, bytes, gap, .. } = *one.replica;
            (*common > ours.log_start || log_start >= ours.log_start || bytes == 0)
                && (gap < 0 || one.replica.has_sums())
        };
        let found = own
            .iter()
            .filter_map(|one| Some((copy_start(one, leader, committed)?, *one)))
            .filter(is_usable)
            .max_by_key(|(common, one)| (*common, one.state == PartitionDirState::Live))
            .map(|(_, one)| one);
        let is_current = found.is_some_and(|one| {
            one.replica.end == ours.end
                || (one.replica.records() > 0 && last_epoch(one.replica) == last_epoch(ours))
        });
        let claim = match (own.iter().any(|one| !one.is_set_aside()), is_current) {
            (true, true) => Claim::InUseAndCurrent,
            (true, false) => Claim::InUse,
            (false, true) if found.is_some_and(|one| one.state == PartitionDirState::Stray) => {
                Claim::StrayAndCurrent
            }
            (false, _) => Claim::SetAside,
        };
        (claim, Member { broker, found })
    };
    all.chunk_by(|a, b| a.broker == b.broker).map(of_broker).collect()
}

/// A new broker takes the place of one that has left.
fn in_old_order<'a>(members: Vec<Member<'a>>, old: &[i32]) -> Vec<Member<'a>> {
    let (mut stayed, new): (Vec<_>, Vec<_>) =
        members.into_iter().partition(|member| old.contains(&member.broker));
    let mut new = new.into_iter();
    let mut ordered = Vec::new();
    for broker in old {
        let at = stayed.iter().position(|member| member.broker == *broker);
        ordered.extend(at.map(|at| stayed.swap_remove(at)).or_else(|| new.next()));
    }
    ordered.extend(new);
    ordered
}

impl Spare<'_> {
    /// The one with the fewest replicas, if possible in another rack.
    fn best(&self, members: &[Member<'_>]) -> Option<i32> {
        let racks = Vec::from_iter(members.iter().filter_map(|member| self.brokers.get(&member.broker)?.1));
        let free =
            self.brokers.iter().filter(|(broker, _)| members.iter().all(|member| member.broker != **broker));
        free.min_by_key(|(_, (load, rack))| (rack.is_some_and(|rack| racks.contains(&rack)), *load))
            .map(|(broker, _)| *broker)
    }
}
