//! The plan of `kraftlog restore` fits the release of the cluster, its configuration file, and the age of the copy.

use super::check_start_table::prepared;
use super::restore::{BROKER, json, log_of, lost_controller, restore, survivor, titles};
use super::support::{DYNAMIC, Place, STATIC};
use kraftlog_codecs::properties::Properties;
use serde_json::Value;

const OLD: &str = "lived-3.7.2/n1-stopped";
const VOTERS: &str = "controller.quorum.voters=1@ctrl-1.example:9093\n";

pub(crate) fn step<'a>(plan: &'a Value, title: &str) -> &'a Value {
    let mut steps = plan["steps"].as_array().unwrap().iter();
    steps
        .find(|step| step["title"].as_str().unwrap().starts_with(title))
        .unwrap_or_else(|| panic!("no step {title}: {plan}"))
}

/// Runs the commands of a step; the configuration of the other node is `G`. Returns their output.
fn follow(place: &Place, step: &Value) -> String {
    let commands: Vec<&str> =
        step["commands"].as_array().unwrap().iter().map(|one| one.as_str().unwrap()).collect();
    let ran = place.shell(&commands.join("\n").replace("/PATH/OF/ITS/server.properties", "G"));
    assert_eq!(ran.code, 0, "{commands:?}: {}", ran.err);
    ran.out + &ran.err
}

/// Kafka 3.7.2 started neither with the old configuration nor with that of the plan, which said nothing about releases.
#[test]
fn a_cluster_before_3_9_keeps_its_static_quorum_and_its_configuration() {
    let place = Place::new(STATIC);
    place.unpack(OLD, "d1");
    let done = restore(&place, &["--yes"]).out;
    assert!(done.contains("Quorum: static") && done.contains("older release on node 1"), "{done}");
    for text in ["bootstrap.servers", "kafka-storage.sh", "--join"] {
        assert!(!done.contains(text), "{text}: {done}");
    }
    assert_eq!(log_of(&place, "d1")["kraftVersion"], 0);
}

