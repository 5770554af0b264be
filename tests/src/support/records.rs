//! Encoded metadata records.

use kraftlog_codecs::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, ClusterIdRecord, EndTransactionRecord,
    FeatureLevelRecord, MetadataRecord,
};

pub fn value<'a>(record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
    let mut out = Vec::new();
    record.into().encode(0, &mut out).unwrap();
    out
}

pub fn version(level: i16) -> Vec<u8> {
    value(FeatureLevelRecord {
        name: "metadata.version",
        feature_level: level,
        ..FeatureLevelRecord::default()
    })
}

pub fn cluster_id(id: &str) -> Vec<u8> {
    value(ClusterIdRecord { cluster_id: id, ..ClusterIdRecord::default() })
}

pub fn begin() -> Vec<u8> {
    value(BeginTransactionRecord::default())
}

pub fn end() -> Vec<u8> {
    value(EndTransactionRecord::default())
}

pub fn abort() -> Vec<u8> {
    value(AbortTransactionRecord::default())
}
