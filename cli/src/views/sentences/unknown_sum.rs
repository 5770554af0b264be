//! One line for all records between two other lines that this build does not know.
//!
//! Such a record may be about anything, so no selection leaves it out. A log can have any number of them.

use super::at::At;
use super::values::Count;
use std::fmt::{self, Display, Formatter};

/// A line names this many types, and only counts the records of the others.
const TYPES_MAX: usize = 8;

pub(super) struct UnknownSum {
    pub(super) first: At,
    /// In the order in which they appear.
    types: Vec<(i16, Records)>,
    others: Option<Records>,
}

#[derive(Clone, Copy)]
struct Records {
    count: u64,
    first_offset: i64,
    last_offset: i64,
}

impl UnknownSum {
    /// An empty sum, whose first record is at this place.
    pub(super) fn at(first: At) -> UnknownSum {
        UnknownSum { first, types: Vec::new(), others: None }
    }

    pub(super) fn count(&mut self, api_key: i16, offset: i64) {
        let none = Records { count: 0, first_offset: offset, last_offset: offset };
        if self.types.len() < TYPES_MAX && self.types.iter().all(|(known, _)| *known != api_key) {
            self.types.push((api_key, none));
        }

        let records = match self.types.iter_mut().find(|(known, _)| *known == api_key) {
            Some((_, records)) => records,
            None => self.others.get_or_insert(none),
        };
        records.count += 1;
        records.last_offset = offset;
    }
}

impl Display for UnknownSum {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let named = self.types.iter().map(|(api_key, records)| records.text(&format!("type {api_key}")));
        let parts = Vec::from_iter(named.chain(self.others.map(|records| records.text("other types"))));

        write!(f, "changes are missing, because this build does not know {}", parts.join(", "))
    }
}

impl Records {
    fn text(&self, types: &str) -> String {
        let Records { count, first_offset, last_offset } = *self;
        let offsets = match count {
            1 => format!("offset {first_offset}"),
            _ => format!("offsets {first_offset} to {last_offset}"),
        };
        format!("{} of {types} ({offsets})", Count(count, "record"))
    }
}
