//! Kafka's text for the records that `format` writes.

use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_core::format::FormatPlan;

/// The text of `BootstrapMetadata.toString`, without the keys of SCRAM users: a reader of a console log
/// could use them to impersonate a server or to try passwords.
pub(crate) fn bootstrap_metadata(plan: &FormatPlan) -> String {
    let decoded = plan.records().iter().filter_map(|value| MetadataRecord::decode(value).ok());
    let records: Vec<String> = decoded
        .map(|framed| format!("ApiMessageAndVersion({} at version {})", text(&framed.record), framed.version))
        .collect();
    format!(
        "Bootstrap metadata: BootstrapMetadata(records=[{}], metadataVersionLevel={}, source=format command)",
        records.join(", "),
        plan.metadata_version().0
    )
}

fn text(record: &MetadataRecord<'_>) -> String {
    match record {
        MetadataRecord::FeatureLevel(feature) => {
            format!("FeatureLevelRecord(name='{}', featureLevel={})", feature.name, feature.feature_level)
        }
        MetadataRecord::ClusterId(record) => {
            format!("ClusterIdRecord(clusterId='{}')", record.cluster_id.escape_debug())
        }
        MetadataRecord::UserScramCredential(user) => format!(
            "UserScramCredentialRecord(name='{}', mechanism={}, salt=(redacted), storedKey=(redacted), \
             serverKey=(redacted), iterations={})",
            user.name.escape_debug(),
            user.mechanism,
            user.iterations
        ),
        MetadataRecord::NoOp(_) => "NoOpRecord()".to_owned(),
        // Every other record could contain a secret.
        other => format!("{}(redacted)", other.type_name().unwrap_or("UNKNOWN")),
    }
}
