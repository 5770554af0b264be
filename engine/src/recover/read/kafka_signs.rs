//! How open knows that Kafka has used the directory since `kraftlog.state` was written. Without I/O.
//!
//! A sign is a file, or a state of the files, that only Kafka leaves. Open must keep the sign until it has
//! replaced `kraftlog.state`, or the next open would trust the outdated file. The sign must be gone before
//! the next append. Otherwise the next open would ignore the new state file, which it needs to tell a torn
//! write from corruption.

use crate::log_state::catalog::Catalog;
use crate::log_state::state::{STATE_FILE, State};
use crate::values::ids::Offset;
use kraftlog_codecs::names::Name;
use kraftlog_io::{Entry, EntryKind};

/// Something that only Kafka leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KafkaSign {
    /// Kafka writes one when it opens, rolls, or closes a log with records. It removes all when a snapshot replaces the log.
    ProducerSnapshot,
    /// A snapshot has replaced all segments that the state file lists, and the state file does not say that
    /// this log began the replacement.
    ReplacedLog,
    /// The log has no state file, and no record since its start. So a snapshot beyond it was fetched by Kafka.
    NewLog,
    /// An offset index has the length that a running Kafka gives it.
    PreallocatedIndex,
}

/// The first sign in a listing of the partition directory.
pub(super) fn find(
    entries: &[Entry],
    catalog: &Catalog,
    state: Option<&State>,
    preallocated_indexes: &[Offset],
) -> Option<KafkaSign> {
    let mut segments = Vec::new();
    for entry in entries.iter().filter(|entry| entry.kind == EntryKind::File) {
        match Name::parse(&entry.name) {
            Name::ProducerSnapshot(_) => return Some(KafkaSign::ProducerSnapshot),
            Name::Segment(base) => segments.push((base, entry.len)),
            _ => {}
        }
    }
    segments.sort_unstable();
    if state.is_some_and(|state| is_replaced(state, &segments, catalog)) {
        return Some(KafkaSign::ReplacedLog);
    }
    let has_state_file = entries.iter().any(|entry| entry.name == STATE_FILE);
    if !has_state_file && is_new(&segments, catalog) {
        return Some(KafkaSign::NewLog);
    }
    (!preallocated_indexes.is_empty()).then_some(KafkaSign::PreallocatedIndex)
}

/// True if the only segment is empty, and begins at offset 0 or before the end of a snapshot. An empty
/// segment that begins at the end of the newest snapshot is no sign, because a restore leaves that too.
fn is_new(segments: &[(i64, u64)], catalog: &Catalog) -> bool {
    let &[(base, 0)] = segments else { return false };
    base == 0 || catalog.known().any(|(id, _)| id.end_offset.0 > base)
}

/// `segments` has base offsets and lengths, in ascending order.
fn is_replaced(state: &State, segments: &[(i64, u64)], catalog: &Catalog) -> bool {
    let exists = |base| segments.binary_search_by_key(&base, |(base, _)| *base).is_ok();
    // Kafka may have written a newer snapshot, and removed the fetched one.
    let is_covered = |base| catalog.known().any(|(id, _)| id.end_offset.0 >= base);
    state.intent.is_none_or(|id| catalog.len_of(id).is_none())
        && !state.segments.iter().any(|recorded| exists(recorded.base.0))
        && segments.first().is_some_and(|(base, _)| *base > 0 && is_covered(*base))
}
