//! Each refusal of the fit shows both sides, and its option leads to a restore.

use super::cluster::*;
use kraftlog_codecs::metadata::RemoveTopicRecord;
use serde_json::json;

#[test]
fn a_broker_without_a_survey_must_be_declared_lost_and_is_then_replaced() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[13, 11], &[11, 12, 13], &[13]]);
    cluster.config("orders", "min.insync.replicas", "3");
    for path in ["11a/orders-0", "11a/orders-1", "12a/orders-1"] {
        cluster.replica(path, 1, &[run(0, 10)]);
    }
    [11, 12].iter().for_each(|id| drop(cluster.survey(*id)));
    let refusal = cluster.refusal("");
    assert!(refusal.contains("at risk: orders-0, orders-1, orders-2;"), "{refusal}");
    assert!(
        cluster
            .refusal("--lost-broker 12 --lost-broker 13")
            .contains("broker 12 is declared lost, but has a survey")
    );
    let fit = cluster.restore(&option_with(&refusal, "gone for good"))["fit"].take();
    assert_eq!(cluster.partition("orders", 0), (11, vec![12, 11]));
    assert_eq!(cluster.partition("orders", 1), (11, vec![11, 12, 13]));
    assert_eq!(
        json!([fit["emptyPartitions"], fit["partitionsBelowMinIsr"]]),
        json!([["orders-2"], ["orders-1"]])
    );
    assert_eq!(Vec::from_iter(cluster.image().brokers().keys().copied()), [11, 12]);
    let join = cluster.join(13, "--from d1 --yes");
    assert!(join.code == 5 && join.err.contains("no survey of broker 13"), "{}", join.err);
}

#[test]
fn a_log_directory_that_no_survey_has_must_be_declared_lost() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.configure(11, "log.dirs=11b\n");
    cluster.survey_all();
    let fit = cluster.restore(&option_with(&cluster.refusal(""), "gone for good"))["fit"].take();
    assert_eq!(json!([fit["partitionsAtRisk"], fit["deletedTopics"]]), json!([["orders-0"], []]));
}

#[test]
fn of_two_topics_with_one_name_the_operator_chooses_and_the_other_is_kept() {
    for (successor, side, id, moved) in [
        (5, "not in the copy", 2, "11a"),
        (5, "on broker 11, in the copy", 1, "12a"),
        (0, "not in the copy", 2, "11a"),
    ] {
        let mut cluster = Cluster::new();
        cluster.topic("orders", 1, &[&[11, 12]]);
        cluster.config("orders", "max.message.bytes", "100");
        cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
        cluster.replica("12a/orders-0", 2, &[run(0, successor)]);
        let other = cluster.place.read(&format!("{moved}/orders-0/00000000000000000000.log"));
        cluster.survey_all();
        cluster.rescue(&option_with(&cluster.refusal(""), side));
        assert_eq!(cluster.image().topics().by_name("orders").unwrap().id(), topic_id(id));
        assert_eq!(cluster.topic_config("orders", "max.message.bytes").is_some(), id == 1);
        assert!(!cluster.place.path(&format!("{moved}/orders-0")).exists());
        assert_eq!(cluster.kept("moved/orders-0/00000000000000000000.log"), other);
    }
}

/// The backup has the deletion of `orders`, and its successor. Broker 11 still uses the deleted topic.
fn with_successor(successor: &str) -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(1), ..Default::default() });
    cluster.topic("orders", 2, &[&[12]]);
    cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
    cluster.replica(successor, 2, &[run(0, 5)]);
    cluster.survey_all();
    cluster
}

#[test]
fn a_deleted_topic_in_use_is_a_doubt_on_request_or_if_its_successor_is_set_aside() {
    let cluster = with_successor("12a/orders-0");
    let plan = succeeded(cluster.run("--from backup --output json"));
    assert!(
        plan.contains(
            "same name as 1 topic (orders). Their files are kept. To get one back, add --undelete NAME"
        ),
        "{plan}"
    );
    for (cluster, words) in
        [(cluster, "--undelete orders"), (with_successor(&format!("12a/orders-0{STRAY}")), "")]
    {
        cluster.rescue(&format!("{words} {}", option_with(&cluster.refusal(words), "on broker 11")));
        assert_eq!(cluster.image().topics().by_name("orders").unwrap().id(), topic_id(1));
        assert!(cluster.place.path("11a/orders-0").exists());
    }
}

