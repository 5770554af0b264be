//! NoOpRecord, api key 20.

use crate::metadata::schema::schema;

schema! {
    /// Has no content and does not change the state. The active controller writes it every
    /// `metadata.max.idle.interval.ms` (500 ms by default, 0 means never), and once with an upgrade of
    /// kraft.version.
    NoOpRecord<'a> = 20, NO_OP_RECORD, versions 0..=0 {}
}
