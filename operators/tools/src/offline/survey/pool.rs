//! The replicas of a partition mostly have the same name and the same epochs. A large cluster needs them only once.

use super::content::{ReplicaEpoch, Survey};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

/// Lets the surveys of a cluster share their memory. With three replicas, that saves a quarter of it.
#[derive(Debug, Default)]
pub struct SurveyPool(HashMap<Arc<str>, Arc<[ReplicaEpoch]>>);

impl SurveyPool {
    /// Call this for each survey when it was read. Its content does not change, and the pool can be dropped after the last one.
    pub fn share(&mut self, survey: &mut Survey) {
        for dir in &mut survey.directories {
            dir.replicas.shrink_to_fit();
            for replica in &mut dir.replicas {
                match self.0.entry(Arc::clone(&replica.name)) {
                    Entry::Vacant(free) => drop(free.insert(Arc::clone(&replica.epochs))),
                    Entry::Occupied(known) => {
                        replica.name = Arc::clone(known.key());
                        if *known.get() == replica.epochs {
                            replica.epochs = Arc::clone(known.get());
                        }
                    }
                }
            }
        }
    }
}
