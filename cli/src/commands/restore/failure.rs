//! The exit status and the advice for each error of a restore.

use super::doubts;
use super::loss::missing_lines;
use crate::base::exit::{Exit, Failure, chain, io_cause, next_step};
use crate::views::findings::fact;
use crate::views::lists::topics_line;
use crate::views::report_file;
use kraftlog::offline::{Finding, Kind};
use kraftlog::restore::RestoreError;
use kraftlog::{ErrorKind, Offset};
use kraftlog_codecs::names::METADATA_PARTITION_DIR;

/// The exit status follows from what the operator can do.
pub(crate) fn failure(error: &RestoreError) -> Failure {
    let (exit, name) = match error {
        RestoreError::Report { path, cause } => return report_file::failure("--from", path, cause),
        RestoreError::CopyInRebuild { dir } => {
            let why = "--rebuild takes only surveys. A copy brings back more: leave out --rebuild";
            return report_file::unusable("--from", dir, why);
        }
        RestoreError::NoCopy
        | RestoreError::NotOneCopy
        | RestoreError::NoClusterId { .. }
        | RestoreError::NoSuchPoint { .. }
        | RestoreError::Rebuild(_)
        | RestoreError::NoOlderCopy { .. }
            if io_cause(error).is_none() =>
        {
            (Exit::USAGE, "UsageError")
        }
        error if error.kind() == ErrorKind::Locked => (Exit::LOCKED, "Locked"),
        error if io_cause(error).is_some() => (Exit::IO, "IoError"),
        _ => (Exit::REFUSED, "Refused"),
    };

    let lost = match error {
        RestoreError::NewerOwnLog { missing } => missing_lines(missing),
        RestoreError::OtherHistory { here, name, other: Some(_), own_topics, .. } => {
            vec![topics_line(&here.display().to_string(), &own_topics[0]), topics_line(name, &own_topics[1])]
        }
        RestoreError::Fit(refusal) => doubts::lines(&refusal.doubts),
        RestoreError::NoCopy => vec![format!(
            "without any copy, survey each stopped broker ({}), and add --rebuild",
            doubts::SURVEY
        )],
        RestoreError::NotReplayable { finding, .. } => finding
            .offset
            .filter(|at| at.0 > 0)
            .map(|at| {
                format!(
                    "to restore the state before this record, survey the stopped brokers, and add: --at {}",
                    at - 1
                )
            })
            .into_iter()
            .collect(),
        RestoreError::NotUnderstood { finding, known_up_to, .. } => ways_without_state(finding, *known_up_to),
        _ => Vec::new(),
    };

    let sentence = match error {
        RestoreError::Fit(_) => "the metadata cannot be made to fit the disks of the brokers yet:".to_owned(),
        _ => chain(error),
    };
    Failure::new(exit, name, sentence)
        .with(lost)
        .with(advice(error).map(str::to_owned))
        .with(next_step(error))
}

fn ways_without_state(finding: &Finding, known_up_to: Option<Offset>) -> Vec<String> {
    let plain = "the bytes are intact, and a plain restore keeps them all: name the copy with --from, without surveys and without --at";
    let earlier = known_up_to
        .map(|last| format!("to restore the state before this record, with the surveys, use: --at {last}"));
    let upgrade = (finding.kind == Kind::NoMetadataVersion)
        .then(|| "when the cluster runs again with Kafka 3.9, set a metadata.version with `kafka-features.sh upgrade`".to_owned());

    [fact(finding), plain.to_owned()].into_iter().chain(earlier).chain(upgrade).collect()
}

const LOG_MAY_BE_NEWER: &str = "this log may be newer than the copies: copy its files to another place, and name that place with --from, too";

/// The options that help.
fn advice(error: &RestoreError) -> Option<&'static str> {
    match error {
        RestoreError::NoCopy => Some("name the log directory of a broker with --from"),
        RestoreError::NoClusterId { .. } => Some(
            "copy the meta.properties beside __cluster_metadata-0, too, or take the id from that of any broker and add --cluster-id",
        ),
        RestoreError::NewerElsewhere { .. } => {
            Some("copy its log directory to this machine, and name it with --from")
        }
        RestoreError::MisplacedLog { .. } => Some(
            "this log may be newer than the copies: move it into a new directory, copy the meta.properties that was beside it there, too, and name that directory with --from; if it has neither a .log nor a .checkpoint file, only move it",
        ),
        // Without a meta.properties beside it, the log is not compared with the other copies.
        RestoreError::OtherMount { .. } => Some(LOG_MAY_BE_NEWER),
        RestoreError::NotEmpty { found, .. } if found == METADATA_PARTITION_DIR => Some(LOG_MAY_BE_NEWER),
        RestoreError::UnusableCopy { cause, .. } if cause.is_limit_of_build() => Some(
            "that is no damage, so keep this copy; this build restores no part of it, but `kraftlog verify` checks the rest",
        ),
        RestoreError::Incomplete { .. } => Some("copy its log directory again, completely"),
        RestoreError::OtherHistory { other: None, .. }
        | RestoreError::RestoredFromOlder { other: None, .. } => {
            Some("copy the log directory of that report to this machine, and name it with --from")
        }
        RestoreError::LostElsewhere { .. } => {
            Some("a broker may have the missing records: name its log directory with --from")
        }
        RestoreError::NotReplayable { finding, .. } if finding.offset.is_none() => Some(
            "name another copy; or make a copy of this directory, move this snapshot out of it, and name that: it works if an older snapshot or the log from offset 0 is there",
        ),
        RestoreError::NotReplayable { .. } => {
            Some("name a copy that does not have this record, such as an older one, with --older-copy")
        }
        RestoreError::TwoEnds { .. } => Some(
            "check with kafka-metadata-quorum.sh describe --status that no controller leads; then copy the log again, and run `kraftlog info` there again",
        ),
        RestoreError::Interrupted { .. } => Some("run `kraftlog restore` with --yes to finish it"),
        RestoreError::NoStaticVoters { .. } => {
            Some("if every node will run Kafka 3.9 or later, add --quorum dynamic")
        }
        RestoreError::OtherVoters { .. } => Some(
            "if the voters were changed after this copy was made, move quorum-state out of the copy; if every node will run Kafka 3.9 or later, you can add --quorum dynamic",
        ),
        RestoreError::NotOneCopy => {
            Some("name the folder with the restored log with --from, and nothing else")
        }
        RestoreError::AlreadyRestored { .. } => Some(
            "add --join, without --quorum; if the restored quorum is lost, too, or will never start, and no newer copy exists, name this one with --older-copy instead",
        ),
        RestoreError::NewerOwnLog { .. } => Some(
            "to continue without these records, add --accept-loss. To keep them, if no restored controller has started: move __cluster_metadata-0 away on each controller that has the restored log, and begin the restore again on this node",
        ),
        RestoreError::NotAController { .. } => Some("if a controller was restored with surveys, add --join"),
        RestoreError::BrokerChanged { .. } => Some(
            "if it has joined another restore and has not started since, take that back with --join --undo --yes, and run this command again. Otherwise stop all nodes, survey all brokers, and restore again. If it has run, it may have removed the directories of a deleted topic: copy the saved ones back before its survey",
        ),
        _ => None,
    }
}
