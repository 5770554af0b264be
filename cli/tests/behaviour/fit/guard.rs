//! A slip loses nothing: a broker without its join, the files of another restore, and a plan that has changed.

use super::cluster::*;
use kraftlog_codecs::metadata::RemoveTopicRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_tools::restore::GUARD_BROKER;
use serde_json::Value;

/// Brokers 11 and 12 have set `pay-0` aside.
fn with_strays(cluster: Cluster) -> Cluster {
    for dir in ["11a", "12b"] {
        cluster.replica(&format!("{dir}/pay-0{STRAY}"), 1, &[run(0, 5)]);
    }
    cluster.replica("13a/orders-0", 2, &[run(0, 5)]);
    cluster
}

fn id_on_disk(cluster: &Cluster, dir: &str) -> Uuid {
    cluster.place.meta(dir, "directory.id").unwrap().parse().unwrap()
}

fn barred(cluster: &Cluster) -> Vec<Uuid> {
    cluster.image().brokers().get(&GUARD_BROKER).map(|guard| guard.log_dirs.clone()).unwrap_or_default()
}

#[test]
fn the_guard_has_the_directories_of_revived_replicas_until_their_joins_give_them_the_ids_of_the_metadata() {
    let cluster = with_strays(Cluster::new());
    let report = cluster.rescue("");
    assert_eq!(barred(&cluster), ["11a", "12b"].map(directory_id));
    assert_eq!(report["fit"]["guardedBrokers"], serde_json::json!([11, 12]));
    assert!(commands(&report, "Remove the guard")[0].ends_with(&format!("--id {GUARD_BROKER}")));

    let image = cluster.image();
    let partition = image.topics().by_name("pay").unwrap().partition(0).unwrap();
    for (broker, assigned) in partition.replicas.iter().zip(partition.directories.iter()) {
        let dir = if broker == 11 { "11a" } else { "12b" };
        assert!(assigned == id_on_disk(&cluster, dir) && assigned != directory_id(dir));
    }
    for dir in ["11b", "12a", "13a"] {
        assert_eq!(id_on_disk(&cluster, dir), directory_id(dir));
    }

    succeeded(cluster.join(12, "--undo --yes"));
    assert_eq!(id_on_disk(&cluster, "12b"), directory_id("12b"));
}

#[test]
fn a_later_restore_knows_the_disks_by_their_new_ids_and_removes_a_guard_that_was_left() {
    let mut cluster = with_strays(Cluster::new());
    cluster.topic("pay", 1, &[&[11]]);
    cluster.rescue("");
    cluster.elect();
    cluster.survey_all();

    // The backup has the old id of `11a`, and the controller's own log has the guard.
    succeeded(cluster.run("--older-copy backup"));
    succeeded(cluster.run("--yes"));
    assert!(cluster.image().brokers().get(&GUARD_BROKER).is_none());
}

#[test]
fn the_files_of_another_restore_are_refused_and_do_not_pass_the_guard() {
    let cluster = with_strays(Cluster::new());
    cluster.replica(&format!("11a/gone-0{DELETE}"), 3, &[run(0, 5)]);
    cluster.survey_all();
    let first = cluster.restore("");
    succeeded(cluster.place.shell(&commands(&first, "Save the restored log")[0]));

    let second: Value =
        serde_json::from_str(&succeeded(cluster.run("--undelete gone --yes --output json"))).unwrap();
    let join = format!("CONFIG=11.properties; {}", commands(&second, "Join")[1]);
    let before = cluster.place.tree();
    cluster.place.shell(&join).expect(5, "these files are from another restore");
    assert!(cluster.place.tree() == before);

    succeeded(cluster.join(11, "--from restored-log --yes"));
    assert!(barred(&cluster).contains(&id_on_disk(&cluster, "11a")));

    let refusal = cluster.join(11, "--from d1 --yes").expect(5, "--join --undo --yes");
    assert!(refusal.err.contains("is not as its survey says"));
    succeeded(cluster.join(11, "--undo --yes"));
    succeeded(cluster.place.shell(&format!(
        "rm -r restored-log && {} && {join}",
        commands(&second, "Save the restored log")[0]
    )));
    assert!(!barred(&cluster).contains(&id_on_disk(&cluster, "11a")));
}

#[test]
fn a_broker_needs_only_its_own_file_and_refuses_it_after_it_has_run() {
    let cluster = with_strays(Cluster::new());
    cluster.survey_all();
    let report = cluster.restore("");
    succeeded(cluster.place.shell(&commands(&report, "Save the restored log")[0]));

    let saved =
        Vec::from_iter(cluster.place.tree().into_keys().filter(|path| path.starts_with("restored-log/")));
    assert_eq!(saved, BROKERS.map(|id| format!("restored-log/kraftlog.fit-{id}")));

    cluster.join(11, "--from restored-log/kraftlog.fit-12 --yes").expect(5, "has the tasks of broker 12");
    succeeded(cluster.join(11, "--from restored-log/kraftlog.fit-11 --yes"));
    std::fs::remove_file(cluster.place.path("restored-log/kraftlog.fit-12")).unwrap();
    cluster.join(12, "--from restored-log --yes").expect(5, "has no file kraftlog.fit-12");

    cluster.replica("11a/pay-0", 1, &[run(0, 6)]);
    let refused = cluster.join(11, "--from restored-log --yes").expect(5, "and has run since");
    assert!(!refused.out.contains("Start it"));
}

