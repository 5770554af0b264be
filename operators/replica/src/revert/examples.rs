//! A few requests that stand for all requests in a scope.
//!
//! An effect needs a request to which certain ACLs apply, and others do not. Of the requests to which the first ones apply, the one
//! with a name and a principal that no ACL has meets the fewest others. So only hosts and operations must be tried one by one.

use kraftlog_core::image::effects::internal::{AclIndex, OPERATIONS, Scope};
use kraftlog_core::image::effects::{AccessRequest, HostRange};
use kraftlog_core::image::{Acl, Image, Topic};
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// A topic that exists is a better example, but is not needed to find an effect.
const TOPICS_MAX: usize = 4;

pub(super) struct Examples<'a> {
    /// The ACLs of both states.
    states: [&'a AclIndex<'a>; 2],
    /// Sorted.
    topics: Vec<&'a str>,
    other_principal: String,
}

impl<'a> Examples<'a> {
    pub(super) fn new(states: [&'a AclIndex<'a>; 2], live: &'a Image) -> Examples<'a> {
        let mut topics = Vec::from_iter(live.topics().iter().map(Topic::name));
        topics.sort_unstable();

        let (mut other_principal, mut number) = ("User:anybody".to_owned(), 1);
        while states.iter().any(|state| state.has_principal(&other_principal)) {
            number += 1;
            other_principal = format!("User:anybody{number}");
        }
        Examples { states, topics, other_principal }
    }

    /// The names of some resources in `scope`. The last one has only the ACLs that all of them have.
    pub(super) fn names(&self, scope: Scope<'_>) -> Vec<String> {
        let has_topics = scope.is_prefix && scope.resource_type == Acl::TOPIC;
        let topics = if has_topics { &self.topics[..] } else { &[] };
        let topics = topics[topics.partition_point(|name| *name < scope.name)..].iter().take(TOPICS_MAX);
        let topics = topics.filter(|name| scope.has_name(name)).map(|name| (*name).to_owned());

        topics.chain(scope.example_name(&self.states)).collect()
    }

    /// A request in `scope` that all of `acls` match, and that passes `test`.
    pub(super) fn find(
        &self,
        scope: Scope<'_>,
        acls: &[&Acl],
        test: impl Fn(&AccessRequest) -> bool,
    ) -> Option<AccessRequest> {
        let principal = scope.principal.unwrap_or(&self.other_principal);
        let mut operations = Vec::from_iter(OPERATIONS);
        operations.extend(acls.iter().map(|acl| acl.operation).filter(|code| code > OPERATIONS.end()));

        for name in self.names(scope) {
            let hosts = self.hosts(scope.resource_type, &name, principal);
            let mut request = AccessRequest::new(principal, hosts[0], 0, scope.resource_type, name);

            for host in hosts {
                for operation in &operations {
                    (request.host, request.operation) = (host, *operation);
                    if acls.iter().all(|acl| acl.matches(&request)) && test(&request) {
                        return Some(request);
                    }
                }
            }
        }
        None
    }

    /// The first address of each range in which no ACL begins or ends.
    fn hosts(&self, resource_type: i8, name: &str, principal: &str) -> Vec<IpAddr> {
        let acls = self.states.iter().flat_map(|state| state.on(resource_type, name, Some(principal)));
        let ranges = acls.filter_map(|acl| HostRange::of(&acl.host));
        let borders =
            BTreeSet::from_iter(ranges.flat_map(|range| [Some(range.first), after(range.last)]).flatten());

        let other_family = (!borders.is_empty()).then_some(Ipv6Addr::UNSPECIFIED.into());
        [Ipv4Addr::UNSPECIFIED.into()].into_iter().chain(borders).chain(other_family).collect()
    }
}

fn after(address: IpAddr) -> Option<IpAddr> {
    Some(match address {
        IpAddr::V4(address) => IpAddr::V4(address.to_bits().checked_add(1)?.into()),
        IpAddr::V6(address) => IpAddr::V6(address.to_bits().checked_add(1)?.into()),
    })
}
