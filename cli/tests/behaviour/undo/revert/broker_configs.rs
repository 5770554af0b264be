//! What a revert says about configs that a broker would refuse. `operators/tests/config-rules` has the format and origin of Kafka's verdicts.

use super::super::records::*;
use super::effects::{HOUR, default, effects};
use super::{Cluster, EVERYTHING};
use flate2::read::GzDecoder;
use kraftlog_image::{ConfigResource, Image, SnapshotLoader};
use kraftlog_replica::revert::{Effect, Revert, Subject};
use std::collections::BTreeMap;

const VERDICTS: &[u8] = include_bytes!("../../../../../operators/tests/config-rules/changes.txt.gz");
const COUNT: usize = 1_000;
const DAY: &str = "86400000";

#[test]
fn each_revert_that_kafka_refuses_is_held_or_marked_and_no_other_one_is_held() {
    let text = std::io::read_to_string(GzDecoder::new(VERDICTS)).unwrap();
    let mut counts = BTreeMap::<(&str, &str), usize>::new();
    let mut wrong = Vec::new();

    for case in text.split("verdict ").skip(1) {
        let of_kafka = case.split_whitespace().next().unwrap();
        let ours = judge(case);
        let is_right = match ours {
            "held" => of_kafka == "refused",
            "sent" => of_kafka == "accepted",
            _ => true,
        };
        wrong.extend((!is_right).then(|| format!("ours: {ours}\nKafka's: {case}")));
        *counts.entry((of_kafka, ours)).or_default() += 1;
    }

    println!("{counts:?}");
    assert!(wrong.is_empty(), "{} verdicts differ:\n{}", wrong.len(), wrong.join("\n"));
    assert_eq!(counts.values().sum::<usize>(), COUNT);
    // To mark each item would not help anybody.
    assert!(counts[&("accepted", "sent")] > counts[&("accepted", "marked")], "{counts:?}");
    assert!(counts[&("refused", "held")] > COUNT / 20, "{counts:?}");
}

fn judge(case: &str) -> &'static str {
    let is_selected = |subject: Subject<'_>| {
        let Subject::Config(resource, name) = subject else { return false };
        let owner = if resource.name.is_empty() { "all" } else { "own" };
        case.contains(&format!("\nselected {owner} {name}\n"))
    };
    let earlier = state(case, "earlier ");
    let plan = Revert::new(&earlier, &is_selected).plan(&state(case, "live "));
    assert_eq!(plan.items.len(), case.matches("\nselected ").count(), "{case}");

    let has = |test: fn(&Effect) -> bool| plan.items.iter().flat_map(|item| &item.effects).any(test);
    if has(|effect| matches!(effect, Effect::ThreadJump { .. })) {
        "waits for a second revert"
    } else if has(|effect| matches!(effect, Effect::LocalRetentionAbove { .. } | Effect::BreaksRule { .. })) {
        "held"
    } else if has(Effect::may_be_refused) {
        "marked"
    } else {
        "sent"
    }
}

fn state(case: &str, prefix: &str) -> Image {
    let configs = case.lines().filter_map(|line| line.strip_prefix(prefix)).map(|line| {
        let (owner, setting) = line.split_once(' ').unwrap();
        let (name, value) = setting.split_once('=').unwrap();
        config(ConfigResource::BROKER, if owner == "own" { "1" } else { "" }, name, Some(value))
    });

    let mut loader = SnapshotLoader::new(1, 1);
    for record in [version(30), broker(1)].into_iter().chain(configs) {
        loader.apply_record(&record).unwrap();
    }
    loader.finish().unwrap()
}

/// The brokers had refused 64, and the only change that they would accept was held.
#[test]
fn a_jump_of_threads_is_sent_because_the_brokers_may_have_refused_the_stored_number() {
    let cluster = Cluster::new(vec![default("num.io.threads", "8")], vec![default("num.io.threads", "64")]);
    let options = "--broker-config num.io.threads";
    assert_eq!(effects(&cluster, options, "broker-config"), ["planned mayBeRefused"]);

    let ran = cluster.revert(&format!("{options} --yes"), 1, "still shows 64 afterwards, set 32 with it");
    assert!(ran.out.contains("  unknown  all brokers"), "{}", ran.out);
    cluster.assert_is_back();

    cluster.append(vec![default("num.io.threads", "32")]);
    cluster.revert(options, 0, "still shows 32 afterwards, set 16 with it");
    cluster.append(vec![default("num.io.threads", "16")]);
    cluster.revert(&format!("{options} --yes"), 0, "1 change done");
}

