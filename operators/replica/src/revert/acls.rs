//! The ACLs of a plan. `access` judges their effects.

use super::target::Indexed;
use crate::wire::Alteration;
use kraftlog_core::image::{Acl, Image};

/// The highest code of a filter among resource types, operations, and permissions.
const ANY: i8 = 1;

/// The alterations for the selected ACLs that differ.
pub(super) fn alterations(earlier: &Image, live: &Image, selects: impl Fn(&Acl) -> bool) -> Vec<Alteration> {
    let (earlier, live) = (Indexed::new(earlier).acls, Indexed::new(live).acls);
    let mut all = Vec::new();

    for (is_missing, of, other) in [(true, &earlier, &live), (false, &live, &earlier)] {
        let mut differing =
            Vec::from_iter(of.difference(other).copied().filter(|acl| is_exact(acl) && selects(acl)));
        // The rights on the cluster may be those of this revert.
        differing.sort_by_key(|acl| (acl.resource_type == Acl::CLUSTER, *acl));

        let alteration = if is_missing { Alteration::CreateAcl } else { Alteration::DeleteAcl };
        all.extend(differing.into_iter().cloned().map(alteration));
    }
    all
}

/// Kafka stores no other ACL. In a request to remove one, the lower codes would match many.
fn is_exact(acl: &Acl) -> bool {
    acl.pattern_type >= Acl::LITERAL
        && [acl.resource_type, acl.operation, acl.permission_type].iter().all(|code| *code > ANY)
}
