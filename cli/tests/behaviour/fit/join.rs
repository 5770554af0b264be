//! `restore --join` on brokers, and on nodes with both roles.

use super::cluster::*;
use crate::restore_plans::step;
use kraftlog_codecs::metadata::NoOpRecord;
use kraftlog_codecs::properties::Properties;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{BackendChoice, DirLock, PortableDisk, ThreadRt, rt::block_on};
use kraftlog_tools::restore::{RestoreError, RestoreInputs, RestorePlan, RestoreRequest};
use std::collections::BTreeMap;

const LOG: &str = "__cluster_metadata-0/00000000000000000000.log";

/// Broker 11 has the old metadata log, an empty replica, and the records in a stray one.
fn with_stray() -> Cluster {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.replica("11a/orders-0", 1, &[]);
    cluster.replica(&format!("11b/orders-0{STRAY}"), 1, &[run(0, 10)]);
    cluster.replica(&format!("12b/late-0{STRAY}"), 2, &[run(0, 10)]);
    cluster.offsets("11a", "replication", &["orders 0 0"]);
    cluster.place.write("11b/.kafka_cleanshutdown", "");
    cluster.place.write(&format!("11b/orders-0{STRAY}/00000000000000000000.timeindex"), [0; 120]);
    for dir in ["11a", "12a"] {
        cluster.place.write(&format!("{dir}/{LOG}"), cluster.place.read(&format!("backup/{LOG}")));
    }
    cluster
}

fn files_of(cluster: &Cluster, id: i32) -> BTreeMap<String, Option<Vec<u8>>> {
    let is_own = |path: &str| {
        ["a/", "b/"].iter().any(|dir| path.starts_with(&format!("{id}{dir}"))) && !path.ends_with(".lock")
    };
    cluster
        .place
        .tree()
        .into_iter()
        .filter(|(path, _)| is_own(path))
        .map(|(path, (_, bytes))| (path, bytes))
        .collect()
}

fn refusal(cluster: &Cluster, id: i32, words: &str, code: i32) -> String {
    let before = cluster.place.tree();
    let ran = cluster.join(id, words);
    assert_eq!(ran.code, code, "{}{}", ran.out, ran.err);
    assert!(cluster.place.tree() == before);
    ran.err
}

#[test]
fn a_join_keeps_the_old_log_can_be_repeated_and_its_undo_gives_back_every_byte() {
    let cluster = with_stray();
    cluster.survey_all();
    let epoch = cluster.restore("")["epoch"].take();
    let before = files_of(&cluster, 11);
    let plan = succeeded(cluster.join(11, "--from d1"));
    assert_eq!(files_of(&cluster, 11), before);
    let done = succeeded(cluster.place.shell(plan.lines().last().unwrap()));
    let after = files_of(&cluster, 11);
    assert!(
        after.contains_key("11b/orders-0")
            && !after.contains_key("11a/orders-0")
            && !after.contains_key(&format!("11a/{LOG}"))
    );
    assert_eq!(
        cluster.image_of(&format!("11a/__cluster_metadata-0/kraftlog.before-restore-{epoch}")),
        cluster.image_of("backup")
    );
    assert!(
        cluster
            .place
            .run(&["info", "-c", "11.properties"])
            .err
            .contains(&format!("has joined the restore of epoch {epoch}"))
    );
    succeeded(cluster.place.run(&["check-start", "-c", "11.properties", "--for", "kafka"]));
    assert!(succeeded(cluster.join(11, "--from d1/__cluster_metadata-0 --yes")).contains("already joined"));
    assert_eq!(files_of(&cluster, 11), after);
    succeeded(cluster.place.shell(done.lines().last().unwrap()));
    assert_eq!(files_of(&cluster, 11), before);
    assert!(refusal(&cluster, 11, "--undo --yes", 5).contains("no join"));
}

#[test]
fn a_broker_that_has_changed_runs_or_has_no_tasks_is_refused() {
    let cluster = with_stray();
    cluster.survey_all();
    assert!(refusal(&cluster, 11, "--from backup --yes", 5).contains("was not restored with surveys"));
    cluster.restore("");
    assert!(
        refusal(&cluster, 11, "--from d1 --from 11.json --yes", 2)
            .contains("a broker joins with exactly one copy")
    );
    let lock = DirLock::acquire(&cluster.place.path("11b")).unwrap();
    refusal(&cluster, 11, "--from d1 --yes", 4);
    drop(lock);
    // The same size, but other records.
    cluster.replica(&format!("11b/orders-0{STRAY}"), 1, &[again(0, 10)]);
    let text = refusal(&cluster, 11, "--from d1 --yes", 5);
    assert!(
        text.contains(&format!("11b/orders-0{STRAY} has changed")) && text.contains("survey all brokers"),
        "{text}"
    );
    cluster.rescue("");
    cluster.place.write(&format!("11a/{LOG}"), "a new log");
    assert!(refusal(&cluster, 11, "--undo --yes", 5).contains("has run since its join"));
}

