//! How a call has ended, in the same form for all error types.

use std::fmt::Debug;

/// Why a call has no result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NoResult {
    /// The log has refused it.
    Refused,
    /// A write or a read has failed, and the log can still be used.
    Failed,
    /// The log is fenced, so the call may have had its effect.
    Fenced,
    Closed,
    /// The caller has dropped the future, so the call may have its effect later.
    Dropped,
}

pub(super) type Outcome<T> = Result<T, NoResult>;

impl NoResult {
    /// The meaning of the variant of an error.
    pub(super) fn of(variant: &str) -> NoResult {
        match variant {
            "Io" | "NoSpace" | "EarlierFailed" | "AppendLost" => NoResult::Failed,
            "Fenced" => NoResult::Fenced,
            "Closed" => NoResult::Closed,
            _ => NoResult::Refused,
        }
    }
}

/// The name of the innermost variant, such as `Gap` for `LogError::Append(AppendError::Gap { .. })`. The cause of a failure is
/// left out.
pub(super) fn variant(value: &impl Debug) -> String {
    let text = format!("{value:?}");
    // On a real disk, a failed assertion in a lane shows only as the cause of a fence.
    assert!(!text.contains("RunLane"), "{text}");

    let nested = text.split([' ', ')']).next().unwrap_or_default();

    let mut innermost = "";
    for name in nested.split('(').filter(|name| is_variant(name)).map(usual_name) {
        innermost = name;
        if NoResult::of(name) != NoResult::Refused {
            break;
        }
    }
    innermost.to_owned()
}

/// The variants for a failed disk and a closed log, whatever the step was.
fn usual_name(variant: &str) -> &str {
    match variant {
        "NotTruncated" | "NotCleaned" | "NotTrimmed" | "VoteNotWritten" | "EpochNotWritten" => "Io",
        "ClosedDuringRead" => "Closed",
        other => other,
    }
}

/// False for the value in a variant, as in `OldEpoch(Epoch(3))`.
fn is_variant(name: &str) -> bool {
    name.starts_with(char::is_uppercase) && !["Epoch", "NodeId", "Offset"].contains(&name)
}
