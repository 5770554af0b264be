//! Why a repair does not begin.

use super::replace::is_of_another;
use kraftlog_tools::verify::{Finding, Kind, NodeReport, Remedy, Verdict};

/// `node` has the findings that would remain.
pub(super) fn refusal_reasons(node: &NodeReport) -> Vec<&'static str> {
    if node.has_other_records {
        return vec!["the records are not Kafka's, and only their program knows which of them it needs"];
    }

    let mut reasons = Vec::new();
    let is_of_another = is_of_another(node);
    let findings = node.findings.iter().filter(|one| !is_of_another || one.remedy != Remedy::Identity);
    // Records that are not understood are a reason only if there is nothing else to repair.
    let has_others =
        node.findings.iter().any(|one| !one.is_left_by_repair() && refusal_reason(one).is_some());
    let findings = findings.filter(|one| !has_others || !one.is_left_by_repair());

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
        (Remedy::Restore, _) => {
            "only the partitions of topics show the loss, so a repair cannot know which records are missing. If you know that they are left over, move their directories out of the log directories, and keep them"
        }
        (Remedy::Identity, _) => "a repair writes meta.properties only with --rebuild-identity",
        _ if finding.is_left_by_repair() => {
            "a newer release or another distribution wrote these records; they are intact, so there is nothing to repair"
        }
        _ if finding.is_not_understood() => "this release cannot judge what a newer one has written",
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
