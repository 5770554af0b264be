//! The decision of Kafka's `StandardAuthorizer` for a principal that is not in `super.users`.

use crate::security::Acl;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

pub(super) const ANY_NAME: &str = "*";
pub(super) const ANY_PRINCIPAL: &str = "User:*";

/// Kafka's codes of operations.
const ALL: i8 = 2;
const READ: i8 = 3;
const WRITE: i8 = 4;
const DELETE: i8 = 6;
const ALTER: i8 = 7;
const DESCRIBE: i8 = 8;
const DESCRIBE_CONFIGS: i8 = 10;
const ALTER_CONFIGS: i8 = 11;

/// What a client wants to do. The numbers are those of an [`Acl`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct AccessRequest {
    /// For example `User:alice`.
    pub principal: String,
    /// The address of the client.
    pub host: IpAddr,
    /// Read, write, and so on.
    pub operation: i8,
    /// Topic, group, cluster, and so on.
    pub resource_type: i8,
    /// The whole name of the resource.
    pub resource_name: String,
}

/// What the ACLs say about a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Access {
    /// An ACL allows it, and none denies it.
    Allowed,
    /// An ACL denies it, or the resource has ACLs and none allows it.
    Denied,
    /// The resource has no ACL, so `allow.everyone.if.no.acl.found` in the file of the node decides.
    NoAcl,
}

/// The addresses to which the host of an ACL applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct HostRange {
    /// The lowest one.
    pub first: IpAddr,
    /// The highest one. It is of the same family.
    pub last: IpAddr,
}

/// Decides a request. A denial is stronger than any permission.
pub fn access<'a>(acls: impl IntoIterator<Item = &'a Acl>, request: &AccessRequest) -> Access {
    let mut result = Access::NoAcl;

    for acl in acls.into_iter().filter(|acl| acl.has_resource(request.resource_type, &request.resource_name))
    {
        match (acl.matches(request), acl.permission_type == Acl::DENY) {
            (true, true) => return Access::Denied,
            (true, false) => result = Access::Allowed,
            (false, _) if result == Access::NoAcl => result = Access::Denied,
            (false, _) => {}
        }
    }
    result
}

impl AccessRequest {
    /// The operation that reads records.
    pub const READ: i8 = READ;

    /// A request with these fields.
    pub fn new(
        principal: impl Into<String>,
        host: IpAddr,
        operation: i8,
        resource_type: i8,
        resource_name: impl Into<String>,
    ) -> AccessRequest {
        AccessRequest {
            principal: principal.into(),
            host,
            operation,
            resource_type,
            resource_name: resource_name.into(),
        }
    }
}

impl Access {
    /// The result on a node with this value of `allow.everyone.if.no.acl.found`.
    pub fn is_granted(self, allows_everyone: bool) -> bool {
        self == Access::Allowed || (self == Access::NoAcl && allows_everyone)
    }
}

impl Acl {
    /// True if it applies to this resource, by its name, by a prefix, or by `*`.
    ///
    /// As in Kafka, `*` does not apply to a longer name that begins with `*`, which a group can have.
    pub fn has_resource(&self, resource_type: i8, name: &str) -> bool {
        self.resource_type == resource_type
            && match self.pattern_type {
                Acl::PREFIXED => name.starts_with(&self.resource_name),
                _ => {
                    self.resource_name == name
                        || (self.resource_name == ANY_NAME && !name.starts_with(ANY_NAME))
                }
            }
    }

    /// True if it allows or denies this request.
    pub fn matches(&self, request: &AccessRequest) -> bool {
        (*self.principal == *request.principal || *self.principal == *ANY_PRINCIPAL)
            && self.has_operation(request.operation)
            && self.has_resource(request.resource_type, &request.resource_name)
            && (*self.host == *ANY_NAME
                || HostRange::of(&self.host).is_some_and(|hosts| hosts.has(request.host)))
    }

    /// A permission implies the one to describe its subject. A denial implies nothing.
    fn has_operation(&self, operation: i8) -> bool {
        let implies_it = matches!(
            (self.operation, operation),
            (READ | WRITE | DELETE | ALTER, DESCRIBE) | (ALTER_CONFIGS, DESCRIBE_CONFIGS)
        );
        self.operation == ALL
            || self.operation == operation
            || (implies_it && self.permission_type != Acl::DENY)
    }
}

impl HostRange {
    /// For an address or a CIDR block. `None` for `*`, and for a text that matches no client, such as the name of a host.
    pub fn of(host: &str) -> Option<HostRange> {
        let Some((address, bits)) = host.split_once('/') else {
            let address = host.parse().ok().filter(|address| java_text(*address) == host)?;
            return Some(HostRange { first: address, last: address });
        };

        // Java reads `-0` as 0.
        let bits = u32::try_from(bits.parse::<i32>().ok()?).ok()?;
        match address_of_block(address)? {
            IpAddr::V4(address) if bits <= u32::BITS => {
                let (address, rest) = (address.to_bits(), u32::MAX.checked_shr(bits).unwrap_or(0));
                Some(HostRange {
                    first: IpAddr::V4((address & !rest).into()),
                    last: IpAddr::V4((address | rest).into()),
                })
            }
            IpAddr::V6(address) if bits <= u128::BITS => {
                let (address, rest) = (address.to_bits(), u128::MAX.checked_shr(bits).unwrap_or(0));
                Some(HostRange {
                    first: IpAddr::V6((address & !rest).into()),
                    last: IpAddr::V6((address | rest).into()),
                })
            }
            _ => None,
        }
    }

    /// For Java, a client with a mapped address such as `::ffff:10.0.0.1` has an IPv4 address.
    fn has(self, host: IpAddr) -> bool {
        (self.first..=self.last).contains(&host.to_canonical())
    }
}

/// Kafka takes more forms than Rust does: zeros before a number, and brackets and a zone for IPv6.
fn address_of_block(text: &str) -> Option<IpAddr> {
    if !text.contains(':') {
        let numbers: Vec<u8> = text.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
        return Some(Ipv4Addr::from(<[u8; 4]>::try_from(numbers).ok()?).into());
    }

    let text = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let text = text.split_once('%').map_or(text, |(address, _zone)| address);
    let groups = Vec::from_iter(text.split(':').map(without_leading_zeros));
    groups.join(":").parse::<Ipv6Addr>().ok().map(IpAddr::V6)
}

fn without_leading_zeros(mut group: &str) -> &str {
    while let Some(rest) =
        group.strip_prefix('0').filter(|rest| rest.starts_with(|c: char| c.is_ascii_hexdigit()))
    {
        group = rest;
    }
    group
}

/// Kafka compares texts, and Java writes all groups of an IPv6 address.
fn java_text(address: IpAddr) -> String {
    match address {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address.segments().map(|group| format!("{group:x}")).join(":"),
    }
}
