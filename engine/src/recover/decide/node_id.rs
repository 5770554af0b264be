//! The id by which the log checks a leadership against `quorum-state`. As in Kafka, `meta.properties` decides. Without I/O.
//!
//! Without this check, a program that leads without an election could do so on the directory of a stopped
//! voter. The real quorum would later elect a leader of the same epoch, and two voters would commit different
//! records at one offset.

use crate::log_state::vote::OwnId;
use crate::recover::decide::membership::{Membership, voter_ids};
use crate::recover::read::found_dir::FoundDir;
use crate::values::config::LogConfig;
use crate::values::ids::VoterSet;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::names;
use std::path::Path;

/// The configured node id, or else the one in `meta.properties`. Without a configured id, a node that is
/// alone in its quorum gets none, because no other node can lead. `recorded` are the voters in the log or in
/// a snapshot.
pub(crate) fn own_id(
    part_dir: &Path,
    config: &LogConfig,
    found: &FoundDir,
    recorded: Option<&VoterSet>,
) -> Result<OwnId, OpenError> {
    match (config.node_id, found.node_id) {
        (Some(expected), OwnId::Known(found)) if expected != found => {
            let path = part_dir.with_file_name(names::META_PROPERTIES);
            Err(OpenError::NodeIdMismatch { path, expected, found })
        }
        (Some(configured), _) => Ok(OwnId::Known(configured)),
        (None, _) if is_alone(config, found, recorded) => Ok(OwnId::None),
        (None, stored) => Ok(stored),
    }
}

/// True if no other node can lead. Before the first election of a static quorum, no file shows its voters, so it may be a quorum of one.
fn is_alone(config: &LogConfig, found: &FoundDir, recorded: Option<&VoterSet>) -> bool {
    let voters = voter_ids(recorded, config, found.quorum.as_ref());
    let has_no_quorum = voters.is_empty() && found.quorum.is_none();
    has_no_quorum || Membership { node_id: found.node_id.known(), voters: &voters }.is_only_voter()
}
