//! The voters, their addresses, and the vote of this node. No name is resolved.

use super::records::{Located, Records};
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy, Verdict};
use crate::offline::report::NodeReport;
use kraftlog_codecs::names;
use kraftlog_core::internal::{Inspected, LogFiles, OLDER_COPY, checkpoint_path, outdated_vote, voter_ids};
use kraftlog_core::{LogConfig, Offset, VoterSet};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::Path;

/// Sets the voters of the report. Returns the newest set of the log and the snapshots.
pub(super) fn find(
    part_dir: &Path,
    found: &LogFiles,
    config: &LogConfig,
    snapshots: &[Inspected],
    records: &Records,
    report: &mut NodeReport,
) -> Option<Located<VoterSet>> {
    let of_snapshot = snapshots.iter().rev().find_map(|one| {
        let value = one.content.as_ref().ok()?.voters.clone()?;
        Some(Located {
            path: checkpoint_path(part_dir, one.id),
            position: 0,
            offset: one.id.end_offset - 1,
            value,
        })
    });
    let newest = of_snapshot.iter().chain(records.voters.last()).max_by_key(|set| set.offset);
    report.voters = voter_ids(newest.map(|set| &set.value), config, found.vote());
    newest.cloned()
}

pub(super) fn check(
    found: &LogFiles,
    newest: Option<&Located<VoterSet>>,
    records: &Records,
    report: &mut NodeReport,
) {
    report.add_all(records.voters.windows(2).filter_map(|pair| jump(&pair[0], &pair[1])));
    report.add_all(newest.map(addresses).unwrap_or_default());
    report.add_all(other_directory(report));
    report.add_all(vote(found, report));
    report.add_all(mark(found));
}

fn mark(found: &LogFiles) -> Option<Finding> {
    if let Some(path) = found.older_copy_mark() {
        let expected = "a log with all committed records";
        let finding = Finding::new(
            Kind::LostRecords,
            path,
            expected,
            "the mark of an only voter that lacks some which a replica has",
        );
        return Some(Finding { remedy: Remedy::Operator(OLDER_COPY), ..finding });
    }

    let found_text = "the mark of one that may have forgotten votes or records";
    Some(Finding::new(Kind::NewVoter, found.new_voter_mark()?, "a voter that is up to date", found_text))
}

fn jump(before: &Located<VoterSet>, after: &Located<VoterSet>) -> Option<Finding> {
    let [old, new] =
        [before, after].map(|set| BTreeSet::from_iter(set.value.voters.iter().map(|voter| voter.id)));
    old.symmetric_difference(&new).nth(1)?;
    let found =
        format!("the voters {old:?} at offset {}, then {new:?} at offset {}", before.offset, after.offset);
    Some(
        Finding::new(Kind::VoterSetJump, &after.path, "a change of one voter", found)
            .at(after.position, after.offset),
    )
}

fn addresses(set: &Located<VoterSet>) -> Vec<Finding> {
    let all =
        || set.value.voters.iter().flat_map(|voter| voter.endpoints.iter().map(move |at| (voter.id, at)));
    let ip = |host: &str| host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let is_loopback =
        |host: &str| host.eq_ignore_ascii_case("localhost") || ip(host).is_some_and(|ip| ip.is_loopback());
    // A listener that is local on all voters belongs to a quorum on one machine, or is not used between them.
    let remote = BTreeSet::from_iter(all().filter(|(_, at)| !is_loopback(&at.host)).map(|(_, at)| &at.name));
    let mut owners = BTreeMap::new();
    let check = all().filter_map(|(id, at)| {
        let is_used = remote.is_empty() || remote.contains(&at.name);
        let owner = *owners.entry((at.host.to_lowercase(), at.port)).or_insert(id);
        let fault =
            if at.port == 0 || at.host.is_empty() || ip(&at.host).is_some_and(|ip| ip.is_unspecified()) {
                "to which nobody can connect".to_owned()
            } else if is_loopback(&at.host) && remote.contains(&at.name) {
                "a loopback address".to_owned()
            } else if owner != id && is_used {
                format!("the same address as voter {owner}")
            } else {
                return None;
            };
        let found = format!("voter {id} at {}:{}, {fault}", at.host.escape_debug(), at.port);
        let finding =
            Finding::new(Kind::VoterAddress, &set.path, "an address that the other nodes can reach", found);
        // If all voters are local, this is a test, or a proxy connects them.
        let is_note = owner != id && remote.is_empty();
        let finding = if is_note { Finding { verdict: Verdict::Sound, ..finding } } else { finding };
        Some(finding.at(set.position, Some(set.offset).filter(|offset| *offset >= Offset::ZERO)))
    });
    check.collect()
}

fn other_directory(report: &NodeReport) -> Option<Finding> {
    let expected = (*report.voters.get(&report.node_id?)?)?;
    let path = report.path.join(names::META_PROPERTIES);
    if report.directory_id == Some(expected) || report.findings.iter().any(|finding| finding.path == path) {
        return None;
    }
    let found = report.directory_id.map_or("none".to_owned(), |id| id.to_string());
    let finding = Finding::new(
        Kind::OtherDirectoryId,
        path,
        format!("directory.id {expected}, as in the voter set"),
        found,
    );
    // A voter with a new disk is an observer until the others have added it again.
    let may_be_new = report.voters.len() > 1 && report.directory_id.is_some();
    Some(if may_be_new { Finding { verdict: Verdict::Sound, ..finding } } else { finding })
}

fn vote(found: &LogFiles, report: &NodeReport) -> Option<Finding> {
    let (epoch, end) = report.position()?;
    let outdated = outdated_vote(found.vote(), epoch, end)?;
    let path = report.part_dir.join(names::QUORUM_STATE);
    if report.findings.iter().any(|finding| finding.path == path || finding.kind == Kind::WrongEpoch) {
        return None;
    }

    let (kind, text) = match outdated.stored {
        None => (Kind::VoteMissing, "no file".to_owned()),
        Some(stored) => (Kind::VoteBehindLog, format!("epoch {stored}")),
    };
    let finding = Finding::new(kind, path, format!("at least epoch {epoch}, as in the log"), text);
    match report.is_voter() {
        Some(false) => None,
        Some(true) if report.voters.len() > 1 => Some(finding),
        _ => {
            Some(finding.as_note(
                "if this node is one of several voters, start it only while the others have a leader; if they all run on kraftlog, just start them all",
            ))
        }
    }
}
