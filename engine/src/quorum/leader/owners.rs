//! Finds the ACL with a content, and the broker with a directory, without reading all of them.
//!
//! A claim is a pair: the hash of an ACL and its id, or a directory and its broker.
//!
//! Invariant: the index has each claim of the image. During an append, it also has claims that the append has
//! given up or may not get, so each answer is checked in the image. A refused append thus needs no undo.
//!
//! There can be many ACLs, and most leaders change none. So their claims are collected at the first record that adds or
//! removes one. No ACL has changed before it, so a refused append returns to the same ACLs.

use kraftlog_codecs::metadata::{AccessControlEntryRecord, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::internal::prefetched_acls;
use kraftlog_image::{Acl, Broker, Image};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::OnceLock;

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
    acls: OnceLock<Claims<u64, Uuid>>,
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
        owners.directories.all = image.brokers().values().flat_map(claims_of).collect();
        owners
    }

    /// The id of an ACL that is equal to this one.
    pub(super) fn equal_acl(&self, image: &Image, record: &AccessControlEntryRecord<'_>) -> Option<Uuid> {
        let mut ids = self.acls(image).owners_from(self.hasher.hash_one(content!(record)), Uuid::ZERO);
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
            R::AccessControlEntry(acl) => self.note_acl(image, self.hasher.hash_one(content!(acl)), acl.id),
            R::RemoveAccessControlEntry(removal) => {
                if let Some(acl) = image.acls().get(&removal.id) {
                    self.note_acl(image, hash(&self.hasher, acl), removal.id);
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
        if let Some(acls) = self.acls.get_mut() {
            acls.settle(|key, id| image.acls().get(&id).is_some_and(|acl| hash(&self.hasher, acl) == key));
        }
        self.directories.settle(|directory, id| has_directory(image, directory, id));
    }

    pub(super) fn is_settled(&self) -> bool {
        self.acls.get().is_none_or(|acls| acls.unsure.is_empty()) && self.directories.unsure.is_empty()
    }

    fn acls(&self, image: &Image) -> &Claims<u64, Uuid> {
        self.acls.get_or_init(|| {
            let mut claims =
                Vec::from_iter(prefetched_acls(image).map(|(id, acl)| (hash(&self.hasher, acl), *id)));
            // The set would sort them too, but more slowly.
            claims.sort_unstable_by_key(|(key, _)| *key);
            Claims { all: BTreeSet::from_iter(claims), unsure: Vec::new() }
        })
    }

    fn note_acl(&mut self, image: &Image, key: u64, id: Uuid) {
        self.acls(image);
        self.acls.get_mut().expect("the claims were collected").add_unsure((key, id));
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
            assert_eq!(owners.acls(replayer.image()).all.len(), claims);
        }
    }

    #[test]
    fn the_first_acl_record_collects_the_claims_that_a_refused_removal_needs() {
        let acl = AccessControlEntryRecord { id: Uuid::from_halves(1, 1), ..Default::default() };
        let (mut replayer, mut value) = (Replayer::default(), Vec::new());
        MetadataRecord::from(acl).encode(0, &mut value).unwrap();
        replayer.apply_record(0, &value).unwrap();
        let (with_acl, without_acl) = (replayer.image(), &Image::default());

        let mut owners = Owners::of(with_acl);
        assert!(owners.acls.get().is_none());

        owners.note(with_acl, &RemoveAccessControlEntryRecord { id: acl.id, ..Default::default() }.into());
        assert_eq!(owners.equal_acl(without_acl, &acl), None);

        owners.settle(with_acl);
        assert_eq!(owners.equal_acl(with_acl, &acl), Some(acl.id));
    }
}
