//! The command line, and the rows that it selects.

use crate::logs::RIVALS;
use crate::shape::Shape;
use kraftlog_benches::page::Selection;

const PARTS: [&str; 7] = ["blocking", "async", "lanes", "swap", "bootstrap", "snapshot", "files"];

/// What the command line asks for. An empty list selects everything.
#[derive(Default)]
pub(crate) struct Options {
    pub(crate) is_quick: bool,
    pub(crate) kafka: Option<String>,
    /// The rows of `docs/performance.md` that this run updates.
    pub(crate) page: Option<Selection>,
    parts: Vec<String>,
    rivals: Vec<String>,
    shapes: Vec<Shape>,
}

impl Options {
    pub(crate) fn parse(words: &[String]) -> Option<Options> {
        let mut options = Options::default();
        let (mut is_for_page, mut is_missing_only) = (false, false);

        let mut words = words.iter().cloned();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--quick" => options.is_quick = true,
                "--kafka" => options.kafka = Some(words.next()?),
                "--page" => is_for_page = true,
                "--missing" => is_missing_only = true,
                part if PARTS.contains(&part) => options.parts.push(word),
                name if rivals().contains(&name) => options.rivals.push(word),
                shape => {
                    options.shapes.push(Shape::parse(shape)?);
                    options.parts.push("async".to_owned());
                }
            }
        }

        if is_for_page || is_missing_only {
            let is_partial = options.is_quick || !options.parts.is_empty() || !options.rivals.is_empty();
            if is_partial || options.kafka.is_none() {
                return None;
            }
            options.page = Some(Selection::new("compare", is_missing_only));
        }
        Some(options)
    }

    pub(crate) fn usage() -> String {
        format!(
            "usage: compare [--quick] [--kafka VERSION] [PART]... [LOG]... [TASKSxRECORDSxBYTES]...\n   \
             or: compare --kafka VERSION --page | --missing\nparts: {}\nlogs: {}",
            PARTS.join(", "),
            rivals().join(", ")
        )
    }

    pub(crate) fn has_part(&self, part: &str) -> bool {
        assert!(PARTS.contains(&part), "there is no part {part}");
        self.parts.is_empty() || self.parts.iter().any(|wanted| wanted == part)
    }

    pub(crate) fn has_row(&self, what: &str, rival: &str) -> bool {
        match &self.page {
            Some(page) => page.contains(what, rival),
            None => self.rivals.is_empty() || self.rivals.iter().any(|wanted| rival.starts_with(wanted)),
        }
    }

    pub(crate) fn shapes(&self) -> Vec<Shape> {
        if self.shapes.is_empty() { Shape::defaults() } else { self.shapes.clone() }
    }
}

fn rivals() -> Vec<&'static str> {
    RIVALS.iter().map(|(name, _)| *name).chain(["writeahead", "Kafka"]).collect()
}
