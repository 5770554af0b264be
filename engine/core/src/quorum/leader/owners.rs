//! Finds the broker with a directory, without reading all of them. A claim is a directory and the id of its broker.
//!
//! Invariant: the index has each claim of the image. During an append, it also has claims that the append has
//! given up or may not get, so each answer is checked in the image. A refused append thus needs no undo.

use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{Broker, Image};
use std::collections::BTreeSet;

pub(super) struct Owners {
    /// In a log that others have written, a directory can have several.
    claims: BTreeSet<(Uuid, i32)>,
    /// Those that the current append may add or remove.
    unsure: Vec<(Uuid, i32)>,
}

impl Owners {
    pub(super) fn of(image: &Image) -> Owners {
        Owners { claims: image.brokers().values().flat_map(claims_of).collect(), unsure: Vec::new() }
    }

    pub(super) fn brokers_with(&self, image: &Image, directory: Uuid) -> impl Iterator<Item = i32> {
        let ids = self.claims.range((directory, i32::MIN)..=(directory, i32::MAX)).map(|(_, id)| *id);
        ids.filter(move |id| has_directory(image, directory, *id))
    }

    /// To be called before the record is applied to `image`.
    #[inline]
    pub(super) fn note(&mut self, image: &Image, record: &MetadataRecord<'_>) {
        use MetadataRecord as R;
        match record {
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
        for (directory, id) in std::mem::take(&mut self.unsure) {
            if !has_directory(image, directory, id) {
                self.claims.remove(&(directory, id));
            }
        }
    }

    pub(super) fn is_settled(&self) -> bool {
        self.unsure.is_empty()
    }

    fn note_directories(&mut self, image: &Image, id: i32, new: impl IntoIterator<Item = Uuid>) {
        let old = image.brokers().get(&id).into_iter().flat_map(claims_of);
        for claim in old.chain(new.into_iter().map(|directory| (directory, id))) {
            self.claims.insert(claim);
            self.unsure.push(claim);
        }
    }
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
    use kraftlog_codecs::metadata::{ArrayBuf, RegisterBrokerRecord, UnregisterBrokerRecord};
    use kraftlog_image::Replayer;

    #[test]
    fn a_removed_broker_and_a_refused_one_leave_no_claim() {
        let (mut owners, mut replayer) = (Owners::of(&Image::default()), Replayer::default());
        let directories = ArrayBuf::of([Uuid::from_halves(1, 1)]).unwrap();
        let log_dirs = directories.array();
        let broker = |broker_id| {
            MetadataRecord::from(RegisterBrokerRecord { broker_id, log_dirs, ..Default::default() })
        };
        let removal = UnregisterBrokerRecord { broker_id: 1, ..Default::default() }.into();

        for (record, is_applied, claims) in [(broker(1), true, 1), (broker(2), false, 1), (removal, true, 0)]
        {
            owners.note(replayer.image(), &record);
            if is_applied {
                let mut value = Vec::new();
                record.encode(record.highest_version(), &mut value).unwrap();
                replayer.apply_record(replayer.next_offset(), &value).unwrap();
            }

            owners.settle(replayer.image());
            assert_eq!(owners.claims.len(), claims);
        }
    }
}
