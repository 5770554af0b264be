//! What a revert does to access and to records.

use super::super::records::*;
use super::super::run;
use super::{Cluster, EVERYTHING};
use crate::support::Ran;
use kraftlog_codecs::metadata::{MetadataRecord, RegisterControllerRecord};

pub(super) const HOUR: &str = "3600000";

pub(super) fn default(name: &str, value: &str) -> Vec<u8> {
    config(4, "", name, Some(value))
}

/// The kinds of the effects of each item, after its status.
pub(super) fn effects(cluster: &Cluster, options: &str, kind: &str) -> Vec<String> {
    let ran: Ran = cluster.revert(&format!("{options} --output json"), 0, "");
    let describe = |item: serde_json::Value| {
        let kinds = item["effects"].as_array().unwrap().iter().map(|effect| &effect["kind"]);
        Vec::from_iter([&item["status"]].into_iter().chain(kinds).map(|word| word.as_str().unwrap()))
            .join(" ")
    };
    ran.lines(kind).into_iter().map(describe).collect()
}

/// The user was denied in both states, and could write after the revert.
#[test]
fn a_denial_stays_while_the_one_that_it_has_replaced_is_not_selected() {
    let earlier = vec![acl(1, "User:*", "pay*"), denial(2, "User:guest", "pay*")];
    let cluster = Cluster::new(earlier, vec![denial(3, "User:guest", "payments"), acl_removal(id(2))]);

    let held = cluster.revert("--topic payments --remove-acls --yes", 1, "0 changes planned, 1 held");
    let expected = "also select deny User:guest READ on topic with the prefix pay]\n           \
        it would open access that both states deny: User:guest could READ on topic payments\n";
    assert!(held.out.contains(expected), "{}", held.out);
    cluster.revert("--topic payments --topic pay --remove-acls --yes", 0, "2 changes done");
}

#[test]
fn a_permission_stays_while_the_one_that_it_has_replaced_is_not_selected() {
    let cluster = Cluster::new(
        vec![acl(1, "User:app", "bill*")],
        vec![acl(2, "User:app", "billing"), acl_removal(id(1))],
    );

    cluster.revert(
        "--topic billing --remove-acls --yes",
        1,
        "both states grant: User:app could not READ on topic billing",
    );
    assert_eq!(effects(&cluster, "--topic billing --remove-acls", "acl"), ["held closesAccess"]);
    assert_eq!(effects(&cluster, "--all --remove-acls", "acl"), ["planned", "planned"]);
}

#[test]
fn only_hosts_that_both_acls_have_count() {
    let earlier = |denied| {
        vec![
            from_host(1, "10.0.0.0/24", true),
            from_host(2, denied, false),
            from_host(3, "10.0.0.0/25", false),
        ]
    };
    let plan = |denied| {
        let cluster = Cluster::new(earlier(denied), vec![acl_removal(id(1)), acl_removal(id(2))]);
        cluster.revert("--principal \\*", 0, "").out
    };

    assert!(plan("10.0.0.0/16").contains("User:eve could READ on topic t from 10.0.0.128\n"));
    for denied in ["10.0.1.0/24", "10.0.0.7"] {
        assert!(plan(denied).contains("1 change planned, 0 held"), "{denied}");
    }
}

#[test]
fn what_depends_on_the_rule_for_resources_without_acls_is_marked_and_sent() {
    let last = Cluster::new(Vec::new(), [topic(1, 1, &[]), vec![acl(1, "User:a", "t*")]].concat());
    let everybody = "if allow.everyone.if.no.acl.found is true, everybody can then use topic t1";
    last.revert(EVERYTHING, 0, everybody);

    let two = vec![acl(1, "User:a", "t"), acl(2, "User:b", "t")];
    let first = Cluster::new(two.clone(), vec![acl_removal(id(1)), acl_removal(id(2))]);
    first.revert("--principal a", 0, "is true, User:b cannot READ on topic t until");
    assert_eq!(effects(&first, "--all", "acl"), ["planned closesAccess"; 2]);

    let newer = Cluster::new(Vec::new(), two);
    assert_eq!(effects(&newer, "--principal a --remove-acls", "acl"), ["planned closesAccess"]);
    assert_eq!(effects(&newer, "--all --remove-acls", "acl"), ["planned closesAccess opensAccess"; 2]);
}

/// The removal was planned, and then waited for the held ACL for ever.
#[test]
fn a_held_acl_does_not_stop_a_later_stage() {
    let earlier = vec![acl(1, "User:*", "t1"), denial(2, "User:guest", "t*")];
    let cluster =
        Cluster::new(earlier, vec![acl_removal(id(1)), acl_removal(id(2)), denial(3, "User:bob", "t1")]);

    let plan = cluster.revert("--topic t1 --remove-acls", 0, "1 change planned, 1 held");
    cluster.follow(&plan, "To apply", "").expect(1, "done     remove ACL: deny User:bob");
}

