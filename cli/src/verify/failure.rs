//! Exit status and advice for each error.

use super::replace::is_of_another;
use crate::exit::{Exit, Failure, next_step};
use kraftlog::repair::RepairError;
use kraftlog::verify::{Finding, Kind, NodeReport, Remedy, Verdict, VerifyError};
use kraftlog_codecs::names;
use kraftlog_io::{IoError, IoErrorKind, LockError, Op};
use rustix::process::{Resource, getrlimit};

pub(crate) fn of_verify(error: VerifyError) -> Failure {
    let hint = matches!(error, VerifyError::Locked(_)).then(|| "or add --live to read beside it".to_owned());
    of_repair(error.into()).with(hint)
}

pub(crate) fn of_repair(error: RepairError) -> Failure {
    let refusal = |hint: &str| Failure::of(Exit::REFUSED, error.name(), &error).with([hint.to_owned()]);
    match &error {
        RepairError::Locked(LockError::Locked { path, .. }) => {
            Failure::of(Exit::LOCKED, error.name(), &error)
                .with([format!("it holds {}", path.join(names::LOCK).display())])
        }
        RepairError::Io(cause) => of_io(cause),
        RepairError::Interrupted(cause) => Failure::of(Exit::IO, error.name(), &error).with(next_step(cause)),
        RepairError::WrongKeepDir { .. } | RepairError::NothingToUndo { .. } => {
            refusal("nothing was changed; the option is --keep-in DIR")
        }
        RepairError::IdentityUnknown { .. } => {
            refusal("nothing was changed; the options are -c FILE, and --cluster-id ID or --from COPY")
        }
        _ => refusal("nothing was changed"),
    }
}

/// Why a repair does not begin. `node` has the findings that would remain.
pub(crate) fn refusal_reasons(node: &NodeReport) -> Vec<&'static str> {
    let mut reasons = Vec::new();
    let is_of_another = is_of_another(node);
    let findings = node.findings.iter().filter(|one| !is_of_another || one.remedy != Remedy::Identity);
    for reason in findings.filter_map(refusal_reason) {
        if !reasons.contains(&reason) {
            reasons.push(reason);
        }
    }
    if reasons.is_empty()
        && node.findings.iter().any(|finding| matches!(finding.remedy, Remedy::Repair | Remedy::RepairLater))
    {
        reasons.push("the changes that a repair can make do not remove these findings");
    }
    reasons
}

/// `None` for a finding that alone would not prevent a repair.
fn refusal_reason(finding: &Finding) -> Option<&'static str> {
    Some(match (finding.remedy, finding.kind) {
        (Remedy::Repair | Remedy::RepairLater | Remedy::Advice(_) | Remedy::Nothing, _) => return None,
        (Remedy::CopyOrLoss, _) => "a repair would erase the only sign that records may be missing",
        (Remedy::Identity, _) => "a repair writes meta.properties only with --rebuild-identity",
        _ if finding.verdict == Verdict::Newer => "this release cannot judge what a newer one has written",
        _ if finding.verdict == Verdict::Foreign => {
            "the files may belong to another node, cluster, or program"
        }
        (_, Kind::QuorumStateInvalid) => {
            "a repair never writes quorum-state, because it cannot know the vote"
        }
        (_, Kind::MisleadingName) => {
            "a file with a misleading name may have records, so a repair does not move it"
        }
        (_, Kind::SnapshotInvalid | Kind::SnapshotContent | Kind::MissingSnapshot) => {
            "a snapshot is unusable or missing, and nothing shows that the other files have its state"
        }
        (_, Kind::BootstrapInvalid) => "no other file has the bootstrap records",
        (_, Kind::Interrupted) => "another command has not ended",
        (_, Kind::LostRecords | Kind::SegmentGap) => {
            "records that may be committed are missing, and a repair does not hide a loss"
        }
        (Remedy::Operator(_), _) => {
            "files contradict each other, and a repair cannot know which one is right"
        }
        _ => "records that may be committed cannot be used, and a repair does not remove them",
    })
}

fn of_io(error: &IoError) -> Failure {
    let (name, hint) = match error.kind() {
        IoErrorKind::PermissionDenied => ("PermissionDenied", next_step(error)),
        IoErrorKind::NoSpace => ("NoSpace", next_step(error)),
        IoErrorKind::TooManyOpenFiles => {
            let limit = getrlimit(Resource::Nofile).current;
            ("TooManyOpenFiles", limit.map(|limit| format!("the limit is {limit} open files; raise it with `ulimit -n`")))
        }
        IoErrorKind::Failed if error.op == Op::Read => {
            ("IoError", Some("if the disk has bad sectors, copy the files to another one with ddrescue, and repair them there".to_owned()))
        }
        _ => ("IoError", next_step(error)),
    };
    Failure::of(Exit::IO, name, error).with(hint)
}
