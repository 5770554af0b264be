//! What an operator can do after a [`RestoreError`], with the options of `kraftlog restore`.
//!
//! The message of an error is for every caller, so it names no option. The advice that needs one is here.

use super::error::RestoreError;
use crate::offline::Kind;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_core::Offset;
use std::path::Path;

/// The command that makes the survey of a stopped broker, as messages show it.
pub const SURVEY_COMMAND: &str =
    "kraftlog info -c server.properties --partitions --output json > broker-ID.json";

const LOG_MAY_BE_NEWER: &str = "this log may be newer than the copies: copy its files to another place, and name that place with --from, too";

impl RestoreError {
    /// The lines to print after the message. They name options of `kraftlog restore`, and their words may change between releases.
    pub fn advice(&self) -> Vec<String> {
        let mut lines = other_ways(self);
        lines.extend(next_step(self).into_iter().flat_map(str::lines).map(str::to_owned));
        lines
    }

    /// The copies that [`older_copy`](super::RestoreRequest::older_copy) can name after this error, each after the words that introduce it.
    ///
    /// `own` is the metadata directory of the node. `is_earlier_point` is true if the request names a point of the copy.
    pub fn older_copies(&self, own: &Path, is_earlier_point: bool) -> Vec<(&'static str, &Path)> {
        match self {
            RestoreError::UnusableCopy { next: Some(next), .. } => {
                vec![("the newest good copy on this machine is", next)]
            }
            RestoreError::UnusableCopy { dir, cause, .. }
                if (dir == own || is_earlier_point) && !cause.is_limit_of_build() =>
            {
                vec![("if there is no better copy, see what is left before the damage in", dir)]
            }
            RestoreError::NewerElsewhere { here, .. } => {
                vec![("to see what is missing in the newest copy on this machine, which is", here)]
            }
            RestoreError::Incomplete { dir, .. }
            | RestoreError::LostElsewhere { dir, .. }
            | RestoreError::Unsound { dir, lacks_records: true, .. } => {
                vec![("if there is no better copy, see what is missing in", dir)]
            }
            RestoreError::RestoredFromOlder { here, other: Some(other), .. } => {
                let mut ways = vec![(
                    "to keep them, stop the restored controller, and restore again from",
                    other.as_path(),
                )];
                if is_earlier_point {
                    ways.push(("only if that copy begins after the point, take its longer retentions, and the state from", here));
                }
                ways
            }
            RestoreError::AlreadyRestored { dir } if dir == own => {
                vec![(
                    "only if no controller has started yet, and you give the new log to all of them again, you can correct the restore in",
                    dir,
                )]
            }
            RestoreError::OtherHistory { here, other, own_topics, .. } => {
                let mut both: Vec<_> = [here].into_iter().chain(other).zip(own_topics.iter()).collect();
                both.sort_by_key(|(_, topics)| std::cmp::Reverse(topics.len()));
                both.into_iter().map(|(dir, _)| ("to see the plan that keeps", dir.as_path())).collect()
            }
            _ => Vec::new(),
        }
    }
}

/// Other kinds of restore that can work with the same files.
fn other_ways(error: &RestoreError) -> Vec<String> {
    match error {
        RestoreError::NoCopy => vec![format!(
            "without any copy, survey each stopped broker ({SURVEY_COMMAND}), and add --rebuild"
        )],
        RestoreError::NotReplayable { finding, .. } => {
            let Some(at) = finding.offset.filter(|at| at.0 > 0) else { return Vec::new() };
            vec![format!(
                "to restore the state before this record, survey the stopped brokers, and add: --at {}",
                at - 1
            )]
        }
        RestoreError::NotUnderstood { finding, known_up_to, .. } => {
            ways_without_state(finding.kind, *known_up_to)
        }
        _ => Vec::new(),
    }
}

fn ways_without_state(kind: Kind, known_up_to: Option<Offset>) -> Vec<String> {
    let plain = "the bytes are intact, and a plain restore keeps them all: name the copy with --from, without surveys and without --at";
    let earlier = known_up_to
        .map(|last| format!("to restore the state before this record, with the surveys, use: --at {last}"));
    let upgrade = (kind == Kind::NoMetadataVersion)
        .then(|| "when the cluster runs again with Kafka 3.9, set a metadata.version with `kafka-features.sh upgrade`".to_owned());

    [plain.to_owned()].into_iter().chain(earlier).chain(upgrade).collect()
}