#[test]
fn twenty_thousand_acls_are_judged() {
    let numbers = 1..=10_000;
    let old = numbers.clone().map(|number| acl(number, &format!("User:u{number}"), "t*"));
    let new =
        numbers.clone().map(|number| acl(number + 10_000, &format!("User:u{number}"), &format!("t{number}")));
    let cluster =
        Cluster::new(old.collect(), numbers.map(|number| acl_removal(id(number))).chain(new).collect());

    cluster.revert("--topic t?* --remove-acls", 0, "0 changes planned, 10000 held");
}

/// The revert deleted records that both states keep for ever.
#[test]
fn a_topic_does_not_go_back_to_a_default_that_has_changed() {
    let earlier = [topic(1, 1, &[]), vec![default("log.retention.ms", "-1")]].concat();
    let cluster = Cluster::new(earlier, vec![default("log.retention.ms", HOUR), retention(1, "-1")]);
    let options = "--topic t1 --remove-configs --allow-record-loss";

    let held =
        cluster.revert(&format!("{options} --yes"), 1, "retention.ms unlimited -> default (now 1 hour)");
    let example = "topic t1 would have retention.ms 1 hour, set on all brokers. \
        First revert log.retention.ms of all brokers (--broker-config log.retention.ms)";
    assert!(held.out.contains(example), "{}", held.out);
    assert_eq!(effects(&cluster, options, "topic-config"), ["held keepsLess"]);

    let both = format!("{options} --broker-config log.retention.ms --yes");
    cluster.revert(&both, 1, "1 change done and read back, 1 not done");
    cluster.revert(&both, 0, "1 change done");
    cluster.assert_is_back();
}

#[test]
fn a_default_does_not_go_back_before_a_topic_that_was_protected_from_it() {
    for owner in ["", "12"] {
        let default = |value| config(4, owner, "log.retention.ms", Some(value));
        let earlier = [topic(1, 1, &[("retention.ms", "-1")]), vec![default(HOUR)]].concat();
        let cluster = Cluster::new(earlier, vec![default("-1"), config(2, "t1", "retention.ms", None)]);

        let options = "--broker-config log.retention.ms --allow-record-loss --yes";
        cluster.revert(options, 1, "First revert retention.ms of topic t1");
        cluster.revert("--topic t1 --yes", 0, "1 change done");
        cluster.revert(options, 0, "1 change done");
    }
}

#[test]
fn a_topic_is_told_of_the_changed_defaults_that_it_inherits() {
    let earlier = [topic(1, 1, &[]), topic(2, 1, &[("retention.ms", "5")])].concat();
    let cluster =
        Cluster::new(earlier, vec![default("log.retention.ms", HOUR), default("num.io.threads", "9")]);

    let inherits = "inherits: log.retention.ms of all brokers (is 1 hour, was default)\n";
    cluster.revert("--topic t1", 0, inherits);
    assert!(!cluster.revert("--topic t2", 0, "").out.contains("log.retention.ms"));

    let history = run(
        &cluster.place,
        "history leader --topic t1",
        0,
        "all brokers: log.retention.ms default -> 1 hour",
    );
    assert!(!history.out.contains("num.io.threads"), "{}", history.out);
}

/// The removal was held as a loss of records, but only the active controller reads this config.
#[test]
fn the_unclean_election_of_a_broker_changes_nothing_for_topics() {
    let key = "unclean.leader.election.enable";
    let mut controller = Vec::new();
    let record = RegisterControllerRecord { controller_id: 1, ..Default::default() };
    MetadataRecord::from(record).encode(0, &mut controller).unwrap();
    let cluster = Cluster::new(
        [vec![controller], topic(1, 1, &[])].concat(),
        vec![config(4, "12", key, Some("false"))],
    );

    assert!(!cluster.revert("--topic t1", 0, "").out.contains(key));
    cluster.revert(&format!("--broker-config {key} --remove-configs --yes"), 0, "1 change done");
}

#[test]
fn the_timestamps_of_producers_get_a_note() {
    let change = |old, new| {
        let key = "message.timestamp.type";
        let cluster = Cluster::new(topic(1, 1, &[(key, old)]), vec![config(2, "t1", key, Some(new))]);
        effects(&cluster, "--all", "topic-config")
    };
    assert_eq!(change("CreateTime", "LogAppendTime"), ["planned trustsTimestamps"]);
    assert_eq!(change("LogAppendTime", "CreateTime"), ["planned"]);
}

#[test]
fn a_topic_is_placed_anew_if_an_old_broker_has_only_cordoned_directories() {
    let cluster = Cluster::new(topic(1, 1, &[]), vec![deletion(id(1)), cordon(12, 1)]);
    cluster.revert("--all", 0, "on its old brokers");
    let plan = cluster.revert("--all --place-anew", 0, "placed anew");

    cluster.append(vec![cordon(12, 2)]);
    cluster.revert("--all", 0, "placed anew");
    cluster.append(vec![cordon(12, 0)]);
    cluster
        .follow(&plan, "To apply", "")
        .expect(0, "done     create topic t1 (1 partition, 2 replicas, 0 configs), placed anew");
}
