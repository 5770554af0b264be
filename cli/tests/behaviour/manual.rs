//! Every command is in `docs/cli.md`, in the completions, and in the man pages. Its `--help` has what scripts need.

use super::support::{Place, Ran, binary};
use kraftlog_tools::verify::Kind;
use std::process::Command;

pub(crate) fn commands() -> Vec<String> {
    let help = Place::empty().run(&["--help"]).out;
    let lines = help.lines().skip_while(|line| *line != "Commands:").take_while(|line| !line.is_empty());
    let names = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names: Vec<String> = names.filter(|name| !["", "help"].contains(name)).map(str::to_owned).collect();
    assert!(names.len() >= 12, "{help}");
    names
}

#[test]
fn the_manual_has_an_example_of_every_command() {
    let manual = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/cli.md")).unwrap();
    for command in commands() {
        let section = manual.split("\n### ").find(|section| section.starts_with(&format!("{command}\n")));
        let section = section.unwrap_or_else(|| panic!("docs/cli.md has no section about {command}"));
        assert!(section.contains(&format!("```sh\nkraftlog {command}")), "{command} has no example");
    }
}

fn help(command: &str, option: &str) -> String {
    Ran::from(Command::new(binary()).args([command, option]).output().unwrap()).expect(0, "Usage:").out
}

#[test]
fn only_the_long_help_of_every_command_has_its_exit_codes() {
    for command in commands() {
        assert_eq!(help(&command, "--help").matches("Exit codes:\n  0  ").count(), 1, "{command}");
        assert!(!help(&command, "-h").contains("Exit codes"), "{command}");
    }
}

#[test]
fn the_help_of_verify_names_every_kind_of_finding() {
    let help = help("verify", "--help");

    for kind in Kind::ALL {
        assert!(help.split([' ', ',', '\n']).any(|word| word == kind.name()), "{kind:?}");
    }
}

#[test]
fn every_shell_completes_the_visible_commands_and_their_options() {
    let commands = commands();
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let ran = Place::empty().run(&["completions", shell]);
        assert!(
            ran.code == 0 && commands.iter().all(|command| ran.out.contains(command)),
            "{shell}: {}",
            ran.err
        );
        assert!(ran.out.contains("ignore-formatted") && !ran.out.contains("demo-child"), "{shell}");
    }
}

#[test]
fn every_command_has_a_man_page() {
    let place = Place::new("");
    assert_eq!(place.run(&["man", "man/man1"]).code, 0);
    for command in commands() {
        let page = String::from_utf8(place.read(&format!("man/man1/kraftlog-{command}.1"))).unwrap();
        assert!(page.contains(".SH SYNOPSIS") && page.contains(r"\-\-output"), "{page}");
    }
    assert!(!place.path("man/man1/kraftlog-demo-child.1").exists());
    assert_eq!(place.run(&["man", "F"]).code, 3);
}

#[cfg(target_os = "linux")]
#[test]
fn a_help_that_cannot_be_written_is_a_failure() {
    for (args, code) in [("--help", 3), ("--version", 3), ("verify --help", 3), ("format --help", 1)] {
        let line = format!("'{}' {args} >/dev/full", env!("CARGO_BIN_EXE_kraftlog"));
        Place::empty().shell(&line).expect(code, "could not write to standard output");
    }
}
