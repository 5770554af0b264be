//! The steps of a plan of `kraftlog restore` are carried out on files. None loses a byte, also if it is repeated, or if the
//! operator has not set its variables.

use super::restore::{json, lost_controller};
use super::restore_plans::step;
use super::support::Place;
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
