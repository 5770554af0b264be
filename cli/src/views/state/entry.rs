//! The content of a file of the tree: the text of kafka-metadata-shell, and the same as JSON.

use super::names::{
    OPERATIONS, PATTERNS, PERMISSIONS, PROTOCOLS, RECOVERY_STATES, RESOURCES, migration_state, word,
};
use crate::base::clock::utc;
use crate::base::secrets::{REDACTED, Secrets};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::metadata::Array;
use kraftlog_image::{
    Acl, Broker, Controller, DelegationToken, Listener, Partition, Provenance, Quota, ScramCredential,
};
use serde::Serialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// A value in both formats. Control characters are not escaped yet.
pub(crate) struct Entry {
    pub(crate) text: String,
    pub(crate) json: Value,
}

#[derive(Serialize)]
struct ProvenanceView {
    offset: i64,
    epoch: i32,
    timestamp: i64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TokenView<'a> {
    token_id: &'a str,
    owner: &'a str,
    token_requester: &'a str,
    renewers: &'a [String],
    issue_timestamp: i64,
    max_timestamp: i64,
    expiry_timestamp: i64,
}

#[derive(Serialize)]
struct LevelsView {
    min: i16,
    max: i16,
}

impl Entry {
    /// For a value whose text has another form than its JSON.
    fn new(text: String, view: &impl Serialize) -> Entry {
        Entry { text, json: serde_json::to_value(view).expect("a view has only numbers and texts") }
    }
}

/// A number or a bool.
pub(super) fn scalar(value: impl ToString + Into<Value>) -> Entry {
    Entry { text: value.to_string(), json: value.into() }
}

pub(super) fn text(value: impl ToString) -> Entry {
    scalar(value.to_string())
}

pub(super) fn metadata_version(version: Option<MetadataVersion>) -> Entry {
    optional(version.map(|version| version.to_string()))
}

pub(crate) fn migration(state: i8) -> Entry {
    text(migration_state(state))
}

pub(super) fn provenance(provenance: Provenance) -> Entry {
    let Provenance { end_offset, epoch, timestamp_ms, .. } = provenance;
    let offset = end_offset - 1;

    let text = format!("offset {offset}, epoch {epoch}, time {}", utc(timestamp_ms));
    Entry::new(text, &ProvenanceView { offset, epoch, timestamp: timestamp_ms })
}

pub(crate) fn quota(Quota(value): Quota) -> Entry {
    let mut java = Vec::new();
    kraftlog_codecs::json::put_f64(&mut java, value);
    let entry = text(String::from_utf8_lossy(&java).trim_matches('"'));
    if value.is_finite() { Entry { json: value.into(), ..entry } } else { entry }
}

pub(super) fn partition(partition: Partition<'_>) -> Entry {
    let brokers = |ids: Array<'_, i32>| list(ids.iter().map(scalar));
    let fields = vec![
        ("replicas", brokers(partition.replicas)),
        ("directories", list(partition.directories.iter().map(text))),
        ("isr", brokers(partition.isr)),
        ("removingReplicas", brokers(partition.removing_replicas)),
        ("addingReplicas", brokers(partition.adding_replicas)),
        ("elr", brokers(partition.eligible_leader_replicas)),
        ("lastKnownElr", brokers(partition.last_known_elr)),
        ("leader", scalar(partition.leader)),
        ("leaderRecoveryState", text(word(RECOVERY_STATES, partition.leader_recovery_state))),
        ("leaderEpoch", scalar(partition.leader_epoch)),
        ("partitionEpoch", scalar(partition.partition_epoch)),
    ];
    object(["PartitionRegistration(", "=", ")"], fields)
}

pub(super) fn broker(broker: &Broker) -> Entry {
    let cordoned = broker.cordoned_log_dirs.as_ref().map(|ids| list(ids.iter().map(text)));
    let fields = vec![
        ("id", scalar(broker.id)),
        ("epoch", scalar(broker.epoch)),
        ("incarnationId", text(broker.incarnation_id)),
        ("listeners", list(broker.listeners.iter().map(listener))),
        ("supportedFeatures", features(&broker.features)),
        ("rack", optional(broker.rack.clone())),
        ("fenced", scalar(broker.fenced)),
        ("inControlledShutdown", scalar(broker.in_controlled_shutdown)),
        ("isMigratingZkBroker", scalar(broker.is_migrating_zk_broker)),
        ("directories", list(broker.log_dirs.iter().map(text))),
        ("cordonedDirectories", cordoned.unwrap_or_else(|| scalar(Value::Null))),
    ];
    object(["BrokerRegistration(", "=", ")"], fields)
}

