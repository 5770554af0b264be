//! Shows the tagged fields of control records that this build does not know.

use crate::tagged::UnknownTags;
use std::fmt;

/// Called with the path of an unknown tagged field (`voters[0].endpoints[1]`, empty for the message
/// itself), its tag, and its data.
pub type ControlTagVisitor<'v> = dyn FnMut(fmt::Arguments<'_>, u32, &[u8]) + 'v;

pub(super) fn show(path: fmt::Arguments<'_>, tags: &UnknownTags<'_>, visit: &mut ControlTagVisitor<'_>) {
    for (tag, data) in tags {
        visit(path, tag, data);
    }
}
