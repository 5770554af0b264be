//! The points inside a batch that are refused, because their state can lose records or grant access.

use super::error::RestoreError;
use crate::offline::{Point, StateError, state_at};
use kraftlog_core::Offset;
use kraftlog_image::effects::internal::{AclIndex, Scope};
use kraftlog_image::{Acl, Image};
use kraftlog_io::{Disk, IoError};
use std::ops::Range;
use std::path::Path;

/// Kafka creates a topic in one batch: the topic, its configs, and then its partitions. The fit would add missing partitions from the
/// disks, but without its configs, the topic gets the retention of the brokers.
pub(super) async fn refuse_half_created_topic(
    disk: &dyn Disk,
    dir: &Path,
    image: &Image,
    batch: &Range<Offset>,
) -> Result<(), RestoreError> {
    let empty = Vec::from_iter(image.topics().iter_by_name().filter(|topic| topic.partition_count() == 0));
    if empty.is_empty() {
        return Ok(());
    }

    // A program can create a topic without partitions.
    let before = state_before(disk, dir, batch.start).await?.unwrap_or_default();
    match empty.iter().find(|topic| before.topics().by_id(topic.id()).is_none()) {
        Some(topic) => {
            Err(RestoreError::PointInsideCreation { topic: topic.name().to_owned(), batch: batch.clone() })
        }
        None => Ok(()),
    }
}

/// Refuses if `image` may grant what neither the state before its batch nor the state after it grants. `dir` has the log.
pub(super) async fn refuse_half_changed_access(
    disk: &dyn Disk,
    dir: &Path,
    image: &Image,
    batch: &Range<Offset>,
) -> Result<(), RestoreError> {
    // No earlier point could be advised. Kafka begins each log with a control batch.
    if batch.start == Offset::ZERO {
        return Ok(());
    }

    // A state gives no access to the records of a topic that it lacks, whatever its ACLs are.
    let has_topics =
        |end: &Image| image.topics().iter().all(|topic| end.topics().by_id(topic.id()).is_some());

    let (mut ends, mut has_other_acls) = (Vec::new(), false);
    for end in [batch.start, batch.end] {
        let state = state_before(disk, dir, end).await?;
        has_other_acls |= state.as_ref().is_none_or(|state| state.acls() != image.acls());

        ends.extend(state.filter(has_topics));
        if !may_grant_more(image, &ends) {
            return Ok(());
        }
    }

    // Several requests in one batch can create one topic and remove another, so that no end has all topics.
    if has_other_acls { Err(RestoreError::PointInsideAclChange { batch: batch.clone() }) } else { Ok(()) }
}

/// `None` if it cannot be replayed.
async fn state_before(disk: &dyn Disk, dir: &Path, end: Offset) -> Result<Option<Image>, IoError> {
    match state_at(disk, dir, Point::Offset(end - 1), &|_| {}).await {
        Ok(state) => Ok(Some(state.image)),
        Err(StateError::Io(error)) => Err(error),
        Err(_) => Ok(None),
    }
}

/// False only if, for each request that `image` grants, at least one of the `ends` grants it, too. That holds for both values of
/// `allow.everyone.if.no.acl.found`.
fn may_grant_more(image: &Image, ends: &[Image]) -> bool {
    let may_allow_more = |end: &Image| {
        only_in(image, end).any(|acl| acl.permission_type != Acl::DENY)
            || only_in(end, image).any(|acl| acl.permission_type == Acl::DENY)
    };
    ends.iter().all(may_allow_more) || opens_a_resource(image, ends)
}

/// True if a resource has ACLs in each of the `ends`, but none in `image`.
///
/// If two patterns have a resource in common, one of them has all resources of the other. So one example for each pattern is enough.
fn opens_a_resource(image: &Image, ends: &[Image]) -> bool {
    let at_point = AclIndex::new(image.acls().values());
    let at_ends = Vec::from_iter(ends.iter().map(|end| AclIndex::new(end.acls().values())));
    let states = Vec::from_iter(at_ends.iter().chain([&at_point]));

    ends.iter().flat_map(|end| only_in(end, image)).any(|acl| {
        let is_open_only_at_point = |name: String| {
            at_point.is_open(acl.resource_type, &name)
                && at_ends.iter().all(|end| !end.is_open(acl.resource_type, &name))
        };
        Scope::of(acl).example_name(&states).is_none_or(is_open_only_at_point)
    })
}

fn only_in<'a>(image: &'a Image, other: &'a Image) -> impl Iterator<Item = &'a Acl> {
    image.acls().iter().filter(|(id, _)| other.acls().get(id).is_none()).map(|(_, acl)| acl)
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::metadata::{
        AccessControlEntryRecord, MetadataRecord, RemoveAccessControlEntryRecord,
    };
    use kraftlog_codecs::uuid::Uuid;
    use kraftlog_image::Replayer;
    use kraftlog_image::effects::{AccessRequest, access};
    use std::net::Ipv4Addr;

    /// No ACL of the test has this operation.
    const WRITE: i8 = 4;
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
    fn grants_more(image: &Image, ends: &[Image], allows_everyone: bool) -> bool {
        let resources = TYPES.into_iter().flat_map(|kind| NAMES.map(|name| (kind, name)));
        let mut requests = resources.flat_map(|(kind, name)| {
            [("User:guest", AccessRequest::READ), ("User:other", AccessRequest::READ), ("User:guest", WRITE)]
                .map(|(user, operation)| {
                    AccessRequest::new(user, Ipv4Addr::LOCALHOST.into(), operation, kind, name)
                })
        });

        requests.any(|request| {
            let grants = |image: &Image| access(image.acls().values(), &request).is_granted(allows_everyone);
            grants(image) && !ends.iter().any(grants)
        })
    }

    #[test]
    fn each_point_that_grants_more_than_both_ends_is_found() {
        let (mut only_without_acl, mut accepted) = (0, 0);

        for seed in 0..3000 {
            let (mut replayer, mut random) = (Replayer::default(), fastrand::Rng::with_seed(seed));
            let [before, image, after] = [(); 3].map(|()| change(&mut replayer, &mut random));
            let ends = [before, after];

            // The last one stands for a batch whose end cannot be replayed.
            for known in [&ends[..], &ends[..1]] {
                let [by_acl, by_default] = [false, true].map(|everyone| grants_more(&image, known, everyone));
                let is_refused = may_grant_more(&image, known);

                assert!(is_refused || !(by_acl || by_default), "seed {seed}");
                assert!(by_default || !opens_a_resource(&image, known), "seed {seed}");
                only_without_acl += usize::from(by_default && !by_acl);
                accepted += usize::from(!is_refused);
            }
        }
        assert!(only_without_acl > 100 && accepted > 100, "{only_without_acl}, {accepted}");
    }
}
