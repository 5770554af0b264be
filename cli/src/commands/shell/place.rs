//! A node with its path, and the nodes that a pattern names from there.

use crate::options::wildcards::Pattern;
use crate::views::state::tree::Node;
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

    /// The places that a path names.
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
            let pattern = Pattern::new(part);
            places = places.iter().flat_map(|place| place.select(&|name| pattern.matches(name))).collect();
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