/// The surveys of such brokers exited with 1.
#[test]
fn brokers_from_zookeeper_are_surveyed_and_join_and_keep_their_identity() {
    let cluster = with_stray();
    let migrate = r"for file in 1?[ab]/meta.properties; do
        sed 's/^version=1/version=0/; s/^node.id/broker.id/' $file >edited && mv edited $file; done";
    succeeded(cluster.place.shell(migrate));
    let identity = cluster.place.read("11a/meta.properties");
    assert!(identity.starts_with(b"version=0"));

    for id in BROKERS {
        succeeded(cluster.info(id));
    }
    cluster.rescue("");

    assert!(cluster.place.path("11b/orders-0").exists());
    assert_eq!(cluster.place.read("11a/meta.properties"), identity);
    succeeded(cluster.place.run(&["verify", "-c", "11.properties"]));
    succeeded(cluster.place.run(&["check-start", "-c", "11.properties", "--for", "kafka"]));
}

#[test]
fn another_choice_after_a_join_works_after_its_undo() {
    let cluster = Cluster::new();
    cluster.replica(&format!("11a/orders-0{DELETE}"), 1, &[run(0, 10)]);
    cluster.rescue("");
    assert!(succeeded(cluster.run("--from backup --yes")).starts_with("Nothing to restore"));
    cluster.restore("--undelete orders");
    assert!(succeeded(cluster.join(12, "--from d1 --yes")).contains("already joined"));
    assert!(refusal(&cluster, 11, "--from d1 --yes", 5).contains("--join --undo --yes"));
    succeeded(cluster.join(11, "--undo --yes"));
    succeeded(cluster.join(11, "--from d1 --yes"));
    assert!(cluster.place.path("11a/orders-0").exists());
}

/// The second restore took the removal that the first one had written for a deletion, and the topic lost its records and configs.
#[test]
fn a_restore_that_lacked_a_survey_is_corrected_by_the_same_command() {
    let mut cluster = Cluster::new();
    cluster.topic("orders", 1, &[&[11]]);
    cluster.config("orders", "max.message.bytes", "100");
    cluster.replica("13a/orders-0", 1, &[run(0, 10)]);
    [11, 12].iter().for_each(|id| drop(cluster.survey(*id)));
    assert_eq!(cluster.restore("--lost-broker 13")["fit"]["deletedTopics"][0], "orders");
    cluster.rescue("");
    assert_eq!(cluster.partition("orders", 0).0, 13);
    assert_eq!(cluster.topic_config("orders", "max.message.bytes").as_deref(), Some("100"));
}

#[test]
fn a_plan_names_the_replicas_that_an_earlier_join_has_moved_away() {
    let cluster = Cluster::new();
    cluster.replica(&format!("11a/orders-0{DELETE}"), 1, &[run(0, 10)]);
    cluster.rescue("");
    assert!(cluster.rescue("")["lost"].to_string().contains("kraftlog-kept-*/moved on broker 11"));
    succeeded(
        cluster.place.shell(
            "mv 11a/kraftlog-kept-*/moved/orders-0* 11a/orders-0.00000000000000000000000000000001-stray",
        ),
    );
    assert_eq!(cluster.rescue("")["fit"]["topics"][0]["records"], 10);
}

#[test]
fn surveys_are_not_used_again_after_the_controller_has_run() {
    let cluster = with_stray();
    cluster.rescue("");
    cluster.elect();
    let refusal = cluster.refusal("--undelete orders");
    assert!(refusal.contains("the controller has run since"), "{refusal}");
}

