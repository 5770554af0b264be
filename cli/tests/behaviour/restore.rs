//! `kraftlog restore`: a controller becomes the only voter of a copy of the metadata log of a real Kafka.

use super::support::{DYNAMIC, ID, Place, Ran, STATIC};
use serde_json::Value;

/// A broker of a quorum of three controllers. Its log ends at offset 1134, in epoch 11.
pub(crate) const BROKER: &str = "quorum-4.4.0/b9-broker-stopped";
/// Controller 1 of the same quorum, earlier: offset 438, epoch 9.
pub(crate) const OLD_CONTROLLER: &str = "quorum-4.4.0/c1-killed-with-uncommitted-tail";
const CLUSTER_ID: &str = "Pr377rjcQA6DgrNZWjycEQ";

/// Controller 1 without files, and the copy of a broker in `broker`.
pub(crate) fn lost_controller() -> Place {
    let place = Place::new(DYNAMIC);
    place.unpack(BROKER, "broker");
    place
}

/// The same, but the directory `d1` of the controller has survived.
pub(crate) fn survivor() -> Place {
    let place = lost_controller();
    place.unpack(OLD_CONTROLLER, "d1");
    place
}

pub(crate) fn restore(place: &Place, more: &[&str]) -> Ran {
    let ran = place.run(&[&["restore", "-c", "F"], more].concat());
    assert_eq!(ran.code, 0, "{more:?}: {}{}", ran.out, ran.err);
    ran
}

pub(crate) fn json(place: &Place, more: &[&str]) -> Value {
    serde_json::from_str(&restore(place, &[&["--output", "json"], more].concat()).out).unwrap()
}

