//! The ACLs of an image, by their ids and by their contents. A leader needs the second to refuse an equal ACL. Each node keeps it, so
//! that a new leader has nothing to build.
//!
//! Invariant: `by_id` and `ids` contain the same ACLs.

use crate::hash_index::{Entry, HashIndex, hash_of};
use crate::map::Map;
use crate::security::Acl;
use kraftlog_codecs::metadata::AccessControlEntryRecord;
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::sync::Arc;

/// A record and an image have different types for an ACL, with the same fields.
macro_rules! content {
    ($acl:ident) => {
        (
            i32::from_ne_bytes(
                [$acl.resource_type, $acl.pattern_type, $acl.operation, $acl.permission_type]
                    .map(i8::cast_unsigned),
            ),
            &*$acl.resource_name,
            &*$acl.principal,
            &*$acl.host,
        )
    };
}

#[derive(Clone, Default)]
pub(crate) struct Acls {
    pub(crate) by_id: Map<Uuid, Acl>,
    pub(crate) ids: HashIndex,
}

impl Acls {
    /// The lowest id of the ACLs that are equal to this one.
    pub(crate) fn equal_to(&self, record: &AccessControlEntryRecord<'_>) -> Option<Uuid> {
        let wanted = content!(record);
        self.ids
            .find(hash_of(wanted), |id| self.by_id.get(&id).filter(|acl| content!(acl) == wanted).map(|_| id))
    }

    /// Adds or replaces an ACL.
    pub(crate) fn insert(&mut self, id: Uuid, acl: Arc<Acl>) {
        let entry = entry_of(id, &acl);
        if let Some(old) = self.by_id.0.insert(id, acl) {
            self.ids.remove(entry_of(id, &old));
        }
        self.ids.insert(entry);
    }

    pub(crate) fn remove(&mut self, id: Uuid) -> Option<Arc<Acl>> {
        self.by_id.remove(&id).inspect(|old| self.ids.remove(entry_of(id, old)))
    }
}

pub(crate) fn entry_of(id: Uuid, acl: &Acl) -> Entry {
    Entry::new(hash_of(content!(acl)), id)
}

impl PartialEq for Acls {
    fn eq(&self, other: &Acls) -> bool {
        self.by_id == other.by_id
    }
}

impl Eq for Acls {}

impl fmt::Debug for Acls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.by_id.fmt(f)
    }
}
