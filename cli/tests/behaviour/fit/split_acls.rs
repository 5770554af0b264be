//! A restore to a point inside a batch that changes the ACLs of a real cluster.

use super::cluster::topic_id;
use super::deleted_topic::{SURVEYS, Stopped};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::metadata::{AccessControlEntryRecord, MetadataRecord, RemoveAccessControlEntryRecord};
use kraftlog_image::Acl;
use kraftlog_image::effects::AccessRequest;

const ALLOW: i8 = 3;
const SEGMENT: &str = "1/__cluster_metadata-0/00000000000000000000.log";
/// The first offset after the records of the fixture.
const END: i64 = 621;

fn add(
    number: u8,
    permission_type: i8,
    principal: &'static str,
    topic: &'static str,
) -> MetadataRecord<'static> {
    MetadataRecord::from(AccessControlEntryRecord {
        id: topic_id(number),
        resource_type: Acl::TOPIC,
        resource_name: topic,
        pattern_type: Acl::LITERAL,
        principal,
        host: "*",
        operation: AccessRequest::READ,
        permission_type,
        ..Default::default()
    })
}

fn remove(number: u8) -> MetadataRecord<'static> {
    RemoveAccessControlEntryRecord { id: topic_id(number), ..Default::default() }.into()
}

/// Appends a batch with `earlier`, and one with `split`. Returns whether the point between the last two records is refused.
/// If so, it follows the advice.
fn is_refused(earlier: MetadataRecord<'_>, split: [MetadataRecord<'_>; 2]) -> bool {
    let cluster = Stopped::new("");
    let mut bytes = cluster.0.read(SEGMENT);

    for (base, records) in [(END, &[earlier][..]), (END + 1, &split)] {
        let mut batch = BatchBuilder::new(&mut bytes, BatchOptions::data(base, 1, 1_798_447_940_000));
        for record in records {
            let mut value = Vec::new();
            record.encode(0, &mut value).unwrap();
            batch.append(None, &value).unwrap();
        }
        batch.finish();
    }
    cluster.0.write(SEGMENT, bytes);

    let ran = cluster.run(&format!("restore -c 1.properties {SURVEYS} --at {}", END + 1));
    if ran.code == 0 {
        return false;
    }

    assert!(ran.code == 5 && ran.err.contains("inside a change of ACLs"), "{}{}", ran.out, ran.err);
    for at in [END, END + 2].map(|offset| format!("--at {offset}")) {
        assert!(ran.err.contains(&at), "{}", ran.err);
        assert!(!cluster.plan(&format!("{SURVEYS} {at}")).contains("inside the batch"), "{at}");
    }
    true
}

/// At the point, everybody could read `payments`. The cluster had denied that to one user in the same batch.
#[test]
fn a_point_between_an_acl_that_allows_and_one_that_denies_is_refused() {
    let earlier = || add(1, ALLOW, "User:admin", "payments");
    let everybody = || add(2, ALLOW, "User:*", "payments");
    let guest = |permission| add(3, permission, "User:guest", "payments");

    assert!(is_refused(earlier(), [everybody(), guest(Acl::DENY)]));
    assert!(!is_refused(earlier(), [guest(Acl::DENY), everybody()]));
    assert!(!is_refused(earlier(), [everybody(), guest(ALLOW)]));
}

/// With `allow.everyone.if.no.acl.found`, everybody could use `payments` at the point, but neither before nor after the batch.
#[test]
fn a_point_between_the_last_acl_of_a_topic_and_its_next_one_is_refused() {
    let earlier = || add(1, ALLOW, "User:admin", "payments");

    assert!(is_refused(earlier(), [remove(1), add(2, ALLOW, "User:bank", "payments")]));
    assert!(!is_refused(earlier(), [remove(1), add(2, ALLOW, "User:bank", "orders")]));
}
