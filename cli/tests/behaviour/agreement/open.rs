//! Properties 1 and 4 for the library: a voter opens no log that has lost records, and it opens what the commands have mended.

use super::files::{Dir, META};
use super::round::{NODE, Round};
use super::said::Said;
use super::statements::{Report, Statements, list};
use kraftlog_core::bare_log::{MetadataDir, OpenError, Role};
use kraftlog_core::{LogConfig, MetadataLog, NodeId, Voter, VoterSet};
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use serde_json::Value;
use std::path::Path;

/// Each open gets its own copy of the files here.
const OPENED: &str = "opened";

pub(super) fn check(round: &mut Round<'_>, statements: &Statements) {
    let (origin, dir) = (&round.story.node.origin, &round.story.node.dir);
    compare(round, &statements.deep, configured(round, NODE, origin.is_static()));

    // Without a configuration, both take the id of the node from this file.
    if dir.others.get(META) == origin.dir.others.get(META) {
        compare(round, &statements.plain, LogConfig::default());
    }
}

/// The id and the static voters that [`Round::configure`] gives a directory.
pub(super) fn configured(round: &Round<'_>, dir: &str, is_static: bool) -> LogConfig {
    let voters = vec![Voter { id: 1, ..Voter::default() }];
    let mut config = LogConfig::default();
    config.node_id = Some(NodeId(round.node_id(dir)));
    config.static_voters = is_static.then(|| VoterSet { voters, ..VoterSet::default() });
    config
}

/// Opens a copy of these files as a voter, and closes it.
pub(super) fn as_voter(round: &mut Round<'_>, dir: &Dir, mut config: LogConfig) -> Result<(), OpenError> {
    let path = round.path(OPENED);
    dir.write(Path::new(&path));
    config.role = Role::Voter;

    let locked = block_on(MetadataDir::open(Path::new(&path), BackendChoice::Portable)).unwrap();
    let opened = MetadataLog::open_blocking(locked, config);
    round.transcript += &match &opened {
        Ok((_, report)) => format!("a voter opens {report}\n\n"),
        Err(error) => format!("a voter refuses: {error}\n\n"),
    };
    opened.map(|(log, _)| drop(log.close_blocking().unwrap()))
}

fn compare(round: &mut Round<'_>, verify: &Said, config: LogConfig) {
    let (report, dir) = (Report::of(verify), &round.story.node.dir);
    let opened = as_voter(round, dir, config);

    // A finding without an offset is about the partitions of topics. Open neither reads nor changes them.
    let is_lost_end = |finding: &Value| finding["name"] == "LostRecords" && !finding["offset"].is_null();
    let is_accepted = opened.is_ok() && list(&report.0["findings"]).iter().any(is_lost_end);
    round.forbid(is_accepted, verify, "1: verify says LostRecords, but a voter opens the log");

    let is_denied = report.is_intact() && matches!(opened, Err(OpenError::LostRecords { .. }));
    round.forbid(is_denied, verify, "1: verify says sound, but a voter says LostRecords");

    let is_changed = opened.is_err() && round.read(OPENED).log != round.read(NODE).log;
    round.forbid(is_changed, verify, "0: an open that is refused changes files");
}
