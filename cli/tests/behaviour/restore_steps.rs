//! The steps of a plan of `kraftlog restore` are carried out on files. None loses a byte, also if it is repeated, or if the
//! operator has not set its variables.

use super::restore::{OLD_CONTROLLER, json, log_of, lost_controller, restore, survivor};
use super::restore_plans::{plan_with, step};
use super::support::{DYNAMIC, Place, TWO_DIRS};
use serde_json::Value;
use std::collections::BTreeSet;

/// The commands of a step that need no Kafka, without the line that sets the variables.
fn commands(step: &Value) -> Vec<&str> {
    let all = step["commands"].as_array().unwrap().iter().map(|command| command.as_str().unwrap());
    all.filter(|command| !command.contains("=/PATH/") && !command.starts_with("kafka-")).collect()
}

/// The contents of all files, wherever they are.
fn contents(place: &Place) -> BTreeSet<Vec<u8>> {
    place.tree().into_values().filter_map(|(_, bytes)| bytes).collect()
}

/// Runs each command of a step with these variables, also after a failure. Returns their output.
fn carry_out(place: &Place, step: &Value, variables: &str) -> String {
    let before = contents(place);
    let run = |command| place.shell(&format!("unset ID CONFIG LOG_DIR SAVE_IN; {variables}\n{command}"));
    let out = commands(step).into_iter().map(run).map(|ran| ran.out + &ran.err).collect();
    assert!(contents(place).is_superset(&before), "a file is lost, with '{variables}': {step}");
    out
}

/// The operator forgets the first line of a step, or does not edit it.
fn assert_harmless_without_variables(place: &Place, step: &Value) {
    let before = place.tree();
    let unedited = step["commands"][0].as_str().unwrap();
    assert!(unedited.contains("=/PATH/"), "{step}");
    for variables in ["", unedited] {
        carry_out(place, step, variables);
        assert!(place.tree() == before, "something changed, with '{variables}': {step}");
    }
}

/// The files with this content.
fn files_with(place: &Place, content: &[u8]) -> Vec<String> {
    let has_it = |(name, (_, bytes)): (String, (u32, Option<Vec<u8>>))| (bytes? == content).then_some(name);
    place.tree().into_iter().filter_map(has_it).collect()
}

/// The plan said to move them into the place of new partitions. With two replicas, the brokers removed all their records.
#[test]
fn stray_partitions_are_copied_and_stay_where_they_are() {
    let place = lost_controller();
    let stray = "broker/late-0.0123456789abcdef0123456789abcdef-stray";
    place.write(&format!("{stray}/00000000000000000000.log"), "records");
    std::fs::create_dir(place.path("safe place")).unwrap();
    let plan = json(&place, &["--from", "broker"]);
    assert!(!plan["steps"].to_string().contains("topic_id"), "{plan}");
    let found = carry_out(&place, step(&plan, "Look for lost topics"), "");
    assert_eq!(found.trim_end(), place.path(stray).to_str().unwrap());

    let copy = step(&plan, "If there was output: stop these brokers, and copy");
    assert_harmless_without_variables(&place, copy);
    for copies in [1, 2] {
        assert_eq!(carry_out(&place, copy, "LOG_DIR=broker SAVE_IN='safe place'"), "");
        let files = files_with(&place, b"records");
        assert!(files.len() == 1 + copies && files[0].starts_with(stray), "{files:?}");
    }
}

#[test]
fn the_search_in_a_copy_finds_stray_partitions_with_the_directory_of_its_broker() {
    let place = lost_controller();
    place.shell("cp -rp broker copy").expect(0, "");
    let plan = json(&place, &["--from", "copy"]);

    let stray = "broker/late-0.0123456789abcdef0123456789abcdef-stray";
    place.write(&format!("{stray}/00000000000000000000.log"), "records");
    let search = step(&plan, "Look for lost topics");
    assert!(search["text"].to_string().contains("use the directories of its broker"), "{search}");
    assert_eq!(carry_out(&place, search, ""), "");

    let [copy, broker] = ["copy", "broker"].map(|dir| place.path(dir).display().to_string());
    let found = place.shell(&commands(search)[0].replace(&copy, &broker));
    assert_eq!(found.out.trim_end(), place.path(stray).to_str().unwrap());
}