#[test]
fn of_replicas_that_may_both_have_committed_records_the_operator_chooses() {
    let stray = format!("12a/orders-0{STRAY}");
    for (what, ours, other, start, theirs, watermarks) in [
        (
            "no high watermark decides",
            vec![run(0, 10), run(1, 2)],
            "12a/orders-0",
            0,
            vec![run(0, 10), run(2, 5)],
            [10, 10],
        ),
        (
            "both are committed",
            vec![run(0, 10), run(1, 2)],
            "12a/orders-0",
            0,
            vec![run(0, 10), run(2, 5)],
            [12, 15],
        ),
        ("an epoch was used twice", vec![again(0, 5)], "12a/orders-0", 0, vec![run(0, 20)], [5, 20]),
        (
            "an epoch begins at two offsets",
            vec![run(0, 10), run(1, 2)],
            "12a/orders-0",
            0,
            vec![run(0, 8), run(1, 9)],
            [8, 17],
        ),
        (
            "only the batch before a later epoch differs",
            vec![run(0, 10), run(2, 3)],
            "12a/orders-0",
            0,
            vec![run(0, 5), again(0, 5)],
            [13, 10],
        ),
        ("it may have begun again", vec![again(0, 5)], &stray, 100, vec![run(0, 20)], [5, 0]),
    ] {
        let mut cluster = Cluster::new();
        cluster.topic("orders", 1, &[&[11, 12]]);
        cluster.replica("11a/orders-0", 1, &ours);
        cluster.replica_from(other, 1, start, &theirs);
        for (dir, offset) in ["11a", "12a"].into_iter().zip(watermarks) {
            cluster.offsets(dir, "replication", &[&format!("orders 0 {offset}")]);
        }
        let segment = format!("{}/{start:020}.log", &other[4..]);
        let before = cluster.place.read(&format!("12a/{segment}"));
        cluster.survey_all();
        let refusal = cluster.refusal("");
        assert!(refusal.contains("--choose-replica 12:orders-0"), "{what}: {refusal}");
        cluster.rescue(&option_with(&refusal, "11:orders-0"));
        assert_eq!(cluster.partition("orders", 0), (11, vec![11, 12]), "{what}");
        // Broker 12 does not continue with records that differ.
        assert!(!cluster.place.path("12a/orders-0").exists(), "{what}");
        assert_eq!(cluster.kept(&segment), before, "{what}");
    }
}

#[test]
fn each_of_two_replicas_with_one_name_on_a_broker_can_be_chosen() {
    for (chosen, other) in [("11a/orders-0", "11b/orders-0"), ("11b/orders-0", "11a/orders-0")] {
        let cluster = Cluster::new();
        cluster.replica("11a/orders-0", 1, &[run(0, 10)]);
        cluster.replica("11b/orders-0", 1, &[again(0, 5)]);
        cluster.survey_all();
        cluster.rescue(&option_with(&cluster.refusal("--choose-replica 11:orders-0"), chosen));
        assert!(cluster.place.path(chosen).exists() && !cluster.place.path(other).exists(), "{chosen}");
    }
}

#[test]
fn tiered_storage_is_refused() {
    let signs: [fn(&mut Cluster); 3] = [
        |cluster| cluster.configure(12, "remote.log.storage.system.enable=TRUE\n"),
        |cluster| cluster.replica("12a/__remote_log_metadata-0", 1, &[]),
        |cluster| cluster.config("orders", "remote.storage.enable", "true"),
    ];
    for sign in signs {
        let mut cluster = Cluster::new();
        sign(&mut cluster);
        cluster.survey_all();
        assert!(cluster.refusal("").contains("uses tiered storage"));
    }
}

#[test]
fn the_number_of_partitions_of_an_internal_topic_is_not_guessed() {
    let cluster = Cluster::new();
    cluster.replica("11a/__transaction_state-59", 1, &[run(0, 1)]);
    for (id, text) in BROKERS.into_iter().zip([
        "configured for 50.",
        "configured for 50 or 60.",
        "configured for 50 or 60.",
    ]) {
        cluster.survey_all();
        assert!(cluster.refusal("").contains(text), "{text}");
        cluster.configure(id, "transaction.state.log.num.partitions=60\n");
    }
    cluster.rescue("");
    assert_eq!(cluster.image().topics().partition_count(), 60);
}

#[test]
fn a_survey_of_another_cluster_or_a_second_one_of_a_broker_is_refused() {
    let cluster = Cluster::new();
    cluster.survey_all();
    assert!(cluster.refusal("--from 11.json").contains("broker 11 has two surveys"));
    let report = String::from_utf8(cluster.place.read("12.json")).unwrap();
    cluster.place.write("12.json", report.replace(crate::support::ID, crate::support::OTHER_ID));
    assert!(cluster.refusal("").contains("broker 12 to cluster"));
}
