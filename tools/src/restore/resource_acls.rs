//! Which resources of a state have no ACL. With `allow.everyone.if.no.acl.found`, everybody may use these.

use kraftlog_image::{Acl, Image};
use std::collections::HashMap;

/// One ACL for each name and prefix. That is enough to see whether a resource has any.
pub(super) struct ResourceAcls<'a>(HashMap<Pattern<'a>, &'a Acl>);

#[derive(PartialEq, Eq, Hash)]
struct Pattern<'a> {
    resource_type: i8,
    text: &'a str,
    is_prefix: bool,
}

impl<'a> ResourceAcls<'a> {
    pub(super) fn of(image: &'a Image) -> ResourceAcls<'a> {
        let pattern = |acl: &'a Acl| Pattern {
            resource_type: acl.resource_type,
            text: &acl.resource_name,
            is_prefix: acl.pattern_type == Acl::PREFIXED,
        };
        ResourceAcls(image.acls().values().map(|acl| (pattern(acl), acl)).collect())
    }

    /// True if no ACL applies to this resource.
    pub(super) fn is_open(&self, resource_type: i8, name: &str) -> bool {
        let prefixes = (0..=name.len()).filter_map(|len| Some((name.get(..len)?, true)));
        let candidates = prefixes.chain([(name, false), ("*", false)]);

        !candidates
            .filter_map(|(text, is_prefix)| self.0.get(&Pattern { resource_type, text, is_prefix }))
            .any(|acl| acl.has_resource(resource_type, name))
    }
}
