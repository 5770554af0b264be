//! The text for the end of a suspension. Thousands of topics get the same few changes, so each change has one line with its topics.

use super::items::{Items, Row};
use crate::base::exit::Failure;
use crate::base::output::Output;
use crate::views::sentences::values::{Count, Name};
use kraftlog_replica::revert::Alteration;
use std::collections::BTreeMap;

/// JSON has all topics.
const NAMES_MAX: usize = 5;

/// What the rows of one line have in common. What is done comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Group<'a> {
    is_left: bool,
    status: &'a str,
    change: String,
    marks: String,
    more_lines: Vec<String>,
}

pub(super) fn print_grouped(rows: &[Row<'_>], items: &Items<'_>, out: &mut Output) -> Result<(), Failure> {
    let mut groups: BTreeMap<Group<'_>, Vec<&str>> = BTreeMap::new();
    for row in rows {
        let Alteration::Config { resource, .. } = &row.item.alteration else { continue };
        let group = Group {
            is_left: !matches!(row.status, "done" | "planned"),
            status: row.status,
            change: items.config_change(row.item).unwrap_or_default(),
            marks: items.marks(row),
            more_lines: items.more_lines(row),
        };
        groups.entry(group).or_default().push(&resource.name);
    }

    for (Group { status, change, marks, more_lines, .. }, topics) in groups {
        let mut names = Vec::from_iter(topics.iter().take(NAMES_MAX).map(|name| Name(name).to_string()));
        names.extend((topics.len() > NAMES_MAX).then(|| "...".to_owned()));

        let count = Count(topics.len(), "topic");
        out.line(format_args!("  {status:7}  {change}: {count} ({}){marks}", names.join(", ")))?;
        more_lines.iter().try_for_each(|line| out.line(format_args!("           {line}")))?;
    }
    Ok(())
}