/// The part `metadataLog` of `info --output json`.
pub(crate) fn log_of(place: &Place, dir: &str) -> Value {
    let ran = place.run(&["info", dir, "--output", "json"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    serde_json::from_str::<Value>(&ran.out).unwrap()["metadataLog"].clone()
}

/// The names of all topics in a metadata directory.
pub(crate) fn topics(place: &Place, dir: &str) -> Vec<String> {
    let records = place.run(&["dump", dir, "--output", "json"]).lines("record");
    let topics = records.iter().filter(|record| record["type"] == "TOPIC_RECORD");
    let mut names: Vec<String> =
        topics.map(|record| record["data"]["name"].as_str().unwrap().to_owned()).collect();
    names.sort();
    names.dedup();
    names
}

/// The copies know epoch 11. A million is added, and a random number.
fn is_restored_epoch(epoch: &Value) -> bool {
    epoch.as_i64().is_some_and(|epoch| (1_000_011..1_100_011).contains(&epoch))
}

#[test]
fn the_last_line_of_the_plan_is_the_command_that_restores() {
    let place = lost_controller();
    let before = place.tree();
    let plan = restore(&place, &["--from", "broker"]);
    assert_eq!(place.tree(), before, "the plan changed something");
    let command = plan.out.lines().last().unwrap();
    let [config, broker] = ["F", "broker"].map(|name| place.path(name).display().to_string());
    assert!(command.contains(&format!(" restore -c {config} --from {broker} --plan ")), "{command}");
    assert!(command.ends_with(" --yes"), "{command}");

    // It works in every directory, if the configuration does.
    let done = place.shell(command);
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    assert!(
        done.out.contains("node 1 is the only controller of cluster Pr377rjcQA6DgrNZWjycEQ, in d1"),
        "{}",
        done.out
    );
    assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(CLUSTER_ID));
    assert_eq!(place.meta("d1", "node.id").as_deref(), Some("1"));

    let log = log_of(&place, "d1");
    assert_eq!(log["voters"].as_array().unwrap().len(), 1, "{log}");
    assert_eq!(log["voters"][0]["id"], 1);
    assert_eq!(log["voters"][0]["addresses"][0], "ctrl-1.example:9093");
    assert!(is_restored_epoch(&log["lastEpoch"]));
    assert!((1_000_000_000_000..1_500_000_000_000).contains(&log["nextProducerId"].as_i64().unwrap()));
    assert!(!topics(&place, "broker").is_empty());
    assert_eq!(topics(&place, "d1"), topics(&place, "broker"));
}

/// The brokers remember the producers of the first restore, and would drop the first records of a new producer with such an id.
#[test]
fn two_restores_of_one_copy_give_out_other_producer_ids() {
    let [first, second] = [lost_controller(), lost_controller()].map(|place| {
        restore(&place, &["--from", "broker", "--yes"]);
        log_of(&place, "d1")["nextProducerId"].as_i64().unwrap()
    });

    assert_ne!(first, second);
}

#[test]
fn steps_keep_their_numbers_after_the_restore_and_those_before_it_are_not_repeated() {
    let place = lost_controller();
    let plan = restore(&place, &["--from", "broker"]).out;
    let done = restore(&place, &["--from", "broker", "--yes"]).out;
    let number = |text: &str, title: &str| {
        let line = text.lines().find(|line| line.contains(title))?;
        line.split_once(". ").map(|(number, _)| number.to_owned())
    };
    assert!(number(&plan, "Stop the old controllers 2, 3, and 4").is_some(), "{plan}");
    assert_eq!(number(&done, "Stop the old controllers"), None, "{done}");
    for title in ["Start node 1", "Look for lost topics", "Add controllers 2, 3, and 4 again"] {
        assert!(number(&plan, title).is_some(), "{title}: {plan}");
        assert_eq!(number(&done, title), number(&plan, title), "{title}");
    }
}

#[test]
fn the_old_files_of_a_restore_in_place_are_named_until_they_are_discarded() {
    let place = survivor();
    let plan = json(&place, &["--from", "broker"]);
    assert_eq!((&plan["inPlace"], &plan["chosen"]), (&Value::from(true), &Value::from("broker")));
    let done = restore(&place, &["--from", "broker", "--yes"]).out;
    assert!(done.contains("--discard-old"), "{done}");
    let kept = "d1/__cluster_metadata-0/kraftlog.old-1";
    assert!(place.run(&["info", "-c", "F"]).out.contains(kept));

    let discarded = restore(&place, &["--discard-old", "--yes"]).out;
    assert_eq!(discarded, format!("Deleted {kept}.\n"));
    assert!(restore(&place, &["--discard-old"]).out.contains("has no old files"));
}

#[test]
fn the_plan_for_an_older_copy_lists_what_is_missing_and_the_steps_for_a_newer_broker() {
    let place = survivor();
    let before = place.tree();
    // The same directory under another name.
    let plan = json(&place, &["--from", "broker", "--older-copy", "./d1/"]);
    assert_eq!(place.tree(), before);
    assert_eq!(plan["chosen"], "d1");
    assert_eq!((&plan["missing"]["fromOffset"], &plan["missing"]["toOffset"]), (&438.into(), &1134.into()));
    assert!(!plan["missing"]["settings"].as_array().unwrap().is_empty(), "{plan}");
    let steps = plan["steps"].as_array().unwrap();
    let has = |text: &str| steps.iter().any(|step| step["title"].as_str().unwrap().starts_with(text));
    assert!(has("Stop broker 9"), "{steps:?}");
    assert!(has("Empty __cluster_metadata-0 of broker 9"), "{steps:?}");
}

#[test]
fn the_report_of_another_machine_is_compared() {
    let place = survivor();
    for (dir, file) in [("broker", "broker.json"), ("d1", "survivor.json")] {
        place.write(file, place.run(&["info", dir, "--output", "json"]).out);
    }
    let plan = json(&place, &["--from", "broker", "--from", "survivor.json"]);
    let copies = plan["copies"].as_array().unwrap();
    let ends: Vec<&Value> = copies.iter().map(|copy| &copy["endOffset"]).collect();
    assert_eq!(ends, [1134, 438, 438], "{plan}");

    let before = place.tree();
    let newer = place.run(&["restore", "-c", "F", "--from", "broker.json", "--yes"]);
    assert_eq!((newer.code, place.tree() == before), (5, true), "{}", newer.err);
    assert!(newer.err.contains("broker.json is newer") && newer.err.ends_with("/d1\n"), "{}", newer.err);
    let older = json(&place, &["--from", "broker.json", "--older-copy", "d1"]);
    let lost = older["lost"][0].as_str().unwrap();
    assert!(lost.contains("broker.json") && lost.contains("offset 1134 in epoch 11"), "{lost}");
    assert!(lost.contains("offset 438 in epoch 9"), "{lost}");
}

#[test]
fn a_static_quorum_gets_a_command_that_makes_the_configuration_dynamic() {
    let place = Place::new(STATIC);
    place.unpack("lived-4.4.0-upgraded/n2-broker-stopped", "broker");
    let plan = json(&place, &["--from", "broker"]);
    let steps = plan["steps"].as_array().unwrap();
    let step =
        steps.iter().find(|step| step["title"].as_str().unwrap().starts_with("Change the configuration"));
    let command = step.unwrap()["commands"][0].as_str().unwrap();
    assert_eq!(place.shell(command).code, 0, "{command}");
    let config = String::from_utf8(place.read("F")).unwrap();
    assert!(config.contains("\ncontroller.quorum.bootstrap.servers=ctrl-1.example:9093\n"), "{config}");
    assert!(!config.contains("controller.quorum.voters"), "{config}");
}

/// The copy was fetched from a broker. The plan must not name it where the broker's own directory is meant.
#[test]
fn commands_for_a_broker_have_its_own_path_and_not_that_of_a_saved_copy() {
    let place = survivor();
    place.write("broker.json", place.run(&["info", "broker", "--output", "json"]).out);
    std::fs::create_dir(place.path("saved")).unwrap();
    for name in ["meta.properties", "__cluster_metadata-0"] {
        std::fs::rename(place.path("broker").join(name), place.path("saved").join(name)).unwrap();
    }
    for (more, has_path) in [(&["--from", "broker.json"][..], true), (&[], false)] {
        let args = [&["--from", "saved", "--older-copy", "d1"], more].concat();
        let plan = json(&place, &args);
        let commands: Vec<&Value> = plan["steps"]
            .as_array()
            .unwrap()
            .iter()
            .flat_map(|step| step["commands"].as_array().unwrap())
            .collect();
        let all = serde_json::to_string(&commands).unwrap();
        assert!(!all.contains("saved/meta") && !all.contains("saved -maxdepth"), "{all}");
        let own = place.path("broker/meta.properties");
        assert_eq!(all.contains(own.to_str().unwrap()), has_path, "{all}");
    }
}

/// The power failed while the new files were moved in. Until the restore is finished, the node has no identity.
#[test]
fn an_interrupted_restore_is_reported_and_then_finished() {
    let place = survivor();
    restore(&place, &["--from", "broker", "--yes"]);
    let complete = place.tree();
    let marker = "d1/__cluster_metadata-0/kraftlog.restore-new";
    std::fs::rename(place.path("d1/meta.properties"), place.path(marker)).unwrap();
    let before = place.tree();
    let info = place.run(&["info", "-c", "F"]);
    assert_eq!(info.code, 1);
    assert!(info.out.contains("A restore of d1 was interrupted"), "{}", info.out);
    let plan = restore(&place, &["--from", "broker"]).out;
    assert!(plan.contains("was interrupted") && plan.ends_with("/broker --yes\n"), "{plan}");
    assert_eq!(place.tree(), before);

    let done = restore(&place, &["--from", "broker", "--yes"]).out;
    assert!(done.contains("Start node 1") && done.contains(CLUSTER_ID), "{done}");
    assert!(done.contains("ctrl-1.example:9093") && done.contains("--discard-old"), "{done}");
    assert_eq!(place.tree(), complete);
}

/// An operator ended the command while it copied, then formatted the directory, because `info` said that it was empty.
#[test]
fn what_an_interrupted_copy_has_left_is_reported_and_not_formatted() {
    let place = lost_controller();
    place.write("d1/__cluster_metadata-0/kraftlog.new/__cluster_metadata-0/00000000000000000889.log", "part");
    let info = place.run(&["info", "-c", "F"]);
    assert_eq!(info.code, 1);
    assert!(info.out.contains("Run the same `kraftlog restore` command again"), "{}", info.out);
    let before = place.tree();
    let format = place.format(&["--standalone"]);
    assert!(format.code == 1 && format.err.contains("unfinished restore"), "{}", format.err);
    assert_eq!(place.tree(), before);
    restore(&place, &["--from", "broker", "--yes"]);
    assert_eq!(place.run(&["info", "-c", "F"]).code, 0);
}

/// Operators saw: Kafka could not open its own files, because the restore had run with sudo.
#[test]
fn as_root_new_files_belong_to_the_owner_of_the_directory() {
    use std::os::unix::fs::{MetadataExt, chown, symlink};
    if !rustix::process::geteuid().is_root() {
        return kraftlog_not_run::not_run!("this test needs root");
    }
    let owner = |path: std::path::PathBuf| {
        let about = std::fs::symlink_metadata(path).unwrap();
        (about.uid(), about.gid())
    };
    // The directory exists, or only the one above it.
    for exists in [true, false] {
        let place = Place::new(&DYNAMIC.replace("log.dirs=d1", "log.dirs=kafka/new/d1"));
        place.unpack(BROKER, "broker");
        let owned = if exists { "kafka/new/d1" } else { "kafka" };
        std::fs::create_dir_all(place.path(owned)).unwrap();
        chown(place.path(owned), Some(12345), Some(54321)).unwrap();
        symlink(place.path("F"), place.path("broker/link")).unwrap();
        restore(&place, &["--from", "broker", "--yes"]);
        for name in place.tree().keys().filter(|name| name.starts_with(owned)) {
            assert_eq!(owner(place.path(name)), (12345, 54321), "{name}");
        }
        assert!(place.path("kafka/new/d1/meta.properties").exists());
        assert_eq!(owner(place.path("F")), (0, 0));
    }
}

#[test]
fn the_cluster_id_can_be_given_for_a_copy_without_identity() {
    let place = lost_controller();
    std::fs::remove_file(place.path("broker/meta.properties")).unwrap();
    let saved = "broker/__cluster_metadata-0";
    let refused = place.run(&["restore", "-c", "F", "--from", saved]);
    assert_eq!(refused.code, 2, "{}", refused.err);
    assert!(refused.err.contains("--cluster-id"), "{}", refused.err);
    restore(&place, &["--from", saved, "--cluster-id", ID, "--yes"]);
    assert_eq!(place.meta("d1", "cluster.id").as_deref(), Some(ID));
}

/// Operators pipe the output into `head`. The restore must not end with the pipe.
#[test]
fn a_closed_pipe_does_not_stop_the_restore() {
    let place = lost_controller();
    let mut command = place.command(&["restore", "-c", "F", "--from", "broker", "--yes"]);
    let mut child = command.stdout(std::process::Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    assert!(child.wait().unwrap().success());
    assert!(is_restored_epoch(&log_of(&place, "d1")["lastEpoch"]));
}

/// Operators saw: after a second `--yes`, the brokers had to find the controller again.
#[test]
fn a_second_restore_changes_nothing_and_repeats_the_steps_that_are_left() {
    let place = lost_controller();
    restore(&place, &["--from", "broker", "--yes"]);
    let before = place.tree();
    for more in [&["--from", "broker", "--yes"][..], &["--from", "broker"], &["--yes"]] {
        let again = restore(&place, more).out;
        assert!(again.starts_with("Nothing to restore: node 1 is already the only controller"), "{again}");
        assert!(again.contains("Start node 1") && !again.contains("Stop the old"), "{again}");
        assert!(place.tree() == before, "{more:?} changed something");
    }
}

/// The numbers and titles of all steps that are left.
pub(crate) fn titles(text: &str) -> Vec<&str> {
    let is_title = |line: &&str| line.starts_with(|c: char| c.is_ascii_digit()) && line.contains(". ");
    text.lines().filter(is_title).collect()
}

/// The connection broke during the restore, and the operator ran the command again. It did not tell any more that broker 9 needs
/// an empty log, and the broker could not register.
#[test]
fn an_interrupted_or_repeated_restore_prints_the_same_steps_as_the_first_one() {
    let place = survivor();
    let args = ["--from", "broker", "--older-copy", "d1", "--yes"];
    let first = restore(&place, &args).out;
    assert!(first.contains("Empty __cluster_metadata-0 of broker 9"), "{first}");
    let again = restore(&place, &args).out;
    assert_eq!(titles(&again), titles(&first));

    let marker = "d1/__cluster_metadata-0/kraftlog.restore-new";
    std::fs::rename(place.path("d1/meta.properties"), place.path(marker)).unwrap();
    let finished = restore(&place, &args).out;
    assert!(finished.starts_with("The interrupted restore of d1 is finished"), "{finished}");
    assert_eq!(titles(&finished), titles(&first));

    // Without the copy, the restore can be finished, too.
    std::fs::rename(place.path("d1/meta.properties"), place.path(marker)).unwrap();
    std::fs::remove_dir_all(place.path("broker")).unwrap();
    let ran = place.run(&[&["restore", "-c", "F"], &args[..]].concat());
    assert_eq!(ran.code, 0, "{}", ran.err);
    assert!(ran.err.contains("--from broker cannot be used"), "{}", ran.err);
    assert!(place.path("d1/meta.properties").exists());
}

/// The controller was killed with records that nobody else had, so its log is longer than the newer one.
#[test]
fn a_newer_log_that_is_shorter_is_described_by_its_epoch() {
    let place = Place::new(DYNAMIC);
    place.unpack(OLD_CONTROLLER, "d1");
    let report = place.run(&["info", "d1", "--output", "json"]).out;
    let shorter = report.replace("\"endOffset\":438", "\"endOffset\":431");
    let shorter = shorter.replace("\"lastEpoch\":9", "\"lastEpoch\":10");
    let mut info: Value = serde_json::from_str(&shorter).unwrap();
    info["metadataLog"]["directoryId"] = Value::Null;
    place.write("b2.json", info.to_string());
    let refused = place.run(&["restore", "-c", "F", "--from", "b2.json"]);
    assert_eq!(refused.code, 5, "{}", refused.err);
    let ends = "it ends at offset 431 in epoch 10, and d1 at offset 438 in epoch 9";
    assert!(refused.err.contains(ends), "{}", refused.err);
    let plan = json(&place, &["--from", "b2.json", "--older-copy", "d1"]);
    let lost = plan["lost"][0].as_str().unwrap();
    assert!(lost.contains("offset 431 in epoch 10") && lost.contains("offset 438 in epoch 9"), "{lost}");
}

/// Operators were told that the listener has no host name, and the copies seemed to be on the machine 127.0.0.1.
#[test]
fn the_host_name_that_the_cluster_knows_is_not_the_name_of_the_machine() {
    let place = Place::new(&DYNAMIC.replace("CONTROLLER://ctrl-1.example:", "CONTROLLER://:"));
    place.unpack(BROKER, "broker");
    let plan = json(&place, &["--from", "broker"]);
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    assert_eq!(plan["copies"][0]["host"], name);
    assert_eq!(plan["address"], "127.0.0.1:9093");
    assert!(!plan["warnings"].to_string().contains("has no host name"), "{plan}");
}

/// If a lock cannot be checked, a controller could append to the copy. The restore waits for its next record.
#[test]
fn a_copy_whose_lock_cannot_be_checked_is_watched_like_that_of_a_running_node() {
    let place = lost_controller();
    std::os::unix::fs::symlink(".lock", place.path("broker/.lock")).unwrap();
    let begun = std::time::Instant::now();
    restore(&place, &["--from", "broker", "--yes"]);
    assert!(begun.elapsed() >= std::time::Duration::from_millis(1500));
}

/// The answer to such an option was "a similar argument exists: '--accept-loss'".
#[test]
fn an_option_for_a_point_in_the_log_gets_the_ways_that_exist() {
    let place = survivor();
    for point in [&["--to", "754"][..], &["--offset=754"], &["--until", "754"]] {
        let ran = place.run(&[&["restore", "-c", "F", "--from", "broker"], point].concat());
        assert!(ran.code == 2 && !ran.err.contains("--accept-loss"), "{}", ran.err);
        for text in ["--at OFFSET|TIME", "--partitions", "kraftlog shell DIR --at"] {
            assert!(ran.err.contains(text), "{}", ran.err);
        }
    }
    restore(&place, &["--from", "broker", "--older-copy", "d1"]);
    let shell = place.run(&["shell", "broker", "--at", "1100", "ls"]);
    assert_eq!(shell.code, 0, "{}", shell.err);
}
