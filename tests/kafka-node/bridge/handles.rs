//! Java names our objects by numbers. A wrong number is a panic, and never a wrong address.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// The number that no object has.
pub(crate) const NO_HANDLE: i64 = 0;

/// The objects of one type. The table is not locked while one of them is used.
pub(crate) struct Handles<T>(Mutex<BTreeMap<i64, Arc<T>>>);

impl<T> Handles<T> {
    pub(crate) const fn new() -> Handles<T> {
        Handles(Mutex::new(BTreeMap::new()))
    }

    pub(crate) fn add(&self, object: T) -> i64 {
        static NEXT: AtomicI64 = AtomicI64::new(NO_HANDLE + 1);

        let handle = NEXT.fetch_add(1, Ordering::Relaxed);
        self.0.lock().insert(handle, Arc::new(object));
        handle
    }

    pub(crate) fn get(&self, handle: i64) -> Arc<T> {
        Arc::clone(self.0.lock().get(&handle).expect("an object has this handle"))
    }

    pub(crate) fn take(&self, handle: i64) -> T {
        let object = self.0.lock().remove(&handle).expect("an object has this handle");
        Arc::into_inner(object).expect("no other thread uses the object")
    }
}
