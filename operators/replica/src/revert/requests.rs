//! Divides alterations into requests that a controller takes.

use super::placement::PARTITIONS_MAX;
use crate::wire::{Alteration, Api};

/// A controller does one request at a time, and its brokers must not wait long for their heartbeats.
const PARTS_MAX: usize = 500;
/// A batch of the log has at most 8 MiB.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// How many of the first alterations go into one request. Those of one owner stay together, so that Kafka checks them together.
pub(super) fn first_request_len(alterations: &[Alteration]) -> usize {
    let (mut count, mut records, mut bytes) = (0, 0, 0);
    for group in alterations.chunk_by(Alteration::has_same_owner).take(PARTS_MAX) {
        for (more_records, more_bytes) in group.iter().map(size) {
            (records, bytes) = (records + more_records, bytes + more_bytes);
        }
        let fits = |last: &Alteration| {
            // Kafka refuses a request that names a topic twice. The indexes differ, so that two ACLs never match.
            let repeats_topic = last.key(0) == group[0].key(1);
            Api::of(last) == Api::of(&group[0])
                && !repeats_topic
                && records <= PARTITIONS_MAX
                && bytes <= TEXT_BYTES_MAX
        };
        if !alterations[..count].last().is_none_or(fits) {
            break;
        }
        count += group.len();
    }
    count
}

/// Its records in the log, and the bytes of text that may be long.
fn size(alteration: &Alteration) -> (usize, usize) {
    match alteration {
        Alteration::Config { change, .. } => {
            (1, change.after.as_ref().map_or(0, |value| value.as_str().len()))
        }
        Alteration::CreateTopic { new, configs } => {
            (1 + new.ids.len() + configs.len(), configs.iter().map(|(_, value)| value.as_str().len()).sum())
        }
        Alteration::AddPartitions(new) => (new.ids.len(), 0),
        Alteration::Quota { .. } => (1, 0),
        Alteration::CreateAcl(acl) | Alteration::DeleteAcl(acl) => {
            (1, acl.resource_name.len() + acl.principal.len())
        }
    }
}
