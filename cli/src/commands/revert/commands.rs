//! The commands that a revert prints. Each names an offset, because an age would move.

use super::args::{RevertArgs, TIMEOUT_SECONDS, options};
use crate::base::quoting::{absolute, option, program, quote_printable};
use crate::options::plan;
use crate::options::selection::Selection;
use kraftlog_image::Image;
use kraftlog_replica::revert::Risks;
use kraftlog_tools::PlanId;
use std::path::Path;

/// A command without its last words.
pub(super) struct Command {
    words: String,
    /// The option that names the current directory for the kept copies, unless `words` has one.
    keep_here: Option<String>,
}

impl Command {
    /// The one that is running. `earlier` is its state.
    pub(super) fn same(args: &RevertArgs, earlier: &Image) -> Command {
        let mut words = vec![quote_printable(&path(&args.source))];
        let risks = if args.end_suspension {
            words.push("--end-suspension".to_owned());
            Risks::default()
        } else {
            words.extend(at(earlier).into_iter().chain(selection(args)));
            args.accepted()
        };

        words.extend(args.other_cluster.then(|| "--other-cluster".to_owned()));
        words.extend(args.place_anew.then(|| "--place-anew".to_owned()));
        words.extend(args.cluster_id.as_deref().map(|id| option("cluster-id", id)));
        words.extend(args.read.words());
        Command::new(args, words, risks)
    }

    /// The one that leads back to the state `before` in `kept`.
    pub(super) fn undo(args: &RevertArgs, kept: &Path, before: &Image, risks: Risks) -> Command {
        let mut words = vec![quote_printable(&path(kept))];
        words.extend(at(before));
        words.extend(selection(args));
        words.extend(args.end_suspension.then(|| "--kind topic-config".to_owned()));
        Command::new(args, words, risks)
    }

    /// It prints a plan, and changes nothing.
    pub(super) fn to_plan(&self) -> &str {
        &self.words
    }

    /// It applies the plan with this id. Without one, it applies whatever plan it finds.
    pub(super) fn to_apply(&self, id: Option<PlanId>) -> String {
        match id {
            Some(id) => format!("{} {} --yes", self.words, plan::words(id)),
            None => format!("{} --yes", self.words),
        }
    }

    /// It applies the rest of the plan with this id. It finds that plan by the kept copy, from any directory.
    pub(super) fn to_continue(&self, id: PlanId) -> String {
        match &self.keep_here {
            Some(keep_here) => format!("{} {keep_here} {} --yes", self.words, plan::words(id)),
            None => self.to_apply(Some(id)),
        }
    }

    fn new(args: &RevertArgs, own: Vec<String>, risks: Risks) -> Command {
        let keep_in = option("keep-in", &path(&args.keep_in));
        let keeps_here = args.keep_in == Path::new(".");

        let mut words = vec![program(), "revert".to_owned()];
        words.extend(own.into_iter().chain(args.connection.words()));
        words.extend((!keeps_here).then(|| keep_in.clone()));
        words.extend((args.timeout != TIMEOUT_SECONDS).then(|| format!("--timeout {}", args.timeout)));
        words.extend(options(risks).map(str::to_owned));
        Command { words: words.join(" "), keep_here: keeps_here.then_some(keep_in) }
    }
}

fn path(path: &Path) -> String {
    absolute(path).to_string_lossy().into_owned()
}

/// A snapshot whose name has no offset has only one state.
fn at(state: &Image) -> Option<String> {
    Some(state.provenance().end_offset - 1).filter(|at| *at >= 0).map(|at| format!("--at {at}"))
}

fn selection(args: &RevertArgs) -> Vec<String> {
    let Selection { topic, principal, group, kind } = &args.selection;
    let mut words = Vec::new();

    for (name, patterns) in [("topic", topic), ("principal", principal), ("group", group)] {
        words.extend(patterns.iter().map(|pattern| option(name, pattern.as_str())));
    }
    words.extend(kind.iter().map(|kind| option("kind", &kind.name())));
    words.extend(args.all.then(|| "--all".to_owned()));
    words.extend(args.broker_config.iter().map(|name| option("broker-config", name)));
    words
}
