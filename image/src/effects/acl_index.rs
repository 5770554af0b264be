//! Finds the ACLs that concern a resource or a principal, without a look at all others.

use super::access::{ANY_NAME, ANY_PRINCIPAL};
use crate::security::Acl;
use std::collections::{BTreeMap, BTreeSet};

/// The only resource of its type.
const CLUSTER_NAME: &str = "kafka-cluster";

/// The principal, the type of the resource, and its name or prefix. Each ACL is there with its principal, and also without one.
type Key<'a> = (Option<&'a str>, i8, &'a str);

#[derive(Debug)]
pub struct AclIndex<'a> {
    acls: BTreeMap<Key<'a>, Vec<&'a Acl>>,
    prefix_lens: BTreeSet<usize>,
}

/// The resources and the principals to which an ACL applies, or several ACLs at once.
#[derive(Debug, Clone, Copy)]
pub struct Scope<'a> {
    pub resource_type: i8,
    pub name: &'a str,
    /// The name `*` is the empty prefix.
    pub is_prefix: bool,
    /// `None` for all.
    pub principal: Option<&'a str>,
}

impl<'a> AclIndex<'a> {
    pub fn new(acls: impl IntoIterator<Item = &'a Acl>) -> AclIndex<'a> {
        let mut index = AclIndex { acls: BTreeMap::new(), prefix_lens: BTreeSet::new() };
        index.extend(acls);
        index
    }

    pub fn extend(&mut self, acls: impl IntoIterator<Item = &'a Acl>) {
        for acl in acls {
            let scope = Scope::of(acl);
            for principal in [None, Some(&*acl.principal)] {
                self.acls.entry((principal, acl.resource_type, scope.name)).or_default().push(acl);
            }
            self.prefix_lens.extend(scope.is_prefix.then_some(scope.name.len()));
        }
    }

    /// The ACLs that apply to a part of `scope`, each with that part.
    pub fn overlapping<'s>(&'s self, scope: Scope<'s>) -> impl Iterator<Item = (&'a Acl, Scope<'s>)> {
        let acls: &'s BTreeMap<Key<'s>, Vec<&'a Acl>> = &self.acls;
        let Scope { resource_type, name, is_prefix, principal } = scope;

        let of_principal = move |principal: Option<&'s str>| {
            let prefixes = self.prefix_lens.range(..name.len()).filter_map(move |len| name.get(..*len));
            let shorter = prefixes.filter_map(move |prefix| acls.get(&(principal, resource_type, prefix)));

            let is_inside = move |key: &Key<'s>| {
                let has_name = if is_prefix { key.2.starts_with(name) } else { key.2 == name };
                (key.0, key.1) == (principal, resource_type) && has_name
            };
            let others =
                acls.range((principal, resource_type, name)..).take_while(move |(key, _)| is_inside(key));
            others.map(|(_, acls)| acls).chain(shorter).flatten()
        };

        let principals = [principal].into_iter().chain(principal.map(|_| Some(ANY_PRINCIPAL)));
        principals.flat_map(of_principal).filter_map(move |acl| Some((*acl, scope.shared(Scope::of(acl))?)))
    }

    /// The ACLs of one resource. With a principal, only those that apply to it.
    pub fn on<'s>(
        &'s self,
        resource_type: i8,
        name: &'s str,
        principal: Option<&'s str>,
    ) -> impl Iterator<Item = &'a Acl> {
        self.overlapping(Scope { resource_type, name, is_prefix: false, principal }).map(|(acl, _)| acl)
    }

    /// True if no ACL applies to this resource. With `allow.everyone.if.no.acl.found`, everybody may use it.
    pub fn is_open(&self, resource_type: i8, name: &str) -> bool {
        !self.on(resource_type, name, None).any(|acl| acl.has_resource(resource_type, name))
    }

    /// True if an ACL has a name or a prefix that begins like this.
    fn has_name_from(&self, resource_type: i8, start: &str) -> bool {
        let acls: &BTreeMap<Key<'_>, _> = &self.acls;
        let next = acls.range((None, resource_type, start)..).next();
        next.is_some_and(|(key, _)| (key.0, key.1) == (None, resource_type) && key.2.starts_with(start))
    }

    pub fn has_principal(&self, principal: &str) -> bool {
        let acls: &BTreeMap<Key<'_>, _> = &self.acls;
        acls.range((Some(principal), i8::MIN, "")..).next().is_some_and(|(key, _)| key.0 == Some(principal))
    }
}

impl<'a> Scope<'a> {
    pub fn of(acl: &'a Acl) -> Scope<'a> {
        let is_prefix = acl.pattern_type == Acl::PREFIXED;
        let has_all = !is_prefix && acl.resource_name == ANY_NAME;

        Scope {
            resource_type: acl.resource_type,
            name: if has_all { "" } else { &acl.resource_name },
            is_prefix: is_prefix || has_all,
            principal: Some(&*acl.principal).filter(|principal| *principal != ANY_PRINCIPAL),
        }
    }

    pub fn of_everybody(self) -> Scope<'a> {
        Scope { principal: None, ..self }
    }

    pub fn has_name(self, name: &str) -> bool {
        if self.is_prefix { name.starts_with(self.name) } else { name == self.name }
    }

    /// The name of a resource that has, in each of the `states`, only the ACLs that all resources of this scope have. `None` if ACLs
    /// use up all names that are one character longer than the prefix.
    pub fn example_name(self, states: &[&AclIndex<'_>]) -> Option<String> {
        if !self.is_prefix {
            return Some(self.name.to_owned());
        }
        if self.resource_type == Acl::CLUSTER && self.has_name(CLUSTER_NAME) {
            return Some(CLUSTER_NAME.to_owned());
        }

        let endings = ('x'..='z').chain('0'..='9').chain('A'..='Z').chain('\u{c0}'..=char::MAX);
        let is_unused =
            |name: &String| states.iter().all(|state| !state.has_name_from(self.resource_type, name));
        endings.map(|ending| format!("{}{ending}", self.name)).find(is_unused)
    }

    /// What both have. They are of one type of resources.
    pub fn shared(self, other: Scope<'a>) -> Option<Scope<'a>> {
        let includes = |outer: Scope<'_>, inner: Scope<'_>| {
            outer.has_name(inner.name) && (outer.is_prefix || !inner.is_prefix)
        };
        let names =
            [(self, other), (other, self)].into_iter().find(|(outer, inner)| includes(*outer, *inner))?.1;

        match (self.principal, other.principal) {
            (Some(one), Some(other)) if one != other => None,
            (one, other) => Some(Scope { principal: one.or(other), ..names }),
        }
    }
}
