//! The `repair` and `restore` commands in what a command has printed.

use super::round::{COPY, NEW_CONFIG, NODE, NODE_CONFIG, Round};
use super::said::Said;
use super::truth::Role;
use std::collections::BTreeSet;

/// These are steps for other nodes, or for later.
const NOT_FOLLOWED: &[&str] = &["--join", "--undo", "--discard", "--discard-old", "--keep-in"];
const WITH_VALUE: &[&str] =
    &["-c", "--from", "--older-copy", "--cluster-id", "--quorum", "--output", "--plan"];

/// A command without `--yes` and `--output`. Equal commands give equal values.
#[derive(Clone, PartialEq)]
pub(super) struct Step {
    pub(super) is_restore: bool,
    /// Each with its value, if it has one. A directory has the empty name.
    options: BTreeSet<(String, Option<String>)>,
}

impl Step {
    /// Reads the words after `kraftlog`, and fills in what the operator must.
    pub(super) fn parse(round: &Round<'_>, line: &str) -> Option<Step> {
        let mut words = shlex::split(line)?.into_iter();
        let is_restore = words.next().filter(|name| name == "repair" || name == "restore")? == "restore";
        let mut step = Step { is_restore, options: BTreeSet::new() };
        while let Some(word) = words.next() {
            if NOT_FOLLOWED.contains(&word.as_str()) {
                return None;
            }
            let (name, value) = match word {
                name if WITH_VALUE.contains(&name.as_str()) => {
                    (name, Some(words.next().unwrap_or("X".to_owned())))
                }
                name if name.starts_with('-') => (name, None),
                dir => (String::new(), Some(dir)),
            };
            let value = value.map(|value| fill(round, &name, value));
            if name != "--yes" && name != "--output" && name != "--plan" {
                step.options.insert((name, value));
            }
        }
        if !step.has("-c") && !step.has("") {
            let mut add = |name: &str, value| step.options.insert((name.to_owned(), Some(round.path(value))));
            if is_restore && round.story.node.origin.role == Role::Broker {
                add("-c", NEW_CONFIG);
                add("--from", NODE);
            } else if is_restore || round.story.repairs_by_config {
                add("-c", NODE_CONFIG);
            } else {
                add("", &round.story.node_path);
            }
        }
        Some(step)
    }

    /// Those that stand on a line of their own with the path of the program, and those in backticks.
    pub(super) fn printed_by(round: &Round<'_>, said: &Said) -> Vec<Step> {
        let texts = said.texts();
        let program = format!("{} ", shlex::try_quote(env!("CARGO_BIN_EXE_kraftlog")).unwrap());
        let commands = texts.iter().flat_map(|text| {
            let quoted = text.split('`').skip(1).step_by(2).filter_map(|part| part.strip_prefix("kraftlog "));
            quoted.chain(text.split_once(&program).map(|(_, command)| command))
        });
        commands.filter_map(|command| Step::parse(round, command)).collect()
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.options.iter().any(|option| option.0 == name)
    }

    pub(super) fn value(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|option| option.0 == name)?.1.as_deref()
    }

    pub(super) fn names(&self, path: &str) -> bool {
        self.options.iter().any(|option| option.1.as_deref() == Some(path))
    }

    /// True if the operator says with this command that records may be lost.
    pub(super) fn accepts_loss(&self) -> bool {
        self.has("--older-copy") || self.has("--accept-loss")
    }

    /// `restore` prints JSON, which says which copy it chose. `repair` prints the text that an operator reads.
    pub(super) fn run(&self, round: &mut Round<'_>, more: &[&str]) -> Said {
        let mut args = vec![if self.is_restore { "restore" } else { "repair" }];
        for (name, value) in &self.options {
            args.extend(
                [Some(name.as_str()).filter(|name| !name.is_empty()), value.as_deref()].into_iter().flatten(),
            );
        }
        args.extend(more);
        if self.is_restore { round.json(&args) } else { round.run(&args) }
    }
}

fn fill(round: &Round<'_>, option: &str, value: String) -> String {
    let is_placeholder =
        value.starts_with("/PATH/") || value.chars().all(|c| c.is_ascii_uppercase() || c == '_');
    match option {
        _ if !is_placeholder => value,
        "-c" => round.path(NODE_CONFIG),
        "--cluster-id" => round.story.copy.origin.identity("cluster.id"),
        "" => round.path(NODE),
        _ => round.path(COPY),
    }
}
