//! The replicas of a partition: the brokers that have it, in the order and at least in the number that it had.
//!
//! Invariants: no broker is a member twice, the leader is a member, and each member that keeps its directory can follow the leader.

use super::disks::Found;
use super::leader::Leader;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_core::Offset;
use kraftlog_image::REPLICAS_MAX;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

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
    leader: Option<&Leader<'a>>,
    old: &[i32],
    count: usize,
    spare: &mut Spare<'_>,
) -> Vec<Member<'a>> {
    let count = count.clamp(1, REPLICAS_MAX);
    let mut claims = leader.map_or_else(Vec::new, |leader| claims(all, leader));
    claims.sort_by_key(|(claim, member)| {
        (*claim, !old.contains(&member.broker), Reverse(member.found.map(|one| one.log.end())))
    });

    let sure = claims.iter().filter(|(claim, _)| *claim <= Claim::InUseAndCurrent).count();
    let kept = claims.into_iter().take(sure.clamp(count, REPLICAS_MAX));
    let mut members: Vec<Member<'a>> = kept.map(|(_, member)| member).collect();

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

    let members = in_old_order(members, old);
    check(&members, leader);
    members
}

/// Asserts the invariants.
fn check(members: &[Member<'_>], leader: Option<&Leader<'_>>) {
    let brokers: BTreeSet<i32> = members.iter().map(|member| member.broker).collect();
    assert_eq!(
        brokers.len(),
        members.len(),
        "one of the brokers {brokers:?} has two replicas of a partition"
    );

    let Some(leader) = leader else {
        return assert!(
            members.iter().all(|member| member.found.is_none()),
            "a directory is used without a leader"
        );
    };
    let name = leader.found.log.name();
    assert!(members.iter().any(|member| member.uses(&leader.found)), "the leader of {name} is no member");

    for Member { broker, found } in members {
        let Some(found) = found else { continue };
        assert_eq!(found.broker, *broker, "a member of {name} has the directory of another broker");
        assert!(leader.copy_start(found).is_some(), "broker {broker} cannot follow the leader of {name}");
    }
}

/// One for each broker with a directory.
fn claims<'a>(all: &[Found<'a>], leader: &Leader<'a>) -> Vec<(Claim, Member<'a>)> {
    all.chunk_by(|a, b| a.broker == b.broker).map(|own| claim(own, leader)).collect()
}

/// `own` are the directories of one broker. It continues with the one that is nearest to the leader.
fn claim<'a>(own: &[Found<'a>], leader: &Leader<'a>) -> (Claim, Member<'a>) {
    let broker = own[0].broker;
    if broker == leader.found.broker {
        return (Claim::Leader, Member { broker, found: Some(leader.found) });
    }

    // Kafka would remove all records of a replica that has none of the leader. It would never fill a gap, and only sums show that the
    // leader has the same ones.
    let ours = leader.found.log;
    let is_usable = |(common, one): &(Offset, Found<'a>)| {
        (*common > ours.start() || one.log.start() >= ours.start() || one.log.bytes() == 0)
            && (one.log.gap().is_none() || one.log.has_sums())
    };
    let found = own
        .iter()
        .filter_map(|one| Some((leader.copy_start(one)?, *one)))
        .filter(is_usable)
        .max_by_key(|(common, one)| (*common, one.state == PartitionDirState::Live))
        .map(|(_, one)| one);

    let is_in_use = own.iter().any(|one| !one.is_set_aside());
    let is_current = found.is_some_and(|one| {
        one.log.end() == ours.end() || (one.log.records() > 0 && one.log.last_epoch() == ours.last_epoch())
    });
    let claim = match (is_in_use, is_current) {
        (true, true) => Claim::InUseAndCurrent,
        (true, false) => Claim::InUse,
        (false, true) if found.is_some_and(|one| one.state == PartitionDirState::Stray) => {
            Claim::StrayAndCurrent
        }
        (false, _) => Claim::SetAside,
    };
    (claim, Member { broker, found })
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

impl Member<'_> {
    pub(super) fn uses(&self, directory: &Found<'_>) -> bool {
        self.found.is_some_and(|own| own.is(directory))
    }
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
