//! Encoded metadata records.

use kraftlog_codecs::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, ClusterIdRecord, EndTransactionRecord,
    FeatureLevelRecord, MetadataRecord,
};

pub(crate) fn value<'a>(record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut out = Vec::new();
    record.into().encode(0, &mut out).unwrap();
    out
}

pub(crate) fn version(level: i16) -> Vec<u8> {
    value(FeatureLevelRecord {
        name: "metadata.version",
        feature_level: level,
        ..FeatureLevelRecord::default()
    })
}

pub(crate) fn cluster_id(id: &str) -> Vec<u8> {
    value(ClusterIdRecord { cluster_id: id, ..ClusterIdRecord::default() })
}

pub(crate) fn begin() -> Vec<u8> {
    value(BeginTransactionRecord::default())
}

pub(crate) fn end() -> Vec<u8> {
    value(EndTransactionRecord::default())
}

pub(crate) fn abort() -> Vec<u8> {
    value(AbortTransactionRecord::default())
}
