//! ClientQuotaRecord, api key 14.

use crate::metadata::array::Array;
use crate::metadata::schema::schema;

schema! {
    /// Sets or removes one client quota of one entity.
    ClientQuotaRecord<'a> = 14, CLIENT_QUOTA_RECORD, versions 0..=0 {
        /// The parts of the entity.
        entity: Array<'a, EntityData<'a>>,
        /// Name of the quota, for example `producer_byte_rate`.
        key: &'a str,
        /// The value. It has no meaning if `remove` is true.
        value: f64,
        /// True if the quota is removed.
        remove: bool,
    }
}

schema! {
    /// One part of the entity that a quota is for.
    EntityData<'a> {
        /// `user`, `client-id`, or `ip`.
        entity_type: &'a str,
        /// Name of the entity. Null means the default entity.
        entity_name: Option<&'a str> = Some(""),
    }
}