pub(super) fn controller(controller: &Controller) -> Entry {
    let fields = vec![
        ("id", scalar(controller.id)),
        ("incarnationId", text(controller.incarnation_id)),
        ("zkMigrationReady", scalar(controller.zk_migration_ready)),
        ("listeners", list(controller.listeners.iter().map(listener))),
        ("supportedFeatures", features(&controller.features)),
    ];
    object(["ControllerRegistration(", "=", ")"], fields)
}

pub(crate) fn acl(acl: &Acl) -> Entry {
    let fields = vec![
        ("resourceType", text(word(RESOURCES, acl.resource_type))),
        ("resourceName", text(&acl.resource_name)),
        ("patternType", text(word(PATTERNS, acl.pattern_type))),
        ("principal", text(&acl.principal)),
        ("host", text(&acl.host)),
        ("operation", text(word(OPERATIONS, acl.operation))),
        ("permissionType", text(word(PERMISSIONS, acl.permission_type))),
    ];
    object(["StandardAcl[", "=", "]"], fields)
}

pub(super) fn credential(credential: &ScramCredential, secrets: Secrets) -> Entry {
    let key = |bytes: &[u8]| match secrets {
        Secrets::Hidden => text(REDACTED),
        Secrets::Shown => text(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>()),
    };
    let fields = vec![
        ("salt", key(&credential.salt)),
        ("storedKey", key(&credential.stored_key)),
        ("serverKey", key(&credential.server_key)),
        ("iterations", scalar(credential.iterations)),
    ];
    object(["ScramCredentialData(", "=", ")"], fields)
}

/// The parentheses do not match in Kafka's text either.
pub(super) fn token(id: &str, token: &DelegationToken) -> Entry {
    let DelegationToken {
        owner,
        requester,
        renewers,
        issue_timestamp,
        max_timestamp,
        expiration_timestamp,
        ..
    } = token;
    let text = format!(
        "DelegationTokenDatatokenId={id}(owner={owner}(tokenRequester={requester}(renewers={}, issueTimestamp={issue_timestamp}, \
         maxTimestamp={max_timestamp}), expiryTimestamp={expiration_timestamp}",
        renewers.join(" ")
    );

    let view = TokenView {
        token_id: id,
        owner,
        token_requester: requester,
        renewers,
        issue_timestamp: *issue_timestamp,
        max_timestamp: *max_timestamp,
        expiry_timestamp: *expiration_timestamp,
    };
    Entry::new(text, &view)
}

fn listener((name, listener): (&String, &Listener)) -> Entry {
    let quoted = |value: &str| Entry { text: format!("'{value}'"), json: value.into() };
    let fields = vec![
        ("listenerName", quoted(name)),
        ("securityProtocol", text(word(PROTOCOLS, listener.security_protocol))),
        ("host", quoted(&listener.host)),
        ("port", scalar(listener.port)),
    ];
    object(["Endpoint(", "=", ")"], fields)
}

fn features(features: &BTreeMap<String, RangeInclusive<i16>>) -> Entry {
    let fields = features.iter().map(|(name, levels)| {
        let text = match levels.clone().into_inner() {
            (min, max) if min == max => min.to_string(),
            (min, i16::MAX) => format!("{min}+"),
            (min, max) => format!("{min}-{max}"),
        };
        (name.as_str(), Entry::new(text, &LevelsView { min: *levels.start(), max: *levels.end() }))
    });
    object(["{", ": ", "}"], fields.collect())
}

fn optional(value: Option<String>) -> Entry {
    let text =
        value.as_ref().map_or_else(|| "Optional.empty".to_owned(), |value| format!("Optional[{value}]"));
    Entry { text, json: value.into() }
}

fn list(items: impl Iterator<Item = Entry>) -> Entry {
    let (texts, values): (Vec<_>, Vec<_>) = items.map(|item| (item.text, item.json)).unzip();
    Entry { text: format!("[{}]", texts.join(", ")), json: Value::Array(values) }
}

fn object([open, equals, close]: [&str; 3], fields: Vec<(&str, Entry)>) -> Entry {
    let texts: Vec<_> = fields.iter().map(|(name, value)| [name, equals, &value.text].concat()).collect();
    let json = fields.into_iter().map(|(name, value)| (name, value.json)).collect();
    Entry { text: [open, &texts.join(", "), close].concat(), json }
}
