//! The ACLs of a plan. No step of it grants access that neither of the two states grants.

use super::target::Indexed;
use crate::wire::Alteration;
use kraftlog::image::{Acl, Image};

/// The highest code of a filter among resource types, operations, and permissions.
const ANY: i8 = 1;

/// The selected alterations, each with an ACL that is not selected and without whose change it would open too much.
pub(super) fn alterations(
    earlier: &Image,
    live: &Image,
    selects: impl Fn(&Acl) -> bool,
) -> Vec<(Alteration, Option<Acl>)> {
    let (earlier, live) = (Indexed::new(earlier).acls, Indexed::new(live).acls);
    let mut all = Vec::new();
    for (is_missing, of, other) in [(true, &earlier, &live), (false, &live, &earlier)] {
        let mut differing = Vec::from_iter(of.difference(other).copied().filter(|acl| is_exact(acl)));
        // The rights on the cluster may be those of this revert.
        differing.sort_by_key(|acl| (acl.resource_type == Acl::CLUSTER, *acl));
        let (selected, mut others): (Vec<_>, Vec<_>) = differing.into_iter().partition(|acl| selects(acl));
        // Access opens with a new permission, and with the removal of a denial.
        let opens = |acl: &Acl| is_missing != (acl.permission_type == Acl::DENY);
        others.retain(|acl| !opens(acl));
        for acl in selected {
            let needed =
                others.iter().find(|other| opens(acl) && overlap(acl, other)).map(|other| (*other).clone());
            let alteration = if is_missing { Alteration::CreateAcl } else { Alteration::DeleteAcl };
            all.push((alteration(acl.clone()), needed));
        }
    }
    all
}

/// True if both may apply to one principal and one resource.
fn overlap(one: &Acl, other: &Acl) -> bool {
    let has_name = |acl: &Acl, name: &str| match acl.pattern_type {
        Acl::PREFIXED => name.starts_with(&acl.resource_name),
        _ => acl.resource_name == name || acl.resource_name == "*",
    };
    one.resource_type == other.resource_type
        && (has_name(one, &other.resource_name) || has_name(other, &one.resource_name))
        && (one.principal == other.principal || one.principal == "User:*" || other.principal == "User:*")
}

/// Kafka stores no other ACL. In a request to remove one, the lower codes would match many.
fn is_exact(acl: &Acl) -> bool {
    acl.pattern_type >= Acl::LITERAL
        && [acl.resource_type, acl.operation, acl.permission_type].iter().all(|code| *code > ANY)
}