/// The step looked into the backup, and so found nothing.
#[test]
fn a_node_that_is_also_a_broker_looks_for_stray_partitions_in_its_own_directories() {
    let place = Place::new(&TWO_DIRS.replace("d1,d2", "d1"));
    place.unpack("single-node-4.4.0/three-runs", "d1");
    place.unpack("single-node-4.4.0/two-runs", "early");
    place.shell("chmod -R u+w d1; rm -r d1/__cluster_metadata-0").expect(0, "");
    let plan = json(&place, &["--older-copy", "early"]);
    place.run(&["restore", "-c", "F", "--from", "early"]).expect(0, "last-0");

    let stray = "d1/last-0.0123456789abcdef0123456789abcdef-stray";
    std::fs::rename(place.path("d1/last-0"), place.path(stray)).unwrap();
    let found = carry_out(&place, step(&plan, "Look for lost topics"), "");
    assert_eq!(found.trim_end(), place.path(stray).to_str().unwrap());
}

/// The names in the `__cluster_metadata-0` of a log directory.
fn names_in_log(place: &Place, dir: &str) -> Vec<String> {
    let entries = std::fs::read_dir(place.path(dir).join("__cluster_metadata-0")).unwrap();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

/// Carries out a step that empties the metadata log in `dir`. What it keeps must be a copy that `restore` can use.
fn assert_log_is_set_aside(place: &Place, step: &Value, variables: &str, dir: &str) {
    let before = log_of(place, dir);
    assert_eq!(carry_out(place, step, variables), "");
    let names = names_in_log(place, dir);
    assert!(names.len() == 1 && step["text"].to_string().contains(&names[0]), "{names:?}: {step}");
    assert!(place.path(dir).join("meta.properties").exists());
    let kept = format!("{dir}/__cluster_metadata-0/{}", names[0]);
    let plan = json(place, &["--from", &kept, "--older-copy", &kept]);
    let copy = plan["copies"].as_array().unwrap().iter().find(|copy| copy["name"] == *kept).unwrap();
    for field in ["clusterId", "nodeId", "endOffset", "lastEpoch", "snapshot", "vote"] {
        assert_eq!(copy[field], before[field], "{field}");
    }

    // The node has started, and the operator runs the commands again.
    place.write(&format!("{dir}/__cluster_metadata-0/00000000000000000000.log"), "the new log");
    let before = place.tree();
    carry_out(place, step, variables);
    assert!(place.tree() == before, "the second run changed something");
}

/// The step deleted the log of the broker, which was the only one with the newest records.
#[test]
fn the_longer_log_of_a_broker_is_kept_as_a_copy() {
    let place = survivor();
    std::fs::rename(place.path("broker"), place.path("broker's $dir")).unwrap();
    let dir = "broker's $dir";
    place.write(&format!("{dir}/recovery-point-offset-checkpoint"), "0\n0\n");
    let plan = json(&place, &["--from", dir, "--older-copy", "d1"]);
    let empty = step(&plan, "Empty __cluster_metadata-0 of broker 9");

    // On another machine, this path belongs to another node.
    let identity = format!("{dir}/meta.properties");
    let own = String::from_utf8(place.read(&identity)).unwrap();
    place.write(&identity, own.replace("node.id=9", "node.id=90"));
    let before = place.tree();
    carry_out(&place, empty, "");
    assert!(place.tree() == before, "the log of another node was touched");

    place.write(&identity, own);
    assert_log_is_set_aside(&place, empty, "", dir);
}

/// Without a newer snapshot there was no such step, and the start of the broker cut its log.
#[test]
fn a_longer_log_is_also_kept_if_its_snapshot_is_old() {
    let place = survivor();
    let mut info: Value =
        serde_json::from_str(&place.run(&["info", "broker", "--output", "json"]).out).unwrap();
    info["metadataLog"]["snapshot"]["endOffset"] = 100.into();
    place.write("broker.json", info.to_string());
    let plan = json(&place, &["--from", "broker.json", "--older-copy", "d1"]);
    assert_log_is_set_aside(&place, step(&plan, "Empty __cluster_metadata-0 of broker 9"), "", "broker");
}

#[test]
fn an_old_controller_keeps_its_log_and_its_configuration_when_it_is_added_again() {
    let place = lost_controller();
    place.unpack("quorum-4.4.0/c2-stopped", "disk 2");
    place.unpack(OLD_CONTROLLER, "other");
    let config = format!("{}controller.quorum.auto.join.enable=false", DYNAMIC.replace("id=1", "id=2"));
    place.write("G 2", &config);
    let plan = json(&place, &["--from", "broker"]);
    let add = step(&plan, "Add controllers");
    assert_harmless_without_variables(&place, add);
    let before = place.tree();
    for variables in ["ID=2 LOG_DIR=other", "ID=2 LOG_DIR=new-disk", "LOG_DIR='disk 2'", "ID=2; cd 'disk 2'"]
    {
        carry_out(&place, add, variables);
        assert!(place.tree() == before, "something changed, with '{variables}'");
    }

    assert_log_is_set_aside(&place, add, "ID=2 CONFIG='G 2' LOG_DIR='disk 2'", "disk 2");
    assert!(place.read("G 2").ends_with(b"false\ncontroller.quorum.auto.join.enable=true\n"));
    assert_eq!(files_with(&place, config.as_bytes()).len(), 1);
}

#[test]
fn the_configuration_is_copied_before_it_is_changed() {
    // The second one needs an editor.
    for voters in ["controller.quorum.voters=1@a:1\n", "controller\\.quorum.voters=1@a:1\n"] {
        let (place, step) = plan_with(voters);
        assert_eq!(place.shell("chmod 640 F").code, 0);
        let old = place.read("F");
        carry_out(&place, &step, "");
        let kept = files_with(&place, &old).pop().unwrap();
        assert!(kept.starts_with("F.old-") && place.tree()[&kept].0 == 0o640, "{kept}");
        carry_out(&place, &step, "");
    }
}

#[test]
fn a_missing_bootstrap_server_is_shown_and_added() {
    let place = lost_controller();
    for (servers, text) in [("b:1", "it is not: add it"), ("b:1,ctrl-1.example:9093", "On this node it is.")]
    {
        place.write("F", DYNAMIC.replace("servers=ctrl-1.example:9093", &format!("servers={servers}")));
        let plan = json(&place, &["--from", "broker"]);
        let check = step(&plan, "Check the configuration of every node: ctrl-1.example:9093 must be");
        assert!(check["text"].to_string().contains(text), "{check}");
        assert_eq!(carry_out(&place, check, ""), format!("controller.quorum.bootstrap.servers={servers}\n"));
    }
}

#[test]
fn the_old_files_of_the_restored_node_are_discarded_only_after_a_copy() {
    let place = survivor();
    let done = json(&place, &["--from", "broker", "--yes"]);
    let discard = step(&done, "When everything works");
    assert_harmless_without_variables(&place, discard);
    std::fs::create_dir(place.path("safe")).unwrap();
    assert!(carry_out(&place, discard, "SAVE_IN=safe").starts_with("Deleted "));
    assert!(!place.path("d1/__cluster_metadata-0/kraftlog.old-1").exists());
    carry_out(&place, discard, "SAVE_IN=safe");
}

/// A cluster that had a topic `restore-test` lost it in the last command.
#[test]
fn the_check_deletes_only_a_topic_that_is_named_after_this_restore() {
    let plan = json(&lost_controller(), &["--from", "broker"]);
    let commands = step(&plan, "Check that the cluster works")["commands"].to_string();
    for action in ["--create", "--delete"] {
        assert!(
            commands.contains(&format!("{action} --topic kraftlog-restore-test-11-1134\"")),
            "{commands}"
        );
    }
}

/// The plan said "If one is not in the list after a minute, restart it". The restart cut the only log with the newest records.
#[test]
fn the_plan_does_not_advise_to_start_a_broker_that_was_not_compared() {
    let place = survivor();
    for more in [&[][..], &["--yes"]] {
        let text = Vec::from_iter(restore(&place, more).out.split_whitespace()).join(" ");
        assert!(!text.contains("restart it"), "{text}");
        for part in [
            "only if it is in the list, or if its log was named with --from",
            "requested truncation to offset",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}
