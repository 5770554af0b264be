//! Completes the names of commands and nodes.

use super::line::Line;
use super::place::Place;
use crate::base::quoting::printable;
use clap::CommandFactory;
use rustyline::completion::{Completer, Pair, Quote, escape, extract_word, unescape};
use std::rc::Rc;

const ESCAPE: Option<char> = Some('\\');

/// Completes paths from this directory.
pub(super) struct Completion<'a>(pub(super) Rc<Place<'a>>);

impl Completer for Completion<'_> {
    type Candidate = Pair;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<Pair>)> {
        let (start, word) = extract_word(line, cursor, ESCAPE, |c| c == ' ');
        let (directory, beginning) = word.split_at(word.rfind('/').map_or(0, |slash| slash + 1));

        let names: Vec<(String, &str)> = if ["", "man"].contains(&line[..start].trim()) {
            Line::command().get_subcommands().map(|command| (command.get_name().to_owned(), " ")).collect()
        } else {
            let children =
                self.0.resolve(&unescape(directory, ESCAPE)).into_iter().flat_map(|place| place.children());
            // Only a wildcard matches a slash in a name.
            children
                .map(|child| {
                    (
                        printable(&child.name).replace('/', "?"),
                        if child.node.is_directory() { "/" } else { " " },
                    )
                })
                .collect()
        };

        let beginning = unescape(beginning, ESCAPE);
        let pairs =
            names.into_iter().filter(|(name, _)| name.starts_with(&*beginning)).map(|(name, end)| Pair {
                display: format!("{name}{end}"),
                replacement: escape(name, ESCAPE, |c| " \\'\"#".contains(c), Quote::None) + end,
            });
        Ok((start + directory.len(), pairs.collect()))
    }
}

impl rustyline::hint::Hinter for Completion<'_> {
    type Hint = String;
}

impl rustyline::highlight::Highlighter for Completion<'_> {}

impl rustyline::validate::Validator for Completion<'_> {}

impl rustyline::Helper for Completion<'_> {}
