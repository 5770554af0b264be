//! A restore to a point inside a batch that changes the ACLs or the topics of a real cluster.

use super::branches::{self, Branch};
use super::cluster::{batch, succeeded, topic_id};
use super::deleted_topic::{SURVEYS, Stopped};
use kraftlog_codecs::metadata::{
    AccessControlEntryRecord, ConfigRecord, MetadataRecord, NoOpRecord, RemoveAccessControlEntryRecord,
    TopicRecord,
};
use kraftlog_image::Acl;
use kraftlog_image::effects::AccessRequest;

/// The first offset after the records of the fixture.
const END: i64 = branches::END.0;

pub(super) fn add_acl(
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

pub(super) fn remove_acl(number: u8) -> MetadataRecord<'static> {
    RemoveAccessControlEntryRecord { id: topic_id(number), ..Default::default() }.into()
}

/// The log gets a batch with an ACL for `audit` at `END`, and then one with the records in `split`.
fn with_batch(split: Vec<MetadataRecord<'static>>) -> Stopped {
    let cluster = Stopped::new("");
    Branch::cut(&cluster, "1", branches::END)
        .append(add_acl(1, Acl::ALLOW, "User:admin", "audit"))
        .append_batch(split);
    cluster
}

#[track_caller]
fn assert_accepted(cluster: &Stopped) {
    assert!(cluster.plan(&format!("{SURVEYS} --at {}", END + 1)).contains("inside the batch"));
}

fn everybody() -> MetadataRecord<'static> {
    add_acl(2, Acl::ALLOW, "User:*", "audit")
}

fn new_topic() -> MetadataRecord<'static> {
    TopicRecord { name: "new", topic_id: topic_id(9), ..Default::default() }.into()
}

fn guest(permission: i8) -> MetadataRecord<'static> {
    add_acl(3, permission, "User:guest", "audit")
}

fn new_config() -> MetadataRecord<'static> {
    ConfigRecord {
        resource_type: 2,
        resource_name: "new",
        name: "retention.ms",
        value: Some("-1"),
        ..Default::default()
    }
    .into()
}

/// A leader had put independent appends into one batch, and the operator could name no point between them.
#[test]
fn a_point_between_two_acls_gives_a_warning_and_history_shows_each_at_its_own_offset() {
    let cluster = with_batch(vec![everybody(), guest(Acl::DENY)]);
    let plan = cluster.plan(&format!("{SURVEYS} --at {}", END + 1));
    for text in ["can grant access", "kraftlog history", "This ACL is lost: deny User:guest"] {
        assert!(plan.contains(text), "{text}: {plan}");
    }

    let history = succeeded(cluster.run(&format!("history 1 --since {}", END + 1)));
    for (offset, principal) in [(END + 1, "User:*"), (END + 2, "User:guest")] {
        let line = history.lines().find(|line| line.contains(principal));
        assert!(line.is_some_and(|line| line.contains(&format!("offset {offset} "))), "{history}");
    }
}

#[test]
fn a_new_topic_that_gets_no_config_is_no_half_creation() {
    assert_accepted(&with_batch(vec![new_topic(), everybody()]));
}

#[test]
fn a_topic_without_partitions_from_an_earlier_batch_is_no_half_creation() {
    let cluster = Stopped::new("");
    Branch::cut(&cluster, "1", branches::END)
        .append(new_topic())
        .append_batch(vec![everybody(), new_config()]);
    assert_accepted(&cluster);
}

#[test]
fn the_refusal_is_also_shown_if_only_an_older_copy_has_the_point() {
    const LOG: &str = "1/__cluster_metadata-0";
    let cluster = with_batch(vec![new_topic(), new_config()]);
    let mut value = Vec::new();
    MetadataRecord::from(NoOpRecord::default()).encode(0, &mut value).unwrap();

    // Only the topics of the snapshot matter, so it is that of an earlier state.
    let earlier = Stopped::new("");
    earlier.restore("--at 620");
    let snapshot = earlier.0.read(&format!("{LOG}/00000000000000000621-0000000001.checkpoint"));

    succeeded(cluster.0.shell(&format!("cp -r 1 backup && rm {LOG}/0*")));
    cluster.0.write(&format!("{LOG}/leader-epoch-checkpoint"), "0\n1\n1 625\n");
    cluster.0.write(&format!("{LOG}/00000000000000000625-0000000001.checkpoint"), snapshot);
    cluster.0.write(&format!("{LOG}/00000000000000000625.log"), batch(625, 1, &value));
    cluster
        .run(&format!("restore -c 1.properties {SURVEYS} backup --at {}", END + 1))
        .expect(5, "inside the creation");
}
