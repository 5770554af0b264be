//! `.ci/long --guards` maps paths to areas, and an area chooses its parts.

use crate::repository::root;
use std::process::{Command, Output};

#[test]
fn a_file_has_its_closest_areas_and_a_folder_those_of_its_files() {
    let absolute = root().join("operators/backup/src/write/").display().to_string();

    for (path, areas) in [
        ("engine/src/lane/commit_delay.rs", "engine"),
        ("operators/tools/src/restore/error.rs", "rescue"),
        ("operators/tools/src", "backup observer rescue"),
        ("cli/src/commands/observe", "observer"),
        ("operators/backup", "backup rescue"),
        ("operators/replica/src/security/hooks.rs", "engine observer"),
        ("operators/deploy", "release"),
        (&absolute, "backup"),
        ("Cargo.lock", "backup engine observer release rescue"),
        ("engine/README.md", "none"),
    ] {
        assert_eq!(long(&["--guards", path]).lines().next(), Some(&*format!("areas: {areas}")), "{path}");
    }
}

#[test]
fn a_slip_is_named() {
    assert_eq!(run(&["--guards"]).status.code(), Some(2));
    assert_eq!(run(&["--guards", ".."]).status.code(), Some(2));
    assert!(run(&["--guards", "bakup"]).stderr.starts_with(b"bakup does not exist"));
    assert!(run(&["--guards", "backup"]).stderr.ends_with(b"write operators/backup\n"));
}

#[test]
fn the_areas_together_have_all_parts() {
    let areas = ["--list", "engine", "rescue", "backup", "observer", "release"];

    assert_eq!(long(&areas), long(&["--list", "evening", "changed", "rare"]));
    assert_eq!(
        long(&["--list", "--for", "1", "engine", "rescue", "backup", "observer", "release"]),
        long(&["--list", "more"])
    );

    let of_backup = long(&["--guards", "operators/backup/src"]);
    assert!(of_backup.contains("\ns3 ") && !of_backup.contains("\ncrash "), "{of_backup}");
}

fn run(args: &[&str]) -> Output {
    Command::new(root().join(".ci/long")).args(args).output().expect("bash starts")
}

fn long(args: &[&str]) -> String {
    let ran = run(args);

    assert!(ran.status.success() && ran.stderr.is_empty(), "{args:?}: {ran:?}");
    String::from_utf8(ran.stdout).expect("the output is text")
}
