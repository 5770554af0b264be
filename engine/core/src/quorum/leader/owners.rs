//! Finds the ACL with a content, and the broker with a directory, without reading all of them.
//!
//! A claim is a pair: the hash of an ACL and its id, or a directory and its broker.
//!
//! Invariant: the index has each claim of the image. During an append, it also has claims that the append has
//! given up or may not get, so each answer is checked in the image. A refused append thus needs no undo.

use kraftlog_codecs::metadata::{AccessControlEntryRecord, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Acl, Broker, Image};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};

/// A record and an image have different types for an ACL, with the same fields.
macro_rules! content {
    ($acl:ident) => {
        (
            [$acl.resource_type, $acl.pattern_type, $acl.operation, $acl.permission_type],
            [&*$acl.resource_name, &*$acl.principal, &*$acl.host],
        )
    };
}

#[derive(Default)]
pub(super) struct Owners {
    /// The hash of a content, and the id of its ACL.
    acls: Claims<u64, Uuid>,
    /// A directory, and the id of its broker.
    directories: Claims<Uuid, i32>,
    hasher: RandomState,
}

/// Keys with their owners. In a log that others have written, a key can have several.
#[derive(Default)]
struct Claims<K, O> {
    all: BTreeSet<(K, O)>,
    /// Those that the current append may add or remove.
    unsure: Vec<(K, O)>,
}

impl Owners {
    pub(super) fn of(image: &Image) -> Owners {
        let mut owners = Owners::default();
        owners.acls.all = image.acls().iter().map(|(id, acl)| (hash(&owners.hasher, acl), *id)).collect();
        owners.directories.all = image.brokers().values().flat_map(claims_of).collect();
        owners
    }

    /// The id of an ACL that is equal to this one.
    pub(super) fn equal_acl(&self, image: &Image, record: &AccessControlEntryRecord<'_>) -> Option<Uuid> {
        let mut ids = self.acls.owners_from(self.hasher.hash_one(content!(record)), Uuid::ZERO);
        ids.find(|id| image.acls().get(id).is_some_and(|acl| content!(acl) == content!(record)))
    }

    pub(super) fn brokers_with(&self, image: &Image, directory: Uuid) -> impl Iterator<Item = i32> {
        self.directories
            .owners_from(directory, i32::MIN)
            .filter(move |id| has_directory(image, directory, *id))
    }

    /// To be called before the record is applied to `image`.
    #[inline]
    pub(super) fn note(&mut self, image: &Image, record: &MetadataRecord<'_>) {
        use MetadataRecord as R;
        match record {
            R::AccessControlEntry(acl) => self.acls.add_unsure((self.hasher.hash_one(content!(acl)), acl.id)),
            R::RemoveAccessControlEntry(removal) => {
                if let Some(acl) = image.acls().get(&removal.id) {
                    self.acls.add_unsure((hash(&self.hasher, acl), removal.id));
                }
            }
            R::RegisterBroker(broker) => self.note_directories(image, broker.broker_id, broker.log_dirs),
            R::BrokerRegistrationChange(change) => {
                self.note_directories(image, change.broker_id, change.log_dirs);
            }
            R::UnregisterBroker(broker) => self.note_directories(image, broker.broker_id, []),
            _ => {}
        }
    }

    /// To be called after each append, also after a refused one.
    pub(super) fn settle(&mut self, image: &Image) {
        self.acls.settle(|key, id| image.acls().get(&id).is_some_and(|acl| hash(&self.hasher, acl) == key));
        self.directories.settle(|directory, id| has_directory(image, directory, id));
    }

    pub(super) fn is_settled(&self) -> bool {
        self.acls.unsure.is_empty() && self.directories.unsure.is_empty()
    }

    fn note_directories(&mut self, image: &Image, id: i32, new: impl IntoIterator<Item = Uuid>) {
        let old = image.brokers().get(&id).into_iter().flat_map(claims_of);
        for claim in old.chain(new.into_iter().map(|directory| (directory, id))) {
            self.directories.add_unsure(claim);
        }
    }
}

impl<K: Ord + Copy, O: Ord + Copy> Claims<K, O> {
    fn owners_from(&self, key: K, lowest: O) -> impl Iterator<Item = O> {
        self.all.range((key, lowest)..).map_while(move |(other, owner)| (*other == key).then_some(*owner))
    }

    fn add_unsure(&mut self, claim: (K, O)) {
        self.all.insert(claim);
        self.unsure.push(claim);
    }

    fn settle(&mut self, holds: impl Fn(K, O) -> bool) {
        for (key, owner) in std::mem::take(&mut self.unsure) {
            if !holds(key, owner) {
                self.all.remove(&(key, owner));
            }
        }
    }
}

fn hash(hasher: &RandomState, acl: &Acl) -> u64 {
    hasher.hash_one(content!(acl))
}

fn claims_of(broker: &Broker) -> impl Iterator<Item = (Uuid, i32)> {
    broker.log_dirs.iter().map(|directory| (*directory, broker.id))
}

fn has_directory(image: &Image, directory: Uuid, id: i32) -> bool {
    image.brokers().get(&id).is_some_and(|broker| broker.log_dirs.contains(&directory))
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::metadata::RemoveAccessControlEntryRecord;
    use kraftlog_image::Replayer;

    #[test]
    fn a_removed_acl_and_a_refused_one_leave_no_claim() {
        let (mut owners, mut replayer) = (Owners::default(), Replayer::default());
        let [kept, refused] = [1, 2].map(|number| Uuid::from_halves(1, number));
        let acl = |id| MetadataRecord::from(AccessControlEntryRecord { id, ..Default::default() });
        let removal = RemoveAccessControlEntryRecord { id: kept, ..Default::default() }.into();

        for (record, is_applied, claims) in
            [(acl(kept), true, 1), (acl(refused), false, 1), (removal, true, 0)]
        {
            owners.note(replayer.image(), &record);
            if is_applied {
                let mut value = Vec::new();
                record.encode(0, &mut value).unwrap();
                replayer.apply_record(replayer.next_offset(), &value).unwrap();
            }

            owners.settle(replayer.image());
            assert_eq!(owners.acls.all.len(), claims);
        }
    }
}
