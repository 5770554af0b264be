//! Whether a state between two others grants a request that neither of them grants.

use super::access::{Access, AccessRequest, HostRange, access};
use super::acl_index::{AclIndex, Scope};
use crate::image::Image;
use crate::security::Acl;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

/// Kafka's codes from READ to TWO_PHASE_COMMIT.
pub const OPERATIONS: RangeInclusive<i8> = 3..=15;
/// Limits the time for a change of many overlapping ACLs. A request that only a later example has is not found.
const EXAMPLES_MAX: usize = 10_000;

/// True if a request is found that `image` grants, and none of the one or two `ends`. Both values of `allow.everyone.if.no.acl.found` count.
pub fn grants_more(image: &Image, ends: &[Image]) -> bool {
    let (Some(first), Some(last)) = (ends.first(), ends.last()) else { return false };
    let at_point = AclIndex::new(image.acls().values());
    let at_ends = Vec::from_iter(ends.iter().map(|end| AclIndex::new(end.acls().values())));
    let states = Vec::from_iter(at_ends.iter().chain([&at_point]));

    // If two patterns have a resource in common, one of them has all resources of the other. So one example for each pattern is enough.
    let opens_its_resource = |acl: &Acl| {
        Scope::of(acl).example_name(&states).is_some_and(|name| {
            at_point.is_open(acl.resource_type, &name)
                && at_ends.iter().all(|end| !end.is_open(acl.resource_type, &name))
        })
    };
    if ends.iter().flat_map(|end| only_in(end, image)).any(opens_its_resource) {
        return true;
    }

    // Three ACLs apply to such a request: a gain over each end, and one that allows it.
    let over_last = AclIndex::new(gains(image, last));
    let pairs = gains(image, first)
        .flat_map(|one| over_last.overlapping(Scope::of(one)).map(move |other| (one, other)));
    let triples = pairs.flat_map(|(one, (other, scope))| {
        at_point.overlapping(scope).map(move |(third, scope)| ([one, other, third], scope))
    });

    let mut requests = triples.take(EXAMPLES_MAX).flat_map(|(acls, scope)| examples(acls, scope, &states));
    requests.any(|request| allows(&at_point, &request) && !at_ends.iter().any(|end| allows(end, &request)))
}

/// One request for each operation, from the first address that these ACLs can have in common.
fn examples(acls: [&Acl; 3], scope: Scope<'_>, states: &[&AclIndex<'_>]) -> Vec<AccessRequest> {
    let Some(name) = scope.example_name(states) else { return Vec::new() };
    let hosts = acls.iter().filter_map(|acl| HostRange::of(&acl.host));
    let host = hosts.map(|range| range.first).max().unwrap_or(Ipv4Addr::UNSPECIFIED.into());

    let principal = scope.principal.unwrap_or_default();
    OPERATIONS
        .map(|operation| AccessRequest::new(principal, host, operation, scope.resource_type, &name))
        .collect()
}

fn allows(state: &AclIndex<'_>, request: &AccessRequest) -> bool {
    let acls = state.on(request.resource_type, &request.resource_name, Some(&request.principal));
    access(acls, request) == Access::Allowed
}

/// The permissions that only `image` has, and the denials that it lacks.
fn gains<'a>(image: &'a Image, end: &'a Image) -> impl Iterator<Item = &'a Acl> {
    let permissions = only_in(image, end).filter(|acl| acl.permission_type != Acl::DENY);
    permissions.chain(only_in(end, image).filter(|acl| acl.permission_type == Acl::DENY))
}

fn only_in<'a>(image: &'a Image, other: &'a Image) -> impl Iterator<Item = &'a Acl> {
    image.acls().iter().filter(|(id, _)| other.acls().get(id).is_none()).map(|(_, acl)| acl)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::Replayer;
    use kraftlog_codecs::metadata::{
        AccessControlEntryRecord, MetadataRecord, RemoveAccessControlEntryRecord,
    };
    use kraftlog_codecs::uuid::Uuid;

    /// No ACL of the test has this operation.
    const WRITE: i8 = 4;
    /// A permission to read implies it, and a denial does not.
    const DESCRIBE: i8 = 8;
    const PATTERNS: [(&str, i8); 6] = [
        ("*", Acl::LITERAL),
        ("pay", Acl::LITERAL),
        ("payments", Acl::LITERAL),
        ("orders", Acl::LITERAL),
        ("p", Acl::PREFIXED),
        ("pay", Acl::PREFIXED),
    ];
    const NAMES: [&str; 6] = ["pay", "payments", "payroll", "prices", "orders", "other"];
    const TYPES: [i8; 2] = [Acl::TOPIC, Acl::GROUP];

    /// Adds or removes some ACLs, and returns the state after that.
    fn change(replayer: &mut Replayer, random: &mut fastrand::Rng) -> Image {
        for _ in 0..random.usize(1..=2) {
            let ids = Vec::from_iter(replayer.image().acls().iter().map(|(id, _)| *id));
            let (resource_name, pattern_type) = random.choice(PATTERNS).unwrap();

            let record: MetadataRecord<'_> = match random.choice(ids).filter(|_| random.bool()) {
                Some(id) => RemoveAccessControlEntryRecord { id, ..Default::default() }.into(),
                None => AccessControlEntryRecord {
                    id: Uuid::from_halves(random.u64(..), random.u64(..)),
                    resource_type: random.choice(TYPES).unwrap(),
                    resource_name,
                    pattern_type,
                    principal: random.choice(["User:*", "User:guest"]).unwrap(),
                    host: "*",
                    operation: AccessRequest::READ,
                    permission_type: random.choice([Acl::ALLOW, Acl::DENY]).unwrap(),
                    ..Default::default()
                }
                .into(),
            };
            let mut value = Vec::new();
            record.encode(0, &mut value).unwrap();
            replayer.apply_record(replayer.next_offset(), &value).unwrap();
        }
        replayer.image().clone()
    }

    /// Asks the authorizer about each request.
    fn authorizer_grants_more(image: &Image, ends: &[Image], allows_everyone: bool) -> bool {
        let resources = TYPES.into_iter().flat_map(|kind| NAMES.map(|name| (kind, name)));
        let mut requests = resources.flat_map(|(kind, name)| {
            ["User:guest", "User:other"].into_iter().flat_map(move |user| {
                [AccessRequest::READ, WRITE, DESCRIBE].map(|operation| {
                    AccessRequest::new(user, Ipv4Addr::LOCALHOST.into(), operation, kind, name)
                })
            })
        });

        requests.any(|request| {
            let grants = |image: &Image| access(image.acls().values(), &request).is_granted(allows_everyone);
            grants(image) && !ends.iter().any(grants)
        })
    }

    #[test]
    fn exactly_the_points_that_grant_more_than_both_ends_are_found() {
        let (mut only_without_acl, mut accepted) = (0, 0);

        for seed in 0..3000 {
            let (mut replayer, mut random) = (Replayer::default(), fastrand::Rng::with_seed(seed));
            let [before, image, after] = [(); 3].map(|()| change(&mut replayer, &mut random));
            let ends = [before, after];

            for known in [&ends[..], &ends[..1]] {
                let [by_acl, by_default] =
                    [false, true].map(|everyone| authorizer_grants_more(&image, known, everyone));
                let is_refused = grants_more(&image, known);

                assert_eq!(is_refused, by_acl || by_default, "seed {seed}");
                only_without_acl += usize::from(by_default && !by_acl);
                accepted += usize::from(!is_refused);
            }
        }
        assert!(only_without_acl > 100 && accepted > 100, "{only_without_acl}, {accepted}");
    }
}
