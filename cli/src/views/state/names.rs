//! The names that kafka-metadata-shell gives to keys and numbers.

use kraftlog_image::{ConfigResource, QuotaEntity};

pub(crate) const MECHANISMS: &str = "UNKNOWN SCRAM-SHA-256 SCRAM-SHA-512";
pub(super) const PROTOCOLS: &str = "PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL";
pub(super) const RECOVERY_STATES: &str = "RECOVERED RECOVERING";
pub(crate) const RESOURCES: &str = "UNKNOWN ANY TOPIC GROUP CLUSTER TRANSACTIONAL_ID DELEGATION_TOKEN USER";
pub(super) const PATTERNS: &str = "UNKNOWN ANY MATCH LITERAL PREFIXED";
pub(crate) const PERMISSIONS: &str = "UNKNOWN ANY DENY ALLOW";
pub(crate) const OPERATIONS: &str = "UNKNOWN ANY ALL READ WRITE CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS \
    ALTER_CONFIGS IDEMPOTENT_WRITE CREATE_TOKENS DESCRIBE_TOKENS TWO_PHASE_COMMIT";

/// The word with this number in one of the lists above.
pub(crate) fn word(words: &str, number: impl Into<i16>) -> String {
    let number = number.into();
    let word = usize::try_from(number).ok().and_then(|index| words.split(' ').nth(index));
    word.map_or_else(|| format!("UNKNOWN({number})"), str::to_owned)
}

pub(super) fn feature(name: &str) -> String {
    format!("finalized_{name}")
}

pub(super) fn resource(resource: &ConfigResource) -> String {
    let kind = match resource.resource_type {
        2 => "TOPIC",
        4 => "BROKER",
        8 => "BROKER_LOGGER",
        16 => "CLIENT_METRICS",
        32 => "GROUP",
        other => &format!("UNKNOWN({other})"),
    };
    if resource.name.is_empty() { kind.to_owned() } else { format!("{kind}:{}", resource.name) }
}

/// Kafka has no name for a default. Ours cannot be the name of another entity.
pub(super) fn entity(entity: &QuotaEntity) -> String {
    let parts = entity.parts().map(|(kind, name)| {
        let kind = if kind == "client-id" { "clientId" } else { kind };
        let Some(name) = name else { return format!("{kind}[default]") };
        format!("{kind}({})", name.replace('\\', r"\\").replace('(', r"\(").replace(')', r"\)"))
    });
    Vec::from_iter(parts).join("_")
}

/// Kafka's name for a state of the migration from ZooKeeper (`ZkMigrationState`).
pub(crate) fn migration_state(state: i8) -> &'static str {
    match state {
        0 => "NONE",
        1 => "MIGRATION",
        2 => "PRE_MIGRATION",
        3 => "POST_MIGRATION",
        4 => "ZK",
        _ => "unknown state",
    }
}