#[test]
fn the_printed_command_restores_only_the_plan_that_was_read() {
    let cluster = with_strays(Cluster::new());
    cluster.survey_all();
    let command = |ran| succeeded(ran).lines().last().unwrap().to_owned();
    let printed = command(cluster.run("--from backup"));
    assert_eq!(printed, command(cluster.run("--from backup")));

    cluster.replica("13a/newer-0", 4, &[run(0, 5)]);
    cluster.survey(13);
    let before = cluster.place.tree();
    let refused = cluster.place.shell(&printed).expect(5, "would no longer do what the plan");
    assert!(cluster.place.tree() == before);

    let printed = command(cluster.place.shell(refused.err.lines().last().unwrap()));
    cluster.place.shell(&printed).expect(0, "Restored");
    cluster.place.shell(&printed).expect(0, "Nothing to restore");
}

#[test]
fn without_directory_ids_a_copy_brings_back_what_a_broker_without_its_join_has_emptied() {
    let cluster = with_strays(Cluster::with_version(14));
    cluster.survey_all();
    let plan = flat(&succeeded(cluster.run("--from backup --quorum dynamic")));
    assert!(plan.contains("each join copies its replicas of them, at most 540 B"), "{plan}");

    cluster.restore("--quorum dynamic");
    succeeded(cluster.join(11, "--from d1 --yes"));
    assert!(barred(&cluster).is_empty());

    // Broker 12 leads an empty partition, and 11 cuts its file in place.
    cluster.elect();
    succeeded(cluster.place.shell("rm -r 12b/pay-0*; : > 11a/pay-0/00000000000000000000.log"));
    cluster.place.write("ends", "pay:0:0\norders:0:5\n");
    let advice = cluster.place.run(&["restore", "-c", "F", "--compare-ends", "ends"]).expect(1, "cp -a").out;
    succeeded(cluster.place.shell(&format!("cd 11a && {}", &advice[advice.find("cp -a").unwrap()..])));

    cluster.survey_all();
    succeeded(cluster.run("--yes"));
    succeeded(cluster.join(11, "--from d1 --yes"));
    assert_eq!(cluster.place.read("11a/pay-0/00000000000000000000.log").len(), 540);
}

#[test]
fn an_option_does_without_the_copies() {
    let cluster = with_strays(Cluster::with_version(14));
    let report = cluster.rescue("--skip-copies --quorum dynamic");

    assert!(report["warnings"].to_string().contains("nothing brings them back"));
    assert!(!cluster.place.tree().into_keys().any(|path| path.contains("/revived")));
}

#[test]
fn the_restore_after_a_slip_keeps_the_steps_of_the_first_and_names_what_the_broker_has_removed() {
    let cluster = Cluster::new();
    cluster.configure(11, "authorizer.class.name=Any\nallow.everyone.if.no.acl.found=true\n");
    cluster.replica(&format!("11a/pay-0{DELETE}"), 1, &[run(0, 5)]);
    cluster.survey_all();
    cluster.restore("--undelete pay");

    cluster.elect();
    succeeded(cluster.place.shell("mkdir saved; mv 11a/pay-0*-delete saved/"));
    cluster.replica("11a/pay-0", 1, &[]);
    cluster.join(11, "--from d1 --yes").expect(5, "copy the saved ones back");

    for is_back in [false, true] {
        succeeded(cluster.place.shell(if is_back { "cp -a saved/* 11a/" } else { "true" }));
        cluster.survey_all();
        let plan = flat(&succeeded(cluster.run("")));

        assert_eq!(plan.contains("RECORDS ARE MISSING in 1 partition (pay-0)"), !is_back, "{plan}");
        assert!(
            plan.contains("Set the offsets of the groups") && plan.contains("Create the ACLs again"),
            "{plan}"
        );
    }
}

/// The guard cannot know the ids of the abandoned restore. The join of that one has kept the records.
#[test]
fn a_broker_that_has_only_the_join_of_an_abandoned_restore_keeps_its_records_and_the_advice_brings_them_back()
{
    let mut cluster = with_strays(Cluster::new());
    cluster.topic("gone", 3, &[&[11, 12]]);
    cluster.record(0, RemoveTopicRecord { topic_id: topic_id(3), ..Default::default() });
    cluster.replica(&format!("11a/gone-0{DELETE}"), 3, &[run(0, 7)]);
    cluster.replica(&format!("12a/gone-0{DELETE}"), 3, &[run(0, 5)]);
    let records = cluster.place.read(&format!("11a/gone-0{DELETE}/00000000000000000000.log"));

    cluster.survey_all();
    cluster.restore("");
    succeeded(cluster.join(11, "--from d1 --yes"));

    succeeded(cluster.place.shell("rm -r d1"));
    cluster.restore("--undelete gone");
    cluster.join(11, "--from d1 --yes").expect(5, "is not as its survey says");
    for id in [12, 13] {
        succeeded(cluster.join(id, "--from d1 --yes"));
    }

    // Broker 11 starts all the same, and leads an empty partition.
    cluster.elect();
    succeeded(cluster.place.shell("rm -rf 11a/gone-0*; : > 12a/gone-0/00000000000000000000.log"));
    cluster.replica("11a/gone-0", 3, &[]);
    cluster.place.write("ends", "gone:0:0\npay:0:5\norders:0:5\n");
    cluster.place.run(&["restore", "-c", "F", "--compare-ends", "ends"]).expect(1, "gone-0");

    cluster.survey_all();
    let plan = flat(&succeeded(cluster.run("")));
    assert!(plan.contains("kraftlog-kept-*/moved on broker 11"), "{plan}");

    let name = plan.split_once(" as NAME").unwrap().1.split(',').next().unwrap();
    succeeded(cluster.place.shell(&format!("mv 11a/kraftlog-kept-*/moved/gone-0* 11a/gone-0{name}")));
    cluster.survey_all();
    succeeded(cluster.run("--yes"));
    succeeded(cluster.join(11, "--from d1 --yes"));
    assert!(cluster.place.read("11a/gone-0/00000000000000000000.log") == records);
}