#[test]
fn an_interrupted_join_is_named_and_finished_by_the_same_command() {
    let cluster = with_stray();
    cluster.rescue("");
    let after = files_of(&cluster, 11);
    for (from, to) in [
        ("11a/meta.properties", "11a/kraftlog.joining".to_owned()),
        ("11b/orders-0", format!("11b/orders-0{STRAY}")),
    ] {
        std::fs::rename(cluster.place.path(from), cluster.place.path(&to)).unwrap();
    }
    // `verify` advised a new identity, Kafka started with it, and a follower removed its records.
    let before = cluster.place.tree();
    let repair = format!("repair --rebuild-identity --cluster-id {} --yes", crate::support::ID);
    for command in [
        "info",
        "info --partitions",
        "verify",
        "check-start",
        &repair,
        &format!("format -g -t {}", crate::support::ID),
    ] {
        let ran = cluster.place.run(&Vec::from_iter(command.split(' ').chain(["-c", "11.properties"])));
        let text = ran.out + &ran.err;
        assert!(
            ran.code != 0
                && text.contains("restore --join` has not ended")
                && !text.contains("--rebuild-identity"),
            "{command}: {text}"
        );
        assert!(cluster.place.tree() == before, "{command}");
    }
    cluster.place.write("11a/meta.properties", cluster.place.read("11a/kraftlog.joining"));
    assert!(refusal(&cluster, 11, "--undo --yes", 5).contains("move this file away"));
    std::fs::remove_file(cluster.place.path("11a/meta.properties")).unwrap();
    succeeded(cluster.place.shell(succeeded(cluster.join(11, "--from d1")).lines().last().unwrap()));
    assert_eq!(files_of(&cluster, 11), after);
}

#[test]
fn a_broker_that_has_run_on_a_new_identity_during_its_join_is_rescued_with_new_surveys() {
    let cluster = with_stray();
    cluster.rescue("");
    let stray = format!("11b/orders-0{STRAY}");
    succeeded(
        cluster
            .place
            .shell(&format!("cp 11a/meta.properties 11a/kraftlog.joining && mv 11b/orders-0 {stray}")),
    );
    let records = cluster.place.read(&format!("{stray}/00000000000000000000.log"));
    cluster.elect();
    cluster.replica("11a/orders-0", 1, &[]);
    let advice = refusal(&cluster, 11, "--from d1 --yes", 5);
    assert!(
        advice.contains("move it away, rename kraftlog.joining to meta.properties, move kraftlog.join away"),
        "{advice}"
    );
    succeeded(cluster.place.shell(
        "cd 11a && mv meta.properties .. && mv kraftlog.joining meta.properties && mv kraftlog.join ..",
    ));
    cluster.rescue("");
    assert_eq!(cluster.partition("orders", 0).0, 11);
    assert_eq!(cluster.place.read("11b/orders-0/00000000000000000000.log"), records);
}

#[test]
fn a_lost_metadata_directory_of_its_own_gets_an_identity() {
    let cluster = Cluster::new();
    cluster.configure(11, "metadata.log.dir=11m\n");
    cluster.rescue("");
    assert_eq!(cluster.place.meta("11m", "node.id").as_deref(), Some("11"));
}

/// Nodes 11 to 13 have both roles, and 11 is restored.
fn combined(quorum: &str) -> Cluster {
    let cluster = with_stray();
    for id in BROKERS {
        let listeners = format!("listeners=PLAINTEXT://node-{id}:9092,CONTROLLER://node-{id}:9093");
        cluster.configure(id, &format!("process.roles=broker,controller\n{listeners}\n{quorum}\n"));
    }
    cluster.place.write("F", cluster.place.read("11.properties"));
    cluster.survey_all();
    cluster
}

#[test]
fn a_node_with_both_roles_does_both_parts_in_a_static_quorum() {
    let cluster = combined("controller.quorum.voters=11@node-11:9093,12@node-12:9093,13@node-13:9093");
    cluster.restore("--quorum static");
    assert!(cluster.place.path("11b/orders-0").exists());
    for id in [12, 13, 12, 11] {
        succeeded(cluster.join(id, "--from 11a --yes"));
        assert_eq!(cluster.image_of(&format!("{id}a")), cluster.image_of("11a"));
        assert_eq!(cluster.place.meta(&format!("{id}a"), "node.id"), Some(id.to_string()));
    }
    assert!(
        cluster.place.path("12b/late-0").exists()
            && cluster.image_of("12a").topics().by_name("late").is_some()
    );
    // A second restored log with a higher epoch could replace the first one later.
    let refusal = cluster.refusal("--quorum static --undelete late");
    assert!(refusal.contains("already restored"), "{refusal}");
    let command = refusal.lines().rfind(|line| line.contains("--older-copy /")).unwrap();
    let epoch = |dir: &str| cluster.image_of(dir).provenance().epoch;
    let first = epoch("11a");
    succeeded(cluster.place.shell(succeeded(cluster.place.shell(command)).lines().last().unwrap()));
    for id in [12, 13] {
        succeeded(cluster.join(id, "--from 11a --accept-loss --yes"));
        assert!(epoch("11a") > first && epoch(&format!("{id}a")) == epoch("11a"));
    }
    assert!(cluster.place.path("11b/orders-0").exists() && cluster.place.path("12b/late-0").exists());
}

