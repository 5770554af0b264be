//! A printed command does what its plan has shown, and nothing else.

use super::super::records::*;
use super::super::run;
use super::{Cluster, EVERYTHING, refusal};
use kraftlog_tests::leader::{CREATE_ACLS, CREATE_TOPICS, Trouble};

const RISKS: &str = "--all --remove-configs --remove-acls --allow-record-loss";

/// The plan had one line, and its command deleted the records of another topic.
#[test]
fn a_command_is_refused_if_the_cluster_has_changed_since_its_plan() {
    let earlier =
        [topic(1, 1, &[("retention.ms", "1000")]), topic(2, 1, &[]), vec![acl(1, "User:guest", "t1")]];
    let cluster = Cluster::new(earlier.concat(), vec![retention(2, "60000")]);
    let plan = cluster.revert(RISKS, 0, "1 change planned");
    cluster.append(vec![retention(1, "-1"), acl_removal(id(1))]);

    let before = (cluster.facts(), Vec::from_iter(cluster.place.tree().into_keys()));
    let refused = cluster.follow(&plan, "To apply", "").expect(5, "nothing was changed");
    assert_eq!((cluster.facts(), Vec::from_iter(cluster.place.tree().into_keys())), before);

    let again = cluster.place.shell(refused.err.lines().last().unwrap()).expect(0, "3 changes planned");
    cluster.follow(&again, "To apply", "").expect(0, "3 changes done");
}

#[test]
fn another_value_a_new_topic_with_the_name_and_a_new_effect_are_another_plan() {
    let earlier = [topic(1, 2, &[]), topic(2, 1, &[]), vec![config(4, "", "log.retention.ms", Some("-1"))]];
    let changes = [
        vec![retention(2, "5")],
        named_topic("t1", id(11), 1, &[]),
        [vec![deletion(id(2))], named_topic("t2", id(12), 1, &[("retention.ms", "-1")])].concat(),
        vec![config(4, "", "log.retention.ms", Some("1000"))],
    ];
    for change in changes {
        let cluster = Cluster::new(earlier.concat(), vec![deletion(id(1)), retention(2, "-1")]);
        let plan = cluster.revert(RISKS, 0, "2 changes planned");
        cluster.append(change);
        cluster.follow(&plan, "To apply", "").expect(5, "would no longer do");
    }
}

fn secret(value: &str) -> Vec<u8> {
    config(4, "11", "listener.name.in.ssl.key.password", Some(value))
}

#[test]
fn an_id_does_not_depend_on_the_values_of_secrets_on_places_risks_or_what_is_not_selected() {
    let with_secrets = |earlier, later| {
        let earlier = [topic(1, 1, &[]), vec![secret(earlier)]].concat();
        Cluster::new(earlier, vec![deletion(id(1)), secret(later), acl(1, "User:a", "t1")])
    };
    let plan_id = |cluster: &Cluster, more: &str| {
        let options =
            format!("--topic t1 --broker-config listener.name.in.ssl.key.password --output json{more}");
        cluster.revert(&options, 0, "").lines("plan")[0]["planId"].as_str().unwrap().to_owned()
    };

    let first = plan_id(&with_secrets("one", "two"), "");
    let cluster = with_secrets("three", "a longer one");
    cluster.append(vec![
        config(4, "11", "listener.name.in.ssl.keystore.password", Some("other")),
        quota("alice", Some(1.0)),
    ]);
    assert_eq!(
        [plan_id(&cluster, " --place-anew"), plan_id(&cluster, " --remove-acls")],
        [first.clone(), first]
    );
}

/// A password was rotated after the plan, and the command set the old one.
#[test]
fn a_secret_that_was_set_after_the_plan_is_not_overwritten() {
    let cluster = Cluster::new(vec![secret("first")], vec![secret("second")]);
    let plan = cluster.revert("--broker-config listener.name.in.ssl.key.password", 0, "1 change planned");

    cluster.append(vec![secret("rotated")]);
    let refused = cluster.follow(&plan, "To apply", "").expect(5, "would no longer do");
    assert!(cluster.facts().contains("4 11 listener.name.in.ssl.key.password=rotated"));

    let again = cluster.place.shell(refused.err.lines().last().unwrap()).expect(0, "1 change planned");
    cluster.follow(&again, "To apply", "").expect(0, "1 change done");
    cluster.assert_is_back();
}

