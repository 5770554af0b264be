//! `.ci/long` with small parts of this test: two at a time, failures, new seeds, and a signal.

#![allow(clippy::disallowed_methods, reason = "the test prepares files without the engine")]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const PARTS: &str = r#"
install_basics() { :; }
resource_of() { case $1 in turn-alone) echo machine ;; turn-*) echo folder ;; *) echo "$1" ;; esac; }

parts() {
    $1 engine meet-a evening 1 - meet a b
    $1 engine meet-b evening 1 - meet b a
    for name in 1 2 alone 3; do $1 engine "turn-$name" rare 1 - use_folder; done
    $1 engine seeded more 1 - fail_in_third_round "$first_seed"
    $1 engine too-long more 61 - true
    $1 engine missing more 1 - not_run "no tool"
    for name in asan-tests mistakes-log mistakes-quorum platform-macos; do $1 engine "$name" changed 1 - true; done
    $1 engine stop-a rare 1 - interrupted a b
    $1 engine stop-b rare 1 - interrupted b a
}

meet() { touch "$1" && timeout 60 sh -c "until [ -e $2 ]; do sleep 0.1; done"; }
use_folder() { mkdir used && sleep 0.2 && rmdir used; }
fail_in_third_round() { echo "$1" >>seeds; [ "$(wc -l <seeds)" -lt 3 ]; true; }

interrupted() {
    trap "touch ended-$1; exit" TERM
    meet "$@"
    [ "$1" = a ] || kill -TERM $$
    for _ in {1..600}; do sleep 0.1; done
}
"#;

#[test]
fn two_parts_run_at_the_same_time() {
    let (_, output) = long("together", "--jobs 2", 0);

    assert!(output.contains("meet-b") && !output.contains("turn-1"), "{output}");
}

#[test]
fn parts_with_one_resource_take_turns() {
    long("turns", "--jobs 2 turn-*", 0);
}

#[test]
fn each_round_has_new_seeds_and_a_failure_names_its_own() {
    let (dir, output) = long("rounds", "--for 1 --jobs 2", 1);

    assert_eq!(fs::read_to_string(dir.join("seeds")).expect("the part has run"), "7\n100010\n200013\n");
    assert!(output.contains("SEEDS=200013.. .ci/long seeded"), "{output}");
    assert!(output.contains("not run: no tool"), "{output}");
    assert!(!output.contains("too-long"), "{output}");
}

#[test]
fn a_signal_ends_both_parts() {
    let (dir, output) = long("signal", "--jobs 2 stop-*", 143);

    assert!(dir.join("ended-a").exists() && dir.join("ended-b").exists(), "{output}");
}

#[test]
fn a_sanitizer_a_planted_mistake_or_a_platform_is_chosen_if_its_subject_has_changed() {
    let dir = copy_scripts("subjects");
    let shell = |commands: &str| {
        let ran =
            Command::new("bash").args(["-ec", commands]).current_dir(&dir).output().expect("bash starts");
        assert!(ran.status.success(), "{commands}: {ran:?}");
        String::from_utf8(ran.stdout).expect("the output is text")
    };
    let chosen_after = |change: &str| {
        let list = shell(&format!(
            "git reset -q --hard; git clean -qfd; {change}; BASE=HEAD .ci/long --list evening changed"
        ));
        let names = list
            .lines()
            .filter(|row| row.contains(" min ") && row.contains(" changed "))
            .filter_map(|row| row.split(' ').next());
        Vec::from_iter(names).join(" ")
    };

    shell(
        "echo 'unsafe { crc() }' >crc.rs; echo 'rustix::fs::fsync' >file.rs
        mkdir -p tests/src/crash/quorum
        echo >tests/src/crash/quorum/links.rs
        git init -q; git add .; git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -qm first",
    );

    assert_eq!(chosen_after("echo a >>file.rs; git mv crc.rs moved.rs"), "");
    assert_eq!(chosen_after("echo a >>crc.rs"), "asan-tests");
    assert_eq!(chosen_after("echo a >file.rs"), "platform-macos");
    assert_eq!(chosen_after("echo a >>tests/src/crash/quorum/links.rs"), "mistakes-quorum");
    assert_eq!(chosen_after("echo a >tests/src/crash/new.rs"), "mistakes-log");

    assert!(
        shell("BASE=HEAD .ci/long changed")
            .contains("since HEAD: asan-tests mistakes-quorum platform-macos\n")
    );

    // This repository does not have the released commit, so nothing is known to be unchanged.
    assert!(shell("env -u BASE .ci/long --list changed").contains("\n4 part(s)"));
}

/// Runs a copy of the script, checks its exit code, and returns its directory and its output.
fn long(name: &str, args: &str, code: i32) -> (PathBuf, String) {
    let dir = copy_scripts(name);

    let mut command = Command::new("bash");
    command.arg(dir.join(".ci/long")).args(args.split(' '));
    command.env("SEEDS", "7..").env_remove("BASE").env_remove("CARGO_TARGET_DIR");
    let ran = command.output().expect("bash starts");

    assert_eq!(ran.status.code(), Some(code), "{ran:?}");
    (dir, String::from_utf8(ran.stdout).expect("the output is text"))
}

fn copy_scripts(name: &str) -> PathBuf {
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../.ci");
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("long-queue").join(name);

    let _ = fs::remove_dir_all(&dir);
    for folder in [".ci", ".cargo"] {
        fs::create_dir_all(dir.join(folder)).expect("the folder can be made");
    }
    fs::write(dir.join(".ci/parts.sh"), PARTS).expect("the parts can be written");
    for script in ["long", "lib.sh", "areas.sh", "subjects.sh", "queue.sh", "../.cargo/config.toml"] {
        fs::copy(scripts.join(script), dir.join(".ci").join(script)).expect("the script can be copied");
    }
    dir
}