/// The broker ignored the whole update, and went on deleting.
#[test]
fn a_jump_of_threads_waits_for_a_change_that_keeps_more_records() {
    for name in ["num.replica.fetchers", "listener.name.internal.num.network.threads"] {
        let earlier = vec![default(name, "1"), default("log.retention.ms", DAYS_30)];
        let cluster = Cluster::new(earlier, vec![default(name, "4"), default("log.retention.ms", HOUR)]);
        let options = format!("--broker-config {name} --broker-config log.retention.ms");
        assert!(effects(&cluster, &options, "broker-config").contains(&"held refusedByBroker".to_owned()));

        let first = cluster.revert(&format!("{options} --yes"), 1, "Run this revert again");
        assert!(
            first.out.contains("unknown  all brokers: log.retention.ms 1 hour -> 30 days"),
            "{}",
            first.out
        );
        assert_eq!(effects(&cluster, &options, "broker-config"), ["planned mayBeRefused"]);

        cluster.revert(&format!("{options} --yes"), 1, "refuses 1 if it runs with 4");
        cluster.assert_is_back();
    }
}

#[test]
fn the_threads_of_one_broker_are_compared_with_the_default_of_all() {
    let own = config(4, "12", "num.io.threads", Some("17"));
    let cluster = Cluster::new(vec![default("num.io.threads", "4")], vec![own]);

    let plan = cluster.revert("--broker-config num.io.threads --remove-configs", 0, "17 -> default (now 4)");
    assert!(plan.out.contains("broker 12 refuses 4 if it runs with 17"), "{}", plan.out);
}

#[test]
fn a_local_retention_above_the_retention_is_held() {
    let both = |value| vec![default("log.retention.ms", value), default("log.local.retention.ms", value)];
    let cluster = Cluster::new(both(DAYS_30), both(HOUR));

    let local = "--broker-config log.local.retention.ms --yes";
    cluster.revert(local, 1, "log.local.retention.ms would be above log.retention.ms");
    cluster.revert(&format!("{local} --broker-config log.retention.ms"), 0, "2 changes done");
}

/// It was done, and the brokers then ignored all updates.
#[test]
fn a_copy_lag_above_the_retention_is_held() {
    let both = |value| vec![default("log.retention.ms", value), default("log.remote.copy.lag.ms", value)];
    let cluster = Cluster::new(both(DAY), both(HOUR));

    let lag = "--broker-config log.remote.copy.lag.ms --yes";
    cluster.revert(
        lag,
        1,
        "log.remote.copy.lag.ms must not be above log.local.retention.ms or log.retention.ms",
    );
    cluster.revert(&format!("{lag} --broker-config log.retention.ms"), 0, "2 changes done");
}

/// It was held as a loss of records, and as below the local retention.
#[test]
fn each_negative_retention_is_unlimited() {
    for unit in ["ms", "bytes"] {
        let total = format!("log.retention.{unit}");
        let earlier = vec![default(&total, "-2"), default(&format!("log.local.retention.{unit}"), "1000")];
        let cluster = Cluster::new(earlier, vec![default(&total, "2000")]);
        cluster.revert(&format!("--broker-config {total} --yes"), 0, "1 change done");
    }
}

#[test]
fn no_config_of_brokers_is_done_if_their_files_decide_about_one() {
    let earlier = vec![default("log.retention.ms", DAYS_30), quota("a", Some(1.0))];
    let mistakes = vec![default("log.retention.ms", HOUR), default("num.io.threads", "64"), quota("a", None)];
    let cluster = Cluster::new(earlier, mistakes);

    let options = format!("--broker-config num.io.threads --broker-config log.retention.ms {EVERYTHING}");
    let ran = cluster.revert(&options, 1, "1 change done and read back, 2 not done");
    assert_eq!(ran.out.matches("  unknown  all brokers").count(), 2, "{}", ran.out);
    cluster.assert_is_back();
}

/// The retention was done, although the brokers ignored all updates.
#[test]
fn no_config_of_brokers_is_done_while_a_refused_one_stays() {
    let retention = "--broker-config log.retention.ms --yes";
    for options in [retention.to_owned(), format!("{retention} --broker-config log.roll.ms")] {
        let mistakes = vec![default("log.retention.ms", HOUR), default("log.roll.ms", "0")];
        let cluster = Cluster::new(vec![default("log.retention.ms", DAYS_30)], mistakes);

        let ran = cluster.revert(&options, 1, "ignores it if it has refused the present log.roll.ms");
        assert!(ran.out.contains("unknown  all brokers: log.retention.ms"), "{}", ran.out);
        cluster.revert(&format!("--broker-config log.roll.ms {EVERYTHING}"), 0, "1 change done");
    }
}

#[test]
fn a_config_of_tls_is_in_doubt_only_beside_a_retention_that_must_grow() {
    let states = |password, retention| {
        vec![
            config(4, "11", "listener.name.in.ssl.key.password", Some(password)),
            config(4, "", "log.retention.ms", Some(retention)),
        ]
    };
    let cluster = || Cluster::new(states("old", DAYS_30), states("new", MINUTES_43));

    cluster().revert("--broker-config listener.name.in.ssl.key.password --yes", 0, "1 change done");
    cluster().revert("--broker-config log.retention.ms --yes", 0, "1 change done");
    cluster().revert(
        "--broker-config listener.name.in.ssl.key.password --broker-config log.retention.ms --yes",
        1,
        "unknown",
    );
}
