//! If io_uring is not available, `auto` uses the portable back end and reports why, and `uring` fails.

use super::support::{Place, Ran, kraftlog};
use kraftlog_tests::without_uring::{Obstacle, exec};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

/// Environment variable with the name of the obstacle, for the child process that `run` starts.
const OBSTACLE: &str = "KRAFTLOG_TEST_OBSTACLE";
/// Environment variable with the arguments of the command, one per line.
const ARGUMENTS: &str = "KRAFTLOG_TEST_ARGUMENTS";
/// The child prints this after the lines of the test harness and before the output of the command.
const BEGIN: &str = "\nthe command begins\n";
const NOT_RUN: i32 = 125;

/// This is not a test: `run` starts it in a child process, which creates the obstacle and then becomes the
/// command.
#[test]
fn child_process() {
    use std::io::Write;

    let (Ok(name), Ok(arguments)) = (std::env::var(OBSTACLE), std::env::var(ARGUMENTS)) else { return };
    let mut out = std::io::stdout().lock();
    out.write_all(BEGIN.as_bytes()).and_then(|()| out.flush()).unwrap();
    let mut command = kraftlog();
    command.args(arguments.lines()).env_remove(OBSTACLE).env_remove(ARGUMENTS);
    let error = exec(Obstacle::named(&name).unwrap(), &mut command).unwrap_err();
    eprintln!("{name}: {error}");
    std::process::exit(NOT_RUN);
}

/// Runs the binary with the obstacle. Prints why and returns `None` if this machine cannot create it.
fn run(place: &Place, obstacle: Obstacle, backend: &str, args: &[&str]) -> Option<Ran> {
    let mut ran: Ran = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "without_uring::child_process", "--nocapture"])
        .current_dir(place.root.path())
        .env(OBSTACLE, obstacle.name())
        .env(ARGUMENTS, args.join("\n"))
        .env("KRAFTLOG_IO", backend)
        .env("TMPDIR", place.root.path())
        .output()
        .unwrap()
        .into();
    if ran.code == NOT_RUN {
        kraftlog_not_run::not_run!("{}", ran.err);
        return None;
    }
    ran.out = ran.out.split_once(BEGIN).unwrap().1.to_owned();
    Some(ran)
}

/// A directory in which other users can write.
fn place() -> Place {
    let place = Place::new(
        "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://localhost:9093\n\
        controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:9093\nlog.dirs=.\n",
    );
    std::fs::set_permissions(place.root.path(), std::fs::Permissions::from_mode(0o777)).unwrap();
    place
}

/// The obstacles that prevent a ring, and a part of the reported reason.
const REFUSED: [(Obstacle, &str); 5] = [
    (Obstacle::Forbidden, "io_uring is forbidden here"),
    (Obstacle::NoKernelSupport, "this kernel has no io_uring"),
    (Obstacle::NoMemory, "there is no memory for a ring"),
    (Obstacle::Silent, "io_uring does not answer"),
    (Obstacle::SilentPairs, "io_uring does not answer"),
];
/// The reason of `auto` under any filter.
const NOT_TRIED: &str = "io_uring is not tried, because a seccomp filter may end the process";

#[test]
fn the_demo_works_with_every_obstacle_and_reports_the_reason_as_text_and_json() {
    const DEMO: [&str; 5] = ["demo", "--records", "1000", "--tasks", "4"];

    for obstacle in Obstacle::ALL {
        let place = place();
        let Some(text) = run(&place, obstacle, "", &DEMO) else { continue };
        assert_eq!(text.code, 0, "{obstacle:?}: {}{}", text.out, text.err);
        let line = text.out.lines().find(|line| line.contains("back end")).unwrap();
        assert!(line.contains("portable ("), "{line}");
        let json = run(&place, obstacle, "", &[&DEMO[..], &["--output", "json"]].concat()).unwrap();
        assert_eq!(json.code, 0, "{obstacle:?}: {}{}", json.out, json.err);
        let report: serde_json::Value = serde_json::from_str(&json.out).unwrap();
        let open = &report["steps"][1];
        assert_eq!(open["name"], "open");
        let reason = open["reason"].as_str().unwrap();
        assert!(line.contains(reason), "{line:?} and {reason:?} differ");
        if obstacle != Obstacle::NoLockedMemory {
            assert!(reason.contains(NOT_TRIED), "{obstacle:?}: {reason}");
            assert_eq!(open["backend"], "portable");
            assert!(text.out.contains("did not append through io_uring: a seccomp filter"), "{}", text.out);
            assert_eq!(report["steps"][13]["records"], 0, "{report}");
        }
        println!("{obstacle:?}: {reason}");
    }
}

#[test]
fn an_explicit_uring_fails_with_the_reason() {
    for (obstacle, words) in REFUSED {
        let place = place();
        let args = ["demo", "--records", "1000", "--tasks", "4"];
        let Some(ran) = run(&place, obstacle, "uring", &args) else { continue };
        assert_eq!(ran.code, 3, "{obstacle:?}: {}{}", ran.out, ran.err);
        assert!(ran.err.contains("io_uring is not available"), "{obstacle:?}: {}", ran.err);
        assert!(ran.err.contains(words), "{obstacle:?}: {}", ran.err);
    }
}

#[test]
fn info_reports_the_back_end_and_the_reason_and_writes_nothing() {
    for obstacle in [Obstacle::Forbidden, Obstacle::Killed] {
        let place = place();
        let before = place.tree();
        let Some(text) = run(&place, obstacle, "auto", &["info", "-c", "F"]) else { continue };
        assert!(text.err.contains(NOT_TRIED), "{obstacle:?}: {}", text.err);
        let json = run(&place, obstacle, "auto", &["info", "-c", "F", "--output", "json"]).unwrap();
        let report: serde_json::Value = serde_json::from_str(&json.out).unwrap();
        assert_eq!(report["backend"]["backend"], "portable", "{report}");
        assert!(report["backend"]["reason"].as_str().unwrap().contains(NOT_TRIED), "{report}");
        assert_eq!(place.tree(), before);
    }
}