#[test]
fn a_node_with_both_roles_is_never_left_without_its_join_or_its_restored_log() {
    let cluster = combined("controller.quorum.voters=11@node-11:9093,12@node-12:9093,13@node-13:9093");
    cluster.restore("");
    assert!(refusal(&cluster, 12, "--from 11a --yes", 5).contains("still has controller.quorum.voters"));
    succeeded(cluster.place.shell("cp -r 11a first"));
    succeeded(cluster.join(11, "--undo --yes"));
    cluster.restore("");
    assert!(cluster.place.path("11b/orders-0").exists());
    assert!(refusal(&cluster, 11, "--from first --yes", 5).contains("has a later one"));
}

#[test]
fn a_node_with_both_roles_does_not_join_if_the_copy_has_grown_since_the_plan() {
    let mut cluster = combined("");
    cluster.record(0, NoOpRecord::default());

    let [a, b] = ["11a", "11b"].map(|dir| cluster.place.path(dir).display().to_string());
    // The library runs in another directory than the commands.
    let text = [cluster.place.read("F"), format!("log.dirs={a},{b}").into()].concat();
    cluster.place.write("11.properties", &text);
    cluster.survey(11);

    let config = NodeConfig::from_properties(&Properties::parse(&text).unwrap()).unwrap();
    let mut inputs = RestoreInputs::default();
    inputs.from = ["backup", "11.json", "12.json", "13.json"].map(|name| cluster.place.path(name)).to_vec();

    let disk = PortableDisk::new();
    let (rt, backend) = ThreadRt::open(a.as_ref(), BackendChoice::Portable).unwrap();
    let (request, _) = block_on(RestoreRequest::read(&*disk, config, &inputs, "node-11".into())).unwrap();
    let plan = block_on(RestorePlan::make(&*disk, &request, &mut || rt.random())).unwrap();
    assert_eq!(plan.chosen().path, cluster.place.path("backup"));

    cluster.record(0, NoOpRecord::default());
    let before = cluster.place.tree();
    let refused = block_on(plan.execute(&*disk, &rt, backend, &mut |_| {}));
    assert!(matches!(refused, Err(RestoreError::LogChanged { .. })), "{refused:?}");
    assert!(cluster.place.tree() == before, "the refusal has changed something");
}

#[test]
fn in_a_dynamic_quorum_the_other_nodes_with_both_roles_join_as_brokers() {
    let cluster = combined("");
    let plan = cluster.restore("");
    assert!(step(&plan, "Join brokers 12 and 13")["commands"].is_array());
    assert!(
        plan["laterSteps"][0]["title"].as_str().unwrap().starts_with("Make nodes 12 and 13 voters"),
        "{plan}"
    );
    BROKERS.iter().for_each(|id| drop(succeeded(cluster.join(*id, "--from 11a --yes"))));
    assert!(
        cluster.place.path("11b/orders-0").exists() && cluster.place.path(&format!("11a/{LOG}")).exists()
    );
    assert!(cluster.place.path("12b/late-0").exists() && !cluster.place.path(&format!("12a/{LOG}")).exists());
}

#[test]
fn a_node_with_both_roles_and_partitions_is_not_restored_without_its_survey() {
    let cluster = combined("");
    std::fs::remove_file(cluster.place.path("11.json")).unwrap();
    assert!(cluster.refusal("--lost-broker 11").contains("no survey of broker 11"));
    // Kafka follows links to partitions.
    for dir in ["11a", "11b"].map(|dir| cluster.place.path(dir)) {
        for entry in Vec::from_iter(std::fs::read_dir(dir).unwrap().map(Result::unwrap)) {
            if entry.file_name().to_string_lossy().starts_with("orders") {
                let elsewhere = cluster.place.path("").join(entry.file_name());
                std::fs::rename(entry.path(), &elsewhere).unwrap();
                std::os::unix::fs::symlink(elsewhere, entry.path()).unwrap();
            }
        }
    }
    let ran = cluster.run("--from backup --lost-broker 11");
    assert!(ran.code == 5 && ran.err.contains("no survey of broker 11"), "{}", ran.err);
}
