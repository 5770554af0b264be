//! A difference between two images, as a line of text and as JSON. Its path is that of the tree.

use super::entry::{self, Entry, scalar, text};
use super::names::{self, MECHANISMS, word};
use crate::base::exit::Failure;
use crate::base::output::{Output, say};
use crate::base::quoting::printable;
use crate::base::secrets::Secrets;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_image::{Change, Difference, Image};
use serde::Serialize;
use serde_json::Value;

/// 4.3-IV0. The nodes of this release leave configs that they do not know out of their state.
const DROPS_CONFIGS: MetadataVersion = MetadataVersion(30);

#[derive(Serialize)]
struct ChangeView<K> {
    kind: &'static str,
    path: String,
    before: Option<Value>,
    after: Option<Value>,
    #[serde(flatten)]
    more: K,
}

/// Prints all differences. In JSON, each also has the keys that `more_keys` gives for its path. True if there is one.
pub(crate) fn print_changes<K: Serialize>(
    before: &Image,
    after: &Image,
    secrets: Secrets,
    more_keys: impl Fn(&str) -> K,
    out: &mut Output,
) -> Result<bool, Failure> {
    let drops_configs = before.metadata_version().min(after.metadata_version()) >= Some(DROPS_CONFIGS);
    let mut differs = false;
    let mut dropped = 0;

    for difference in before.differences(after) {
        if drops_configs && is_removed_config(&difference) {
            dropped += 1;
        } else {
            print_change(&difference, secrets, &more_keys, out)?;
            differs = true;
        }
    }

    if dropped > 0 {
        say(format_args!(
            "note: {dropped} topic config(s) of Kafka 3.x are in only one of the two states; they are not listed, because the cluster ignores them"
        ));
    }
    Ok(differs)
}

/// The log and our snapshots still have such a config, and the snapshots of Kafka do not.
fn is_removed_config(difference: &Difference<'_>) -> bool {
    matches!(difference, Difference::Config(resource, name, Change { before: None, .. } | Change { after: None, .. })
        if resource.is_only_in_kafka_3(name))
}

fn print_change<K: Serialize>(
    difference: &Difference<'_>,
    secrets: Secrets,
    more_keys: impl Fn(&str) -> K,
    out: &mut Output,
) -> Result<(), Failure> {
    let (path, change) = locate(difference.clone(), secrets);
    let (sign, kind, what) = match (&change.before, &change.after) {
        (Some(before), Some(after)) => ('~', "changed", changed_fields(before, after)),
        (None, Some(after)) => ('+', "added", after.text.clone()),
        (Some(before), None) => ('-', "removed", before.text.clone()),
        (None, None) => ('~', "changed", format!("{difference:?}")),
    };
    if !out.is_json() {
        return out.line(printable(&format!("{sign} {path}: {what}")));
    }

    let Change { before, after } = change.map(|entry| entry.json);
    out.object(&ChangeView { kind, more: more_keys(&path), path, before, after })
}

/// The fields that differ. Both complete values if they have no fields, or differ only in hidden ones.
fn changed_fields(before: &Entry, after: &Entry) -> String {
    let fields = before.json.as_object().into_iter().flatten().filter_map(|(name, old)| {
        let new = &after.json[name];
        (old != new).then(|| format!("{name} {old} -> {new}"))
    });
    let fields = Vec::from_iter(fields);
    if fields.is_empty() { format!("{} -> {}", before.text, after.text) } else { fields.join(", ") }
}

/// Its path in the tree, and its values.
pub(crate) fn locate(difference: Difference<'_>, secrets: Secrets) -> (String, Change<Entry>) {
    use Difference as D;
    let (path, change) = match difference {
        D::MetadataVersion(change) => ("features/metadataVersion".into(), change.map(text)),
        D::Feature(name, change) => (format!("features/{}", names::feature(name)), change.map(scalar)),
        D::ZkMigrationState(change) => ("features/zkMigrationState".into(), change.map(entry::migration)),
        D::ClusterId(change) => ("cluster/id".into(), change.map(text)),
        D::Broker(id, change) => (format!("cluster/brokers/{id}"), change.map(entry::broker)),
        D::Controller(id, change) => (format!("cluster/controllers/{id}"), change.map(entry::controller)),
        D::Topic(id, change) => (format!("topics/byId/{id}/name"), change.map(|topic| text(topic.name()))),
        D::Partition(topic, id, change) => {
            (format!("topics/byName/{}/{id}", topic.name()), change.map(entry::partition))
        }
        D::Config(resource, name, change) => (
            format!("configs/{}/{name}", names::resource(resource)),
            change.map(|value| text(secrets.config(resource.resource_type, name, value.as_str()))),
        ),
        D::Quota(entity, name, change) => {
            (format!("clientQuotas/{}/{name}", names::entity(entity)), change.map(entry::quota))
        }
        D::NextProducerId(change) => ("producerIds/nextProducerId".into(), change.map(scalar)),
        D::Acl(id, change) => (format!("acls/byId/{id}"), change.map(entry::acl)),
        D::ScramCredential(user, change) => (
            format!("scram/{}/{}", word(MECHANISMS, user.mechanism), user.name),
            change.map(|credential| entry::credential(credential, secrets)),
        ),
        D::DelegationToken(id, change) => {
            (format!("delegationToken/{id}"), change.map(|token| entry::token(id, token)))
        }
        _ => (String::new(), Change { before: None, after: None }),
    };
    (format!("/image/{path}"), change)
}
