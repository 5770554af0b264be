//! A restore to a point inside a batch that changes the ACLs of a real cluster.

use super::branches::{self, Branch};
use super::cluster::{batch, flat, succeeded, topic_id};
use super::deleted_topic::{SURVEYS, Stopped, id_of};
use kraftlog_codecs::metadata::{
    AccessControlEntryRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord,
    PartitionRecord, RemoveAccessControlEntryRecord, RemoveTopicRecord, TopicRecord,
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

/// The log gets a batch with an ACL for `audit` at `END`, and then one with the records that `split` returns.
fn with_batch(split: impl FnOnce(&Stopped) -> Vec<MetadataRecord<'static>>) -> Stopped {
    let cluster = Stopped::new("");
    Branch::cut(&cluster, "1", branches::END)
        .append(add_acl(1, Acl::ALLOW, "User:admin", "audit"))
        .append_batch(split(&cluster));
    cluster
}

/// The point is the first of two records. Both offsets in the message must work.
#[track_caller]
fn assert_refused(cluster: &Stopped, copies: &str) {
    assert_refused_at(cluster, copies, END + 1, END + 2);
}

/// `last` is the last offset of the batch that has the point.
#[track_caller]
fn assert_refused_at(cluster: &Stopped, copies: &str, point: i64, last: i64) {
    let ran = cluster.run(&format!("restore -c 1.properties {SURVEYS} {copies} --at {point}"));
    assert!(ran.code == 5 && ran.err.contains("inside a change of ACLs"), "{}{}", ran.out, ran.err);

    for at in [END, last].map(|offset| format!("--at {offset}")) {
        assert!(ran.err.contains(&at), "{}", ran.err);
        assert!(!cluster.plan(&format!("{SURVEYS} {copies} {at}")).contains("inside the batch"), "{at}");
    }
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

#[test]
fn a_point_between_an_acl_that_allows_and_one_that_denies_is_refused() {
    assert_refused(&with_batch(|_| vec![everybody(), guest(Acl::DENY)]), "");
    assert_accepted(&with_batch(|_| vec![guest(Acl::DENY), everybody()]));
    assert_accepted(&with_batch(|_| vec![everybody(), guest(Acl::ALLOW)]));
    assert_accepted(&with_batch(|_| vec![everybody(), add_acl(3, Acl::DENY, "User:guest", "orders")]));
}

/// The refusal and the warning send the operator there.
#[test]
fn history_shows_each_change_of_the_batch_at_its_own_offset() {
    let cluster = with_batch(|_| vec![everybody(), guest(Acl::DENY)]);
    let refused = cluster.run(&format!("restore -c 1.properties {SURVEYS} --at {}", END + 1));
    assert!(flat(&refused.err).contains("kraftlog history"), "{}", refused.err);

    let history = succeeded(cluster.run(&format!("history 1 --since {}", END + 1)));
    for (offset, principal) in [(END + 1, "User:*"), (END + 2, "User:guest")] {
        let line = history.lines().find(|line| line.contains(principal));
        assert!(line.is_some_and(|line| line.contains(&format!("offset {offset} "))), "{history}");
    }
}

/// With `allow.everyone.if.no.acl.found`, everybody could use `audit` at the point, but neither before nor after the batch.
#[test]
fn a_point_between_the_last_acl_of_a_topic_and_its_next_one_is_refused() {
    assert_refused(&with_batch(|_| vec![remove_acl(1), guest(Acl::ALLOW)]), "");
    assert_accepted(&with_batch(|_| vec![remove_acl(1), add_acl(2, Acl::ALLOW, "User:guest", "orders")]));
}

#[test]
fn a_point_between_the_removal_of_an_acl_and_that_of_its_topic_is_refused() {
    let cluster = with_batch(|cluster| {
        let removal = RemoveTopicRecord { topic_id: id_of(cluster, "audit"), ..Default::default() };
        vec![remove_acl(1), removal.into()]
    });
    assert_refused(&cluster, "");
}

// A leader had put independent appends into one batch, and the operator could name no point between them.
#[test]
fn a_point_with_the_acls_of_both_ends_is_accepted_between_a_new_topic_and_a_removed_one() {
    let cluster = with_batch(|cluster| {
        let partition = PartitionRecord { topic_id: topic_id(9), partition_id: 0, ..Default::default() };
        let removal = RemoveTopicRecord { topic_id: id_of(cluster, "audit"), ..Default::default() };
        vec![new_topic(), partition.into(), everybody(), remove_acl(2), removal.into()]
    });

    assert!(cluster.plan(&format!("{SURVEYS} --at {}", END + 4)).contains("inside the batch"));
    assert_refused_at(&cluster, "", END + 3, END + 5);
}

#[test]
fn a_topic_without_partitions_from_an_earlier_batch_is_no_half_creation() {
    let cluster = Stopped::new("");
    Branch::cut(&cluster, "1", branches::END)
        .append(new_topic())
        .append_batch(vec![everybody(), guest(Acl::ALLOW)]);
    assert_accepted(&cluster);
}

/// The state at a point in a transaction is that before the transaction.
#[test]
fn a_point_in_a_transaction_that_begins_after_half_of_a_change_is_refused() {
    let cluster = with_batch(|_| {
        let (begin, end) = (BeginTransactionRecord::default(), EndTransactionRecord::default());
        vec![everybody(), begin.into(), guest(Acl::DENY), end.into()]
    });
    assert_refused_at(&cluster, "", END + 3, END + 4);
}

#[test]
fn the_refusal_is_also_shown_if_only_an_older_copy_has_the_point() {
    const LOG: &str = "1/__cluster_metadata-0";
    let cluster = with_batch(|_| vec![everybody(), guest(Acl::DENY)]);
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
    assert_refused(&cluster, "backup");
}
