//! FeatureLevelRecord, api key 12.

use crate::metadata::schema::schema;

schema! {
    /// Sets the finalized level of one feature. The first record of every log and of every snapshot is the
    /// one for `metadata.version`, so this record must always have version 0. Up to Kafka 3.2, the same key
    /// and version had two fields for the level (minimum and maximum). Kafka 3.3 and later cannot read such
    /// logs.
    FeatureLevelRecord<'a> = 12, FEATURE_LEVEL_RECORD, versions 0..=0 {
        /// Name of the feature, for example `metadata.version`. Never `kraft.version`.
        name: &'a str,
        /// The level. 0 removes the feature.
        feature_level: i16,
    }
}
