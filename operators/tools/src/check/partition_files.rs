//! Kafka's rules for every partition directory, of the metadata log or of a topic, that recovery does not have.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use crate::offline::judge::kafka_files::{Harm, misleading_names};
use kraftlog_codecs::epochs::EpochsError;
use kraftlog_codecs::names;
use kraftlog_io::Entry;
use std::path::Path;

pub(super) fn check_names(part_dir: &Path, entries: &[Entry], findings: &mut Vec<Finding>) {
    findings.extend(misleading_names(part_dir, entries).into_iter().map(|(path, harm)| {
        let effect = match harm {
            Harm::Little => Effect::Warning,
            Harm::AfterStart => Effect::Unsafe,
            Harm::NoStart => Effect::Stops,
        };
        Finding::kafka(effect, Cause::MisleadingName { path })
    }));
}

/// `unreadable` is the effect of a file that Kafka cannot parse. It accepts entries in any order.
pub(super) fn damaged_epochs(part_dir: &Path, fault: EpochsError, unreadable: Effect) -> Finding {
    let effect = if matches!(fault, EpochsError::NotAscending { .. }) { Effect::Warning } else { unreadable };
    Finding::kafka(
        effect,
        Cause::EpochsDamaged { path: part_dir.join(names::LEADER_EPOCH_CHECKPOINT), fault },
    )
}
