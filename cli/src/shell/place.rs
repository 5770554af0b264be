//! A node with its path, and the nodes that a pattern names from there.

use crate::state::names::printable;
use crate::state::tree::Node;
use regex_lite::Regex;
use std::rc::Rc;

/// A node of the tree. It knows its parent, because a name can contain `/`.
pub(super) struct Place<'a> {
    parent: Option<Rc<Place<'a>>>,
    pub(super) name: String,
    pub(super) node: Node<'a>,
}

impl<'a> Place<'a> {
    pub(super) fn root(node: Node<'a>) -> Rc<Self> {
        Rc::new(Place { parent: None, name: "/".to_owned(), node })
    }

    pub(super) fn path(&self) -> String {
        self.parent.as_ref().map_or_else(|| self.name.clone(), |parent| join(&parent.path(), &self.name))
    }

    pub(super) fn children(self: &Rc<Self>) -> Vec<Rc<Self>> {
        self.select(&|_| true)
    }

    /// The places that a path names. A name matches as it is, as it is printed, or by wildcards.
    pub(super) fn resolve(self: &Rc<Self>, path: &str) -> Vec<Rc<Self>> {
        if let Some(parent) = self.parent.as_ref().filter(|_| path.starts_with('/')) {
            return parent.resolve(path);
        }
        let mut places = vec![Rc::clone(self)];
        for part in path.split('/').filter(|part| !["", "."].contains(part)) {
            if part == ".." {
                places = places.into_iter().map(|place| place.parent.clone().unwrap_or(place)).collect();
                places.dedup_by(|a, b| Rc::ptr_eq(a, b));
                continue;
            }
            let pattern = wildcards(part);
            let matches = |name: &str| {
                name == part
                    || printable(name) == part
                    || pattern.as_ref().is_some_and(|pattern| pattern.is_match(name))
            };
            places = places.iter().flat_map(|place| place.select(&matches)).collect();
        }
        places
    }

    fn select(self: &Rc<Self>, is_wanted: &dyn Fn(&str) -> bool) -> Vec<Rc<Self>> {
        let children = self.node.children(is_wanted).into_iter();
        children.map(|(name, node)| Rc::new(Place { parent: Some(Rc::clone(self)), name, node })).collect()
    }
}

pub(super) fn join(path: &str, name: &str) -> String {
    if path == "/" { format!("/{name}") } else { format!("{path}/{name}") }
}

pub(super) fn has_wildcards(path: &str) -> bool {
    path.contains(['*', '?', '{'])
}

/// Kafka's wildcards are `*`, `?`, and `{a,b}`. Brackets are normal characters, unlike in the patterns of file names.
fn wildcards(part: &str) -> Option<Regex> {
    if !has_wildcards(part) {
        return None;
    }
    let (mut regex, mut is_in_group, mut chars) = (String::new(), false, part.chars());
    while let Some(c) = chars.next() {
        match (c, is_in_group) {
            ('*', _) => regex += ".*",
            ('?', _) => regex += ".",
            (',', true) => regex += "|",
            ('{', false) | ('}', true) => {
                regex += if is_in_group { ")" } else { "(?:" };
                is_in_group = !is_in_group;
            }
            ('\\', _) => regex += &regex_lite::escape(&chars.next()?.to_string()),
            _ => regex += &regex_lite::escape(&c.to_string()),
        }
    }
    Regex::new(&format!("(?s)^{regex}$")).ok()
}