/// The options that help. There is no wildcard, so a new error does not compile without a decision about its advice.
fn next_step(error: &RestoreError) -> Option<&'static str> {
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
        RestoreError::NotEmpty { .. } => {
            Some("if this is the right directory, move its content away, also hidden files")
        }
        RestoreError::UnusableCopy { cause, .. } if cause.is_limit_of_build() => Some(
            "that is no damage, so keep this copy; this build restores no part of it, but `kraftlog verify` checks the rest",
        ),
        RestoreError::Incomplete { .. } => Some("copy its log directory again, completely"),
        RestoreError::RestoredFromOlder { other: None, .. } => Some(
            "copy the log directory of that report to this machine, and name it with --from; if it is the report of this node, the restore has kept that log in a folder __cluster_metadata-0/kraftlog.old-N, so name that folder",
        ),
        RestoreError::OtherHistory { other: None, .. } => {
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
            "check with kafka-metadata-quorum.sh describe --status that no controller leads; then copy the log again, and run `kraftlog info` there again. If the copy is an older backup, and you cannot copy the log, name the backup with --older-copy",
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
            "if it has joined another restore and has not started since, take that back with --join --undo --yes, and run this command again\notherwise stop all nodes, survey all brokers, and restore again\nif it has run, it may have removed the directories of a deleted topic: copy the saved ones back before its survey",
        ),
        RestoreError::UnknownEpoch { .. } => Some(
            "if this node has not run since the restore, move its __cluster_metadata-0 away and try again\notherwise repair it",
        ),
        RestoreError::TransactionLeftOpen { .. } => Some(
            "start no broker, and take back the joins that are done with --join --undo --yes\nthen survey all brokers with this release, and restore again",
        ),

        // For these, the message or its cause has the next step, or another function of this file has it.
        RestoreError::Running { .. }
        | RestoreError::DiskMissing { .. }
        | RestoreError::Identity(_)
        | RestoreError::LogDir(_)
        | RestoreError::TwoClusters { .. }
        | RestoreError::OtherCluster { .. }
        | RestoreError::Unfinished { .. }
        | RestoreError::InTheWay { .. }
        | RestoreError::NotNeeded { .. }
        | RestoreError::UnusableCopy { .. }
        | RestoreError::NoOlderCopy { .. }
        | RestoreError::NoEpochLeft
        | RestoreError::Port { .. }
        | RestoreError::LogChanged { .. }
        | RestoreError::CopyDiffers { .. }
        | RestoreError::Copy(_)
        | RestoreError::Open(_)
        | RestoreError::Encode(_)
        | RestoreError::Append(_)
        | RestoreError::Epoch(_)
        | RestoreError::Vote(_)
        | RestoreError::Close(_)
        | RestoreError::Locked(_)
        | RestoreError::Dir(_)
        | RestoreError::Io(_)
        | RestoreError::AlreadyDynamic { .. }
        | RestoreError::NotRestored { .. }
        | RestoreError::LaterEpoch { .. }
        | RestoreError::Unsound { .. }
        | RestoreError::OtherHistory { .. }
        | RestoreError::RestoredFromOlder { .. }
        | RestoreError::ResultDamaged(_)
        | RestoreError::NothingLeft { .. }
        | RestoreError::StateNotWritable { .. }
        | RestoreError::Rebuild(_)
        | RestoreError::OldSurvey { .. }
        | RestoreError::BadFitFile { .. }
        | RestoreError::NotFitted { .. }
        | RestoreError::NotSurveyed { .. }
        | RestoreError::KeptEarlier { .. }
        | RestoreError::NothingToUndo { .. }
        | RestoreError::StartedSinceJoin { .. }
        | RestoreError::OlderRestore { .. }
        | RestoreError::StillStatic { .. }
        | RestoreError::IdentityDuringJoin { .. }
        | RestoreError::CopyInRebuild { .. }
        | RestoreError::RunSinceJoin { .. }
        | RestoreError::OtherBroker { .. }
        | RestoreError::NoOwnTasks { .. }
        | RestoreError::MarkerInTheWay { .. }
        | RestoreError::DirectoryIdNotFound { .. }
        | RestoreError::PointInsideCreation { .. }
        | RestoreError::PointInsideAclChange { .. }
        | RestoreError::NotUnderstood { .. }
        | RestoreError::Fit(_)
        | RestoreError::NoSuchPoint { .. }
        | RestoreError::Report { .. } => None,
    }
}
