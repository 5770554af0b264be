//! Breaks the texts of a plan into lines that fit into a terminal.

use crate::base::exit::Failure;
use crate::base::output::Output;

/// Columns of a line of text. Commands are never broken.
const LINE_WIDTH: usize = 100;

/// Prints a heading, each text as an item, and an empty line. `paths` stay on one line, so that they can be copied.
pub(super) fn print_section(
    head: &str,
    items: &[String],
    paths: &[&str],
    out: &mut Output,
) -> Result<(), Failure> {
    out.line(head)?;
    for item in items {
        print_with_paths("  - ", item, paths, out)?;
    }
    out.line("")
}

/// The first line begins with `head`, the others with as many spaces. The line breaks of `text` stay.
pub(super) fn print_wrapped(head: &str, text: &str, out: &mut Output) -> Result<(), Failure> {
    print_with_paths(head, text, &[], out)
}

/// The same, and `paths` stay on one line.
pub(super) fn print_with_paths(
    head: &str,
    text: &str,
    paths: &[&str],
    out: &mut Output,
) -> Result<(), Failure> {
    let mut line = head.to_owned();

    for paragraph in text.split('\n') {
        for (number, word) in words(paragraph, paths).into_iter().enumerate() {
            if number > 0 && line.chars().count() + 1 + word.chars().count() > LINE_WIDTH {
                out.line(&line)?;
                line = " ".repeat(head.len());
            } else if number > 0 {
                line.push(' ');
            }
            line.push_str(word);
        }
        out.line(std::mem::replace(&mut line, " ".repeat(head.len())))?;
    }
    Ok(())
}

/// Splits at each space that is not in one of the paths.
fn words<'a>(text: &'a str, paths: &[&str]) -> Vec<&'a str> {
    let found = paths.iter().flat_map(|path| text.match_indices(path));
    let whole: Vec<_> = found.map(|(start, path)| start..start + path.len()).collect();

    let mut words = Vec::new();
    let mut start = 0;
    for (space, _) in text.match_indices(' ') {
        if !whole.iter().any(|path| path.contains(&space)) {
            words.push(&text[start..space]);
            start = space + 1;
        }
    }

    words.push(&text[start..]);
    words
}