#[test]
fn a_cluster_that_is_upgraded_gets_a_dynamic_quorum_on_request() {
    let place = Place::new(DYNAMIC);
    place.unpack(OLD, "d1");
    let before = place.tree();
    let refused = place.run(&["restore", "-c", "F", "--yes"]);
    assert!(
        refused.code == 5 && refused.err.contains("--quorum dynamic") && place.tree() == before,
        "{}",
        refused.err
    );
    let done = follow(&place, step(&json(&place, &["--quorum", "dynamic"]), "Restore node 1"));
    assert!(done.contains(r#""quorum":"dynamic""#), "{done}");
    assert_eq!(log_of(&place, "d1")["kraftVersion"], 1);
}

fn segment(dir: &str) -> String {
    format!("{dir}/__cluster_metadata-0/00000000000000000000.log")
}

/// Controller 1 (`F`) is lost. `copy` is older than the log that controller 2 (`G`) still has.
fn three_voters() -> Place {
    let config = STATIC.replace(VOTERS, "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\n");
    let place = Place::new(&config);
    place.write("G", config.replace("node.id=1", "node.id=2").replace("=d1", "=d2"));
    place.unpack(OLD, "copy");
    for name in ["quorum-state", "00000000000000000036.snapshot", "00000000000000000000.timeindex"] {
        std::fs::remove_file(place.path("copy/__cluster_metadata-0").join(name)).unwrap();
    }
    place.write(&segment("copy"), &place.read(&segment("copy"))[..2570]);
    place.unpack(OLD, "d2");
    place.write(
        "d2/meta.properties",
        String::from_utf8(place.read("d2/meta.properties")).unwrap().replace("node.id=1", "node.id=2"),
    );
    place
}

/// The message with which a restore of controller 2 from the log of controller 1 is refused.
fn refusal(place: &Place, more: &[&str]) -> String {
    let before = place.tree();
    let ran = place.run(&[&["restore", "-c", "G", "--from", "d1", "--yes"], more].concat());
    assert!(ran.code == 5 && place.tree() == before, "{}", ran.err);
    ran.err
}

#[test]
fn a_join_loses_newer_records_only_on_request() {
    let place = three_voters();
    assert!(!restore(&place, &["--from", "copy", "--yes"]).out.contains("--accept-loss"));
    let text = refusal(&place, &["--join"]);
    assert!(text.contains(" to 35 in d2") && text.contains("add --accept-loss"), "{text}");
    let shown =
        place.run(&["restore", "-c", "G", "--from", "d1", "--join", "--accept-loss", "--output", "json"]);
    assert_eq!(serde_json::from_str::<Value>(&shown.out).unwrap()["missing"]["toOffset"], 36);
    // A log that equals the copy needs no option.
    assert_eq!(place.shell("rm -r d2/__cluster* && cp -r copy/__cluster* d2").code, 0);
    let ran = place.run(&["restore", "-c", "G", "--from", "d1", "--join", "--yes"]);
    assert!(ran.code == 0 && !ran.err.contains("newer") && !ran.err.contains("creates it"), "{}", ran.err);
    assert_eq!(place.shell("rm -r d2").code, 0);
    place
        .run(&["restore", "-c", "G", "--from", "d1", "--join"])
        .expect(0, "d2 does not exist, so the restore creates it");
}

#[test]
fn a_join_replaces_no_log_whose_epoch_is_unknown() {
    let place = three_voters();
    restore(&place, &["--from", "copy", "--yes"]);
    for damage in [": >quorum-state", "rm quorum-state && echo damaged >partition.metadata"] {
        assert_eq!(place.shell(&format!("cd d2/__cluster_metadata-0 && {damage}")).code, 0);
        assert!(
            refusal(&place, &["--join", "--accept-loss"]).contains("may have records of the restored quorum")
        );
    }
}

#[test]
fn a_restored_static_log_becomes_dynamic_only_as_an_older_copy() {
    let place = three_voters();
    restore(&place, &["--from", "copy", "--yes"]);
    assert!(refusal(&place, &["--quorum", "dynamic"]).contains("is already restored"));
    place.write("G", DYNAMIC.replace("node.id=1", "node.id=2").replace("=d1", "=d2"));
    assert!(refusal(&place, &["--quorum", "dynamic"]).contains("is already restored"));
    restore(&place, &["--quorum", "dynamic", "--older-copy", "d1", "--yes"]);
    assert_eq!(log_of(&place, "d1")["kraftVersion"], 1);
}

#[test]
fn only_a_committed_metadata_version_counts() {
    let version = |commands: &str| log_of(&prepared(commands), "d")["metadataVersion"].clone();
    let before = version(":");
    for (end, counts) in [("", false), ("$ABORT", false), ("$END", true)] {
        let after = version(&format!("append $NOOP $BEGIN $(feature metadata.version 21) {end}"));
        assert_eq!(after != before, counts, "{end}: {after}");
    }
}

#[test]
fn a_copy_with_compressed_batches_is_restored() {
    let place = prepared("compress; add_to_snapshot $TOPIC; append $REMOVE; cp c F");
    let before = place.read(&segment("d"));
    restore(&place, &["--yes"]);
    assert!(place.read(&segment("d")).starts_with(&before));
    assert_eq!(log_of(&place, "d")["kraftVersion"], 1);
}

#[test]
fn the_plan_gives_every_static_voter_the_log_before_any_starts() {
    let place = three_voters();
    let plan = json(&place, &["--from", "d2", "--older-copy", "copy"]);
    assert_eq!((&plan["quorum"], &plan["address"]), (&"static".into(), &"a:9093".into()));
    let first = restore(&place, &["--from", "copy", "--yes"]).out;
    assert_eq!(titles(&restore(&place, &["--from", "copy", "--yes"]).out), titles(&first));
    let steps = [
        "Save the restored log",
        "Give the restored log to controllers 2 and 3",
        "Start controllers 1, 2, and 3",
    ]
    .map(|title| step(&plan, title));
    assert!(steps.is_sorted_by_key(|step| step["number"].as_u64()));
    follow(&place, steps[0]);

    let before = place.tree();
    let forgotten = place.run(&["restore", "-c", "G", "--from", "restored-log", "--yes"]);
    assert!(forgotten.code == 5 && forgotten.err.contains("add --join"), "{}", forgotten.err);
    let shown = place.run(&["restore", "-c", "G", "--from", "restored-log", "--join", "--accept-loss"]).out;
    assert!(shown.contains("--join --accept-loss --plan ") && place.tree() == before, "{shown}");
    let joined = follow(&place, steps[1]);
    assert!(
        joined.contains("The old log of this node is newer") && joined.contains("--discard-old"),
        "{joined}"
    );
    assert!(place.read(&segment("d1")) == place.read(&segment("d2")));
    assert_eq!(place.meta("d2", "node.id").as_deref(), Some("2"));
    assert!(follow(&place, steps[1]).starts_with("Nothing to restore: node 2 already has the restored log"));
}

pub(crate) fn plan_with(voters: &str) -> (Place, Value) {
    let place = Place::new(&STATIC.replace(VOTERS, voters));
    place.unpack("lived-3.9.1/n1-stopped", "d1");
    let plan = json(&place, &[]);
    (place, step(&plan, "Change the configuration").clone())
}

/// With blanks around `=`, the command changed nothing and said nothing.
#[test]
fn the_command_replaces_the_voters_in_each_common_spelling() {
    for voters in [
        "controller.quorum.voters = 1@a:1\n",
        " \tcontroller.quorum.voters:1@a:1\r\n",
        "controller.quorum.voters 1@a:1\n",
        "controller.quorum.voters=\\\n  1@\\\r\n  a:1\n",
        "controller.quorum.voters=7@b:1\n#controller.quorum.voters=\\\ncontroller.quorum.voters=1@a:1\n",
        "controller.quorum.voters=1@a:1\ncontroller.quorum.bootstrap.servers=old:1\n",
    ] {
        let (place, step) = plan_with(voters);
        for _ in 0..2 {
            assert!(follow(&place, &step).contains("servers=ctrl-1.example:9093"), "{voters}");
            assert_eq!(
                Properties::parse(&place.read("F")),
                Properties::parse(DYNAMIC.as_bytes()),
                "{voters}"
            );
        }
    }
}

#[test]
fn the_step_names_the_line_if_the_command_would_be_wrong() {
    for voters in [
        "controller\\.quorum.voters=1@a:1\n",
        "controller.quorum.voters=1@a:1\rbroker.rack=a\n",
        "controller.quorum.voters=1@a:1\nnote=\\\n controller.quorum.voters is old\n",
    ] {
        let (_, step) = plan_with(voters);
        assert!(
            !step["commands"].to_string().contains("sed ")
                && step["text"].to_string().contains("(line 5 of "),
            "{step}"
        );
    }
}

#[test]
fn the_plan_has_the_age_of_the_copy_and_what_it_costs() {
    let place = survivor();
    let text = restore(&place, &[]).out;
    assert!(text.contains("The metadata goes back to ") && text.contains("an old password"), "{text}");
    let [newer, older] = [&["--from", "broker"][..], &[]].map(|more| json(&place, more));
    assert!(newer["ageMs"].as_i64().unwrap() < older["ageMs"].as_i64().unwrap());
    assert!(older["costsOfAge"].to_string().contains("acknowledged records can be lost"), "{older}");
}

/// The plan said that the address of the second listener must be a bootstrap server, and that the right line must be changed.
#[test]
fn the_address_of_a_controller_is_that_of_the_first_controller_listener_name() {
    let config = |id: i32, names: &str| {
        format!(
            "process.roles=controller\nnode.id={id}\nlog.dirs=d{id}\ncontroller.listener.names={names}\n\
             listeners=CONTROLLER://c{id}:9093,CONTROLLER_SSL://c{id}:9094\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,CONTROLLER_SSL:SSL\n\
             controller.quorum.bootstrap.servers=c1:9093\n"
        )
    };
    // The log gets the endpoints in the other order.
    let place = Place::new(&config(1, "CONTROLLER_SSL,CONTROLLER"));
    place.unpack(BROKER, "broker");
    restore(&place, &["--from", "broker", "--yes"]);
    assert_eq!(log_of(&place, "d1")["voters"][0]["addresses"][0], "c1:9094");

    place.write("F", config(1, "CONTROLLER,CONTROLLER_SSL"));
    let own = restore(&place, &[]).out;
    assert!(
        own.contains("c1:9093 must be a bootstrap server") && own.contains("On this node it is."),
        "{own}"
    );
    place.write("F", config(2, "CONTROLLER,CONTROLLER_SSL"));
    let other = restore(&place, &["--from", "d1"]).out;
    assert!(other.contains("--node-id=1   # c1:9093"), "{other}");
    assert!(!own.contains("c1:9094") && !other.contains("c1:9094"), "{own}{other}");
}

/// Beside three healthy controllers, a backup was restored without a word: only a copy of the last minute got the warning.
#[test]
fn every_plan_begins_and_ends_with_the_command_that_shows_a_leader() {
    let place = survivor();
    let plan = json(&place, &["--from", "broker"]);
    let first = step(&plan, "Make sure that no controller leads");
    assert_eq!(first["number"], 1);
    let command = first["commands"][0].as_str().unwrap();
    assert!(command.starts_with("kafka-metadata-quorum.sh --bootstrap-controller "), "{command}");
    // The configuration of a drill has other addresses than the cluster.
    let voters = log_of(&place, "broker")["voters"].clone();
    let addresses = voters.as_array().unwrap().iter().map(|voter| voter["addresses"][0].as_str().unwrap());
    for address in addresses.chain(["ctrl-1.example:9093"]) {
        assert!(command.contains(address), "{address}: {command}");
    }
    assert!(plan["warnings"].to_string().contains(command), "{plan}");
    for (more, stop) in [(&[][..], "do not restore"), (&["--yes"], "do not start node 1")] {
        let text = restore(&place, &[&["--from", "broker"], more].concat()).out;
        let lines = Vec::from_iter(text.lines().map(str::trim));
        let end = lines[lines.len() - 7..].join(" ");
        assert!(end.contains("still leads") && end.contains(stop) && end.contains(command), "{end}");
    }
}

#[test]
fn a_log_directory_that_the_restore_creates_gets_a_warning() {
    let warns = |place: &Place, more: &[&str]| {
        let ran = place.run(&[&["restore", "-c", "F", "--from", "broker"], more].concat());
        assert_eq!(ran.code, 0, "{}", ran.err);
        Vec::from_iter(ran.out.split_whitespace())
            .join(" ")
            .contains("d1 does not exist, so the restore creates it")
    };
    for more in [&[][..], &["--yes"], &["--output", "json"], &["--output", "json", "--yes"]] {
        assert!(warns(&lost_controller(), more), "{more:?}");
        let mounted = lost_controller();
        std::fs::create_dir(mounted.path("d1")).unwrap();
        assert!(!warns(&mounted, more), "{more:?}");
    }
}

/// The first line rebuilt the cluster without the copy. With `--undo`, `--discard-old` deleted the old log.
#[test]
fn options_of_two_different_actions_are_refused_together() {
    let place = Place::new(DYNAMIC);

    for options in [
        "--older-copy backup --release-version 4.0 --yes",
        "--at 8 --release-version 4.0",
        "--at 8 --feature share.version=1",
        "--older-copy backup --add-scram user",
        "--undo --discard-old",
        "--undo --compare-ends ends.txt",
    ] {
        let ran = place.run(&Vec::from_iter(["restore", "-c", "F"].into_iter().chain(options.split(' '))));
        assert!(ran.code != 0 && ran.err.contains("cannot be used with"), "{options}: {}", ran.err);
    }
}