#[test]
fn a_snapshot_does_not_hide_that_a_secret_was_set_after_the_plan() {
    let cluster = Cluster::new(vec![secret("first")], Vec::new());
    cluster.place.shell("cp -r leader copy").expect(0, "");
    cluster.append(vec![secret("second")]);
    let plan = run(
        &cluster.place,
        "revert copy -c F --broker-config listener.name.in.ssl.key.password",
        0,
        "1 change planned",
    );

    cluster.append(vec![secret("rotated")]);
    cluster.leader.clean().unwrap();
    cluster.follow(&plan, "To apply", "").expect(5, "would no longer do");
}

#[test]
fn a_plan_with_a_secret_is_continued() {
    let cluster = Cluster::new(
        vec![secret("first"), acl(1, "User:a", "t1")],
        vec![secret("second"), acl_removal(id(1))],
    );
    cluster.trouble(CREATE_ACLS, vec![refusal(42, "")]);
    let failed = cluster.revert("--kind acl --broker-config listener.name.in.ssl.key.password --yes", 1, "");

    cluster.follow(&failed, "When the cause is gone", "").expect(0, "1 change done");
    cluster.assert_is_back();
}

#[test]
fn a_continuation_sends_only_the_rest_of_its_plan_from_any_directory() {
    let earlier =
        [topic(1, 1, &[("retention.ms", DAYS_30)]), vec![acl(1, "User:a", "t1"), quota("a", Some(1.0))]];
    let cluster = Cluster::new(earlier.concat(), vec![retention(1, MINUTES_43), acl_removal(id(1))]);
    cluster.trouble(CREATE_ACLS, vec![refusal(42, "")]);
    let failed = cluster.revert(EVERYTHING, 1, "1 change done");
    cluster.append(vec![retention(1, "-1"), quota("a", None)]);

    let command = super::command_after(&failed, "When the cause is gone");
    let continued = cluster.place.shell(&format!("cd leader && {command}"));
    let continued = continued.expect(1, "1 change done and read back, 2 not done");
    assert!(
        continued.out.contains("  left     topic t1: retention.ms unlimited -> 30 days"),
        "{}",
        continued.out
    );
    assert!(cluster.facts().contains("topic t1 retention.ms=-1"));

    cluster.follow(&continued, "If this command is interrupted", "").expect(1, "0 changes planned");
    cluster.follow(&continued, "To read a new plan", "").expect(0, "2 changes planned");
}

#[test]
fn a_large_topic_that_another_client_has_created_gets_no_later_part_of_its_partitions() {
    let cluster = Cluster::new(topic(1, 4001, &[]), vec![deletion(id(1))]);
    let earlier_records = named_topic("t1", id(11), 1, &[]);
    cluster.trouble(CREATE_TOPICS, vec![Trouble { earlier_records, ..Trouble::default() }]);

    let failed = cluster.revert("--all --place-anew --yes", 1, "0 changes done");
    cluster.follow(&failed, "When the cause is gone", "").expect(1, "0 changes planned");
    assert_eq!(Vec::from_iter(cluster.facts()), ["topic t1 partition 0"]);
}

#[test]
fn the_undo_shows_its_plan_first_and_that_of_json_is_bound() {
    let cluster = || Cluster::new(vec![quota("a", Some(1.0))], vec![quota("a", Some(2.0))]);

    let text = cluster();
    let done = text.revert(EVERYTHING, 0, "1 change done");
    for heading in ["The state before it", "To undo"] {
        text.follow(&done, heading, "").expect(0, "Nothing was changed. 1 change planned");
    }

    let json = cluster();
    let undo = json.revert(&format!("{EVERYTHING} --output json"), 0, "").lines("undo").remove(0);
    let [command, plan] = ["command", "undoPlan"].map(|key| undo[key].as_str().unwrap());
    json.place.shell(plan).expect(0, "1 change planned");
    json.append(vec![quota("a", Some(3.0))]);
    json.place.shell(command).expect(5, "would no longer do");
    json.append(vec![quota("a", Some(1.0))]);
    json.place.shell(command).expect(0, "1 change done");
}
